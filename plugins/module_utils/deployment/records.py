"""The deployment record of a host, and the rules that compare the records of several hosts. No I/O."""

import re
from collections.abc import Iterable
from typing import TypedDict

from ..sparkd.shared.versions import parse_version


class Record(TypedDict):
    """What a host last received from site.yml or add_workers.yml. Later releases may add fields, but must keep these."""

    release: str
    settings: str  # The digest of the release and of the settings that concern this host.
    change: int  # The number of the last change that this host received. A later change has a higher number.
    # The digest that each cluster host must have after that change. Only a few hosts store this list, because it grows with the cluster.
    expected: dict[str, str]


class HostDeployment(TypedDict):
    """The result of reading a host's record."""

    release: str  # Without a record, this is the version of the installed sparkd, or empty.
    record: Record | None  # A stale record is omitted.
    stale: bool  # The installation has changed since the record was written.


def newest_change_record(deployments: Iterable[HostDeployment]) -> Record | None:
    """Return the newest record that lists the expected digests, or None if there is no such record."""
    records = [deployment["record"] for deployment in deployments]
    return max((record for record in records if record and record["expected"]), key=lambda record: record["change"], default=None)


def has_missed_change(host: str, record: Record | None, newest: Record | None) -> bool:
    """Return whether a host with `record` lacks settings that the change `newest` has for that host."""
    if newest is None or host not in newest["expected"]:
        return False
    if record is None:
        return True
    # The host can be ahead of `newest`, if the hosts that list a later change are unreachable.
    return record["change"] <= newest["change"] and record["settings"] != newest["expected"][host]


def release_sort_key(release: str) -> tuple[int, ...]:
    """Return the sort key of a release such as 0.10.1. An unknown release sorts first."""
    return parse_version(release)[:3]


def parse_sparkd_release(directory_name: str) -> str:
    """Return the release in the name of a sparkd installation, or an empty string for any other name."""
    match = re.match(r"sparkd-(\d[^-]*)-", directory_name)
    return match[1] if match else ""
