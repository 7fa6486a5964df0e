"""Parse all files that a drill recorded. Times are in seconds on the monotonic clock of the host that polls the cluster. No I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ....module_utils.drills.records.shells import Session, parse_session
from ....module_utils.drills.records.submissions import Driver, Run, Submission, parse_drivers, parse_runs, parse_submissions
from ....module_utils.observations import History, Load, parse_poll_history, parse_test_application_log
from .drivers import WordCount, Work, parse_directory_listing, parse_recorded_driver_states, parse_wordcount, parse_work_script_output
from .steps import DrillRecord, parse_start_and_clock_offset, parse_steps

type Files = Mapping[str, Sequence[str]]


@dataclass
class Recorded:
    """All data that a drill recorded. Records older than `begin` belong to earlier drills. `before` is the initial status report."""

    history: History = field(default_factory=History)
    course: DrillRecord = field(default_factory=DrillRecord)
    load: Load = field(default_factory=Load)
    newcomer: Load = field(default_factory=Load)
    #: The session of each planned spark-shell by name, including shells that recorded nothing.
    shells: Mapping[str, Session] = field(default_factory=dict)
    submissions: list[Submission] = field(default_factory=list)
    new_submission: Submission | None = None
    runs: dict[str, list[Run]] = field(default_factory=dict)
    drivers: Mapping[str, Driver] | None = None
    work: Work = field(default_factory=Work)
    wordcount: WordCount | None = None
    #: The entries of the recovery directory, under the keys "before" and "after".
    directory: Mapping[str, frozenset[str]] = field(default_factory=dict)
    before: Mapping[str, Any] = field(default_factory=dict)
    begin: float | None = None
    #: The start time of the additional application that tests whether new applications can register, or None if none was started.
    newcomer_begun: float | None = None


def parse_recording(plan: Mapping[str, Any], files: Files, before: Mapping[str, Any] | None = None) -> Recorded:
    """Parse the recorded files. `files` has the lines of each file by name, and a missing file counts as empty. Raises HistoryError.

    The test applications may keep running across several drills, so their files can contain records of earlier drills. Records are dropped
    if they predate the start of this drill or the start of its polling.
    """

    def file_lines(name: str) -> Sequence[str]:
        return files.get(name, ())

    workers = _to_string_list(plan.get("workers"))
    seen = parse_start_and_clock_offset(file_lines("observer.jsonl"), "observer's file")
    course = parse_steps(file_lines("steps.jsonl"))
    if course.wall_offset is None and seen is not None:
        course.wall_offset = seen[1]
    begin = max((at for at in (seen and seen[0], course.begin) if at is not None), default=None)
    ran = {name[len("ran-") : -len(".jsonl")]: text for name, text in files.items() if name.startswith("ran-") and name.endswith(".jsonl")}
    key = str(plan.get("key", ""))
    drivers = parse_drivers("\n".join(file_lines("drivers.json")))
    followed = parse_recorded_driver_states(file_lines("submissions.jsonl"), file_lines("new-submission.jsonl"))
    new = parse_submissions(file_lines("new-submission.jsonl"))
    newcomer = parse_start_and_clock_offset(file_lines("newcomer.jsonl"), "newcomer's file")
    recorded = Recorded(
        history=parse_poll_history(
            file_lines("observer.jsonl"), _to_string_list(plan.get("masters")), _to_string_list(plan.get("servers"))
        ),
        course=course,
        load=parse_test_application_log(file_lines("load.jsonl")),
        newcomer=parse_test_application_log(file_lines("newcomer.jsonl")),
        shells={name: parse_session(file_lines(f"shell-{name}.jsonl")) for name in _to_string_list(plan.get("shells"))},
        submissions=parse_submissions(file_lines("submissions.jsonl"), file_lines("new-submission.jsonl")),
        new_submission=new[0] if new else None,
        runs=parse_runs(ran, key, workers),
        drivers={**(drivers or {}), **followed} if followed or drivers is not None else None,
        work=parse_work_script_output(file_lines("work.jsonl")),
        wordcount=parse_wordcount(file_lines("wordcount.jsonl")),
        directory={when: parse_directory_listing(file_lines(f"directory-{when}.jsonl")) for when in ("before", "after")},
        before=before or {},
        begin=begin,
        newcomer_begun=newcomer and newcomer[0],
    )
    return recorded if begin is None else _drop_records_before_drill(recorded, begin)


def _drop_records_before_drill(recorded: Recorded, begin: float) -> Recorded:
    recorded.history = recorded.history.history_since(begin)
    recorded.load.jobs = [job for job in recorded.load.jobs if job.begin >= begin]
    recorded.shells = {name: session.without_earlier_commands(begin) for name, session in recorded.shells.items()}
    recorded.submissions = [one for one in recorded.submissions if one.begin >= begin]
    return recorded


def _to_string_list(value: Any) -> list[str]:
    return [str(name) for name in value] if isinstance(value, list | tuple) else []
