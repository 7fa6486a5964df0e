"""Each item of a loop reaches its delegated host, even after an item for a host with a local connection."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from playing import ROOT, run

CONNECTION = "{{ lookup('spark_ha.standalone.delegate_connection') }}"
#: This replacement for ssh runs the command on this machine, with a variable that a local connection lacks.
SSH = '#!/bin/sh\nfor command; do :; done\nCONNECTION=ssh exec sh -c "$command"\n'
#: All items of a loop with one of these values go to the same host.
CONSTANT_DELEGATES = ("localhost", "{{ lock_host }}")


def delegated_loops(tasks: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    for task in tasks:
        if "loop" in task and "delegate_to" in task and task["delegate_to"] not in CONSTANT_DELEGATES:
            yield task
        for key in ("tasks", "pre_tasks", "post_tasks", "block", "rescue", "always"):
            yield from delegated_loops(task.get(key, []))


def test_each_loop_over_several_hosts_selects_the_connection_of_each_item() -> None:
    paths = [ROOT / "site.yml", *ROOT.glob("playbooks/**/*.yml"), *ROOT.glob("roles/*/tasks/**/*.yml")]
    paths = [path for path in paths if "collections" not in path.relative_to(ROOT).parts]
    loops = [task for path in paths for task in delegated_loops(yaml.load(path.read_text(), yaml.CSafeLoader) or [])]
    assert loops
    assert [task["name"] for task in loops if task.get("vars", {}).get("ansible_connection") != CONNECTION] == []


def connections_of_items(directory: Path, items: list[str], keywords: dict[str, Any], *options: str) -> list[str]:
    """Run a delegated loop in a play with `keywords`, and return the connection that each item used."""
    (directory / "ssh").write_text(SSH)
    (directory / "ssh").chmod(0o755)
    hosts = {"here": {"ansible_connection": "local"}, "remote": {"ansible_connection": "ssh"}, "plain": {}}
    (directory / "hosts.json").write_text(json.dumps({"all": {"hosts": hosts, "vars": {"ansible_ssh_executable": f"{directory}/ssh"}}}))
    task = {
        "ansible.builtin.raw": f"echo ${{CONNECTION:-local}} >>{directory}/connections",
        "delegate_to": "{{ item }}",
        "loop": items,
        "vars": {"ansible_connection": CONNECTION},
    }
    (directory / "play.json").write_text(json.dumps([{"hosts": "here", "gather_facts": False, "tasks": [task], **keywords}]))
    code, output = run(directory / "hosts.json", directory / "play.json", *options)
    assert code == 0, output
    return (directory / "connections").read_text().split()


@pytest.mark.parametrize(
    ("keywords", "options", "default"),
    [({}, [], "ssh"), ({}, ["-c", "local"], "local"), ({"connection": "local"}, [], "local")],
    ids=["default", "command line", "keyword"],
)
def test_an_item_does_not_inherit_the_previous_connection(tmp_path: Path, keywords: dict, options: list[str], default: str) -> None:
    connections = connections_of_items(tmp_path, ["here", "plain", "localhost", "plain", "remote", "plain"], keywords, *options)
    assert connections == ["local", default, "local", default, "ssh", default]


def test_a_plays_variable_overrides_the_inventory(tmp_path: Path) -> None:
    keywords = {"vars": {"ansible_connection": "{{ 'local' }}"}}
    assert connections_of_items(tmp_path, ["remote", "plain"], keywords) == ["local", "local"]
