"""The input and result types of checks. Times are in seconds. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.leader_terms import (
    Change,
    change_of_leader,
    times_without_leader,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.recording import Recorded
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.steps import StepRecord
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.records.submissions import Interruption, Submissions
from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import History, Load, Sample, quorum_back

OTHER, SAME, ANYBODY, NOBODY = "other", "same", "anybody", "nobody"
#: Matches the names of faults that do not kill executors or drivers, even on a host that runs a worker.
NOT_OF_WORKERS = re.compile(r"(kill|stop|restart|down|hang|slow)-(master|zookeeper)-|disk-full-|rolling-")
#: Matches the names of faults that target a ZooKeeper server.
OF_ZOOKEEPER = re.compile(r"[a-z]+-zookeeper-|lost-data-")


@dataclass(frozen=True)
class Check:
    """The result of one check in a drill: a measured `value` and whether it was acceptable.

    If `name` starts with max_, `bound` is the highest acceptable value. Otherwise `bound` is the expected value. If `bound` is None, the
    value is only reported. If `allowed` is true, a failure of this check does not fail the drill.
    """

    name: str
    text: str
    value: float | int | str | None
    bound: float | int | str | None
    unit: str
    ok: bool
    why: str = ""
    allowed: bool = False


@dataclass(frozen=True)
class Expect:
    """The expected outcome of a drill, as recorded in its plan. See plan.py."""

    ends: str = OTHER
    changes: tuple[int, int] = (1, 1)
    lost_on: frozenset[str] = frozenset()
    outage: bool = False
    held: bool = False
    rounds: int = 1
    down: frozenset[str] = frozenset()
    workers: int = 0


def expectations(plan: Mapping[str, Any]) -> Expect:
    """Return a plan's expectations. The default is one leader change and no lost executors."""
    said = plan.get("expect") or {}
    workers = plan.get("workers_count", plan.get("workers"))
    least, most = said.get("changes", (1, 1))
    return Expect(
        ends=str(said.get("ends", plan.get("ends", OTHER))),
        changes=(int(least), int(most)),
        lost_on=frozenset(map(str, said.get("lost_on", ()))),
        outage=bool(said.get("outage", False)),
        held=bool(said.get("held", False)),
        rounds=int(said.get("rounds", 1)),
        down=frozenset(map(str, said.get("down", ()))),
        workers=int(said.get("workers", workers if isinstance(workers, int) else len(workers or ()))),
    )


@dataclass
class Facts:
    """The input of all checks: the plan, the recorded data, and times derived from them."""

    plan: Mapping[str, Any]
    recorded: Recorded
    bounds: Mapping[str, float | None] = field(default_factory=dict)

    @property
    def victim(self) -> str:
        """The host name of the master that was the leader when the fault was injected."""
        return str(self.plan.get("victim", ""))

    @property
    def sparkd(self) -> bool:
        """Whether the cluster runs sparkd."""
        return self.plan.get("kind") == "sparkd"

    @cached_property
    def expect(self) -> Expect:
        """The outcome that the drill's plan expects, adjusted for skipped faults.

        `lost_on` lists the hosts that are expected to lose their executors. A host is removed from it if the fault was skipped there.
        """
        said, course = expectations(self.plan), self.recorded.course
        hit = {fault.host for fault in course.faults if not NOT_OF_WORKERS.match(fault.name)}
        return replace(said, lost_on=said.lost_on - ({fault.host for fault in course.spared} - hit))

    @property
    def workers(self) -> int:
        """The number of workers expected at the end."""
        return self.expect.workers

    @property
    def history(self) -> History:
        """The results of polling the masters and ZooKeeper servers during the drill."""
        return self.recorded.history

    @property
    def load(self) -> Load:
        """The jobs of the test application."""
        return self.recorded.load

    @cached_property
    def change(self) -> Change | None:
        """The first leader change away from the original leader."""
        return change_of_leader(self.history, self.victim)

    @cached_property
    def fault_at(self) -> float | None:
        """The time of the first fault.

        If no fault was recorded, this is the time of the original leader's last ALIVE response before another master took over.
        """
        came = [*map(self.recorded.course.moment, self.recorded.course.faults)]
        if not came and self.change:
            came = [self.change.last.begin]
        return min(came, default=None)

    @property
    def faults_done(self) -> float | None:
        """The time at which the last fault-injection step finished. From then on, all faults were in effect."""
        return max((fault.end for fault in self.recorded.course.faults), default=self.fault_at)

    @cached_property
    def healed_at(self) -> float | None:
        """The time at which a step rolled back the last fault, or None if no step did."""
        course = self.recorded.course
        return max(map(course.undone_at, course.undone), default=None)

    @property
    def healing_from(self) -> float | None:
        """The time at which the first rollback step began, or None if there was none."""
        return min((step.begin for step in self.recorded.course.undone), default=None)

    @cached_property
    def gaps(self) -> list[Change]:
        """All periods without a leader since the first fault."""
        return [] if self.fault_at is None else times_without_leader(self.history, self.fault_at)

    @property
    def able_at(self) -> float | None:
        """The earliest time at which a master could become leader again after an outage.

        This is the time at which the first fault was rolled back. If the drill disrupted ZooKeeper and the quorum returned later than that,
        it is the time at which the quorum returned.
        """
        course = self.recorded.course
        first = min(map(course.undone_at, course.undone), default=None)
        hit = any(OF_ZOOKEEPER.match(fault.name) for fault in course.faults)
        again = self.no_leader[1] if self.no_leader else None
        back = None if self.fault_at is None or not hit else quorum_back(self.history, self.fault_at, again)
        return first if first is None or back is None else max(first, back)

    @property
    def workers_from(self) -> float | None:
        """The time from which the recovery of the workers is measured.

        If the drill restarted workers or the only master, this is the time of that restart. Otherwise it is when the leader was lost.
        """
        course = self.recorded.course
        # In a cluster with one master, workers cannot register while that master is down. The drill itself decides how long the master
        # stays down, so measure from the master's restart.
        own = (self.victim,) if self.expect.ends == SAME and self.gaps else ()
        started = self.workers_started + [course.undone_at(step) for step in course.undone if step.host in own]
        if self.expect.outage or started:
            return self.able_at if self.expect.outage else max(started)
        change = self.gaps[-1] if self.expect.rounds > 1 and self.gaps else self.change
        return float(change.last.begin) if change else self.fault_at

    @property
    def workers_started(self) -> list[float]:
        """The times at which rollback steps restarted workers."""
        return [self.recorded.course.undone_at(step) for step in self.recorded.course.undone if self._hits_worker(step)]

    @property
    def settled_from(self) -> float | None:
        """The time by which all faults were rolled back and a leader existed again."""
        marks = [at for at in (self.healed_at, self.fault_at, self.gaps[-1].first.end if self.gaps else None) if at is not None]
        return max(marks, default=None)

    @property
    def steps_end(self) -> float:
        """The time at which the last step finished."""
        end = self.recorded.course.end
        return float(self.history.end if end is None else min(end, self.history.end))

    @property
    def over(self) -> float:
        """The time at which the drill's activity ended, before the cleanup.

        This is the latest of three times: the end of the last step, the end of the last submission, and the end of the last job of the
        extra application that the drill starts after the recovery.
        """
        recorded = self.recorded
        ends = (*(one.end for one in recorded.submissions), *(one.end for one in recorded.newcomer.jobs), recorded.course.end)
        return float(max((end for end in ends if end is not None), default=self.history.end))

    @property
    def end(self) -> float:
        """The time up to which the jobs of the test application are evaluated.

        After the recovery, the drill starts one new application and submits one new driver. This is the time at which both are done.
        The drill may then stop the test application, so later jobs are not evaluated.
        """
        anew = (*self.recorded.newcomer.jobs, self.recorded.new_submission)
        return float(max((one.end for one in anew if one), default=self.history.end))

    def host_of(self, place: str) -> str:
        """Return the inventory name for host:port, or the host part unchanged if the inventory does not contain it."""
        host = place.rpartition(":")[0].strip("[]") or place
        names = {str(address): name for name, address in (self.plan.get("addresses") or {}).items()}
        return str(names.get(host, host))

    def may_be_lost(self, place: str) -> bool:
        """Return whether the fault is expected to kill the executor at host:port."""
        return self.host_of(place) in self.expect.lost_on

    def alive(self, since: float | None = None, until: float | None = None) -> list[Sample]:
        """Return the polls in which a master reported ALIVE, limited to those that began after `since` and ended by `until`."""
        said = (sample for sample in self.history.all_alive() if since is None or sample.begin > since)
        return [sample for sample in said if until is None or sample.end <= until]

    def apps(self, until: float | None) -> frozenset[str]:
        """Return the IDs of the applications that the leader listed in its last response up to the time `until`."""
        last = self.alive(until=until)[-1:]
        return last[0].apps if last else frozenset()

    def _hits_worker(self, step: StepRecord) -> bool:
        """Return whether a step injects or rolls back a fault that kills the executors and drivers on its host.

        A fault that targets only a master or a ZooKeeper server does not count, even if the host also runs a worker.
        """
        return step.host in self.expect.lost_on and not NOT_OF_WORKERS.match(step.name)

    @cached_property
    def cuts(self) -> tuple[Interruption, ...]:
        """The wall-clock periods in which faults killed the executors and drivers on a host."""
        course = self.recorded.course
        addresses = self.plan.get("addresses") or {}
        found = []
        for fault in course.faults:
            if self._hits_worker(fault) and course.wall_offset is not None:
                rollback = course.rollback_step(fault)
                begin = fault.at if fault.at is not None else course.moment(fault) + course.wall_offset
                end = fault.end if rollback is None else course.undone_at(rollback)
                found.append(
                    Interruption(fault.host, str(addresses.get(fault.host, fault.host)), begin, max(begin, end + course.wall_offset))
                )
        # A "site" step runs site.yml to move the master to another host. That restarts the Apache workers and kills their executors.
        for site in (step for step in course.steps if step.do == "site" and course.wall_offset is not None):
            begin, end = site.begin + (course.wall_offset or 0.0), site.end + (course.wall_offset or 0.0)
            found += [Interruption(host, str(addresses.get(host, host)), begin, end) for host in sorted(self.expect.lost_on)]
        return tuple(found)

    @cached_property
    def submissions(self) -> Submissions:
        """The submissions that the drill sends at regular intervals, and their outcomes.

        Some drills submit additional drivers with work.py, such as queued or supervised drivers. Those have their own checks and are
        excluded here.
        """
        own = {run_key: tries for run_key, tries in self.recorded.runs.items() if run_key not in self.recorded.work.keys}
        return Submissions(self.recorded.submissions, own, self.recorded.drivers, self.cuts, self.recorded.course.wall_offset)

    @property
    def no_leader(self) -> tuple[float, float] | None:
        """The interval after the fault in which there was certainly no leader, or None if no such interval was observed."""
        at = self.fault_at
        if at is None:
            return None
        long = max(self.gaps, key=lambda gap: gap.without_leader_s, default=None)
        if long is not None:
            return long.last.end, long.first.begin
        last = self.alive(until=self.history.end)[-1:]
        return (last[0].end, self.history.end) if last else None


def at_most(facts: Facts, name: str, text: str, value: float | None, unit: str, why: str) -> Check:
    """Check that a measurement does not exceed the threshold `name`. A missing measurement fails with the reason `why`."""
    bound = facts.bounds[name]
    rounded = None if value is None else round(value, 3)
    if rounded is None:
        return Check(name, text, None, bound, unit, False, why)
    ok = bound is None or rounded <= bound
    return Check(name, text, rounded, bound, unit, ok, "" if ok else f"{rounded:g} {unit}, at most {bound:g} allowed")


def equal(name: str, text: str, value: float | str | None, wanted: float | str | None, unit: str, why: str = "") -> Check:
    """Check that a measurement equals the expected value. A missing measurement fails."""
    ok = value is not None and value == wanted
    return Check(name, text, value, wanted, unit, ok, "" if ok else why or f"{_describe(value)}, {_describe(wanted)} expected")


def _describe(value: float | str | None) -> str:
    return "no data was recorded" if value is None else str(value)


def some_names(names: Sequence[str]) -> str:
    """Join the first five names, and add "..." if there are more."""
    return f"{', '.join(names[:5])}{' ...' if len(names) > 5 else ''}"
