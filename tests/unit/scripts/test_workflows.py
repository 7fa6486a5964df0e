"""The GitHub workflows, and the scripts that depend on the runner."""

import os
import shutil
import subprocess

import pytest
import yaml
from support.project import ROOT


def steps_of(workflow):
    return yaml.safe_load((ROOT / ".github/workflows" / workflow).read_text())["jobs"]["test"]["steps"]


@pytest.mark.parametrize(
    ("apt_mirror", "variable", "expected"),
    [
        ("", "", []),
        ("http://apt.example/debian", "", ["http://apt.example/debian"]),
        ("http://apt.example/debian", "http://chosen.example/debian", ["http://chosen.example/debian"]),
    ],
)
def test_the_vm_uses_the_chosen_mirror_or_that_of_apt_or_the_default(tmp_path, apt_mirror, variable, expected):
    programs = {
        "scripts/bootstrap": "",
        "bin/micromamba": "",
        "bin/id": "echo 0",
        "bin/uname": "echo x86_64",
        "bin/mktemp": f"echo {tmp_path}/work",
        "bin/apt-get": f"echo {apt_mirror}",
        "bin/mmdebstrap": 'printf "%s\\n" "$@"; exit 42',
    }
    for name, code in programs.items():
        path = tmp_path / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"#!/bin/sh\n{code}\n")
        path.chmod(0o755)
    script = shutil.copy(ROOT / "scripts/vm-test", tmp_path / "scripts")
    environment = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}", "VM_MIRROR": variable}
    done = subprocess.run([script], env=environment, capture_output=True, text=True)
    assert done.returncode == 42, done.stderr
    arguments = done.stdout.splitlines()
    assert arguments[arguments.index("bookworm") + 2 :] == expected


@pytest.mark.parametrize(
    ("name", "text", "is_rejected"),
    [
        ("usr/bin/podman", "", False),
        ("usr/local/bin/podman", "", True),
        ("etc/containers/storage.conf", 'mountopt = "nodev,fsync=0"\n', True),
        ("etc/containers/storage.conf", '# mountopt = "nodev,fsync=0"\n', False),
    ],
)
def test_a_static_podman_or_its_configuration_is_rejected(tmp_path, name, text, is_rejected):
    path = tmp_path / name
    path.parent.mkdir(parents=True)
    path.write_text(text)
    done = subprocess.run([ROOT / ".ci/check-podman", tmp_path], capture_output=True, text=True)
    assert (done.returncode, str(path) in done.stderr) == (int(is_rejected), is_rejected)


@pytest.mark.parametrize("workflow", ["ci.yml", "weekly.yml"])
def test_a_workflow_checks_podman(workflow):
    assert ".ci/check-podman" in [step.get("run") for step in steps_of(workflow)]


def test_reports_are_also_uploaded_after_a_timeout():
    assert [step["if"] for step in steps_of("weekly.yml")[-2:]] == ["failure() || cancelled()"] * 2
