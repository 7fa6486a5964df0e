"""The managed blocks of the ssh trust files, the interpretation of ssh's errors, and the peer list."""

import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import cluster_peers
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files import (
    Peer,
    condense_ssh_output,
    explain_ssh_failure,
    host_key_removal_command,
    render_authorized_keys,
    render_client_config,
    render_known_hosts,
)

A = Peer("a", ("a", "10.0.0.1"), 22, "ssh-ed25519 KEYA spark@a", ("ssh-ed25519 HOSTA", "ssh-rsa HOSTA2"))
B = Peer("b", ("b", "10.0.0.2"), 2222, "ssh-ed25519 KEYB", ("ssh-ed25519 HOSTB",))
MINE = "ssh-rsa PERSONAL me@home\n"
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIGV5a2V5a2V5a2V5a2V5a2V5a2V5a2V5a2V5a2V5"


def test_keys_of_all_peers_are_authorised_and_the_users_own_stay() -> None:
    text = render_authorized_keys(MINE, [A, B])
    assert text == f"{MINE}# BEGIN spark-ha\nssh-ed25519 KEYA spark-ha:a\nssh-ed25519 KEYB spark-ha:b\n# END spark-ha\n"
    assert render_authorized_keys(text, [A, B]) == text


def test_keys_of_removed_hosts_are_deleted_and_keys_of_unreached_hosts_are_kept() -> None:
    text = render_authorized_keys(MINE, [A, B])
    assert "KEYB" not in render_authorized_keys(text, [A])
    assert render_authorized_keys(text, [A, replace(B, key="")]) == text
    assert render_authorized_keys(text, []) == MINE
    assert render_authorized_keys("", []) == ""


def test_known_hosts_by_name_and_address_and_port() -> None:
    text = render_known_hosts("", [A, B], "a")
    assert text.splitlines() == [
        "# BEGIN spark-ha",
        "a,10.0.0.1,localhost,127.0.0.1,::1 ssh-ed25519 HOSTA spark-ha:a",
        "a,10.0.0.1,localhost,127.0.0.1,::1 ssh-rsa HOSTA2 spark-ha:a",
        "[b]:2222,[10.0.0.2]:2222 ssh-ed25519 HOSTB spark-ha:b",
        "# END spark-ha",
    ]
    assert render_known_hosts(text, [A, replace(B, host_keys=())], "a") == text
    assert "HOSTB" not in render_known_hosts(text, [A], "a")


def test_stale_lines_for_peers_are_removed_and_other_lines_are_kept() -> None:
    text = render_known_hosts("a ssh-ed25519 OLD\ngithub.com ssh-ed25519 G\n", [A], "b")
    assert "OLD" not in text
    assert text.startswith("github.com ssh-ed25519 G\n")


def test_config_only_for_other_ports() -> None:
    assert render_client_config("", [A]) == ""
    text = render_client_config("Host x\n", [A, B])
    assert text == "Host x\n# BEGIN spark-ha\nHost b 10.0.0.2\n  Port 2222\n# END spark-ha\n"
    assert render_client_config(text, [A]) == "Host x\n"


@pytest.mark.parametrize(
    ("output", "code", "fix"),
    [
        ("Host key verification failed.", 255, "reinstalled"),
        ("spark@b: Permission denied (publickey).", 255, "home directory"),
        ("ssh: Could not resolve hostname b: Name or service not known", 255, "names_manage_etc_hosts"),
        ("ssh: connect to host b port 22: Connection refused", 255, "ssh_trust_port"),
        ("", None, "firewall"),
        ("odd", 1, "ssh -v"),
    ],
)
def test_messages_of_ssh_are_explained(output: str, code: int | None, fix: str) -> None:
    reason, advice = explain_ssh_failure(output, code)
    assert reason
    assert fix in advice


def test_peers_come_from_the_inventory_and_available_facts() -> None:
    groups = {"all": ["a.example.org", "b", "c", "d", "stranger"], "spark_masters": ["a.example.org", "b"], "zookeeper": ["c", "d"]}
    hostvars = {
        "a.example.org": {"ansible_host": "10.0.0.1", "cluster_ip": "10.1.0.1"},
        "b": {
            "ansible_host": "b.example.org",
            "ansible_facts": {"default_ipv4": {"address": "10.0.0.2"}, "ssh_host_key_ed25519_public": "K"},
        },
        "c": {"ansible_host": "c.example.org", "ansible_port": 2222},
        "d": {"cluster_address": "10.0.0.4", "ansible_host": "10.0.0.4"},
        "stranger": {},
    }
    peers = cluster_peers(groups, hostvars)
    assert [(peer["host"], peer["ip"], peer["names"], peer["port"]) for peer in peers] == [
        ("a.example.org", "10.1.0.1", ["a.example.org", "a"], 22),
        ("b", "10.0.0.2", ["b"], 22),
        ("c", "", ["c"], 2222),
        ("d", "10.0.0.4", ["d"], 22),
    ]
    assert peers[1]["host_keys"] == ["ssh-ed25519 K"]


def test_hosts_that_share_a_short_name_or_have_none_get_no_alias() -> None:
    groups = {"all": ["n1.dc1", "n1.dc2", "n2.dc1", "192.168.0.7"], "spark_masters": ["n1.dc1", "n1.dc2", "n2.dc1", "192.168.0.7"]}
    peers = cluster_peers(groups, {host: {} for host in groups["all"]})
    assert [(peer["ip"], peer["names"]) for peer in peers] == [
        ("", ["n1.dc1"]),
        ("", ["n1.dc2"]),
        ("", ["n2.dc1", "n2"]),
        ("192.168.0.7", []),
    ]


# This is the output of OpenSSH 9.2 in Debian 12. Upstream OpenSSH omits "remove with" and the following line.
CHANGED = """\
Failed to connect to the host via ssh: @@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@
@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @
@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@@
Someone could be eavesdropping on you right now (man-in-the-middle attack)!
Add correct host key in FILE to get rid of this message.
Offending ED25519 key in FILE:1
  remove with:
  ssh-keygen -f "FILE" -R "[h1]:2222"
Host key for [h1]:2222 has changed and you have requested strict checking.
Host key verification failed.
"""


@pytest.mark.parametrize("cut", [False, True])
@pytest.mark.parametrize("whole", [False, True])
def test_the_command_that_removes_a_changed_host_key_can_be_run_as_shown(tmp_path: Path, cut: bool, whole: bool) -> None:
    known = tmp_path / "my known hosts"
    known.write_text(f"[h1]:2222 {KEY}\nh1 {KEY}\n")
    output = CHANGED.replace("FILE", str(known))
    if cut:
        output = "".join(line for line in output.splitlines(keepends=True) if "remove with" not in line and "ssh-keygen" not in line)
    command = host_key_removal_command(output if whole else condense_ssh_output(output))
    subprocess.run(["/bin/sh", "-c", command], check=True, capture_output=True)
    assert known.read_text() == f"h1 {KEY}\n"


def test_other_ssh_errors_are_reported_unchanged() -> None:
    output = "Host key verification failed.\n  Connection closed"
    assert (host_key_removal_command(output), condense_ssh_output(output)) == ("", "Host key verification failed. Connection closed")
