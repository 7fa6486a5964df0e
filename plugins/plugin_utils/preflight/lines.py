"""Preflight rules for spark_version, spark_extra_versions and the Java version that must support all of them. No I/O."""

import re
from collections.abc import Iterable, Iterator

from ...module_utils.formatting import format_name_list
from ...module_utils.option_values import as_int
from .model import Inventory, Problem, format_value
from .values import find_variable_value_problem

#: Matches three numbers with an optional pre-release suffix.
VERSION = re.compile(r"[0-9]+\.[0-9]+\.[0-9]+([.-][0-9A-Za-z.]+)?")


def check_spark_and_java_versions(inventory: Inventory) -> list[Problem]:
    """Return the problems with the Spark and Java versions in the inventory."""
    return (
        [*_check_spark_version(inventory), *_check_extra_versions(inventory), *_check_known_checksums(inventory)] if inventory.lines else []
    )


def minor_version(version: object) -> str:
    """Return the minor version of a Spark version, such as 4.3 for 4.3.0."""
    return ".".join(str(version).split(".")[:2])


def _check_spark_version(inventory: Inventory) -> Iterator[Problem]:
    """Check that the minor version of Spark is supported and runs on the requested Java version."""
    lines = {line: known for line, known in inventory.lines.items() if not known.get("beside")}
    for value, hosts in inventory.group_hosts_by_value("spark_version", inventory.spark_hosts()):
        line = minor_version(value)
        if not VERSION.fullmatch(str(value)):
            yield Problem(
                hosts,
                "spark_version",
                format_value("spark_version", value),
                "This is not a valid Spark version, which consists of three numbers.",
                f"use a value such as spark_version: {inventory.specs.get('spark_version', {}).get('default', '4.3.0')}.",
            )
        elif line not in lines:
            yield Problem(
                hosts,
                "spark_version",
                format_value("spark_version", value),
                f"Spark {line} is not supported. The supported minor versions are {format_name_list(list(lines))}.",
                f"choose a supported version, for example {inventory.specs.get('spark_version', {}).get('default', '4.3.0')}"
                + (f", and add spark_extra_versions: [{value}]." if line in inventory.lines else "."),
            )
        else:
            yield from _check_java_version(inventory, line, lines[line]["java"], hosts)


def _check_known_checksums(inventory: Inventory) -> Iterator[Problem]:
    """Find Spark versions whose download the controller could not verify, because no checksum is known."""
    if not inventory.checksums:
        return
    for version, hosts in inventory.group_hosts_by_value("spark_version", inventory.spark_hosts()):
        from_index = [
            host
            for host in hosts
            if inventory.host_variable(host, "spark_source") == "pypi" and not inventory.host_variable(host, "spark_checksum")
        ]
        known = str(version) in inventory.checksums or minor_version(version) not in inventory.lines or not VERSION.fullmatch(str(version))
        if from_index and not known:
            yield Problem(
                tuple(from_index),
                "spark_version",
                format_value("spark_version", version),
                "No checksum is known for this version. "
                f"Checksums are known for {format_name_list(_main_versions_with_checksums(inventory))}.",
                f"set spark_checksum: sha256:...; scripts/spark-checksum {version} prints the checksum.",
            )


def _main_versions_with_checksums(inventory: Inventory) -> list[str]:
    """Return the versions that have a known checksum, except those that are supported only in spark_extra_versions."""
    return [version for version in inventory.checksums if not inventory.lines.get(minor_version(version), {}).get("beside")]


def _check_java_version(
    inventory: Inventory, line: str, fits: list[int], hosts: Iterable[str], asked_by: str = "spark_version"
) -> Iterator[Problem]:
    """Check java_version against a minor version of Spark. ``asked_by`` is the variable that selects that minor version."""
    for value, same in inventory.group_hosts_by_value("java_version", hosts):
        number = as_int(value)
        wrong = tuple(host for host in same if not inventory.host_variable(host, "java_home"))
        known = find_variable_value_problem("java_version", value, inventory.specs.get("java_version", {})) is None
        if known and number and number not in fits and wrong:
            yield Problem(
                wrong,
                "java_version",
                str(value),
                f"Spark {line} does not run on Java {number}; it requires Java {' or '.join(str(fit) for fit in fits)}.",
                f"set java_version: {max(fits)}, remove the variable, or choose another {asked_by}.",
            )


def _check_extra_versions(inventory: Inventory) -> Iterator[Problem]:
    """Check spark_extra_versions, which requires sparkd, distinct minor versions, and one Java version that supports them all."""
    for value, hosts in inventory.group_hosts_by_value("spark_extra_versions", inventory.spark_hosts()):
        if not value or not isinstance(value, list):
            continue  # The type check reports a value that is not a list.
        if any(inventory.host_variable(host, "spark_daemons") == "apache" for host in hosts):
            yield Problem(
                hosts,
                "spark_extra_versions",
                format_value("", value),
                "Apache's Worker can start only executors of its own Spark version. Several versions require sparkd.",
                "remove the variable, or set spark_daemons: sparkd.",
            )
            continue
        yield from _check_each_extra_version(inventory, [str(version) for version in value], hosts)


def _check_each_extra_version(inventory: Inventory, versions: list[str], hosts: tuple[str, ...]) -> Iterator[Problem]:
    seen = {
        minor_version(inventory.host_variable(host, "spark_version")): str(inventory.host_variable(host, "spark_version")) for host in hosts
    }
    for version in versions:
        line = minor_version(version)
        if not VERSION.fullmatch(version) or line not in inventory.lines:
            yield Problem(
                hosts,
                "spark_extra_versions",
                format_value("", version),
                f"This is not a supported Spark version. The supported minor versions are {format_name_list(list(inventory.lines))}.",
                'use a value such as spark_extra_versions: ["3.5.9"].',
            )
            continue
        if line in seen:
            yield Problem(
                hosts,
                "spark_extra_versions",
                format_value("", version),
                f"Spark {line} is already configured as {seen[line]}, and workers cannot distinguish patch releases of a minor version.",
                "list each minor version only once, and omit the minor version of spark_version.",
            )
        seen[line] = version
        yield from _check_java_version(inventory, line, inventory.lines[line]["java"], hosts, "version in spark_extra_versions")
