"""The cluster's names survive what cloud-init does to /etc/hosts at each boot."""

import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import boot_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.etc_hosts import Entry, addresses_by_name, render_hosts_file

ENTRIES = [Entry("10.0.0.1", ("a",)), Entry("10.0.0.2", ("b",))]
DEBIAN = "127.0.1.1 a.example.org a\n127.0.0.1 localhost\n::1 localhost ip6-localhost\n"
REDHAT = "127.0.0.1 a.example.org a\n127.0.0.1 localhost.localdomain localhost\n::1 a.example.org a\n::1 localhost\n"
SHARED_LINE = "127.0.0.1 localhost a.example.org a\n::1 localhost a\n"


def manage_localhost(address: str, text: str) -> str:
    """Imitate Distro.update_etc_hosts of cloud-init, which also reformats every entry."""
    kept, moved = [], []
    for line in text.splitlines():
        head, mark, comment = line.partition("#")
        if head.split()[:1] == [address]:
            moved.append("\t".join(head.split()))
        else:
            kept.append("\t".join(head.split()) + mark + comment)
    return "\n".join([*kept, *moved, f"{address}\ta.example.org\ta"]) + "\n"


@pytest.mark.parametrize(
    ("original", "cloud_init"),
    [
        pytest.param(DEBIAN, lambda text: text, id="false"),
        pytest.param(DEBIAN, lambda _: DEBIAN, id="true on Debian"),
        pytest.param(REDHAT, lambda _: REDHAT, id="true on Red Hat"),
        pytest.param(DEBIAN, partial(manage_localhost, "127.0.1.1"), id="localhost on Debian"),
        pytest.param(REDHAT, partial(manage_localhost, "127.0.0.1"), id="localhost on Red Hat"),
        pytest.param(SHARED_LINE, partial(manage_localhost, "127.0.0.1"), id="localhost with a shared line"),
    ],
)
def test_names_are_restored_at_each_boot(tmp_path: Path, original: str, cloud_init: Callable[[str], str]) -> None:
    hosts, script, saved = tmp_path / "hosts", tmp_path / "script.py", tmp_path / "saved.json"
    hosts.write_text(render_hosts_file(original, ENTRIES, ["a"]))
    files = boot_files.build_boot_file_contents(str(hosts), hosts.read_text(), ["a"], sys.executable)
    script.write_text(files[boot_files.SCRIPT])
    saved.write_text(files[boot_files.SAVED])
    sizes = []
    for _ in range(3):
        hosts.write_text(cloud_init(hosts.read_text()))
        subprocess.run([sys.executable, "-I", "-S", script, hosts, saved], check=True)
        text = hosts.read_text()
        names = addresses_by_name(text.splitlines())
        assert (names["a"], names["a.example.org"], names["b"]) == (["10.0.0.1"], ["10.0.0.1"], ["10.0.0.2"])
        assert "127.0.0.1" in names["localhost"]
        assert render_hosts_file(text, ENTRIES, ["a"]) == text, "site.yml would report a change after a reboot"
        sizes.append(len(text.splitlines()))
    assert sizes[1] == sizes[2], "the file grows with each boot"
