"""The options of `sparkd submit` as a typed value, and the rules for combining them. parser.py creates the value."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

from ...core import job_options
from ...core.values import DriverDescription
from ...shared.versions import MINOR
from ..common import ConnectionOptions, UsageError


@dataclass(frozen=True)
class PropertyOption:
    """An option that sets the Spark property `key`. It needs only a row in one of the tables below."""

    flag: str
    key: str
    help: str
    #: The value's name in --help. The parser validates MEMORY, CORES and N, and accepts any text for other names.
    metavar: str


#: The options that list files, which are located or uploaded.
FILE_OPTIONS = (
    PropertyOption(
        "--py-files", "spark.submit.pyFiles", ".py, .zip or .egg files to put on the PYTHONPATH of the driver and the executors", "A,B"
    ),
    PropertyOption("--files", "spark.files", "files to copy to the working directory of the driver and of each executor", "A,B"),
    PropertyOption("--archives", "spark.archives", "archives to extract there; ARCHIVE#NAME sets the directory's name", "A,B"),
    PropertyOption("--jars", "spark.jars", "jars to put on the class path of the driver and the executors", "A,B"),
)
#: The options whose text is passed to Spark unchanged.
TEXT_OPTIONS = (
    PropertyOption(
        "--packages", "spark.jars.packages", "Maven coordinates of jars, as GROUP:ARTIFACT:VERSION, separated by commas", "LIST"
    ),
    PropertyOption("--repositories", "spark.jars.repositories", "further Maven repositories for --packages, separated by commas", "LIST"),
    PropertyOption(
        "--driver-class-path", "spark.driver.extraClassPath", "entries to put first on the driver's class path, separated by colons", "LIST"
    ),
)
#: The options that size executors, named as in spark-submit.
EXECUTOR_OPTIONS = (
    PropertyOption("--executor-memory", "spark.executor.memory", "memory of each executor, such as 2g", "MEMORY"),
    PropertyOption("--executor-cores", "spark.executor.cores", "cores of each executor", "CORES"),
    PropertyOption("--total-executor-cores", "spark.cores.max", "maximum cores of all executors together", "CORES"),
)
PROPERTY_OPTIONS = (*FILE_OPTIONS, *TEXT_OPTIONS, *EXECUTOR_OPTIONS)


@dataclass(frozen=True, kw_only=True)
class SubmitOptions:
    """A parsed command line. The fields have no defaults, so parsing fails if an option lacks its field or a field lacks its option."""

    # The program.
    jar: str
    class_name: str
    py: str
    module: str
    python: str
    spark_version: str
    native: bool
    arguments: Sequence[str]  # The words after --.

    # The job's files.
    project: str
    extra: Sequence[str]
    group: Sequence[str]
    working_dir: str
    requirements: str
    upload: bool
    single_copy: bool
    output: Sequence[str]
    overwrite: bool

    # The driver.
    name: str
    queue: str
    cores: int | None
    memory: str | None
    supervise: bool
    repeat_writes: bool
    env: Sequence[str]
    env_file: Sequence[str]
    #: The fields of job_options.TYPES that the user has set.
    job_fields: Mapping[str, Any]

    # The schedule. None means that the option is absent, so that an empty shell variable cannot start the job now.
    schedule: str | None
    time_zone: str | None
    notify: str | None

    # Spark properties.
    conf: Sequence[str]
    properties_file: str
    load_spark_defaults: bool
    property_options: Mapping[PropertyOption, str]  # Only the options that the user has set.

    # The behaviour of the command itself.
    connection: ConnectionOptions
    request_id: str
    wait: bool
    follow: bool
    no_progress: bool
    dry_run: bool
    json: bool

    @property
    def driver_kind(self) -> Literal["command", "jvm", "python"]:
        """The kind of the driver."""
        if self.jar:
            return "jvm"
        return "python" if self.py or self.project else "command"

    @property
    def directory_to_upload(self) -> str:
        """The local directory that is uploaded as the driver's working directory, or ""."""
        return self.project or self.working_dir

    @property
    def driver_arguments(self) -> list[str]:
        """The arguments of --jar or --py, or else the complete command."""
        return ["python", "-m", self.module, *self.arguments] if self.module else list(self.arguments)


def validate_program(options: SubmitOptions) -> None:
    """Raise UsageError unless the options select exactly one jar, Python program or command, with valid versions."""
    _validate_versions(options)
    if options.jar and options.py:
        raise UsageError("--jar and --py cannot be used together")
    if options.class_name and not options.jar:
        raise UsageError("--class requires --jar, the jar that contains the class")
    if options.jar and not options.class_name:
        raise UsageError("--jar requires --class, the application's main class")
    if options.driver_kind == "command" and not options.arguments:
        raise UsageError("nothing to run: pass a command after --, or --jar and --class, or --py (see sparkd submit --help)")
    if options.driver_kind == "command" and options.native:
        raise UsageError("--native requires --jar, --py or --project")
    if options.driver_kind == "command" and options.upload:
        raise UsageError("--upload requires --jar or --py; to upload the files of a command, use --working-dir")


def _validate_versions(options: SubmitOptions) -> None:
    if options.python.endswith(".py"):
        raise UsageError(f"--python {options.python}: expected a version such as 3.12; run a file with --py {shlex.quote(options.python)}")
    for flag, value, example in (("--python", options.python, "3.12"), ("--spark-version", options.spark_version, "3.5")):
        if value and not MINOR.fullmatch(value):
            raise UsageError(f"{flag} {value}: expected a minor version such as {example}; the workers determine the patch version")
    if options.python and options.driver_kind != "python":
        raise UsageError("--python requires --py or --project")
    if options.spark_version and options.driver_kind == "command":
        raise UsageError("--spark-version requires --jar, --py or --project")


def validate_project(options: SubmitOptions) -> None:
    """Raise UsageError if the options for a Python project are incomplete or conflict with other options."""
    if not options.project:
        for option, value in (("-m", options.module), ("--extra", options.extra), ("--group", options.group)):
            if value:
                raise UsageError(f"{option} requires --project DIR{' instead of --working-dir' if options.working_dir else ''}")
        return
    if options.working_dir:
        raise UsageError("--project and --working-dir cannot be used together; --project already uploads its directory")
    if options.jar:
        raise UsageError(
            f"--project and --jar cannot be used together; for a jar, pass --working-dir {shlex.quote(options.project)} instead"
        )
    if not Path(options.project).is_dir():
        raise UsageError(f"--project {options.project}: there is no such directory; pass the project's top directory")
    if options.module:
        _validate_module(options)
    elif not options.py:
        _validate_entry_point(list(options.arguments))


def _validate_module(options: SubmitOptions) -> None:
    module = options.module
    if options.py:
        raise UsageError("-m and --py cannot be used together")
    if "/" in module or module.endswith(".py"):
        raise UsageError(f"-m {module}: expected a module name such as shop.daily; run a file with --py {shlex.quote(module)}")


def _validate_entry_point(words: list[str]) -> None:
    if not words or words[0].startswith("-"):
        raise UsageError("nothing to run: pass -m MODULE, --py FILE, or an entry point after -- (see sparkd submit --help)")
    if words[0] in ("uv", "poetry", "pipenv") and words[1:2] == ["run"]:
        raise UsageError(f"--project already provides the project's environment; remove `{words[0]} run` from the command")


def validate_job_fields(options: SubmitOptions) -> None:
    """Raise UsageError if an option for streams and scheduled jobs is invalid."""
    if options.job_fields.get("exclusive") == "":
        raise UsageError("--exclusive is empty; pass a name")
    problem = job_options.validate_options(DriverDescription("command", supervise=options.supervise, **options.job_fields))
    if problem:
        raise UsageError(problem)
