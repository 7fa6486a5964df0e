"""Tests of the checks that daemons returned and that the fault took effect."""

from typing import Any

import pytest
from support.drills.drill_recordings import GONE, KILL, SILENT, STANDBY, Drill, begin, healed, killed, leads, line, ok, step, value

SERVES: dict[str, Any] = {"c": lambda _at: "leader"}


@pytest.mark.parametrize("name", ["all_back", "same_process", "servers_slow"])
def test_checks_fail_without_data(name: str) -> None:
    empty = Drill(masters=[], servers=[])
    empty.files = {}
    assert not ok(empty, name) and empty.check(name).value is None


def test_all_daemons_must_be_up_at_the_end() -> None:
    assert ok(Drill(servers=["c"]).observe(SERVES), "all_back")
    for gone in (GONE, SILENT, {"status": "RECOVERING"}):
        never = Drill(servers=["c"]).observe(SERVES, a=lambda at, gone=gone: leads() if at < KILL else gone)
        assert value(never, "all_back") == 1 and "the master on a" in never.check("all_back").why
    for server in (lambda at: "follower" if at < KILL else None, lambda _at: None):
        found = Drill(servers=["c"]).observe({"c": server}).check("all_back")
        assert found.value == 1 and "ZooKeeper on c" in found.why
    assert value(Drill(servers=["b", "c"]).observe(SERVES), "all_back") == 1, "one that was never asked"


def test_master_that_is_kept_down_is_not_missing() -> None:
    away = {"a": lambda at: leads() if at < KILL else GONE}
    assert not ok(Drill().observe(**away), "all_back")
    assert ok(Drill(expect={"down": ["a"]}).observe(**away), "all_back")


def paused(output: dict[str, Any]) -> Drill:
    """Return a master that is paused from 20 to 26 s and gives this response during the pause."""
    drill = Drill().observe(a=lambda at: leads() if at < KILL else output if at < 26 else STANDBY)
    return drill.have(steps=[begin(), step("fault", "hang-master-a", "a", KILL), step("undo", "hang-master-a", "a", 26.0), *healed("a")])


def test_paused_process_must_survive() -> None:
    assert ok(paused(SILENT), "same_process")
    found = paused(GONE).check("same_process")
    assert not found.ok and found.value and "process was terminated" in found.why
    assert value(Drill(), "same_process") is None, "a process that was killed was not paused"


def squeezed(*slow: str) -> Drill:
    """Return two servers that are throttled from 20 to 40 s. The named servers delay every second response."""
    lines = [begin("start")]
    for tick in range(600):
        at = tick / 10
        lines.append(line(kind="master", name="a", begin=at, end=at + 0.01, **killed(at)))
        for name in ("b", "c"):
            took = 0.18 if name in slow and 20 < at < 40 and tick % 2 else 0.002
            lines.append(line(kind="server", name=name, begin=at, end=at + took, mode="follower"))
    steps = [step("fault", f"slow-zookeeper-{name}", name, KILL) for name in "bc"]
    steps += [step("undo", f"slow-zookeeper-{name}", name, 40.0) for name in "bc"]
    return Drill(servers=["b", "c"]).have(observer=lines, steps=[begin(), *steps, *healed("b", "c")])


def test_throttled_servers_must_respond_slowly() -> None:
    assert ok(squeezed("b", "c"), "servers_slow")
    found = squeezed("b").check("servers_slow")
    assert found.value == 1 and found.why == "c"
    assert value(squeezed(), "servers_slow") == 2
