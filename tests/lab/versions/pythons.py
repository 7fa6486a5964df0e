"""Pythons from conda-forge, and uv projects that use them."""

import hashlib
import os
import shutil
from pathlib import Path

from labs import ROOT, run
from support.data_servers import CACHE

PROGRAMS = Path(__file__).parent / "programs"
DIRECTORY = CACHE / "conda-pythons"
#: pandas 2 has no wheels for Python 3.15, and pyspark.pandas fails to import with pandas 3.1.
PANDAS_FOR_3_15 = "pandas>=3,<3.1"


def interpreter(version):
    """Install a Python version on this machine, and return its executable."""
    executable = DIRECTORY / version / "bin/python3"
    if not executable.exists():
        run("micromamba", "create", "-q", "-y", "-p", DIRECTORY / version, "-c", "conda-forge", f"python={version}")
    return executable


def inventory_entry(version, members=("bin", "lib")):
    """Pack a Python version, and return its entry for python_extra_versions."""
    interpreter(version)
    archive = DIRECTORY / f"python-{version}-{'-'.join(members)}.tar"
    if not archive.exists():
        partial = archive.with_suffix(".partial")
        # conda includes setuptools, which would hide that Python 3.12 has no distutils.
        run("tar", "-cf", partial, "--exclude=site-packages/*", *(f"{version}/{member}" for member in members), cwd=DIRECTORY)
        partial.rename(archive)
    with archive.open("rb") as file:
        checksum = hashlib.file_digest(file, "sha256").hexdigest()
    return {"version": version, "archive": str(archive), "checksum": f"sha256:{checksum}"}


def uv(project, version, *arguments):
    """Run uv in a project, on a machine where `version` is the first Python in PATH."""
    environment = os.environ | {"PATH": f"{interpreter(version).parent}:{os.environ['PATH']}", "UV_PYTHON_DOWNLOADS": "never"}
    environment.pop("VIRTUAL_ENV", None)
    return run(ROOT / ".venv/bin/uv", *arguments, cwd=project, env=environment)


def new_project(directory, version, *requirements):
    """Create a project as a user would, and add the test programs."""
    uv(directory, version, "init", "--python", version)
    uv(directory, version, "add", *requirements)
    for program in PROGRAMS.glob("*.py"):
        shutil.copy(program, directory)
    return directory
