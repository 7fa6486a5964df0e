"""`sparkd logs`: print the stdout and stderr of a driver or an executor."""

from __future__ import annotations

import sys

from .common import (
    Failure,
    UsageError,
    add_connection_options,
    create_client,
    create_command_parser,
    integer_argument_type,
    print_stderr,
    replace_control_characters,
)

EPILOG = """examples:
  sparkd logs driver-20260101120000-0007
  sparkd logs --stderr --tail 50 driver-20260101120000-0007
  sparkd logs -f app-20260101120003-0004/0

The process's stdout goes to stdout, and its stderr goes to stderr. With --stdout or --stderr, that stream alone goes to stdout.
The command reads through the leader and continues after a failover. Interrupting it does not affect the process."""


def write_output(stream: str, data: bytes) -> None:
    """Write bytes unchanged to this process's stdout or stderr. Raises OSError."""
    target = (sys.stdout if stream == "stdout" else sys.stderr).buffer
    view = memoryview(data)
    while view:  # With PYTHONUNBUFFERED, a signal can cause a partial write.
        view = view[target.write(view) or 0 :]
    target.flush()


def run(argv: list[str]) -> int:
    """Print or follow a log."""
    options = create_command_parser("logs", "Print the output of a driver or an executor.", EPILOG)
    options.add_argument("id", metavar="ID", help="driver id, or APPLICATION/EXECUTOR")
    options.add_argument("-f", "--follow", action="store_true", help="keep printing new output until the process terminates")
    only = options.add_mutually_exclusive_group()
    for name in ("stdout", "stderr"):
        only.add_argument(f"--{name}", dest="stream", action="store_const", const=name, help=f"print only {name}")
    options.add_argument(
        "--tail", type=integer_argument_type(0), metavar="N", help="start with the last N lines of each stream (default: all lines)"
    )
    options.add_argument(
        "--attempt", type=integer_argument_type(1), metavar="N", help="attempt number of a relaunched driver (default: the last)"
    )
    add_connection_options(options, json_output=False, waits_for_driver=True)
    args = options.parse_args(argv)
    from ..client import logs

    process = logs.Process.parse_process_id(args.id, args.attempt)
    if args.attempt and process.executor is not None:
        raise UsageError(f"--attempt applies only to drivers, but {args.id} is an executor")
    reader = logs.Reader(
        create_client(args),
        process,
        lambda stream, data: write_output("stdout" if args.stream else stream, data),
        lambda text: print_stderr(f"sparkd logs: {replace_control_characters(text)}"),
        (args.stream,) if args.stream else logs.STREAMS,
        args.tail,
    )
    first = reader.pin_driver_attempt()
    if first.unavailable and not args.follow:
        raise Failure(replace_control_characters(first.message))
    if args.follow:
        reader.client.disable_leader_timeout()
        reader.follow_output()
    else:
        reader.copy_existing_output()
    if reader.problem:
        raise Failure(replace_control_characters(reader.problem))
    return 0
