import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from jinja2.nativetypes import NativeEnvironment
from support.drills.drill_scenes import scene

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import faults as same_faults
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import rollback
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.scene import (
    LAB,
    LEADER,
    Fault,
    Look,
    Pause,
    Refusal,
    Run,
    Scene,
    Site,
    Step,
    Undo,
    Wait,
    step_to_dict,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.leader import NOBODY_S
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.drill import APACHE, KINDS, SPARKD, Drill
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import before as steps_before
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import drivers as steps_drivers
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import ensemble as steps_ensemble
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import leader as steps_leader
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import masters as steps_masters
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import recovery as steps_recovery
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import workers as steps_workers

UNTILS = {"leads", "moved", "status", "workers", "servers", "nobody", "jobs", "submissions"}


def of(drill: Drill, daemons: str) -> Scene:
    """Return a scene that supports the drill."""
    if drill.deployment == "lab3":
        return scene(daemons=daemons, masters=("a", "b", "c"), standbys=("b", "c"))
    if drill.deployment in ("single", "none", "shared"):
        others = ("a", "c") if drill.deployment == "shared" else ("a",)
        mode = "NONE" if drill.deployment == "none" else "FILESYSTEM"
        alone = {"masters": ("a",), "standbys": (), "servers": (), "ensemble_leader": "", "recovery_mode": mode}
        return scene(daemons=daemons, workers=others, seat=others[-1], **alone)
    return scene(daemons=daemons, seat="b" if "worker" in drill.hits else "c")


def built() -> Iterator[tuple[Drill, Scene, list[Step]]]:
    for drill in DRILLS.values():
        for daemons in drill.needs.kinds:
            at = of(drill, daemons)
            yield drill, at, drill.steps(at)
            if drill.arrange is not None:
                yield drill, at, drill.arrange(at)


BUILT = list(built())
EACH = pytest.mark.parametrize(("drill", "at", "steps"), BUILT, ids=[f"{drill.name}-{at.daemons}" for drill, at, _ in BUILT])


def faults_of(steps: list[Step]) -> list[Fault]:
    return [step for step in steps if isinstance(step, Fault)]


def commands(steps: list[Step]) -> list[tuple[str, ...]]:
    found = [command for fault in faults_of(steps) for command in (*fault.inject, *fault.undo)]
    return found + [step.argv for step in steps if isinstance(step, Run)]


# --- the whole catalogue ---


@EACH
def test_every_fault_has_a_valid_rollback(drill: Drill, at: Scene, steps: list[Step]) -> None:
    names = [(fault.name, fault.host) for fault in faults_of(steps)]
    assert len(set(names)) == len(names), "one rollback script would replace another"
    for fault in faults_of(steps):
        assert rollback.validate_fault_or_drill_name("fault", fault.name) == fault.name
        assert fault.inject and fault.undo and fault.what and (fault.unit or fault.where == LAB)
        rollback.validate_commands("inject", step_to_dict(fault)["inject"])
        rollback.validate_commands("undo", step_to_dict(fault)["undo"])
    injected: set[tuple[str, str]] = set()
    for step in steps:
        if isinstance(step, Fault):
            injected.add((step.name, step.host))
        if isinstance(step, Undo):
            assert (step.name, step.host) in injected, "nothing to undo"


@EACH
def test_every_step_has_a_valid_host_and_arguments(drill: Drill, at: Scene, steps: list[Step]) -> None:
    hosts = {*at.masters, *at.workers, *at.servers}
    looked = False
    for step in steps:
        looked = looked or isinstance(step, Look)
        if isinstance(step, Fault | Undo):
            assert step.host in hosts or (step.host == LEADER and looked)
        if isinstance(step, Wait):
            assert step.until in UNTILS and step.timeout_s > 0
            assert {step.arguments.get("host", "a"), step.arguments.get("not_host", "a")} <= {*hosts, LEADER, "c"}
        if isinstance(step, Run):
            assert step.what and step.name != "run"
        if isinstance(step, Pause):
            assert 0 < step.seconds <= 60 and step.why
    json.dumps([step_to_dict(step) for step in steps])
    waiting = sum(step.seconds for step in steps if isinstance(step, Pause))
    assert waiting <= 60, "the whole set takes 75 minutes"


def test_shell_scripts_receive_values_as_arguments() -> None:
    """No name is interpolated into a script, and each script is valid shell."""
    every = [command for _, _, steps in BUILT for command in commands(steps)]
    assert all(isinstance(word, str) for command in every for word in command)
    scripts = {command[2] for command in every if command[:2] == ("/bin/sh", "-c")}
    assert len(scripts) > 8
    for script in scripts:
        subprocess.run(["sh", "-n", "-c", script], check=True)
        assert "spark-master" not in script and "/var/lib" not in script


def test_scripts_are_the_same_for_any_names() -> None:
    odd = "x'; touch /tmp/owned; '$(id)"
    units = dict.fromkeys(("master", "worker", "zookeeper"), odd)
    for drill in DRILLS.values():
        plain_at = of(drill, drill.needs.kinds[0])
        odd_at = of(drill, drill.needs.kinds[0])
        odd_at = Scene(**{**vars(odd_at), "settings": {**odd_at.settings, "units": units, "key": odd, "recovery_directory": odd}})
        for one, other in zip(commands(drill.steps(plain_at)), commands(drill.steps(odd_at)), strict=True):
            if one[:2] == ("/bin/sh", "-c"):
                assert one[2] == other[2]


@EACH
def test_lab_faults_are_lab_only(drill: Drill, at: Scene, steps: list[Step]) -> None:
    if any(fault.where == LAB for fault in faults_of(steps)):
        assert set(drill.lab_only) == set(KINDS)
    assert set(drill.lab_only) in (set(), {APACHE}, set(KINDS))


@EACH
def test_host_level_faults_declare_their_targets(drill: Drill, at: Scene, steps: list[Step]) -> None:
    whole = {fault.host for fault in faults_of(steps) if fault.where == LAB or fault.inject[0][0] == "nft"}
    named = {"leader": at.leader, "worker": steps_workers.choose_target_worker(at)}
    assert whole == ({named[part] for part in drill.hits} if steps == drill.steps(at) else set())
    assert at.seat not in whole


def test_drills_that_can_produce_two_apache_leaders_are_lab_only() -> None:
    assert {name for name, drill in DRILLS.items() if drill.lab_only == (APACHE,)} == {
        "leader_hang",
        "leader_partition",
        "leader_partition_server",
    }


@pytest.mark.parametrize("name", sorted(DRILLS))
def test_checks_fit_the_drill(name: str) -> None:
    drill = DRILLS[name]
    assert len(set(drill.checks)) == len(drill.checks) and drill.checks[:2] == ("watched", "one_leader")
    assert ("latch_untouched" in drill.checks) == (drill.changes == (0, 0) and drill.needs.masters_max > 1)
    assert ("led_again" in drill.checks) == drill.outage
    assert ("nobody_leads" in drill.checks) == (drill.outage or drill.ends == "nobody")
    assert "left_behind" in drill.checks
    if drill.held:
        last = [step for step in drill.steps(of(drill, drill.needs.kinds[0])) if isinstance(step, Undo | Site)]
        assert last or drill.ends == "nobody", "only what nobody is to survive is healed at the end"


# --- Individual drills ---


def describe_steps(name: str, daemons: str = SPARKD, **more: Any) -> list[str]:
    """Describe the steps of a drill as strings."""
    at = of(DRILLS[name], daemons)
    at = Scene(**{**vars(at), **more})
    words = []
    for step in DRILLS[name].steps(at):
        if isinstance(step, Fault | Undo):
            words.append(f"{step.do} {step.name}")
        elif isinstance(step, Wait):
            words.append(" ".join([step.until, *(f"{key}={value}" for key, value in step.arguments.items())]))
        elif isinstance(step, Run):
            words.append(f"run {step.name}")
        elif not isinstance(step, Pause):
            words.append(step.do)
    return words


def test_a_hang_outlasts_session_and_watchdog_before_it_is_woken() -> None:
    at = scene()
    steps = steps_leader.leader_hang_steps(at)
    hang, pause = steps[0], steps[1]
    assert isinstance(hang, Fault) and isinstance(pause, Pause)
    assert hang.inject == (("systemctl", "kill", "--signal=STOP", "--kill-who=main", "spark-master.service"),)
    assert pause.seconds > at.settings["watchdog_s"] == 20
    assert steps_leader.hang_duration_s(scene(daemons="apache")) == 9
    assert describe_steps("leader_hang")[1:] == ["leads not_host=a", "undo hang-master-a", "status host=a status=STANDBY"]


def test_without_a_watchdog_only_the_watchdog_differs() -> None:
    watched, unwatched = steps_leader.leader_hang_steps(scene())[0], steps_leader.hang_without_watchdog_steps(scene())[0]
    assert isinstance(watched, Fault) and isinstance(unwatched, Fault)
    assert unwatched.inject[1:] == watched.inject and unwatched.undo[1:] == watched.undo
    assert unwatched.inject[0][-2:] == ("spark-master.service", "0") and unwatched.undo[0][-1] == "20000000"


def test_a_power_cut_silences_the_host_first() -> None:
    cut = steps_leader.leader_power_cut_steps(scene())[0]
    assert isinstance(cut, Fault) and [command[:3] for command in cut.inject] == [("podman", "exec", "a"), ("podman", "kill", "a")]
    assert cut.inject[0][-1].count("\ndrop\n") == 2
    assert cut.undo[0] == ("podman", "start", "a")


def test_rolling_outage_kills_the_current_leader() -> None:
    steps = steps_masters.rolling_outage_steps(of(DRILLS["rolling_outage"], SPARKD))
    assert [step.do for step in steps] == ["look", "fault", "wait", "pause", "undo", "wait", "wait"] * 3
    assert {step.host for step in steps if isinstance(step, Fault | Undo)} == {LEADER}


def test_outage_faults_have_a_short_rollback_timer() -> None:
    found = {drill.name: {fault.after_s for fault in faults_of(steps)} for drill, _at, steps in built() if drill.outage}
    assert found and all(after == {same_faults.SOON_S} for after in found.values()), found


def test_all_masters_are_down_at_once() -> None:
    words = describe_steps("all_masters_down")
    assert words == ["fault down-master-b", "fault down-master-a", "undo down-master-b", "undo down-master-a", "leads"]


def test_a_standby_is_killed_and_not_the_leader() -> None:
    assert describe_steps("standby_kill") == ["fault kill-master-b", "status host=b status=STANDBY"]


def test_the_ensemble_loses_a_follower_its_leader_or_its_quorum() -> None:
    assert describe_steps("zookeeper_follower_loss")[0] == "fault down-zookeeper-a", "on the leading master's host"
    assert describe_steps("zookeeper_follower_loss", ensemble_leader="a")[0] == "fault down-zookeeper-b"
    assert describe_steps("zookeeper_leader_loss")[0] == "fault down-zookeeper-c"
    lost = steps_ensemble.servers_that_break_quorum(scene())
    assert lost == ["a", "c"]
    assert len(steps_ensemble.servers_that_break_quorum(scene(servers=tuple("abcde")))) == 3
    assert describe_steps("zookeeper_quorum_loss") == [
        "fault down-zookeeper-a",
        "fault down-zookeeper-c",
        "undo down-zookeeper-a",
        "undo down-zookeeper-c",
        "servers serving=3",
        "leads",
    ]
    assert describe_steps("ensemble_data_loss") == [
        *(f"fault lost-data-{name}" for name in "abc"),
        *(f"undo lost-data-{name}" for name in "abc"),
        "servers serving=3",
        "leads",
    ], "none returns before all have lost their data"
    assert describe_steps("zookeeper_slow")[:3] == [f"fault slow-zookeeper-{name}" for name in "abc"]


@pytest.mark.parametrize("name", ["zookeeper_quorum_loss", "ensemble_data_loss"])
@pytest.mark.parametrize("session_s", [4, 12, 40])
def test_an_ensembles_outage_can_be_observed_after_the_leaders_session(name: str, session_s: int) -> None:
    steps = DRILLS[name].steps(scene(settings={**scene().settings, "session_s": session_s}))
    outage = next(step for step in steps if isinstance(step, Pause))
    assert outage.seconds > session_s + NOBODY_S


def test_target_worker_is_preferably_not_a_master() -> None:
    assert steps_workers.choose_target_worker(scene()) == "c"
    assert steps_workers.choose_target_worker(scene(masters=("a", "b", "c"))) == "b"
    assert steps_workers.choose_target_worker(scene(leader="b", workers=("b",), masters=("a", "b"))) == "b"


def test_killed_worker_stays_down_until_the_loss_is_detected() -> None:
    moved = "moved places=['c', '10.0.0.3']"
    assert describe_steps("worker_kill") == ["fault down-worker-c", "workers count=1", moved, "undo down-worker-c", "workers count=2"]
    kill = steps_workers.worker_kill_steps(scene())[0]
    assert isinstance(kill, Fault) and kill.inject[-1] == ("systemctl", "kill", "--signal=KILL", "--kill-who=all", "spark-worker.service")
    assert describe_steps("worker_main_kill")[0] == "fault kill-worker-c"
    missed = steps_workers.worker_freeze_steps(scene())[1]
    assert isinstance(missed, Wait) and missed.timeout_s > 2 * 15


def test_leader_dies_before_it_detects_the_worker_loss() -> None:
    words = describe_steps("leader_and_worker_loss")
    assert words[:3] == ["fault hang-worker-c", "fault kill-master-a", "fault down-worker-c"]
    assert words.index("undo hang-worker-c") < words.index("undo down-worker-c"), "nothing that is stopped is left when the unit starts"
    stopped = steps_workers.leader_and_worker_loss_steps(scene())[0]
    assert isinstance(stopped, Fault) and "--kill-who=all" in stopped.inject[-1]


def test_only_a_standby_is_left() -> None:
    words = describe_steps("all_but_standby")
    assert words[:4] == ["fault down-master-a", "fault down-worker-b", "fault down-worker-c", "leads not_host=a"]
    assert words.index("undo down-worker-c") < words.index("undo down-master-a")


def test_master_without_recovery_stays_down() -> None:
    assert describe_steps("no_recovery") == ["fault down-master-a", "nobody s=5"]
    down = steps_recovery.kill_without_recovery_steps(of(DRILLS["no_recovery"], SPARKD))[0]
    assert isinstance(down, Fault) and "Restart=no" in down.inject[0]


def test_a_word_count_is_half_way_when_the_only_master_dies() -> None:
    for name, fault in (("filesystem_restart", "kill"), ("filesystem_stop", "stop"), ("filesystem_other_node", "down")):
        words = describe_steps(name)
        assert words[:4] == ["run directory-before", "run wordcount", "run halfway", f"fault {fault}-master-a"]
        assert words[-2:] == ["run counted", "run directory-after"]
    moved = describe_steps("filesystem_other_node")
    assert "site" in moved and "leads host=c" in moved and "undo down-master-a" not in moved


def test_drivers_are_submitted_before_or_during_the_outage() -> None:
    assert describe_steps("queued_drivers_survive")[:3] == ["run queue", "fault kill-master-a", "leads not_host=a"]
    outage = describe_steps("submissions_during_outage")
    assert outage.index("fault down-master-a") < outage.index("run outage") < outage.index("undo down-master-b")
    run = next(step for step in steps_drivers.queued_drivers_survive_steps(scene()) if isinstance(step, Run))
    assert run.argv[:3] == ("python3", "/var/lib/drill/work.py", "queue") and "--key=key-1" in run.argv and not run.may_fail


def test_supervised_drivers_worker_is_located_first() -> None:
    """All workers are searched before any is killed, because the driver then moves to another worker."""
    asked = [step for step in steps_drivers.supervised_driver_steps(scene()) if isinstance(step, Fault)][1:]
    assert [(fault.name, fault.host) for fault in asked] == [
        ("found-worker-b", "b"),
        ("found-worker-c", "c"),
        ("down-worker-b", "b"),
        ("down-worker-c", "c"),
    ]
    for fault in asked[:2]:
        assert [command[4] for command in fault.inject] == ["[k]ey-1-supervised-1"]
    for fault in asked[2:]:
        assert all(command[:2] == ("/bin/sh", "-c") and command[5] == same_faults.NOT_HERE for command in fault.inject)


@pytest.mark.parametrize(("daemons", "waiting"), [("apache", "begun"), ("sparkd", "found")])
def test_worker_is_killed_after_the_second_attempt_starts(tmp_path: Path, monkeypatch, daemons: str, waiting: str) -> None:
    """Only the driver's worker waits. The other workers return immediately."""
    ran = tmp_path / "ran.jsonl"
    ran.write_text('{"event":"start","id":"key-1-supervised-1","host":"b"}\n')
    monkeypatch.setattr(steps_drivers, "_HERE", str(tmp_path / "here"))
    steps = steps_drivers.supervised_driver_steps(scene(daemons=daemons, settings={**scene().settings, "ran_file": str(ran)}))
    names = [step.name for step in steps if isinstance(step, Fault)]
    assert daemons == "sparkd" or (names[:2] == ["begun-worker-b", "begun-worker-c"] and "master" in names[2])
    command = next(step for step in steps if isinstance(step, Fault) and step.name == f"{waiting}-worker-b").inject[0]
    # A process with that name simulates the driver's JVM. The second attempt starts while the command is waiting.
    with subprocess.Popen([sys.executable, "-c", "input()", "key-1-supervised-1"], stdin=subprocess.PIPE) as driver:
        waits = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        with pytest.raises(subprocess.TimeoutExpired):
            waits.wait(0.5)
        with ran.open("a") as file:
            file.write('{"event":"start","id":"key-1-supervised-1","host":"b"}\n')
        assert (waits.communicate(timeout=60)[0].strip(), waits.returncode) == (same_faults.NOT_HERE, 0)
        driver.communicate(b"\n")


def test_too_many_workers_to_fill_are_rejected() -> None:
    names = [f"w{number}" for number in range(steps_drivers.BLOCKERS_MAX + 1)]
    assert steps_drivers.queued_drivers_survive_steps(scene(workers=tuple(names[1:])))
    with pytest.raises(Refusal, match=r"65 workers.*at most 64"):
        steps_drivers.queued_drivers_survive_steps(scene(workers=tuple(names)))


VARS = yaml.safe_load((Path(__file__).parents[4] / "roles" / "drill" / "vars" / "main.yml").read_text())


def filled(text: str, **known: Any) -> Any:
    """Render a role variable using only Jinja2's built-in filters."""
    return NativeEnvironment().from_string(text).render(**known)


def test_a_recovery_directory_that_masters_share_is_not_filled() -> None:
    text = VARS["_drill_settings"]["master_directories"]
    known = {"spark_log_dir": "/l", "cluster_master_state_dir": "/s", "_drill_is_sparkd": True, "spark_recovery_directory": "/r"}
    assert filled(text, **known, spark_recovery_mode="FILESYSTEM", cluster_masters=["a"]) == ["/l", "/s/sparkd", "/r"]
    assert filled(text, **known, spark_recovery_mode="FILESYSTEM", cluster_masters=["a", "b"]) == ["/l", "/s/sparkd"]
    assert filled(text, **known, spark_recovery_mode="ZOOKEEPER", cluster_masters=["a"]) == ["/l", "/s/sparkd"]


def test_ssh_ports_come_from_the_inventory() -> None:
    hosts: dict[str, dict[str, Any]] = {"a": {}, "b": {"ansible_port": "2222"}, "c": {"ansible_port": 2201, "ssh_trust_port": 2022}}
    found = filled(VARS["_drill_ssh_ports"], _drill_addresses=dict.fromkeys(hosts, ""), hostvars=hosts)
    assert found == {"a": [22], "b": [22, 2222], "c": [22, 2201, 2022]}


def test_cleanup_kills_submitted_drivers() -> None:
    """The cleanup runs `work.py free` only after steps that submitted drivers, and ignores its failure."""
    names = {step.name for drill in DRILLS.values() for step in drill.steps(of(drill, drill.needs.kinds[0])) if isinstance(step, Run)}
    mine = {
        next(step.name for step in make(scene()) if isinstance(step, Run))
        for make in (
            steps_drivers.supervised_driver_steps,
            steps_drivers.submissions_during_outage_steps,
            steps_drivers.queued_drivers_survive_steps,
        )
    }
    listed = set(re.findall(r"\[('\w+'(?:, '\w+')*)\]", VARS["_drill_submitted_drivers"])[0].replace("'", "").split(", "))
    assert listed == mine and mine < names
    free = VARS["_drill_end_drivers"]
    assert "free" in free["argv"] and free["timeout_s"] > 90
    assert free.keys() == step_to_dict(Run("free", ())).keys()
    tasks = yaml.safe_load((Path(__file__).parents[4] / "roles" / "drill" / "tasks" / "heal.yml").read_text())
    (task,) = [task for task in tasks if "_drill_end_drivers" in str(task)]
    assert task is tasks[-2] and "rest.key" in str(tasks[-1]), "it still needs the key"
    assert task["failed_when"] is False and task["ignore_unreachable"] and "_drill_submitted_drivers" in task["when"]


# --- Setup steps ---


def test_leadership_goes_to_the_host_without_a_worker() -> None:
    assert steps_before.leader_off_workers_steps(scene()) == []
    steps = steps_before.leader_off_workers_steps(scene(leader="b", standbys=("a",)))
    assert [(step.do, getattr(step, "host", "")) for step in steps] == [("fault", "b"), ("wait", ""), ("wait", ""), ("undo", "b")]
    assert steps_before.preferred_leader_host(scene(leader="b", workers=("a", "b", "c"))) == "b"


def test_intended_leader_is_moved_to_the_front_of_the_queue() -> None:
    three = scene(leader="c", masters=("a", "b", "c"), standbys=("b", "a"))
    assert [step.host for step in steps_before.leader_move_steps(three, "a") if isinstance(step, Fault)] == ["b", "c"]


def test_zookeeper_leader_is_moved_off_a_host() -> None:
    assert steps_before.leaders_on_separate_hosts_steps(scene()) == []
    steps = steps_before.leaders_on_separate_hosts_steps(scene(ensemble_leader="a"))
    assert isinstance(steps[0], Fault) and (steps[0].host, steps[0].unit) == ("a", "zookeeper.service")
    assert steps_before.zookeeper_leader_off_host_steps(scene(ensemble_leader="a", servers=("a",)), "a") == []
    first = steps_before.leaders_on_separate_hosts_steps(scene(leader="b", standbys=("a",), ensemble_leader="a"))
    assert {step.unit for step in first if isinstance(step, Fault)} == {"zookeeper.service"}, "the master's turn comes when that is done"


def test_zookeeper_leader_is_moved_to_the_most_current_server() -> None:
    """Server c stops while a and b elect. Then b stops and c returns out of date, so that a wins. Finally b returns."""
    steps = steps_before.leaders_on_same_host_steps(scene())
    assert [f"{step.do} {getattr(step, 'host', '')}".strip() for step in steps] == [
        "fault c",
        "wait",
        "fault b",
        "undo c",
        "wait",
        "undo b",
        "wait",
    ]
    assert steps_before.leaders_on_same_host_steps(scene(ensemble_leader="a")) == []
    assert steps_before.zookeeper_leader_to_host_steps(scene(servers=tuple("abcde")), "a") == []


def test_leaders_are_moved_off_the_target_worker() -> None:
    assert [step.host for step in steps_workers.leaders_off_target_host_steps(scene()) if isinstance(step, Fault)] == ["c"], (
        "the ensemble's leader goes elsewhere"
    )
    alone = scene(leader="b", standbys=("a",), workers=("b",), ensemble_leader="a")
    assert [step.host for step in steps_workers.leaders_off_target_host_steps(alone) if isinstance(step, Fault)] == ["b"]


def test_names_of_faults_are_short_and_plain() -> None:
    name = same_faults.fault_name("down-zookeeper", "Host.Example." + "x" * 80)
    assert re.fullmatch(r"down-zookeeper-host-example-x{36}", name), name
