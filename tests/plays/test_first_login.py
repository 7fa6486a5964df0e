"""Installs the first SSH key on a real OpenSSH server that accepts only a password, in a temporary container of the lab's image.

This file does not belong in tests/integration. A container adds a network interface, which makes Chromium abort its requests.
"""

import json
import os
import resource
import secrets
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.lab_podman import format_ulimit

ROOT = Path(__file__).resolve().parent.parent.parent
START = """
useradd -m -s /bin/bash kim && echo kim:$PASSWORD | chpasswd && ssh-keygen -A >/dev/null && mkdir -p /run/sshd &&
exec /usr/sbin/sshd -D -e -o PasswordAuthentication=yes -o UsePAM=yes
"""


@dataclass(frozen=True)
class Sshd:
    """A running sshd and the user who may log in."""

    name: str
    address: str
    password: str

    def run(self, *command: str) -> str:
        return podman("exec", self.name, *command)

    def fingerprint(self, kind: str = "ed25519") -> str:
        return self.run("ssh-keygen", "-lf", f"/etc/ssh/ssh_host_{kind}_key.pub").split()[1]


def podman(*command: str) -> str:
    return subprocess.run(["podman", *command], capture_output=True, text=True, check=True, timeout=60).stdout.strip()


@pytest.fixture(scope="module")
def sshd() -> Iterator[Sshd]:
    if os.geteuid() != 0 or not shutil.which("podman"):
        pytest.skip("needs root and podman for a throw-away host")
    # Use Debian 12, because newer sshd versions block an address after the test's wrong passwords (PerSourcePenalties).
    images = podman("images", "--filter", "reference=localhost/spark-ha-host:debian-12-*", "--format", "{{.ID}}").split()
    if not images:
        pytest.skip("no image of a lab host: `make lab` or `make molecule` builds one")
    limits = [
        f"--ulimit={format_ulimit(name, resource.getrlimit(kind)[1], wanted)}"
        for name, kind, wanted in (("nofile", resource.RLIMIT_NOFILE, 524288), ("nproc", resource.RLIMIT_NPROC, 32768))
    ]
    password = secrets.token_urlsafe(12)
    container = podman(
        "run", "--detach", "--rm", "--env", f"PASSWORD={password}", *limits, "--entrypoint", "/bin/sh", images[0], "-ec", START
    )
    try:
        address = podman("inspect", "--format", "{{.NetworkSettings.IPAddress}}", container)
        wait(address)
        yield Sshd(container, address, password)
    finally:
        podman("rm", "--force", "--time", "0", container)


def wait(address: str) -> None:
    """Wait for sshd's banner. An open port does not mean that the server responds yet."""
    until = time.monotonic() + 30
    while True:
        try:
            with socket.create_connection((address, 22), timeout=5) as connection:
                if connection.recv(4) == b"SSH-":
                    return
        except OSError:
            if time.monotonic() > until:
                raise
        assert time.monotonic() < until, f"no sshd answers at {address}"
        time.sleep(0.1)


@dataclass(frozen=True)
class Controller:
    """The key and known_hosts file of a user who runs the role against the server."""

    folder: Path
    server: Sshd

    @property
    def key(self) -> Path:
        return self.folder / "id_ed25519"

    @property
    def known(self) -> Path:
        return self.folder / "known_hosts"

    def play(self, **variables: str) -> tuple[int, str]:
        """Run the role's first_key as site.yml does, and return the exit code and the output."""
        given = {
            "ansible_host": self.server.address,
            "ansible_user": "kim",
            "ansible_ssh_private_key_file": str(self.key),
            "ansible_ssh_common_args": f"-o UserKnownHostsFile={self.known} -o ControlPath=none -o StrictHostKeyChecking=yes",
            "ssh_trust_first_login_known_hosts": str(self.known),
            "ssh_trust_first_login_password": self.server.password,
            **variables,
        }
        inventory = self.folder / "hosts.yml"
        inventory.write_text(json.dumps({"spark_masters": {"hosts": {"new": given}}}))
        playbook = self.folder / "play.yml"
        playbook.write_text(
            json.dumps(
                [
                    {
                        "hosts": "all",
                        "gather_facts": False,
                        "tasks": [
                            {"ansible.builtin.include_role": {"name": "ssh_trust", "tasks_from": "first_key"}},
                            {"ansible.builtin.meta": "reset_connection"},
                            {"ansible.builtin.ping": {}},
                        ],
                    }
                ]
            )
        )
        environment = {**os.environ, "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"), "ANSIBLE_NOCOLOR": "1"}
        done = subprocess.run(
            [sys.executable, "-m", "ansible", "playbook", "-i", str(inventory), str(playbook), "-v"],
            capture_output=True,
            text=True,
            check=False,
            timeout=120,
            env=environment,
            cwd=ROOT,
        )
        return done.returncode, done.stdout + done.stderr


@pytest.fixture
def controller(sshd: Sshd, tmp_path: Path) -> Controller:
    sshd.run("rm", "-rf", "/home/kim/.ssh")
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(tmp_path / "id_ed25519")], check=True)
    return Controller(tmp_path, sshd)


def test_the_key_is_installed_on_a_password_only_host_and_used_afterwards(controller: Controller, sshd: Sshd) -> None:
    code, output = controller.play(ssh_trust_first_login_fingerprint=sshd.fingerprint())
    assert code == 0, output
    assert "changed=1" in output
    assert sshd.run("stat", "-c", "%a %U", "/home/kim/.ssh", "/home/kim/.ssh/authorized_keys").splitlines() == ["700 kim", "600 kim"]
    assert sshd.password not in output
    code, output = controller.play(ssh_trust_first_login_fingerprint=sshd.fingerprint())
    assert code == 0, output
    assert "changed=0" in output


def test_the_fingerprint_of_any_host_key_is_accepted(controller: Controller, sshd: Sshd) -> None:
    code, output = controller.play(ssh_trust_first_login_fingerprint=sshd.fingerprint("rsa"))
    assert code == 0, output


def test_accept_new_adds_the_host_key_to_known_hosts(controller: Controller, sshd: Sshd) -> None:
    code, output = controller.play(ssh_trust_first_login_host_key_policy="accept_new")
    assert code == 0, output
    assert sshd.run("cat", "/etc/ssh/ssh_host_ed25519_key.pub").split()[1] in controller.known.read_text()


def refused(controller: Controller, words: str, **variables: str) -> str:
    code, output = controller.play(**variables)
    assert code != 0
    assert words in output
    assert controller.server.password not in output
    assert controller.server.run("ls", "-A", "/home/kim").split().count(".ssh") == 0
    return output


def test_a_fingerprint_or_host_key_policy_is_required(controller: Controller) -> None:
    refused(controller, "cannot be verified. Set ssh_trust_first_login_fingerprint")
    assert not controller.known.exists()


def test_wrong_password(controller: Controller, sshd: Sshd) -> None:
    refused(
        controller, "Wrong password for kim", ssh_trust_first_login_password="wrong", ssh_trust_first_login_fingerprint=sshd.fingerprint()
    )


def test_changed_host_key(controller: Controller, sshd: Sshd) -> None:
    controller.play(ssh_trust_first_login_host_key_policy="accept_new")
    before = sshd.fingerprint()
    sshd.run("sh", "-ec", "cd /etc/ssh; mkdir old; mv ssh_host_ed25519_key* old; ssh-keygen -A; rm -r /home/kim/.ssh; kill -HUP 1")
    time.sleep(0.5)
    wait(sshd.address)
    try:
        output = refused(controller, "has changed", ssh_trust_first_login_host_key_policy="accept_new")
        assert before in output
        assert sshd.fingerprint() in output
    finally:
        sshd.run("sh", "-ec", "cd /etc/ssh; mv -f old/* .; rmdir old; kill -HUP 1")
        time.sleep(0.5)
        wait(sshd.address)


def test_unreachable(controller: Controller) -> None:
    refused(controller, "is unreachable", ansible_port="1", ssh_trust_first_login_host_key_policy="accept_new")
