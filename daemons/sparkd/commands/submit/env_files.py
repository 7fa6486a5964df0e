"""Reads the files of `sparkd submit --env-file`."""

from __future__ import annotations

import io
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from ...client.submit_defaults import Properties
from ...shared import text_files
from ...shared.secret_keys import REDACTION_KEY
from ..common import UsageError, report

#: These variables describe the machine on which an environment file was written, and would break a job on a worker.
HOST_VARIABLES = ("PATH", "JAVA_HOME", "SPARK_HOME", "SPARK_LOCAL_IP", "PYSPARK_PYTHON", "PYSPARK_DRIVER_PYTHON")
_REFERENCE = re.compile(r"\\\$|\$(?P<bare>\w+)|\$\{(?P<braced>\w+)(?::-(?P<default>[^}]*))?\}")


def _expand_variables(text: str, variables: Mapping[str, str]) -> str:
    """Replace ${NAME}, ${NAME:-DEFAULT}, $NAME and an escaped dollar sign."""

    def expand(reference: re.Match[str]) -> str:
        if reference["braced"]:
            return variables.get(reference["braced"]) or reference["default"] or ""
        if not reference["bare"]:
            return "$"
        # An unknown $NAME is usually a part of a password. So is $_, which shells set to the path of the running command.
        return reference[0] if reference["bare"] == "_" else variables.get(reference["bare"], reference[0])

    return _REFERENCE.sub(expand, text)


def _evaluate(value: str, written: str, variables: Mapping[str, str]) -> str:
    """Return a value with its variables expanded. `written` is the value with its quotes and escape sequences."""
    from dotenv.parser import parse_stream

    if written.startswith("'"):
        return value
    if written.startswith('"'):
        # The parser decodes \\$NAME and \$NAME to the same text. NUL, which no value contains, therefore replaces an escaped backslash.
        value = next(parse_stream(io.StringIO("NAME=" + written.replace("\\\\", "\0")))).value or value
    return _expand_variables(value, variables).replace("\0", "\\")


def _read(path: str) -> dict[str, str]:
    from dotenv.parser import parse_stream

    if not Path(path).exists():
        raise UsageError(f"--env-file {path}: there is no such file")
    try:
        text = text_files.decode(Path(path).read_bytes(), Path(path))
    except text_files.EncodingError as error:
        raise UsageError(f"--env-file {error}") from None
    values: dict[str, str] = {}
    for line in parse_stream(io.StringIO(text)):
        if line.error:  # The message omits the line, which may have a secret.
            number = line.original.line + line.original.string.removesuffix(line.original.string.lstrip()).count("\n")
            raise UsageError(f"--env-file {path}, line {number}: expected NAME=VALUE, with matching quotes")
        if line.key and line.value is not None:
            values[line.key] = _evaluate(line.value, line.original.string.partition("=")[2].lstrip(), os.environ | values)
    if skipped := [name for name in HOST_VARIABLES if values.pop(name, None) is not None]:
        report(f"sparkd submit: Skipping {', '.join(skipped)} in {path}, because the workers have their own values.")
    return values


def apply(paths: Sequence[str], overrides: Mapping[str, str], properties: Properties) -> dict[str, str]:
    """Return the files' variables merged with `overrides`, and add the files' variables to the executors' properties. Raises UsageError."""
    values = {}
    for path in paths:
        for name, value in _read(path).items():
            values[name] = overrides.get(name, value)
    if values:
        added = {f"spark.executorEnv.{name}": value for name, value in values.items()}
        added = {key: value for key, value in added.items() if properties.sources.get(key) != "--conf"}
        pattern = "|".join(filter(None, (r"spark\.executorEnv\.", properties.values.get(REDACTION_KEY))))
        properties.override(added | {REDACTION_KEY: pattern}, "--env-file")
    return {**values, **overrides}
