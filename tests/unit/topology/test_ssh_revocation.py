"""The Spark user's ssh key is restricted to its host's addresses, and can be rotated or removed."""

import os
from dataclasses import replace
from pathlib import Path

import pytest

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import ssh_peers_json
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import marked_block, ssh_files
from ansible_collections.spark_ha.standalone.plugins.modules import ssh_revoke, ssh_user_key


def peer(*sources: str) -> ssh_files.Peer:
    variables = {"ansible_host": "203.0.113.9", "key": {"public_key": "ssh-ed25519 KEY", "sources": sources}}
    return ssh_files.parse_peers(ssh_peers_json({"all": ["m"], "spark_masters": ["m"]}, {"m": variables}, ["m"], "key"))[0]


def test_a_key_is_accepted_only_from_the_current_addresses_of_its_host() -> None:
    text = ssh_files.render_authorized_keys("", [peer("192.0.2.1", "10.0.0.1")])
    assert 'from="10.0.0.1,192.0.2.1,203.0.113.9" ssh-ed25519 KEY spark-ha:m\n' in text
    assert ssh_files.render_authorized_keys(text, [replace(peer(), key="")]) == text
    moved = ssh_files.render_authorized_keys(text, [peer("192.0.2.2")])
    assert "192.0.2.1" not in moved
    assert ssh_files.hosts_with_changed_lines(text, moved) == {"m"}


def test_the_sources_are_loopback_and_all_stable_addresses(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ssh_user_key, "read_own_addresses", lambda: ["10.0.0.1", "192.0.2.1"])
    lines = [("20010db8", "1", "00 80"), ("20010db8", "2", "00 01"), ("fe800000", "3", "20 80")]
    (tmp_path / "if_inet6").write_text("".join(f"{start}{end:0>24} 02 40 {kind} eth0\n" for start, end, kind in lines))
    assert ssh_user_key.source_addresses(tmp_path / "if_inet6") == ["127.0.0.1", "::1", "10.0.0.1", "192.0.2.1", "2001:db8::1"]


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    files = {"id_ed25519": "private", "id_ed25519.pub": "ssh-ed25519 KEY spark@m", "authorized_keys2": "other\n"}
    files |= {
        "authorized_keys": marked_block.append_managed_block(["other"], ["cluster"]),
        "known_hosts": marked_block.append_managed_block([], ["cluster"]),
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    return tmp_path


def contents(folder: Path) -> dict[str, str]:
    return {path.name: path.read_text() for path in folder.iterdir()}


@pytest.mark.parametrize(("all_keys", "keep_logins"), [(False, False), (True, True)])
def test_other_logins_survive_unless_all_are_revoked(folder: Path, all_keys: bool, keep_logins: bool) -> None:
    before = contents(folder)
    announced = ssh_revoke.revoke_ssh_keys(folder, "spark@m", all_keys, keep_logins, check=True)
    assert contents(folder) == before
    assert ssh_revoke.revoke_ssh_keys(folder, "spark@m", all_keys, keep_logins, check=False) == announced
    assert contents(folder) == {"authorized_keys": "other\n", "authorized_keys2": "other\n"}
    assert ssh_revoke.revoke_ssh_keys(folder, "spark@m", all_keys, keep_logins, check=False) == []


def test_only_a_rotation_removes_the_keys_that_the_role_did_not_create(folder: Path) -> None:
    ssh_revoke.revoke_ssh_keys(folder, "spark@other", all_keys=False, keep_logins=False, check=False)
    assert "id_ed25519" in contents(folder)
    os.mkfifo(folder / "id_ecdsa.pub")
    ssh_revoke.revoke_ssh_keys(folder, "spark@other", all_keys=True, keep_logins=False, check=False)
    assert list(folder.iterdir()) == []
