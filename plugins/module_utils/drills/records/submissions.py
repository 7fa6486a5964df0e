"""Compare submissions with their actual runs and with the states that the cluster reports. No I/O.

The data comes from three independent sources. The submitting scripts (submitter.py and work.py) record each submission. The submitted
command (run.sh) records on the worker when it starts and ends. Each such execution is called a run. Finally, the leader provides a
list of drivers at the end of the drill.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from statistics import median
from typing import Any

from ...observations import convert_json_lines

#: The terminal states of a driver.
FINAL = frozenset({"FINISHED", "KILLED", "FAILED", "ERROR"})
#: The tolerance around a fault's recorded time, in seconds, for clock skew and slow process exits.
SLACK_S = 5.0
#: The assumed duration of a submitted command, in seconds. If completed commands took longer, their median is used instead. By default a
#: command sleeps for 1.5 s (drill_submit_work_s).
RUNS_S = 5.0
#: A submitted command logs its end shortly before it exits. Its worker needs up to this many more seconds to store the exit status, because
#: a JVM may have to exit and the worker calls fsync.
EXITS_S = 2.0
#: After the master acknowledges a submission, the submitted command may take up to this many seconds to log its start. The value is high
#: because many JVMs may be starting at the same time.
BEGINS_S = 30.0


@dataclass(frozen=True)
class Submission:
    """One driver submission. `driver` is the driver ID that the master returned, or None.

    Times use the monotonic clock of the submitting host.

    `unknown` is true if the request was sent but got no response. `refusals` counts the rejections that the submitter retried.
    """

    key: str
    begin: float
    end: float
    driver: str | None
    error: str | None
    unknown: bool = False
    refusals: int = 0


@dataclass
class Run:
    """One execution of a submitted command on a worker. Times use the worker's wall clock.

    `end` is set if the command completed. `failed` is set if the command failed on purpose, to test the restart of a supervised driver.
    """

    host: str
    pid: int
    begin: float
    end: float | None = None
    failed: float | None = None


@dataclass(frozen=True)
class Driver:
    """A driver's entry in the leader's final list.

    Each relaunch of a supervised driver is a new attempt. `attempt` is the number of the latest attempt, or None if the leader does not
    report it. `starts` is how often the driver's process was started within that attempt.
    """

    state: str
    worker: str = ""
    supervised: bool = False
    attempt: int | None = None
    starts: int = 1


@dataclass(frozen=True)
class Interruption:
    """A wall-clock period in which a fault killed a host's executors and drivers.

    Both the host name and its address are kept, because a worker's ID may contain either.
    """

    host: str
    address: str
    begin: float
    end: float


@dataclass
class Submissions:
    """All driver submissions of a drill, with their executions on the workers and the states that the leader reports.

    `runs` has the executions by submission key, and `runs_s` is their assumed duration. `drivers` has the leader's entries by driver ID, or
    is None if the driver list was unavailable. `cuts` lists the periods in which a fault killed the drivers on a host.

    Adding `wall_offset` to a submission's times converts them to the wall-clock time that `cuts` uses. If `wall_offset` is None, the times
    cannot be compared, and every submission is assumed to coincide with every period in `cuts`.
    """

    made: list[Submission] = field(default_factory=list)
    runs: dict[str, list[Run]] = field(default_factory=dict)
    drivers: Mapping[str, Driver] | None = None
    cuts: tuple[Interruption, ...] = ()
    wall_offset: float | None = None
    runs_s: float = RUNS_S

    @cached_property
    def expected_run_duration_s(self) -> float:
        """The expected duration of a command in seconds: the median of the completed runs, but at least `runs_s`."""
        ended = [run.end - run.begin for tries in self.runs.values() for run in tries if run.end is not None]
        return max(self.runs_s, median(ended) if ended else 0.0)

    @property
    def acknowledged_submissions(self) -> list[Submission]:
        """The submissions that a master accepted."""
        return [one for one in self.made if one.driver]

    def find_driver(self, one: Submission) -> Driver | None:
        """Return the cluster's entry for a submission, or None."""
        return (self.drivers or {}).get(str(one.driver))

    def has_completed_run(self, key: str) -> bool:
        """Return whether any run of a submission completed."""
        return any(run.end is not None for run in self.runs.get(key, ()))

    def was_run_killed_by_fault(self, run: Run) -> bool:
        """Return whether a fault killed this execution of a command: no end was recorded, and the host had a fault at that time."""
        return run.end is None and run.failed is None and self.had_fault_during_run(run)

    def had_fault_during_run(self, run: Run) -> bool:
        """Return whether the run's host had a fault while the run may have been active."""
        over = run.begin + self.expected_run_duration_s if run.end is None else run.end
        return any(cut.begin <= over + SLACK_S and cut.end >= run.begin - SLACK_S for cut in self.cuts if cut.host == run.host)

    def _had_fault_during_exit(self, one: Submission) -> bool:
        """Return whether a fault hit the worker just as the submitted command was exiting. The worker may then have lost the exit code."""
        run = next(iter(self.runs.get(one.key, [])[-1:]), None)
        return run is not None and run.end is not None and any(c.host == run.host and abs(c.begin - run.end) <= EXITS_S for c in self.cuts)

    def _was_killed_before_start(self, one: Submission) -> bool:
        """Return whether a fault killed the driver before it recorded its start.

        Two conditions must hold. The leader reports that the driver ended unsuccessfully on a worker that had a fault. The driver was also
        submitted close to the time of that fault.
        """
        driver = self.find_driver(one)
        if driver is None or driver.state not in FINAL - {"FINISHED"}:
            return False
        return any(
            f"-{name}-" in driver.worker and self._may_overlap_interruption(one, cut)
            for cut in self.cuts
            for name in (cut.host, cut.address)
        )

    def _may_overlap_interruption(self, one: Submission, cut: Interruption) -> bool:
        """Return whether a submission may have been launching during an interruption."""
        if self.wall_offset is None:
            return True
        begin, acknowledged = one.begin + self.wall_offset, one.end + self.wall_offset
        return cut.begin <= acknowledged + BEGINS_S + SLACK_S and cut.end >= begin - SLACK_S

    def was_driver_killed_by_fault(self, one: Submission) -> bool:
        """Return whether an injected fault killed the submitted driver. Such a driver is not expected to complete."""
        tries = self.runs.get(one.key, [])
        return self.was_run_killed_by_fault(tries[-1]) if tries else self._was_killed_before_start(one)

    def never_run_submission_keys(self) -> list[str]:
        """Return the keys of acknowledged submissions that never ran."""
        return [one.key for one in self.acknowledged_submissions if not self.runs.get(one.key) and not self.was_driver_killed_by_fault(one)]

    def unfinished_submission_keys(self) -> list[str]:
        """Return the keys of acknowledged submissions that started but did not finish.

        A submission is not returned if an injected fault killed its driver and the leader reports a terminal state for that driver.
        """
        found = []
        for one in self.acknowledged_submissions:
            if not self.runs.get(one.key) or self.has_completed_run(one.key):
                continue
            driver = self.find_driver(one)
            if not self.was_driver_killed_by_fault(one) or driver is None or driver.state not in FINAL:
                found.append(one.key)
        return found

    def allowed_run_count(self, key: str) -> int:
        """Return how many times the submitted command may have run: once, plus once per restart that the leader reports.

        Only supervised drivers are restarted.
        """
        ids = {one.driver for one in self.made if one.key == key and one.driver}
        known = [driver for name, driver in (self.drivers or {}).items() if name in ids and driver.supervised]
        return max(((driver.attempt or 1) + driver.starts - 1 for driver in known), default=1)

    def duplicated_submission_keys(self) -> list[str]:
        """Return the keys of submissions that ran more often than allowed, whether or not they were acknowledged.

        A second run is allowed only for a supervised driver whose earlier run failed, or whose worker had a fault. In the latter case, the
        earlier run may have survived the fault, which is not an error.
        """
        found = []
        for key, tries in sorted(self.runs.items()):
            *before, _last = sorted(tries, key=lambda run: run.begin)
            if before and (
                len(tries) > self.allowed_run_count(key)
                or not all(run.failed is not None or self.had_fault_during_run(run) for run in before)
            ):
                found.append(key)
        return found

    def keys_run_without_acknowledgement(self) -> list[str]:
        """Return the keys of submissions that ran without being acknowledged."""
        return sorted(set(self.runs) - {one.key for one in self.acknowledged_submissions})

    def describe_wrong_states(self) -> list[str]:
        """Return "KEY STATE" for each acknowledged submission with an incorrect state. Without a driver list, return an empty list.

        The expected state is FINISHED, with two exceptions. If a fault killed the driver, the state must not be FINISHED. If a fault hit
        the worker just as the driver was exiting, any terminal state is correct.
        """
        if self.drivers is None:
            return []
        found = []
        for one in self.acknowledged_submissions:
            driver = self.find_driver(one)
            state = driver.state if driver else "not listed"
            if state in FINAL and self._had_fault_during_exit(one):
                continue
            cut = not self.has_completed_run(one.key) and self.was_driver_killed_by_fault(one)
            if (state == "FINISHED") == cut or (cut and driver is None):
                found.append(f"{one.key} {state}")
        return found


def parse_submissions(*files: Iterable[str]) -> list[Submission]:
    """Parse the submissions in one or more submitter files. Raises HistoryError."""
    return [made for lines in files for made in convert_json_lines(_parse_submission, lines, "submitter's file")]


def _parse_submission(entry: dict[str, Any]) -> Submission | None:
    if entry.get("kind") != "submission":
        return None
    driver, error = entry["driver"], entry["error"]
    times = float(entry["begin"]), float(entry["end"])
    unknown, refusals = entry.get("unknown") is True, int(entry.get("refusals", 0))
    return Submission(str(entry["key"]), *times, driver and str(driver), error and str(error), unknown, refusals)


def parse_runs(files: Mapping[str, Iterable[str]], prefix: str, hosts: Iterable[str] = ()) -> dict[str, list[Run]]:
    """Parse the files in which submitted commands logged their start and end. Raises HistoryError.

    Return the executions of each submission whose key starts with `prefix`. `files` normally has one file per worker, keyed by host name.
    If a key is not in `hosts`, several workers shared that file, and the host name is read from each line instead.
    """
    runs: dict[str, list[Run]] = {}
    known = set(hosts)
    for host, lines in files.items():

        def record_run_event(entry: dict[str, Any], host: str = host) -> None:
            key, event = str(entry.get("id", "")), entry.get("event")
            if not key.startswith(prefix) or event not in ("start", "fail", "end"):
                return
            place = str(entry.get("host", host)) if known and host not in known else host
            at, pid = float(entry.get("at", 0.0)), int(entry.get("pid", 0))
            if event == "start":
                runs.setdefault(key, []).append(Run(place, pid, at))
                return
            begun = [run for run in runs.get(key, []) if (run.host, run.pid, run.end) == (place, pid, None)]
            if begun and event == "fail":
                begun[-1].failed = at
            elif begun:
                begun[-1].end = at

        convert_json_lines(record_run_event, lines, f"file of {host}")
    return runs


def parse_drivers(text: str) -> dict[str, Driver] | None:
    """Parse a driver list into Drivers by ID. Return None if the text is not a driver list.

    The text is either the output of `sparkd list drivers --json`, or a master's JSON with activedrivers and completeddrivers.
    """
    try:
        listed: Any = json.loads(text)
        if isinstance(listed, dict):
            listed = [*listed["activedrivers"], *listed["completeddrivers"]]
        return {str(row["id"]): parse_driver_row(row) for row in listed}
    except (ValueError, TypeError, KeyError, AttributeError):
        return None


def parse_driver_row(row: Mapping[str, Any]) -> Driver:
    """Build a Driver from a row of a driver list or of drill_states.py. Raises KeyError, ValueError or TypeError."""
    attempt = row.get("attempt")
    return Driver(
        str(row["state"]),
        str(row.get("worker") or ""),
        row.get("supervise") is True,
        None if attempt is None else int(attempt),
        max(1, int(row.get("runs") or 1)),
    )
