"""Check the recorded data of a soak test for lost work and violated guarantees. No I/O.

Times are in seconds on the monotonic clock of the host that polls the cluster. Polling produces about 70,000 samples per master per hour.
To save memory, the samples are read as a stream, and only the first and last of consecutive equal samples are kept. A record that neither
proves nor rules out a violation is counted in the measurements, but does not fail the test.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from itertools import islice, pairwise
from typing import Any

from ....module_utils.drills.records.submissions import FINAL, SLACK_S, Driver, Interruption, Run, Submission, Submissions, parse_driver_row
from ....module_utils.observations import History, HistoryError, Load, Sample, Server, parse_json_lines, parse_poll_history
from ..records.leader_terms import find_leader_overlaps, leader_terms

#: The description of each rule, in report order.
RULES: Mapping[str, str] = {
    "not_injected": "faults that could not be fully injected",
    "not_recovered": "faults after which the cluster did not recover in time",
    "not_healed": "faults that could not be rolled back",
    "leaders_per_epoch": "epochs with more than one leader",
    "overlap": "times with two leaders",
    "work_lost": "acknowledged submissions that never ran",
    "work_cut": "submissions that started but did not finish, without a fault on their host",
    "work_twice": "submissions with more runs than recorded attempts",
    "untrue_end": "submissions with an incorrect final state",
    "end_changed": "submissions whose final state changed later",
    "job_failed": "jobs that failed or had a wrong result",
    "application_lost": "applications that stopped running jobs",
    "capacity_negative": "samples with negative cores, memory or workers in use",
    "capacity_exceeded": "samples with more cores, memory or workers than exist",
}
#: Known weaknesses of the Apache daemons, which are reported but do not fail the test.
KNOWN_OF_APACHE: Mapping[str, str] = {
    "overlap": "a paused or partitioned leader stays ALIVE until it detects that its session expired",
    "work_lost": "drivers that are queued during a failover become ERROR",
    "work_twice": "a driver that is relaunched after a failover may still be running on its original worker",
    "untrue_end": "after a failover or a worker restart, a driver may be lost, or become ERROR regardless of its exit code",
    "end_changed": "each failover loses the history of completed drivers",
}
#: The maximum number of violations per rule that are stored with details.
KEPT = 100
#: The test application counts as lost if it finished no job during the last SILENT_S seconds of the soak test.
SILENT_S = 120.0
#: The number of lines that are parsed in one batch.
BATCH = 4096


@dataclass(frozen=True)
class Capacity:
    """The workers, cores and memory that the cluster had before the soak."""

    workers: int
    cores: int
    memory_mb: int


@dataclass(frozen=True)
class Violation:
    """A violation of one rule of the soak test. If the violation is a known weakness of the Apache daemons, `known` describes it."""

    rule: str
    at: float | None
    text: str
    known: str = ""


@dataclass
class Violations:
    """The rule violations of a soak test. `counts` counts all of them by rule. `violations` stores only the first KEPT for each rule."""

    daemons: str
    violations: list[Violation] = field(default_factory=list)
    counts: dict[str, int] = field(default_factory=lambda: dict.fromkeys(RULES, 0))
    measured: dict[str, Any] = field(default_factory=dict)

    def record_violation(self, rule: str, at: float | None, text: str) -> None:
        """Record a violation."""
        self.counts[rule] += 1
        if self.counts[rule] <= KEPT:
            self.violations.append(Violation(rule, at, text, self.known_weakness_reason(rule)))

    def known_weakness_reason(self, rule: str) -> str:
        """Return why the Apache daemons are known to violate this rule. Return an empty string for other rules, and always for sparkd."""
        return KNOWN_OF_APACHE.get(rule, "") if self.daemons == "apache" else ""

    def violations_of_rule(self, rule: str) -> list[Violation]:
        """Return the kept violations of a rule."""
        return [one for one in self.violations if one.rule == rule]

    def as_dict(self) -> dict[str, Any]:
        """Return the violations as a dict."""
        return {"counts": dict(self.counts), "violations": [asdict(one) for one in self.violations], "measured": dict(self.measured)}


# --- Master samples ---


@dataclass
class Watched:
    """Checks the recorded polls of the masters as a stream.

    To save memory, `history` keeps only the first and last sample of each run of equal samples.
    """

    exists: Capacity
    found: Violations
    history: History = field(default_factory=History)
    samples: int = 0
    #: The longest interval between two samples of one master, in seconds.
    blind_s: float = 0.0
    _last_sampled: dict[str, float] = field(default_factory=dict)
    _beyond: dict[tuple[str, str], bool] = field(default_factory=dict)

    def load_and_check_polls(self, lines: Iterable[str]) -> None:
        """Read the observer's lines. Raises HistoryError."""
        stream = iter(lines)
        while batch := list(islice(stream, BATCH)):
            seen = parse_poll_history(batch, ())
            for samples in seen.samples.values():
                for sample in samples:
                    self._record_and_check_sample(sample)
            for name, servers in seen.servers.items():
                for server in servers:
                    _append_collapsing_repeats(self.history.servers.setdefault(name, []), server, lambda one: one.mode)
        self.found.measured |= {"samples": self.samples, "observer_pause_s": round(self.blind_s, 3)}

    def _record_and_check_sample(self, sample: Sample) -> None:
        self.samples += 1
        self.blind_s = max(self.blind_s, sample.begin - self._last_sampled.get(sample.name, sample.begin))
        self._last_sampled[sample.name] = sample.begin
        _append_collapsing_repeats(self.history.samples.setdefault(sample.name, []), sample, _sample_equality_key)
        if sample.is_alive:
            self._check_reported_capacity(sample)

    def _check_reported_capacity(self, sample: Sample) -> None:
        exists, cores = self.exists, self.exists.cores if sample.cores is None else sample.cores
        counted = (("workers", sample.alive_workers), ("cores", sample.cores_used), ("memory", sample.memory_used_mb))
        self._record_violation_if_new("capacity_negative", sample, [f"{what} {value}" for what, value in counted if value < 0])
        limits = (
            ("ALIVE workers", sample.alive_workers, exists.workers, "exist"),
            ("cores in use", sample.cores_used, cores, "are offered"),
            ("cores offered", cores, exists.cores, "exist"),
            ("MiB in use", sample.memory_used_mb, exists.memory_mb, "exist"),
        )
        self._record_violation_if_new(
            "capacity_exceeded", sample, [f"{value} {what}, {most} {verb}" for what, value, most, verb in limits if value > most]
        )

    def _record_violation_if_new(self, rule: str, sample: Sample, wrong: Sequence[str]) -> None:
        """Record a violation if `wrong` lists problems and the master's previous sample had none. A lasting problem thus counts once."""
        if wrong and not self._beyond.get((rule, sample.name)):
            self.found.record_violation(rule, sample.end, f"{sample.name} reports: {', '.join(wrong)}")
        self._beyond[rule, sample.name] = bool(wrong)

    def record_final_polling_gap(self, names: Iterable[str], until: float | None) -> None:
        """Count the time from each master's last poll to `until` as a gap in the polling. `names` lists the expected masters.

        A long gap reveals that the polling process exited early, or that its output file was truncated.
        """
        first = min((samples[0].begin for samples in self.history.samples.values()), default=None)
        if until is None or first is None:
            return
        for name in {*names, *self._last_sampled}:
            self.blind_s = max(self.blind_s, until - self._last_sampled.get(name, first))
        self.found.measured["observer_pause_s"] = round(self.blind_s, 3)

    def check_simultaneous_leaders(self) -> None:
        """Check for simultaneous leaders. Call this after all lines have been read."""
        leaders: dict[int, str] = {}
        every = leader_terms(self.history)
        for run in every:
            name, epoch = run[0].name, run[0].epoch
            if epoch is not None and leaders.setdefault(epoch, name) != name:
                self.found.record_violation("leaders_per_epoch", run[0].end, f"epoch {epoch} was led by {leaders[epoch]} and by {name}")
        for one, other in find_leader_overlaps(self.history):
            self.found.record_violation(
                "overlap", one.end, f"{one.name} and {other.name} both led, with ALIVE responses {other.end - one.end:.2f} s apart"
            )
        changes = sum(one[0].name != other[0].name for one, other in pairwise(every))
        self.found.measured |= {"reigns": len(every), "changes_of_leader": changes, "epochs": len(leaders)}


def _sample_equality_key(sample: Sample) -> tuple[Any, ...]:
    """Return the fields that determine whether two samples are equal."""
    return sample.status, sample.epoch, sample.refused, sample.alive_workers


def _append_collapsing_repeats(kept: list[Any], new: Sample | Server, key: Any) -> None:
    if len(kept) > 1 and key(kept[-2]) == key(kept[-1]) == key(new):
        kept[-1] = new
    else:
        kept.append(new)


# --- Submissions and jobs ---


@dataclass
class DriverStates:
    """The last reported state of each driver, and since when the driver had that state.

    `until` is the time of the last record in the driver state file, or None if the file is empty.
    """

    drivers: dict[str, Driver] = field(default_factory=dict)
    since: dict[str, float] = field(default_factory=dict)
    until: float | None = None

    def incomplete_recording_reason(self, made: Sequence[Submission]) -> str:
        """Return why the recorded states do not cover these submissions, or an empty string if they do.

        A background process records each driver's state soon after the driver is submitted, and writes a final record when it exits. If its
        last record is more than SLACK_S seconds older than the last submission, the recording is incomplete.
        """
        if self.until is None or not self.drivers:
            return "driver states were not recorded"
        last = max((one.end for one in made if one.driver), default=self.until)
        return f"driver states were not recorded for the last {last - self.until:.0f} s" if self.until < last - SLACK_S else ""


def parse_and_check_driver_states(lines: Iterable[str], found: Violations) -> DriverStates:
    """Parse the driver state file, and record a violation if a final state changed. Raises HistoryError."""
    states = DriverStates()
    for entry in _parse_entries_in_batches(lines, "driver state file"):
        try:
            if entry.get("kind") == "end":
                states.until = max(float(entry["monotonic"]), states.until or 0.0)
            if entry.get("kind") != "driver":
                continue
            driver, state, at = str(entry["id"]), str(entry["state"]), float(entry["at"])
        except (KeyError, TypeError, ValueError) as error:
            raise HistoryError(f"a line of the driver state file is malformed: {error!r}") from None
        before = states.drivers.get(driver)
        if before is not None and before.state in FINAL and state != before.state:
            found.record_violation("end_changed", at, f"{driver} was {before.state}, then {state} at {entry.get('master')}")
        if before is None or before.state != state:
            states.since[driver] = at
        states.until = max(at, states.until or at)
        states.drivers[driver] = parse_driver_row({**entry, "worker": entry.get("worker") or (before.worker if before else "")})
    return states


def _parse_entries_in_batches(lines: Iterable[str], what: str) -> Iterator[dict[str, Any]]:
    stream = iter(lines)
    while batch := list(islice(stream, BATCH)):
        yield from parse_json_lines(batch, what)


def last_driver_states(states: DriverStates, listed: Mapping[str, Driver] | None) -> dict[str, Driver]:
    """Return the last state of each driver, from the driver state file and the final driver list."""
    return {**states.drivers, **(listed or {})}


def check_submissions(
    made: Sequence[Submission],
    runs: Mapping[str, Sequence[Run]],
    states: DriverStates,
    drivers: Mapping[str, Driver],
    cuts: Sequence[Interruption],
    offset: float,
    found: Violations,
) -> None:
    """Record violations for submissions that never ran, did not finish, ran too often, or have an incorrect final state.

    `runs` has the executions on the workers, and `cuts` has the periods in which faults killed drivers. Both use wall-clock time, which
    is monotonic time plus `offset`. A submission without an acknowledgement may still have been accepted, so it may run at most once.
    """
    cut = unknown = 0
    for one in made:
        tries = list(runs.get(one.key, ()))
        driver = str(one.driver)
        # Select the faults that were active during this driver's lifetime (`near`). Only those faults can explain a failure of the driver.
        until = max(states.since.get(driver, one.end), one.end) + offset + SLACK_S
        near = [cut for cut in cuts if cut.end >= one.begin + offset - SLACK_S and (tries or cut.begin <= until)]
        alone = Submissions([one], {one.key: tries} if tries else {}, drivers, tuple(near))
        state = drivers[driver].state if driver in drivers else "nothing"
        about = f"{one.key} ({driver}; the cluster reports {state})"
        if alone.duplicated_submission_keys():
            where = ", ".join(f"{run.host} {run.pid}" for run in tries)
            found.record_violation("work_twice", tries[1].begin - offset, f"{about} ran {len(tries)} times: {where}")
        if not one.driver:
            continue
        if alone.never_run_submission_keys():
            found.record_violation("work_lost", one.end, f"{about} was acknowledged and never ran")
        elif alone.unfinished_submission_keys():
            found.record_violation("work_cut", tries[-1].begin - offset, f"{about} started on {tries[-1].host} but did not finish")
        elif driver not in drivers:
            unknown += 1
        elif alone.describe_wrong_states():
            at = states.since.get(driver, one.end)
            found.record_violation(
                "untrue_end", at, f"{about} {'exited with 0' if alone.has_completed_run(one.key) else 'was interrupted'}"
            )
        cut += not alone.has_completed_run(one.key) and alone.was_driver_killed_by_fault(one)
    found.measured |= {
        "submissions": len(made),
        "acknowledged": sum(one.driver is not None for one in made),
        "cut_by_faults": cut,
        "states_unknown": unknown,
    }


def check_jobs(load: Load, until: float, found: Violations) -> None:
    """Check that the application kept running jobs up to `until`, and that every job succeeded."""
    for job in load.jobs:
        if not job.ok:
            found.record_violation("job_failed", job.end, f"a job of {load.app}: {str(job.error)[:300]}")
    last = load.jobs[-1].end if load.jobs else None
    if last is not None and until - last > SILENT_S:
        found.record_violation("application_lost", last, f"{load.app} ran no job in the last {until - last:.0f} s")
    found.measured |= {"jobs": len(load.jobs)}
