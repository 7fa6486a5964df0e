import os
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.drills.drill_scenes import scene

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.scene import (
    LAB,
    Fault,
    Look,
    Pause,
    Run,
    Site,
    Undo,
    Wait,
    step_to_dict,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import recovery
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps.calls import (
    Clock,
    Setting,
    StepError,
    build_module_call,
    build_step_record,
    convert_to_observer_clock,
    hosts_by_placeholder,
    resolve_host_placeholders,
    should_abort_drill,
    step_failure_reason,
)

SETTING = Setting("leader_kill", "/var/lib/drill", "/var/lib/drill-lab", 300, "spark")
FAULT = Fault("kill", "@leader", "SIGKILL of the leader", (("true",),), (("start", "@leader"),), unit="spark-master.service")


def arguments(step: Any) -> dict[str, Any]:
    found = build_module_call(step_to_dict(step), SETTING)
    assert found is not None
    return dict(found.arguments)


def test_placeholders_are_resolved_everywhere() -> None:
    who = hosts_by_placeholder("a", ["b", "c"], "s")
    step = resolve_host_placeholders(step_to_dict(FAULT), who)
    assert (step["host"], step["undo"]) == ("a", [["start", "a"]])
    assert resolve_host_placeholders(step_to_dict(Wait("leads", 5, {"not_host": "@leader"})), who)["arguments"] == {"not_host": "a"}
    assert resolve_host_placeholders("@standby and @seat", who) == "b and s"
    assert resolve_host_placeholders("x@leader @leaders mail@seat.org", who) == "x@leader @leaders mail@seat.org"


def test_placeholder_without_a_host_raises_an_error() -> None:
    with pytest.raises(StepError, match="there is no leader"):
        resolve_host_placeholders("@leader", hosts_by_placeholder(None, [], "s"))
    with pytest.raises(StepError, match="no standby"):
        resolve_host_placeholders(["@standby"], hosts_by_placeholder("a", [], "s"))


def test_host_faults_use_systemd_timers_and_lab_faults_use_a_process() -> None:
    there = arguments(FAULT)
    assert there["after_s"] == 300
    assert (there["state"], there["directory"], there["timer"], there["drill"]) == ("injected", "/var/lib/drill", "systemd", "leader_kill")
    lab = arguments(Fault("cut", "a", "no power", (("podman", "kill", "a"),), where=LAB, after_s=60))
    assert (lab["directory"], lab["timer"], lab["after_s"]) == ("/var/lib/drill-lab", "process", 60)
    undone = arguments(Undo("cut", "a", where=LAB))
    assert (undone["state"], undone["name"], undone["directory"]) == ("undone", "cut", "/var/lib/drill-lab")


def test_wait_arguments_cannot_override_must_or_directory() -> None:
    wait = arguments(Wait("leads", 7, {"host": "b", "must": True, "directory": "/elsewhere"}, must=True))
    assert wait == {"until": "leads", "timeout_s": 7, "host": "b", "directory": "/var/lib/drill", "must": False}
    assert arguments(Look())["until"] == "leads"


def test_command_runs_as_the_spark_user_in_a_drill_unit() -> None:
    argv = arguments(Run("queue", ("python3", "work.py", "--key=a b")))["argv"]
    assert argv[-3:] == ["python3", "work.py", "--key=a b"] and "/var/lib/drill/queue.log" in argv[argv.index("--") :]
    assert not [word for word in argv if "StandardOutput" in word], "systemd would open the log as root, and follow a link of a job's"
    assert {"--unit=spark-ha-drill-run-queue", "--uid=spark", "--wait", "--property=RuntimeMaxSec=180"} <= set(argv)
    assert "--wait" not in arguments(Run("queue", ("true",), background=True))["argv"]


def test_pause_and_site_steps_have_no_module_call() -> None:
    assert build_module_call(step_to_dict(Pause(3)), SETTING) is None
    assert build_module_call(step_to_dict(Site("moved.yml", "hosts.yml", "moved")), SETTING) is None
    with pytest.raises(StepError, match="no such step"):
        build_module_call({"do": "dance"}, SETTING)


@pytest.mark.parametrize(
    ("step", "result", "why", "ends"),
    [
        (FAULT, {"changed": True}, "", False),
        (FAULT, {"failed": True, "msg": "could not\nbe armed"}, "could not be armed", True),
        (FAULT, {"unreachable": True, "msg": "timed out"}, "@leader cannot be reached: timed out", True),
        (Wait("leads", 5), {"reached": True}, "", False),
        (Wait("leads", 5), {"failed": True, "msg": "no interpreter"}, "no interpreter", True),
        (Wait("leads", 5), {"unreachable": True, "msg": "timed out"}, "the host cannot be reached: timed out", True),
        (
            Wait("leads", 5),
            {"reached": False, "missing": "there is no leader"},
            "the wait for leads timed out after 5 s: there is no leader",
            False,
        ),
        (
            Wait("leads", 5, {"host": "b"}, must=True),
            {"reached": False},
            "the wait for leads (host b) timed out after 5 s: no message",
            True,
        ),
        (Look(), {"reached": False, "missing": "x"}, "the wait for leads timed out after 30 s: x", True),
        (Undo("kill", "a"), {"changed": True, "by": "drill"}, "", False),
        (
            Undo("kill", "a"),
            {"by": "timer"},
            "the host's timer rolled the fault back before the drill did; raise the delay, for example with -e drill_undo_after_s=900",
            True,
        ),
        (
            Run("a", ("x",)),
            {"rc": 3, "failed": True, "msg": "non-zero"},
            "the command exited with 3, see a.log in the report directory",
            False,
        ),
        (Run("a", ("x",), may_fail=False), {"rc": 3}, "the command exited with 3, see a.log in the report directory", True),
        (Run("a", ("x",), may_fail=False), {"failed": True, "msg": "no such file"}, "no such file", True),
        (Run("a", ("x",), may_fail=False), {"rc": 0}, "", False),
    ],
)
def test_which_failures_abort_a_drill(step: Any, result: dict[str, Any], why: str, ends: bool) -> None:
    assert step_failure_reason(step_to_dict(step), result) == why
    assert should_abort_drill(step_to_dict(step), result, why) is ends


def test_step_records_use_the_observer_hosts_clock() -> None:
    line = build_step_record(step_to_dict(FAULT), 1000.0, 1001.5, {"at": 1000.9, "pid": 7}, "")
    assert (line["do"], line["name"], line["host"], line["ok"], line["error"], line["at"]) == (
        "fault",
        "kill",
        "@leader",
        True,
        None,
        1000.9,
    )
    # The wall clocks agree, so the 0.4 s difference is the response delay.
    agreed = Clock(monotonic=50.0, wall=999.0, controller=999.4)
    (seen,) = convert_to_observer_clock([line], agreed)
    assert (seen["begin"], seen["end"], seen["at"]) == (51.0, 52.5, 1000.9)
    # With an hour of clock skew, the two readings are treated as simultaneous.
    (seen,) = convert_to_observer_clock([line], Clock(monotonic=50.0, wall=4599.0, controller=999.0))
    assert (seen["begin"], seen["end"]) == (51.0, 52.5)


def test_wait_steps_have_a_description() -> None:
    assert build_step_record(step_to_dict(Wait("status", 5, {"host": "a"})), 0, 1, {}, "")["what"] == "status (host a)"
    assert build_step_record(step_to_dict(Pause(2, "it is gone")), 0, 1, {}, "x")["what"] == "it is gone"


@pytest.mark.parametrize("secure", [False, True])
def test_the_recovery_directory_is_listed_by_its_owner(tmp_path: Path, secure: bool) -> None:
    stubs = {"runuser": 'echo "$2" >"${0%/*}/user"\n', "systemd-run": ""}
    for name, text in stubs.items():
        (tmp_path / name).write_text(f'#!/bin/sh\n{text}while [ "$1" != -- ]; do shift; done\nshift\nexec "$@"\n')
        (tmp_path / name).chmod(0o755)
    (tmp_path / "it's state").mkdir()
    (tmp_path / "it's state/journal").write_text("abc")
    settings = {"secure": secure, "recovery_directory": f"{tmp_path}/it's state", "drill_dir": str(tmp_path)}
    step = recovery.filesystem_restart_steps(replace(scene(), settings={**scene().settings, **settings}))[0]
    made = build_module_call(step_to_dict(step), Setting("filesystem_restart", str(tmp_path), "", 300, master_user="spark-master"))
    assert made is not None
    subprocess.run(made.arguments["argv"], env={"PATH": f"{tmp_path}:{os.defpath}"}, check=True)
    assert (tmp_path / "directory-before.jsonl").read_text() == '{"kind":"file","name":"journal","bytes":3}\n'
    assert [path.read_text() for path in tmp_path.glob("user")] == ["spark-master\n"] * secure
