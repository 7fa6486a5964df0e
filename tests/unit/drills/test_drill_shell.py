"""Tests of shell.py and load.py that run without Spark."""

import importlib.util
import signal
import sys
import time
import types
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
import shell
from support.drills.drill_servers import FILES, lines

# Import by path, because other modules have the same name.
spec = importlib.util.spec_from_file_location("drill_load", FILES / "load.py")
assert spec and spec.loader
load: Any = importlib.util.module_from_spec(spec)
spec.loader.exec_module(load)

#: A fake spark-shell that recognizes the drill's commands. %s is replaced by the code that prints the word count's result.
FAKE = """
import re, sys
session = "7" * 8 + "-7777-7777-7777-" + "7" * 12
def say(text):
    print(text, flush=True)
while True:
    sys.stdout.write("scala> "); sys.stdout.flush()
    line = sys.stdin.readline()
    if not line or line.strip() == ":quit":
        sys.exit(0)
    if (asked := re.match(r"drill\\((\\d+)\\)$", line)):
        say(f"<drill {asked[1]} {session} 500500 app-1 [h:1,h:2]>")
    elif "<counting" in line:
        say(f"<counting {session} app-1 [h:1]>")
    elif "<counted" in line:
        for done in (0, 7, 7, 60, 61):
            say(f"<progress {done}>")
        %s
"""


def typed(directory: Path, monkeypatch: pytest.MonkeyPatch, ending: str, *given: str) -> list[dict[str, Any]]:
    """Run shell.py against a fake shell, and return its records."""
    program = directory / "shell.py"
    program.write_text(FAKE % ending)
    out = directory / "out.jsonl"
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    monkeypatch.setattr(sys, "argv", ["shell.py", f"--out={out}", f"--log={directory}/log", *given, "--", sys.executable, str(program)])
    shell.main()
    return lines(out)


RIGHT = 'say(f"<counted {session} app-1 [h:1] ' + shell.expected_word_count_output() + '>")'


def test_word_count_progress_and_result_are_recorded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    made = typed(tmp_path, monkeypatch, RIGHT, "--program=wordcount")
    assert [line["kind"] for line in made] == ["begin", "prompt", "counting", "progress", "progress", "progress", "wordcount", "end"]
    assert [(line["done"], line["total"]) for line in made if line["kind"] == "progress"] == [(0, 60), (7, 60), (60, 60)]
    counting, counted = made[2], made[-2]
    assert counted["ok"] and counted["error"] is None
    assert {name: counting[name] for name in ("session", "app", "executors")} == {
        name: counted[name] for name in ("session", "app", "executors")
    }
    assert counting["at"] <= counted["begin"] < counted["end"]


def test_wrong_or_lost_word_count_is_recorded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    counted = typed(tmp_path, monkeypatch, RIGHT.replace("103:", "104:"), "--program=wordcount")[-2]
    assert counted["ok"] is False and "expected" in counted["error"]
    lost = typed(tmp_path, monkeypatch, "sys.exit(3)", "--program=wordcount")[-1]
    assert lost["kind"] == "lost" and "exited with 3" in lost["error"]
    lost = typed(tmp_path, monkeypatch, "pass", "--program=wordcount", "--seconds=0.1", "--answer-timeout-s=0.2")[-1]
    assert lost["kind"] == "lost" and "timed out" in lost["error"]


def test_expected_count_covers_all_words() -> None:
    pairs = [tuple(map(int, pair.split(":"))) for pair in shell.expected_word_count_output().split(",")]
    assert sum(many for _, many in pairs) == shell.WORDS
    assert sum(number * many for number, many in pairs) == shell.TASKS * shell.WORDS_PER_TASK


def test_input_does_not_match_the_output_patterns() -> None:
    """The terminal echoes the input."""
    for line in [*shell.scala_word_count_source(100), shell.scala_drill_function_source()]:
        assert not shell.COUNTING.search(line.encode()) and not shell.COUNTED.search(line.encode())
        assert not shell.ANSWER.search(line.encode())
        assert len(line) < 1000  # The terminal is 1000 columns wide and accepts lines of up to 4095 bytes.


def test_shell_runs_commands_repeatedly(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    made = typed(tmp_path, monkeypatch, "pass", "--answers=4", "--pause-s=0")
    assert [line["kind"] for line in made] == ["begin", "prompt", "answer", "answer", "ready", "answer", "answer", "end"]
    assert made[2]["executors"] == ["h:1", "h:2"] and made[2]["ok"]


# --- the application -----------------------------------------------------------------------------------------------------


class Context:
    """A fake SparkContext. `fails` returns whether the job with a given number fails."""

    uiWebUrl = "http://127.0.0.1:9"  # noqa: N815
    applicationId, version = "app-1", "4.3.0"  # noqa: N815

    def __init__(self, fails: Callable[[int], bool], ended: bool) -> None:
        self._fails, self._ended, self.jobs = fails, ended, 0
        self._jsc = self

    def sc(self) -> Context:
        return self

    def isStopped(self) -> bool:  # noqa: N802
        return self._ended

    def parallelize(self, *_: object) -> Any:
        self.jobs += 1
        if self._fails(self.jobs):
            raise RuntimeError("no")
        counts = types.SimpleNamespace(collectAsMap=lambda: load.expected_word_counts(load.generate_input_lines()))
        chain = types.SimpleNamespace()
        chain.flatMap = chain.map = lambda _: chain
        chain.reduceByKey = lambda _: counts
        return chain

    def stop(self) -> None:
        self._ended = True


def run(directory: Path, monkeypatch: pytest.MonkeyPatch, context: Context, *given: str) -> tuple[int, list[dict[str, Any]]]:
    conf = types.SimpleNamespace()
    conf.setAppName = lambda _: conf
    module = types.ModuleType("pyspark")
    module.__dict__.update(SparkConf=lambda: conf, SparkContext=lambda conf: context)
    monkeypatch.setitem(sys.modules, "pyspark", module)
    monkeypatch.setattr(load, "shuffle_fetch_timeout_s", lambda _: 36)
    out = directory / "load.jsonl"
    monkeypatch.setattr(sys, "argv", ["load.py", f"--out={out}", "--pause-ms=0", *given])
    code = load.main()
    return code, lines(out)


def test_failed_job_is_recorded_and_the_load_continues(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    code, made = run(
        tmp_path, monkeypatch, Context(lambda number: number == 2, ended=False), "--jobs=3", "--executors=0", "--ready-after=3"
    )
    assert code == 0
    assert [line["kind"] for line in made] == ["begin", "registered", "job", "job", "job", "ready"]
    assert [line["ok"] for line in made if line["kind"] == "job"] == [True, False, True]
    assert made[1]["fetch_timeout_s"] == 36
    assert made[0]["monotonic"] <= made[1]["monotonic"] <= made[2]["begin"] <= made[2]["end"]


def test_load_exits_when_the_context_stops(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    context = Context(lambda number: number >= 2, ended=True)
    code, made = run(tmp_path, monkeypatch, context)
    assert (code, context.jobs) == (1, 2)
    assert made[-1]["kind"] == "lost" and "no" in made[-1]["error"]


def test_an_application_that_no_master_accepted_is_lost_and_not_registered(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    context = Context(lambda _: False, ended=True)
    context.applicationId = "spark-application-1795304760253"  # Spark 4.3.0 uses such an ID if it finds no master.
    code, made = run(tmp_path, monkeypatch, context)
    assert (code, context.jobs) == (1, 0)
    assert [line["kind"] for line in made] == ["begin", "lost"]


def test_tasks_lost_with_an_executor_are_recorded(monkeypatch: pytest.MonkeyPatch) -> None:
    def task(index: int, attempt: int, host: str, launched: str, **more: str) -> dict[str, Any]:
        return {"index": index, "attempt": attempt, "host": host, "launchTime": f"2026-01-01T00:00:{launched}GMT", **more}

    lost = "ExecutorLostFailure (executor 1 exited unrelated to the running tasks) Reason: worker lost"
    tasks = [
        task(0, 0, "a", "01.000"),
        task(1, 0, "b", "01.000", errorMessage=lost),
        task(1, 1, "a", "04.500"),
        task(2, 0, "b", "01.000", errorMessage="ValueError"),
        task(2, 1, "a", "01.200"),
        task(3, 0, "b", "01.000", errorMessage=lost),
    ]
    asked = {"stages/7?details=true": [{"tasks": {str(number): one for number, one in enumerate(tasks)}}], "stages/8?details=true": None}
    monkeypatch.setattr(load, "query_monitoring_api", lambda _context, what: asked[what])
    tracker = types.SimpleNamespace(
        getJobIdsForGroup=lambda: [3, 4], getJobInfo=lambda job: types.SimpleNamespace(stageIds=[job + 3, job + 4])
    )
    found = load.find_restarted_tasks(types.SimpleNamespace(statusTracker=lambda: tracker))
    at = datetime(2026, 1, 1, 0, 0, 4, 500_000, tzinfo=UTC).timestamp() - time.time() + time.monotonic()
    assert found == [{"host": "b", "at": pytest.approx(at, abs=0.5)}], "one was never done again"
    tracker.getJobIdsForGroup, tracker.getJobInfo = list, lambda _: None
    assert load.find_restarted_tasks(types.SimpleNamespace(statusTracker=lambda: tracker)) == []
