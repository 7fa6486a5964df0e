"""`sparkd submit --schedule`: validate the options, and create or update the schedule.

The functions import the package `schedules` themselves, so that an ordinary submission starts faster.
"""

from __future__ import annotations

import time
from collections.abc import Mapping

from ...client.uploads import Uploads
from ...core.schedules import name_problem
from ...core.values import DriverDescription
from ..common import UsageError, create_client, plain, print_json, report
from ..schedule import describe_past_occurrences
from .description import warn
from .options import SubmitOptions

NO_DISCONNECT_TIMEOUT = (
    "If the host of a run dies, that run is not repeated. To repeat it on another host, submit the schedule with --disconnect-timeout 2m."
)


def _expression_and_zone(options: SubmitOptions) -> tuple[str, str]:
    from ...schedules import cron

    return cron.normalize(options.schedule or ""), cron.DEFAULT_ZONE if options.time_zone is None else options.time_zone


def validate(options: SubmitOptions) -> None:
    """Raise UsageError for an invalid schedule, before anything is built or uploaded."""
    from ...schedules import cron, notifications, rules

    try:
        cron.validate(*_expression_and_zone(options), int(time.time()))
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
    if options.notify is not None and name_problem(options.notify):
        raise UsageError(notifications.INVALID_NAME)
    description = DriverDescription(
        options.kind, arguments=tuple(options.arguments), supervise=options.supervise, outputs=tuple(options.output), **options.job_fields
    )
    if why := name_problem(options.name) or rules.submission_problem(description):
        raise UsageError(why)
    if description.disconnect_timeout_s is not None and not description.repeatable:
        raise UsageError("--disconnect-timeout must be shorter than --timeout, or a lost run could never be repeated; for example, pass 2m")


def show_dry_run(options: SubmitOptions) -> None:
    """Print the times of the next runs."""
    from ...schedules import cron
    from ...schedules.status import NEXT_TIMES

    expression, zone = _expression_and_zone(options)
    times = [cron.local_time(zone, unix_s).isoformat() for unix_s in cron.next_times(expression, zone, int(time.time()), NEXT_TIMES)]
    report(f"sparkd submit: The schedule {options.name} would run at {', '.join(times)}.")


def submit(options: SubmitOptions, description: Mapping[str, object], uploads: Uploads | None) -> int:
    """Create or update the schedule, and print the times of its next runs."""
    expression, zone = _expression_and_zone(options)
    row = create_client(options.connection).put_schedule(options.name, expression, description, zone, uploads, notify=options.notify or "")
    if row["warning"]:
        warn(row["warning"])
    if "disconnect_timeout_s" not in options.job_fields:
        warn(NO_DISCONNECT_TIMEOUT)
    if options.json:
        print_json(row)
        return 0
    print(f"The schedule {options.name} was {'created' if row['created'] else 'updated'}.")
    if row["state"] == "PAUSED":
        print(f"It stays paused. To resume it, run: sparkd schedule resume {options.name}")
    else:
        print("\n  ".join([f"Next runs ({zone}):", *map(plain, row["next_times"])]))
    for line in describe_past_occurrences(row):
        print(plain(line))
    return 0
