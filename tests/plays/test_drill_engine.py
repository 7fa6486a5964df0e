"""Runs the drill engine on three local hosts, and checks its actions, their order and their rollback.

Modules that would change a host are replaced by stubs that record their calls. The tests use no JVM, ssh or systemd.
"""

import json
import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

ROOT = Path(__file__).resolve().parents[2]
#: A stub module that records its arguments. It returns defaults, overridden by each configured response that matches the arguments.
BOOKKEEPER = """#!/usr/bin/python
import json, os, sys, time
from pathlib import Path
from ansible.module_utils import basic

books = Path(os.environ["BOOKS"])
asked = {key: value for key, value in basic._load_params().items() if not key.startswith("_ansible")}
asked |= {"module": "%s", "here": os.environ["HERE"]}
with (books / "calls.jsonl").open("a") as file:
    file.write(json.dumps(asked) + "\\n")
now = time.monotonic()
answer = {"changed": False, "healed": [], "interrupted": [], "not_healed": [], "reached": True, "waited_s": 0.1, "missing": "", "pid": 7}
answer |= {"leader": "b", "standbys": ["a"], "monotonic": now, "wall": time.time(), "at": time.time()}
if asked.get("until") == "ready":
    answer |= {"leader": "a", "standbys": ["b"], "servers": {"a": "follower"}}
for rule in json.loads((books / "answers.json").read_text()):
    if all(asked.get(key) == value for key, value in rule["when"].items()):
        answer |= rule["answer"]
print(json.dumps(answer))
sys.exit(0)
"""
REPORTER = """
import json, os
from pathlib import Path
from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    _requires_connection = False
    def run(self, tmp=None, task_vars=None):
        reports = json.loads((Path(os.environ["BOOKS"]) / "reports.json").read_text())
        (Path(os.environ["BOOKS"]) / "reports.json").write_text(json.dumps(reports[1:] or reports))
        return {"changed": False, "again": False, "started": 0, "report": reports[0]}
"""
# The project's action calls its module by the full name, which would bypass the bookkeeper.
FILES_ACTION = """
from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        return self._execute_module(module_name="host_files", task_vars=task_vars)
"""
NOTING = """#!/bin/sh
words=$(printf '%s' "$*" | tr -d '"\\\\' | tr '\\n' ' ')
[ "$1" != is-active ] || echo active
printf '{"module":"%s","here":"%s","argv":"%s"}\\n' "${0##*/}" "$HERE" "$words" >>"$BOOKS/calls.jsonl"
"""
INTERPRETER = '#!/bin/sh\nHERE={name} exec {python} "$@"\n'


def healthy(**more: Any) -> dict[str, Any]:
    """Return a healthy status report: a is the leader, b is a standby and a worker, and c is a worker."""
    worker = {"role": "worker", "cores": 4, "memory_mb": 6144}
    hosts = [
        {"name": "a", "reachable": True, "roles": [{"role": "zookeeper"}, {"role": "master"}]},
        {"name": "b", "reachable": True, "roles": [{"role": "zookeeper"}, {"role": "master"}, worker]},
        {"name": "c", "reachable": True, "roles": [{"role": "zookeeper"}, worker]},
    ]
    return {
        "cluster": "made-up",
        "daemons": "sparkd",
        "spark_version": "4.3.0",
        "recovery_mode": "ZOOKEEPER",
        "healthy": True,
        "verdict": "HEALTHY",
        "leader": "a",
        "standbys": ["b"],
        "hosts": hosts,
        "workers": {"expected": 2, "alive": 2},
        "ensemble": {"checked": True, "quorum": True, "leader": "c", "states": {"a": "follower", "b": "follower", "c": "leader"}},
        "cores": 8,
        "cores_used": 0,
        "memory_mb": 12288,
        "memory_used_mb": 0,
        "drivers": [],
        "apps": [],
        **more,
    }


@dataclass
class Done:
    """The result of a playbook run."""

    code: int
    output: str
    calls: list[dict[str, Any]]
    reports: dict[str, dict[str, Any]]

    def of(self, module: str, **wanted: Any) -> list[dict[str, Any]]:
        """Return calls of a module with these arguments."""
        return [one for one in self.calls if one["module"] == module and all(one.get(key) == value for key, value in wanted.items())]

    def place(self, module: str, **wanted: Any) -> int:
        """Return the index of the first matching call."""
        return self.calls.index(self.of(module, **wanted)[0])


class Harness:
    """A stub cluster of three hosts that records all module calls."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.books, self.reports = folder, folder / "books", folder / "reports"
        for name in ("books", "bin", "library", "actions", "drill", "state"):
            (folder / name).mkdir()
        for name in ("drill_fault", "drill_wait", "cluster_probe", "drill_collect", "host_files"):
            (folder / "library" / f"{name}.py").write_text(BOOKKEEPER % name)
        (folder / "actions" / "cluster_report.py").write_text(REPORTER)
        (folder / "actions" / "host_files.py").write_text(FILES_ACTION)
        for name in ("systemd-run", "systemctl", "timeout"):
            self._program(folder / "bin" / name, NOTING)
        for name in ("a", "b", "c", "localhost"):
            self._program(folder / f"python-{name}", INTERPRETER.format(name=name, python=sys.executable))
        self.variables: dict[str, Any] = {
            "ansible_connection": "local",
            "ansible_become": False,
            "ansible_pipelining": True,
            "ansible_remote_tmp": str(folder / "tmp"),
            "cluster_name": "made-up",
            "cluster_secure": False,  # The stub hosts have no certificates. The test of a secure cluster creates stub certificates.
            "lab_name": "made-up",
            "spark_user": "root",
            "drill_dir": str(folder / "drill"),
            "drill_reports": str(self.reports),
            "drill_submit_after_s": 0,
            "drill_shells": [],
        }
        self.hosts: dict[str, dict[str, Any]] = {
            name: {"ansible_python_interpreter": str(folder / f"python-{name}")} for name in ("a", "b", "c", "localhost")
        }
        self.answers([])
        self.status(healthy())

    @staticmethod
    def _program(path: Path, text: str) -> None:
        path.write_text(text)
        path.chmod(0o755)

    def answers(self, output: list[tuple[dict[str, Any], dict[str, Any]]]) -> None:
        """Configure the stub modules with pairs of (arguments to match, response)."""
        (self.books / "answers.json").write_text(json.dumps([{"when": when, "answer": answer} for when, answer in output]))

    def status(self, *reports: dict[str, Any]) -> None:
        """Set the status reports that successive queries return. The last report repeats."""
        (self.books / "reports.json").write_text(json.dumps(reports))

    def drill(self, playbook: str, *arguments: str, **variables: Any) -> Done:
        """Run a drill playbook."""
        inventory = self.folder / "hosts.json"
        groups = {"zookeeper": "abc", "spark_masters": "ab", "spark_workers": "bc"}
        content: dict[str, Any] = {name: {"hosts": {key: {} for key in members}} for name, members in groups.items()}
        # Lab faults are injected on the controller.
        content["all"] = {"hosts": self.hosts, "vars": self.variables}
        inventory.write_text(json.dumps(content))
        extra = ["-e", json.dumps(variables)] if variables else []
        environment = {
            **os.environ,
            "PATH": f"{self.folder / 'bin'}:{os.environ['PATH']}",
            "BOOKS": str(self.books),
            "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg"),
            "ANSIBLE_LIBRARY": f"{self.folder / 'library'}:{ROOT / 'plugins/modules'}",
            "ANSIBLE_ACTION_PLUGINS": f"{self.folder / 'actions'}:{ROOT / 'plugins/action'}",
            "ANSIBLE_NOCOLOR": "1",
            "COLUMNS": "160",
        }
        done = subprocess.run(
            [
                sys.executable,
                "-m",
                "ansible",
                "playbook",
                "-i",
                str(inventory),
                f"{ROOT}/playbooks/drills/{playbook}.yml",
                *extra,
                *arguments,
            ],
            capture_output=True,
            text=True,
            check=False,
            timeout=300,
            cwd=ROOT,
            env=environment,
        )
        lines = (self.books / "calls.jsonl").read_text().splitlines() if (self.books / "calls.jsonl").exists() else []
        reports = {path.parent.name: json.loads(path.read_text()) for path in sorted(self.reports.glob("*/report.json"))}
        return Done(done.returncode, done.stdout + done.stderr, [json.loads(line) for line in lines], reports)


@pytest.fixture
def harness(tmp_path: Path) -> Harness:
    return Harness(tmp_path)


def why(done: Done) -> str:
    """Return why the drill was aborted. The run must have produced exactly one report."""
    (report,) = done.reports.values()
    return str(report["aborted_because"])


@pytest.mark.slow
def test_a_drill_runs_its_steps_in_order(harness: Harness) -> None:
    done = harness.drill("leader_stop")
    # The stubs record no samples, and a drill without samples must fail.
    (report,) = done.reports.values()
    assert (report["verdict"], report["deployment"], report["plan"]["seat"]) == ("failed", "lab", "c"), done.output
    assert done.code != 0
    assert "leader_stop: FAILED: " in done.output
    (fault,) = done.of("drill_fault", state="injected")
    assert (fault["here"], fault["unit"], fault["timer"]) == ("a", "spark-master.service", "systemd")
    assert [one["here"] for one in done.of("drill_fault", state="undone")] == ["a"]
    begun = [one["argv"] for one in done.of("systemd-run")]
    programs = ("load.py", "observer.py", "submitter.py")
    assert [next(name for name in programs if name in argv) for argv in begun] == list(programs)
    assert {one["here"] for one in done.of("systemd-run")} == {"c"}
    leftovers, healed = (done.of("drill_fault", state="healed", leftovers=flag) for flag in (True, False))
    assert {one["here"] for one in leftovers} == {one["here"] for one in healed} == {"a", "b", "c", "localhost"}
    order = [
        done.place("drill_fault", leftovers=True),
        done.place("cluster_probe"),
        done.place("host_files"),
        done.place("systemd-run"),
        done.place("drill_wait", acknowledged=3),
        done.place("drill_fault", state="injected"),
        done.place("drill_wait", until="leads"),
        done.place("drill_fault", state="undone"),
        done.place("drill_wait", until="recovered"),
        done.place("systemctl"),  # The submitter stops before the new application starts.
        done.place("timeout"),
        max(done.calls.index(one) for one in healed),
        done.place("drill_collect"),
    ]
    assert order == sorted(order)
    assert {one["here"] for one in done.of("drill_collect")} == {"a", "b", "c"}
    assert (report["faults"][0]["host"], report["faults"][0]["at_s"]) == ("a", 0)


@pytest.mark.slow
def test_a_drill_on_a_secure_cluster_keeps_its_credentials_private(harness: Harness) -> None:
    access = harness.folder / "access"
    access.mkdir()
    for name in ("zookeeper.pem", "zookeeper-ca.pem"):
        (access / name).write_text(f"content of {name}")
    private = harness.folder / "observer"
    private.mkdir()
    done = harness.drill("leader_stop", cluster_secure=True, cluster_access_dir=str(access), _drill_observer_dir=str(private))
    assert done.of("drill_fault", state="injected"), done.output
    files = [file for call in done.of("host_files") for file in call["files"]]
    copies = {
        Path(file["path"]).relative_to(harness.folder).as_posix(): (file["secret_content"], file.get("owner", "root"), file["mode"])
        for file in files
        if "secret_content" in file
    }
    assert copies["observer/zookeeper.pem"] == ("content of zookeeper.pem", "root", "0600")
    (observer,) = (call["argv"] for call in done.of("systemd-run") if "observer.py" in call["argv"])
    # The observer starts as root, so it must not run from the directory that the Spark user owns.
    assert "--uid" not in observer and f"python3 {harness.folder}/observer/observer.py --user=root" in observer
    assert any('"ca_file": "/' in file.get("content", "") for file in files)
    assert "content of" not in done.output + json.dumps([done.of("systemd-run"), done.reports])
    assert not private.exists()


@pytest.mark.slow
def test_a_failed_injection_aborts_the_drill_and_still_cleans_up(harness: Harness) -> None:
    harness.answers([({"state": "injected"}, {"failed": True, "msg": "the timer could not be armed"})])
    done = harness.drill("leader_kill")
    assert done.code != 0
    assert "the timer could not be armed" in why(done), done.output
    assert not done.of("drill_wait", until="recovered")
    assert {one["here"] for one in done.of("drill_fault", state="healed", leftovers=False)} == {"a", "b", "c", "localhost"}
    assert done.of("drill_collect")


@pytest.mark.slow
@pytest.mark.parametrize("lab_fault", [False, True])
def test_the_controller_needs_sudo_only_after_a_lab_fault(harness: Harness, monkeypatch: pytest.MonkeyPatch, lab_fault: bool) -> None:
    monkeypatch.setenv("USER", "ada")
    harness.variables |= {"ansible_become_exe": "/bin/false", "ansible_become_user": "other"}
    if lab_fault:
        (harness.folder / "lab.faults").mkdir()
    done = harness.drill("leader_kill", "--check", _drill_lab_dir=str(harness.folder / "lab"))
    assert bool(done.of("drill_fault", here="localhost")) != lab_fault, done.output
    assert "undefined" not in done.output


@pytest.mark.slow
def test_an_observer_host_failure_is_reported(harness: Harness) -> None:
    harness.answers([({"module": "host_files", "here": "c"}, {"failed": True, "msg": "no space left on device"})])
    done = harness.drill("leader_kill")
    assert "no space left on device" in why(done), done.output
    assert not done.of("drill_fault", state="injected")


@pytest.mark.slow
def test_a_standby_that_dies_during_startup_aborts_the_drill_before_the_fault(harness: Harness) -> None:
    """Otherwise the drill would kill the last master."""
    gone = {"reached": False, "missing": "not STANDBY: b", "failed": True, "msg": "not STANDBY: b"}
    harness.answers([({"until": "ready"}, {"standbys": []}), ({"until": "recovered", "ends": "same"}, gone)])
    done = harness.drill("leader_kill")
    assert done.code != 0
    assert "not STANDBY: b" in why(done), done.output
    assert not done.of("drill_fault", state="injected")


@pytest.mark.slow
def test_an_unhealthy_cluster_after_the_drill_is_reported(harness: Harness) -> None:
    harness.status(healthy(), healthy(healthy=False, verdict="a is lost"))
    done = harness.drill("leader_kill", drill_runs=1)
    assert "not healthy now: a is lost" in " ".join(done.output.split())


@pytest.mark.slow
def test_an_unreachable_host_is_reported_with_manual_instructions(harness: Harness) -> None:
    """The leader's host is unreachable from the controller, because nothing listens on its SSH port."""
    harness.hosts["a"] |= {"ansible_connection": "ssh", "ansible_host": "127.0.0.1", "ansible_port": 1}
    done = harness.drill("leader_kill")
    assert "a cannot be reached" in why(done), done.output
    assert "ROLLBACK FAILED: a cannot be reached" in done.output
    assert {one["here"] for one in done.of("drill_fault", state="healed", leftovers=False)} == {"b", "c", "localhost"}


def test_a_drill_does_not_start_on_an_unhealthy_cluster(harness: Harness) -> None:
    harness.status(healthy(healthy=False, verdict="b is lost"))
    done = harness.drill("leader_kill")
    (report,) = done.reports.values()
    assert (done.code != 0, report["verdict"]) == (True, "refused")
    assert "b is lost" in report["aborted_because"]
    assert "leader_kill: REFUSED: " in done.output and "undefined" not in done.output
    assert not done.of("systemd-run") + done.of("host_files") + done.of("drill_fault", state="injected")


@pytest.mark.slow
def test_leftover_faults_are_reported_and_a_failed_rollback_blocks_the_drill(harness: Harness) -> None:
    harness.answers(
        [
            ({"leftovers": True, "here": "b"}, {"interrupted": ["leader_partition: cut off, undone by the host's timer"]}),
            ({"leftovers": True, "here": "a"}, {"failed": True, "msg": "x", "not_healed": ["By hand on this host, as root: sh /u.sh"]}),
        ]
    )
    done = harness.drill("leader_kill")
    assert "An earlier drill was interrupted: b: leader_partition: cut off" in done.output
    assert "as root: sh /u.sh" in why(done)
    assert not done.of("drill_fault", state="injected")


@pytest.mark.slow
def test_a_lab_fault_is_injected_on_the_controller(harness: Harness) -> None:
    """The leader b shares its host with a worker, so the drill first moves leadership to a."""
    harness.status(healthy(leader="b", standbys=["a"]), healthy())
    done = harness.drill("leader_power_cut")
    faults = done.of("drill_fault", state="injected")
    assert [(one["here"], one["timer"]) for one in faults][-1] == ("localhost", "process"), done.output
    assert [one["here"] for one in faults[:-1]] == ["b"]
    assert faults[-1]["directory"] != faults[0]["directory"]
    assert {one["here"] for one in done.of("drill_fault", state="healed", leftovers=False)} == {"a", "b", "c", "localhost"}
    (report,) = done.reports.values()
    assert report["plan"]["victim"] == "a"
    # The report does not list the preparatory handover as a fault.
    assert [fault["name"] for fault in report["faults"]] == ["power-cut-a"]


@pytest.mark.slow
def test_repeated_runs_are_summarized(harness: Harness) -> None:
    done = harness.drill("leader_kill", drill_runs=2)
    assert sorted(report["run"]["number"] for report in done.reports.values()) == [1, 2]
    assert "leader_kill: 2 of 2 runs did not pass" in done.output
    assert "0 of 2 runs passed" in done.output


@pytest.mark.slow
def test_consecutive_drills_share_the_load_and_continue_after_a_failure(harness: Harness) -> None:
    done = harness.drill("all", "--tags", "leader_kill,single_master_restart,handover")
    verdicts = {report["drill"]: report["verdict"] for report in done.reports.values()}
    # single_master_restart is skipped, because the cluster has two masters.
    assert verdicts == {"leader_kill": "failed", "handover": "failed"}, done.output
    assert "SKIPPED: " in done.output
    begun = [one["argv"] for one in done.of("systemd-run")]
    assert (sum("load.py" in argv for argv in begun), sum("observer.py" in argv for argv in begun)) == (1, 2)
    kept = [one["keep"] for one in done.of("drill_fault", state="healed", here="c") if one.get("keep")]
    assert kept == [["spark-ha-drill-load.service"]] * len(kept) != []
    # The final cleanup stops the load.
    assert not done.of("drill_fault", state="healed", here="c")[-1].get("keep")
    assert (harness.reports / "index.html").read_text().count("leader_kill")
    assert done.code != 0
    assert "2 of 3 drills did not pass" in done.output


@pytest.mark.parametrize(
    ("variables", "output"),
    [
        ({"drill_name": "leader_tickle"}, "drill_name is 'leader_tickle', which is not a drill; valid names: all_but_standby, "),
        ({"drill_name": "leader_kill", "drill_max_failover_s": "soon"}, "drill_max_failover_s is 'soon', which is not a valid threshold"),
        ({"drill_name": "leader_kill", "drill_runs": 0}, "drill_runs is 0: give a whole number from 1 to 1000"),
    ],
)
def test_invalid_input_is_rejected_before_any_host_is_changed(harness: Harness, variables: dict[str, Any], output: str) -> None:
    done = harness.drill("engine/run", **variables)
    assert done.code != 0
    assert output in " ".join(done.output.split())
    assert not done.calls


def test_a_drill_outside_a_lab_requires_confirmation(harness: Harness) -> None:
    del harness.variables["lab_name"]
    done = harness.drill("leader_kill", drill_confirm="another")
    assert "drill_confirm is 'another': the drill leader_kill disrupts the cluster 'made-up'" in why(done), done.output
    assert not done.calls


@pytest.mark.slow
def test_a_soak_injects_the_faults_that_its_seed_selects(harness: Harness) -> None:
    done = harness.drill("soak", drill_minutes=0.3, drill_seed=9)
    (report,) = done.reports.values()
    assert (report["verdict"], report["aborted_because"], report["plan"]["seed"]) == ("failed", "", 9), done.output
    assert [one["here"] for one in done.of("drill_fault", state="injected")] == ["b"]  # b is the leader at that time.
    assert report["measured"]["faults_by_drill"] == {"leader_kill": 1}
    # The fault is rolled back on all hosts before the drill waits for recovery.
    healed = [one for one in done.of("drill_fault", state="healed") if "spark-ha-drill-observer.service" in (one.get("keep") or ())]
    assert {one["here"] for one in healed} == {"a", "b", "c", "localhost"}
    assert done.calls.index(healed[-1]) < done.place("drill_wait", until="recovered", ends="anybody")
    assert "Seed 9 reproduces this schedule" in done.output and "soak: FAILED: " in done.output


@pytest.mark.slow
def test_a_planned_handover_enforces_only_explicit_time_thresholds(harness: Harness) -> None:
    # Without the masters' hosts, the playbook skips the restart, for which there is no stub.
    done = harness.drill("../handover", "--limit", "c", lock_enabled=False, drill_max_standby_back_s=7)
    assert done.reports, done.output
    (report,) = done.reports.values()
    bounds = {check["name"]: check["bound"] for check in report["checks"]}
    assert (bounds["max_failover_s"], bounds["max_standby_back_s"], bounds["two_leaders"]) == (None, 7, 0)
    assert report["verdict"] == "failed", "the stubs record no change of leader"
