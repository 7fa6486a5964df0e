import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import rollback
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.rollback import FaultError, FaultRecord


def write(folder: Path, undo: list[list[str]]) -> tuple[Path, Path]:
    script, journal = folder / "undo-x.sh", folder / "journal.jsonl"
    script.write_text(rollback.build_rollback_script("x", "leader_kill", undo, str(script), str(journal)))
    return script, journal


def run(script: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["/bin/sh", script, *arguments], capture_output=True, text=True, check=False, timeout=30)


def test_rollback_runs_all_commands_and_remains_until_it_succeeds(tmp_path: Path) -> None:
    folder = tmp_path / "it's here"
    folder.mkdir()
    done = folder / "it's $(done) `too`"
    script, journal = write(folder, [["false"], ["sh", "-c", "echo why >&2; exit 7"], ["touch", str(done)]])
    ended = run(script, "drill")
    assert ended.returncode == 1
    assert ended.stderr == "exited with 1: false\nwhy\nexited with 7: sh -c 'echo why >&2; exit 7'\n"
    assert done.exists() and script.exists()
    script, journal = write(folder, [["touch", str(done)]])
    assert run(script, "next drill").returncode == 0
    assert not script.exists()
    entries = rollback.parse_journal(journal.read_text().splitlines())
    assert [(entry["event"], entry["fault"], entry["drill"], entry["by"]) for entry in entries] == [
        ("failed", "x", "leader_kill", "drill"),
        ("undone", "x", "leader_kill", "next drill"),
    ]
    assert journal.stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize(("reported", "by"), [("timer", "timer"), ("", "hand"), ('x","y":"', "hand")])
def test_journal_records_the_trigger(tmp_path: Path, reported: str, by: str) -> None:
    script, journal = write(tmp_path, [])
    run(script, reported)
    assert json.loads(journal.read_text())["by"] == by


def test_rollback_can_be_delayed(tmp_path: Path) -> None:
    script, journal = write(tmp_path, [["true"]])
    run(script, "after", "0.1")
    assert json.loads(journal.read_text())["by"] == "timer"


def test_unwritable_journal_does_not_prevent_the_rollback(tmp_path: Path) -> None:
    script, journal = write(tmp_path, [["touch", str(tmp_path / "done")]])
    journal.mkdir()
    assert run(script).returncode == 0
    assert (tmp_path / "done").exists() and not script.exists()


@given(st.lists(st.text(st.characters(codec="utf-8", exclude_characters="\0"), min_size=1), min_size=1, max_size=4))
def test_arguments_are_not_interpreted_by_the_shell(words: list[str]) -> None:
    text = rollback.build_rollback_script("x", "y", [["printf", "%s\\0", *words]], "/nowhere/undo-x.sh", "/dev/null")
    done = subprocess.run(["/bin/sh", "-c", text, "sh", "drill"], capture_output=True, check=False)
    assert done.stdout.decode() == "".join(f"{word}\0" for word in words), done.stderr


@pytest.mark.parametrize("name", ["leader_kill", "a", "9-_", "x" * 64])
def test_valid_names_are_accepted(name: str) -> None:
    assert rollback.validate_fault_or_drill_name("name", name) == name
    assert rollback.fault_name_from_script(rollback.script_name(name)) == name


@pytest.mark.parametrize("name", ["", "-a", "_a", "A", "a b", "a/b", "a.b", "a\n", "ä", "x" * 65])
def test_invalid_names_are_rejected(name: str) -> None:
    with pytest.raises(FaultError, match="is invalid"):
        rollback.validate_fault_or_drill_name("name", name)
    assert rollback.fault_name_from_script(rollback.script_name(name)) is None


def test_commands_must_be_argument_lists() -> None:
    assert rollback.validate_commands("undo", [["kill", "-9", 17], ["true"]]) == [["kill", "-9", "17"], ["true"]]
    bad: list[Any] = ["true", ["true"], [[]], [[""]], [["a", True]], [["a", None]], [["a", ["b"]]], [["a\0b"]], [{"a": "b"}]]
    for commands in bad:
        with pytest.raises(FaultError, match=r"of undo|undo is not a list"):
            rollback.validate_commands("undo", commands)


@pytest.mark.parametrize("seconds", [-1, 0, 86401])
def test_rollback_delay_is_validated(seconds: int) -> None:
    with pytest.raises(FaultError):
        rollback.validate_timer_delay(seconds)
    assert rollback.validate_timer_delay(86400) == 86400


def journal(*entries: tuple[str, str, float, str]) -> list[dict[str, Any]]:
    return [{"event": event, "fault": fault, "drill": "d", "at": at, "by": by} for event, fault, at, by in entries]


def test_fault_records_follow_the_journal() -> None:
    entries = journal(
        ("armed", "a", 1, ""),
        ("injected", "a", 2, ""),
        ("armed", "b", 3, ""),
        ("failed", "a", 4, "timer"),
        ("undone", "a", 5, "drill"),
        ("armed", "a", 6, ""),
        ("undone", "never armed", 7, "hand"),
    )
    assert rollback.fault_records(entries) == [FaultRecord("a", "d", 1, 2, 5, "drill"), FaultRecord("b", "d", 3), FaultRecord("a", "d", 6)]


def test_interrupted_faults_are_described() -> None:
    old = journal(("armed", "a", 1, ""), ("undone", "a", 5, "timer"), ("healed", "", 6, "drill"))
    assert rollback.describe_interrupted_faults(old, leftovers=True) == []
    now = journal(("armed", "b", 10, ""), ("injected", "b", 11, ""), ("armed", "c", 12, ""), ("undone", "b", 90, "timer"))
    assert rollback.describe_interrupted_faults(old + now, leftovers=True) == [
        "drill d: the fault b of 1970-01-01 00:00:11 UTC was rolled back by the host's timer at 1970-01-01 00:01:30 UTC",
        "drill d: the fault c, armed at 1970-01-01 00:00:12 UTC, was not rolled back",
    ]
    assert len(rollback.describe_interrupted_faults(old + now, leftovers=False)) == 1


def test_truncated_journal_lines_are_skipped() -> None:
    lines = [rollback.format_journal_line("armed", 1.5, fault="a"), '{"event":"inj', "[]", '{"event":1,"at":2}', '{"event":"undone"}', ""]
    assert rollback.parse_journal(lines) == [{"event": "armed", "at": 1.5, "fault": "a"}]


def test_units_are_grouped_in_stop_order() -> None:
    units = ["load.service", "undo-a.timer", "undo-a.service", "fault-cpu.service", "observer.service", "keep.service"]
    prefixed = [f"spark-ha-drill-{unit}" for unit in units]
    assert rollback.units_to_stop([*prefixed, "spark-master.service"], ["spark-ha-drill-keep.service"]) == (
        ["spark-ha-drill-undo-a.timer"],
        ["spark-ha-drill-fault-cpu.service"],
        ["spark-ha-drill-load.service", "spark-ha-drill-observer.service"],
    )
