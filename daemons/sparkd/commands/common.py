"""Options, error types and output formatting that the subcommands share."""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import re
import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from itertools import takewhile
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn, TextIO

from ..util.typos import closest_name

if TYPE_CHECKING:
    from ..client.rest import Client

FAILED = 1
USAGE = 2
#: Maximum width of a table column in characters. Ids and most names fit.
COLUMN = 48
CA_FILE_HELP = "CA certificate that verifies the masters; turns on TLS unless an address starts with http:// (default: SPARKD_CA_FILE)"


class Failure(Exception):
    """A command failed. The CLI prints the message and exits with code 1."""


class UsageError(Exception):
    """A command has invalid arguments. The CLI prints the message and exits with code 2."""


class Parser(argparse.ArgumentParser):
    """Argument parser that reports a usage error in one line, points to --help, and suggests a name for a mistyped option."""

    # argparse passes only a message to `error`, and that message can be about the value after a mistyped option.
    _words: Sequence[str] = ()

    def parse_args(self, args: Iterable[str] | None = None, namespace: Any = None) -> Any:
        """Parse a command line. Raises UsageError."""
        self._words = sys.argv[1:] if args is None else list(args)
        return super().parse_args(self._words, namespace)

    def parse_intermixed_args(self, args: Iterable[str] | None = None, namespace: Any = None) -> Any:
        """Parse a command line that can have options between its operands. Raises UsageError."""
        self._words = sys.argv[1:] if args is None else list(args)
        return super().parse_intermixed_args(self._words, namespace)

    def error(self, message: str) -> NoReturn:
        """Raise UsageError instead of printing the usage text and exiting."""
        text = f"{message} (see {self.prog} --help)"
        suggestion = self.suggest_option_correction(self._words)
        raise UsageError(f"{text}; {suggestion}" if suggestion else text)

    def suggest_option_correction(self, words: Sequence[str]) -> str:
        """Return a question that corrects the first mistyped option in `words`, or ""."""
        known = self._option_string_actions
        documented = [flag for flag, action in known.items() if action.help != argparse.SUPPRESS]
        for word in takewhile(lambda word: word != "--", words):
            flag = word.partition("=")[0]
            closest = closest_name(flag, documented) if flag.startswith("-") and flag not in known else ""
            if closest:
                return f"did you mean {closest} instead of {flag}?"
        return ""


def create_command_parser(name: str, about: str, epilog: str = "") -> Parser:
    """Create the argument parser for a subcommand."""
    return Parser(
        prog=f"sparkd {name}", description=about, epilog=epilog, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False
    )


class ConnectionOptions(NamedTuple):
    """The values of the connection options that `add_connection_options` declares."""

    masters: str
    token_file: str
    ca_file: str
    patience: float | None


def add_connection_options(options: argparse.ArgumentParser, json_output: bool = True, waits_for_driver: bool = False) -> None:
    """Add the options shared by all commands that connect to the leader."""
    group = options.add_argument_group("connection options")
    group.add_argument(
        "--masters",
        "--master",
        default="",
        metavar="H1:6066,H2:6066",
        help="REST addresses, or a spark:// URL whose hosts use REST port 6066 (default: SPARKD_MASTERS, spark.master, or localhost)",
    )
    group.add_argument(
        "--token-file", default="", metavar="FILE", help="file with a bearer token or a JWS signing key (default: SPARKD_TOKEN_FILE)"
    )
    group.add_argument("--ca-file", default="", metavar="FILE", help=CA_FILE_HELP)
    about = "how long to wait for a leader, or forever (default: 60s"
    about += ", but forever while the command waits for a job)" if waits_for_driver else ")"
    group.add_argument("--patience", type=_parse_patience, metavar="TIME", help=about)
    if json_output:
        options.add_argument("--json", action="store_true", help="print the output as JSON")


def add_patience_option(options: argparse._ActionsContainer, about: str, default_s: float) -> None:
    """Add --patience with a fixed default."""
    about += f", or forever (default: {default_s:g}s)"
    options.add_argument("--patience", type=_parse_patience, default=default_s, metavar="TIME", help=about)


def _parse_patience(text: str) -> float:
    """Parse a duration into seconds, or "forever" into infinity."""
    return float("inf") if text == "forever" else parse_duration_s(text)


def parse_duration_s(text: str) -> float:
    """Parse a duration argument such as "30s" into seconds."""
    from ..config.values import parse_duration_s as parse

    try:
        found = parse(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f"{text!r}: expected {error}") from None
    if found < 0:
        raise argparse.ArgumentTypeError(f"{text!r}: must not be negative")
    return found


def integer_argument_type(least: int, most: int = 1_000_000) -> Any:
    """Return an argparse type that accepts integers from `least` to `most`."""
    from ..config.values import IntegerRange

    def parse_integer(text: str) -> int:
        try:
            return IntegerRange(least, most)(text)
        except ValueError as error:
            raise argparse.ArgumentTypeError(f"{text!r}: expected {error}") from None

    return parse_integer


def create_client(args: argparse.Namespace | ConnectionOptions) -> Client:
    """Create a REST client from the connection options. Raises UsageError."""
    from ..client.rest import ClientError, connect

    try:
        return connect(args.masters, os.environ, args.token_file, args.patience, args.ca_file)
    except ClientError as error:
        raise UsageError(str(error)) from None


def format_local_time(value: object) -> str:
    """Format a Unix time in milliseconds as local time."""
    if not isinstance(value, (int, float)) or value <= 0:
        return ""
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(value / 1000))


def print_json(value: object) -> None:
    """Print a value as JSON on stdout. Unprintable characters are escaped, because they could control the terminal or reorder its text."""
    text = json.dumps(value, indent=1, ensure_ascii=sys.stdout.encoding not in ("utf-8", "UTF-8", None))
    print(re.sub(r"[^\n -~]", _escape_unless_printable, text))


def _escape_unless_printable(match: re.Match[str]) -> str:
    character = match[0]
    return character if character.isprintable() else json.dumps(character).strip('"')


def format_table(head: Sequence[str], rows: Sequence[Sequence[object]]) -> str:
    """Format rows as a text table with right-aligned numbers. A cell longer than COLUMN widens only its own row."""
    texts = [[_format_cell(cell) for cell in row] for row in rows]
    widths = [max([len(name), *(len(row[column]) for row in texts if len(row[column]) <= COLUMN)]) for column, name in enumerate(head)]
    right = [bool(rows) and all(isinstance(row[column], (int, float)) for row in rows) for column in range(len(head))]

    def format_row(cells: Sequence[str]) -> str:
        return "  ".join(
            cell.rjust(width) if flag else cell.ljust(width) for cell, width, flag in zip(cells, widths, right, strict=True)
        ).rstrip()

    return "\n".join([format_row(head), *map(format_row, texts)])


def _format_cell(value: object) -> str:
    """Return a value as text with control characters replaced, because names come from untrusted submitters."""
    text = "" if value is None else str(value)
    return "".join(letter if letter.isprintable() else "?" for letter in text)


def replace_control_characters(text: str) -> str:
    """Replace control characters, so that the text cannot inject terminal escape sequences."""
    return _format_cell(text)


def print_stderr(text: str) -> None:
    """Print a human-readable message on stderr."""
    print(text, file=sys.stderr, flush=True)


@contextlib.contextmanager
def ignoring_closed_pipe(stream: TextIO) -> Iterator[None]:
    """Flush a block's output. If the reader has closed the pipe, as `head` does, discard this and all later output to `stream`."""
    try:
        yield
        stream.flush()
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def print_stderr_if_open(text: str) -> None:
    """Print a message if stderr is still open. An orchestrator may close it when it cancels the task."""
    with contextlib.suppress(OSError), ignoring_closed_pipe(sys.stderr):
        print_stderr(replace_control_characters(text))


def sparkd_command_name() -> str:
    """Return the command that runs sparkd on this host: "sparkd" if it is on PATH, or else the command that started this process."""
    import shutil

    if shutil.which("sparkd"):
        return "sparkd"
    started = sys.argv[0]
    if started.endswith("/sparkd"):
        return os.path.relpath(started) if started.startswith(os.getcwd() + "/") else started  # noqa: PTH109
    return f"{sys.executable} -m sparkd.cli"
