"""Read the ids of Spark's accounts on a host, and find the network file systems on which these ids matter."""

from __future__ import annotations

from pathlib import Path

from ... import procfs
from ..schema.facts import AccountFacts
from ..schema.request import WantedAccount
from . import security_probe

#: These file systems store numeric owners for several hosts.
NETWORK_FILE_SYSTEMS = ("nfs", "nfs4", "ceph", "fuse.ceph-fuse", "fuse.glusterfs", "lustre", "gpfs", "beegfs")


def probe_accounts(wanted: dict[str, WantedAccount], mount_table: Path = Path("/proc/mounts")) -> AccountFacts:
    """Return the facts about the wanted accounts."""
    facts = AccountFacts(ids={}, holders={}, network_mounts=_writable_network_mounts(mount_table))
    for variable, account in wanted.items():
        for name, number in security_probe.find_accounts_by_name_or_id(account["name"], account["id"])[account["kind"]].items():
            if name == account["name"]:
                facts["ids"][variable] = number
            elif account["id"]:
                facts["holders"][variable] = name
    return facts


def _writable_network_mounts(mount_table: Path) -> list[str]:
    mounts = []
    for line in procfs.read_proc_file(mount_table, -1).splitlines():
        _source, path, kind, options = line.decode(errors="replace").split(" ")[:4]
        if kind in NETWORK_FILE_SYSTEMS and "rw" in options.split(","):
            mounts.append(path)
    return mounts
