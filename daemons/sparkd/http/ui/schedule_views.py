"""View models for the overview's table of schedules, and for a schedule's page with its chart."""

from __future__ import annotations

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

from ...core.cluster import Cluster
from ...core.states import DriverState
from ...core.submitter import parse_submitter_name
from ...schedules import backfills
from ...schedules.history import MISSED
from ...schedules.status import Run, Status, format_time_in_schedule_zone
from .. import search, views
from . import formatting as ui_format
from .failure_causes import Cause, FailureCauses, describe_recorded_cause
from .filters import Filters

#: The codes of the problems that report a run's result.
FAILURE_CODES = ("schedule_failed", "schedule_missed")
#: A schedule's page shows the exceptions of this many of the newest failed runs, because each needs a request to a worker.
FETCHED_CAUSES = 5
#: The chart's time axis has at most this many labels, which then fit a phone's width.
AXIS_LABELS = 6
#: The height of the shortest bar, in percent. A run that failed at once must stay visible.
MIN_BAR_PERCENT = 4.0


def scheduled_time_ms(run: Run) -> int:
    """Return a run's scheduled time in Unix ms."""
    return int(1000 * datetime.fromisoformat(run.scheduled_time).timestamp())


def latest_run(status: Status) -> Run | None:
    """Return the newest run for the latest scheduled time. A success for another time does not hide a current failure."""
    latest = max(status.runs, key=lambda run: datetime.fromisoformat(run.scheduled_time), default=None)
    if latest is not None and latest.state == DriverState.FINISHED and status.current_failure:
        return status.current_failure
    return latest


def matches_search_and_filters(cluster: Cluster, status: Status, wanted: str, filters: Filters) -> bool:
    """Return whether a schedule matches the search and the filters. Its state and its queue include those of its latest run."""
    run = latest_run(status)
    driver = cluster.find_driver(run.driver_id) if run else None
    users = (status.owner, parse_submitter_name(status.submitted_by))
    states = (status.state, run.state if run else "")
    queue = views.queue_name(cluster, driver) if driver else ""
    return (
        search.contains_all_words(filters.name, status.name)
        and filters.user in ("", *users)
        and filters.state in ("", *states)
        and filters.in_queue in ("", queue)
        and search.contains_all_words(wanted, "\n".join((status.name, *users, *states, queue)))
    )


def find_run_failure_cause(cluster: Cluster, run: Run, causes: FailureCauses | None) -> Cause:
    """Return why a run did not succeed. Without `causes`, the result has no exception."""
    if run.state == MISSED:
        return Cause("No run started in time, for example because the previous run was still active or there was no leader.")
    driver = cluster.find_driver(run.driver_id)
    if driver is None:
        return Cause("The driver is no longer in the cluster's history.")
    return (
        causes.get_cause_and_prefetch_exception(driver, cluster.applications_of_driver(driver.id))
        if causes
        else Cause(describe_recorded_cause(driver))
    )


@dataclass(frozen=True, slots=True)
class RunForm:
    """The fields of a form that starts the run of one time, or the missed runs of a range FIRST..LAST."""

    time: str
    request_id: str


@dataclass(frozen=True, slots=True)
class RunRow:
    """A run on its schedule's page. An active run's duration is the time since its submission."""

    run: Run
    has_page: bool
    active: bool
    duration_ms: int | None
    cause: Cause | None
    repeat: RunForm | None


@dataclass(frozen=True, slots=True)
class Bar:
    """A run in the chart. `percent` is its height, and `label` has the lines of its label on the time axis."""

    row: RunRow
    percent: float
    label: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class History:
    """The runs of a schedule, in the order of their starts, and their bars in the order of their scheduled times. Both are newest first.

    scale_ms: the duration at the top of the chart. failure: the run that makes the schedule unhealthy.
    run_now: None while the newest occurrence already has an active or a queued run.
    """

    rows: Sequence[RunRow]
    bars: Sequence[Bar]
    scale_ms: int
    median_ms: int | None
    succeeded: int
    ended: int
    failure: RunRow | None
    run_now: RunForm | None


def build_run_history(cluster: Cluster, status: Status, causes: FailureCauses, now_ms: int) -> History:
    """Return the runs, the chart and the forms of a schedule's page."""
    schedule = cluster.schedules[status.name]
    pending = {run.scheduled_time for run in status.runs if run.driver_id in cluster.drivers} | {status.due_time}
    pending.update(format_time_in_schedule_zone(schedule, unix_s) for backfill in schedule.backfills for unix_s in backfill.times_s)

    def build_manual_run_form(first_time: str | None, time: str) -> RunForm | None:
        if status.state == "BLOCKED" or time in pending:
            return None
        return RunForm(f"{first_time}..{time}" if first_time else time, _stable_run_request_id(status, time))

    fetched = [run for run in status.runs if run.state == DriverState.FAILED][:FETCHED_CAUSES]
    rows = []
    for run in status.runs:
        active = cluster.drivers.get(run.driver_id)
        has_cause = active is None and run.state != DriverState.FINISHED
        rows.append(
            RunRow(
                run,
                has_page=cluster.find_driver(run.driver_id) is not None,
                active=active is not None,
                duration_ms=max(0, now_ms - active.submitted_ms) if active else run.duration_ms,
                cause=find_run_failure_cause(cluster, run, causes if run in fetched else None) if has_cause else None,
                repeat=build_manual_run_form(run.first_missed_time, run.scheduled_time) if run in status.failures else None,
            )
        )
    run_now = None
    if not status.reason:  # The schedule is neither blocked nor waiting for the start of a run.
        (newest_s,) = backfills.select_run_times(schedule, backfills.Request(id=""), now_ms // 1000)
        run_now = build_manual_run_form(None, format_time_in_schedule_zone(schedule, newest_s))
    scale_ms = _round_up_chart_scale(max((row.duration_ms or 0 for row in rows), default=0))
    successes = [run for run in status.runs if run.state == DriverState.FINISHED]
    durations = [run.duration_ms for run in successes if run.duration_ms is not None]
    median_ms = int(statistics.median(durations)) if durations else None
    failure = next((row for row in rows if row.run == status.current_failure), None)
    ended = sum(not row.active for row in rows)
    return History(rows, _build_chart_bars(rows, scale_ms), scale_ms, median_ms, len(successes), ended, failure, run_now)


def _round_up_chart_scale(longest_ms: int) -> int:
    """Round a duration up to an even number of hours, minutes or seconds, so that the middle of the scale is also a round number."""
    unit_ms = next((unit_ms for unit_ms in (3_600_000, 60_000) if longest_ms > 2 * unit_ms), 1000)
    return 2 * unit_ms * math.ceil(longest_ms / (2 * unit_ms))


def _stable_run_request_id(status: Status, time: str) -> str:
    """Return an id that changes only with a deployment or with the next run for this time.

    A double click, a reload and a colleague's click on the same button then send one request, which the leader runs once.
    """
    previous = next((run.driver_id for run in status.runs if run.scheduled_time == time), "")
    return f"web {status.deployed_ms} {time} {previous}"


def _build_chart_bars(rows: Sequence[RunRow], scale_ms: int) -> list[Bar]:
    ordered = sorted(rows, key=lambda row: scheduled_time_ms(row.run), reverse=True)
    step = math.ceil(len(ordered) / AXIS_LABELS)
    shows_clock = len({row.run.scheduled_time[11:16] for row in ordered}) > 1
    bars = []
    for position, row in enumerate(ordered):
        moment = datetime.fromisoformat(row.run.scheduled_time)
        label = (f"{moment:%b} {moment.day}", f"{moment:%H:%M}") if shows_clock else (f"{moment:%b} {moment.day}",)
        percent = 100.0 if row.run.state == MISSED else max(MIN_BAR_PERCENT, ui_format.clamped_percent(row.duration_ms or 0, scale_ms))
        bars.append(Bar(row, percent, label if position % step == 0 else ()))
    return bars
