"""A rejected project runs after the remedy that the error prints."""

import re
import shlex
import sys
from pathlib import Path

import pytest
from support.daemons.project_jobs import BUILT, MINOR, PROJECT, UV, pyproject, run, tree
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online
from support.daemons.wheels import wheel

from sparkd.client import ClientError
from sparkd.commands.common import UsageError

pytestmark = pytest.mark.extra  # These tests run uv several times each.

OLDER = f"3.{sys.version_info.minor - 1}"


def rejection(laptop, *options):
    with pytest.raises(ClientError) as error:
        laptop.send(*options)
    return str(error.value)


def run_printed_command(message):
    run(UV, *shlex.split(re.search("`uv (.*?)`", message)[1]))


def replace_in_pyproject(old, new):
    path = Path("pyproject.toml")
    path.write_text(path.read_text().replace(old, new))


@pytest.mark.parametrize("lock", ["lock", "pip compile pyproject.toml -o pylock.toml"])
def test_a_project_for_a_newer_python(laptop, lock):
    laptop.cluster |= {"pythons": {f"{OLDER} x86_64 2.36": "a"}, "python_versions": [f"{OLDER}.2"]}
    laptop.publish("rates", index="public")
    laptop.write(pyproject("rates", more=f'requires-python = ">={MINOR}"'))
    run(UV, *lock.split())
    message = rejection(laptop)
    replace_in_pyproject(f">={MINOR}", re.search('to "(.*?)"', message)[1])
    run_printed_command(message)
    assert laptop.output() == "1.0"


@pytest.mark.parametrize(("declared", "widened"), [("^3.12", ">=3.11,<4"), ("~3.13", ">=3.11,<3.14"), (">=3.8,<3.10", ">=3.8,<3.12")])
def test_the_suggested_python_range_keeps_the_other_limit(laptop, declared, widened):
    laptop.cluster |= {"python_versions": ["3.11.2"]}
    laptop.write({"pyproject.toml": f'[tool.poetry.dependencies]\npython = "{declared}"', "poetry.lock": ""})
    assert f'"{widened}", and run `poetry lock`' in rejection(laptop)


def publish_source(laptop, index):
    source = tree(laptop.top / "rates", pyproject(name="rates", more=BUILT) | {"src/rates/__init__.py": "TAG = 'source'"})
    run(UV, "build", "--sdist", "-o", laptop.top / "indexes" / index / "rates", source)


@pytest.mark.parametrize(("has_source", "has_linux_wheel"), [(False, True), (True, True), (True, False)])
def test_a_pylock_from_macos(laptop, monkeypatch, has_source, has_linux_wheel):
    monkeypatch.setenv("PIP_INDEX_URL", f"{laptop.url}/public")
    laptop.publish("rates", index="public", tag="py3-none-macosx_11_0_arm64")
    if has_linux_wheel:
        laptop.publish("rates", index="public", tag="py3-none-manylinux2014_x86_64")
    if has_source:
        publish_source(laptop, "public")
    laptop.write(pyproject("rates") | {"main.py": "import rates; print(rates.TAG)"})
    run(UV, "pip", "compile", "pyproject.toml", "-o", "pylock.toml", "--python-platform", "aarch64-apple-darwin")
    if has_linux_wheel:
        laptop.publish("rates", "2.0", index="public")
        run_printed_command(rejection(laptop))
        assert "macosx" in Path("pylock.toml").read_text()
    assert laptop.output() == ("py3-none-manylinux2014_x86_64" if has_linux_wheel else "source")


def test_a_uv_lock_for_another_system_and_then_outdated(laptop):
    laptop.publish("rates", index="public")
    laptop.write(pyproject("rates", more="[tool.uv]\nenvironments = [\"sys_platform == 'darwin'\"]"))
    run(UV, "lock")
    assert "Add Linux to tool.uv.environments" in rejection(laptop)
    replace_in_pyproject("'darwin'", "'darwin' or sys_platform == 'linux'")
    run_printed_command(rejection(laptop))
    replace_in_pyproject("rates", "rates<2")
    run_printed_command(rejection(laptop))
    assert laptop.output() == "1.0"


def test_a_project_that_requires_an_older_uv(laptop):
    laptop.publish("rates")
    laptop.write(pyproject("rates", more='[tool.uv]\nrequired-version = "==0.5.31"'))
    message = rejection(laptop)
    assert "self update" not in message
    replace_in_pyproject("==0.5.31", re.search('to "(.*?)"', message)[1])
    assert laptop.output() == "1.0"


def test_an_index_that_needs_a_login(laptop, monkeypatch):
    laptop.publish("rates", index="private")
    laptop.write({"requirements.txt": f"-i {laptop.url}/private\nrates"})
    assert ".netrc" in rejection(laptop)
    monkeypatch.setenv("HOME", str(tree(laptop.top, {".netrc": "machine 127.0.0.1 login ada password sesame"})))
    assert laptop.output() == "1.0"


def test_a_wheel_instead_of_a_requirements_file(laptop):
    wheel(laptop.root, "rates")
    name = "rates-1.0-py3-none-any.whl"
    assert "Write its path into a requirements file" in rejection(laptop, *PROJECT, "-m", "main", "--requirements", name)
    laptop.write({"requirements.txt": name})
    assert laptop.output() == "1.0"


def test_an_empty_pylock(laptop):
    laptop.publish("rates", index="public")
    laptop.write({"pylock.toml": "", "requirements.txt": "rates"})
    message = rejection(laptop)
    Path("pylock.toml").unlink()
    run_printed_command(message)
    assert laptop.output() == "1.0"


def test_inline_metadata_with_trailing_spaces_is_reported(laptop):
    laptop.write({"main.py": '# /// script \n# dependencies = ["rates"]\n# ///\n'})
    laptop.send()
    assert "inline metadata of main.py is not used" in laptop.notices


def test_a_jar_with_a_project(laptop):
    with pytest.raises(UsageError, match=r"pass --working-dir \. instead"):
        laptop.send(*PROJECT, "--jar", "a.jar", "--class", "Main")


@pytest.mark.parametrize(("text", "needs_setting"), [("pyspark==3.4.0\npyspark[sql]", True), ("pyspark==4.0.1", False)])
def test_the_warning_for_spark_3_names_the_ansi_setting(laptop, text, needs_setting):
    laptop.publish("pyspark", "3.4.0", more="Provides-Extra: sql\n")
    laptop.write({"requirements.txt": text})
    laptop.send()
    assert f"warning: requirements.txt has {text.split()[0]}" in laptop.notices
    assert ("--conf spark.sql.ansi.enabled=false" in laptop.notices) == needs_setting


@pytest.mark.parametrize(("python", "advised"), [("3.14", "pandas>=2.2,<3"), ("3.15", "pandas>=2.2,<3.1")])
def test_the_warning_for_spark_3_names_the_pandas_version_for_spark_4(laptop, python, advised):
    laptop.cluster |= {"pythons": {f"{python} x86_64 2.36": "a"}, "python_versions": [f"{python}.1"]}
    laptop.publish("pandas", "1.5.3", "2.3")
    for requirement, is_too_old in (("pandas<2", True), ("pandas>=2.2,<3", False)):
        laptop.write({"requirements.txt": f"pyspark==3.5.6\n{requirement}"})
        laptop.send()
        assert (f"change the dependencies to {advised}. " in laptop.notices) == is_too_old
