"""`sparkd check`: print the cluster's problems with their fixes, and request a heartbeat URL if there are none."""

from __future__ import annotations

import argparse
import itertools
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

from ..check import heartbeat, rules
from ..check.queries import MasterReport, query_cluster
from ..check.schedule_problems import find_nonfatal_failure_notes, find_problems_of_schedule
from ..client.rest import Client
from ..config.named_urls import read_named_urls
from ..core.schedule_records import validate_schedule_name
from ..shared.expiry import DAY_S, WARNING_S
from ..shared.health import Problem
from .common import (
    FAILED,
    UsageError,
    add_connection_options,
    create_client,
    create_command_parser,
    parse_duration_s,
    print_json,
    print_stderr_if_open,
    replace_control_characters,
)

ABOUT = "Check the leader, standbys, ZooKeeper, workers, disks, certificates, backups, crash loops and schedules."
EPILOG = """The command prints one line for each problem, and then exits with code 1. It needs the role viewer or operator.
With --schedule, the owner of that schedule may also run the command.
List all masters in --masters, because a dead master is not detected otherwise."""
RETRY_INTERVAL_S = 1.0


def run(argv: list[str]) -> int:
    """Check the cluster or one schedule, and print the result."""
    args = _parse_arguments(argv)
    url = heartbeat.read_heartbeat_url_file(args.heartbeat_url_file) if args.heartbeat_url_file else ""
    schedule_urls = read_named_urls(args.schedule_heartbeats_file) if args.schedule_heartbeats_file else {}
    client = create_client(args)
    masters: list[MasterReport] = []
    if args.schedule:
        schedules = client.schedules()
        problems, notes = find_problems_of_schedule(args.schedule, schedules), find_nonfatal_failure_notes(args.schedule, schedules)
    else:
        problems, masters = _check_cluster(client, args.expiry_warning)
        notes = rules.describe_skipped_checks(masters)
    if url and not problems:
        problems = heartbeat.send_heartbeat(url)
    problems = list(dict.fromkeys([*problems, *_send_schedule_heartbeats(masters, schedule_urls)]))
    if args.json:
        print_json({"healthy": not problems, "problems": [problem.to_json() for problem in problems], "notes": notes})
    else:
        for note in notes:
            print_stderr_if_open(f"note: {note}")
        print("\n".join(replace_control_characters(str(problem)) for problem in problems) or "no problems found")
    return FAILED if problems else 0


def _parse_arguments(argv: list[str]) -> argparse.Namespace:
    options = create_command_parser("check", ABOUT, EPILOG)
    schedules = options.add_mutually_exclusive_group()
    about = "check only this schedule, which also fails if it is paused or late, or if its last run has failed"
    schedules.add_argument("--schedule", metavar="NAME", help=about)
    about = "also check the schedules in FILE, whose lines have the form NAME URL, and request the URL of each schedule that passes"
    schedules.add_argument("--schedule-heartbeats-file", type=Path, metavar="FILE", help=about)
    options.add_argument("--heartbeat-url-file", type=Path, metavar="FILE", help="request the URL in FILE if the check passes")
    options.add_argument(
        "--expiry-warning",
        type=parse_duration_s,
        default=WARNING_S,
        metavar="TIME",
        help=f"report certificates that expire within TIME (default: {WARNING_S // DAY_S}d)",
    )
    add_connection_options(options)
    args: argparse.Namespace = options.parse_args(argv)
    if args.schedule is not None and (why := validate_schedule_name(args.schedule)):
        raise UsageError(f"--schedule: {why}")
    return args


def _send_schedule_heartbeats(masters: Sequence[MasterReport], urls: Mapping[str, str]) -> list[Problem]:
    """Request the URL of each schedule that has no problem. Return the other schedules' problems, and the failed requests."""
    problems = {name: rules.find_schedule_problems(masters, name) for name in urls}
    failures = heartbeat.send_schedule_heartbeats({name: url for name, url in urls.items() if not problems[name]})
    return [*itertools.chain.from_iterable(problems.values()), *failures]


def _check_cluster(client: Client, expiry_warning_s: float) -> tuple[list[Problem], list[MasterReport]]:
    """Return the problems and the masters' reports. During a failover, repeat the check for up to --patience."""
    deadline_s = time.monotonic() + client.patience_s
    announced = False
    while True:
        started_s = time.time()
        masters = query_cluster(client)
        problems = rules.find_problems(masters, started_s, expiry_warning_s)
        if not problems or not rules.may_be_failing_over(masters, started_s) or time.monotonic() >= deadline_s:
            return problems, masters
        if not announced:
            print_stderr_if_open(f"waiting for a possible failover to finish: {problems[0].message}")
            announced = True
        time.sleep(RETRY_INTERVAL_S)
