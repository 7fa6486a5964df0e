"""Preflight rules for cluster_defaults, and the list of the settings that it changes on a deployed cluster. No I/O."""

from __future__ import annotations

import dataclasses
import json
from collections.abc import Iterator
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import recommended
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import written
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.recommended import NEWEST_LINE, VARIABLE, VERSIONS
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import owned
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import Inventory, Problem, show
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import FactsByHost
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import ClusterDefaultsRequest, NeedsByHost

MANUAL = "docs/reference/cluster-defaults.md"


def check(inventory: Inventory) -> Iterator[Problem]:
    """Check that all hosts select the same known version."""
    hosts_by_version: dict[str, list[str]] = {}
    for host in inventory.cluster_hosts():
        hosts_by_version.setdefault(recommended.version_of(inventory.values[host]), []).append(host)
    for version, hosts in hosts_by_version.items():
        value = show(VARIABLE, inventory.get(hosts[0], VARIABLE))
        if version and version not in VERSIONS:
            problem = f"This version is unknown. The known versions are: {', '.join(VERSIONS)}."
            fix = f"set {NEWEST_LINE}, or use the release of spark-ha that has this version."
            yield Problem(tuple(hosts), VARIABLE, value, problem, fix)
        elif version and len(hosts_by_version) > 1:
            yield Problem(tuple(hosts), VARIABLE, value, "Only some hosts have this value.", "set the variable once, in group_vars/all.")


def with_origin(inventory: Inventory, problem: Problem) -> Problem:
    """Name cluster_defaults in a problem with a value that it supplies, because the user cannot find that value in the inventory."""

    def is_supplied(host: str) -> bool:
        supplied = recommended.select(recommended.VARIABLES, inventory.values.get(host, {}))
        return problem.variable in supplied and problem.variable not in inventory.given[host]

    if problem.hosts and all(map(is_supplied, problem.hosts)):
        return _name_origin(problem)
    return problem


def request(inventory: Inventory, host: str) -> ClusterDefaultsRequest | None:
    """Return a master's input for `evaluate` and `changes`, or None for another host."""
    if host not in inventory.members("spark_masters"):
        return None
    given = inventory.given[host]
    properties = written(owned.mapping(inventory, host, "spark_defaults"))
    fallbacks = {row.name: json.dumps(inventory.specs[row.name]["default"]) for row in recommended.VARIABLES if row.name not in given}
    fallbacks |= {row.name: "default" for row in recommended.PROPERTIES if row.name not in properties}
    return ClusterDefaultsRequest(is_set=VARIABLE in given, record=recommended.record(inventory.values[host]), fallbacks=fallbacks)


def evaluate(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Warn once if a new cluster's inventory lacks cluster_defaults. `facts` must include the masters outside this run."""
    masters = _probed_masters(needs, facts)
    is_deployed = any(measured["layout"]["has_spark"] for measured in facts.values())
    if not masters or is_deployed or any(wanted["is_set"] for wanted in masters.values()):
        return
    problem = "This new cluster does not get the recommended defaults, such as computed sizes and job limits."
    if not any(needs[host]["security"]["secure"] for host in masters):
        problem += " It is also open, so any client that reaches a master can run code."
    fix = f"add the line {NEWEST_LINE} to group_vars/all; see {MANUAL}."
    yield Problem(tuple(facts), VARIABLE, "not set", problem, fix, warning=True)


def changes(needs: NeedsByHost, facts: FactsByHost) -> list[str]:
    """Return a line for each default that differs from the value in the record of a deployed master. Explicit settings are omitted."""
    lines: dict[str, str] = {}
    for host, wanted in _probed_masters(needs, facts).items():
        if not facts[host]["layout"]["has_spark"]:
            continue
        deployed = _parse_record(facts[host]["layout"]["cluster_defaults"])
        selected = _parse_record(wanted["record"])
        for name, fallback in wanted["fallbacks"].items():
            before = deployed.get(name, fallback)
            after = selected.get(name, fallback)
            if before != after:
                lines[name] = f"{name}: {before} -> {after}"
    return list(lines.values())


def with_origin_on_hosts(needs: NeedsByHost, problems: list[Problem]) -> list[Problem]:
    """Do the same as `with_origin` for the problems of the host checks, which have only the masters' requests."""
    supplied: set[str] = set()
    for need in needs.values():
        wanted = need["cluster_defaults"]
        if wanted:
            selected = _parse_record(wanted["record"])
            supplied.update(name for name, fallback in wanted["fallbacks"].items() if selected.get(name, fallback) != fallback)
    return [_name_origin(problem) if problem.variable in supplied else problem for problem in problems]


def _name_origin(problem: Problem) -> Problem:
    return dataclasses.replace(problem, value=f"{problem.value}, from {VARIABLE}")


def _probed_masters(needs: NeedsByHost, facts: FactsByHost) -> dict[str, ClusterDefaultsRequest]:
    requests = {host: needs[host]["cluster_defaults"] for host in facts}
    return {host: wanted for host, wanted in requests.items() if wanted}


def _parse_record(record: str) -> dict[str, str]:
    """Return each value of a record as JSON text. A missing or damaged record has no values, and the run replaces it."""
    try:
        values: Any = json.loads(record)
    except ValueError:
        return {}
    return {name: json.dumps(value) for name, value in values.items()} if isinstance(values, dict) else {}
