"""The lab's package installation, simulated by the real apt-get with a private package database and a local repository."""

import json
import os
import shutil
from pathlib import Path

import pytest
import yaml
from playing import ROOT, run
from support.polling import until

pytestmark = pytest.mark.skipif(not shutil.which("apt-get"), reason="the lab needs apt")

NAMES = yaml.safe_load((ROOT / "roles/lab/vars/main.yml").read_text())["_lab_controller_packages"]
AVAILABLE = {**dict.fromkeys([*NAMES, "crun", "runc"], ""), "podman": "Depends: crun | runc (>= 1)\n"}
DOCKER = {"containerd.io": "Provides: runc\nConflicts: runc\nReplaces: runc\n", "docker-ce": "Depends: containerd.io\n"}
PLAY = """
- hosts: localhost
  gather_facts: false
  tasks:
    - ansible.builtin.import_role: {name: lab, tasks_from: check}
"""


def stanzas(packages: dict[str, str], common: str) -> str:
    return "".join(f"Package: {name}\nVersion: 1\nArchitecture: all\n{common}\n{fields}\n" for name, fields in packages.items())


def install(root: Path, monkeypatch: pytest.MonkeyPatch, installed: dict[str, str], files: list[str]) -> tuple[int, str, str]:
    """Run the lab's checks on a machine with the given packages and files. Return the exit code, the output and apt's simulation."""
    for directory in ("bin", "lists/partial", "empty"):
        (root / directory).mkdir(parents=True)
    for name in files:
        (root / name).touch()
    (root / "status").write_text(stanzas(installed, "Status: install ok installed"))
    (root / "Packages").write_text(stanzas(AVAILABLE, "Filename: package.deb\nSize: 1"))
    (root / "sources.list").write_text(f"deb [trusted=yes] file:{root} ./\n")
    (root / "apt.conf").write_text(
        f'Dir::Etc "{root}"; Dir::Etc::parts "empty"; Dir::Cache "{root}"; Dir::State "{root}"; Dir::State::status "{root}/status";\n'
    )
    apt = f'APT_CONFIG={root}/apt.conf {shutil.which("apt-get")} "$@"'
    simulate = f"{apt} --simulate >{root}/simulation; code=$?; cat {root}/simulation; exit $code"
    (root / "bin/apt-get").write_text(f'#!/bin/sh\ncase "$*" in *" update") {apt} ;; *) {simulate} ;; esac\n')
    (root / "bin/apt-get").chmod(0o755)
    monkeypatch.setenv("PATH", f"{root}/bin:{os.environ['PATH']}")
    monkeypatch.setenv("DPKG_ADMINDIR", str(root))
    (root / "play.yml").write_text(PLAY)
    variables = {"_lab_cgroup_v2_file": f"{root}/cgroup-v2", "_lab_runc_paths": [f"{root}/runc"]}
    code, output = run(ROOT / "inventory/lab", root / "play.yml", "--extra-vars", json.dumps(variables))
    return code, output, (root / "simulation").read_text()


@pytest.mark.parametrize(
    ("installed", "files", "runtime"),
    [(DOCKER, ["runc"], "crun"), (DOCKER, ["runc", "cgroup-v2"], "crun"), ({}, ["cgroup-v2"], "crun"), ({}, [], "runc")],
    ids=["Docker on cgroup v1", "Docker on cgroup v2", "cgroup v2", "cgroup v1"],
)
def test_podman_gets_a_runtime_and_nothing_is_removed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, installed: dict[str, str], files: list[str], runtime: str
) -> None:
    code, output, simulation = install(tmp_path, monkeypatch, installed, files)
    assert code == 0, output
    assert "Inst podman " in simulation and f"Inst {runtime} " in simulation and "Remv" not in simulation
    assert ("Inst runc " in simulation) == (runtime == "runc")


def test_a_conflict_is_an_error_that_names_the_packages(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    code, output, simulation = install(tmp_path, monkeypatch, DOCKER, [])
    assert code != 0 and "without removing containerd.io, docker-ce." in " ".join(output.split())
    assert "Remv" not in simulation


def test_the_role_rejects_a_machine_that_cannot_run_containers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # The fake sed reports Docker's default capabilities.
    (tmp_path / "sed").write_text("#!/bin/sh\necho 00000000a80425fb\n")
    (tmp_path / "sed").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    (tmp_path / "play.yml").write_text(PLAY.replace("check", "main"))
    # The invalid directory stops the role before it creates a lab, even if the tested check is missing.
    code, output = run(ROOT / "inventory/lab", tmp_path / "play.yml", "--extra-vars", "lab_dir=/invalid")
    assert code != 0 and "make demo SPARK=1" in " ".join(output.split()), output


@pytest.mark.parametrize("password", ["secret", ""])
def test_a_sudo_password_from_the_command_line_is_accepted(tmp_path: Path, password: str) -> None:
    sudo = tmp_path / "sudo"
    sudo.write_text(
        '#!/bin/sh\nwhile [ "$1" != -u ]; do\n'
        '  case $1 in -n) echo "sudo: a password is required" >&2; exit 1 ;; -p) printf %s "$2" >&2; read -r given ;; esac; shift\n'
        'done\nshift 2; [ "$given" = secret ] && exec "$@"\n'
    )
    sudo.chmod(0o755)
    (tmp_path / "password").write_text(password)
    (tmp_path / "play.yml").write_text(PLAY.replace("check", "root"))
    # Ansible skips sudo if the user would not change.
    variables = {"ansible_become": True, "ansible_become_user": "other", "ansible_become_exe": str(sudo)}
    options = ["--become-password-file", str(tmp_path / "password")] if password else []
    code, output = run(ROOT / "inventory/lab", tmp_path / "play.yml", "--extra-vars", json.dumps(variables), *options)
    assert (code == 0) == bool(password), output
    assert ("-K" in output) != bool(password), output


def test_a_background_download_writes_only_to_the_cache_and_leaves_its_error_to_the_deployment(tmp_path: Path) -> None:
    (tmp_path / "play.yml").write_text(PLAY.replace("check", "download"))
    (tmp_path / "spark.tgz").write_text("This is no archive.")
    variables = {"cluster_cache_dir": f"{tmp_path}/cache", "spark_source": "local", "spark_local_file": f"{tmp_path}/spark.tgz"}
    code, output = run(ROOT / "inventory/lab", tmp_path / "play.yml", "--extra-vars", json.dumps(variables))
    assert code == 0, output
    until(lambda: any('"failed": true' in result.read_text() for result in (tmp_path / "cache/background").glob("*[0-9]")))
