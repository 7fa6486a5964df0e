"""Tests of the word count, recovery directory and cleanup checks."""

from typing import Any

import pytest
from support.drills.drill_recordings import GONE, KEY, KILL, Drill, begin, healed, leads, line, listed, ok, step, submitted, value


@pytest.mark.parametrize("name", ["word_count", "directory_shown", "left_behind"])
def test_checks_fail_without_data(name: str) -> None:
    empty = Drill()
    empty.files = {}
    assert not ok(empty, name) and empty.check(name).value is None


def single(**files: Any) -> Drill:
    """Return a recording in which the only master is killed at 20 s and returns at 22 s."""
    drill = Drill(masters=["a"], expect={"ends": "same", "changes": [0, 0]})
    drill.observe(a=lambda at: GONE if KILL <= at < 22 else leads(), b=lambda _at: GONE)
    directory = step("run", "directory-after", "", 45.0)
    return drill.have(steps=[begin(), step("fault", "kill-master-a", "a", KILL), directory, *healed("a")], **files)


def counted(session: str = "s", app: str = "app-2", begun: float = 12.0, ended: float = 40.0, **more: Any) -> list[str]:
    output = {"begin": begun, "end": ended, "ok": True, "error": None, "session": session, "app": app, **more}
    return [
        begin(),
        line(kind="prompt", seconds=3.0),
        line(kind="counting", at=begun, session="s", app="app-2", executors=["b:2"]),
        line(kind="progress", at=begun, done=0, total=60),
        line(kind="progress", at=begun + 1, done=2, total=60),
        line(kind="wordcount", **output),
    ]


@pytest.mark.parametrize(
    ("lines", "value", "words"),
    [
        (counted(), "right", ""),
        (counted(ok=False, error="0:3, 0:4 expected"), "wrong", "0:4 expected"),
        (counted(session="t"), "in another session", "session s, session t"),
        (counted(app="app-3"), "in another session", "app app-2, app app-3"),
        (counted(ended=19.0), None, "did not die during"),
        (counted(begun=30.0), None, "did not die during"),
        ([*counted()[:-1], line(kind="lost", monotonic=30.0, error="silent for 60 s")], "lost", "silent for 60 s"),
        (counted()[:-1], "lost", "never finished"),
        (counted()[:4], None, "no word count"),
    ],
)
def test_word_count_must_span_the_fault_and_be_correct(lines: list[str], value: str | None, words: str) -> None:
    found = single(wordcount=lines).check("word_count")
    assert found.value == value and found.ok == (value == "right") and words in found.why


def names(*entries: str) -> list[str]:
    return [line(kind="file", name=name, bytes=1) for name in entries]


SPARKD = ("cluster", "epoch", "lock", "leader", "records", "records/apps", "journal-3-1")


@pytest.mark.parametrize(
    ("after", "words"),
    [
        (("cluster", "epoch", "lock", "records", "journal-4-1"), ""),
        (("cluster", "epoch", "records", "records/workers"), ""),
        (("cluster", "records", "journal-4-1"), "epoch"),
        (("cluster", "epoch", "records"), "a journal or records"),
        ((*SPARKD, "set-aside/journal~journal-3-1~4"), "set-aside"),
        ((), "not listed before or after"),
    ],
)
def test_sparkd_recovery_directory_has_expected_entries(after: tuple[str, ...], words: str) -> None:
    drill = single(directory_before=names(*SPARKD), directory_after=names(*after))
    found = drill.check("directory_shown")
    assert found.ok == (words == "") and words in found.why


APACHE = ("app_app-1", "app_app-2", "app_app-9", "worker_w1", "worker_w2", "driver_d1")


@pytest.mark.parametrize(
    ("before", "after", "words"),
    [
        # app-9 has finished, driver files are not checked, and workers may have registered under new IDs.
        (APACHE, ("app_app-1", "app_app-2", "worker_w3", "worker_w4"), ""),
        (APACHE, ("app_app-1", "worker_w1", "worker_w2"), "app_app-2"),
        (APACHE, ("app_app-1", "app_app-2", "worker_w1"), "a worker (1 of 2)"),
        (("worker_w1",), ("worker_w1",), "any application"),
        (("app_app-1",), ("app_app-1",), "any worker"),
    ],
)
def test_apache_recovery_directory_has_expected_entries(before: tuple[str, ...], after: tuple[str, ...], words: str) -> None:
    drill = single(directory_before=names(*before), directory_after=names(*after))
    drill.plan["kind"] = "apache"
    found = drill.check("directory_shown")
    assert found.ok == (words == "") and words in found.why


def test_left_behind_reports_failed_rollbacks() -> None:
    drill = Drill()
    assert value(drill, "left_behind") == 0
    unmended = [begin(), step("fault", "kill-master-a", "a", KILL), *healed("b", "a", a=["the master does not start: do this"])]
    assert "a: the master does not start: do this" in drill.have(steps=unmended).check("left_behind").why


def test_every_affected_host_must_be_cleaned_up() -> None:
    drill = Drill().have(steps=[begin(), step("fault", "kill-master-a", "a", KILL), *healed("b", "c")])
    assert drill.check("left_behind").why == "a was not cleaned up"
    assert "no host was cleaned up" in Drill().have(steps=[begin(), step("fault", "x", "a", KILL)]).check("left_behind").why
    # A fault that failed to inject affects no host.
    assert (
        "no fault was injected"
        in Drill().have(steps=[begin(), step("fault", "x", "a", KILL, ok=False), *healed("a")]).check("left_behind").why
    )


def test_active_driver_counts_as_left_behind() -> None:
    assert f"{KEY}-30 is still active" in Drill().have(drivers=listed(**{"30": "RUNNING"})).check("left_behind").why
    key = f"{KEY}-blocker-1"
    blocked = Drill().have(work=[begin(), submitted(key, 9)], drivers=listed([key], **{"1": "RUNNING"}))
    assert f"{key} is still active" in blocked.check("left_behind").why


def test_work_states_are_used_without_a_driver_list() -> None:
    """Drills without a submission stream do not write drivers.json."""
    key = f"{KEY}-blocker-1"

    def seen(*more: str) -> Drill:
        return Drill().have(submissions=[begin()], new_submission=None, drivers=None, work=[begin(), submitted(key, 9), *more])

    def ended(**states: str) -> str:
        return line(kind="ended", begin=40, end=50, states={f"driver-{name}": state for name, state in states.items()}, left=[])

    assert f"no final state was recorded for {key}" in seen().check("left_behind").why
    assert f"{key} is still active" in seen(ended(**{key: "RUNNING"})).check("left_behind").why
    assert value(seen(ended(**{key: "RUNNING"}), ended(**{key: "KILLED"})), "left_behind") == 0
    # A driver that the cleanup had to kill counts as left behind, as does a driver relaunched under a new ID.
    freed = line(kind="freed", begin=60, end=61, states={f"driver-{key}": "KILLED"}, left=[], problems={})
    assert f"{key} is still active" in seen(ended(**{key: "RUNNING"}), freed).check("left_behind").why
    assert "driver-2 is still active" in seen(ended(**{key: "RELAUNCHING", "2": "RUNNING"})).check("left_behind").why
    assert value(seen(ended(**{key: "RELAUNCHING", "2": "FINISHED"})), "left_behind") == 0
    # The final driver list takes precedence.
    over = seen(ended(**{key: "RUNNING"}))
    over.files["drivers.json"] = listed([key], **{"1": "KILLED"})
    assert value(over, "left_behind") == 0
