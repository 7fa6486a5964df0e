"""A running job's stages and executors: parsing of Spark's status API, and human-readable summaries. No I/O."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, replace
from datetime import UTC, datetime

#: The most jobs whose progress one API request fetches.
MAX_JOBS = 50
MAX_STAGES = 100
NAME_LENGTH = 120
#: A summary lists this many running stages, and counts the others.
SUMMARY_STAGES = 3

_STATUSES = ("ACTIVE", "COMPLETE", "FAILED")
_SEPARATOR = re.compile(r"[\s,]*")


@dataclass(frozen=True, slots=True)
class Stage:
    """One attempt of a stage. Its times come from the driver's clock, and are 0 if they are unknown."""

    id: int
    attempt: int
    name: str
    status: str
    tasks: int
    finished_tasks: int
    running_tasks: int
    failed_tasks: int
    started_ms: int
    ended_ms: int


@dataclass(frozen=True, slots=True)
class JobProgress:
    """An application's running executors, and its stages with the oldest first.

    problem: why the stages are unavailable. pending: the driver has not responded yet. truncated: older stages were omitted.
    """

    executors: int = 0
    stages: tuple[Stage, ...] = ()
    problem: str = ""
    pending: bool = False
    truncated: bool = False

    @property
    def running_stages(self) -> list[Stage]:
        """The running stages."""
        return [stage for stage in self.stages if stage.status == "ACTIVE"]

    @property
    def running_stage_task_count(self) -> int:
        """The number of tasks in the running stages."""
        return sum(stage.tasks for stage in self.running_stages)

    @property
    def finished_task_count(self) -> int:
        """The number of finished tasks in the running stages."""
        return sum(stage.finished_tasks for stage in self.running_stages)

    @property
    def failed_task_count(self) -> int:
        """The number of failed task attempts in the running stages."""
        return sum(stage.failed_tasks for stage in self.running_stages)

    @property
    def short_progress_text(self) -> str:
        """The totals, for a table cell."""
        executors = _format_count(self.executors, "executor")
        if not self.running_stages:
            return executors
        return f"{_format_task_progress(self.finished_task_count, self.running_stage_task_count, self.failed_task_count)}, {executors}"

    @property
    def progress_summary_line(self) -> str:
        """One line about the running stages. A stage's name comes last, because a narrow terminal cuts the line."""
        executors = _format_count(self.executors, "executor")
        running = self.running_stages
        if self.problem:
            return f"{executors}, stages unknown: {self.problem}"
        if self.pending or (self.truncated and not running):
            return executors
        if not running:
            return f"no running stage, {executors}"
        parts = [
            f"stage {one.id}: {_format_task_progress(one.finished_tasks, one.tasks, one.failed_tasks)}" for one in running[:SUMMARY_STAGES]
        ]
        if len(running) > SUMMARY_STAGES:
            parts.append(_format_count(len(running) - SUMMARY_STAGES, "more stage"))
        parts.append(executors)
        if len(running) == 1 and running[0].name:
            parts.append(running[0].name)
        return ", ".join(parts)


def _format_count(number: int, noun: str) -> str:
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def _format_task_progress(finished: int, total: int, failed: int) -> str:
    return f"{finished}/{total} tasks" + (f" ({failed} failed)" if failed else "")


def merge_stages(newest: JobProgress, running: JobProgress) -> JobProgress:
    """Return the ended stages of a truncated response, together with the running stages of a later response."""
    stages = {(stage.id, stage.attempt): stage for stage in newest.stages if stage.status != "ACTIVE"}
    stages |= {(stage.id, stage.attempt): stage for stage in running.stages}
    return replace(running, stages=tuple(stages[key] for key in sorted(stages)), truncated=True)


def parse_stages(body: bytes, complete: bool) -> JobProgress:
    """Return the first MAX_STAGES of Spark's list of stages, which starts with the newest. Raises ValueError.

    complete: `body` is the entire response. Otherwise the stage in which it ends is dropped.
    """
    text = body.decode(errors="replace").lstrip()
    if not text.startswith("["):
        raise ValueError("the response is not a list")
    decoder = json.JSONDecoder()
    stages: list[Stage] = []
    position = _skip_separator(text, 1)
    while not text.startswith("]", position) and len(stages) < MAX_STAGES:
        try:
            fields, end = decoder.raw_decode(text, position)
        except (ValueError, RecursionError):
            if complete:
                raise ValueError("the response is not valid JSON") from None
            break
        stages.append(_parse_stage(fields))
        position = _skip_separator(text, end)
    stages.sort(key=lambda stage: (stage.id, stage.attempt))
    return JobProgress(stages=tuple(stages), truncated=not text.startswith("]", position))


def _skip_separator(text: str, position: int) -> int:
    match = _SEPARATOR.match(text, position)
    return match.end() if match else position


def _parse_stage(fields: object) -> Stage:
    """Validate an org.apache.spark.status.api.v1.StageData. A job controls its web UI, so no value is trusted."""
    if not isinstance(fields, dict) or fields.get("status") not in _STATUSES or not isinstance(fields.get("name"), str):
        raise ValueError("a stage has no valid status and name")
    tasks = _parse_count(fields.get("numTasks"))
    return Stage(
        id=_parse_count(fields.get("stageId")),
        attempt=_parse_count(fields.get("attemptId")),
        name=_stage_display_name(fields["name"]),
        status=fields["status"],
        tasks=tasks,
        # Unlike numCompleteTasks, this field counts a task once even if it has run again.
        finished_tasks=min(tasks, _parse_count(fields.get("numCompletedIndices"))),
        running_tasks=_parse_count(fields.get("numActiveTasks")),
        failed_tasks=_parse_count(fields.get("numFailedTasks")),
        started_ms=_parse_time_ms(fields.get("submissionTime")),
        ended_ms=_parse_time_ms(fields.get("completionTime")),
    )


def _stage_display_name(name: str) -> str:
    """Return a short, printable name. PySpark's names, such as "collect at /srv/etl/main.py:7", lose their directory."""
    action, _, path = name.partition(" at /")
    if path:
        name = f"{action} at {path.rpartition('/')[2]}"
    return "".join(letter if letter.isprintable() else "?" for letter in name[:NAME_LENGTH])


def _parse_count(value: object) -> int:
    if type(value) is not int or value >= 2**31:
        raise ValueError("a stage has a count that is not a 32-bit integer")
    return max(0, value)  # Spark's counts can become negative after its listener has dropped events.


def _parse_time_ms(value: object) -> int:
    """Convert a time such as 2026-01-01T12:00:00.000GMT to Unix milliseconds. Return 0 if the time is missing or invalid."""
    if not isinstance(value, str):
        return 0
    try:
        moment = datetime.fromisoformat(value.removesuffix("GMT"))
    except ValueError:
        return 0
    return max(0, round(moment.replace(tzinfo=UTC).timestamp() * 1000))
