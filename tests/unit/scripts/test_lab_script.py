"""Run scripts/lab in a terminal, with stubs for sudo and Ansible."""

import os
import pty
import shutil
import subprocess

import pytest
from support.project import ROOT

PASSWORD = r" a 'b' \n $c "
SUDO = 'case $1 in -kn | -n | -nv) exit 1 ;; -S) IFS= read -r given; [ "$given" = "$(cat password)" ] ;; esac'


def run(directory, sudo, typed):
    """Answer each prompt with the next line of `typed`. Return the exit code, and the arguments and input that Ansible got."""
    shutil.copytree(ROOT / "scripts", directory / "scripts")
    ansible = 'echo "$*" >received; [ -t 0 ] || cat >>received; env'
    programs = {"id": "echo 1000", "sudo": sudo, ".venv/bin/ansible-playbook": ansible}
    programs |= {"scripts/bootstrap": "", "roles/lab/files/check-containers": ""}
    for name, text in programs.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(f"#!/bin/sh\n{text}\n")
        (directory / name).chmod(0o755)
    (directory / "password").write_text(PASSWORD)
    (directory / "received").touch()
    keyboard, terminal = pty.openpty()
    os.write(keyboard, "".join(f"{line}\n" for line in typed).encode())
    environ = {"PATH": f"{directory}:{os.environ['PATH']}", "password": "inherited"}
    done = subprocess.run([directory / "scripts/lab", "up"], stdin=terminal, env=environ, capture_output=True, text=True, timeout=60)
    os.close(keyboard)
    os.close(terminal)
    assert done.stderr.count("password for") == len(typed)
    assert PASSWORD not in done.stdout + done.stderr
    return done.returncode, (directory / "received").read_text().splitlines()


@pytest.mark.parametrize("typed", [[PASSWORD], ["typo", PASSWORD]])
def test_ansible_gets_the_validated_password_on_standard_input(tmp_path, typed):
    assert run(tmp_path, SUDO, typed) == (0, ["playbooks/lab/up.yml --become-password-file -", PASSWORD])


def test_three_wrong_passwords_stop_the_command(tmp_path):
    assert run(tmp_path, SUDO, ["a", "b", ""]) == (1, [])


def test_passwordless_sudo_gets_no_prompt(tmp_path):
    assert run(tmp_path, "true", []) == (0, ["playbooks/lab/up.yml"])
