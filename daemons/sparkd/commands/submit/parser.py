"""Declares the options of `sparkd submit`, and parses a command line into SubmitOptions."""

from __future__ import annotations

import argparse
import shlex
from collections.abc import Iterable, Sequence
from typing import Any

from ...config.values import parse_memory_mb
from ...core import job_options
from ...core.scheduling.queues import QUEUE_PROPERTY
from .. import common
from ..common import ConnectionOptions, UsageError, integer_argument_type, parse_duration_s
from .options import EXECUTOR_OPTIONS, FILE_OPTIONS, PROPERTY_OPTIONS, TEXT_OPTIONS, PropertyOption, SubmitOptions

USAGE = """sparkd submit [OPTIONS] --py FILE [-- ARGS]
       sparkd submit [OPTIONS] --project DIR -m MODULE [-- ARGS]
       sparkd submit [OPTIONS] --jar JAR --class CLASS [-- ARGS]
       sparkd submit [OPTIONS] -- COMMAND [ARGS]"""
EPILOG = """examples:
  sparkd submit --follow --project . -m shop.daily -- --day 2026-01-01
  sparkd submit --follow --project . --env-file .env -- shop-etl --day 2026-01-01
  sparkd submit --follow --working-dir . --requirements requirements.txt --py main.py -- --config config.json
  sparkd submit --follow --working-dir . --output out --cores 4 --memory 4g --py main.py
  sparkd submit --follow --upload --jar target/app.jar --class org.example.Main
  sparkd submit --follow --working-dir . --total-executor-cores 4 -- spark-sql -f daily.sql
  sparkd submit -- /usr/bin/env sh -c 'echo hello; sleep 5'
  sparkd submit --supervise --exclusive orders --replace --grace-period 60s --working-dir . --py stream.py
  sparkd submit --follow --exclusive nightly --retries 2 --timeout 3h --working-dir . --py load.py
  sparkd submit --schedule "0 2 * * *" --name nightly --timeout 3h --disconnect-timeout 2m --project . -m etl -- '{scheduled_date}'
  sparkd submit --supervise --cores 2 --memory 2g --py /srv/jobs/count.py -- --year 2024
  sparkd submit --executor-memory 4g --total-executor-cores 16 --py /srv/jobs/count.py
  sparkd submit --wait --jar https://files.example.org/app.jar --class org.example.Main -- in out
  sparkd submit --follow --queue etl --py /srv/jobs/load.py --py-files /srv/jobs/lib.zip

Only the driver id is printed on stdout. With --follow, stdout has only the driver's output, and the id is printed on stderr.
Without --project, --working-dir or --upload, every worker needs access to the job's files: use a shared directory or a URL.
The command retries after a lost connection or a failover. Repeating a --request-id does not create a second driver.

--jar, --py and --project apply this host's Spark configuration as spark-submit does. Precedence, highest first: flags, --conf,
spark-defaults.conf (or --properties-file), then SPARK_DRIVER_MEMORY, SPARK_EXECUTOR_MEMORY and SPARK_EXECUTOR_CORES,
and last the cluster's defaults. --dry-run shows the result. If a COMMAND runs spark-sql or another of Spark's commands,
the job's flags, --conf and --properties-file override the worker's spark-defaults.conf.

With --supervise, two attempts can run at the same time. If the leader marks an unreachable worker as DEAD, the
next attempt starts on another worker, and the old attempt runs until its worker reconnects. The job must tolerate this."""


def parse_command_line(argv: list[str]) -> SubmitOptions:
    """Parse a command line, without validating the combination of its options. Raises UsageError."""
    separator = argv.index("--") if "--" in argv else len(argv)
    parser = create_parser()
    namespace, unknown = parser.parse_known_args(argv[:separator])
    options = _to_options(namespace, argv[separator + 1 :])
    if unknown and options.schedule is not None and not unknown[0].startswith("-") and len(options.schedule.split()) == 1:
        raise UsageError('put the expression of --schedule in quotes, as in --schedule "0 2 * * *", and the program\'s arguments after --')
    if unknown and not options.arguments and not unknown[0].startswith("-"):
        raise UsageError(_explain_misplaced_arguments(options, unknown))
    if unknown:
        raise UsageError(
            f"unrecognized arguments: {' '.join(unknown)} (see sparkd submit --help); {_unknown_option_advice(parser, unknown)}"
        )
    return options


def _to_options(namespace: argparse.Namespace, arguments: Sequence[str]) -> SubmitOptions:
    """Group the connection, job and property options. Every other option becomes the field with its name."""
    values = dict(vars(namespace))
    connection = {name: values.pop(name) for name in ConnectionOptions._fields}
    job_fields = {name: values.pop(name) for name in job_options.TYPES}
    properties = {option: values.pop(option.key) for option in PROPERTY_OPTIONS}
    return SubmitOptions(
        arguments=arguments,
        connection=ConnectionOptions(**connection),
        job_fields={name: value for name, value in job_fields.items() if value is not None},
        property_options={option: str(value) for option, value in properties.items() if value is not None},
        **values,
    )


def _explain_misplaced_arguments(options: SubmitOptions, words: Sequence[str]) -> str:
    """Return the error message for arguments that belong after --."""
    if options.jar or options.py or options.module:
        return f"{words[0]}: put the program's arguments after --, as in: sparkd submit ... -- {shlex.join(words)}"
    rest = f" -- {shlex.join(words[1:])}" if words[1:] else ""
    for suffix, option, more in ((".py", "--py", ""), (".jar", "--jar", " --class CLASS")):
        if words[0].endswith(suffix):
            return f"{words[0]}: pass the program with {option}, as in: sparkd submit {option} {shlex.quote(words[0])}{more}{rest}"
    return f"{words[0]}: put the command after --, as in: sparkd submit ... -- {shlex.join(words)}"


def _unknown_option_advice(parser: common.Parser, words: Sequence[str]) -> str:
    """Return the fix for unknown options."""
    if any(word.partition("=")[0] == "--num-executors" for word in words):
        return (
            "instead of --num-executors, use --total-executor-cores. "
            "For example, --executor-cores 2 --total-executor-cores 6 allows 3 executors"
        )
    advice = "put the program's arguments after --"
    suggestion = parser.suggest_option_correction(words)
    return f"{suggestion} Otherwise, {advice}" if suggestion else advice


def create_parser() -> common.Parser:
    """Return the parser. The order of these calls is the order in --help."""
    parser = common.create_command_parser(
        "submit", "Submit a command, a jar or a Python program to run as a driver on the cluster.", EPILOG
    )
    parser.usage = USAGE
    _add_program_options(parser)
    _add_submission_options(parser)
    _add_resource_options(parser)
    _add_project_options(parser)
    _add_upload_options(parser)
    _add_property_options(parser.add_argument_group("files and libraries"), (*FILE_OPTIONS, *TEXT_OPTIONS))
    _add_runtime_options(parser)
    _add_result_options(parser)
    _add_stream_and_schedule_options(parser)
    common.add_connection_options(parser, waits_for_driver=True)
    return parser


class _Memory(argparse.Action):
    """Validates and stores a memory size. An error names the option as the user spelled it."""

    def __call__(self, _parser: object, namespace: argparse.Namespace, values: Any, option_string: str | None = None) -> None:
        try:
            parse_memory_mb(values)
        except ValueError as error:
            raise UsageError(f"{option_string} {values!r}: {error}") from None
        setattr(namespace, self.dest, values)


def _add_property_options(group: argparse._ArgumentGroup, options: Iterable[PropertyOption]) -> None:
    validations: dict[str, dict[str, Any]] = {
        "MEMORY": {"action": _Memory},
        "CORES": {"type": integer_argument_type(1)},
        "N": {"type": integer_argument_type(1)},
    }
    for option in options:
        about = f"{option.help} (default: {option.key})"
        group.add_argument(option.flag, dest=option.key, metavar=option.metavar, help=about, **validations.get(option.metavar, {}))


def _add_program_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("program")
    group.add_argument("--py", default="", metavar="FILE", help="Python program to run")
    group.add_argument("--jar", default="", help="application jar, including its dependencies other than Spark")
    group.add_argument("--class", dest="class_name", default="", metavar="CLASS", help="the application's main class (with --jar)")
    group.add_argument("--name", default="", help="display name (default: spark.app.name, or the program's file or class name)")
    about = "Python version, which all workers must have (default: selected for --project, or else the workers' default)"
    group.add_argument("--python", default="", metavar="X.Y", help=about)
    about = "Spark version, which all workers must have (default: the workers' default)"
    group.add_argument("--spark-version", default="", metavar="X.Y", help=about)
    about = "run SQL and DataFrame operators in the native engine, Apache DataFusion Comet; needs the connector comet"
    group.add_argument("--native", action="store_true", help=about)


def _add_project_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("Python projects")
    about = "upload the project in DIR with its locked dependencies, and run -m, --py, or the entry point after --; needs uv"
    group.add_argument("--project", default="", metavar="DIR", help=about)
    group.add_argument("-m", "--module", default="", help="module of the project to run, as with python -m")
    group.add_argument("--extra", action="append", default=[], metavar="NAME", help="also install this extra of the project")
    group.add_argument("--group", action="append", default=[], metavar="NAME", help="also install this dependency group")


def _add_upload_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("uploads")
    group.add_argument(
        "--working-dir",
        default="",
        metavar="DIR",
        help="upload DIR as the driver's working directory, without .git, virtual environments and the files in .gitignore or "
        ".sparkdignore; the driver and the executors can import its modules",
    )
    group.add_argument("--requirements", default="", metavar="FILE", help="build and upload these Python packages for the job; needs uv")
    group.add_argument(
        "--upload", action="store_true", help="upload the local files in --jar, --py, --py-files, --files, --archives and --jars"
    )
    group.add_argument("--single-copy", action="store_true", help="do not wait for a standby master to copy the uploaded files")


def _add_result_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("results")
    group.add_argument(
        "--output",
        action="append",
        default=[],
        metavar="PATH",
        help="fetch this file or directory of the project after the job has succeeded, instead of uploading it; Spark then runs on one "
        "host, sized by --cores and --memory; can be repeated, and needs --follow or --wait",
    )
    group.add_argument("--overwrite", action="store_true", help="replace an --output that has files; all its old files are deleted")


def _add_stream_and_schedule_options(parser: argparse.ArgumentParser) -> None:
    """Add the options that control restarts. A field of job_options.TYPES defaults to None, so that it is sent only if used."""
    add = parser.add_argument_group("streams and scheduled jobs").add_argument
    about = (
        'create or update the schedule --name, which starts the job at the times of this cron expression, such as "0 2 * * *"; '
        "needs --timeout. The arguments after -- may contain {scheduled_date}, {scheduled_time} or {scheduled_date-1:%%Y%%m%%d}"
    )
    add("--schedule", metavar="CRON", help=about)
    add("--time-zone", metavar="ZONE", help="time zone of --schedule, such as Europe/Berlin (default: UTC)")
    add("--notify", metavar="NAME", help="report the failed and missed runs of --schedule to this webhook of spark_notification_urls")
    add("--supervise", action="store_true", help="restart the driver if it fails or its worker is lost; attempts can overlap (see below)")
    about = "retry a failed driver up to N times; attempts never overlap. Unless N is 0, a drain or a worker's shutdown also repeats it"
    add("--retries", type=integer_argument_type(0, job_options.MAX_RETRIES), metavar="N", help=about)
    about = (
        "declare that the program handles its own restart. Without this option, a job is not repeated after it has begun a write "
        "that is not idempotent, such as an append"
    )
    add("--repeat-writes", action="store_true", help=about)
    about = "fail if another driver with this name may still be running. All users share the names, except with separate users"
    add("--exclusive", metavar="NAME", help=about)
    add("--replace", action="store_true", default=None, help="with --exclusive: stop that driver gracefully, and then start this one")
    add(
        "--timeout",
        dest="timeout_s",
        type=parse_duration_s,
        metavar="TIME",
        help="stop the job this long after its submission, such as 90m",
    )
    about = "time from SIGTERM to SIGKILL when the driver is stopped (default: the worker's setting, normally 10s)"
    add("--grace-period", dest="grace_s", type=parse_duration_s, metavar="TIME", help=about)
    about = (
        "kill the driver if its worker has had no leader for this long, such as 2m, and then run the job again without an overlap. "
        "This recovers from a dead host, but also interrupts the job during a longer outage of all masters "
        f"(minimum: {job_options.MIN_DISCONNECT_TIMEOUT_S:g}s)"
    )
    add("--disconnect-timeout", dest="disconnect_timeout_s", type=parse_duration_s, metavar="TIME", help=about)


def _add_resource_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("resources")
    group.add_argument("--cores", "--driver-cores", type=integer_argument_type(1), help="driver cores (default: spark.driver.cores, or 1)")
    group.add_argument("--memory", "--driver-memory", action=_Memory, help="driver memory (default: spark.driver.memory, or 1g)")
    _add_property_options(group, EXECUTOR_OPTIONS)
    group.add_argument("--queue", default="", help=f"queue of the driver and its application (default: {QUEUE_PROPERTY}, or default)")


def _add_runtime_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("environment and configuration")
    group.add_argument(
        "--env",
        action="append",
        default=[],
        metavar="K=V",
        help="set an environment variable for the driver and the executors; K alone copies the value from this shell",
    )
    about = "set the variables in FILE like --env, without showing their values on a command line"
    group.add_argument("--env-file", action="append", default=[], metavar="FILE", help=about)
    group.add_argument("--conf", action="append", default=[], metavar="K=V", help="set a Spark configuration property")
    group.add_argument("--properties-file", default="", metavar="FILE", help="read Spark properties from FILE, not spark-defaults.conf")
    group.add_argument("--load-spark-defaults", action="store_true", help="read spark-defaults.conf in addition to --properties-file")


def _add_submission_options(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("submitting and following")
    group.add_argument(
        "--follow", action="store_true", help="print the driver's output and exit with its exit code; SIGINT or SIGTERM kills the driver"
    )
    group.add_argument("--no-progress", action="store_true", help="with --follow, omit the job's link, progress, duration and peak memory")
    group.add_argument(
        "--wait", action="store_true", help="wait for the driver to terminate; exit with code 0 if it is FINISHED, or else 1"
    )
    group.add_argument(
        "--dry-run",
        action="store_true",
        help="print the job's Spark properties with their sources and a schedule's changes, and check its size; upload and submit nothing; "
        "exit with code 1 if a check predicts a rejection",
    )
    group.add_argument(
        "--request-id",
        default="",
        metavar="ID",
        help="idempotency key, unique for each run; repeating it reuses the existing driver, and fails if the program, its arguments or "
        "its uploaded files differ (default: random)",
    )
