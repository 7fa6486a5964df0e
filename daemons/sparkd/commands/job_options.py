"""The options of `sparkd submit` for streams and scheduled jobs."""

from __future__ import annotations

import argparse

from ..core import job_options
from ..core.values import DriverDescription
from .common import UsageError, count, seconds


def add_options(options: argparse.ArgumentParser) -> None:
    """Add the job options."""
    add = options.add_argument_group("streams and scheduled jobs").add_argument
    about = "retry a failed driver up to N times; attempts never overlap. Even with 0, a drain or a worker's shutdown runs the job again"
    add("--retries", type=count(0, job_options.MAX_RETRIES), metavar="N", help=about)
    about = "fail if another driver with this name may still be running. All users share the names, except with separate users"
    add("--exclusive", metavar="NAME", help=about)
    add("--replace", action="store_true", default=None, help="with --exclusive: stop that driver gracefully, and then start this one")
    add("--timeout", dest="timeout_s", type=seconds, metavar="TIME", help="stop the job this long after its submission, such as 90m")
    about = "time from SIGTERM to SIGKILL when the driver is stopped (default: the worker's setting, normally 10s)"
    add("--grace-period", dest="grace_s", type=seconds, metavar="TIME", help=about)
    about = (
        "kill the driver if its worker has had no leader for this long, such as 2m, and then run the job again without an overlap. "
        "This recovers from a dead host, but also interrupts the job during a longer outage of all masters "
        f"(minimum: {job_options.MIN_DISCONNECT_TIMEOUT_S:g}s)"
    )
    add("--disconnect-timeout", dest="disconnect_timeout_s", type=seconds, metavar="TIME", help=about)


def fields(args: argparse.Namespace) -> dict[str, object]:
    """Return the description's fields for the given options only, because an older master rejects these fields. Raises UsageError."""
    given = {name: value for name in job_options.TYPES if (value := getattr(args, name, None)) is not None}
    if given.get("exclusive") == "":
        raise UsageError("--exclusive is empty; pass a name")
    if why := job_options.problem(DriverDescription("command", supervise=args.supervise, **given)):
        raise UsageError(why)
    return given
