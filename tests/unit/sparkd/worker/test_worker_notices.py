"""A worker reads a driver's untrusted file of notices, and reports them while the driver runs and at its exit."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, command, settings, shell, until, working

from sparkd.core.values import Notices
from sparkd.processes import job_files, notices, sampling
from sparkd.rpc import messages as wire


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (b"other A\nwarning\nwarning \x07\nwarning incomplete", None),
        (b"warning A\nwarning B\nwarning A\n", Notices(("A", "B"))),
        (b"warning A\nfinal A\nfinal B\n", Notices(("A", "B"), final="A")),
        ("warning \x1b[2J/dätä\u202e\x9b\0\r\n".encode(), Notices(("[2J/dätä",))),
        (b"warning /a\xff\n", Notices(("/a\ufffd",))),
    ],
)
def test_complete_lines_become_distinct_printable_notices(content: bytes, expected: Notices | None) -> None:
    assert notices.parse_notices(content) == expected


@pytest.mark.parametrize("text", [b"x" * 5000, "ä".encode() * 5000, b"\xff" * 900])
def test_a_long_notice_is_cut(text: bytes) -> None:
    parsed = notices.parse_notices(b"final " + text + b"\n")
    assert parsed is not None and parsed.texts == (parsed.final,) and parsed.final.endswith("...")
    assert notices.MAX_TEXT_BYTES - 4 < len(parsed.final.encode()) <= notices.MAX_TEXT_BYTES


def test_information_displaces_no_warning():
    lines = [f"info skipped {number}\n" for number in range(notices.MAX_TEXTS)]
    parsed = notices.parse_notices("".join([*lines, "warning repeated\n"]).encode())
    assert (parsed.texts[:2], parsed.omitted) == (("repeated", "skipped 0"), 1)


def test_a_final_notice_counts_beyond_the_limit() -> None:
    texts = [f"Skipped {number}." for number in range(notices.MAX_TEXTS + 3)]
    content = "".join(f"warning {text}\n" for text in texts) + "final Overlap.\nwarning Last.\n"
    assert notices.parse_notices(content.encode()) == Notices((*texts[: notices.MAX_TEXTS], "Overlap."), omitted=4, final="Overlap.")


def test_only_both_ends_of_a_large_file_are_read(tmp_path: Path) -> None:
    filler = b"warning " + b"x" * notices.READ_BYTES + b"\n"
    (tmp_path / notices.FILE).write_bytes(b"warning First.\n" + filler + b"warning Middle.\n" + filler + b"final Last.\n")
    assert notices.read_notices(tmp_path) == Notices(("First.", "Last."), final="Last.")


@pytest.mark.parametrize("kind", ["symbolic link", "hard link", "FIFO", "directory"])
def test_only_a_regular_file_is_read(tmp_path: Path, kind: str) -> None:
    target = tmp_path / "other"
    target.write_text("warning Private.\n")
    path = tmp_path / notices.FILE
    if kind == "symbolic link":
        path.symlink_to(target)
    elif kind == "hard link":
        path.hardlink_to(target)
    elif kind == "FIFO":
        os.mkfifo(path)
    else:
        path.mkdir()
    assert notices.read_notices(tmp_path) is None


async def test_notices_arrive_in_heartbeats_and_outlive_their_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sampling, "SAMPLE_S", 0.05)
    master = await Master().start()

    def sampled() -> list[Notices | None]:
        return [usage.notices for message in master.messages if isinstance(message, wire.Heartbeat) for _, usage in message.samples]

    script = f'echo warning A >>"$SPARKD_NOTICES_FILE"; until test -e {tmp_path}/go; do sleep 0.05; done; rm "$SPARKD_NOTICES_FILE"'
    async with working(settings(tmp_path / "work", master.port)):
        await master.registered()
        master.launch(shell(script))
        await until(lambda: Notices(("A",)) in sampled(), "a heartbeat with the notice")
        (tmp_path / "go").touch()
        usage = (await master.report("FINISHED")).usage
    await master.stop()
    assert usage is not None and usage.notices == Notices(("A",))


async def test_a_driver_that_exits_before_a_sample_reports_its_notices(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sampling, "SAMPLE_S", 3600.0)
    master = await Master().start()
    script = 'printf "warning %s\\n" "$SPARKD_DRIVER_DIR" >>"$SPARKD_NOTICES_FILE"; touch result; exit 1'
    async with working(settings(tmp_path / "work", master.port)):
        await master.registered()
        master.launch(command("/bin/sh", "-c", script, retries=1))
        report = await master.report("FAILED")
    await master.stop()
    assert report.usage is not None and report.usage.notices is not None
    [directory] = report.usage.notices.texts
    assert Path(directory) == (tmp_path / "work/driver-1/1").resolve()
    assert job_files.list_all_changes(Path(directory)) == (["result"], [])
