"""Read configuration files: spark-env.sh, Java options, properties files and secrets. Every error names the file."""

from __future__ import annotations

import codecs
import contextlib
import os
import re
import signal
import stat
import subprocess
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from ..shared import text_files
from ..shared.secret_keys import Secret, is_common_non_secret_value, redact
from . import limits
from .quoting import split_quoted_words

MASKED = "(secret)"
#: Maximum number of reported output lines of spark-env.sh, and the maximum length of each.
OUTPUT_LINES, OUTPUT_LINE_LENGTH = 10, 300
#: Timeout for running spark-env.sh, which can contain arbitrary commands.
ENV_TIMEOUT_S = 10.0
#: The character that `read` substitutes for bytes that are not valid UTF-8. It is allowed in comments, but rejected in keys and values.
UNREADABLE = "\ufffd"
#: Maximum size of a configuration file in bytes.
FILE_LIMIT = text_files.SETTINGS_LIMIT
MIN_SECRET_BYTES = 16

# A bash command that sources spark-env.sh ($1). It then prints the resource limits and the environment variables to stdout, separated
# by zero bytes. The script's own output goes to stderr. PS4 gives the output of `set -x` the same prefix as bash's errors.
_SOURCE = (
    """bash -n -- "$1" || exit 3; exec 3>&1 1>&2; PS4='+ ${BASH_SOURCE-}: line $LINENO: '; set -a; . "$1"; set +ax; """
    f'{{ {limits.REPORT}; printf "\\0"; }} >&3; exec env -0 >&3'
)
#: Matches the prefix of bash's messages, such as "FILE: line 3: " or "FILE: eval: line 3: ". bash translates the word "line".
_LOCATION = re.compile(r"(?:\++ )?([^:]+): (?:[\w ]+: )?\w+ \d+ ?: ")


class FileProblem(Exception):
    """A configuration file cannot be used. The message gives the file and the reason."""


def read_config_text(path: Path) -> str:
    """Return a configuration file's text. As in Spark, invalid UTF-8 is replaced with U+FFFD. Raises FileProblem."""
    return _read_config_bytes(path).decode("utf-8-sig", errors="replace")  # utf-8-sig skips the byte-order mark that Windows editors add.


def _read_config_bytes(path: Path) -> bytes:
    with _convert_read_errors(path):
        return text_files.read_bytes(path)


@contextlib.contextmanager
def _convert_read_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise FileProblem(f"{path} cannot be read: {error.strerror or error}") from None
    except text_files.TextFileError as error:
        raise FileProblem(str(error)) from None


def conf_dir(environ: Mapping[str, str]) -> Path | None:
    """Return SPARK_CONF_DIR, which defaults to SPARK_HOME/conf as in bin/load-spark-env.sh."""
    if environ.get("SPARK_CONF_DIR"):
        return Path(environ["SPARK_CONF_DIR"])
    return Path(environ["SPARK_HOME"]) / "conf" if environ.get("SPARK_HOME") else None


def load_spark_env(
    environ: Mapping[str, str], timeout_s: float = ENV_TIMEOUT_S, told: Callable[[str], None] | None = None
) -> dict[str, str]:
    """Return the environment after `set -a; . spark-env.sh`. See `source_spark_env`. Raises FileProblem."""
    return source_spark_env(environ, timeout_s, told)[0]


def source_spark_env(
    environ: Mapping[str, str], timeout_s: float = ENV_TIMEOUT_S, told: Callable[[str], None] | None = None
) -> tuple[dict[str, str], limits.ProcessLimits]:
    """Return the environment and limits after spark-env.sh. The script is skipped if SPARK_ENV_LOADED is set. Raises FileProblem.

    If the script succeeds, the callback `told` receives each of its last output lines. These lines may be error messages, because bash
    continues after a failed command.
    """
    folder = conf_dir(environ)
    path = folder / "spark-env.sh" if folder else None
    if path is None or environ.get("SPARK_ENV_LOADED") or not path.is_file():
        return dict(environ), limits.ProcessLimits()
    _reject_crlf_and_bom(path)
    given = {**environ, "SPARK_ENV_LOADED": "1", "SPARK_CONF_DIR": str(folder)}
    try:
        child = subprocess.Popen(
            ["bash", "-c", _SOURCE, "spark-env.sh", str(path)],
            env=given,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            start_new_session=True,
        )
    except OSError as error:
        raise FileProblem(f"{path} cannot be read: cannot start bash: {error}") from None
    try:
        out, err = child.communicate(timeout=timeout_s)
    except subprocess.TimeoutExpired:
        os.killpg(child.pid, signal.SIGKILL)
        child.communicate()
        raise FileProblem(f"{path} timed out after {timeout_s:g} s") from None
    if child.returncode != 0 or b"\0" not in out:
        raise FileProblem(f"{path} failed (exit code {child.returncode}): {'; '.join(_redacted_output_tail(err)) or 'no error output'}")
    if told is not None:
        for line in _redacted_output_tail(err):
            told(line if line.startswith(str(path)) else f"{path} printed: {line}")
    found = {}
    report, *items = out.decode(errors="surrogateescape").split("\0")
    for item in items:
        name, equals, value = item.partition("=")
        if equals and name not in ("_", "SHLVL", "PWD", "OLDPWD") and not name.startswith("BASH_FUNC_"):
            found[name] = value
    return found, limits.parse_limits(report)


def _redacted_output_tail(output: bytes) -> list[str]:
    """Return the last lines of a script's output, truncated and without secrets.

    bash quotes a script in its errors and with `set -x`. For a private script, only the location of such a message is returned.
    """
    shown: list[str] = []
    hidden = False
    for line in filter(None, map(str.strip, output.decode(errors="replace").splitlines())):
        location = _LOCATION.match(line)
        # A line without a location may continue a quoted value.
        hidden = is_private_file(Path(location[1])) if location else hidden
        if not hidden:
            before, mask, _ = redact(line, MASKED).partition(MASKED)
            shown.append((before + mask)[:OUTPUT_LINE_LENGTH])
        elif location and (note := f"{location[0]}the message is not shown, because the file is private") not in shown[-1:]:
            shown.append(note)
    return shown[-OUTPUT_LINES:]


def is_private_file(path: Path) -> bool:
    """Return whether other users cannot read a file. Messages do not quote such a file, because it may contain secrets."""
    try:
        return not path.stat().st_mode & stat.S_IROTH
    except (OSError, ValueError):
        return False


def _reject_crlf_and_bom(path: Path) -> None:
    """Raise FileProblem for Windows line endings or a byte-order mark, which bash misreads silently or with an obscure error."""
    text = _read_config_bytes(path)
    if b"\r\n" in text:
        raise FileProblem(
            f"{path} has Windows line endings, which would become part of each value. To fix it, run: sed -i 's/\\r$//' {path}"
        )
    if text.startswith(codecs.BOM_UTF8):
        raise FileProblem(
            f"{path} begins with a byte-order mark, which bash reads as a command. To fix it, run: sed -i '1s/^\\xef\\xbb\\xbf//' {path}"
        )


def split_launcher_options(text: str) -> list[str]:
    """Split a string of options as Spark's launcher does. Raises ValueError (CommandBuilderUtils.parseOptionString)."""
    return split_quoted_words(text, escaping=("", '"'), escaped=_require_escaped_character, closed=True)


def _require_escaped_character(letters: Iterator[str]) -> str:
    for letter in letters:
        return letter
    raise ValueError("the value ends in a backslash")


def split_argument_file(text: str) -> list[str]:
    """Split a java @file into arguments, handling quotes, escapes and # comments (java(1), "Command-Line Argument Files")."""
    return split_quoted_words(text, escaping=("'", '"'), escaped=_decode_argument_file_escape, comments=True)


def _decode_argument_file_escape(letters: Iterator[str]) -> str:
    letter = next(letters, "")
    if letter == "\n":  # This is a line continuation, so skip the next line's leading whitespace.
        for following in letters:
            if following not in " \t":
                return following
        return ""
    return {"n": "\n", "r": "\r", "t": "\t", "f": "\f"}.get(letter, letter)


def parse_java_options(text: str, name: str) -> tuple[dict[str, tuple[str, str]], list[str]]:
    """Parse Java options. Return the -D properties as key -> (value, source), and the remaining options. Raises FileProblem.

    `name` is the environment variable that holds `text`. As in the java launcher, @file arguments are expanded, but not recursively.
    """
    try:
        words = split_launcher_options(text)
    except ValueError as error:
        raise FileProblem(f"{name} cannot be read: {error}") from None
    properties: dict[str, tuple[str, str]] = {}
    others: list[str] = []
    for word in words:
        inside, where, hidden = [word], name, False
        if word.startswith("@") and not word.startswith("@@"):
            where = f"{word[1:]} (named in {name})"
            try:
                text = read_config_text(Path(word[1:]))
                if UNREADABLE in text:
                    raise FileProblem(f"{word[1:]} is not UTF-8")
                inside, hidden = split_argument_file(text), is_private_file(Path(word[1:]))
            except FileProblem as error:
                raise FileProblem(f"{name} refers to an unusable argument file: {error}") from None
        for option in inside:
            if option.startswith("-D"):
                key, _, value = option[2:].partition("=")
                properties[key] = (Secret(value) if hidden and not is_common_non_secret_value(value) else value, where)
            else:
                others.append(option)
    return properties, others


def parse_properties(text: str) -> dict[str, str]:
    """Parse a properties file like java.util.Properties.load, and trim the values as Spark does. Raises ValueError."""
    return {entry.key: entry.value for entry in parse_property_entries(text)}


class PropertyEntry(NamedTuple):
    """An entry of a properties file. `written` is the value with its escape sequences."""

    line: int
    key: str
    value: str
    written: str


def parse_property_entries(text: str) -> Iterator[PropertyEntry]:
    """Yield each entry of a properties file. Raises ValueError."""
    for number, logical in _join_continuation_lines(text):
        end = 0
        while end < len(logical) and logical[end] not in "=: \t\f":
            end += 2 if logical[end] == "\\" else 1
        value = logical[end:].lstrip(" \t\f")
        if value[:1] in ("=", ":"):
            value = value[1:].lstrip(" \t\f")
        try:
            if UNREADABLE in logical or "\0" in logical:
                raise ValueError("the line is not UTF-8; save the file as UTF-8, or use an escape such as \\u00e9")
            yield PropertyEntry(number, _unescape_property(logical[:end]), _strip_except_line_breaks(_unescape_property(value)), value)
        except ValueError as error:
            raise ValueError(f"line {number}: {error}") from None


def _strip_except_line_breaks(value: str) -> str:
    """Strip whitespace except line breaks, which are valid values of delimiter settings (Utils.trimExceptCRLF)."""
    return value.strip("".join(letter for letter in set(value) if letter.isspace() and letter not in "\r\n"))


def _join_continuation_lines(text: str) -> Iterator[tuple[int, str]]:
    pending, first = "", 0
    for number, natural in enumerate(text.replace("\r\n", "\n").replace("\r", "\n").split("\n"), 1):
        part = natural.lstrip(" \t\f")
        if not pending and (not part or part[0] in "#!"):
            continue
        first = first if pending else number
        if (len(part) - len(part.rstrip("\\"))) % 2:
            pending += part[:-1]
            continue
        if pending + part:
            yield first, pending + part
        pending = ""
    if pending:
        yield first, pending


def _unescape_property(text: str) -> str:
    out: list[str] = []
    letters = iter(text)
    for letter in letters:
        if letter != "\\":
            out.append(letter)
            continue
        escaped = next(letters, "")
        if escaped == "u":
            digits = "".join(next(letters, "") for _ in range(4))
            try:
                out.append(chr(int(digits, 16)))
            except ValueError:
                raise ValueError("a \\u escape needs four hexadecimal digits; write a backslash as \\\\") from None
        else:
            out.append({"n": "\n", "r": "\r", "t": "\t", "f": "\f"}.get(escaped, escaped))
    try:
        # Java writes a character above U+FFFF as two escapes.
        return "".join(out).encode("utf-16-le", "surrogatepass").decode("utf-16-le")
    except UnicodeDecodeError:
        raise ValueError("a \\u escape is half of a surrogate pair; add the other half, or write the character in UTF-8") from None


def read_private_bytes(path: Path) -> bytes:
    """Return a file's bytes without surrounding whitespace. Raises FileProblem if other users can read or change the file."""
    with _convert_read_errors(path):
        _require_private_mode(path)
        return text_files.read_first_bytes(path, FILE_LIMIT).strip()


def read_private_text(path: Path) -> str:
    """Return a file's text. Raises FileProblem if other users can read or change the file, or if it is too large or not text."""
    with _convert_read_errors(path):
        _require_private_mode(path)
        return text_files.read_text(path)


def _require_private_mode(path: Path) -> None:
    found = path.stat()
    if not stat.S_ISREG(found.st_mode):
        raise FileProblem(f"{path} is not a regular file")
    if found.st_mode & (stat.S_IROTH | stat.S_IWOTH | stat.S_IWGRP):
        raise FileProblem(
            f"{path} contains a secret, but other users can read or change it (mode {stat.S_IMODE(found.st_mode):04o}); "
            f"run: chmod 0640 {path}"
        )


def read_secret(path: Path) -> bytes:
    """Return a secret file's bytes without surrounding whitespace. Raises FileProblem if its mode is unsafe or it is too short."""
    data = read_private_bytes(path)
    if len(data) < MIN_SECRET_BYTES:
        fix = "generate one with: openssl rand -base64 32"
        raise FileProblem(f"{path} contains {len(data)} bytes, but a secret needs at least {MIN_SECRET_BYTES}; {fix}")
    return data
