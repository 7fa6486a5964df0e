"""The `sparkd` command. Subcommands are imported on demand, so that a daemon starts within a second.

Exit codes: 0 success, 1 failure, 2 usage or configuration error. Errors print no traceback unless SPARKD_DEBUG=1 is set.
"""

from __future__ import annotations

import importlib
import io
import os
import sys
from collections.abc import Sequence

#: Heading in the help -> subcommand name -> (module in commands/, function, one-line summary).
GROUPS: dict[str, dict[str, tuple[str, str, str]]] = {
    "jobs": {
        "submit": ("submit.command", "run", "submit a command, a jar or a Python program to the cluster"),
        "list": ("manage", "run_list_command", "list jobs, schedules, drivers, applications or workers"),
        "status": ("manage", "run_status_command", "show the status of a driver"),
        "logs": ("logs", "run", "print the output of a driver or an executor"),
        "explain": ("manage", "run_explain_command", "explain the state of a driver, worker or application"),
        "fetch": ("fetch", "run", "copy a job's result files from its worker"),
        "kill": ("manage", "run_kill_command", "kill drivers and applications"),
        "schedule": ("schedule_management", "run", "show, pause, resume, delete, run or backfill a schedule"),
    },
    "cluster": {
        "check": ("check", "run", "check the cluster's health, and print each problem with its fix"),
        "state": ("state", "run", "show the status of each master and a cluster summary"),
        "drain": ("drain", "run", "drain this host's worker for maintenance, or return it to service"),
        "config": ("configuration", "run", "show each setting with its value, source and support status"),
    },
    "access": {
        "token": ("token", "run", "create a bearer token for the REST API and the web UI"),
        "revoke": ("revoke", "run", "revoke a token, or all tokens of a subject"),
        "proxy": ("proxy", "run", "run a local proxy that forwards REST requests to the leader and adds the token"),
    },
    "daemons": {
        "up": ("up", "run", "run a local test cluster in this terminal"),
        "demo": ("demo", "run", "demonstrate a failover on a local cluster"),
        "master": ("daemons", "run_master_command", "run a master"),
        "worker": ("daemons", "run_worker_command", "run a worker: sparkd worker spark://h1:7077,h2:7077"),
        "fence": ("daemons", "run_fence_command", "remove a dead master's latch from ZooKeeper (run by the service manager)"),
    },
    "backup and repair": {
        "records": ("records", "run", "back up or restore the state store"),
        "epoch": ("epoch", "run", "show the cluster id and epoch, or carry them over to another recovery mode"),
        "forget-master": ("master_state", "forget_master", "stop this host's master from waiting for a removed master"),
        "retire-store-secret": ("store_secret", "run", "switch the state store's ACLs from an old ZooKeeper secret to the current one"),
        "reset-master": ("master_state", "reset_master", "delete a cluster from ZooKeeper and from this host's master"),
        "reset-worker": ("reset", "reset_worker", "reset a worker so that it can join another cluster"),
    },
}
COMMANDS = {name: command for group in GROUPS.values() for name, command in group.items()}
HELP = ("-h", "--help", "help")


def format_usage() -> str:
    """Return the grouped list of subcommands."""
    width = max(map(len, COMMANDS))
    lines = ["usage: sparkd COMMAND ...", "", "Run and inspect jobs on a Spark standalone cluster, and operate the cluster."]
    for heading, commands in GROUPS.items():
        lines += ["", f"{heading}:"]
        lines += [f"  {name.ljust(width)}  {about}" for name, (_, _, about) in commands.items()]
    return "\n".join([*lines, "", "Run `sparkd help COMMAND` or `sparkd COMMAND --help` for details."])


def _unknown_command_message(name: str) -> str:
    """Return the error message for a name that is not a subcommand."""
    from .util.typos import closest_name

    if name.startswith("-"):
        closest = closest_name(name, ("--help", "--version"))
        advice = "put options after the command (see sparkd --help)"
    else:
        closest = f"list {name}" if name in ("jobs", "schedules") else closest_name(name, (*COMMANDS, "help", "--version"))
        advice = f"available commands: {', '.join(COMMANDS)}"
    if closest:
        advice = f"did you mean `sparkd {closest}`?"
    return f"sparkd: unknown command {name!r}; {advice}"


def _reject_undecodable_arguments(argv: Sequence[str]) -> None:
    """Raise UsageError for an argument that is not text, because requests and records are JSON."""
    from .shared.text_files import has_undecodable_bytes

    for index, argument in enumerate(argv):
        if has_undecodable_bytes(argument):
            from .commands.common import UsageError

            encoding = sys.getfilesystemencoding().upper()
            remedy = "convert it to UTF-8, for example with iconv" if encoding == "UTF-8" else "use a UTF-8 locale, such as LC_ALL=C.UTF-8"
            raise UsageError(f"argument {index + 1} ({_describe_argument(argv, index)}) is not valid {encoding}; {remedy}")


def _describe_argument(argv: Sequence[str], index: int) -> str:
    """Return the start of an argument in ASCII. The value in NAME=VALUE is omitted, because it may be a secret."""
    from .shared.secret_keys import redact_arguments

    name, equals, _ = redact_arguments(argv)[index].partition("=")
    start = repr(os.fsencode(name[:80]))[2:-1]
    return f"{start}=..." if equals else start


def _print_help(topic: str) -> int:
    """Print the help of the subcommand `topic`, or else the list of subcommands."""
    if topic in COMMANDS:
        return run([topic, "--help"])
    print(format_usage(), flush=True)
    if topic and topic not in HELP:
        print(_unknown_command_message(topic), file=sys.stderr)
    return 0


def run(argv: Sequence[str]) -> int:
    """Run a subcommand and return its exit code. Each error is printed as one line on stderr."""
    if not argv:
        print(format_usage(), file=sys.stderr)
        return 2
    if argv[0] in HELP:
        return _print_help(argv[1] if len(argv) > 1 else "")
    if argv[0] in ("--version", "-V"):
        from . import __version__

        print(f"sparkd {__version__}")
        return 0
    name = argv[0]
    if name not in COMMANDS:
        print(_unknown_command_message(name), file=sys.stderr)
        return 2
    if sys.platform == "win32":
        print("sparkd: on Windows, sparkd needs WSL. Run `wsl --install`, and install sparkd in the Linux shell.", file=sys.stderr)
        return 2
    module, function, _ = COMMANDS[name]
    try:
        _reject_undecodable_arguments(argv)
        loaded = importlib.import_module(f"sparkd.commands.{module}")
        return int(getattr(loaded, function)(list(argv[1:])))
    except KeyboardInterrupt:
        return 130
    except BrokenPipeError:
        _discard_stdout()
        return 1
    except Exception as error:
        if os.environ.get("SPARKD_DEBUG"):
            raise
        code, lines = _describe_error(error)
        for line in lines:
            print(f"sparkd {name}: {line}", file=sys.stderr)
        return code


def _describe_error(error: Exception) -> tuple[int, list[str]]:
    """Return the exit code and message lines for an error. The exception classes are imported here to keep successful runs fast."""
    from .client.rest import ClientError
    from .commands.common import Failure, UsageError
    from .config.files import FileProblem
    from .config.sources import ConfigError

    if isinstance(error, ConfigError):
        return 2, list(error.problems)
    if isinstance(error, (UsageError, FileProblem)):
        return 2, [str(error)]
    if isinstance(error, (Failure, ClientError)):
        return 1, [str(error)]
    if isinstance(error, OSError):
        return 1, [f"{error.filename + ': ' if isinstance(error.filename, str) else ''}{error.strerror or error}"]
    from .coordination.api import CoordinationError, Misconfigured

    if isinstance(error, CoordinationError):
        return 2 if isinstance(error, Misconfigured) else 1, [str(error)]
    return 1, [f"{type(error).__name__}: {error} (set SPARKD_DEBUG=1 for a traceback)"]


def _discard_stdout() -> None:
    """Redirect stdout to /dev/null, so that the flush at exit does not fail on the closed pipe."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def entry() -> None:
    """Run the command line and exit with its exit code."""
    if isinstance(sys.stdout, io.TextIOWrapper) and sys.stdout.encoding != "utf-8":
        sys.stdout.reconfigure(errors="backslashreplace")  # Names and values can have characters that the locale lacks.
    sys.exit(run(sys.argv[1:]))


if __name__ == "__main__":
    entry()
