"""`sparkd submit`: submit a command, a jar or a Python program in cluster mode."""

from __future__ import annotations

import argparse
import contextlib
import glob
import os
import shlex
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ..client import submit_defaults
from ..client.submit_defaults import ClusterDefaults
from ..client.uploads import Uploads
from ..config.values import memory_mb
from ..core.scheduling.queues import QUEUE_PROPERTY
from ..shared.secret_keys import public_url
from . import dry_run, job_options, project_options
from .common import FAILED, UsageError, add_client, count, create_client, ignoring_closed_pipe, local_time, parser, print_json, report
from .results import Results, add_options

EPILOG = """examples:
  sparkd submit --follow --project . -m shop.daily -- --day 2026-01-01
  sparkd submit --follow --project . --env-file .env -- shop-etl --day 2026-01-01
  sparkd submit --follow --working-dir . --requirements requirements.txt --py main.py -- --config config.json
  sparkd submit --follow --working-dir . --output out --cores 4 --memory 4g --py main.py
  sparkd submit --follow --upload --jar target/app.jar --class org.example.Main
  sparkd submit -- /usr/bin/env sh -c 'echo hello; sleep 5'
  sparkd submit --supervise --exclusive orders --replace --grace-period 60s --working-dir . --py stream.py
  sparkd submit --follow --exclusive nightly --retries 2 --timeout 3h --working-dir . --py load.py
  sparkd submit --supervise --cores 2 --memory 2g --py /srv/jobs/count.py -- --year 2024
  sparkd submit --executor-memory 4g --total-executor-cores 16 --py /srv/jobs/count.py
  sparkd submit --wait --jar https://files.example.org/app.jar --class org.example.Main -- in out
  sparkd submit --follow --queue etl --py /srv/jobs/load.py --py-files /srv/jobs/lib.zip

Only the driver id is printed on stdout. With --follow, stdout has only the driver's output, and the id is printed on stderr.
Without --project, --working-dir or --upload, every worker needs access to the job's files: use a shared directory or a URL.
The command retries after a lost connection or a failover. Repeating a --request-id does not create a second driver.

--jar, --py and --project apply this host's Spark configuration as spark-submit does. Precedence, highest first: flags, --conf,
spark-defaults.conf (or --properties-file), then SPARK_DRIVER_MEMORY, SPARK_EXECUTOR_MEMORY and SPARK_EXECUTOR_CORES,
and last the cluster's defaults, if it has spark_inherit_defaults. --dry-run shows the result.

With --supervise, two attempts can run at the same time. If a worker is unreachable for longer than spark.worker.timeout, the
next attempt starts on another worker, and the old attempt runs until its worker reconnects. The job must tolerate this."""

#: The options that list files: (option, Spark property, help).
FILE_OPTIONS = (
    ("--py-files", "spark.submit.pyFiles", ".py, .zip or .egg files to put on the PYTHONPATH of the driver and the executors"),
    ("--files", "spark.files", "files to copy to the working directory of the driver and of each executor"),
    ("--archives", "spark.archives", "archives to extract there; ARCHIVE#NAME sets the directory's name"),
    ("--jars", "spark.jars", "jars to put on the class path of the driver and the executors"),
)
#: Further options of spark-submit that only set a property: (option, Spark property, help).
CLASS_PATH_OPTIONS = (
    ("--packages", "spark.jars.packages", "Maven coordinates of jars, as GROUP:ARTIFACT:VERSION, separated by commas"),
    ("--repositories", "spark.jars.repositories", "further Maven repositories for --packages, separated by commas"),
    ("--driver-class-path", "spark.driver.extraClassPath", "entries to put first on the driver's class path, separated by colons"),
)
#: The options that size executors, named as in spark-submit: (option, Spark property, help).
EXECUTOR_OPTIONS = (
    ("--executor-memory", "spark.executor.memory", "memory of each executor, such as 2g"),
    ("--executor-cores", "spark.executor.cores", "cores of each executor"),
    ("--total-executor-cores", "spark.cores.max", "maximum cores of all executors together"),
)


def _warn(text: str) -> None:
    report(f"sparkd submit: warning: {text}")


def _warn_existing(driver_id: str, submitted_ms: int | None) -> None:
    when = f", submitted at {local_time(submitted_ms)}" if submitted_ms else ""
    _warn(f"reusing the existing driver {driver_id}{when}, which has the same --request-id. To start a new driver, use a new request id.")


def _note_if_missing(path: str) -> None:
    if not submit_defaults.is_uri(path) and not os.path.exists(path):  # noqa: PTH110 Path.exists raises PermissionError
        report(f"sparkd submit: note: {path} does not exist on this host; it must exist at that path on the worker")


def _locate(args: Any, uploads: Uploads | None, path: str) -> str:
    """Return the path or URL under which the driver finds a file, and upload the file if the options say so. Raises ClientError."""
    if submit_defaults.is_uri(path):
        return path
    if uploads is not None and (args.upload or uploads.contains(path)):
        return uploads.file(path)
    _note_if_missing(path := str(Path(path).absolute()))
    return path


def _in_working_dir(args: Any, path: str) -> str:
    """Resolve a relative path against --working-dir, unless it exists only relative to the current directory."""
    return path if submit_defaults.is_uri(path) else str(Path(_base(args, glob.escape(path)), path))


def _base(args: Any, pattern: str) -> str:
    """Return the directory at which a relative pattern starts: --working-dir, or "" if it matches only in the current directory."""
    only_here = args.working_dir and glob.glob(pattern) and not glob.glob(pattern, root_dir=args.working_dir)  # noqa: PTH207
    return "" if only_here else str(args.working_dir)


def _file_list(args: Any, uploads: Uploads | None, text: str) -> str:
    """Locate the files of a comma-separated list. The directory is added last, because it may contain commas, # or wildcards."""
    located = []
    for item in filter(None, map(str.strip, text.split(","))):
        pattern, separator, name = item.partition("#")
        if submit_defaults.is_uri(item):
            located.append(item)
            continue
        base = _base(args, pattern)
        paths = sorted(glob.glob(pattern, root_dir=base or None)) or [pattern]  # noqa: PTH207 The pattern may be absolute.
        located += [_locate(args, uploads, str(Path(base, path))) + separator + name for path in paths]
    return ",".join(located)


def _misplaced(args: Any, words: Sequence[str]) -> str:
    """Return the error message for arguments that belong after --."""
    if args.jar or args.py or args.module:
        return f"{words[0]}: put the program's arguments after --, as in: sparkd submit ... -- {shlex.join(words)}"
    rest = f" -- {shlex.join(words[1:])}" if words[1:] else ""
    for suffix, option, more in ((".py", "--py", ""), (".jar", "--jar", " --class CLASS")):
        if words[0].endswith(suffix):
            return f"{words[0]}: pass the program with {option}, as in: sparkd submit {option} {shlex.quote(words[0])}{more}{rest}"
    return f"{words[0]}: put the command after --, as in: sparkd submit ... -- {shlex.join(words)}"


def _host_properties(args: Any, cluster: ClusterDefaults) -> submit_defaults.Properties:
    """Return this host's Spark properties for a jar or a Python program, and no properties for a command.

    Raises UsageError, FileProblem, ClientError.
    """
    if args.jar or args.py or args.project:
        entries = submit_defaults.read(Path(args.properties_file), _warn) if args.properties_file else {}
        master_url = entries.get("spark.master", "")
        if master_url.startswith("spark://") and not (args.masters or os.environ.get("SPARKD_MASTERS")):
            # Without this, the client would use spark.master from spark-defaults.conf, which may name another cluster.
            args.masters = master_url
        return submit_defaults.load(os.environ, args.properties_file, args.load_spark_defaults, _warn, cluster, entries)
    if args.properties_file or args.load_spark_defaults:
        raise UsageError("--properties-file and --load-spark-defaults require --jar or --py; a command does not read Spark properties")
    return submit_defaults.Properties()


def _description(
    args: Any, words: Sequence[str], properties: submit_defaults.Properties, uploads: Uploads | None = None, outputs: Sequence[str] = ()
) -> dict[str, object]:
    """Return the driver description to submit, in which command-line options override this host's Spark properties.

    Raises UsageError, ConfigError.
    """
    if args.jar and args.py:
        raise UsageError("--jar and --py cannot be used together")
    if args.class_name and not args.jar:
        raise UsageError("--class requires --jar, the jar that contains the class")
    if args.jar and not args.class_name:
        raise UsageError("--jar requires --class, the application's main class")
    kind = "jvm" if args.jar else "python" if args.py or args.project else "command"
    resource = args.jar or args.py
    if kind == "command" and not words:
        raise UsageError("nothing to run: pass a command after --, or --jar and --class, or --py (see sparkd submit --help)")
    if kind == "command" and args.upload:
        raise UsageError("--upload requires --jar or --py; to upload the files of a command, use --working-dir")
    properties.override(dict(_pair("--conf", item) for item in args.conf), "--conf")
    variables = dict(_pair("--env", item, os.environ) for item in args.env)
    variables = project_options.environment([_in_working_dir(args, path) for path in args.env_file], variables, properties)
    launcher = ""
    if uploads is not None and args.project:
        program = str(Path(_in_working_dir(args, args.py)).absolute()) if args.py else project_options.started(words)
        launcher = uploads.project(
            args.project, outputs, requirements=args.requirements, extras=args.extra, groups=args.group, program=program
        )
    elif uploads is not None and args.working_dir:
        uploads.working_dir(args.working_dir, outputs)
    if resource:
        resource = _locate(args, uploads, _in_working_dir(args, resource))
    name = args.name or args.module or args.class_name or Path(public_url(resource) if "://" in resource else resource or words[0]).name
    if args.queue:
        properties.override({QUEUE_PROPERTY: args.queue}, "--queue")
    for option, key, _ in (*FILE_OPTIONS, *CLASS_PATH_OPTIONS, *EXECUTOR_OPTIONS):
        if (given := getattr(args, key)) is not None:
            if kind == "command":
                raise UsageError(f"{option} requires --jar or --py; a command does not read Spark properties")
            properties.override({key: str(given)}, option)
    described: dict[str, object] = {
        "kind": kind,
        "name": name,
        "environment": variables,
        "properties": properties.values,
        "cores": args.cores or 1,
        "memory_mb": 1024 if args.memory is None else memory_mb(args.memory),
        "supervise": args.supervise,
        **job_options.fields(args),
    }
    if kind == "command":
        return {**described, "argv": list(words)}
    for flag, key, value in (
        ("--name", "spark.app.name", args.name),
        ("--cores", "spark.driver.cores", args.cores),
        ("--memory", "spark.driver.memory", args.memory),
    ):
        if value:
            properties.override({key: str(value)}, flag)
    _warn_if_no_executor_fits(properties)
    located = {key: _file_list(args, uploads, getattr(args, key)) for _, key, _ in FILE_OPTIONS if getattr(args, key)}
    properties.values |= located
    described |= submit_defaults.driver_fields(properties, resource if args.jar else "", name, args.supervise, _warn, located)
    return {**described, "resource": resource or launcher, "main_class": args.class_name, "arguments": list(words)}


def _pair(option: str, text: str, environ: Any = None) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not name or (not equals and environ is None):
        raise UsageError(f"{option} {name}: expected NAME=VALUE")
    if not equals:
        if name not in environ:
            raise UsageError(f"{option} {name}: the variable is not set in this shell; pass {name}=VALUE")
        value = environ[name]
    return name, value


class _Memory(argparse.Action):
    """Validates and stores a memory size. An error names the option as the user spelled it."""

    def __call__(self, _parser: object, namespace: argparse.Namespace, values: Any, option_string: str | None = None) -> None:
        try:
            memory_mb(values)
        except ValueError as error:
            raise UsageError(f"{option_string} {values!r}: {error}") from None
        setattr(namespace, self.dest, values)


def _warn_if_no_executor_fits(properties: submit_defaults.Properties) -> None:
    """Warn if the core limit is below the size of one executor. This is not an error, because the program can change both values."""
    size_key, limit_key = "spark.executor.cores", "spark.cores.max"
    try:
        size, limit = int(properties.values[size_key]), int(properties.values[limit_key])
    except (KeyError, ValueError):
        return
    if 0 < limit < size:
        _warn(
            f"{size_key}={size} (from {properties.sources[size_key]}) exceeds {limit_key}={limit} (from {properties.sources[limit_key]}),"
            f" so no executor can start with that size. Lower {size_key} or raise {limit_key}."
            " A cluster with spark_auto_size shrinks the executor instead."
        )


def run(argv: list[str]) -> int:
    """Submit a driver, and with --wait or --follow, wait until it terminates."""
    before, words = (argv[: argv.index("--")], argv[argv.index("--") + 1 :]) if "--" in argv else (argv, [])
    options = parser("submit", "Submit a command, a jar or a Python program to run as a driver on the cluster.", EPILOG)
    options.add_argument("--jar", default="", help="application jar, including its dependencies other than Spark")
    options.add_argument("--class", dest="class_name", default="", help="the application's main class (with --jar)")
    options.add_argument("--py", default="", metavar="FILE", help="Python program to run")
    for option, key, about in FILE_OPTIONS:
        options.add_argument(option, dest=key, metavar="A,B", help=f"{about} (default: {key})")
    for option, key, about in CLASS_PATH_OPTIONS:
        options.add_argument(option, dest=key, metavar="LIST", help=f"{about} (default: {key})")
    project_options.add_options(options)
    group = options.add_argument_group("uploads")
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
    add_options(options)
    job_options.add_options(options)
    options.add_argument("--queue", default="", help=f"queue of the driver and its application (default: {QUEUE_PROPERTY}, or default)")
    options.add_argument("--name", default="", help="display name (default: spark.app.name, or the program's file or class name)")
    options.add_argument("--cores", "--driver-cores", type=count(1), help="driver cores (default: spark.driver.cores, or 1)")
    options.add_argument("--memory", "--driver-memory", action=_Memory, help="driver memory (default: spark.driver.memory, or 1g)")
    for option, key, about in EXECUTOR_OPTIONS:
        kind: dict[str, Any] = {"action": _Memory, "metavar": "MEMORY"} if "memory" in key else {"type": count(1), "metavar": "CORES"}
        options.add_argument(option, dest=key, help=f"{about} (default: {key})", **kind)
    options.add_argument(
        "--supervise", action="store_true", help="restart the driver if it fails or its worker is lost; attempts can overlap (see below)"
    )
    options.add_argument(
        "--env",
        action="append",
        default=[],
        metavar="K=V",
        help="set an environment variable for the driver; K alone copies the value from this shell",
    )
    options.add_argument("--conf", action="append", default=[], metavar="K=V", help="set a Spark configuration property")
    options.add_argument("--properties-file", default="", metavar="FILE", help="read Spark properties from FILE, not spark-defaults.conf")
    options.add_argument("--load-spark-defaults", action="store_true", help="read spark-defaults.conf in addition to --properties-file")
    options.add_argument(
        "--request-id",
        default="",
        metavar="ID",
        help="idempotency key, unique for each run; repeating it reuses the existing driver (default: random)",
    )
    options.add_argument(
        "--wait", action="store_true", help="wait for the driver to terminate; exit with code 0 if it is FINISHED, or else 1"
    )
    options.add_argument(
        "--follow", action="store_true", help="print the driver's output and exit with its exit code; SIGINT or SIGTERM kills the driver"
    )
    options.add_argument(
        "--dry-run", action="store_true", help="print the job's Spark properties with the source of each; upload and submit nothing"
    )
    add_client(options)
    args, unknown = options.parse_known_args(before)
    if unknown and not words and not unknown[0].startswith("-"):
        raise UsageError(_misplaced(args, unknown))
    if unknown:
        raise UsageError(f"unrecognized arguments: {' '.join(unknown)} (see sparkd submit --help); put the program's arguments after --")
    if args.follow and args.json:
        raise UsageError("--follow and --json cannot be used together, because the driver's output goes to stdout; use --wait --json")
    words = project_options.program(args, words)
    if args.requirements:
        args.requirements = _in_working_dir(args, args.requirements)
        if not Path(args.requirements).is_file():
            raise UsageError(f"--requirements {args.requirements}: there is no such file")
    job_options.fields(args)  # Reject invalid options before a project is built.
    cluster = ClusterDefaults(lambda: create_client(args))
    properties = _host_properties(args, cluster)
    results = Results(args)
    with _uploads(args) as uploads:
        described = _description(args, words, properties, uploads, list(results.targets))
        if uploads is not None and args.requirements and not args.project:
            uploads.requirements(args.requirements)
        submission = results.apply(described, cluster)
        if args.dry_run:
            dry_run.show(submission["kind"], submission["properties"], properties.sources, cluster, args.json)
            return 0
        return _submit(args, submission, uploads, results)


def _uploads(args: Any) -> contextlib.AbstractContextManager[Uploads | None]:
    """Return the collector of the job's local files, or an empty context if the job uploads nothing."""
    if not (args.working_dir or args.requirements or args.upload):
        return contextlib.nullcontext()
    if args.dry_run:
        return dry_run.SkippedUploads(create_client(args))
    return Uploads(create_client(args), args.single_copy, lambda text: report(f"sparkd submit: {text}"))


def _submit(args: Any, described: dict[str, object], uploads: Uploads | None, results: Results) -> int:
    from ..client.rest import new_request_id

    request_id = args.request_id or new_request_id()
    on_existing = _warn_existing if args.request_id else None  # Only this command's own retry can repeat a random id.
    if args.follow:
        from .follow import follow

        return follow(lambda: create_client(args), described, request_id, on_existing, not args.request_id, uploads, results.deliver)
    client = create_client(args)
    driver_id = client.submit(described, request_id, on_existing, None, uploads)
    if not args.wait:
        print_json({"id": driver_id, "request_id": request_id}) if args.json else print(driver_id)
        return 0
    from .follow import wait

    if not args.json:
        with ignoring_closed_pipe(sys.stdout):
            print(driver_id)
    row = wait(client, driver_id)
    if args.json:
        with ignoring_closed_pipe(sys.stdout):
            print_json({"request_id": request_id, **row})
    elif row["state"] != "FINISHED" and row.get("message"):
        report(f"{driver_id}: {row['message']}")
    results.deliver(client, row)
    return 0 if row["state"] == "FINISHED" else FAILED
