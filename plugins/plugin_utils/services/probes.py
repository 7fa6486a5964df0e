"""Interpret the results of the module service_probe. This module does no I/O."""

from collections.abc import Mapping
from typing import Any

from ...module_utils import service_definitions
from .plan import Member

MASTER, WORKER, ZOOKEEPER = (
    service_definitions.MASTER.main_unit,
    service_definitions.WORKER.main_unit,
    service_definitions.ZOOKEEPER.main_unit,
)
#: Unit -> the inventory group whose hosts run it.
GROUPS = {service.main_unit: service.group for service in service_definitions.SERVICES.values()}

#: Host -> unit -> its probed state.
type Survey = Mapping[str, Mapping[str, Mapping[str, Any]]]


def to_service_member(host: str, state: Mapping[str, Any], wanted: bool, retain: bool = False) -> Member:
    """Return the Member for a probed unit. retain: keep the unit although the inventory does not assign it to the host."""
    return Member(
        host=host,
        wanted=wanted,
        # A unit of the same name that another tool has installed is never removed.
        former=state["managed"] and not wanted and not retain,
        running=state["running"],
        enabled=state["enabled"],
        responding=state["responding"],
        healthy=state["healthy"],
        leader=state["is_leader"],
        stale=state["needs_restart"],
        forecast=state["forecast"],
        status=state["status"],
        daemons=state["daemons"],
        recovery_mode=state["recovery_mode"],
        drivers=dict(state["drivers"]),
        unlisted_drivers=state["unlisted_drivers"],
    )


def detect_implementation_switch(survey: Survey, wanted: str) -> dict[str, Any]:
    """Return whether a switch between sparkd and Apache's daemons is required.

    "needed" is true if daemons of the unwanted implementation are running. "guarded" is true if stopping them could lose applications or
    drivers.
    """
    other = "apache" if wanted == "sparkd" else "sparkd"
    masters = {units[MASTER]["daemons"] for units in survey.values()}
    workers = {units[WORKER]["daemons"] for units in survey.values()}
    # "guarded" is also true if no master is running, because the workers may still run executors or drivers.
    return {"needed": other in masters | workers, "guarded": other in masters or wanted not in masters, "other": other}


def temporary_ansible_groups_by_host(survey: Survey, groups: Mapping[str, Any], daemons: str) -> dict[str, list[str]]:
    """Return the temporary Ansible groups to add each host to.

    A host may still have a service that the inventory no longer assigns to it. The group former_GROUP includes such a host in the
    service's play, which then removes the service.
    """
    members = {group: set(groups.get(group, ())) for group in GROUPS.values()}
    switching = ["switching_daemons"] if detect_implementation_switch(survey, daemons)["needed"] else []
    found = {}
    for host, units in survey.items():
        former = {f"former_{group}" for unit, group in GROUPS.items() if units[unit]["managed"] and host not in members[group]}
        if former or switching:
            found[host] = sorted(former) + switching
    return found
