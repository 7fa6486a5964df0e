"""The role ssh_trust keeps the keys of hosts with jobs off the other hosts. Each host is a home directory on this machine."""

import getpass
import json
import re
import sys
from pathlib import Path
from typing import Any

import pytest
from playing import run

#: Runs a module with the host's own directory as the home of every account.
PYTHON = """#!{python}
import pwd, runpy, sys
real = pwd.getpwnam
pwd.getpwnam = lambda name: pwd.struct_passwd((*real(name)[:5], "{home}", real(name)[6]))
if len(sys.argv) > 1:
    del sys.argv[0]
    runpy.run_path(sys.argv[0], run_name="__main__")
else:
    exec(sys.stdin.read())
"""
#: Accepts a login if the server's authorized_keys has the client's key, as sshd does, and records the login.
SSH = """#!/bin/sh
while [ "$1" != -- ]; do shift; done
server=$HOME/../$2
[ "$2" != localhost ] || server=$HOME
echo "${HOME##*/} $2" >> "$HOME/../logins"
grep -qF "$(cut -d' ' -f2 "$HOME/.ssh/id_ed25519.pub")" "$server/.ssh/authorized_keys" || { echo Permission denied >&2; exit 255; }
"""
GROUPS = {"spark_masters": ["master", "both"], "spark_workers": ["both", "worker"], "spark_connect": ["connect"]}
HOSTS = {"master", "both", "worker", "connect"}
FULL_MESH = dict.fromkeys(HOSTS, HOSTS)


class Hosts:
    def __init__(self, directory: Path):
        self.directory = directory
        (directory / "bin").mkdir()
        self._write_program("bin/ssh", SSH)
        for host in HOSTS:
            (directory / host).mkdir()
            self._write_program(f"bin/python-{host}", PYTHON.format(python=sys.executable, home=directory / host))

    def _write_program(self, name: str, text: str) -> None:
        (self.directory / name).write_text(text)
        (self.directory / name).chmod(0o755)

    def deploy(self, *arguments: str, groups: dict[str, list[str]] = GROUPS, **variables: Any) -> str:
        """Run the role, including its logins, and return the output."""
        variables |= {"ansible_connection": "local", "ansible_become": False, "spark_user": getpass.getuser()}
        variables["ansible_python_interpreter"] = f"{self.directory}/bin/python-{{{{ inventory_hostname }}}}"
        inventory: dict[str, Any] = {group: {"hosts": {host: {} for host in hosts}} for group, hosts in groups.items()}
        (self.directory / "hosts.json").write_text(json.dumps(inventory | {"all": {"vars": variables}}))
        facts = {"ansible.builtin.set_fact": {"ansible_ssh_host_key_ed25519_public": "{{ inventory_hostname }}", "cacheable": True}}
        play = {"hosts": "all", "gather_facts": False, "environment": {"PATH": f"{self.directory}/bin:/usr/bin:/bin"}}
        role = {"ansible.builtin.import_role": {"name": "ssh_trust", "rolespec_validate": False}}
        (self.directory / "play.json").write_text(json.dumps([play | {"tasks": [facts, role]}]))
        code, output = run(self.directory / "hosts.json", self.directory / "play.json", "--skip-tags=ssh_trust_install", *arguments)
        assert code == 0, output
        return " ".join(output.split())

    def accepted(self) -> dict[str, set[str]]:
        """Return the hosts whose keys each host accepts."""
        texts = {host: (self.directory / host / ".ssh/authorized_keys").read_text() for host in HOSTS}
        return {host: set(re.findall(r"(?m)^from=.* spark-ha:(\w+)$", text)) for host, text in texts.items()}

    def logins(self) -> set[str]:
        return set((self.directory / "logins").read_text().splitlines())


@pytest.fixture
def hosts(tmp_path: Path) -> Hosts:
    return Hosts(tmp_path)


def test_a_host_without_jobs_accepts_no_key_that_jobs_can_read(hosts: Hosts) -> None:
    hosts.deploy()
    assert hosts.accepted() == FULL_MESH | {"master": {"master"}}
    assert {"master both", "master worker", "both both", "both worker"} <= hosts.logins()
    assert hosts.deploy().count("changed=0") == len(HOSTS)


@pytest.mark.gate
@pytest.mark.parametrize("variables", [{"cluster_secure": False}, {"spark_separate_users": True}, {"ssh_trust_full_mesh": True}], ids=str)
def test_a_limited_run_removes_the_keys_of_a_full_mesh(hosts: Hosts, variables: dict[str, bool]) -> None:
    hosts.deploy(**variables)
    assert hosts.accepted() == FULL_MESH
    assert "both master" in hosts.logins()
    assert "has not exchanged" not in hosts.deploy("--limit=master")
    assert hosts.accepted() == FULL_MESH | {"master": {"master"}}


@pytest.mark.gate
def test_the_keys_follow_a_hosts_groups(hosts: Hosts) -> None:
    hosts.deploy()
    swapped = GROUPS | {"spark_workers": ["master", "worker"]}
    assert "which are not in this run: both, worker, connect." in hosts.deploy("--limit=master", groups=swapped)
    hosts.deploy(groups=swapped)
    assert hosts.accepted() == FULL_MESH | {"both": {"both"}}


@pytest.mark.gate
def test_a_host_that_shares_a_workers_home_keeps_the_workers_keys(hosts: Hosts) -> None:
    (hosts.directory / "master").rmdir()
    (hosts.directory / "master").symlink_to("worker")
    hosts.deploy()
    assert hosts.accepted() == FULL_MESH
    assert "changed=0" in hosts.deploy("--limit=master")
