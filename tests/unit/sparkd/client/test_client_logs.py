"""The log reader, against scripted responses of the leader."""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from support.polling import DEADLINE_S

from sparkd.client import logs
from sparkd.client.logs import Chunk, Process, Reader
from sparkd.client.rest import Client

RUNNING, FAILED = Chunk(1, 1, "RUNNING", False), Chunk(1, 1, "FAILED", True)
Log = Callable[[int | None, int | None], Chunk]


def log(status: Chunk, text: bytes, deleted: int = 0) -> Log:
    """Return a log whose first `deleted` bytes are gone. It responds with at most 4 bytes by default."""

    def read(offset: int | None, length: int | None) -> Chunk:
        length = 4 if length is None else length
        begin = max(deleted, len(text) - length if offset is None else min(offset, len(text)))
        data = text[begin : begin + length]
        return replace(status, data=data, begin=begin, end=begin + len(data), total=len(text))

    return read


def down(status: Chunk, reason: str = "unreachable") -> Log:
    return lambda *_: replace(status, unavailable=reason, message=f"It is {reason}.")


def follow(monkeypatch: pytest.MonkeyPatch, *script: Log, tail: int | None = None) -> tuple[bytes, list[str], str]:
    """Follow a log that responds as scripted and repeats its last entry. Return the output, the warnings and the final problem."""
    responses = itertools.chain(script, itertools.repeat(script[-1], 100))
    monkeypatch.setattr(
        logs, "read_chunk", lambda _client, _process, _stream, offset, length=None, wait=None: next(responses)(offset, length)
    )
    output, warnings = bytearray(), []
    reader = Reader(
        Client((), patience_s=DEADLINE_S), Process("driver-1", 1), lambda _, data: output.extend(data), warnings.append, ["stdout"], tail
    )
    reader.follow_output(sleep=lambda _: None, clock=itertools.count().__next__)
    return bytes(output), warnings, reader.problem


def test_output_is_complete_although_the_worker_is_down_when_the_driver_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    script = (down(RUNNING, "missing"), log(RUNNING, b"one "), down(RUNNING), down(FAILED), log(FAILED, b"one two three"))
    assert follow(monkeypatch, *script) == (b"one two three", [], "")


def test_an_unreachable_worker_is_retried_until_the_driver_has_ended_and_the_timeout_has_passed(monkeypatch: pytest.MonkeyPatch) -> None:
    script = (*[down(RUNNING)] * 50, log(RUNNING, b"late"), down(FAILED))
    assert follow(monkeypatch, *script) == (b"late", ["It is unreachable. Retrying."] * 2, "It is unreachable.")


def test_a_relaunched_driver_is_followed_from_the_start_of_its_next_attempt(monkeypatch: pytest.MonkeyPatch) -> None:
    script = (log(RUNNING, b"one "), down(Chunk(1, 2, "RUNNING", True)), log(Chunk(2, 2, "FINISHED", True), b"second"))
    warnings = ["The output of attempt 1 may be incomplete. It is unreachable.", "Continuing with attempt 2."]
    assert follow(monkeypatch, *script) == (b"one second", warnings, "")


def test_bytes_that_rotation_deleted_are_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    output, (warning,), _ = follow(monkeypatch, log(RUNNING, b"0123"), log(FAILED, b"0123456789", deleted=7))
    assert output == b"0123789"
    assert "deleted 3 bytes of stdout" in warning


def test_a_replaced_file_is_read_from_its_start(monkeypatch: pytest.MonkeyPatch) -> None:
    output, (warning,), _ = follow(monkeypatch, log(RUNNING, b"old "), log(FAILED, b"new"))
    assert output == b"old new"
    assert "truncated" in warning


def test_a_worker_that_cannot_serve_logs_is_not_polled(monkeypatch: pytest.MonkeyPatch) -> None:
    assert follow(monkeypatch, down(RUNNING, "unsupported")) == (b"", [], "It is unsupported.")


def test_the_tail_is_located_when_the_worker_is_reachable(monkeypatch: pytest.MonkeyPatch) -> None:
    assert follow(monkeypatch, down(RUNNING), log(FAILED, b"a\nb\nc\n"), tail=1)[0] == b"c\n"
    assert follow(monkeypatch, down(RUNNING, "missing"), log(FAILED, b"a\nb\nc\n"), tail=1)[0] == b"a\nb\nc\n"


@pytest.mark.parametrize("text", [b"", b"\n", b"a\nbb\n\na long line\nccc\n", b"a\nbb\nno newline at the end"])
@pytest.mark.parametrize("deleted", [0, 1])
def test_last_lines(monkeypatch: pytest.MonkeyPatch, text: bytes, deleted: int) -> None:
    source = log(FAILED, text, min(deleted, len(text)))
    monkeypatch.setattr(logs, "read_chunk", lambda _client, _process, _stream, offset, length: source(offset, length))
    monkeypatch.setattr(logs, "TAIL_STEP", 3)
    for lines in range(7):
        offset = logs.find_tail_offset(Client(()), Process("driver-1"), "stdout", lines)
        assert text[offset:] == (b"".join(text[deleted:].splitlines(keepends=True)[-lines:]) if lines else b"")


def test_the_wait_for_the_worker_of_a_terminated_driver_is_always_finite(monkeypatch: pytest.MonkeyPatch) -> None:
    responses = iter([replace(FAILED, unavailable="unreachable", message="It is down.")] * 100)
    monkeypatch.setattr(logs, "read_chunk", lambda *_: next(responses))
    reader = Reader(Client((), patience_s=math.inf), Process("driver-1", 1), lambda *_: None, lambda _: None, ["stdout"])
    reader.follow_output(sleep=lambda _: None, clock=itertools.count().__next__)
    assert reader.problem == "It is down."


def test_a_worker_restart_that_ends_a_long_poll_is_not_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    quiet = replace(RUNNING, max_wait_s=10)
    script, warnings = [quiet, replace(quiet, unavailable="unreachable"), FAILED], []
    monkeypatch.setattr(logs, "read_chunk", lambda *_: script.pop(0))
    reader = Reader(Client(()), Process("driver-1", 1), lambda *_: None, warnings.append, ["stdout"])
    reader.follow_output(sleep=lambda _: None, clock=lambda: -10.0 * len(script))
    assert not warnings


def test_a_quiet_log_is_polled_less_and_less_often(monkeypatch: pytest.MonkeyPatch) -> None:
    script, waits, pauses = [*[replace(RUNNING, max_wait_s=10)] * 8, FAILED], [], []

    def read(*arguments: Any) -> Chunk:
        waits.extend(wait.seconds for wait in arguments[5:])
        return script.pop(0)

    monkeypatch.setattr(logs, "read_chunk", read)
    reader = Reader(Client(()), Process("driver-1", 1), lambda *_: None, lambda _: None, ["stdout"])
    reader.follow_output(sleep=pauses.append, clock=lambda: 0.0)  # Every response arrives at once, as when too many requests are waiting.
    assert (waits, pauses) == ([1, 1, 1, 2, 4, 8, 10, 10], [0.25, 0.5, *[1.0] * 6])
