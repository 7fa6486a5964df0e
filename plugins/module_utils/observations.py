"""Parse the recorded polls (samples) of masters and ZooKeeper servers, and the test application's jobs. No I/O.

The drills and the migration report both read these records.
The polling process and the test application run on the same host, so their CLOCK_MONOTONIC times are comparable. A sample shows the
master's state at an unknown instant between the request (`begin`) and the response (`end`). The checks allow for that uncertainty.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any


class HistoryError(Exception):
    """A recorded file is malformed. The message identifies the file or line."""


@dataclass(frozen=True)
class Sample:
    """One poll of a master's status.

    `status` is None if the master did not respond. `refused` is true if the connection was refused, which means that the master was down.
    """

    name: str
    begin: float
    end: float
    status: str | None
    alive_workers: int = 0
    cores_used: int = 0
    memory_used_mb: int = 0
    apps: frozenset[str] = frozenset()
    #: The total cores of all workers, or None if the master did not report them.
    cores: int | None = None
    #: The number of active drivers.
    drivers: int = 0
    #: The leader's epoch, a number that increases with each election. Only sparkd reports it.
    epoch: int | None = None
    refused: bool = False

    @property
    def is_alive(self) -> bool:
        """Whether the master reported ALIVE."""
        return self.status == "ALIVE"

    @property
    def has_known_state(self) -> bool:
        """Whether this poll shows the master's state. A response or a refused connection does, but a timeout does not."""
        return self.status is not None or self.refused


@dataclass(frozen=True)
class Server:
    """One poll of a ZooKeeper server. `mode` is None if the server was not serving."""

    name: str
    begin: float
    end: float
    mode: str | None


@dataclass(frozen=True)
class Pressure:
    """A reading of /proc/pressure/cpu on the host that polls the cluster.

    `waited_s` is the total time, up to the moment `at`, during which at least one process was waiting for a CPU.
    """

    at: float
    waited_s: float


@dataclass(frozen=True)
class Job:
    """One job of the test application. `executors` maps active executor IDs to host:port, or is None if Spark's API did not respond.

    `begun_again` lists the tasks that were lost with their executor and ran again, each as (original host, restart time).
    `failed_fetches` has the end times of the tasks that were blocked in a fetch from a lost host.
    """

    begin: float
    end: float
    ok: bool
    error: str | None
    executors: Mapping[str, str] | None
    begun_again: tuple[tuple[str, float], ...] = ()
    failed_fetches: tuple[float, ...] = ()


@dataclass
class History:
    """All samples of each master and ZooKeeper server, ordered by start time."""

    samples: dict[str, list[Sample]] = field(default_factory=dict)
    servers: dict[str, list[Server]] = field(default_factory=dict)
    pressure: list[Pressure] = field(default_factory=list)

    @property
    def start_time(self) -> float:
        """The start time of the first master sample."""
        return min((samples[0].begin for samples in self.samples.values() if samples), default=0.0)

    @property
    def end_time(self) -> float:
        """The end time of the last master sample."""
        return max((sample.end for samples in self.samples.values() for sample in samples), default=0.0)

    def alive_samples(self) -> list[Sample]:
        """Return all ALIVE samples, ordered by start time."""
        return sorted(
            (sample for samples in self.samples.values() for sample in samples if sample.is_alive), key=lambda sample: sample.begin
        )

    def history_since(self, at: float) -> History:
        """Return a History with only the samples that began at or after `at`."""
        return History(
            {name: [sample for sample in samples if sample.begin >= at] for name, samples in self.samples.items()},
            {name: [server for server in servers if server.begin >= at] for name, servers in self.servers.items()},
            [one for one in self.pressure if one.at >= at],
        )

    def cpu_wait_fraction(self, begin: float, end: float) -> float | None:
        """Return the fraction of the interval in which a process waited for a CPU, or None if that was not measured."""
        inside = [one for one in self.pressure if begin <= one.at <= end]
        if len(inside) < 2:
            return None
        return min(1.0, (inside[-1].waited_s - inside[0].waited_s) / (inside[-1].at - inside[0].at))


@dataclass
class Load:
    """The registration and the jobs of a test application."""

    app: str | None = None
    registered_s: float | None = None
    ready: bool = False
    jobs: list[Job] = field(default_factory=list)
    #: How long a fetch from a dead host blocks with the application's Spark properties, or 0 if the application did not report it.
    fetch_timeout_s: float = 0.0


def parse_json_lines(lines: Iterable[str], what: str) -> list[dict[str, Any]]:
    """Parse JSON lines into dicts. Raises HistoryError. An invalid last line is ignored, because the writer may have been killed."""
    kept = [line for line in lines if line.strip()]
    found = []
    for number, line in enumerate(kept, 1):
        try:
            entry = json.loads(line)
        except ValueError as error:
            if number == len(kept):
                break
            raise HistoryError(f"line {number} of the {what} is not JSON: {error}") from None
        if not isinstance(entry, dict):
            raise HistoryError(f"line {number} of the {what} is not a JSON object")
        found.append(entry)
    return found


def convert_json_lines(read: Callable[[dict[str, Any]], Any], lines: Iterable[str], what: str) -> list[Any]:
    """Apply `read` to each JSON line and return the results that are not None. Raise HistoryError for a malformed line."""
    found = []
    for entry in parse_json_lines(lines, what):
        try:
            made = read(entry)
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            raise HistoryError(f"a line of the {what} is malformed: {error!r}") from None
        if made is not None:
            found.append(made)
    return found


def _parse_sample(entry: dict[str, Any]) -> Sample | Server | Pressure | None:
    kind = entry.get("kind")
    if kind == "pressure":
        return Pressure(float(entry["at"]), float(entry["waited_s"]))
    if kind not in ("master", "server"):
        return None
    name, begin, end = str(entry["name"]), float(entry["begin"]), float(entry["end"])
    if kind == "server":
        return Server(name, begin, end, None if entry["mode"] is None else str(entry["mode"]))
    cores, epoch = entry.get("workers_cores"), entry.get("epoch")
    number = epoch["number"] if isinstance(epoch, dict) else epoch
    return Sample(
        name,
        begin,
        end,
        status=None if entry["status"] is None else str(entry["status"]),
        alive_workers=int(entry.get("alive_workers", 0)),
        cores_used=int(entry.get("cores_used", 0)),
        memory_used_mb=int(entry.get("memory_used_mb", 0)),
        apps=frozenset(map(str, entry.get("apps", ()))),
        cores=None if cores is None else int(cores),
        drivers=int(entry.get("drivers", 0)),
        epoch=None if number is None else int(number),
        refused="ConnectionRefused" in str(entry.get("error", "")),
    )


def parse_poll_history(lines: Iterable[str], names: Sequence[str], servers: Sequence[str] = ()) -> History:
    """Parse the recorded polls of masters and ZooKeeper servers. Raises HistoryError.

    A master in `names` or a server in `servers` that was never polled gets an empty list.
    """
    history = History({name: [] for name in names}, {name: [] for name in servers})
    for one in convert_json_lines(_parse_sample, lines, "observer's file"):
        if isinstance(one, Sample):
            history.samples.setdefault(one.name, []).append(one)
        elif isinstance(one, Pressure):
            history.pressure.append(one)
        else:
            history.servers.setdefault(one.name, []).append(one)
    for samples in history.samples.values():
        samples.sort(key=lambda sample: sample.begin)
    for polls in history.servers.values():
        polls.sort(key=lambda server: server.begin)
    return history


def _parse_executor_addresses(listed: Any) -> Mapping[str, str] | None:
    """Return a mapping from executor ID to host:port, or None if `listed` is None."""
    return None if listed is None else {str(name): str(place) for name, place in listed.items()}


def parse_test_application_log(lines: Iterable[str]) -> Load:
    """Parse the test application's file. Raises HistoryError."""
    load = Load()

    def record_application_event(entry: dict[str, Any]) -> None:
        kind = entry.get("kind")
        if kind == "registered":
            load.app, load.registered_s = str(entry["app"]), float(entry["seconds"])
            load.fetch_timeout_s = float(entry.get("fetch_timeout_s", 0))
        elif kind == "ready":
            load.ready = True
        elif kind == "job":
            again = tuple((str(task["host"]), float(task["at"])) for task in entry.get("begun_again", ()))
            fetches = tuple(map(float, entry.get("failed_fetches", ())))
            executors = _parse_executor_addresses(entry["executors"])
            job = Job(float(entry["begin"]), float(entry["end"]), entry["ok"] is True, entry["error"], executors, again, fetches)
            load.jobs.append(job)

    convert_json_lines(record_application_event, lines, "load's file")
    return load


def longest_polling_gap_s(history: History, until: float = 0.0) -> float:
    """Return the longest gap between two polls of the same master or ZooKeeper server.

    The time from the last poll to the end also counts as a gap. The end is the end of the recording, or `until` if that is later.
    """
    end = max(history.end_time, until)
    polls: list[Sequence[Sample] | Sequence[Server]] = [*history.samples.values(), *history.servers.values()]
    marks = ([history.start_time, *(one.begin for one in line), end] for line in polls)
    return max((b - a for line in marks for a, b in pairwise(line)), default=0.0)


def longest_job_stall_s(jobs: Sequence[Job], since: float, until: float) -> float | None:
    """Return the longest interval without a successful job between `since` and `until`, or None if no job succeeded before `since`."""
    ends = [job.end for job in jobs if job.ok]
    before = [end for end in ends if end <= since]
    if not before:
        return None
    marks = [before[-1], *(end for end in ends if since < end <= until), max(until, before[-1])]
    return max(b - a for a, b in pairwise(marks))


def quorum_regained_time(history: History, since: float, until: float | None = None) -> float | None:
    """Return the time at which ZooKeeper regained its quorum after `since`, or None if the quorum was not lost and regained.

    The result is the start of the first poll that showed the quorum again. `until` is the time at which Spark had a leader again. Slow
    responses from ZooKeeper servers can look like another loss of the quorum, so losses after `until` are ignored.
    """
    serving: dict[str, bool] = {}
    lost, back = False, None
    for answer in sorted((one for servers in history.servers.values() for one in servers), key=lambda one: one.end):
        serving[answer.name] = answer.mode is not None
        if answer.end <= since or len(serving) < len(history.servers):
            continue
        if until is not None and answer.end > until and (back is not None or not lost):
            break
        majority = 2 * sum(serving.values()) > len(history.servers)
        if not majority:
            lost, back = True, None
        elif lost and back is None:
            back = answer.begin
    return back


def merge_into_state_spans(samples: Sequence[Sample] | Sequence[Server]) -> list[tuple[float, float, str | None]]:
    """Merge consecutive samples with the same state into adjacent (begin, end, state) spans. A state of None means no response."""
    found: list[tuple[float, float, str | None]] = []
    for sample in samples:
        state = sample.status if isinstance(sample, Sample) else sample.mode
        if found and found[-1][2] == state:
            found[-1] = (found[-1][0], sample.end, state)
        else:
            if found:
                found[-1] = (found[-1][0], sample.end, found[-1][2])
            found.append((sample.end if found else sample.begin, sample.end, state))
    return found
