"""Preflight rules for software sources: the variables that each source requires or ignores. No I/O."""

from collections.abc import Iterator

from ...module_utils.formatting import format_name_list
from ...module_utils.install.downloads.artifacts import ArtifactError, parse_checksum
from ...module_utils.install.downloads.sparkd_tree import PYTHONS
from ...module_utils.install.software import python_extras
from ...module_utils.option_values import as_bool, as_list
from .model import Inventory, Problem, format_value

#: Maps a variable to the variable that selects the source, and to the sources that use it.
OF_SOURCE = {
    "spark_mirrors": ("spark_source", ("archive",)),
    "spark_local_file": ("spark_source", ("local",)),
    "zookeeper_version": ("zookeeper_source", ("archive",)),
    "zookeeper_mirrors": ("zookeeper_source", ("archive",)),
    "zookeeper_checksum": ("zookeeper_source", ("archive",)),
    "scala_version": ("scala_source", ("archive",)),
    "scala_urls": ("scala_source", ("archive",)),
    "scala_checksum": ("scala_source", ("archive",)),
}
#: Maps a source to the variable that it requires, and to the fix if that variable is empty.
NEEDS = {
    ("spark_source", "local"): ("spark_local_file", "set it to the path of the Spark distribution on the controller"),
    ("scala_source", "archive"): (
        "scala_checksum",
        "set it to the archive's sha256:... (Scala publishes none), or set scala_source: spark",
    ),
}


def check_software_sources(inventory: Inventory) -> list[Problem]:
    """Return the problems with variables that a source requires or ignores."""
    return [
        *_check_required_variables(inventory),
        *_check_unused_variables(inventory),
        *_check_extra_version_checksums(inventory),
        *_check_python_and_java_sources(inventory),
        *_check_extra_python_versions(inventory),
    ]


def _check_extra_python_versions(inventory: Inventory) -> Iterator[Problem]:
    """Check the entries of python_extra_versions. Hosts need the same versions, but another architecture needs other archives."""
    variable = python_extras.VARIABLE
    first_hosts: dict[tuple[str, ...], str] = {}
    for value, hosts in inventory.group_hosts_by_value(variable, inventory.spark_hosts()):
        try:
            first_hosts.setdefault(tuple(python_extras.listed_versions(as_list(value) or ())), hosts[0])
        except python_extras.EntryError as error:
            yield Problem(hosts, variable, format_value(variable, value), error.problem, error.fix)
    if len(first_hosts) > 1:
        listing = "; ".join(f"[{', '.join(versions)}] on {host}" for versions, host in first_hosts.items())
        problem = "All Spark hosts need the same versions."
        yield Problem(tuple(first_hosts.values()), variable, listing, problem, "set the variable in group_vars/all.")


def _check_python_and_java_sources(inventory: Inventory) -> Iterator[Problem]:
    """Check python_version, and the checksums of python_archive and java_archive."""
    for value, hosts in inventory.group_hosts_by_value("python_version", inventory.cluster_hosts()):
        if value and str(value) not in PYTHONS:
            problem = f"The supported versions are {format_name_list(PYTHONS)}."
            yield Problem(hosts, "python_version", format_value("", value), problem, "choose one of them, or remove the variable.")
    for archive in ("python_archive", "java_archive"):
        variable = f"{archive}_checksum"
        for value, hosts in inventory.group_hosts_by_value(
            variable, [host for host in inventory.cluster_hosts() if inventory.host_variable(host, archive)]
        ):
            try:
                parse_checksum(str(value or ""))
            except ArtifactError:
                fix = "set it to sha256: followed by the 64 digits that sha256sum prints for the archive."
                yield Problem(hosts, variable, str(value or ""), f"{archive} requires a valid checksum.", fix)
    if both := tuple(
        host
        for host in inventory.cluster_hosts()
        if inventory.host_variable(host, "java_archive") and inventory.host_variable(host, "java_home")
    ):
        problem = "This variable has no effect while java_home is set."
        yield Problem(both, "java_archive", "set", problem, "remove java_home or java_archive.", warning=True)


def _check_required_variables(inventory: Inventory) -> Iterator[Problem]:
    for (source, kind), (variable, fix) in NEEDS.items():
        hosts = [
            host
            for host in inventory.spark_hosts()
            if inventory.host_variable(host, source) == kind and not inventory.host_variable(host, variable)
        ]
        if hosts:
            yield Problem(tuple(hosts), variable, "", f"This variable is required when {source} is {kind}.", f"{fix}.")


def _check_unused_variables(inventory: Inventory) -> Iterator[Problem]:
    for variable, (source, kinds) in OF_SOURCE.items():
        hosts = [
            host
            for host in inventory.cluster_hosts()
            if inventory.given[host].get(variable) and str(inventory.host_variable(host, source, kinds[0])) not in kinds
        ]
        if hosts:
            value = format_value(variable, inventory.given[hosts[0]][variable])
            problem = f"This variable has no effect while {source} is {inventory.host_variable(hosts[0], source)}."
            yield Problem(tuple(hosts), variable, value, problem, f"set {source}: {kinds[0]}, or remove the variable.", warning=True)
    inside = [host for host in inventory.zookeeper_hosts() if inventory.host_variable(host, "zookeeper_source") == "spark"]
    asked = [host for host in inside if as_bool(inventory.host_variable(host, "zookeeper_admin_enabled"))]
    if asked:
        problem = "The ZooKeeper bundled with Spark has no AdminServer, so nothing will listen on the admin port."
        yield Problem(
            tuple(asked), "zookeeper_admin_enabled", "true", problem, "set zookeeper_source: archive, or remove the variable.", warning=True
        )


def _check_extra_version_checksums(inventory: Inventory) -> Iterator[Problem]:
    """Find extra Spark versions whose download the controller could not verify."""
    for versions, hosts in inventory.group_hosts_by_value("spark_extra_versions", inventory.spark_hosts()):
        if not isinstance(versions, list) or not inventory.checksums or inventory.host_variable(hosts[0], "spark_source") == "archive":
            continue
        given = inventory.host_variable(hosts[0], "spark_extra_checksums")
        for version in map(str, versions):
            if version not in inventory.checksums and version not in (given or {}):
                fix = f'set spark_extra_checksums: {{"{version}": "sha256:..."}}; scripts/spark-checksum {version} prints the checksum.'
                yield Problem(hosts, "spark_extra_versions", format_value("", version), "No checksum is known for this version.", fix)
