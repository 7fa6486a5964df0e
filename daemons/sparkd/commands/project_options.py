"""The options of `sparkd submit` for Python projects and environment files."""

from __future__ import annotations

import argparse
import io
import os
import re
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ..client.submit_defaults import Properties
from ..shared.secret_keys import REDACTION_KEY
from .common import UsageError, report

#: These variables describe the machine on which an environment file was written, and would break a job on a worker.
HOST_VARIABLES = ("PATH", "JAVA_HOME", "SPARK_HOME", "SPARK_LOCAL_IP", "PYSPARK_PYTHON", "PYSPARK_DRIVER_PYTHON")
_REFERENCE = re.compile(r"\\\$|\$(?P<bare>\w+)|\$\{(?P<braced>\w+)(?::-(?P<default>[^}]*))?\}")


def add_options(options: argparse.ArgumentParser) -> None:
    """Add the options to the parser."""
    group = options.add_argument_group("Python projects")
    about = "upload the project in DIR with its locked dependencies, and run -m, --py, or the entry point after --; needs uv"
    group.add_argument("--project", default="", metavar="DIR", help=about)
    group.add_argument("-m", "--module", default="", help="module of the project to run, as with python -m")
    group.add_argument("--extra", action="append", default=[], metavar="NAME", help="also install this extra of the project")
    group.add_argument("--group", action="append", default=[], metavar="NAME", help="also install this dependency group")
    about = "set the variables in FILE for the driver and the executors, and hide their values as secrets"
    group.add_argument("--env-file", action="append", default=[], metavar="FILE", help=about)


def program(args: Any, words: list[str]) -> list[str]:
    """Validate the options, and return the driver's arguments. Sets `args.working_dir` to the project. Raises UsageError."""
    if not args.project:
        for option, value in (("-m", args.module), ("--extra", args.extra), ("--group", args.group)):
            if value:
                raise UsageError(f"{option} requires --project DIR{' instead of --working-dir' if args.working_dir else ''}")
        return words
    if args.working_dir:
        raise UsageError("--project and --working-dir cannot be used together; --project already uploads its directory")
    if args.jar:
        raise UsageError(f"--project and --jar cannot be used together; for a jar, pass --working-dir {shlex.quote(args.project)} instead")
    if not Path(args.project).is_dir():
        raise UsageError(f"--project {args.project}: there is no such directory; pass the project's top directory")
    if args.module and args.py:
        raise UsageError("-m and --py cannot be used together")
    if "/" in args.module or args.module.endswith(".py"):
        raise UsageError(f"-m {args.module}: expected a module name such as shop.daily; run a file with --py {shlex.quote(args.module)}")
    if not (args.module or args.py):
        if not words or words[0].startswith("-"):
            raise UsageError("nothing to run: pass -m MODULE, --py FILE, or an entry point after -- (see sparkd submit --help)")
        if words[0] == "spark-submit":
            raise UsageError("spark-submit would ignore the submission's settings; pass the program with --py and its options before --")
        if words[0] in ("uv", "poetry", "pipenv") and words[1:2] == ["run"]:
            raise UsageError(f"--project already provides the project's environment; remove `{words[0]} run` from the command")
    args.working_dir = args.project
    return ["python", "-m", args.module, *words] if args.module else words


def started(words: Sequence[str]) -> str:
    """Return the program that a command starts, which is the file in `python FILE`."""
    return words[1] if words[0] in ("python", "python3") and words[1:] and words[1].endswith(".py") else words[0]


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

    from ..client.projects.documents import read_text

    if not Path(path).exists():
        raise UsageError(f"--env-file {path}: there is no such file")
    text, values = read_text(Path(path)), dict[str, str]()
    for line in parse_stream(io.StringIO(text)):
        if line.error or {"\0", "\ufffd"} & {*f"{line.key}{line.value}"}:  # The message omits the line, which may have a secret.
            number = line.original.line + line.original.string.removesuffix(line.original.string.lstrip()).count("\n")
            raise UsageError(f"--env-file {path}, line {number}: expected NAME=VALUE in UTF-8, with matching quotes")
        if line.key and line.value is not None:
            values[line.key] = _evaluate(line.value, line.original.string.partition("=")[2].lstrip(), os.environ | values)
    if skipped := [name for name in HOST_VARIABLES if values.pop(name, None) is not None]:
        report(f"sparkd submit: Skipping {', '.join(skipped)} in {path}, because the workers have their own values.")
    return values


def environment(files: Sequence[str], given: Mapping[str, str], properties: Properties) -> dict[str, str]:
    """Return the driver's variables, and add those of the files to the executors' properties. `given` has precedence. Raises UsageError."""
    values = {name: given.get(name, value) for path in files for name, value in _read(path).items()}
    if values:
        added = {f"spark.executorEnv.{name}": value for name, value in values.items()}
        added = {key: value for key, value in added.items() if properties.sources.get(key) != "--conf"}
        pattern = "|".join(filter(None, (r"spark\.executorEnv\.", properties.values.get(REDACTION_KEY))))
        properties.override(added | {REDACTION_KEY: pattern}, "--env-file")
    return {**values, **given}
