"""The display of progress on a terminal and in a pipe, and the long messages of `sparkd submit --follow`."""

from __future__ import annotations

import contextlib
import os
import sys
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from cli_jobs import Captured
from support.terminals import Terminal, open_terminal

from sparkd.commands.logs import write_output
from sparkd.commands.progress import split_long_message
from sparkd.commands.progress_display import ProgressDisplay, format_duration_and_peak_memory
from sparkd.commands.status_line import StatusLine


@dataclass
class Leader:
    summary: str = "1/4"
    problem: str = ""
    now_s: float = 0.0
    requests: int = 0

    def progress(self, ids: list[str], wait_s: int) -> dict[str, object]:
        self.requests += 1
        return {"d": {"progress": {"summary": self.summary, "problem": self.problem, "pending": False}}}


@contextlib.contextmanager
def on_terminal(term: str = "xterm") -> Iterator[tuple[Terminal, StatusLine]]:
    with (
        pytest.MonkeyPatch.context() as patch,
        open_terminal() as terminal,
        open(terminal.device, "w", encoding="utf-8", closefd=False) as stream,
        contextlib.redirect_stdout(stream),
        contextlib.redirect_stderr(stream),
    ):
        patch.setenv("TERM", term)
        yield terminal, StatusLine()


def test_the_line_stays_below_output_and_messages() -> None:
    with on_terminal() as (terminal, line):
        with line.erase_before_messages():
            line.draw("1/4")
            for data, screen in ((b"un", ["un"]), (b"finished\n", ["unfinished", "2/4"])):
                line.erase_before_output("stdout", data)
                write_output("stdout", data)
                line.draw("2/4")
                assert terminal.screen() == screen
            print("waiting for a leader", file=sys.stderr, flush=True)
            line.draw("2/4")
            assert terminal.screen() == ["unfinished", "waiting for a leader", "2/4"]
        assert terminal.screen()[-1] == ""


@pytest.mark.parametrize(("text", "shown"), [("0123456789", "0123456"), ("数据数据数据", "数据数"), ("\x1b[2J\n\x9b", "?[2J??")])
def test_the_line_fits_a_narrow_terminal_and_stays_text(text: str, shown: str) -> None:
    with on_terminal() as (terminal, line):
        terminal.resize(10)
        line.draw(text)
        assert terminal.screen() == [shown]


@pytest.mark.parametrize(("term", "screen", "requests"), [("xterm", ["2/4"], 2), ("dumb", ["d progress: 0/4", ""], 1)])
def test_only_a_capable_terminal_gets_an_updating_line(term: str, screen: list[str], requests: int) -> None:
    leader = Leader()
    with on_terminal(term) as (terminal, line):
        display = ProgressDisplay(leader, "d", line, lambda: leader.now_s)
        for second in range(4):
            leader.now_s = second
            leader.summary = f"{second}/4"
            display.update_progress(running=True)
        assert (terminal.screen(), leader.requests) == (screen, requests)
        display.update_progress(running=False)
        assert terminal.screen()[-1] == ""


def test_the_progress_does_not_erase_what_tee_has_copied_to_the_terminal() -> None:
    leader = Leader()
    read_end, write_end = os.pipe()
    with on_terminal() as (terminal, _), os.fdopen(read_end), os.fdopen(write_end, "w") as pipe, contextlib.redirect_stdout(pipe):
        display = ProgressDisplay(leader, "d", StatusLine(), lambda: leader.now_s)
        display.update_progress(running=True)
        os.write(terminal.device, b"unfinished")
        display.update_progress(running=False)
        assert terminal.screen() == ["d progress: 1/4", "unfinished"]


def test_a_background_job_draws_nothing_until_it_returns_to_the_foreground(monkeypatch: pytest.MonkeyPatch) -> None:
    with on_terminal() as (terminal, line):
        line.draw("1/4")
        monkeypatch.setattr(os, "tcgetpgrp", lambda _: os.getpgrp() + 1)
        os.write(terminal.device, b"^Z\n$ ")
        line.draw("1/4")
        os.write(terminal.device, b"fg\n")
        monkeypatch.setattr(os, "tcgetpgrp", lambda _: os.getpgrp())
        line.draw("1/4")
        assert terminal.screen() == ["1/4^Z", "$ fg", "1/4"]


def test_a_pipe_gets_a_line_after_30_seconds_and_a_change_and_never_inside_a_line(capsys: Captured) -> None:
    leader = Leader()
    line = StatusLine()
    display = ProgressDisplay(leader, "d", line, lambda: leader.now_s)
    for now_s, summary, output, printed in (
        (0, "1/4", b"", True),
        (29, "2/4", b"", False),
        (30, "2/4", b"", True),
        (100, "2/4", b"", False),
        (200, "3/4", b"un", False),
        (200, "3/4", b"finished\n", True),
    ):
        leader.now_s = now_s
        leader.summary = summary
        line.erase_before_output("stderr", output)
        display.update_progress(running=True)
        assert capsys.readouterr() == ("", f"d progress: {summary}\n" if printed else "")


def test_a_pipe_gets_only_a_repeated_problem(capsys: Captured) -> None:
    leader = Leader(summary="stages unknown", problem="unreachable")
    display = ProgressDisplay(leader, "d", StatusLine(), lambda: leader.now_s)
    for expected in ("", "d progress: stages unknown\n"):
        leader.now_s += 10
        display.update_progress(running=True)
        assert capsys.readouterr().err == expected


def test_the_closing_line_has_only_measured_peaks() -> None:
    row = {"id": "d", "submitted_ms": 1000, "ended_ms": 66_000, "memory": 1408, "usage": None}
    assert format_duration_and_peak_memory(row) == "d took 1 min 5 s."
    row |= {"usage": {"peak_memory_mb": 600}, "last_application": {"usage": {"peak_memory_mb": 900}}}
    assert format_duration_and_peak_memory(row) == "d took 1 min 5 s. Peak memory: driver 600 of 1408 MiB, executor 900 MiB."
    row["last_application"]["executor_limit_mb"] = 2048
    assert format_duration_and_peak_memory(row).endswith(", executor 900 of 2048 MiB.")


def test_a_long_message_has_a_line_for_each_sentence_and_item() -> None:
    holder = "app-20260101000000-0001 (notebook.py) with 5 core(s) and 12285 MiB"
    message = f"Driver d is SUBMITTED. The holders are {holder}; {holder}."
    assert split_long_message(message, 0) == ["Driver d is SUBMITTED.", f"  The holders are {holder};", f"  {holder}."]
    narrow = split_long_message(message, 40)
    assert max(map(len, narrow)) <= 40
    assert " ".join(narrow).split() == message.split()
