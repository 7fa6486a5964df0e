"""Applies the options --env and --env-file of `sparkd submit`."""

from __future__ import annotations

import io
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from ...client.submit_defaults import Properties
from ...shared import text_files
from ...shared.secret_keys import ENV_FILE_PATTERN, REDACTION_KEY
from ..common import UsageError, print_stderr_if_open

if TYPE_CHECKING:
    from dotenv.parser import Binding

#: These variables describe the machine on which an environment file was written, and would break a job on a worker.
HOST_VARIABLES = ("PATH", "JAVA_HOME", "SPARK_HOME", "SPARK_LOCAL_IP", "PYSPARK_PYTHON", "PYSPARK_DRIVER_PYTHON")
#: An executor keeps its worker's value of these variables.
DRIVER_ONLY_VARIABLES = (*HOST_VARIABLES, "SPARK_LOCAL_DIRS")
#: Linux starts no process with a longer variable (MAX_ARG_STRLEN).
MAX_VALUE_LENGTH = 128 * 1024
_NAME = re.compile(r"[A-Za-z0-9_.-]+")
_REFERENCE = re.compile(
    r"""
    \\\$
    | \$ (?P<bare>\w+)
    | \$\{ (?P<braced>\w+) (?: (?P<operator>:?[-?]) (?P<default>(?:\$\{[^{}]*\}|[^{}])*) )? \}
    | (?P<unsupported> \$\{ | \$\([^()]*\) )
    """,
    re.VERBOSE,
)
#: Matches a $NAME that is written like a variable, and does not follow a letter or a digit.
_LIKELY_VARIABLE = re.compile(r"(?<![^\W_])\$[A-Z][A-Z0-9_]+\b")
_LITERAL_HINT = "If the $ is a part of the value, put the value in single quotes"


class _LineError(Exception):
    """A line is invalid. The message must not quote the line, which may have a secret."""


def _expand_variables(text: str, variables: Mapping[str, str]) -> str:
    """Replace the references to variables, and the escaped dollar signs. Raises _LineError."""
    inserted_length = 0

    def expand_within_limit(reference: re.Match[str]) -> str:
        nonlocal inserted_length
        value = _expand_reference(reference, variables)
        inserted_length += len(value)
        _reject_long_value(inserted_length)  # A short line with many references can expand to gigabytes.
        return value

    return _REFERENCE.sub(expand_within_limit, text)


def _reject_long_value(length: int) -> None:
    if length > MAX_VALUE_LENGTH:
        raise _LineError(f"the value is longer than {MAX_VALUE_LENGTH} characters; pass the data in a file with --files")


def _expand_reference(reference: re.Match[str], variables: Mapping[str, str]) -> str:
    if reference["unsupported"]:
        raise _LineError(f"only $NAME, ${{NAME}}, ${{NAME:-DEFAULT}} and ${{NAME:?MESSAGE}} are expanded. {_LITERAL_HINT}")
    if reference["braced"]:
        return _expand_braced_variable(reference["braced"], reference["operator"] or "", reference["default"], variables)
    return _expand_unbraced_variable(reference, variables) if reference["bare"] else "$"


def _expand_braced_variable(name: str, operator: str, default: str, variables: Mapping[str, str]) -> str:
    """Return the value of ${NAME}. As in a shell, an operator with a colon treats an empty variable as unset."""
    value = variables.get(name)
    if value or (value == "" and not operator.startswith(":")):
        return value
    if operator.endswith("-"):
        return _expand_variables(default, variables)
    subject = f"the variable {name}" if name.isupper() else "a variable in the value"  # Other text may be a part of a password.
    state = "not set" if value is None else "empty"
    raise _LineError(f"{subject} is {state}; set it in this shell or on an earlier line, or write ${{NAME:-DEFAULT}}. {_LITERAL_HINT}")


def _expand_unbraced_variable(reference: re.Match[str], variables: Mapping[str, str]) -> str:
    """Return the value of $NAME. An unknown name is usually a part of a password, and so is $_, which every shell sets."""
    name = reference["bare"]
    if name in variables and name != "_":
        return variables[name]
    if _LIKELY_VARIABLE.match(reference.string, reference.start()):
        raise _LineError(f"a variable in the value is not set; set it in this shell or on an earlier line. {_LITERAL_HINT}")
    return reference[0]


def _expand_value(value: str, written: str, variables: Mapping[str, str]) -> str:
    """Return a value with its variables expanded. `written` is the value with its quotes and escape sequences."""
    from dotenv.parser import parse_stream

    if written.startswith("'"):
        return value
    if written.startswith('"'):
        # The parser decodes \\$NAME and \$NAME to the same text. NUL, which no value contains, therefore replaces an escaped backslash.
        value = next(parse_stream(io.StringIO("NAME=" + written.replace("\\\\", "\0")))).value or value
    return _expand_variables(value, variables).replace("\0", "\\")


def _parse_line(line: Binding, variables: Mapping[str, str]) -> tuple[str, str]:
    """Return the name and the value of a line that is not a comment. Raises _LineError."""
    written = line.original.string.partition("=")[2].lstrip()
    is_end_of_base64 = written.rstrip() == "="  # A wrapped key can end with a line such as AbCd==.
    if line.key is None or line.value is None or not _NAME.fullmatch(line.key) or is_end_of_base64:
        raise _LineError("expected NAME=VALUE, with matching quotes. A value with several lines needs quotes")
    if written.startswith(("\N{LEFT DOUBLE QUOTATION MARK}", "\N{LEFT SINGLE QUOTATION MARK}")):
        raise _LineError("the value starts with a typographic quote; use straight quotes")
    value = _expand_value(line.value, written, variables)
    _reject_long_value(len(value))
    return line.key, value


def _read_env_file(path: str) -> dict[str, str]:
    from dotenv.parser import parse_stream

    if not Path(path).exists():
        raise UsageError(f"--env-file {path}: there is no such file")
    try:
        text = text_files.read_text(Path(path))
    except text_files.TextFileError as error:
        raise UsageError(f"--env-file {error}") from None
    values: dict[str, str] = {}
    variables = dict(os.environ)
    for line in parse_stream(io.StringIO(text)):
        if line.key is None and not line.error:
            continue
        try:
            name, value = _parse_line(line, variables)
        except _LineError as error:
            if line.key in HOST_VARIABLES:  # The job does not get this variable, so only a later reference to it is an error.
                values[line.key] = ""
                variables.pop(line.key, None)
                continue
            number = line.original.line + line.original.string.removesuffix(line.original.string.lstrip()).count("\n")
            raise UsageError(f"--env-file {path}, line {number}: {error}") from None
        values[name] = value
        variables[name] = value
    if skipped := [name for name in HOST_VARIABLES if values.pop(name, None) is not None]:
        print_stderr_if_open(f"sparkd submit: Skipping {', '.join(skipped)} in {path}, because the workers have their own values.")
    return values


def merge_variables_into_job(paths: Sequence[str], overrides: Mapping[str, str], properties: Properties) -> dict[str, str]:
    """Return the files' variables merged with `overrides`, and add the result to the executors' properties. Raises UsageError."""
    from_files: dict[str, str] = {}
    for path in paths:
        from_files |= _read_env_file(path)
    _add_executor_variables(from_files, "--env-file", properties)
    _add_executor_variables(overrides, "--env", properties)
    environment = {**from_files, **overrides}
    for name, value in environment.items():
        if text_files.has_undecodable_bytes(value):
            raise UsageError(f"the value of the variable {name} is not valid UTF-8; convert the value that this shell supplies")
    return environment


def _add_executor_variables(variables: Mapping[str, str], option: str, properties: Properties) -> None:
    """Set the variables for the executors, unless --conf sets them. Any value may be a secret, so Spark must redact all values."""
    added = {f"spark.executorEnv.{name}": value for name, value in variables.items() if name not in DRIVER_ONLY_VARIABLES}
    if not added:
        return
    properties.override_properties({key: value for key, value in added.items() if properties.sources.get(key) != "--conf"}, option)
    pattern = properties.values.get(REDACTION_KEY, "")
    if pattern.partition("|")[0] != ENV_FILE_PATTERN:
        properties.override_properties({REDACTION_KEY: "|".join(filter(None, (ENV_FILE_PATTERN, pattern)))}, option)
