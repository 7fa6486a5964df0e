"""The journal's contents after crashes, corruption, acknowledgements, compaction and disk write errors."""

from __future__ import annotations

import asyncio
import errno
import os
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.daemons.filled_journal import filled, report

from sparkd.processes import journal as module
from sparkd.processes.journal import Contents, Journal, decode_line, encode_line, replay_journal


def reopened(path: Path) -> Journal:
    return Journal(path)


async def test_sequence_numbers_increase_across_restarts(tmp_path: Path) -> None:
    journal = await filled(tmp_path / "j", 3)
    await journal.close()
    again = reopened(tmp_path / "j")
    assert [entry.seq for entry in again.unacknowledged_reports()] == [1, 2, 3]
    assert (await again.append_report(report(9))).seq == 4
    assert again.contents.known[report(1).ref].wait_s == 2.0
    await again.close()


async def test_acknowledged_entries_are_dropped_but_their_processes_are_kept(tmp_path: Path) -> None:
    journal = await filled(tmp_path / "j", 3)
    journal.acknowledge_entries(2)
    assert [entry.seq for entry in journal.unacknowledged_reports()] == [3]
    await journal.close()  # Closing writes the deferred acknowledgement.
    again = reopened(tmp_path / "j")
    assert [entry.seq for entry in again.unacknowledged_reports()] == [3]
    assert len(again.contents.known) == 3
    journal = again
    journal.acknowledge_entries(99)  # An acknowledgement is capped at the last written entry.
    assert (await journal.append_report(report(4))).seq == 4
    assert [entry.seq for entry in journal.unacknowledged_reports()] == [4]
    await journal.close()


@pytest.mark.parametrize("cut", [1, 5, 40])
async def test_torn_last_line_is_truncated(tmp_path: Path, cut: int) -> None:
    await (await filled(tmp_path / "j", 3)).close()
    raw = (tmp_path / "j").read_bytes()
    (tmp_path / "j").write_bytes(raw[:-cut])
    again = reopened(tmp_path / "j")
    assert [entry.seq for entry in again.unacknowledged_reports()] == [1, 2]
    assert "torn" in again.problems[0]
    await again.append_report(report(7))
    await again.close()
    third = reopened(tmp_path / "j")
    assert [entry.ref.owner for entry in third.unacknowledged_reports()] == ["driver-0", "driver-1", "driver-7"]
    assert not third.problems
    await third.close()


async def test_corrupt_line_is_skipped_and_the_file_is_backed_up(tmp_path: Path) -> None:
    await (await filled(tmp_path / "j", 3)).close()
    lines = (tmp_path / "j").read_bytes().split(b"\n")
    lines[1] = lines[1].replace(b"driver-1", b"driver-x")
    (tmp_path / "j").write_bytes(b"\n".join(lines))
    again = reopened(tmp_path / "j")
    assert [entry.seq for entry in again.unacknowledged_reports()] == [1, 3]
    aside = list(tmp_path.glob("j.bad-*"))
    assert len(aside) == 1 and b"driver-x" in aside[0].read_bytes()
    assert "1 damaged" in again.problems[0]
    await again.close()
    clean = reopened(tmp_path / "j")
    assert not clean.problems
    await clean.close()


@given(st.binary(max_size=400), st.integers(0, 300))
def test_parser_accepts_random_bytes(noise: bytes, at: int) -> None:
    line = encode_line({"k": "ack", "seq": 5})
    raw = line + noise[: at % 50] + b"\n" + noise + b"\n" + line
    contents, good, _ = replay_journal(raw)
    assert contents.acknowledged == 5 and good == len(raw)


async def test_kill_requests_survive_a_crash(tmp_path: Path) -> None:
    journal = await filled(tmp_path / "j", 1)
    await journal.append_kill_request(report(0).ref, "killed by request")
    await journal.append_kill_request(report(5).ref, "not here yet")
    await journal.close()
    again = reopened(tmp_path / "j")
    assert again.contents.known[report(0).ref].end == "killed by request"
    await again.append_report(report(5))
    await again.append_report(report(0))
    assert again.contents.known[report(5).ref].end == "not here yet"
    assert again.contents.known[report(0).ref].end == "killed by request"
    await again.close()


async def test_file_compaction_preserves_the_state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "COMPACT_BYTES", 4096)
    journal = await filled(tmp_path / "j", 3)
    await journal.append_kill_request(report(1).ref, "why")
    for _ in range(100):
        last = await journal.append_report(report(2), wait_s=8.0)
        journal.acknowledge_entries(last.seq - 1)
    await journal.append_report(report(2, "FINISHED"))
    before = journal.contents
    assert (tmp_path / "j").stat().st_size < 6000
    await journal.close()
    again = reopened(tmp_path / "j")
    assert again.contents == before
    await again.close()


@given(st.lists(st.tuples(st.sampled_from(["entry", "ack", "end", "forget"]), st.integers(0, 4)), max_size=40))
def test_compacted_records_replay_to_the_same_contents(steps: list[tuple[str, int]]) -> None:
    contents = Contents()
    for kind, number in steps:
        reported = report(number)
        ref = {"kind": "driver", "owner": reported.ref.owner, "number": 1}
        body = {"ref": ref, "state": "RUNNING", "cores": 1, "memory_mb": 64, "seq": contents.next_seq}
        records: dict[str, dict[str, object]] = {
            "entry": {"k": "entry", "r": body, "w": 1.0},
            "ack": {"k": "ack", "seq": min(number, contents.next_seq - 1)},
            "end": {"k": "end", "ref": ref, "why": "w"},
            "forget": {"k": "forget", "ref": ref},
        }
        contents.apply_record(records[kind])
    again, _, bad = replay_journal(b"".join(map(encode_line, contents.compacted_records())))
    assert not bad
    assert (again.known, again.entries, again.next_seq, again.intents) == (
        contents.known,
        contents.entries,
        contents.next_seq,
        contents.intents,
    )


async def test_lost_journal_is_renumbered_above_the_acknowledged_number(tmp_path: Path) -> None:
    journal = await filled(tmp_path / "j", 2)
    await journal.renumber_entries(50)
    assert [(entry.seq, entry.ref.owner) for entry in journal.unacknowledged_reports()] == [(51, "driver-0"), (52, "driver-1")]
    await journal.renumber_entries(50)
    assert len(journal.unacknowledged_reports()) == 2
    await journal.close()


async def test_a_full_disk_stores_nothing_and_recovers(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    real = os.pwrite

    def full(fd: int, data: bytes, offset: int) -> int:
        if offset == 0 or len(data) < 20:
            return real(fd, data, offset)
        real(fd, data[:20], offset)  # Leave a partial line on disk.
        raise OSError(errno.ENOSPC, "No space left on device")

    journal = await filled(tmp_path / "j", 1)
    monkeypatch.setattr(os, "pwrite", full)
    with pytest.raises(OSError, match="No space left"):
        await journal.append_report(report(1))
    monkeypatch.setattr(os, "pwrite", real)
    stored = await journal.append_report(report(2))
    assert [entry.ref.owner for entry in journal.unacknowledged_reports()] == ["driver-0", "driver-2"]
    await journal.close()
    again = reopened(tmp_path / "j")
    assert [entry.seq for entry in again.unacknowledged_reports()] == [1, stored.seq] and not again.problems
    await again.close()


def test_concurrent_entries_share_writes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    calls: list[int] = []
    real = os.fdatasync

    def counted(fd: int) -> None:
        calls.append(fd)
        real(fd)

    monkeypatch.setattr(os, "fdatasync", counted)

    async def history() -> None:
        journal = Journal(tmp_path / "j")
        stored = await asyncio.gather(*(journal.append_report(report(number)) for number in range(100)))
        assert [entry.seq for entry in stored] == list(range(1, 101))
        await journal.close()

    asyncio.run(history())
    assert len(calls) < 10


def test_malformed_lines_are_treated_as_corrupt() -> None:
    for line in (b"", b"xx", b"zzzzzzzz {}", b"00000000 {}", b"00000000 " + b"x" * 300_000):
        assert decode_line(line) is None
