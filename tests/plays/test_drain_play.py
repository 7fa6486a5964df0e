"""Runs playbooks/drain.yml against a stub `sparkd` that simulates one worker."""

import getpass
import json
import sys
from pathlib import Path

import pytest
import yaml
from playing import ROOT, run

#: The stub records its calls. While the worker is drained, one executor exits at each query.
SPARKD = """#!{python}
import json, pathlib, sys
book = pathlib.Path({book!r})
state = json.loads(book.read_text())
state["calls"].append([flag for flag in sys.argv[2:] if flag in ("--look", "--end", "--undo")])
if state["calls"][-1] != ["--look"]:
    state["drained"] = "--undo" not in sys.argv
elif state["drained"] and state["count"] > state["stay"]:
    state["count"] -= 1
if "--end" in sys.argv:
    state["count"] = 0
book.write_text(json.dumps(state))
apps = [{{"application": "app-1", "name": "count", "count": state["count"], "leaves": False}}] if state["count"] else []
print(json.dumps({{"worker": "w", "state": "ALIVE", "drained": state["drained"], "executors": apps, "drivers": []}}))
"""


@pytest.fixture
def harness(tmp_path: Path) -> Path:
    """An inventory with one worker, and the stub `sparkd`."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/sparkd").write_text(SPARKD.format(python=sys.executable, book=str(tmp_path / "book")))
    (tmp_path / "bin/sparkd").chmod(0o755)
    hosts = {
        "vars": {
            "ansible_connection": "local",
            "ansible_python_interpreter": sys.executable,
            "ansible_become": False,
            "spark_user": getpass.getuser(),
            "sparkd_home": str(tmp_path),
            "cluster_address": "127.0.0.1",
        },
        "children": {"spark_masters": {"hosts": {"h1": {}}}, "spark_workers": {"hosts": {"h1": {}}}},
    }
    (tmp_path / "hosts.yml").write_text(yaml.safe_dump({"all": hosts}))
    return tmp_path


def drain(harness: Path, *arguments: str, count: int = 2, stay: int = 0, drained: bool = False) -> tuple[int, str, dict[str, object]]:
    (harness / "book").write_text(json.dumps({"calls": [], "drained": drained, "count": count, "stay": stay}))
    code, output = run(harness / "hosts.yml", ROOT / "playbooks/drain.yml", *arguments)
    return code, " ".join(output.split()), json.loads((harness / "book").read_text())


def test_drain_waits_and_reports_the_remaining_executors(harness: Path) -> None:
    code, output, state = drain(harness, "-e", "drain=h1")
    assert code == 0 and state["drained"] and state["calls"][0] == ["--look"]  # type: ignore[index]
    assert "of at most 3600 s) for 1 executor(s) of app-1 (count; runs until the application finishes" in output
    assert "h1 is drained and runs no executors or drivers" in output
    assert ["--end"] not in state["calls"]  # type: ignore[operator]


def test_remaining_executors_are_listed_and_killed_after_the_timeout(harness: Path) -> None:
    code, output, state = drain(harness, "-e", "drain=h1", "-e", "drain_timeout_s=0", stay=1)
    assert code == 0 and state["calls"][-1] == ["--end"]  # type: ignore[index]
    assert "expired; killing 1 executor(s) of app-1" in output or "expired; killing 2 executor(s) of app-1" in output


def test_check_mode_changes_nothing_and_undo_returns_the_worker_to_service(harness: Path) -> None:
    code, output, state = drain(harness, "-e", "drain=h1", "--check")
    assert code == 0 and not state["drained"] and "h1 would be drained for maintenance; it runs 2 executor(s)" in output
    code, output, state = drain(harness, "-e", "drain=h1", "-e", "drain_undo=true", drained=True)
    assert code == 0 and not state["drained"] and "h1 is back in service" in output


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ((), "Name workers with -e drain=HOST"),
        (("-e", "drain=h7"), "drain names h7, but the group spark_workers has only h1"),
        (("-e", "drain=h1", "-e", "spark_daemons=apache"), "run site.yml"),
    ],
)
def test_invalid_requests_are_rejected(harness: Path, arguments: tuple[str, ...], words: str) -> None:
    code, output, state = drain(harness, *arguments)
    assert code != 0 and words in output and not state["calls"]
