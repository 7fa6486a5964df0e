"""Put causes before symptoms, for `sparkd check` and status.yml. No I/O.

A cause lists the faults that it shows in `Problem.faults`, and a symptom lists the faults that would explain it in `Problem.explained_by`.
No rule reads another rule's findings, so the order of the rules does not matter.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from .health import Problem

#: A master cannot reach a ZooKeeper server, or two servers cannot reach each other.
ZOOKEEPER_BLOCKED = "zookeeper blocked"
#: These problems are listed first, because they can make running services appear to be down.
FIRST_CODES = ("switch_unfinished", "variable_missing", "certificate_expired", "name_resolution", "loopback_listener", "port_blocked")
#: These problems follow the causes, and precede all other problems.
OUTAGE_CODES = (
    "host_lost",
    "master_down",
    "master_recovering",
    "no_leader",
    "two_leaders",
    "standby_not_ready",
    "zookeeper_down",
    "zookeeper_no_quorum",
    "worker_down",
    "worker_missing",
)


def wrong_own_address_fault_id(host: str) -> str:
    """Return the fault of a host whose services cannot bind to the host's name, and cannot be queried by that name."""
    return f"own name of {host}"


def failed_lookup_fault_id(host: str) -> str:
    """Return the fault of a host that resolves a name wrongly or not at all."""
    return f"lookups on {host}"


def blocked_connection_fault_id(host: str) -> str:
    """Return the fault of a host that cannot open a connection that a failover needs."""
    return f"connections from {host}"


def restart_loop_fault_id(host: str, unit: str) -> str:
    """Return the fault of a service that fails at every start."""
    return f"restarts of {unit} on {host}"


def sort_and_drop_explained_symptoms(problems: Iterable[Problem]) -> list[Problem]:
    """Return the problems in the order of the report, without duplicates and without the symptoms that a cause explains."""
    ordered = sorted(set(problems), key=_problem_sort_key)
    faults = {fault for problem in ordered for fault in problem.faults}
    reported = [problem for problem in ordered if problem.explained_by.isdisjoint(faults)]
    for symptom in ordered:
        if symptom.consequence:
            _append_consequence_to_cause(symptom, reported)
    return reported


def _append_consequence_to_cause(symptom: Problem, reported: list[Problem]) -> None:
    """Append a symptom's consequence to the message of the first problem that explains the symptom."""
    for index, cause in enumerate(reported):
        if cause.faults & symptom.explained_by:
            reported[index] = replace(cause, message=f"{cause.message}; {symptom.consequence}")
            return


def _problem_sort_key(problem: Problem) -> tuple[int, int, str, str, str, str]:
    if problem.code in FIRST_CODES:
        rank = (0, FIRST_CODES.index(problem.code))
    elif problem.faults:
        rank = (1, 0)
    elif problem.code in OUTAGE_CODES:
        rank = (2, OUTAGE_CODES.index(problem.code))
    else:
        rank = (3, 0)
    return (*rank, problem.code, problem.host, problem.message, problem.fix)
