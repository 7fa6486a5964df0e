"""Decide from the live state of the cluster whether one member may stop. This module does no I/O."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

OVERRIDE = "To proceed and accept the outage, add -e service_accept_outage=true."
VOTING = ("leader", "follower")
LEADING = ("ALIVE", "RECOVERING", "COMPLETING_RECOVERY")
NOT_READY = "STANDBY, but cannot take over"


def describe_quorum_loss_risk(host: str, peers: Mapping[str, str]) -> str:
    """Return why stopping the ZooKeeper server on host would lose the quorum, or "" if the stop is safe.

    peers: every other member of the ensemble -> its mode, or the error of the query.
    """
    size = len(peers) + 1
    majority = size // 2 + 1
    down = {peer: state for peer, state in peers.items() if state not in VOTING}
    if not peers or len(peers) - len(down) >= majority:
        return ""
    fix = _repair_advice(down) if len(peers) >= majority else "Add a third host to the group zookeeper."
    return (
        f"Stopping the ZooKeeper server on {host} would lose the quorum: {majority} of {size} servers are required, and "
        f"{len(peers) - len(down)} would remain. {fix} {OVERRIDE}"
    )


def describe_master_outage_risk(host: str, status: str, peers: Mapping[str, str], quorum: bool) -> str:
    """Return why stopping the master on host would leave no working master, or "" if the stop is safe.

    peers: every other master -> its status, NOT_READY with the reason, or the error of the query.
    quorum: whether ZooKeeper can run an election.
    """
    if not peers or "ALIVE" in peers.values():
        return ""
    if status in LEADING and not quorum and any(state.startswith("STANDBY") for state in peers.values()):
        return (
            f"No standby can take over from the master on {host}, because no ZooKeeper server reports a quorum. "
            f"Repair the ensemble and run the playbook again. {OVERRIDE}"
        )
    if "STANDBY" not in peers.values():
        return f"Stopping the master on {host} would leave no working master. {_repair_advice(peers)} {OVERRIDE}"
    return ""


def standby_election_problem(election: Mapping[str, Any], local: bool) -> str:
    """Return why an Apache standby is not in the election, or "". election: the output of `latchkeeper status --json`.

    A latch does not name its master, and a host records only the latch of its `local` master. Other standbys are therefore only counted.
    """
    if election["mode"] != "ZOOKEEPER":
        return ""
    # A latch outlives its master's connection until the session expires.
    # Stored by 0.3.0 or earlier: an installed latchkeeper that reports neither `connected` nor `masters`.
    places = [place for place, latch in enumerate(election["latches"], 1) if latch.get("connected", True)]
    some_missing = len(places) < election.get("masters", 0)
    own_missing = local and election["record"] and not (election["verdict"] == "process alive" and election["place"] in places)
    if len(places) < 2 or (some_missing and own_missing):
        return str(election["problem"] or "the master has no latch, or no connection to ZooKeeper")
    return ""


def describe_work_lost_by_stop(host: str, executors: int, drivers: Sequence[str], accept_applications: bool, accept_drivers: bool) -> str:
    """Return what stopping the Apache Worker on host would kill, or "" if it runs nothing or the loss is accepted."""
    lost, options = [], []
    if executors and not accept_applications:
        lost.append(f"{executors} executor(s)")
        options.append("-e accept_application_loss=true")
    if drivers and not accept_drivers:
        lost.append(f"{len(drivers)} driver(s) ({', '.join(drivers[:10])})")
        options.append("-e accept_driver_loss=true")
    if not lost:
        return ""
    return (
        f"Stopping the worker on {host} would kill {' and '.join(lost)}, because Apache's Worker cannot be drained. "
        f"Wait until they have finished, or add {' '.join(options)}."
    )


def _repair_advice(down: Mapping[str, str]) -> str:
    return f"Repair {', '.join(f'{peer} ({state})' for peer, state in down.items())} and run the playbook again."
