"""Give a job's properties to the Spark commands that the job runs, such as spark-sql and spark-submit.

Each of these commands ends in bin/spark-class. bash reads the script in BASH_ENV first, and that script calls `main`, which adds a private
properties file to the arguments. SPARK_CONF_DIR stays unchanged, because the host's logging, java-opts, spark-env.sh and class data archive
depend on that directory, and so does a `sparkd submit` that the job runs.
"""

from __future__ import annotations

import os
import shlex
import sys
import tempfile
from collections.abc import Mapping, Sequence

from ...config.files import FileProblem
from ...config.precedence import DEFAULT_MEMORY_MB, DRIVER_MEMORY
from ...config.sources import read_spark_properties
from ...core import memory_limits, sizes
from ...core.values import DriverDescription
from ...shared.secret_keys import REDACTION_KEY, build_redaction_pattern
from . import java, submit_args

SUBMIT_CLASS = "org.apache.spark.deploy.SparkSubmit"
PIPELINES_CLASS = "org.apache.spark.deploy.SparkPipelines"
_MASTER = "spark.master"
# The next three constants are from org.apache.spark.launcher.SparkSubmitCommandBuilder and SparkSubmitOptionParser.
#: These words select a mode of spark-submit, and must stay its first argument.
_MODES = ("pyspark-shell-main", "sparkr-shell-main", "run-example")
#: The options of spark-submit that have no value.
_SWITCHES = ("--help", "-h", "--supervise", "--usage-error", "--verbose", "-v", "--version", "--load-spark-defaults")
#: These classes accept their own arguments among the options of spark-submit.
_MIXING_CLASSES = (
    "org.apache.spark.repl.Main",
    "org.apache.spark.sql.hive.thriftserver.SparkSQLCLIDriver",
    "org.apache.spark.sql.hive.thriftserver.HiveThriftServer2",
    "org.apache.spark.sql.connect.service.SparkConnectServer",
)


def build_bash_env_script(properties_file: str, tmp_dir: str, error: str = "") -> str:
    """Return the end of the script for BASH_ENV. With an `error`, Spark's commands print that text and fail.

    spark-env.sh runs before `main`, because it can select another spark-defaults.conf.
    """
    starts_spark = f"[[ ${{0##*/}} == spark-class && (${{1:-}} == {SUBMIT_CLASS} || ${{1:-}} == {PIPELINES_CLASS}) ]]"
    if error:
        return f"if {starts_spark}; then\n  echo sparkd: {shlex.quote(error)} >&2\n  exit 1\nfi\n"
    return f"""\
if {starts_spark}; then
  . "$(dirname "$0")/load-spark-env.sh"
  _sparkd_script=$({submit_args.format_main_command(__name__, properties_file, tmp_dir)} "$@") || exit
  eval "$_sparkd_script"
fi
"""


def driver_heap_property(description: DriverDescription) -> dict[str, str]:
    """Return the heap that a plain command's memory allows. The default size, and a size too small for Spark, keep the worker's default."""
    heap_mb = description.memory_mb
    if description.heap_mb:  # The command's memory is then the limit of all its processes.
        heap_mb = memory_limits.largest_heap_within_limit_mb(description.memory_mb)
    if description.memory_mb == DEFAULT_MEMORY_MB or heap_mb < sizes.MIN_HEAP_MB:
        return {}
    return {DRIVER_MEMORY: f"{heap_mb}m"}


def split_arguments(main_class: str, words: Sequence[str]) -> tuple[Sequence[str], Sequence[str], Sequence[str]]:
    """Split the arguments into the mode, the words that can be options of spark-submit, and the program with its arguments."""
    if main_class == PIPELINES_CLASS:  # The first argument is the path of a Python program. The options are mixed with its arguments.
        return words[:1], words[1:], ()
    start = 1 if words and words[0] in _MODES else 0
    end = start
    while end < len(words) and words[end].startswith("-"):
        option, equals, value = words[end].partition("=")
        end += 1
        if not equals and option not in _SWITCHES and end < len(words):
            value = words[end]
            end += 1
        if option == "--class" and value in _MIXING_CLASSES:
            end = len(words)
    return words[:start], words[start:end], words[end:]


def _redaction_property(submitted_file: str, properties: Mapping[str, str]) -> dict[str, str]:
    """Return a pattern that keeps the patterns of the host and of the submission, because each file replaces the earlier value."""
    patterns = [read_spark_properties(path, os.environ)[0].get(REDACTION_KEY) for path in ("", submitted_file)]
    return {REDACTION_KEY: build_redaction_pattern(properties, *patterns)}


def _write_private_properties(properties: Mapping[str, str], tmp_dir: str) -> str:
    """Write a new file with mode 0600, and return its path. The worker deletes `tmp_dir` when the job ends. Raises OSError."""
    descriptor, path = tempfile.mkstemp(".properties", "spark-", tmp_dir or None)
    with os.fdopen(descriptor, "w", encoding="ascii") as file:
        file.write(java.format_properties_file(properties))
    return path


def _pipeline_settings(properties: Mapping[str, str], has_server: bool) -> tuple[list[str], dict[str, str]]:
    """Return the options and the variables that give spark-pipelines the job's master and heap, which it does not read as properties."""
    variables = {"SPARK_DRIVER_MEMORY": properties[DRIVER_MEMORY]} if DRIVER_MEMORY in properties else {}
    if has_server or _MASTER not in properties:
        return [], variables
    # In this mode, PySpark accepts a master's URL, and starts a Connect server in the driver.
    return ["--remote", properties[_MASTER]], variables | {"SPARK_API_MODE": "connect"}


def _build_argument_script(submitted_file: str, tmp_dir: str, main_class: str, words: Sequence[str]) -> str:
    """Return the bash commands that give spark-class the merged properties. Raises FileProblem, OSError."""
    mode, options, program = split_arguments(main_class, words)
    arguments = submit_args.parse_arguments(options)
    properties = submit_args.merged_properties(submitted_file, arguments)
    settings = properties | submit_args.single_value_properties(arguments.others)
    if settings.get(submit_args.DEPLOY_MODE) == "cluster":  # This job's address, id and private files would be wrong on another worker.
        print("sparkd: spark-submit starts another job in cluster mode, which does not get this job's properties", file=sys.stderr)
        return ""
    has_server = submit_args.REMOTE in settings or "SPARK_REMOTE" in os.environ
    is_pipeline = main_class == PIPELINES_CLASS
    added_options, variables = _pipeline_settings(settings, has_server) if is_pipeline else ([], {})
    if has_server or is_pipeline:  # Spark rejects these properties beside --remote, which spark-pipelines always passes.
        properties.pop(_MASTER, None)
        properties.pop(submit_args.DEPLOY_MODE, None)
    path = _write_private_properties(properties | _redaction_property(submitted_file, properties), tmp_dir)
    commands = [["export", f"{name}={value}"] for name, value in variables.items()]
    commands.append(["set", "--", main_class, *mode, "--properties-file", path, *added_options, *arguments.others, *program])
    return "\n".join(map(shlex.join, commands))


def main(submitted_file: str, tmp_dir: str, main_class: str, *words: str) -> None:
    """Print the bash commands that replace the arguments of spark-class."""
    try:
        script = _build_argument_script(submitted_file, tmp_dir, main_class, words)
    except (FileProblem, OSError) as error:
        sys.exit(f"sparkd: cannot pass the job's properties to Spark: {error}")
    sys.stdout.buffer.write(os.fsencode(script))
