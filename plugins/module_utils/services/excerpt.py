"""Select and mask log lines for error messages. No I/O."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass

from ..install.settings.secret_keys import find_secrets

MAX_LINES = 15
MAX_LINE_LENGTH = 300
#: An error that is older than this at a process's exit is not considered its cause.
FINAL_ERROR_S = 10
MASK = "***"
#: A secret with fewer characters than this is masked only as a complete word, because it could also occur inside ordinary words.
SHORT_SECRET = 6

_STACK_FRAME = re.compile(r"""\s+(?:at \S+\(|\.\.\. \d+ |File ".*", line \d+|[~^]+$)""")
_FAILURE = re.compile(r"(?i)error|exception|fatal|fail|caused by|denied|cannot|could not|unable|invalid|unrecognized|no such|not found")
_SETTING = re.compile(r"""\s*["']?(?:export\s+|-D)?([\w.-]+)\s*[=:\s]\s*(.+)""")
#: Matches a message of bash about spark-env-secrets.sh, which can quote any part of a secret.
_SECRET_SCRIPT = re.compile(r"(-secrets\.sh: (?:\w+: )?\w+ \d+: ).*")
_LABELED = re.compile(r"([\w.-]+)(?::|\s+->)\s+(?=(\S+))")
#: Matches a log line from its level on, and the JVM's own errors.
_ERROR = re.compile(r"\b(?:ERROR|FATAL|CRITICAL)\b|^Error\b|^Exception in thread")
_EXCEPTION = re.compile(r"[\w.$]+(?:Exception|Error)\b")
#: Matches systemd's report of a process's exit.
_EXIT = re.compile(r"\.service: (?:Main|Control) process exited|\.service: Failed with result|\.service: Deactivated")


@dataclass(frozen=True)
class _Entry:
    """An entry of the systemd journal. `invocation` identifies the unit's start."""

    time_s: float
    invocation: str | None
    message: str


@dataclass(frozen=True)
class Start:
    """Identifies the systemd journal entries that belong to one start of a unit.

    Entries count from the Unix time ``since``. ``previous`` is the systemd invocation id of the process that this start replaces, and its
    shutdown messages are omitted. ``current`` is the invocation id of an already running process, and all its entries are included.
    """

    since: float
    previous: str = ""
    current: str = ""


def log_lines_of_unit_start(journal: str, start: Start) -> Iterator[str]:
    """Yield the log lines that belong to the given start of a unit. `journal` is the output of ``journalctl -o json``."""
    for entry in _parse_journal_entries(journal):
        if entry.invocation == start.current or (entry.time_s >= start.since and entry.invocation != start.previous):
            yield from entry.message.splitlines()


def last_failure_lines(journal: str) -> list[str]:
    """Return the error with which the latest failed start ended, and that error's exception and root cause.

    The current start may not have failed yet. A process that was killed logs no error, so systemd's report is returned instead.
    """
    starts: dict[str | None, list[_Entry]] = {}
    for entry in _parse_journal_entries(journal):
        starts.setdefault(entry.invocation, []).append(entry)
    for entries in reversed(starts.values()):
        for index, entry in enumerate(entries):
            if _EXIT.search(entry.message):
                recent = [earlier.message for earlier in entries[: index + 1] if entry.time_s - earlier.time_s <= FINAL_ERROR_S]
                return _extract_fatal_error_lines("\n".join(recent).splitlines())
    return []


def _extract_fatal_error_lines(lines: list[str]) -> list[str]:
    for index, line in enumerate(lines):
        if match := _ERROR.search(line):
            exceptions = [following for following in lines[index + 1 : index + 2] if _EXCEPTION.match(following)]
            causes = [following for following in lines[index:] if following.startswith("Caused by: ")]
            is_repeated = causes and causes[-1].removeprefix("Caused by: ") in exceptions
            return [line[match.start() :], *exceptions, *([] if is_repeated else causes[-1:])]
    # Python prints an uncaught exception last, and a shell prints its error last.
    return lines[-2:]


def _parse_journal_entries(journal: str) -> Iterator[_Entry]:
    for line in journal.split("\n"):
        try:
            entry = json.loads(line)
            time_s = int(entry["__REALTIME_TIMESTAMP"]) / 1e6
            # journalctl prints a message with control characters as a list of bytes.
            message = entry["MESSAGE"] if isinstance(entry["MESSAGE"], str) else bytes(entry["MESSAGE"]).decode(errors="replace")
        except (ValueError, KeyError, TypeError):
            continue
        yield _Entry(time_s, entry.get("INVOCATION_ID") or entry.get("_SYSTEMD_INVOCATION_ID"), message)


def find_secrets_in_config(text: str) -> set[str]:
    """Return the secret values in a shell, properties or Java argument file."""
    found: set[str] = set()
    for line in text.splitlines():
        if setting := _SETTING.match(line):
            found.update(find_secrets(setting[1], setting[2].strip().strip("\"'")))
        found.update(find_secrets("", line))
    return found


def mask_secrets(line: str, known: Collection[str]) -> str:
    """Mask the ``known`` secrets in a log line, and any value that follows a credential's name, as in "password: VALUE"."""
    line = re.sub(r"(://[^\s?]*\?)\S+", rf"\1{MASK}", _SECRET_SCRIPT.sub(rf"\1{MASK}", line))
    secrets = {*known, *find_secrets("", line)}
    for key, value in _LABELED.findall(line):
        # In "/some/path: text" and "SomeException: text", the word before the colon is not the name of a setting.
        if f"/{key}:" not in line and not key.endswith(("Exception", "Error")):
            secrets.update(find_secrets(key, value))
    for secret in sorted(filter(None, secrets), key=len, reverse=True):
        line = line.replace(secret, MASK) if len(secret) >= SHORT_SECRET else re.sub(rf"(?<!\w){re.escape(secret)}(?!\w)", MASK, line)
    return line


def build_log_excerpt(lines: Iterable[str], known_secrets: Collection[str], limit: int = MAX_LINES) -> list[str]:
    """Return at most ``limit`` masked lines in their original order, without stack frames and without the repetitions of a crash loop.

    The earliest error lines are selected first, because they usually name the cause. The last lines of the log fill the remaining space.
    """
    distinct: dict[str, str] = {}
    for line in lines:
        if line.strip() and not _STACK_FRAME.match(line):
            distinct.setdefault(re.sub(r"\d+", "0", line), line)
    candidates = list(distinct.values())
    failures = [index for index, line in enumerate(candidates) if _FAILURE.search(line)][: limit * 2 // 3]
    chosen = list(dict.fromkeys([*failures, *reversed(range(len(candidates)))]))[:limit]
    # Mask secrets before truncating a line. A truncated secret would no longer be recognized, and its beginning would be shown.
    masked = (re.sub(r"[\x00-\x1f\x7f]", " ", mask_secrets(candidates[index], known_secrets)).strip() for index in sorted(chosen))
    return [line if len(line) <= MAX_LINE_LENGTH else f"{line[: MAX_LINE_LENGTH - 3]}..." for line in masked]
