"""Tests the drill_fault module with a stub systemd, and with real detached processes that outlive their caller."""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.polling import until
from support.project import as_ansible

ROOT = Path(__file__).resolve().parents[2]
MODULE = as_ansible("drill_fault")
#: Each unit is a file that contains the unit's state.
SYSTEMCTL = """#!/bin/sh
cd "$BOOKS" || exit 1
[ "$1" = show ] || [ "$1" = list-units ] || echo "systemctl $*" >>calls
case "$1" in
  show)
    for unit; do :; done
    case "$2" in
      *MainPID) echo 4711 ;;
      *) if [ -e "$unit" ]; then cat "$unit"; else echo inactive; fi ;;
    esac ;;
  list-units) for unit in spark-ha-drill-*; do [ -e "$unit" ] && echo "$unit loaded active running x"; done ;;
  stop) shift; for unit; do [ -e "stuck-$unit" ] || rm -f "$unit"; done ;;
esac
exit 0
"""
SYSTEMD_RUN = """#!/bin/sh
cd "$BOOKS" || exit 1
echo "systemd-run $*" >>calls
[ -e broken ] && { echo "Failed to connect to bus" >&2; exit 1; }
for word; do case "$word" in --unit=*) echo active >"${word#--unit=}.timer" ;; esac; done
"""


class Host:
    """A host, its files, and the module."""

    def __init__(self, folder: Path) -> None:
        self.books, self.drill, self.faults = folder / "books", folder / "drill", folder / "drill.faults"
        self.books.mkdir()
        for name, text in (("systemctl", SYSTEMCTL), ("systemd-run", SYSTEMD_RUN)):
            (self.books / name).write_text(text)
            (self.books / name).chmod(0o755)
        self.environment = os.environ | {"PATH": f"{self.books}:{os.environ['PATH']}", "BOOKS": str(self.books)}

    def start(self, state: str, check: bool = False, **arguments: Any) -> subprocess.Popen[str]:
        """Start the module."""
        given = {"state": state, "directory": str(self.drill), "_ansible_check_mode": check, **arguments}
        pipe = subprocess.PIPE
        process = subprocess.Popen(
            [sys.executable, "-c", MODULE], stdin=pipe, stdout=pipe, stderr=pipe, text=True, env=self.environment, start_new_session=True
        )
        assert process.stdin
        process.stdin.write(json.dumps({"ANSIBLE_MODULE_ARGS": given}))
        process.stdin.close()
        process.stdin = None
        return process

    def run(self, state: str, check: bool = False, **arguments: Any) -> dict[str, Any]:
        """Run the module and return its result."""
        out, err = self.start(state, check, **arguments).communicate(timeout=60)
        assert out, err
        result: dict[str, Any] = json.loads(out)
        return result

    def inject(self, name: str = "kill", **arguments: Any) -> dict[str, Any]:
        """Inject a fault that creates a file. The rollback removes the file."""
        given = {"inject": [["touch", self.path(name)]], "undo": [["rm", "-f", self.path(name)]], "drill": "leader_kill", **arguments}
        return self.run("injected", name=name, **given)

    def path(self, name: str) -> str:
        """Return the path of the file that a fault creates."""
        return str(self.books / f"broken-by-{name}")

    def broken(self) -> list[str]:
        """Return the names of the active faults."""
        return sorted(path.name.removeprefix("broken-by-") for path in self.books.glob("broken-by-*"))

    @property
    def calls(self) -> list[str]:
        """The systemd commands that were run, except read-only queries."""
        file = self.books / "calls"
        return file.read_text().splitlines() if file.exists() else []

    def journal(self) -> list[tuple[str, str, str]]:
        """Return (event, fault, trigger) for each journal entry."""
        entries = [json.loads(text) for text in (self.faults / "journal.jsonl").read_text().splitlines()]
        return [(entry["event"], entry.get("fault", ""), entry.get("by", "")) for entry in entries]

    def waiting(self) -> list[int]:
        """Return the ids of the processes that are waiting to roll back a fault."""
        found = []
        for path in Path("/proc").glob("[0-9]*/cmdline"):
            try:
                if path.read_text().startswith(f"/bin/sh\0{self.faults}/"):
                    found.append(int(path.parent.name))
            except OSError:
                continue
        return found

    def undoings(self) -> list[str]:
        """Return the names of the pending rollback scripts."""
        return sorted(path.name for path in self.faults.glob("undo-*"))


@pytest.fixture
def host(tmp_path: Path) -> Iterator[Host]:
    subject = Host(tmp_path)
    yield subject
    for pid in subject.waiting():
        os.killpg(pid, signal.SIGKILL)


def test_the_rollback_is_armed_before_the_fault_is_injected(host: Host) -> None:
    calls = host.books / "calls"
    before = time.time()
    result = host.inject(unit="x.service", inject=[["cp", str(calls), str(host.books / "calls-before")], ["touch", host.path("kill")]])
    assert (result["changed"], result["pid"], host.broken()) == (True, 4711, ["kill"])
    assert before <= result["at"] <= time.time()
    armed = (host.books / "calls-before").read_text()
    assert "--on-active=120" in armed
    assert "--timer-property=AccuracySec=100ms" in armed
    assert f"/bin/sh {host.faults}/undo-kill.sh timer" in armed
    assert host.journal() == [("armed", "kill", ""), ("injected", "kill", "")]


def test_no_fault_is_injected_if_the_rollback_cannot_be_armed(host: Host) -> None:
    (host.books / "broken").touch()
    result = host.inject()
    assert result["failed"] is True
    for part in ("could not be armed, so no fault was injected", "Failed to connect to bus"):
        assert part in result["msg"]
    assert (host.broken(), host.undoings()) == ([], [])
    assert host.run("healed")["healed"] == []


def test_only_the_owner_can_access_the_rollback_files(host: Host) -> None:
    host.drill.mkdir(mode=0o777)
    host.inject()
    modes = {path.name: path.stat().st_mode & 0o777 for path in (host.faults, *host.faults.iterdir())}
    assert modes == {"drill.faults": 0o700, "undo-kill.sh": 0o700, "journal.jsonl": 0o600}


@pytest.mark.parametrize("state", ["injected", "undone", "healed"])
def test_scripts_in_an_unsafe_directory_are_not_run(host: Host, state: str) -> None:
    host.faults.mkdir()
    host.faults.chmod(0o777)
    (host.faults / "undo-kill.sh").write_text(f"touch {host.path('evil')}\n")
    result = host.inject() if state == "injected" else host.run(state, name="kill")
    assert "must be a directory that only" in result["msg"]
    assert host.broken() == []
    (host.faults / "undo-kill.sh").unlink()
    host.faults.rmdir()
    host.books.joinpath("elsewhere").mkdir()
    host.faults.symlink_to(host.books / "elsewhere")
    assert "must be a directory that only" in host.inject()["msg"]


def test_a_partly_injected_fault_is_rolled_back_immediately(host: Host) -> None:
    result = host.inject(inject=[["touch", host.path("kill")], ["sh", "-c", "echo first; echo no such unit >&2; exit 5"]])
    assert result["failed"] is True
    assert "injected and was rolled back" in result["msg"]
    assert "exited with 5: no such unit" in result["msg"]
    assert (host.broken(), host.undoings()) == ([], [])
    assert host.journal() == [("armed", "kill", ""), ("failed", "kill", ""), ("undone", "kill", "drill")]
    assert "systemctl stop spark-ha-drill-undo-kill.timer" in host.calls


def test_a_missing_program_fails_the_injection(host: Host) -> None:
    assert "No such file" in host.inject(inject=[["/no/such/program"]])["msg"]
    assert host.undoings() == []


def test_a_failed_injection_and_a_failed_rollback_are_both_reported(host: Host) -> None:
    result = host.inject(inject=[["false"]], undo=[["false"]])
    assert "The rollback also failed" in result["msg"]
    assert f"sh {host.faults}/undo-kill.sh" in result["msg"]


def test_a_single_fault_is_rolled_back_by_name(host: Host) -> None:
    host.inject("one")
    host.inject("two")
    assert host.run("undone", check=True, name="one")["changed"] is True
    assert host.broken() == ["one", "two"]
    result = host.run("undone", name="one")
    assert (result["changed"], result["by"], host.broken(), host.undoings()) == (True, "drill", ["two"], ["undo-two.sh"])
    again = host.run("undone", name="one")
    assert (again["changed"], again["by"]) == (False, "drill")
    assert "no fault named three" in host.run("undone", name="three")["msg"]


def test_the_same_fault_is_not_injected_twice(host: Host) -> None:
    host.inject()
    assert "is still active: roll it back first" in host.inject()["msg"]
    host.run("undone", name="kill")
    assert host.inject()["changed"] is True


def test_cleanup_rolls_back_in_reverse_order_and_is_idempotent(host: Host) -> None:
    trace = host.books / "trace"
    for name in ("one", "two", "three"):
        host.inject(name, undo=[["sh", "-c", f"echo {name} >>{trace}"], ["rm", host.path(name)]])
        time.sleep(0.01)
    for unit in ("spark-ha-drill-load.service", "spark-ha-drill-fault-squeeze.service", "spark-ha-drill-observer.service"):
        (host.books / unit).write_text("active\n")
    would = host.run("healed", check=True)
    assert (would["changed"], len(host.broken())) == (True, 3)
    result = host.run("healed", keep=["spark-ha-drill-observer.service"])
    assert trace.read_text().split() == ["three", "two", "one"]
    assert result["healed"] == ["three", "two", "one", "spark-ha-drill-fault-squeeze.service", "spark-ha-drill-load.service"]
    assert (result["changed"], result["interrupted"], host.broken()) == (True, [], [])
    assert [path.name for path in host.books.glob("spark-ha-drill-*")] == ["spark-ha-drill-observer.service"]
    stops = [call for call in host.calls if call.startswith("systemctl stop")]
    assert stops[0] == "systemctl stop spark-ha-drill-fault-squeeze.service"
    journal = host.journal()
    again = host.run("healed", keep=["spark-ha-drill-observer.service"])
    assert (again["changed"], again["healed"], again["interrupted"], host.journal()) == (False, [], [], journal)


def test_a_failed_rollback_is_reported_and_its_script_is_kept(host: Host) -> None:
    host.inject("bad", undo=[["sh", "-c", "echo disk on fire >&2; exit 3"], ["rm", "-f", host.path("bad")]])
    host.inject("good")
    result = host.run("healed")
    assert (result["failed"], result["healed"], host.broken()) == (True, ["good"], [])
    assert len(result["not_healed"]) == 1
    for part in ("the fault bad was not rolled back", f"Run on this host as root: sh {host.faults}/undo-bad.sh", "disk on fire"):
        assert part in result["msg"]
    assert host.undoings() == ["undo-bad.sh"]
    assert ("failed", "bad", "drill") in host.journal()
    assert host.run("healed")["failed"] is True


def test_a_unit_that_does_not_stop_is_named(host: Host) -> None:
    (host.books / "spark-ha-drill-load.service").write_text("deactivating\n")
    (host.books / "stuck-spark-ha-drill-load.service").touch()
    assert "systemctl kill --signal=KILL spark-ha-drill-load.service" in host.run("healed")["msg"]


def test_the_next_drill_reports_the_faults_of_an_interrupted_drill(host: Host) -> None:
    host.inject("one")
    host.inject("two")
    subprocess.run(["/bin/sh", host.faults / "undo-one.sh", "timer"], check=True)
    result = host.run("healed", leftovers=True)
    assert result["healed"] == ["two", "spark-ha-drill-undo-one.timer"]
    assert len(result["interrupted"]) == 2
    assert "drill leader_kill: the fault one of " in result["interrupted"][0]
    assert "by the host's timer" in result["interrupted"][0]
    assert "the fault two of " in result["interrupted"][1]
    assert "by a later cleanup" in result["interrupted"][1]
    assert host.run("healed", leftovers=True)["interrupted"] == []


def test_a_completed_drill_is_not_reported_as_interrupted(host: Host) -> None:
    host.inject()
    host.run("undone", name="kill")
    host.run("healed")
    result = host.run("healed", leftovers=True)
    assert (result["changed"], result["healed"], result["interrupted"], result["not_healed"]) == (False, [], [], [])


def test_check_mode_changes_nothing(host: Host) -> None:
    given = {"name": "kill", "inject": [["touch", host.path("kill")]], "undo": [["true"]]}
    assert host.run("injected", check=True, **given)["changed"] is True
    assert (host.faults.exists(), host.drill.exists(), host.broken(), host.calls) == (False, False, [], [])
    assert host.run("healed", check=True)["changed"] is False


@pytest.mark.parametrize(
    ("arguments", "output"),
    [
        ({"name": "../x"}, "is invalid: use 1 to 64"),
        ({"name": "-x"}, "is invalid: use 1 to 64"),
        ({"name": "A"}, "is invalid: use 1 to 64"),
        ({"name": ""}, "is invalid: use 1 to 64"),
        ({"name": "x\n"}, "is invalid: use 1 to 64"),
        ({"name": "x" * 65}, "is invalid: use 1 to 64"),
        ({"drill": "a b"}, "is invalid: use 1 to 64"),
        ({"inject": []}, "injects nothing"),
        ({"inject": ["touch", "x"]}, "is not a list of arguments"),
        ({"inject": [[]]}, "is not a list of arguments"),
        ({"undo": [["touch", None]]}, "contains the invalid argument"),
        ({"after_s": 0}, "after_s is 0"),
        ({"directory": "x\n/y"}, "is not an absolute path"),
    ],
)
def test_invalid_input_injects_no_fault(host: Host, arguments: dict[str, Any], output: str) -> None:
    result = host.run("injected", **{"name": "kill", "inject": [["touch", host.path("kill")]], **arguments})
    assert result["failed"] is True
    assert output in result["msg"]
    assert (host.broken(), host.calls) == ([], [])


def test_a_long_output_is_cut_and_a_child_in_the_background_is_not_waited_for(host: Host, tmp_path: Path) -> None:
    noise = f"sleep 300 & echo $! > {tmp_path}/child; yes noise | head -c 3000000 >&2; echo the end >&2; exit 1"
    result = host.inject(inject=[["sh", "-c", noise]])
    assert "the end" in result["msg"]
    assert len(result["msg"]) < 2000
    child = int((tmp_path / "child").read_text())
    assert b"sleep" in Path(f"/proc/{child}/cmdline").read_bytes()
    os.kill(child, signal.SIGKILL)


@pytest.mark.usefixtures("orphans")
def test_a_detached_process_rolls_back_after_its_caller_is_killed(host: Host) -> None:
    """The module's whole session is killed during the injection, so only the timer can roll back the fault."""
    slow = [["touch", host.path("kill")], ["sleep", "20"]]
    caller = host.start(
        "injected", name="kill", drill="leader_freeze", timer="process", after_s=2, inject=slow, undo=[["rm", host.path("kill")]]
    )
    until(lambda: host.broken() == ["kill"], 10)
    os.killpg(caller.pid, signal.SIGKILL)
    caller.communicate()
    until(lambda: host.broken() == [], 10)
    until(lambda: host.undoings() == [], 10)
    assert host.calls == []
    result = host.run("healed", timer="process", leftovers=True)
    assert len(result["interrupted"]) == 1
    assert "drill leader_freeze: the fault kill, armed at " in result["interrupted"][0]
    assert "by the host's timer" in result["interrupted"][0]
    assert host.run("healed", timer="process", leftovers=True)["interrupted"] == []


def test_the_detached_process_is_stopped_when_the_drill_rolls_back(host: Host) -> None:
    host.inject(timer="process", after_s=60)
    assert len(host.waiting()) == 1
    assert host.run("undone", name="kill", timer="process")["changed"] is True
    assert host.waiting() == []
    assert host.journal()[2:] == [("undone", "kill", "drill")]


def test_a_running_rollback_is_allowed_to_finish(host: Host) -> None:
    slow = [["sh", "-c", f"sleep 2; echo x >>{host.books}/undone"], ["rm", "-f", host.path("kill")]]
    host.inject(timer="process", after_s=1, undo=slow)
    time.sleep(1.5)
    result = host.run("undone", name="kill", timer="process")
    assert (result["changed"], result["by"]) == (False, "timer")
    assert (host.books / "undone").read_text() == "x\n"


@pytest.mark.usefixtures("orphans")
def test_the_rollback_runs_after_ansible_is_killed(host: Host, tmp_path: Path) -> None:
    """Ansible is killed while the fault is active, as by `kill -9` or a power failure of the controller."""
    broken = [["touch", host.path("kill")], ["sleep", "20"]]
    given = {"state": "injected", "name": "kill", "directory": str(host.drill), "timer": "process", "after_s": 3}
    task = {"name": "Break", "drill_fault": {**given, "inject": broken, "undo": [["rm", host.path("kill")]]}}
    playbook = tmp_path / "play.yml"
    playbook.write_text(json.dumps([{"hosts": "localhost", "connection": "local", "gather_facts": False, "tasks": [task]}]))
    command = [
        sys.executable,
        "-m",
        "ansible",
        "playbook",
        "-i",
        "localhost,",
        "-e",
        f"ansible_python_interpreter={sys.executable}",
        str(playbook),
    ]
    ansible = subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)
    until(lambda: host.broken() == ["kill"] or ansible.poll() is not None, 60)
    assert host.broken() == ["kill"], ansible.communicate()[0]
    os.killpg(ansible.pid, signal.SIGKILL)
    ansible.communicate()
    until(lambda: host.broken() == [] and host.undoings() == [], 10)
    assert host.journal() == [("armed", "kill", ""), ("undone", "kill", "timer")]
