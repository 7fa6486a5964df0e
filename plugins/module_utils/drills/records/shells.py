"""Parse the spark-shell results that roles/drill/files/shell.py recorded. Times use the monotonic clock of its host. No I/O."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from ...observations import convert_json_lines


@dataclass(frozen=True)
class Answer:
    """The result of one shell command. `session` identifies the shell session, and `executors` lists active executors as host:port."""

    begin: float
    end: float
    ok: bool
    error: str | None
    session: str = ""
    app: str = ""
    executors: frozenset[str] = frozenset()


@dataclass
class Session:
    """One spark-shell session. `lost` has the error message if the shell exited unexpectedly."""

    prompt_s: float | None = None
    ready: bool = False
    answers: list[Answer] = field(default_factory=list)
    lost: str = ""

    def failure_messages(self) -> list[str]:
        """Return the errors of failed commands or, if there are none, the reason why the session was lost."""
        return [str(answer.error) for answer in self.answers if not answer.ok] or ([self.lost] if self.lost else [])

    def successful_commands_before(self, at: float) -> list[Answer]:
        """Return the successful commands that finished by `at`."""
        return [answer for answer in self.answers if answer.ok and answer.end <= at]

    def successful_commands_after(self, at: float) -> list[Answer]:
        """Return the successful commands that started after `at`."""
        return [answer for answer in self.answers if answer.ok and answer.begin > at]

    def without_earlier_commands(self, at: float) -> Session:
        """Return a copy of the session with only the commands that started at or after `at`."""
        return Session(self.prompt_s, self.ready, [answer for answer in self.answers if answer.begin >= at], self.lost)


def _parse_command_result(entry: dict[str, Any]) -> Answer:
    return Answer(
        float(entry["begin"]),
        float(entry["end"]),
        entry["ok"] is True,
        entry["error"],
        str(entry.get("session", "")),
        str(entry.get("app", "")),
        frozenset(str(name) for name in entry.get("executors", ())),
    )


def parse_session(lines: Iterable[str]) -> Session:
    """Parse the file of one spark-shell. Raises HistoryError."""
    session = Session()

    def record_session_event(entry: dict[str, Any]) -> None:
        kind = entry.get("kind")
        if kind == "prompt":
            session.prompt_s = float(entry["seconds"])
        elif kind == "ready":
            session.ready = True
        elif kind == "lost":
            session.lost = str(entry["error"])
        elif kind == "answer":
            session.answers.append(_parse_command_result(entry))

    convert_json_lines(record_session_event, lines, "shell's file")
    return session
