"""A boolean option has the same meaning in every source. The tests read the message of an unconfirmed destroy.yml, and contact no host."""

from pathlib import Path

import pytest
from playing import ROOT, run
from unreachable import failing_ssh

HOSTS = """[spark_masters]
a ansible_host=127.0.0.1 ansible_port=1
[spark_workers]
a
[all:vars]
cluster_name=mine
"""


def destroy(inventory: Path, *arguments: str) -> str:
    """Run destroy.yml without confirmation and return its output."""
    code, output = run(inventory, ROOT / "playbooks/destroy.yml", *arguments)
    assert code != 0
    return " ".join(output.split())


@pytest.mark.parametrize(
    ("line", "arguments", "goes"),
    [
        ("", (), False),
        ("", ("-e", "destroy_data=false"), False),
        ("", ("-e", "destroy_data=no"), False),
        ("", ("-e", '{"destroy_data": false}'), False),
        ("destroy_data=false", (), False),
        ("destroy_data=true", (), True),
        ("", ("-e", "destroy_data=true"), True),
    ],
)
def test_data_is_deleted_only_if_destroy_data_is_true(tmp_path: Path, line: str, arguments: tuple[str, ...], goes: bool) -> None:
    inventory = tmp_path / "hosts.ini"
    inventory.write_text(HOSTS + line + "\n")
    output = destroy(inventory, *arguments)
    assert "To confirm, add -e destroy_confirm=mine" in output
    assert ("ALL DATA IS DELETED" in output, "Data, logs and users are kept" in output) == (goes, not goes)


def test_the_message_lists_the_data_of_each_host(tmp_path: Path) -> None:
    inventory = tmp_path / "hosts.ini"
    inventory.write_text("[spark_masters]\na\n[spark_workers]\nb destroy_data=true spark_work_dir=/data/work\n[all:vars]\ncluster_name=7\n")
    output = destroy(inventory, "-e", f"ansible_ssh_executable={failing_ssh(tmp_path)}")
    assert "the services, software and configuration of the cluster 7 from a, b." in output
    assert "a: Data, logs and users are kept (/var/lib/spark/work," in output
    assert "b: ALL DATA IS DELETED: /data/work," in output


def test_destroy_names_the_remedy_for_a_dead_host(tmp_path: Path) -> None:
    (tmp_path / "hosts.ini").write_text(f"{HOSTS}ansible_ssh_executable={failing_ssh(tmp_path)}\nlock_enabled=false\n")
    code, output = run(tmp_path / "hosts.ini", ROOT / "playbooks/destroy.yml", "-e", "destroy_confirm=mine")
    assert code == 4 and "Nothing was removed" in output and "--limit '!a'" in output
