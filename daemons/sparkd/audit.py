"""The audit log: one line for each change that a client requests, each login and each rejected request.

A server calls `audit_actor_context` for every request. Code further down then calls `record`, and needs no parameter for the client.
"""

from __future__ import annotations

import contextlib
import json
import logging
from collections.abc import Iterator
from contextvars import ContextVar
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from typing import Literal

from .core.submitter import describe_submitter
from .shared.secret_keys import redact_urls
from .util.log_limit import LogLimit

log = logging.getLogger(__name__)
log.setLevel(logging.INFO)  # SPARKD_LOG_LEVEL must not turn the audit log off.

#: Maximum characters of a field.
FIELD_LENGTH = 256

#: "unknown" means that the master lost leadership or its store during the request, so the change may have taken effect.
Result = Literal["accepted", "rejected", "unknown"]


@dataclass(slots=True)
class Actor:
    """The client of a request. `user` is authenticated if there is a role, and `claimed` is the account name that the client reports."""

    source: str = ""
    user: str = ""
    role: str = ""
    credential: str = ""  # "password", "token:ID", "session:ID", "rpc" or ""
    claimed: str = ""
    recorded: bool = False  # Whether the request already has an audit line.

    @property
    def display_name(self) -> str:
        """The client's name for display."""
        return describe_submitter(self.user, self.claimed, self.source)


_actor: ContextVar[Actor] = ContextVar("actor")
_limits: dict[tuple[str, bool], LogLimit] = {}


@contextlib.contextmanager
def audit_actor_context(actor: Actor) -> Iterator[Actor]:
    """Attribute the block's actions to `actor`."""
    previous = _actor.set(actor)
    try:
        yield actor
    finally:
        _actor.reset(previous)


def current_actor() -> Actor:
    """Return the client of the current request."""
    return _actor.get(None) or Actor()


def record(action: str, target: str, result: Result, detail: str = "", actor: Actor | None = None) -> None:
    """Write an audit line. Only rejections are rate-limited."""
    actor = actor or current_actor()
    actor.recorded = True
    if result == "rejected":
        # Separate limits keep a flood of anonymous requests from hiding failed logins, or the rejected requests of known users.
        kind = action, bool(actor.role)
        if kind not in _limits:
            _limits[kind] = LogLimit(action, partial(_log_suppressed_line_count, action))
        if not _limits[kind].allow_log_line():
            return
    _write_line(actor, action, target, result, detail)


def flush_suppressed_counts() -> None:
    """Report the suppressed lines of the current period. Call it before the process exits."""
    while _limits:
        _limits.popitem()[1].report_suppressed_lines()


def _log_suppressed_line_count(action: str, lines: int) -> None:
    _write_line(Actor(), action, "", "suppressed", "", f" lines={lines}")


def _write_line(actor: Actor, action: str, target: str, result: str, detail: str, more: str = "") -> None:
    time = datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    optional = {"credential": actor.credential, "claimed_user": actor.claimed, "detail": redact_urls(detail[: 16 * FIELD_LENGTH])}
    log.log(
        logging.INFO if result == "accepted" else logging.WARNING,
        "event=audit time=%s user=%s role=%s source=%s action=%s target=%s result=%s%s",
        *(time, _quote_field(actor.user), actor.role or "none", _quote_field(actor.source), action, _quote_field(target), result),
        more + "".join(f" {name}={_quote_field(value)}" for name, value in optional.items() if value),
    )


def _quote_field(text: str) -> str:
    """Return a JSON string without "=", so that not even a plain grep finds a field inside the text."""
    return json.dumps(text[:FIELD_LENGTH]).replace("=", "\\u003d")
