"""A job imports the same modules as a virtual environment with the same packages."""

import importlib.metadata
import random

import pytest
from packaging.version import Version
from support.daemons.project_jobs import BUILT, PROJECT, REQUIREMENTS, UV, pyproject, run, tree
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online
from support.random_budget import scale_to_budget

from sparkd.client.projects import stdlib

#: The job's start-up code imports enum, json and pathlib. The host's environment has jwt and yaml.
NAMES = ("argparse", "enum", "json", "pathlib", "typing", "statistics", "calendar", "jwt", "yaml", "rates", "taxes", "winreg")
PROGRAM = f"for name in {NAMES}: print(name, getattr(__import__(name), 'ORIGIN', 'host'))"


@pytest.mark.parametrize("seed", range(scale_to_budget(3)))
def test_generated_name_conflicts_are_resolved_as_in_a_virtual_environment(laptop, seed):
    rng = random.Random(seed)  # noqa: S311
    dependencies = []
    for name in NAMES:
        origins = rng.sample(("index", "src"), rng.choice((1, 2)))
        if "index" in origins:
            laptop.publish(name, code="ORIGIN = 'index'")
            dependencies.append(name)
        if "src" in origins:
            laptop.write({f"src/{name}{rng.choice(('', '/__init__'))}.py": "ORIGIN = 'src'"})
    laptop.write(pyproject(*dependencies, more=BUILT) | {"src/shop/__init__.py": "", "main.py": PROGRAM})
    laptop.write({f"{rng.choice(NAMES[5:])}.py": "ORIGIN = 'beside the program'"})
    python = laptop.top / "venv/bin/python"
    run(UV, "venv", laptop.top / "venv")
    run(UV, "pip", "install", "--python", python, "--index-url", f"{laptop.url}/company", "-e", ".")
    assert laptop.output() == run(python, "main.py")


@pytest.mark.parametrize("options", [(*PROJECT, "-m", "main"), (*REQUIREMENTS, "requirements.txt")], ids=["project", "requirements"])
def test_a_backport_keeps_its_metadata_but_does_not_hide_the_standard_library(laptop, options):
    laptop.publish("argparse", "1.4")
    tree(laptop.top / "enum", pyproject(name="enum", more=BUILT) | {"src/enum/__init__.py": ""})
    program = "import argparse, enum, importlib.metadata as m; print(argparse.OPTIONAL, enum.Flag.__name__, m.version('argparse'))"
    laptop.write({"requirements.txt": "argparse\n../enum", "main.py": program})
    assert laptop.output(*options) == "? Flag 1.4"


def test_the_standard_modules_of_each_python_are_those_of_typeshed():
    table = importlib.metadata.distribution("mypy").locate_file("mypy/typeshed/stdlib/VERSIONS").read_text()
    rows = [line.partition("#")[0].strip().split(": ") for line in table.splitlines() if line[:1].isalpha()]
    not_on_workers = {"msilib", "msvcrt", "nt", "winreg", "winsound", "xxlimited", "typing_extensions"}
    for python in ("3.10", "3.11", "3.12", "3.13", "3.14", "3.15"):
        names = stdlib.module_names(python)
        for name, versions in rows:
            first, last = versions.split("-")
            if "." not in name and name not in not_on_workers:
                assert (name in names) == (Version(first) <= Version(python) <= Version(last or "4")), (name, python)
