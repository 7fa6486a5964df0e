"""`sparkd submit --schedule`: validate the options, and create or update the schedule.

The functions import the package `schedules` themselves, so that an ordinary submission starts faster.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ...client.rest import ClientError, Refused
from ...client.uploads import Uploads
from ...core.schedule_records import COMMIT_VARIABLE, validate_schedule_name
from ...core.values import DriverDescription
from ..common import UsageError, create_client, print_json, print_stderr_if_open, replace_control_characters
from .description import warn
from .options import SubmitOptions

NO_DISCONNECT_TIMEOUT = (
    "If the host of a run dies, that run is not repeated. To repeat it on another host, submit the schedule with --disconnect-timeout 2m."
)


def _cron_expression_and_zone(options: SubmitOptions) -> tuple[str, str]:
    from ...schedules import cron

    zone = cron.DEFAULT_ZONE if options.time_zone is None else cron.normalize_time_zone_name(options.time_zone)
    return cron.normalize_expression(options.schedule or ""), zone


def validate_schedule_options(options: SubmitOptions) -> None:
    """Raise UsageError for an invalid schedule, before anything is built or uploaded."""
    from ...schedules import cron, notifications, rules

    try:
        cron.validate_expression(*_cron_expression_and_zone(options), int(time.time()))
    except cron.CronError as error:
        raise UsageError(str(error)) from None
    for flag, value in (("--follow", options.follow), ("--wait", options.wait), ("--request-id", options.request_id)):
        if value:
            raise UsageError(
                f"{flag} cannot be used with --schedule, which starts no run now; "
                f"to test the schedule afterwards, run `sparkd schedule run {options.name or 'NAME'} --follow`"
            )
    if not options.name:
        raise UsageError("--schedule requires --name, which identifies the schedule in later submissions; for example, pass --name nightly")
    if options.notify is not None and validate_schedule_name(options.notify):
        raise UsageError(notifications.INVALID_NAME)
    description = DriverDescription(
        options.driver_kind,
        arguments=tuple(options.arguments),
        supervise=options.supervise,
        outputs=tuple(options.output),
        **options.job_fields,
    )
    if why := validate_schedule_name(options.name) or rules.scheduled_submission_error(description):
        raise UsageError(why)
    if description.disconnect_timeout_s is not None and not description.reruns_after_disconnect_timeout:
        raise UsageError("--disconnect-timeout must be shorter than --timeout, or a lost run could never be repeated; for example, pass 2m")


def show_dry_run(options: SubmitOptions, description: Mapping[str, Any], uploads: Uploads | None) -> int:
    """Print the times of the next runs, and what the deployment would change."""
    from ...schedules import cron
    from ...schedules.status import NEXT_TIMES
    from ..schedule_text import describe_changes, prefix_with_weekday

    expression, zone = _cron_expression_and_zone(options)
    times = [
        cron.to_local_time(zone, unix_s).isoformat() for unix_s in cron.next_occurrences(expression, zone, int(time.time()), NEXT_TIMES)
    ]
    print_stderr_if_open(f"sparkd submit: The schedule {options.name} would run on {', '.join(map(prefix_with_weekday, times))}.")
    try:
        row = _send_schedule(options, description, uploads)
    except Refused as error:
        raise ClientError(f"The leader would reject the schedule: {error}") from None
    except ClientError as error:
        print_stderr_if_open(f"sparkd submit: warning: The schedule was not compared with the stored one: {error}")
        return 0
    print_stderr_if_open(f"sparkd submit: The schedule {options.name} would be {'created' if row['created'] else 'updated'}.")
    for line in describe_changes(row):
        print_stderr_if_open(line)
    return 0


def _send_schedule(options: SubmitOptions, description: Mapping[str, Any], uploads: Uploads | None) -> dict[str, Any]:
    """Send the schedule with its project's commit, and return the leader's response. Raises ClientError."""
    from ...client.projects.git import describe_head_commit

    if options.directory_to_upload and (commit := describe_head_commit(Path(options.directory_to_upload))):
        description = {**description, "environment": {COMMIT_VARIABLE: commit, **description["environment"]}}
    expression, zone = _cron_expression_and_zone(options)
    client = create_client(options.connection)
    return client.put_schedule(options.name, expression, description, zone, uploads, dry_run=options.dry_run, notify=options.notify or "")


def deploy_schedule(options: SubmitOptions, description: Mapping[str, Any], uploads: Uploads | None) -> int:
    """Create or update the schedule, and print its changes and the times of its next runs."""
    from ..schedule_text import describe_changes, describe_omitted_or_due_run

    row = _send_schedule(options, description, uploads)
    if row["warning"]:
        warn(row["warning"])
    if "disconnect_timeout_s" not in options.job_fields:
        warn(NO_DISCONNECT_TIMEOUT)
    if options.json:
        print_json(row)
        return 0
    print(f"The schedule {options.name} was {'created' if row['created'] else 'updated'}.")
    for line in (*describe_changes(row), *_describe_next_runs(row), *describe_omitted_or_due_run(row)):
        print(replace_control_characters(line))
    return 0


def _describe_next_runs(row: Mapping[str, Any]) -> list[str]:
    from ..schedule_text import prefix_with_weekday

    if row["state"] == "PAUSED":
        return [f"It stays paused. To resume it, run: sparkd schedule resume {row['name']}"]
    if row["state"] == "BLOCKED":
        return [f"It stays blocked, because {row['reason']}; {row['problems'][0]['fix']}."]
    return [f"Next runs ({row['time_zone']}):", *(f"  {prefix_with_weekday(next_time)}" for next_time in row["next_times"])]
