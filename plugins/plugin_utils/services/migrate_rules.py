"""Decide whether the daemon implementation can be switched now, and measure the time without a leader. No I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any

from ...module_utils.observations import History

#: The maximum number of names that a message lists.
NAMES = 8


@dataclass(frozen=True)
class Work:
    """The applications, drivers and schedules that a migration would lose. If no leader responded, ``unknown`` has the reason."""

    applications: tuple[str, ...] = ()
    drivers: tuple[str, ...] = ()
    unknown: str = ""
    unlisted_drivers: int = 0
    schedules: tuple[str, ...] = ()

    @property
    def has_no_work(self) -> bool:
        """Whether the migration would lose nothing."""
        return not (self.applications or self.drivers or self.schedules or self.unknown)

    def describe_work(self) -> str:
        """Return a human-readable list of the applications and drivers."""
        if self.unknown:
            return self.unknown
        parts = []
        for what, names, unlisted in (("application(s)", self.applications, 0), ("driver(s)", self.drivers, self.unlisted_drivers)):
            if names:
                count = len(names) + unlisted
                more = f" and {count - NAMES} more" if count > NAMES else ""
                parts.append(f"{count} {what}: {', '.join(names[:NAMES])}{more}")
        return "; ".join(parts) or "no applications or drivers"


def find_work_at_risk(answers: Sequence[Mapping[str, Any]], accept_applications: bool = False, accept_drivers: bool = False) -> Work:
    """Return the applications and drivers that the leader lists and whose loss the user has not accepted.

    Each item of ``answers`` has a master's ``endpoint``, and either ``error`` or its ``status``, ``apps`` and ``drivers``.
    """
    leaders = [answer for answer in answers if answer.get("status") == "ALIVE"]
    if not leaders:
        if accept_applications and accept_drivers:
            return Work()
        seen = "; ".join(f"{answer['endpoint']}: {answer.get('status') or answer.get('error') or 'no answer'}" for answer in answers)
        return Work(unknown=f"no master is ALIVE, so the running applications and drivers are unknown ({seen})")
    apps = tuple(f"{app['id']} ({app['name']}, {app['state']})" for leader in leaders for app in leader["apps"])
    drivers = tuple(f"{driver['id']} ({driver['state']})" for leader in leaders for driver in leader["drivers"])
    unlisted = 0 if accept_drivers else sum(leader.get("unlisted_drivers", 0) for leader in leaders)
    schedules = () if accept_drivers else tuple(name for leader in leaders for name in leader.get("schedules", ()))
    return Work(() if accept_applications else apps, () if accept_drivers else drivers, unlisted_drivers=unlisted, schedules=schedules)


def migration_blocked_error(found: Work, kind: str) -> str:
    """Return the error that explains why the ``kind`` daemons were not stopped and how to proceed."""
    if found.unknown:
        return (
            f"The {kind} daemons were not stopped: {found.unknown}. Start the masters (playbooks/start.yml, with spark_daemons set "
            "to the running implementation), or add -e accept_application_loss=true -e accept_driver_loss=true"
        )
    if found.schedules:
        return (
            f"The {kind} daemons were not stopped: switching the daemon implementation would lose the schedules "
            f"{', '.join(found.schedules)}. Delete them with `sparkd schedule delete NAME`, or add -e accept_driver_loss=true"
        )
    ways = [
        *(["-e accept_application_loss=true kills the applications"] if found.applications else []),
        *(["-e accept_driver_loss=true abandons the drivers"] if found.drivers else []),
    ]
    return (
        f"The {kind} daemons were not stopped: the leader lists {found.describe_work()}. "
        "Switching the daemon implementation would lose them. "
        f"Wait until they finish, or let playbooks/migrate.yml wait (-e migrate_drain=true); {', '.join(ways)}"
    )


@dataclass(frozen=True)
class Gap:
    """The longest time without a leader, and the time until all workers had registered again, in seconds. None means not observed."""

    seconds: float | None
    workers_back_s: float | None


def measure_longest_leader_gap(history: History, workers: int) -> Gap:
    """Return the longest time without a leader, and the time until all workers had registered again.

    `history` has periodic status samples of the masters. A gap is measured from the start of one ALIVE sample to the end of the next, so
    it is an upper bound. Both times are None if the longest gap began before the sampling did, as happens after an interrupted run.
    """
    alive = history.alive_samples()
    if len(alive) < 2:
        return Gap(None, None)
    last, first = max(pairwise(alive), key=lambda pair: pair[1].end - pair[0].begin)
    if alive[0].begin - history.start_time > first.end - last.begin:
        return Gap(None, None)
    back = next((sample.end - last.begin for sample in alive if sample.begin >= first.begin and sample.alive_workers >= workers), None)
    return Gap(first.end - last.begin, back)


def format_migration_summary(cluster: str, kind: str, said: str, found: Gap, workers: int) -> str:
    """Return the summary line of a migration. ``said`` is the value of spark_daemons in the inventory."""
    if found.seconds is None:
        measured = "the time without an ALIVE master was not measured"
    else:
        back = f", all {workers} workers back after {found.workers_back_s:.1f} s" if found.workers_back_s is not None else ""
        measured = f"{found.seconds:.1f} s without an ALIVE master{back}"
    todo = f". Now set spark_daemons: {kind} in the inventory, or the next run of site.yml switches back to {said}"
    hint = todo if said != kind else ""
    return f"MIGRATED: {cluster} runs {possessive_daemon_name(kind)} daemons; {measured}{hint}"


def possessive_daemon_name(kind: str) -> str:
    """Return the possessive name of a daemon implementation for messages."""
    return {"apache": "Apache's", "sparkd": "sparkd's"}.get(kind, kind)
