"""A handover of Apache's masters requires the leader to hold the first latch and a standby a later one. The latchkeepers are stubs."""

import json
import sys
from pathlib import Path

import pytest
from playing import run

PLAY = [
    {
        "hosts": "spark_masters",
        "gather_facts": False,
        "any_errors_fatal": True,
        "vars": {"__drill_plan": {"plan": {"victim": "a", "standbys": ["b"]}}},
        "tasks": [{"include_role": {"name": "drill", "tasks_from": "latches"}}],
    }
]


@pytest.mark.parametrize(
    ("message", "places"),
    [
        ({"a": '{"place": 1}', "b": '{"place": 2}'}, None),
        ({"a": '{"place": 1}', "b": '{"place": null}'}, "{'a': 1, 'b': 0}"),
        ({"a": '{"place": 1}'}, "{'a': 1, 'b': 0}"),
    ],
    ids=["in line", "no latch", "no latchkeeper"],
)
def test_only_a_leader_with_a_standby_behind_it_hands_over(tmp_path: Path, message: dict[str, str], places: str | None) -> None:
    for host, answer in message.items():
        keeper = tmp_path / host / "bin/latchkeeper"
        keeper.parent.mkdir(parents=True)
        keeper.write_text(f"#!/bin/sh\nprintf '%s' '{answer}'\n")
        keeper.chmod(0o755)
    everyone = {
        "ansible_connection": "local",
        "ansible_become": False,
        "ansible_python_interpreter": sys.executable,
        "cluster_name": "mine",
        "spark_daemons": "apache",
    }
    hosts = {"a": {}, "b": {}}
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"vars": everyone}, "spark_masters": {"hosts": hosts}}))
    (tmp_path / "play.json").write_text(json.dumps(PLAY))
    tools = {"cluster_tools_dir": f"{tmp_path}/{{{{ inventory_hostname }}}}"}
    code, all_output = run(tmp_path / "hosts.json", tmp_path / "play.json", "-e", json.dumps(tools))
    output = " ".join(all_output.split())
    assert (code == 0) == (places is None), output
    if places:
        assert f"Positions in the election queue: {places}" in output
