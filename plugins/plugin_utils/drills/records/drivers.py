"""Parse the records of a drill's own drivers and of its word count. No I/O.

Times are in seconds on the monotonic clock of the host that runs the drill's test applications.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ....module_utils.drills.records.submissions import Driver, Submission, parse_submissions
from ....module_utils.observations import convert_json_lines

#: The categories of drivers that the drill's script work.py submits: drivers that fill the workers, drivers that must wait in the queue, a
#: supervised driver, and drivers submitted while there is no leader.
BLOCKER, QUEUED, SUPERVISED, OUTAGE = "blocker", "queued", "supervised", "outage"


@dataclass
class Work:
    """The drivers that the drill's script work.py submitted, by category.

    `released` is when the script first freed worker capacity, so that the queued drivers could start.
    """

    parts: dict[str, list[Submission]] = field(default_factory=dict)
    #: The final state of each driver, by driver ID.
    states: dict[str, str] = field(default_factory=dict)
    released: float | None = None

    @property
    def submission_keys(self) -> set[str]:
        """The keys of all submissions."""
        return {one.key for made in self.parts.values() for one in made}


@dataclass(frozen=True)
class WordCount:
    """A word count in a spark-shell. `begun` is the time at which its first tasks finished."""

    begun: float | None = None
    ended: float | None = None
    ok: bool = False
    error: str = ""
    #: The distinct session IDs ("session X") and application IDs ("app Y") that the spark-shell printed. If the Spark session survived the
    #: fault, the set contains exactly one session ID and one application ID.
    sessions: frozenset[str] = frozenset()


def parse_recorded_driver_states(*files: Iterable[str]) -> dict[str, Driver]:
    """Return the driver states that the submitter recorded for the Apache daemons, by driver ID. Raises HistoryError."""
    found: dict[str, Driver] = {}

    def record_driver_state(entry: dict[str, Any]) -> None:
        if entry.get("kind") == "driver":
            found[str(entry["driver"])] = Driver(str(entry["state"]), worker=str(entry.get("worker") or ""))

    for lines in files:
        convert_json_lines(record_driver_state, lines, "submitter's file")
    return found


def parse_work_script_output(lines: Iterable[str]) -> Work:
    """Parse the output of work.py. Raises HistoryError."""
    work, text = Work(), list(lines)

    def record_states_or_release_time(entry: dict[str, Any]) -> None:
        kind = entry.get("kind")
        if kind == "ended":
            work.states.update({str(driver): str(state) for driver, state in entry["states"].items()})
        elif kind == "release" and work.released is None:
            work.released = float(entry["begin"])

    convert_json_lines(record_states_or_release_time, text, "work file")
    for one in parse_submissions(text):
        work.parts.setdefault(one.key.rpartition("-")[0].rpartition("-")[2], []).append(one)
    return work


def parse_directory_listing(lines: Iterable[str]) -> frozenset[str]:
    """Return the names of files in a recovery directory. Raises HistoryError."""
    return frozenset(convert_json_lines(_parse_file_name, lines, "directory listing"))


def _parse_file_name(entry: Mapping[str, Any]) -> str | None:
    return str(entry["name"]) if entry.get("kind") == "file" else None


def parse_wordcount(lines: Iterable[str]) -> WordCount | None:
    """Return the result of the word count, or None if no word count ran. Raises HistoryError."""
    found: dict[str, Any] = {}
    sessions: set[str] = set()

    def record_wordcount_event(entry: dict[str, Any]) -> None:
        kind = entry.get("kind")
        if kind in ("counting", "wordcount"):
            sessions.update(f"{name} {entry[name]}" for name in ("session", "app") if entry.get(name))
        if kind == "progress" and int(entry["done"]) > 0:
            found.setdefault("begun", float(entry["at"]))
        elif kind == "wordcount":
            found.update(ended=float(entry["end"]), ok=entry["ok"] is True, error=str(entry.get("error") or ""))
        elif kind == "lost":
            found.update(error=str(entry["error"]))

    convert_json_lines(record_wordcount_event, lines, "word count's file")
    return WordCount(**found, sessions=frozenset(sessions)) if found else None
