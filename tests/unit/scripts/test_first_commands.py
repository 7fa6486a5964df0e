"""Run `make cluster`, `make test` and `make demo` on simulated machines, whose PATH has only basic tools and fake programs."""

import importlib.util
import os
import pty
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest
from support.project import ROOT

from sparkd import cli
from sparkd.commands.common import Failure

BASIC_TOOLS = ("cat", "chmod", "date", "dirname", "env", "find", "grep", "make", "mkdir", "rm", "sed", "sh")
LINK = "collections/ansible_collections/spark_ha/standalone"
DOCKER_CAPABILITIES = "00000000a80425fb"
ALL_CAPABILITIES = "000001ffffffffff"
SPARK_DEMO = "`make demo SPARK=1`"
DEPLOYMENT = '"Deploy on your own hosts"'
COMMANDS = ["cluster", "test", "demo", "demo SPARK=1"]
#: This sudo needs a password. Like all fake programs that change the machine, it records its call in the file `changes`.
SUDO = 'case $1 in -n | -kn | -nv) echo "sudo: a password is required" >&2; exit 1 ;; esac; echo "sudo $*" >>changes'
OLD_PYTHON = 'case $1 in --version) echo "Python 3.14.8" ;; *) exit 1 ;; esac'
#: The fake `python -m venv` fails, so a command that passes all checks ends there.
NEW_PYTHON = 'case "$*" in "-m venv"*) echo "venv ${0##*/}" >>changes; exit 1 ;; esac; echo output'


class Machine:
    """A checkout on Debian 12 with Python and Java, where a normal user has sudo with a password."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.environ = {"PATH": str(directory / "bin")}
        shutil.copytree(ROOT / "scripts", directory / "scripts")
        shutil.copy(ROOT / "Makefile", directory)
        (directory / "roles/lab/files").mkdir(parents=True)
        shutil.copy(ROOT / "roles/lab/files/check-containers", directory / "roles/lab/files")
        for name in ("scripts/bootstrap", "scripts/lib/machine.sh", "roles/lab/files/check-containers"):
            text = (directory / name).read_text()
            for path in ("/usr/bin/python3", "/etc/os-release", "/proc/self/status"):
                text = text.replace(path, f"./bin/{Path(path).name}")
            (directory / name).write_text(text.replace(":/usr/sbin", ""))
        (directory / LINK).parent.mkdir(parents=True)
        (directory / LINK).symlink_to("missing")
        (directory / "changes").touch()
        (directory / "bin").mkdir()
        for tool in BASIC_TOOLS:
            (directory / "bin" / tool).symlink_to(shutil.which(tool))
        self.add("uname", "echo Linux")
        self.add("id", "echo 1000")
        self.add("sudo", SUDO)
        self.add("apt-get", 'echo "apt-get $*" >>changes')
        self.add("apt-cache", "exit 100")
        self.add("python3", NEW_PYTHON)
        for name in ("dpkg-query", "git", "ssh", "stty"):
            self.add(name, "")
        self.set_java("17.0.15")
        self.set_release("bookworm")
        self.set_capabilities(ALL_CAPABILITIES)

    def add(self, name: str, script: str) -> Path:
        program = self.directory / "bin" / name
        program.parent.mkdir(parents=True, exist_ok=True)
        program.write_text(f"#!/bin/sh\n{script}\n")
        program.chmod(0o755)
        return program

    def remove(self, *names: str) -> None:
        for name in names:
            (self.directory / "bin" / name).unlink()

    def set_java(self, version: str, prefix: str = "") -> None:
        self.add(f"{prefix}java", f"echo 'Picked up JAVA_TOOL_OPTIONS: -Xss1m' >&2; echo 'openjdk version \"{version}\" 2025-04-15' >&2")
        self.add(f"{prefix}javac", f"echo javac {version}")

    def set_release(self, codename: str) -> None:
        (self.directory / "bin/os-release").write_text(f"VERSION_CODENAME={codename}\n")

    def set_capabilities(self, bounding_set: str) -> None:
        (self.directory / "bin/status").write_text(f"CapEff:\t0000000000000000\nCapBnd:\t{bounding_set}\n")

    def run(self, command: str, in_terminal: bool = True) -> subprocess.CompletedProcess[str]:
        """Run a shell command. The terminal's input is at its end, so a password prompt fails instead of waiting."""
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"\x04")
        try:
            return subprocess.run(
                ["/bin/sh", "-c", command],
                cwd=self.directory,
                env=self.environ,
                stdin=terminal if in_terminal else subprocess.DEVNULL,
                capture_output=True,
                text=True,
                start_new_session=True,
                timeout=60,
            )
        finally:
            os.close(keyboard)
            os.close(terminal)

    def changes(self, command: str, in_terminal: bool = True) -> str:
        """Run a command, and return the recorded calls that would have changed the machine."""
        (self.directory / "changes").write_text("")
        self.run(command, in_terminal)
        return (self.directory / "changes").read_text()

    def rejection(self, target: str, in_terminal: bool = True) -> str:
        """Assert that make fails with one line, without a prompt or a change, and return that line."""
        result = self.run(f"make {target}", in_terminal)
        assert (result.returncode, result.stdout, (self.directory / "changes").read_text()) == (2, "", ""), result.stderr
        (line,) = [line for line in result.stderr.splitlines() if not line.startswith("make: ***")]
        return line


@pytest.fixture
def machine(tmp_path: Path) -> Machine:
    return Machine(tmp_path)


@pytest.mark.parametrize("target", COMMANDS)
def test_another_system_is_directed_to_the_deployment(machine: Machine, target: str) -> None:
    machine.add("uname", "echo Darwin")
    assert DEPLOYMENT in machine.rejection(target)


@pytest.mark.parametrize("command", ["demo", "up"])
def test_sparkd_starts_no_local_cluster_on_another_system(command: str, monkeypatch: pytest.MonkeyPatch, capsys) -> None:
    monkeypatch.setattr("sparkd.up.LocalCluster", None)
    monkeypatch.setattr(sys, "platform", "darwin")
    assert cli.run([command]) == 1
    (line,) = capsys.readouterr().err.splitlines()
    assert "requires Linux" in line and DEPLOYMENT in line


@pytest.mark.parametrize(
    ("missing", "reason"),
    [(["dpkg-query", "apt-get"], "no dpkg"), (["apt-get"], "no apt-get"), (["sudo"], "sudo is not installed")],
)
def test_the_lab_names_the_demo_if_a_program_is_missing(machine: Machine, missing: list[str], reason: str) -> None:
    machine.remove(*missing)
    line = machine.rejection("cluster")
    assert reason in line and SPARK_DEMO in line


@pytest.mark.parametrize("uid", [0, 1000])
def test_the_lab_names_the_demo_in_an_unprivileged_container(machine: Machine, uid: int) -> None:
    machine.add("id", f"echo {uid}")
    machine.set_capabilities(DOCKER_CAPABILITIES)
    line = machine.rejection("cluster")
    assert "CAP_SYS_ADMIN" in line and SPARK_DEMO in line


def test_the_lab_needs_netavark(machine: Machine) -> None:
    machine.set_release("jammy")
    assert SPARK_DEMO in machine.rejection("cluster")
    machine.add("apt-cache", "")
    assert "password for" in machine.run("make cluster").stderr


def test_the_lab_names_the_demo_if_sudo_cannot_work(machine: Machine) -> None:
    assert "only in a terminal; run `make demo SPARK=1`" in machine.rejection("cluster", in_terminal=False)
    machine.add("sudo", "echo 'Sorry, user ann may not run sudo on laptop.' >&2; exit 1")
    assert "may not run sudo; run `make demo SPARK=1`" in machine.rejection("cluster")


def test_a_user_without_effective_capabilities_is_asked_for_the_password(machine: Machine) -> None:
    assert "password for" in machine.run("make cluster").stderr


@pytest.mark.parametrize("command", ["ANSIBLE_BECOME_METHOD=doas scripts/lab up", "scripts/lab up --become-method su", "scripts/lab up -K"])
def test_the_lab_accepts_another_way_to_become_root(machine: Machine, command: str) -> None:
    machine.remove("sudo")
    assert machine.changes(command, in_terminal=False) == "venv python3\n"


def test_root_needs_neither_sudo_nor_proc(machine: Machine) -> None:
    machine.add("id", "echo 0")
    machine.remove("sudo", "status")
    assert machine.changes("make cluster") == "venv python3\n"


def test_the_lab_can_be_removed_where_it_cannot_run(machine: Machine) -> None:
    machine.add("id", "echo 0")
    machine.set_capabilities(DOCKER_CAPABILITIES)
    machine.add("../.venv/bin/ansible-playbook", 'echo "$*" >>changes')
    assert machine.changes("scripts/lab down") == "playbooks/lab/down.yml\n"


@pytest.mark.parametrize("target", COMMANDS)
def test_an_old_python_is_rejected(machine: Machine, target: str) -> None:
    machine.add("python3", OLD_PYTHON)
    assert "Python 3.14.8 is too old" in machine.rejection(target)


@pytest.mark.parametrize(
    ("program", "script", "advice"),
    [
        ("uname", "echo Darwin", "brew install python@3.15"),
        ("apt-get", "", "uv python install 3.15"),
    ],
)
def test_each_system_gets_its_command_to_install_python(machine: Machine, program: str, script: str, advice: str) -> None:
    machine.add("python3", OLD_PYTHON)
    machine.add(program, script)
    assert advice in machine.run("scripts/bootstrap").stderr


def test_a_versioned_python_on_path_replaces_an_old_python3(machine: Machine) -> None:
    machine.add("python3", OLD_PYTHON)
    machine.add("python3.15", NEW_PYTHON)
    assert machine.changes("scripts/bootstrap") == "venv python3.15\n"


def test_the_venv_of_an_old_python_is_replaced(machine: Machine) -> None:
    machine.add("../.venv/bin/python", OLD_PYTHON)
    assert machine.changes("scripts/bootstrap") == "venv python3\n"


def test_bootstrap_requires_the_python_that_the_project_declares(machine: Machine) -> None:
    declared = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"]
    machine.add("python3", OLD_PYTHON)
    assert f"{declared.removeprefix('>=')} or newer is needed" in machine.rejection("test")


def test_a_python_of_uv_is_found_without_a_download(machine: Machine) -> None:
    machine.add("python3", OLD_PYTHON)
    managed = machine.add("managed/python-of-uv", NEW_PYTHON)
    machine.add("uv", f'[ "$1 $2 $UV_PYTHON_DOWNLOADS" = "python find never" ] && echo "{managed}"')
    assert machine.changes("scripts/bootstrap") == "venv python-of-uv\n"


def test_a_versioned_python_gets_its_own_venv_package(machine: Machine) -> None:
    machine.add("python3", OLD_PYTHON)
    machine.add("python3.15", 'case "$*" in *ensurepip*) exit 1 ;; esac')
    assert "does not use sudo; run `apt-get install python3.15-venv` as root" in machine.rejection("demo SPARK=1")


@pytest.mark.parametrize("target", ["cluster", "test", "demo SPARK=1"])
def test_a_world_writable_checkout_is_rejected_even_with_a_venv(machine: Machine, target: str) -> None:
    machine.add("../.venv/spark-ha-stamp", "")
    machine.directory.chmod(0o777)
    assert "move the checkout" in machine.rejection(target)


@pytest.mark.parametrize("command", ["make demo", "ANSIBLE_CONFIG=ansible.cfg scripts/bootstrap"])
def test_a_world_writable_checkout_is_accepted_where_it_works(machine: Machine, command: str) -> None:
    machine.directory.chmod(0o777)
    assert machine.changes(command) == "venv python3\n"


@pytest.mark.parametrize("target", ["cluster", "test", "demo SPARK=1"])
def test_a_checkout_without_symlinks_is_rejected(machine: Machine, target: str) -> None:
    (machine.directory / LINK).unlink()
    (machine.directory / LINK).write_text("../../..")
    assert "symbolic links" in machine.rejection(target)


def test_bootstrap_runs_in_a_clone_with_autocrlf(tmp_path: Path) -> None:
    source = tmp_path / "source"
    shutil.copytree(ROOT / "scripts", source / "scripts")
    shutil.copy(ROOT / ".gitattributes", source)
    git = ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com", "-c", "core.autocrlf=true"]
    for arguments in (["init"], ["add", "."], ["commit", "-m", "Add the scripts"], ["clone", ".", "../clone"]):
        subprocess.run([*git, *arguments], cwd=source, env={"PATH": os.environ["PATH"]}, capture_output=True, check=True)
    assert subprocess.run([tmp_path / "clone/scripts/bootstrap", "--help"], capture_output=True).returncode == 0


@pytest.mark.parametrize("target", ["test", "demo SPARK=1"])
@pytest.mark.parametrize(("version", "major"), [("1.8.0_392", 8), ("11.0.22", 11)])
def test_an_old_java_is_rejected(machine: Machine, target: str, version: str, major: int) -> None:
    machine.set_release("jammy")
    machine.set_java(version)
    assert f"is version {major}; run `sudo apt-get install openjdk-17-jdk-headless`" in machine.rejection(target)


def test_an_old_compiler_is_rejected(machine: Machine) -> None:
    machine.add("javac", "echo javac 11.0.22")
    assert "javac is version 11" in machine.rejection("test")


def test_java_home_takes_precedence_over_path(machine: Machine) -> None:
    machine.environ["JAVA_HOME"] = str(machine.directory / "bin/jdk")
    assert "has no bin/java" in machine.rejection("test")
    machine.set_java("11.0.22", "jdk/bin/")
    assert "unset JAVA_HOME" in machine.rejection("test")
    machine.set_java("11.0.22")
    machine.set_java("25-ea", "jdk/bin/")
    assert machine.changes("make test") == "venv python3\n"


@pytest.mark.parametrize(("release", "package"), [("jammy", "openjdk-17-jdk-headless"), ("trixie", "default-jdk-headless")])
def test_a_missing_jdk_is_installed_in_a_new_enough_version(machine: Machine, release: str, package: str) -> None:
    machine.add("id", "echo 0")
    machine.remove("java", "javac")
    machine.set_release(release)
    assert f"--no-remove {package}\n" in machine.changes("scripts/bootstrap java")


def test_make_test_stops_first_if_it_cannot_install_a_jdk(machine: Machine) -> None:
    machine.remove("java", "javac", "sudo")
    assert "run `apt-get install default-jdk-headless` as root" in machine.rejection("test")
    machine.remove("apt-get")
    machine.add("dnf", "")
    assert "dnf install java-25-openjdk-devel" in machine.rejection("test")


def test_the_spark_demo_never_runs_sudo(machine: Machine) -> None:
    machine.add("sudo", 'echo "sudo $*" >>changes')
    machine.remove("java", "javac", "git", "ssh")
    assert "java was not found; run `sudo apt-get install default-jdk-headless`" in machine.rejection("demo SPARK=1")
    machine.set_java("21")
    assert machine.changes("make demo SPARK=1") == "venv python3\n"


@pytest.mark.parametrize("value", ["yes", "2", "'1 1'"])
def test_a_bad_value_of_spark_is_rejected(machine: Machine, value: str) -> None:
    assert "the value must be 1 or 0" in machine.rejection(f"demo SPARK={value}")


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("make demo", "sparkd demo"),
        ("make demo SPARK=0", "sparkd demo"),
        ("SPARK=/opt/spark make demo", "sparkd demo"),
        ("make demo SPARK=1", "python scripts/lib/spark_demo.py"),
        ("SPARK=1 make demo", "python scripts/lib/spark_demo.py"),
    ],
)
def test_spark_selects_the_demo(machine: Machine, command: str, expected: str) -> None:
    machine.add("../scripts/bootstrap", "")
    for name in ("sparkd", "python"):
        machine.add(f"../.venv/bin/{name}", f'echo "{name} $*" >>changes')
    assert machine.changes(command) == f"{expected}\n"


def test_the_spark_demo_rejects_wrong_counts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "path", list(sys.path))
    spec = importlib.util.spec_from_file_location("spark_demo", ROOT / "scripts/lib/spark_demo.py")
    demo = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(demo)
    counts = demo.wordcount.count_words(demo.TEXT.read_text())
    assert "are correct" in demo.check_counts(counts)
    with pytest.raises(Failure, match="'liberty': Spark counted 99"):
        demo.check_counts(counts | {"liberty": 99})
