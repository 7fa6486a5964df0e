"""The input and result types of checks. Times are in seconds. No I/O."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from ....module_utils.drills.records.submissions import Interruption, Submissions
from ....module_utils.observations import History, Load, Sample, quorum_regained_time
from ..records.leader_terms import Change, find_first_leader_change, find_leaderless_periods
from ..records.recording import Recorded
from ..records.steps import StepRecord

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


def parse_expectations(plan: Mapping[str, Any]) -> Expect:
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
    def original_leader(self) -> str:
        """The host name of the master that was the leader when the fault was injected."""
        return str(self.plan.get("victim", ""))

    @property
    def is_sparkd(self) -> bool:
        """Whether the cluster runs sparkd."""
        return self.plan.get("kind") == "sparkd"

    @cached_property
    def expected_outcome(self) -> Expect:
        """The outcome that the drill's plan expects, adjusted for skipped faults.

        `lost_on` lists the hosts that are expected to lose their executors. A host is removed from it if the fault was skipped there.
        """
        said, course = parse_expectations(self.plan), self.recorded.course
        hit = {fault.host for fault in course.injected_faults if not NOT_OF_WORKERS.match(fault.name)}
        return replace(said, lost_on=said.lost_on - ({fault.host for fault in course.skipped_faults} - hit))

    @property
    def expected_worker_count(self) -> int:
        """The number of workers expected at the end."""
        return self.expected_outcome.workers

    @property
    def poll_history(self) -> History:
        """The results of polling the masters and ZooKeeper servers during the drill."""
        return self.recorded.history

    @property
    def recorded_test_jobs(self) -> Load:
        """The jobs of the test application."""
        return self.recorded.load

    @cached_property
    def first_leader_change(self) -> Change | None:
        """The first leader change away from the original leader."""
        return find_first_leader_change(self.poll_history, self.original_leader)

    @cached_property
    def first_fault_time(self) -> float | None:
        """The time of the first fault.

        If no fault was recorded, this is the time of the original leader's last ALIVE response before another master took over.
        """
        came = [*map(self.recorded.course.step_effect_time, self.recorded.course.injected_faults)]
        if not came and self.first_leader_change:
            came = [self.first_leader_change.last.begin]
        return min(came, default=None)

    @property
    def fault_injection_end_time(self) -> float | None:
        """The time at which the last fault-injection step finished. From then on, all faults were in effect."""
        return max((fault.end for fault in self.recorded.course.injected_faults), default=self.first_fault_time)

    @cached_property
    def last_rollback_time(self) -> float | None:
        """The time at which a step rolled back the last fault, or None if no step did."""
        course = self.recorded.course
        return max(map(course.rollback_time, course.successful_rollbacks), default=None)

    @property
    def rollback_start_time(self) -> float | None:
        """The time at which the first rollback step began, or None if there was none."""
        return min((step.begin for step in self.recorded.course.successful_rollbacks), default=None)

    @cached_property
    def leaderless_periods(self) -> list[Change]:
        """All periods without a leader since the first fault."""
        return [] if self.first_fault_time is None else find_leaderless_periods(self.poll_history, self.first_fault_time)

    @property
    def earliest_election_time(self) -> float | None:
        """The earliest time at which a master could become leader again after an outage.

        This is the time at which the first fault was rolled back. If the drill disrupted ZooKeeper and the quorum returned later than that,
        it is the time at which the quorum returned.
        """
        course = self.recorded.course
        first = min(map(course.rollback_time, course.successful_rollbacks), default=None)
        hit = any(OF_ZOOKEEPER.match(fault.name) for fault in course.injected_faults)
        again = self.confirmed_leaderless_interval[1] if self.confirmed_leaderless_interval else None
        back = None if self.first_fault_time is None or not hit else quorum_regained_time(self.poll_history, self.first_fault_time, again)
        return first if first is None or back is None else max(first, back)

    @property
    def worker_recovery_start_time(self) -> float | None:
        """The time from which the recovery of the workers is measured.

        If the drill restarted workers or the only master, this is the time of that restart. Otherwise it is when the leader was lost.
        """
        course = self.recorded.course
        # In a cluster with one master, workers cannot register while that master is down. The drill itself decides how long the master
        # stays down, so measure from the master's restart.
        own = (self.original_leader,) if self.expected_outcome.ends == SAME and self.leaderless_periods else ()
        started = self.worker_restart_times + [course.rollback_time(step) for step in course.successful_rollbacks if step.host in own]
        if self.expected_outcome.outage or started:
            return self.earliest_election_time if self.expected_outcome.outage else max(started)
        change = self.leaderless_periods[-1] if self.expected_outcome.rounds > 1 and self.leaderless_periods else self.first_leader_change
        return float(change.last.begin) if change else self.first_fault_time

    @property
    def worker_restart_times(self) -> list[float]:
        """The times at which rollback steps restarted workers."""
        return [
            self.recorded.course.rollback_time(step)
            for step in self.recorded.course.successful_rollbacks
            if self._is_worker_fault_step(step)
        ]

    @property
    def recovery_complete_time(self) -> float | None:
        """The time by which all faults were rolled back and a leader existed again."""
        marks = [
            at
            for at in (
                self.last_rollback_time,
                self.first_fault_time,
                self.leaderless_periods[-1].first.end if self.leaderless_periods else None,
            )
            if at is not None
        ]
        return max(marks, default=None)

    @property
    def last_step_end_time(self) -> float:
        """The time at which the last step finished."""
        end = self.recorded.course.last_step_end_time
        return float(self.poll_history.end_time if end is None else min(end, self.poll_history.end_time))

    @property
    def activity_end_time(self) -> float:
        """The time at which the drill's activity ended, before the cleanup.

        This is the latest of three times: the end of the last step, the end of the last submission, and the end of the last job of the
        extra application that the drill starts after the recovery.
        """
        recorded = self.recorded
        ends = (
            *(one.end for one in recorded.submissions),
            *(one.end for one in recorded.newcomer.jobs),
            recorded.course.last_step_end_time,
        )
        return float(max((end for end in ends if end is not None), default=self.poll_history.end_time))

    @property
    def job_evaluation_end_time(self) -> float:
        """The time up to which the jobs of the test application are evaluated.

        After the recovery, the drill starts one new application and submits one new driver. This is the time at which both are done.
        The drill may then stop the test application, so later jobs are not evaluated.
        """
        anew = (*self.recorded.newcomer.jobs, self.recorded.new_submission)
        return float(max((one.end for one in anew if one), default=self.poll_history.end_time))

    def inventory_name_for_address(self, place: str) -> str:
        """Return the inventory name for host:port, or the host part unchanged if the inventory does not contain it."""
        host = place.rpartition(":")[0].strip("[]") or place
        names = {str(address): name for name, address in (self.plan.get("addresses") or {}).items()}
        return str(names.get(host, host))

    def is_executor_loss_expected(self, place: str) -> bool:
        """Return whether the fault is expected to kill the executor at host:port."""
        return self.inventory_name_for_address(place) in self.expected_outcome.lost_on

    def select_leader_samples(self, since: float | None = None, until: float | None = None) -> list[Sample]:
        """Return the polls in which a master reported ALIVE, limited to those that began after `since` and ended by `until`."""
        said = (sample for sample in self.poll_history.alive_samples() if since is None or sample.begin > since)
        return [sample for sample in said if until is None or sample.end <= until]

    def listed_application_ids(self, until: float | None) -> frozenset[str]:
        """Return the IDs of the applications that the leader listed in its last response up to the time `until`."""
        last = self.select_leader_samples(until=until)[-1:]
        return last[0].apps if last else frozenset()

    def _is_worker_fault_step(self, step: StepRecord) -> bool:
        """Return whether a step injects or rolls back a fault that kills the executors and drivers on its host.

        A fault that targets only a master or a ZooKeeper server does not count, even if the host also runs a worker.
        """
        return step.host in self.expected_outcome.lost_on and not NOT_OF_WORKERS.match(step.name)

    @cached_property
    def worker_interruptions(self) -> tuple[Interruption, ...]:
        """The wall-clock periods in which faults killed the executors and drivers on a host."""
        course = self.recorded.course
        addresses = self.plan.get("addresses") or {}
        found = []
        for fault in course.injected_faults:
            if self._is_worker_fault_step(fault) and course.wall_offset is not None:
                rollback = course.find_rollback_step(fault)
                begin = fault.at if fault.at is not None else course.step_effect_time(fault) + course.wall_offset
                end = fault.end if rollback is None else course.rollback_time(rollback)
                found.append(
                    Interruption(fault.host, str(addresses.get(fault.host, fault.host)), begin, max(begin, end + course.wall_offset))
                )
        # A "site" step runs site.yml to move the master to another host. That restarts the Apache workers and kills their executors.
        for site in (step for step in course.steps if step.do == "site" and course.wall_offset is not None):
            begin, end = site.begin + (course.wall_offset or 0.0), site.end + (course.wall_offset or 0.0)
            found += [Interruption(host, str(addresses.get(host, host)), begin, end) for host in sorted(self.expected_outcome.lost_on)]
        return tuple(found)

    @cached_property
    def periodic_submissions(self) -> Submissions:
        """The submissions that the drill sends at regular intervals, and their outcomes.

        Some drills submit additional drivers with work.py, such as queued or supervised drivers. Those have their own checks and are
        excluded here.
        """
        own = {run_key: tries for run_key, tries in self.recorded.runs.items() if run_key not in self.recorded.work.submission_keys}
        return Submissions(
            self.recorded.submissions, own, self.recorded.drivers, self.worker_interruptions, self.recorded.course.wall_offset
        )

    @property
    def confirmed_leaderless_interval(self) -> tuple[float, float] | None:
        """The interval after the fault in which there was certainly no leader, or None if no such interval was observed."""
        at = self.first_fault_time
        if at is None:
            return None
        long = max(self.leaderless_periods, key=lambda gap: gap.without_leader_s, default=None)
        if long is not None:
            return long.last.end, long.first.begin
        last = self.select_leader_samples(until=self.poll_history.end_time)[-1:]
        return (last[0].end, self.poll_history.end_time) if last else None


def check_at_most(facts: Facts, name: str, text: str, value: float | None, unit: str, why: str) -> Check:
    """Check that a measurement does not exceed the threshold `name`. A missing measurement fails with the reason `why`."""
    bound = facts.bounds[name]
    rounded = None if value is None else round(value, 3)
    if rounded is None:
        return Check(name, text, None, bound, unit, False, why)
    ok = bound is None or rounded <= bound
    return Check(name, text, rounded, bound, unit, ok, "" if ok else f"{rounded:g} {unit}, at most {bound:g} allowed")


def check_equal(name: str, text: str, value: float | str | None, wanted: float | str | None, unit: str, why: str = "") -> Check:
    """Check that a measurement equals the expected value. A missing measurement fails."""
    ok = value is not None and value == wanted
    return Check(
        name,
        text,
        value,
        wanted,
        unit,
        ok,
        "" if ok else why or f"{_describe_measurement(value)}, {_describe_measurement(wanted)} expected",
    )


def _describe_measurement(value: float | str | None) -> str:
    return "no data was recorded" if value is None else str(value)


def abbreviate_name_list(names: Sequence[str]) -> str:
    """Join the first five names, and add "..." if there are more."""
    return f"{', '.join(names[:5])}{' ...' if len(names) > 5 else ''}"
