"""Merge a program's PYSPARK_SUBMIT_ARGS with the submission's properties.

PySpark starts its JVM by running bin/spark-submit with the words of that variable (pyspark/java_gateway.py). A program that assigns the
variable thereby drops the worker's --properties-file. bash reads the script in BASH_ENV before it runs spark-submit, and that script then
calls `main`, which restores the properties. This works with any Python interpreter, and in the program's child processes too.

The script also runs if the session's builder sets spark.task.cpus, because Spark rejects a value above the computed spark.executor.cores.
Likewise, it runs if the builder sets a property on which the recommended defaults depend.
"""

from __future__ import annotations

import itertools
import os
import re
import shlex
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from ...config import adaptive_defaults, precedence
from ...config.files import FileProblem
from ...config.sources import read_spark_properties
from ...core import sizes
from ...core.values import INHERITS_PROPERTY
from . import java

HOOK_FILE = "submit-args.sh"
#: PySpark sets this variable only for its own call of spark-submit. It names a file in a private directory that PySpark removes.
GATEWAY_VARIABLE = "_PYSPARK_DRIVER_CONN_INFO_PATH"
#: The options of spark-submit that set a list.
LIST_OPTIONS = {
    "--jars": "spark.jars",
    "--files": "spark.files",
    "--archives": "spark.archives",
    "--py-files": "spark.submit.pyFiles",
    "--packages": "spark.jars.packages",
    "--repositories": "spark.jars.repositories",
    "--exclude-packages": "spark.jars.excludes",
    "--driver-class-path": "spark.driver.extraClassPath",
}
DEPLOY_MODE = "spark.submit.deployMode"
REMOTE = "spark.remote"
#: The options of spark-submit on which the merged properties depend.
VALUE_OPTIONS = {
    "--deploy-mode": DEPLOY_MODE,
    "--remote": REMOTE,
    "--master": adaptive_defaults.MASTER,
    "--driver-memory": adaptive_defaults.DRIVER_MEMORY,
    "--total-executor-cores": "spark.cores.max",
}


@dataclass(slots=True)
class Arguments:
    """The parts of a spark-submit command line."""

    files: list[str] = field(default_factory=list)  # The values of --properties-file.
    settings: list[tuple[str, str]] = field(default_factory=list)  # The lists, and spark.task.cpus.
    others: list[str] = field(default_factory=list)  # Spark itself prefers these options to a properties file.


def format_main_command(module: str, *arguments: str) -> str:
    """Return a shell command that calls the function `main` of one of sparkd's modules with the worker's Python."""
    program = f"import sys; sys.path.insert(0, sys.argv[1]); from {module} import main; main(*sys.argv[2:])"
    return shlex.join([sys.executable, "-I", "-c", program, str(Path(__file__).parents[3]), *arguments])


def build_bash_env_script(environment: Mapping[str, str], properties_file: str, properties: Mapping[str, str]) -> str:
    """Return the start of a Python driver's script for BASH_ENV."""
    command = format_main_command(__name__, properties_file)
    previous = shlex.quote(environment.get("BASH_ENV", ""))
    keys = [sizes.TASK_CPUS, *(adaptive_defaults.INPUT_KEYS if adaptive_defaults.PROPERTY in properties else ())]
    sets_a_key = " || ".join(f"$* == *{key}=*" for key in keys)
    return f"""\
if [[ ${{0##*/}} == spark-submit && -n ${{{GATEWAY_VARIABLE}:-}} ]]; then
  BASH_ENV={previous}
  if [[ ${{PYSPARK_SUBMIT_ARGS:-}} != {shlex.quote(environment["PYSPARK_SUBMIT_ARGS"])} || {sets_a_key} ]]; then
    exec {command} "$0" "$@"
  fi
fi
"""


def build_previous_bash_env_script(environment: Mapping[str, str]) -> str:
    """Return the lines that read the script which the driver's `environment` names in BASH_ENV."""
    previous = shlex.quote(environment.get("BASH_ENV", ""))
    return f"if [[ -r {previous} ]]; then\n  . {previous}\nfi\n"


def bash_env_value(private: str) -> str:
    """Return the value of BASH_ENV for a private directory. bash expands the value as if it were in double quotes."""
    return re.sub(r'([$`"\\])', r"\\\1", f"{private}/{HOOK_FILE}")


def parse_arguments(words: Sequence[str]) -> Arguments:
    """Split the arguments of spark-submit. An option without a value is kept for Spark to reject."""
    arguments = Arguments()
    remaining = list(words)
    while remaining:
        word = remaining.pop(0)
        option, equals, value = word.partition("=")
        if option not in ("--conf", "-c", "--properties-file", *LIST_OPTIONS, *VALUE_OPTIONS) or not (equals or remaining):
            arguments.others.append(word)
            continue
        if not equals:
            value = remaining.pop(0)
        if option == "--properties-file":
            arguments.files.append(value)
        elif option in LIST_OPTIONS:
            arguments.settings.append((LIST_OPTIONS[option], value))
        elif value.partition("=")[0] in (*precedence.LIST_SEPARATORS, sizes.TASK_CPUS):
            key, _, entries = value.partition("=")
            arguments.settings.append((key, entries))
        else:
            arguments.others += [option, value]
    return arguments


def single_value_properties(others: Sequence[str]) -> dict[str, str]:
    """Return the properties that `Arguments.others` sets with --conf and VALUE_OPTIONS."""
    properties = {}
    for option, value in itertools.pairwise(others):
        if option in VALUE_OPTIONS:
            properties[VALUE_OPTIONS[option]] = value
        elif option in ("--conf", "-c"):
            key, _, setting = value.partition("=")
            properties[key] = setting
    return properties


def merged_properties(submitted_file: str, arguments: Arguments) -> dict[str, str]:
    """Return the submitted properties with the program's files and lists. Raises FileProblem."""
    properties, _ = read_spark_properties(submitted_file, {})
    if not arguments.files and INHERITS_PROPERTY not in properties:
        # Spark would read the host's spark-defaults.conf for these arguments, and the program may depend on that file.
        properties = read_spark_properties("", os.environ)[0] | properties
    for path in arguments.files:
        if path != submitted_file:  # The program may have extended the variable instead of replacing it.
            properties = precedence.merge_program_settings(properties, read_spark_properties(path, {})[0].items())
    properties = precedence.merge_program_settings(properties, arguments.settings)
    properties = adaptive_defaults.adapt_defaults(properties, single_value_properties(arguments.others))
    return properties | sizes.raise_cores_to_task_cpus(properties)


def main(submitted_file: str, spark_submit: str, *words: str) -> None:
    """Replace this process with spark-submit. The properties stay in a private file, because they may contain secrets."""
    arguments = parse_arguments(words)
    merged_file = Path(os.environ[GATEWAY_VARIABLE]).with_name("spark.properties")
    try:
        merged_file.write_text(java.format_properties_file(merged_properties(submitted_file, arguments)), encoding="ascii")
    except (FileProblem, OSError) as error:
        sys.exit(f"sparkd: cannot apply the program's PYSPARK_SUBMIT_ARGS: {error}")
    os.execv(spark_submit, [spark_submit, "--properties-file", str(merged_file), *arguments.others])  # noqa: S606 No shell is needed.
