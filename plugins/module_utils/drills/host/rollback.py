"""Generate the scripts that roll back faults, and parse a host's log of faults (the journal). Times are Unix timestamps. No I/O."""

from __future__ import annotations

import json
import re
import shlex
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

#: All units that drills start carry this prefix, so that one pattern finds them.
PREFIX = "spark-ha-drill"
#: The name prefix of systemd units that keep a fault active, such as a loop that pauses a process. The cleanup stops them first.
FAULT_UNITS = f"{PREFIX}-fault-"
#: The prefix of rollback timers and services.
UNDO_UNITS = f"{PREFIX}-undo-"
#: The timeout of each rollback command, in seconds.
COMMAND_S = 90
#: The maximum delay of a rollback timer, in seconds.
AFTER_S_MAX = 24 * 3600
#: What triggered a rollback. `hand` means that a user ran the script.
DRILL, TIMER, NEXT_DRILL, HAND = "drill", "timer", "next drill", "hand"

_NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,63}")
_SCRIPT = re.compile(r"undo-([a-z0-9][a-z0-9_-]{0,63})\.sh")


class FaultError(Exception):
    """A fault or rollback is invalid or has failed."""


def validate_fault_or_drill_name(what: str, name: str) -> str:
    """Validate and return a fault or drill name, which is used in paths, unit names and shell scripts. Raises FaultError."""
    if not _NAME.fullmatch(name):
        raise FaultError(f"{what} {name[:80]!r} is invalid: use 1 to 64 of a-z, 0-9, _ and -, starting with a letter or digit")
    return name


def validate_commands(what: str, commands: Any) -> list[list[str]]:
    """Validate commands and return them as argument lists, which no shell interprets. Raises FaultError."""
    if not isinstance(commands, list):
        raise FaultError(f"{what} is not a list of commands")
    checked = []
    for number, command in enumerate(commands, 1):
        if not isinstance(command, list) or not command:
            raise FaultError(f"command {number} of {what} is not a list of arguments: {str(command)[:80]!r}")
        for word in command:
            if isinstance(word, bool) or not isinstance(word, str | int) or "\0" in str(word):
                raise FaultError(f"command {number} of {what} contains the invalid argument {str(word)[:80]!r}")
        checked.append([str(word) for word in command])
        if not checked[-1][0]:
            raise FaultError(f"command {number} of {what} names no program")
    return checked


def validate_timer_delay(seconds: int) -> int:
    """Validate and return the delay of a rollback timer, in seconds. Raises FaultError."""
    if not 1 <= seconds <= AFTER_S_MAX:
        raise FaultError(f"after_s is {seconds}; it must be 1 to {AFTER_S_MAX}")
    return seconds


def script_name(fault: str) -> str:
    """Return the file name of a fault's rollback script."""
    return f"undo-{fault}.sh"


def fault_name_from_script(file_name: str) -> str | None:
    """Return the fault name in a rollback script's file name, or None for any other file."""
    found = _SCRIPT.fullmatch(file_name)
    return found[1] if found else None


def rollback_unit_name(fault: str) -> str:
    """Return the name of a fault's rollback unit, without the .timer or .service suffix."""
    return UNDO_UNITS + fault


def build_rollback_script(fault: str, drill: str, undo: Sequence[Sequence[str]], itself: str, journal: str) -> str:
    """Return a rollback script. It runs every command even if one fails, and deletes itself only if all commands succeed.

    The script's argument says what triggered the rollback, and is written to the fault log (`journal`). With the arguments `after N`, the
    script sleeps for N seconds first. A failure to write the log does not fail the rollback. All commands are in one shell function, so
    that the shell has read the entire file before the first command runs.
    """
    lines = [
        "#!/bin/sh",
        f"# Rolls back the fault {fault} of the drill {drill}, then deletes itself. To run it manually as root: sh {itself}",
        "umask 077",
        'export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"',
        "main() {",
        f'  if [ "$1" = after ]; then sleep "$2"; exec /bin/sh {shlex.quote(itself)} {TIMER}; fi',
        "  failed=0",
        f'  case "$1" in {DRILL} | {TIMER} | {shlex.quote(NEXT_DRILL)}) by=$1 ;; *) by={HAND} ;; esac',
    ]
    for command in undo:
        text = shlex.join(command)
        lines.append(f"  timeout -k 5 {COMMAND_S} {text} || {{ printf 'exited with %s: %s\\n' $? {shlex.quote(text)} >&2; failed=1; }}")
    lines += [
        "  event=undone; [ $failed = 0 ] || event=failed",
        f'  printf \'{{"event":"%s","fault":"{fault}","drill":"{drill}","by":"%s","at":%s}}\\n\' "$event" "$by" "$(date +%s.%N)"'
        f" >>{shlex.quote(journal)} || :",
        f"  [ $failed = 0 ] && rm -f {shlex.quote(itself)}",
        "  exit $failed",
        "}",
        'main "$@"',
    ]
    return "\n".join(lines) + "\n"


def format_journal_line(event: str, at: float, **more: Any) -> str:
    """Return a line for the host's log of faults.

    The events are "armed" (the rollback timer was set), "injected", "undone", "failed", and "healed" (a cleanup of all faults has
    completed).
    """
    return json.dumps({"event": event, "at": round(at, 3), **more}, separators=(",", ":")) + "\n"


def parse_journal(lines: Iterable[str]) -> list[dict[str, Any]]:
    """Return the journal's entries. Invalid lines are skipped, because a power loss can truncate a line."""
    entries = []
    for text in lines:
        try:
            entry = json.loads(text)
        except ValueError:
            continue
        if isinstance(entry, dict) and isinstance(entry.get("event"), str) and isinstance(entry.get("at"), int | float):
            entries.append(entry)
    return entries


def entries_since_last_cleanup(entries: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the fault log entries that follow the last completed cleanup. They belong to a drill that is running or was interrupted."""
    last = max((number for number, entry in enumerate(entries) if entry["event"] == "healed"), default=-1)
    return list(entries[last + 1 :])


@dataclass(frozen=True)
class FaultRecord:
    """The history of one fault, timed by the host's wall clock. `by` is empty until the fault is rolled back."""

    fault: str
    drill: str
    armed_s: float
    injected_s: float | None = None
    undone_s: float | None = None
    by: str = ""

    def describe_fault(self) -> str:
        """Describe the fault and its rollback in one sentence."""
        fault = f"drill {self.drill}: the fault {self.fault}"
        subject = (
            f"{fault} of {format_utc_time(self.injected_s)}"
            if self.injected_s is not None
            else f"{fault}, armed at {format_utc_time(self.armed_s)},"
        )
        if self.undone_s is None:
            return f"{subject} was not rolled back"
        triggers = {TIMER: "the host's timer", DRILL: "the drill", NEXT_DRILL: "a later cleanup", HAND: "a user"}
        return f"{subject} was rolled back by {triggers.get(self.by, self.by)} at {format_utc_time(self.undone_s)}"


def fault_records(entries: Iterable[dict[str, Any]]) -> list[FaultRecord]:
    """Return a record for every fault whose rollback timer was set, in order. A fault that was set up twice has two records."""
    records: list[FaultRecord] = []
    latest: dict[str, int] = {}
    for entry in entries:
        fault, event, at = str(entry.get("fault", "")), entry["event"], float(entry["at"])
        if event == "armed":
            latest[fault] = len(records)
            records.append(FaultRecord(fault, str(entry.get("drill", "")), at))
        elif fault in latest:
            now = records[latest[fault]]
            if event == "injected":
                records[latest[fault]] = FaultRecord(now.fault, now.drill, now.armed_s, at)
            elif event == "undone" and now.undone_s is None:
                records[latest[fault]] = FaultRecord(now.fault, now.drill, now.armed_s, now.injected_s, at, str(entry.get("by", "")))
    return records


def describe_interrupted_faults(entries: Sequence[dict[str, Any]], leftovers: bool) -> list[str]:
    """Describe each fault that the drill did not roll back as planned.

    If `leftovers` is true, a new drill is starting, and every fault since the last cleanup was left by an interrupted drill. Otherwise a
    drill is ending, and only the faults that the host's safety timer had to roll back are described.
    """
    found = fault_records(entries_since_last_cleanup(entries))
    return [course.describe_fault() for course in found if leftovers or course.by == TIMER]


def format_utc_time(at: float) -> str:
    """Format a Unix timestamp in UTC."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(at))


def units_to_stop(units: Iterable[str], keep: Iterable[str]) -> tuple[list[str], list[str], list[str]]:
    """Return the drill's systemd units to stop, in three lists: rollback timers, units that keep a fault active, and all others.

    Units in `keep` are omitted. Services that run a rollback are also omitted, so that a rollback in progress can finish.
    """
    timers, faults, others = [], [], []
    for unit in sorted(set(units) - set(keep)):
        if unit.startswith(UNDO_UNITS):
            timers += [unit] if unit.endswith(".timer") else []
        elif unit.startswith(FAULT_UNITS):
            faults.append(unit)
        elif unit.startswith(f"{PREFIX}-"):
            others.append(unit)
    return timers, faults, others
