"""Preflight rules for the port ranges in which the applications of a secure cluster listen. No I/O."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...module_utils.option_values import as_bool, as_int
from ...module_utils.preflight.schema.facts import FactsByHost
from ...module_utils.preflight.schema.request import NeedsByHost, PortRangesRequest
from ..install.settings import spark_security
from .model import Inventory, Problem

VARIABLES = ("spark_driver_port", "spark_block_manager_port", "spark_app_ui_port", "spark_port_range")


def _port_range_variables(inventory: Inventory, host: str) -> dict[str, Any]:
    """Return the variables that define a host's ranges, or nothing if the cluster is open or a value is not a number."""
    values = {name: as_int(inventory.host_variable(host, name)) for name in VARIABLES}
    secure = host in inventory.spark_hosts() and as_bool(inventory.host_variable(host, "cluster_secure", False))
    return values if secure and None not in values.values() else {}


def _format_port_range(ports: range) -> str:
    return f"{ports.start}-{ports.stop - 1}"


def _message_to_problem(hosts: Sequence[str], size: int, message: str) -> Problem:
    """Return a message of spark_security.port_problems as a Problem. The message's last sentence is the fix."""
    problem, _, fix = message.rpartition(". ")
    return Problem(tuple(hosts), "spark_port_range", str(size), f"{problem}.", fix[0].lower() + fix[1:])


def check_port_range_conflicts(inventory: Inventory, ports: Mapping[str, Sequence[tuple[int, str]]]) -> list[Problem]:
    """Return the problems with the ranges. ``ports`` has each host's other ports with their variables."""
    found: dict[Problem, list[str]] = {}
    for host in inventory.spark_hosts():
        if variables := _port_range_variables(inventory, host):
            for problem in _host_port_range_problems(variables, ports[host]):
                found.setdefault(problem, []).append(host)
    return [replace(problem, hosts=tuple(hosts)) for problem, hosts in found.items()]


def _host_port_range_problems(variables: Mapping[str, Any], others: Sequence[tuple[int, str]]) -> Iterator[Problem]:
    yield from (_message_to_problem((), variables["spark_port_range"], message) for message in spark_security.port_problems(variables))
    for variable, ports in spark_security.port_ranges(variables).items():
        for port, other in others:
            if port in ports:
                fix = f"move {variable} or {other}, or lower spark_port_range."
                yield Problem((), variable, str(ports.start), f"The range {_format_port_range(ports)} contains {other} ({port}).", fix)


def build_port_ranges_request(inventory: Inventory, host: str) -> PortRangesRequest:
    """Return a host's input for ``check_ranges_fit_largest_worker``. It is empty for an open cluster."""
    if not (variables := _port_range_variables(inventory, host)):
        return {}
    return {
        "variables": variables,
        "worker": host in inventory.hosts_in_group("spark_workers"),
        "cores": as_int(inventory.host_variable(host, "spark_worker_cores")) or 0,
    }


def check_ranges_fit_largest_worker(needs: NeedsByHost, facts: FactsByHost) -> Iterator[Problem]:
    """Reject ranges that are too small for the largest worker. By default, a worker offers all cores of its host."""
    workers = {host: need for host in facts if (need := needs[host]["port_ranges"]) and need["worker"]}
    cores = {host: need["cores"] or facts[host]["cores"] for host, need in workers.items()}
    if largest := max(cores, key=cores.__getitem__, default=None):
        variables = workers[largest]["variables"]
        for message in spark_security.port_problems(variables, cores[largest]):
            yield _message_to_problem([largest], variables["spark_port_range"], message)
