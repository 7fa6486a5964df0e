"""Run a short part of `make fuzz`, and check that the fuzzer detects defects."""

from __future__ import annotations

import fuzz_rpc
import pytest
from fuzz_rpc import BrokenError, Fuzzer

from sparkd.rpc.java.graph import StreamError
from sparkd.rpc.java.writer import serialize


def test_short_fuzz_run_passes() -> None:
    fuzzer = Fuzzer(4)
    for number in range(4500):
        fuzzer.run(number)
    outcomes = fuzzer.figures.outcomes
    assert outcomes["stream accepted"] > 300 and outcomes["stream StreamError"] > 300
    assert outcomes["message accepted"] > 100 and outcomes["message StreamError"] > 100
    assert outcomes["frames accepted"] > 100 and outcomes["frames FrameError"] > 50
    assert outcomes["handshake accepted"] > 50 and outcomes["handshake AuthError"] > 50 and outcomes["handshake FrameError"] > 50
    assert outcomes["records accepted"] > 50 and outcomes["records FrameError"] > 50
    assert sum(outcomes.values()) == 4500


@pytest.mark.extra
@pytest.mark.parametrize(
    "fault",
    [IndexError("x"), RecursionError("x"), MemoryError(), UnicodeDecodeError("utf-8", b"", 0, 1, "x"), StreamError("line\nline")],
)
def test_fuzzer_detects_a_crash(monkeypatch: pytest.MonkeyPatch, fault: Exception) -> None:
    def failing(data: bytes) -> None:
        raise fault

    monkeypatch.setattr(fuzz_rpc, "deserialize", failing)
    with pytest.raises(BrokenError, match=r"input \d+ of seed 4"):
        for number in range(50):
            Fuzzer(4).run(number)


def test_fuzzer_detects_a_round_trip_mismatch(monkeypatch: pytest.MonkeyPatch) -> None:
    fuzzer = Fuzzer(4)
    fuzzer.run(1)
    monkeypatch.setattr(fuzz_rpc, "serialize", lambda node: serialize(None))
    with pytest.raises(BrokenError, match="another graph"):
        for number in range(200):
            fuzzer.run(number)


def test_inputs_are_reproducible() -> None:
    one, other = Fuzzer(9), Fuzzer(9)
    for number in (5, 3, 8):
        one.run(number)
    for number in (8, 5, 3):
        other.run(number)
    assert one.figures.outcomes == other.figures.outcomes
