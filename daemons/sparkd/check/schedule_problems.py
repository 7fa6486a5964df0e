"""Finds the problems of schedules in the leader's responses. The leader evaluates each schedule (schedules/status.py). No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ..shared.health import Problem

Row = Mapping[str, Any]


def select_problems_failing_check(schedules: Sequence[Row], unreadable: Sequence[str]) -> Iterator[Problem]:
    """Yield the problems that fail plain `sparkd check`. `unreadable` names the schedules whose records the leader cannot read."""
    for schedule in schedules:
        yield from (_parse_problem(problem) for problem in schedule["problems"] if problem["fails_cluster_check"])
    for name in unreadable:
        fix = "submit the schedule again"
        yield Problem("schedule_unreadable", "", f"the leader cannot read the schedule {name}, which therefore starts no runs", fix)


def find_problems_of_schedule(name: str, schedules: Sequence[Row]) -> list[Problem]:
    """Return all problems of one schedule."""
    for schedule in schedules:
        if schedule["name"] == name:
            return [_parse_problem(problem) for problem in schedule["problems"]]
    fix = "create it with `sparkd submit --schedule`, or add its owner to your `manages` in spark_web_users"
    return [Problem("schedule_absent", "", f"the schedule {name} does not exist, or belongs to another user", fix)]


def find_nonfatal_failure_notes(name: str, schedules: Sequence[Row]) -> list[str]:
    """Return the sentences about one schedule's failures that do not fail the check."""
    return next((list(schedule["notes"]) for schedule in schedules if schedule["name"] == name), [])


def _parse_problem(problem: Row) -> Problem:
    return Problem(problem["code"], "", problem["message"], problem["fix"])
