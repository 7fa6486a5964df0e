"""Preflight rules for the release of ZooKeeper. No I/O."""

from collections.abc import Iterator

from ...module_utils.option_values import as_bool
from ...module_utils.sparkd.shared.versions import parse_version
from .model import Inventory, Problem

#: The first release of each minor version that has the fixes. Older minor versions got none, and later ones have them from the start.
FIXED_SINCE = {(3, 8): 8, (3, 9): 7}
_VULNERABILITIES = "CVE-2026-100300 and CVE-2026-115448"
_EFFECT = "Because zookeeper_tls is false, any client that reaches ZooKeeper's port can disable the ensemble permanently."
#: Preflight runs before these sources are installed, so their release is unknown. A test checks the release in the default Spark.
_SOURCES_WITHOUT_FIXES = {
    "spark": f"The ZooKeeper in Spark's jars, up to at least Spark 4.3.0, lacks the fixes for {_VULNERABILITIES}.",
    "package": f"Unless the distribution has patched its ZooKeeper, the package lacks the fixes for {_VULNERABILITIES}.",
}


def has_security_fixes(version: str) -> bool:
    """Return whether a release of ZooKeeper has the fixes without which any client can disable the ensemble."""
    numbers = parse_version(version)
    minor_version = numbers[:2]
    if minor_version in FIXED_SINCE:
        return numbers >= (*minor_version, FIXED_SINCE[minor_version])
    return minor_version > max(FIXED_SINCE)


def check_zookeeper_release(inventory: Inventory) -> list[Problem]:
    """Return the warnings about the release that the ZooKeeper hosts get."""
    return [*_check_security_fixes(inventory), *_check_checksum_has_version(inventory)]


def _check_security_fixes(inventory: Inventory) -> Iterator[Problem]:
    """Warn about a vulnerable release, unless the servers admit only clients with a certificate."""
    exposed = [host for host in inventory.zookeeper_hosts() if not as_bool(inventory.host_variable(host, "zookeeper_tls", False))]
    for source, hosts in inventory.group_hosts_by_value("zookeeper_source", exposed):
        if source == "archive":
            yield from _check_archive_version(inventory, hosts)
        elif str(source) in _SOURCES_WITHOUT_FIXES:
            problem = f"{_SOURCES_WITHOUT_FIXES[source]} {_EFFECT}"
            yield Problem(hosts, "zookeeper_source", source, problem, "set zookeeper_source: archive.", warning=True)


def _check_archive_version(inventory: Inventory, hosts: tuple[str, ...]) -> Iterator[Problem]:
    fixed_releases = [f"{major}.{minor}.{patch}" for (major, minor), patch in FIXED_SINCE.items()]
    for version, same_hosts in inventory.group_hosts_by_value("zookeeper_version", hosts):
        if not has_security_fixes(str(version)):
            problem = f"This release lacks the fixes for {_VULNERABILITIES}. {_EFFECT}"
            fix = f"set it to {' or '.join(fixed_releases)}, or to a later patch release. If zookeeper_checksum is set, replace it too."
            yield Problem(same_hosts, "zookeeper_version", str(version), problem, fix, warning=True)


def _check_checksum_has_version(inventory: Inventory) -> Iterator[Problem]:
    """Warn about a checksum that stops matching whenever an upgrade of spark-ha changes the default version."""
    archive_hosts = [host for host in inventory.zookeeper_hosts() if inventory.host_variable(host, "zookeeper_source") == "archive"]
    with_checksum = [host for host in archive_hosts if inventory.host_variable(host, "zookeeper_checksum")]
    with_default_version = [host for host in with_checksum if "zookeeper_version" not in inventory.given[host]]
    for version, hosts in inventory.group_hosts_by_value("zookeeper_version", with_default_version):
        problem = (
            f"The default changes with spark-ha, and is now {version}. The download fails if zookeeper_checksum belongs to another release."
        )
        fix = "set zookeeper_version to the release that has this checksum."
        yield Problem(hosts, "zookeeper_version", "not set", problem, fix, warning=True)
