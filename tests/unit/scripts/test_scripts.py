"""Tests of the helper scripts, and of the stages that `make test` and .ci/run execute."""

import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from support.project import ROOT


def run(*command: str, cwd: Path | None = None, env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, env={**os.environ, **(env or {})}, check=False)


def test_stage_prints_name_and_time(tmp_path: Path) -> None:
    result = run(str(ROOT / "scripts/stage"), "Lab hosts", "echo", "working", cwd=tmp_path)
    assert result.returncode == 0
    first, second, last = result.stdout.splitlines()
    assert (first, second) == ("==> Lab hosts", "working")
    assert last.startswith("==> Lab hosts: ")
    assert last.endswith(" s")
    assert "Lab hosts\t" in (tmp_path / ".cache/stages.tsv").read_text()


def test_stage_exits_with_the_exit_code_of_its_command(tmp_path: Path) -> None:
    result = run(str(ROOT / "scripts/stage"), "Broken", "sh", "-c", "exit 7", cwd=tmp_path)
    assert result.returncode == 7
    assert "==> Broken failed after" in result.stderr


def test_stage_with_a_trailing_dash_prints_no_duration(tmp_path: Path) -> None:
    result = run(str(ROOT / "scripts/stage"), "Tests-", "echo", "1 passed", cwd=tmp_path)
    assert result.stdout.splitlines() == ["==> Tests", "1 passed"]


def test_no_colours_without_a_terminal(tmp_path: Path) -> None:
    result = run(str(ROOT / "scripts/stage"), "Broken", "false", cwd=tmp_path)
    assert "\033" not in result.stdout + result.stderr


def test_bootstrap_rejects_an_old_python(tmp_path: Path) -> None:
    old = tmp_path / "python3"
    old.write_text('#!/bin/sh\ncase $1 in --version) echo "Python 3.9.2";; *) exit 1;; esac\n')
    old.chmod(0o755)
    result = run(str(ROOT / "scripts/bootstrap"), env={"SPARK_HA_PYTHON": str(old)})
    assert result.returncode == 1
    assert "Python 3.9.2 is too old: 3.15 or newer is needed" in result.stderr


def run_bootstrap(directory: Path, programs: dict[str, str], selected: str = "", *groups: str) -> subprocess.CompletedProcess[str]:
    """Run a copy of scripts/bootstrap with mock programs. The directory `bin` is first on PATH, and `system` replaces /usr/bin/python3."""
    script = (ROOT / "scripts/bootstrap").read_text().replace("/usr/bin/python3", "./system")
    script = re.sub(r"(lacks (?!java)\w+) ", r"\1 missing-", script)  # The JDK is the only test tool that can be present.
    for name, text in {"scripts/bootstrap": script, "bin/git": "", "bin/ssh": "", **programs}.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(f"#!/bin/sh\n{text}\n")
        (directory / name).chmod(0o755)
    shutil.copytree(ROOT / "scripts/lib", directory / "scripts/lib", dirs_exist_ok=True)
    link = directory / "collections/ansible_collections/spark_ha/standalone"
    if not link.is_symlink():
        link.parent.mkdir(parents=True)
        link.symlink_to("missing")
    return run(
        str(directory / "scripts/bootstrap"), *groups, env={"PATH": f"{directory}/bin:{os.environ['PATH']}", "SPARK_HA_PYTHON": selected}
    )


def python(name: str, failing: str = "nothing") -> str:
    """Return a mock interpreter that prints `name`, and fails if its arguments contain `failing`."""
    return f'case "$*" in *{failing}*) exit 1 ;; esac; echo {name}'


@pytest.mark.parametrize(
    ("programs", "selected", "expected"),
    [
        ({".venv/bin/python": python("./other")}, "python3", "path"),
        ({".venv/bin/python": python("./other")}, "", "other"),
        ({".venv/bin/python": "exit 127"}, "", "system"),
        ({"system": python("system", "version_info")}, "", "path"),
        ({"system": python("system", "ensurepip")}, "", "path"),
        ({"system": python("system", "ensurepip"), "bin/sudo": "exit 0"}, "", "system"),
    ],
    ids=["variable", "existing venv", "broken venv", "old system Python", "no venv module and no root", "no venv module but sudo"],
)
def test_bootstrap_selects_the_interpreter(tmp_path: Path, programs: dict[str, str], selected: str, expected: str) -> None:
    machine = {"bin/id": "echo 1000", "bin/sudo": "exit 1", "bin/apt-get": "", "bin/python3": python("path")}
    result = run_bootstrap(tmp_path, {**machine, "system": python("system"), "other": python("other"), **programs}, selected)
    assert f"Creating .venv with {expected}\n" in result.stdout, result.stderr


def test_bootstrap_removes_no_package_and_shows_the_conflict(tmp_path: Path) -> None:
    apt = 'case "$*" in *--no-remove*) echo "REMOVED: rival"; exit 100 ;; esac'
    result = run_bootstrap(tmp_path, {"bin/id": "echo 0", "bin/apt-get": apt, "system": python("system", "ensurepip")})
    assert result.returncode == 1 and "REMOVED: rival" in result.stderr


def test_make_test_needs_no_root_if_python_and_a_jdk_are_present(tmp_path: Path) -> None:
    groups = " ".join(re.findall("scripts/bootstrap (.*)", run("make", "--dry-run", "test", cwd=ROOT).stdout)).split()
    groups.remove("--validate")
    machine = {"bin/id": "echo 1000", "bin/sudo": "exit 1", "bin/javac": "", "system": python("system")}
    assert "Creating .venv" in run_bootstrap(tmp_path, machine, "", *groups).stdout
    assert "Creating .venv" not in run_bootstrap(tmp_path, machine, "", "--dev").stdout


def test_bootstrap_disables_the_haproxy_service_that_it_installs(tmp_path: Path) -> None:
    recorded = dict.fromkeys(("bin/apt-get", "bin/update-rc.d", "bin/invoke-rc.d"), 'echo "$*" >>calls')
    run_bootstrap(tmp_path, {"bin/id": "echo 0", "system": python("system"), **recorded}, "", "haproxy")
    assert (tmp_path / "calls").read_text().endswith("--no-remove haproxy\nhaproxy disable\nhaproxy stop\n")


def test_bootstrap_on_macos(tmp_path: Path) -> None:
    mac = {"bin/uname": "echo Darwin", "bin/sha256sum": "exit 127", "system": python("system")}
    assert "Creating .venv" in run_bootstrap(tmp_path, mac).stdout
    result = run(str(tmp_path / "scripts/bootstrap"), "--dev", env={"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"})
    assert result.returncode == 1 and "require Linux" in result.stderr


def test_bootstrap_rejects_an_unknown_option() -> None:
    assert run(str(ROOT / "scripts/bootstrap"), "--wrong").returncode == 2


def test_make_test_needs_no_containers_and_ends_with_pytest() -> None:
    result = run("make", "--dry-run", "test", cwd=ROOT)
    assert result.returncode == 0, result.stderr
    assert not re.search("molecule|podman|playbooks/lab", result.stdout)
    stages = [line for line in result.stdout.splitlines() if line.startswith("scripts/stage")]
    assert "tests/integration" in stages[-1]
    assert stages[-1].split('"')[1].endswith("-")
    assert result.stdout.splitlines()[-1] == stages[-1]
    names = [line.split('"')[1] for line in stages]
    assert names.index("ruff") < names.index("Unit tests"), "fast checks must run before slow tests"


TEST_TARGETS = re.findall(r"(?m)^test(?:-extra)?:[^#\n]*", (ROOT / "Makefile").read_text())
CI_STAGES = ["tools", *(stage for target in TEST_TARGETS for stage in target.split()[1:])]


def run_ci(directory: Path, recipe: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run .ci/run with a Makefile in which every stage has the given recipe, and the two test targets have their real prerequisites."""
    shutil.copytree(ROOT / ".ci", directory / ".ci")
    test = "\n".join(TEST_TARGETS)
    stages = " ".join([*CI_STAGES, "lab-image"])
    (directory / "Makefile").write_text(f".PHONY: test {stages}\n{test}\n{stages}:\n\t@{recipe}\n")
    return run(str(directory / ".ci/run"), *arguments, env={"MAKEFLAGS": "--no-print-directory", "SPARK_HA_PYTHON": ""})


@pytest.mark.parametrize("failing", CI_STAGES)
def test_ci_fails_if_any_stage_fails(tmp_path: Path, failing: str) -> None:
    result = run_ci(tmp_path, f"echo $@; test $@ != '{failing}'")
    assert result.returncode != 0, result.stdout + result.stderr
    assert failing in result.stdout.splitlines()


def test_ci_runs_each_stage_once_and_selects_no_python(tmp_path: Path) -> None:
    result = run_ci(tmp_path, "echo $@ $$SPARK_HA_PYTHON")
    assert (result.returncode, sorted(result.stdout.splitlines())) == (0, sorted(CI_STAGES)), result.stderr
    assert result.stdout.splitlines()[-1] == "integration-extra"


def test_the_parts_of_ci_together_run_each_stage_once(tmp_path: Path) -> None:
    stages = []
    for part in run(str(ROOT / ".ci/run"), "--list").stdout.split():
        result = run_ci(tmp_path / part, "echo $@", part)
        assert result.returncode == 0, result.stderr
        stages += [stage for stage in result.stdout.split() if stage != "tools"]
        assert run_ci(tmp_path / f"failing-{part}", f"test $@ != {stages[-1]}", part).returncode != 0
    assert sorted(["tools", *stages]) == sorted([*CI_STAGES, "lab-image"])


def test_ci_rejects_an_unknown_part(tmp_path: Path) -> None:
    result = run_ci(tmp_path, "echo $@", "typo")
    assert (result.returncode, result.stdout) == (2, "")


@pytest.mark.parametrize("script", sorted(p.name for p in (ROOT / "scripts").iterdir() if p.is_file()))
def test_scripts_are_executable_and_parse(script: str) -> None:
    path = ROOT / "scripts" / script
    assert os.access(path, os.X_OK)
    if path.read_text().startswith("#!/bin/sh"):
        result = run("sh", "-n", str(path))
        assert result.returncode == 0, result.stderr


@pytest.mark.extra
def test_spark_checksum_prints_the_sha256_of_the_package(tmp_path: Path) -> None:
    package = tmp_path / "pyspark-4.2.9.tar.gz"
    package.write_bytes(b"nothing that could be run")
    index = {"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(tmp_path), "PIP_CONFIG_FILE": os.devnull}
    result = run(str(ROOT / "scripts/spark-checksum"), "4.2.9", env=index)
    lines = yaml.safe_load(result.stdout)
    assert lines == {"spark_version": "4.2.9", "spark_checksum": f"sha256:{hashlib.sha256(package.read_bytes()).hexdigest()}"}, result
    unknown = run(str(ROOT / "scripts/spark-checksum"), "4.2.8", env=index)
    assert unknown.returncode == 1 and "cannot download pyspark 4.2.8" in unknown.stderr


def test_a_lab_keeps_its_security_setting_until_it_is_changed_or_reset(tmp_path: Path) -> None:
    variables = tmp_path / "group_vars/all"
    script = (str(ROOT / "scripts/lab-security"), str(tmp_path))
    assert run(*script, "1").returncode == 2 and not variables.exists()
    variables.mkdir(parents=True)
    for argument, code, expected in (
        ("", 0, []),
        ("1", 0, [True]),
        ("", 0, [True]),
        ("yes", 2, [True]),
        ("0", 0, [False]),
        ("reset", 0, []),
    ):
        assert run(*script, argument).returncode == code
        assert [yaml.safe_load(file.read_text())["cluster_secure"] for file in variables.iterdir()] == expected


def test_try_next_shows_commands_of_the_tutorial_in_its_order() -> None:
    result = run("scripts/next-steps", "inventory/lab", cwd=ROOT, env={"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"})
    commands = re.findall(r"(?m)^    (.*)", result.stdout.partition("Try next")[2])
    assert len(commands) == 5, result.stderr
    tutorial = iter((ROOT / "docs/tutorial.md").read_text().splitlines())
    assert [command for command in commands if command not in tutorial] == []
