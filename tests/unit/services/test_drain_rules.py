"""Messages about the executors and drivers that remain on a draining worker."""

from typing import Any
from unittest.mock import MagicMock

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.playbook.task import Task

from ansible_collections.spark_ha.standalone.plugins.action import worker_drain
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.drain_rules import (
    NAMES,
    describe_remaining_work,
    describe_unapplied_drain_request,
    has_running_work,
    reword_drain_error,
)
from sparkd.client.rest import Client


def found(executors: int = 0, drivers: int = 0, **more: Any) -> dict[str, Any]:
    app = {"application": "app-1", "name": "count", "count": 2, "leaves": False, **more}
    return {"executors": [app] * executors, "drivers": [{"id": "driver-1", "name": "job", "supervise": True}] * drivers}


def test_an_idle_worker() -> None:
    assert not has_running_work(found()) and describe_remaining_work(found()) == "nothing"


def test_each_process_is_listed_with_what_will_happen_to_it() -> None:
    output = describe_remaining_work(found(1, 1))
    assert has_running_work(found(drivers=1)) and has_running_work(found(1))
    assert (
        "2 executor(s) of app-1 (count; runs until the application finishes" in output
        and "driver driver-1 (job; restarts elsewhere)" in output
    )
    assert "exits when its tasks have finished" in describe_remaining_work(found(1, leaves=True)) and "may run" in describe_remaining_work(
        found(1, leaves=None)
    )


@pytest.mark.parametrize(
    ("state", "drained", "is_", "output"),
    [
        ("out", False, "ALIVE", "still accepts work"),
        ("out", True, "DECOMMISSIONED", ""),
        ("out", False, "DEAD", ""),  # A stopped worker reports the drain when it next starts.
        ("back", True, "DECOMMISSIONED", "is still out for maintenance"),
        ("back", False, "ALIVE", ""),
        ("back", False, "DECOMMISSIONED", "is still out for maintenance"),
        ("back", False, "DEAD", "is not connected to the leader"),
        ("look", False, "ALIVE", ""),
    ],
)
def test_a_worker_that_ignores_the_request_fails_the_task(state: str, drained: bool, is_: str, output: str) -> None:
    answer = {**found(), "worker": "w", "state": is_, "drained": drained}
    assert output in describe_unapplied_drain_request(answer, state) and bool(output) == bool(
        describe_unapplied_drain_request(answer, state)
    )
    task = Task()
    task.action, task.args, task.check_mode, task.async_val = "worker_drain", {"state": state}, False, 0
    plugin = worker_drain.ActionModule(task, MagicMock(), MagicMock(), DataLoader(), MagicMock(), MagicMock())
    plugin._display = MagicMock()
    plugin._execute_module = lambda **_: {"found": answer}
    reported = plugin.run(None, {"inventory_hostname": "h"})
    assert reported.get("failed", False) is bool(output) and output in reported.get("msg", "")


@pytest.mark.parametrize(("move", "supervised", "waited_s"), [(True, True, 60), (True, False, 3600), (False, True, 3600)])
def test_a_drain_that_moves_drivers_does_not_wait_for_the_executors_of_a_stream(move, supervised, waited_s, monkeypatch):
    plugin, waits, remaining = MagicMock(), [], found(1, supervise=supervised)
    plugin._run_drain_module = lambda _state, _variables, wait_s: waits.append(wait_s) or remaining
    monkeypatch.setattr(worker_drain, "time", MagicMock(monotonic=lambda: sum(waits)))
    worker_drain.ActionModule._wait_until_idle(plugin, "h", remaining, {"move_supervised": move}, None)
    assert sum(waits) == waited_s


def test_a_long_list_is_truncated() -> None:
    assert describe_remaining_work(found(NAMES, 3)).endswith(", and 3 more")


def test_control_characters_in_names_are_escaped() -> None:
    output = describe_remaining_work(
        found(1, name="a\n\x1b[2Jb") | {"drivers": [{"id": "driver-1", "name": "c\r\x1b]0;d", "supervise": False}]}
    )
    assert output.isprintable() and "(a " in output and "[2Jb;" in output and "(c " in output


def test_an_error_names_no_command_line_option() -> None:
    message = reword_drain_error(Client([("h", 1)])._no_leader_message({("h", 1): "timed out"}))
    assert "timed out" in message and "status.yml" in message and "--" not in message
