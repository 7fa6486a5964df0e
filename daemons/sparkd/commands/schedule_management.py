"""`sparkd schedule` and `sparkd list schedules`: show, pause, resume, delete and run schedules."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable
from functools import partial

from ..client.rest import Client
from . import schedule_text as text
from .common import UsageError, add_connection_options, create_client, create_command_parser, print_json, replace_control_characters

ABOUT = "Show, pause, resume, delete, run or repair a schedule. `sparkd submit --schedule` creates and updates schedules."
EPILOG = """examples:
  sparkd list schedules
  sparkd schedule show nightly
  sparkd schedule pause nightly
  sparkd schedule run nightly --for 2027-01-31 --follow
  sparkd schedule run nightly --for 2027-01-01..2027-01-31 --wait
  sparkd schedule run nightly --failed -- --stages report
  sparkd schedule cancel nightly
  sparkd schedule dismiss nightly --for 2027-01-31
  sparkd schedule test-notification nightly

`run` uses the schedule's current files, also while the schedule is paused, and appends the arguments after -- to the job's own.
The leader queues the runs that cannot start now, and starts them in order. `cancel` removes these runs from the queue.
A pause, a cancellation or a deletion does not stop an active run; use `sparkd kill` for that. `resume` starts no omitted occurrence.
A failed or missed time needs attention until a run succeeds, or until `dismiss` accepts the gap.
`test-notification` lets the leader post a test message to the URL of the schedule's --notify."""
ACTIONS = ("show", "pause", "resume", "delete", "run", "cancel", "dismiss", "test-notification")
#: The actions to which each option applies.
_OPTION_ACTIONS = {
    "for": ("run", "dismiss"),
    "failed": ("run",),
    "repeat-writes": ("run",),
    "follow": ("run",),
    "wait": ("run",),
    "request-id": ("run",),
    "request": ("cancel",),
    "rewind": ("resume",),
}


def run(argv: list[str]) -> int:
    """Apply an action to one schedule."""
    args = _parse_arguments(argv)
    if args.action == "run":
        from .schedule_runs import start_runs

        return start_runs(args)
    client = create_client(args)
    actions: dict[str, tuple[Callable[[str], text.Row], Callable[[text.Row], list[str]]]] = {
        "show": (client.schedule, text.format_schedule_details),
        "pause": (client.pause_schedule, text.describe_pause),
        "resume": (partial(client.resume_schedule, rewind=args.rewind), text.describe_resumption),
        "delete": (client.delete_schedule, text.describe_deletion),
        "cancel": (partial(client.cancel_schedule_runs, request=args.request or ""), text.describe_cancellation),
        "dismiss": (partial(client.dismiss_schedule_failures, time=getattr(args, "for") or ""), text.describe_dismissal),
        "test-notification": (client.send_test_notification, text.describe_test_notification),
    }
    request, describe = actions[args.action]
    row = request(args.name)
    if args.json:
        print_json(row)
    else:
        _print_lines(describe(row))
    return 0


def _parse_arguments(argv: list[str]) -> argparse.Namespace:
    options = create_command_parser("schedule", ABOUT, EPILOG)
    options.add_argument("action", choices=ACTIONS, help="what to do with the schedule")
    options.add_argument("name", metavar="NAME", help="name of the schedule")
    about = (
        "run, dismiss: the scheduled date or time, such as 2027-01-31 or 2027-01-31T02:00, or FIRST..LAST for each occurrence in that "
        "range (default: the newest occurrence for run, and all failures for dismiss)"
    )
    options.add_argument("--for", metavar="TIME", help=about)
    about = "run: select only the times whose newest run failed or was missed; without --for, all of them"
    options.add_argument("--failed", action="store_true", help=about)
    about = (
        "run: also repeat the times whose earlier runs may have appended rows; pass it only if the job is now idempotent or handles its "
        "own restart, or if you have removed those rows"
    )
    options.add_argument("--repeat-writes", action="store_true", help=about)
    waiting = options.add_mutually_exclusive_group()
    about = "run: print a single run's output and exit with its exit code; SIGINT or SIGTERM cancels or kills the run"
    waiting.add_argument("--follow", action="store_true", help=about)
    about = "run: print the result of each selected time, and exit with 1 unless all succeed; the runs continue if the command is stopped"
    waiting.add_argument("--wait", action="store_true", help=about)
    about = "run: idempotency key; repeating it queues no further run (default: random)"
    options.add_argument("--request-id", metavar="ID", help=about)
    options.add_argument("--request", metavar="ID", help="cancel: only the runs of this request, which `show` lists (default: all)")
    about = "resume: after a leader's clock was ahead, let the occurrences that this leader has handled run again"
    options.add_argument("--rewind", action="store_true", help=about)
    add_connection_options(options, waits_for_driver=True)
    if argv[:1] == ["list"]:
        raise UsageError("to list the schedules, run `sparkd list schedules`")
    end = argv.index("--") if "--" in argv else len(argv)
    args: argparse.Namespace = options.parse_args(argv[:end])
    args.arguments = argv[end + 1 :]
    _validate_arguments(args)
    return args


def _validate_arguments(args: argparse.Namespace) -> None:
    from ..core.schedule_records import validate_schedule_name

    if why := validate_schedule_name(args.name):
        raise UsageError(why)
    for option, actions in _OPTION_ACTIONS.items():
        value = getattr(args, option.replace("-", "_"))
        if value not in (None, False) and args.action not in actions:
            commands = " and ".join(f"`sparkd schedule {action}`" for action in actions)
            raise UsageError(f"--{option} applies only to {commands}")
        if value == "":  # An empty shell variable must not select the default.
            raise UsageError(f"--{option} is empty; pass a value, or omit the option")
    if args.arguments and args.action != "run":
        raise UsageError("the arguments after -- apply only to `sparkd schedule run`")


def print_schedules(client: Client, user: str, as_json: bool) -> None:
    """Print the schedules, or only those of one user."""
    rows = [row for row in client.schedules() if not user or text.owner_or_submitter(row) == user]
    if as_json:
        print_json(rows)
    else:
        _print_lines(text.format_schedule_table(rows))


def _print_lines(lines: Iterable[str]) -> None:
    print("\n".join(map(replace_control_characters, lines)))
