"""View models for the overview's table of schedules, and for a schedule's page with its chart."""

from __future__ import annotations

import contextlib
import math
import statistics
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime
from itertools import islice

from ...core.cluster import Cluster
from ...core.schedule_records import Schedule, Span
from ...core.states import DriverState
from ...core.submitter import parse_submitter_name
from ...schedules import backfills, cron, ledger
from ...schedules.ledger import MISSED
from ...schedules.notifications import MISSED_CAUSE
from ...schedules.status import Run, Status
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
#: The pages count this many times, because counting a year of minutes would block the leader.
COUNTED_TIMES = 100


def scheduled_time_ms(run: Run) -> int:
    """Return a run's scheduled time in Unix ms."""
    return int(1000 * datetime.fromisoformat(run.scheduled_time).timestamp())


def latest_run(status: Status) -> Run | None:
    """Return the newest run for the latest scheduled time. A success for another time does not hide a current failure."""
    latest = max(status.runs, key=lambda run: datetime.fromisoformat(run.scheduled_time), default=None)
    if latest is not None and latest.state == DriverState.FINISHED and status.current_failure:
        return status.current_failure
    return latest


def describe_time_count(schedule: Schedule, runs: Iterable[Run]) -> str:
    """Return the number of times in some runs and ranges, such as "1" or "more than 100"."""
    count = 0
    for run in runs:
        count += 1 if run.first_missed_time is None else _count_times_in_range(schedule, run.first_missed_time, run.scheduled_time)
        if count > COUNTED_TIMES:
            return f"more than {COUNTED_TIMES}"
    return str(count)


def _count_times_in_range(schedule: Schedule, first_time: str, last_time: str) -> int:
    first_s, last_s = (int(datetime.fromisoformat(time).timestamp()) for time in (first_time, last_time))
    with contextlib.suppress(cron.CronError):
        return len(list(islice(ledger.iterate_times(schedule, Span(first_s, last_s, "")), COUNTED_TIMES + 1)))
    return 2  # The schedule is blocked, and only the ends of the range are known.


def matches_search_and_filters(cluster: Cluster, status: Status, wanted: str, filters: Filters) -> bool:
    """Return whether a schedule matches the search and the filters. Its state and its queue include those of its latest run."""
    run = latest_run(status)
    driver = cluster.find_driver(run.driver_id) if run else None
    users = (status.owner, parse_submitter_name(status.submitted_by))
    states = (status.state, run.state if run else "")
    queue = views.queue_name(cluster, driver) if driver else ""
    return (
        search.contains_all_words(filters.name, status.name)
        and (not filters.user or search.contains_name(filters.user, users))
        and filters.state in ("", *states)
        and filters.in_queue in ("", queue)
        and search.contains_all_words(wanted, "\n".join((status.name, *users, *states, queue)))
    )


def find_run_failure_cause(cluster: Cluster, run: Run, causes: FailureCauses | None) -> Cause:
    """Return why a run did not succeed. Without `causes`, the result has no exception."""
    if run.state == MISSED:
        return Cause(MISSED_CAUSE)
    if run.state == ledger.UNKNOWN and not run.driver_id:
        return Cause("A run may have started without a record, for example before a restore. Check the output before you repeat it.")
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
    """The fields of a form that starts the run of one time, or the failed runs of a range FIRST..LAST."""

    time: str
    request_id: str
    has_succeeded: bool = False


@dataclass(frozen=True, slots=True)
class RunRow:
    """A run on its schedule's page. An active run's duration is the time since its submission.

    resolution: "repaired" or "dismissed" if the run did not succeed, but its time needs no attention.
    """

    run: Run
    has_page: bool
    active: bool
    duration_ms: int | None
    cause: Cause | None
    resolution: str


@dataclass(frozen=True, slots=True)
class FailureRow:
    """A time or a range that needs attention. `period` is the value of --for, and `repeat` is None if no run can be requested now."""

    run: Run
    has_page: bool
    cause: Cause
    period: str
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

    scale_ms: the duration at the top of the chart. succeeded, ended: the numbers of times, so that a repaired time counts once.
    failures: newest first. run_now: None while the newest occurrence already has an active or a queued run.
    """

    rows: Sequence[RunRow]
    bars: Sequence[Bar]
    scale_ms: int
    median_ms: int | None
    succeeded: int
    ended: str
    failures: Sequence[FailureRow]
    failure_count: str
    run_now: RunForm | None


def build_run_history(cluster: Cluster, status: Status, causes: FailureCauses, now_ms: int) -> History:
    """Return the runs, the failures, the chart and the forms of a schedule's page."""
    schedule = cluster.schedules[status.name]
    fetched = [run.driver_id for run in status.runs if run.state == DriverState.FAILED][:FETCHED_CAUSES]

    def find_cause(run: Run) -> Cause:
        return find_run_failure_cause(cluster, run, causes if run.driver_id in fetched else None)

    newest_ended = {run.scheduled_time: run for run in reversed(status.runs) if run.driver_id not in cluster.drivers}
    rows = []
    for run in status.runs:
        active = cluster.drivers.get(run.driver_id)
        has_failed = active is None and run.state != DriverState.FINISHED
        rows.append(
            RunRow(
                run,
                has_page=cluster.find_driver(run.driver_id) is not None,
                active=active is not None,
                duration_ms=max(0, now_ms - active.submitted_ms) if active else run.duration_ms,
                cause=find_cause(run) if has_failed else None,
                resolution=_describe_resolution(schedule, run, newest_ended[run.scheduled_time]) if has_failed else "",
            )
        )
    failures = [
        FailureRow(
            run,
            has_page=cluster.find_driver(run.driver_id) is not None,
            cause=find_cause(run),
            period=_format_period(run),
            repeat=_build_repeat_form(schedule, status, run),
        )
        for run in reversed(status.failures)
    ]
    scale_ms = _round_up_chart_scale(max((row.duration_ms or 0 for row in rows), default=0))
    durations = [run.duration_ms for run in status.runs if run.state == DriverState.FINISHED and run.duration_ms is not None]
    return History(
        rows,
        _build_chart_bars(rows, scale_ms),
        scale_ms,
        median_ms=int(statistics.median(durations)) if durations else None,
        succeeded=sum(run.state == DriverState.FINISHED for run in newest_ended.values()),
        ended=describe_time_count(schedule, newest_ended.values()),
        failures=failures,
        failure_count=describe_time_count(schedule, status.failures),
        run_now=_build_run_now_form(cluster, status, now_ms),
    )


def _describe_resolution(schedule: Schedule, failed: Run, newest: Run) -> str:
    """Return why a failed run needs no attention, or "". `newest` is the newest ended run of the same time."""
    state = ledger.find_state(schedule, scheduled_time_ms(failed) // 1000)
    if ledger.FINISHED in (newest.state, state):
        return "repaired"
    return "dismissed" if state == ledger.DISMISSED else ""


def _format_period(failure: Run) -> str:
    return f"{failure.first_missed_time}..{failure.scheduled_time}" if failure.first_missed_time else failure.scheduled_time


def find_repeat_form(schedule: Schedule, status: Status, driver_id: str) -> RunForm | None:
    """Return the form that repeats a driver's run, or None if that run's time needs no repair."""
    return next((_build_repeat_form(schedule, status, run) for run in status.failures if run.driver_id == driver_id), None)


def _build_repeat_form(schedule: Schedule, status: Status, failure: Run) -> RunForm | None:
    if status.state == "BLOCKED" or failure.being_repeated:
        return None
    period = _format_period(failure)
    return RunForm(period, _stable_run_request_id(schedule, status, period))


def _build_run_now_form(cluster: Cluster, status: Status, now_ms: int) -> RunForm | None:
    if status.reason or status.due_time:  # The schedule is blocked, or waits for the start of a run.
        return None
    schedule = cluster.schedules[status.name]
    (newest_s,) = backfills.select_run_times(schedule, backfills.Request(id=""), now_ms // 1000)
    time = cron.format_time(schedule.time_zone, newest_s)
    runs = [run for run in status.runs if run.scheduled_time == time]
    if any(run.driver_id in cluster.drivers for run in runs) or any(newest_s in backfill.times_s for backfill in schedule.backfills):
        return None
    has_succeeded = bool(runs) and runs[0].state == DriverState.FINISHED
    return RunForm(time, _stable_run_request_id(schedule, status, time), has_succeeded)


def _round_up_chart_scale(longest_ms: int) -> int:
    """Round a duration up to an even number of hours, minutes or seconds, so that the middle of the scale is also a round number."""
    unit_ms = next((unit_ms for unit_ms in (3_600_000, 60_000) if longest_ms > 2 * unit_ms), 1000)
    return 2 * unit_ms * math.ceil(longest_ms / (2 * unit_ms))


def _stable_run_request_id(schedule: Schedule, status: Status, period: str) -> str:
    """Return an id that changes only with a deployment, with an accepted request, or with the next run for this time.

    A double click, a reload and a colleague's click on the same button then send one request, which the leader runs once.
    """
    last_request = schedule.requests[-1].id if schedule.requests else ""
    last_driver = next((run.driver_id for run in status.runs if run.scheduled_time == period), "")
    return f"web {status.deployed_ms} {period} {last_request} {last_driver}"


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
