import json
import os
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from support.drills.drill_scenes import scene

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import faults
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.rollback_files import Store
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.scene import Refusal, step_to_dict
from ansible_collections.spark_ha.standalone.plugins.modules import drill_fault
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.steps import parse_steps
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps import drivers as steps_drivers
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps.calls import build_step_record

Command = tuple[str, ...]


@pytest.fixture
def run(tmp_path: Path) -> Callable[..., subprocess.CompletedProcess[str]]:
    """Run commands with a fake systemctl that records its arguments and reports a loaded unit with PID 0."""
    fake = tmp_path / "bin" / "systemctl"
    fake.parent.mkdir()
    pid = tmp_path / "pid"
    pid.write_text("0")
    noted = tmp_path / "noted"
    fake.write_text(
        f'#!/bin/sh\nprintf "%s\\n" "$*" >>"{noted}"\n'
        f'case "$*" in *LoadState*) echo "${{LOADED:-loaded}}" ;; *MainPID*) cat "{pid}" ;; esac\nexit "${{FAILS:-0}}"\n'
    )
    fake.chmod(0o755)

    def go(*command: str, **environment: str) -> subprocess.CompletedProcess[str]:
        path = f"{fake.parent}:{os.environ['PATH']}"
        return subprocess.run(command, env={"PATH": path, **environment}, capture_output=True, text=True, timeout=30, check=False)

    return go


def noted(tmp_path: Path) -> list[str]:
    file = tmp_path / "noted"
    return file.read_text().splitlines() if file.exists() else []


def elsewhere(command: Command, directory: Path) -> Command:
    """Return the command with its paths redirected to the test directory."""
    return tuple(str(directory) if word.startswith("/run/systemd/system/") else word for word in command)


def test_hold_down_rollback_is_idempotent(tmp_path: Path, run: Callable[..., subprocess.CompletedProcess[str]]) -> None:
    directory = tmp_path / "spark-worker.service.d"
    fault = faults.build_kill_and_keep_down_fault(scene(), faults.WORKER, "b", "all")
    for command in fault.inject:
        assert run(*elsewhere(command, directory)).returncode == 0
    assert (directory / faults.DROP_IN).read_text() == "[Service]\nRestart=no\n"
    assert noted(tmp_path) == ["daemon-reload", "kill --signal=KILL --kill-who=all spark-worker.service"]
    for _ in range(2):
        for command in fault.undo:
            assert run(*elsewhere(command, directory)).returncode == 0
        assert not directory.exists()
    undone = [one for one in noted(tmp_path) if not one.startswith("show ")][-3:]
    assert undone == ["start spark-worker.service", "daemon-reload", "start spark-worker.service"], "nobody waits for the reload"


def test_other_drop_ins_are_kept(tmp_path: Path, run: Callable[..., subprocess.CompletedProcess[str]]) -> None:
    (tmp_path / "unit.d").mkdir()
    (tmp_path / "unit.d" / "50-other.conf").write_text("[Service]\n")
    for command in faults.build_kill_and_keep_down_fault(scene(), faults.MASTER, "b").undo:
        assert run(*elsewhere(command, tmp_path / "unit.d")).returncode == 0
    assert [file.name for file in (tmp_path / "unit.d").iterdir()] == ["50-other.conf"]


def test_removed_unit_is_not_started(tmp_path: Path, run: Callable[..., subprocess.CompletedProcess[str]]) -> None:
    start = faults.build_kill_fault(scene(), faults.MASTER, "a").undo[-1]
    assert run(*start, LOADED="not-found").returncode == 0
    assert len(noted(tmp_path)) == 1
    assert run(*start, FAILS="1").returncode == 1, "one that does not start is told"


def test_hang_rollback_is_safe_without_a_paused_process(run: Callable[..., subprocess.CompletedProcess[str]]) -> None:
    wake = faults.build_hang_fault(scene(), faults.MASTER, "a").undo[0]
    assert run(*wake, FAILS="1").returncode == 0


def test_watchdog_change_is_sent_as_the_main_process(tmp_path: Path, run: Callable[..., subprocess.CompletedProcess[str]]) -> None:
    """Without systemd, the test can only verify that nothing is sent for a unit without a process."""
    off = faults.build_hang_fault(scene(), faults.MASTER, "a", watched=False).inject[0]
    assert run(sys.executable, *off[1:]).returncode == 0
    assert noted(tmp_path) == ["show --property=MainPID --value spark-master.service"]


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root")
@pytest.mark.parametrize(("after", "code"), [("0", 0), ("infinity", 0), ("20000000", 1)])
def test_hang_fails_if_the_watchdog_stays_enabled(tmp_path: Path, after: str, code: int) -> None:
    place = str(tmp_path / "notify")
    fake = tmp_path / "systemctl"
    fake.write_text(f'#!/bin/sh\ncase "$*" in *MainPID*) echo {os.getpid()} ;; *WatchdogUSec*) echo {after} ;; esac\n')
    fake.chmod(0o755)
    fault = faults.build_hang_fault(scene(), faults.MASTER, "a", watched=False)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(place)
        for command, wanted, sent in ((fault.inject[0], code, b"WATCHDOG_USEC=0"), (fault.undo[0], 0, b"WATCHDOG_USEC=20000000")):
            script = [sys.executable, *(word.replace("/run/systemd/notify", place) for word in command[1:])]
            done = subprocess.run(script, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, capture_output=True, text=True, check=False)
            if "Operation not permitted" in done.stderr:
                pytest.skip("not applicable: no credentials of others here")
            assert (done.returncode, systemd.recv(100)) == (wanted, sent), done.stderr
            assert ("WatchdogUSec is 20000000" in done.stderr) == bool(wanted)


def state(pid: int) -> str:
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]


#: A fake sleep that records the process's state. It waits for SIGSTOP to take effect, which needs the process to be scheduled.
PAUSE = """
look() {{ read -r _ _ state _ </proc/{pid}/stat; }}
look
while [ "$1 $state" = "0.08 R" ] || [ "$1 $state" = "0.08 S" ]; do {sleep} 0.01; look; done
echo "$1 $state" >>{pauses}
exec {sleep} "$1"
"""


def test_throttled_process_is_mostly_paused_and_finally_resumed(tmp_path: Path) -> None:
    """The state is sampled during the script's sleeps, because the time between them depends on machine load."""
    pauses = tmp_path / "pauses"
    pauses.touch()
    with subprocess.Popen(["sleep", "60"]) as victim:
        fakes = {"systemctl": f"echo {victim.pid}", "sleep": PAUSE.format(pid=victim.pid, sleep=shutil.which("sleep"), pauses=pauses)}
        for name, does in fakes.items():
            (tmp_path / name).write_text(f"#!/bin/sh\n{does}\n")
            (tmp_path / name).chmod(0o755)
        fault = faults.build_slowdown_fault(scene(), faults.ZOOKEEPER, "a", 0.08, 0.02)
        script = fault.inject[0][fault.inject[0].index("/bin/sh") :]
        path = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        with subprocess.Popen(script, env=path) as squeezing:
            while len(seen := pauses.read_text().splitlines()) < 10 and squeezing.poll() is None:
                time.sleep(0.01)
            squeezing.terminate()
            assert squeezing.wait() == 0
        assert set(seen[::2]) == {"0.08 T"}, seen
        assert set(seen[1::2]) <= {"0.02 R", "0.02 S"}, "it has a share"
        while state(victim.pid) == "R":
            time.sleep(0.01)
        assert state(victim.pid) == "S"
        victim.kill()
    assert "spark-ha-drill-fault-slow-zookeeper-a.service" in " ".join(fault.inject[0]) and "20 %" in fault.what


def test_only_the_drivers_worker_is_killed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(steps_drivers, "_HERE", str(tmp_path / "here"))
    (tmp_path / "sleep").symlink_to(shutil.which("true"))  # The script would wait 45 s for the driver's second start.
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    ran, mark = tmp_path / "ran.jsonl", f"drill-mark-{os.getpid()}"
    at = scene(settings={**scene().settings, "ran_file": str(ran)})
    down = faults.build_kill_and_keep_down_fault(at, faults.WORKER, "b", "all")
    guarded = steps_drivers._limit_fault_to_driver_host(type(down)(**{**vars(down), "inject": (("touch", str(tmp_path / "hit")),)}))
    asked = steps_drivers._mark_driver_host_step(at, "b", mark)

    def run(command: Command) -> str:
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()

    def hit() -> bool:
        (tmp_path / "hit").unlink(missing_ok=True)
        assert run(asked.inject[0]) == faults.NOT_HERE, "to ask breaks nothing"
        output = run(guarded.inject[0])
        assert (output == faults.NOT_HERE) != (tmp_path / "hit").exists()
        return output == ""

    assert not hit(), "it must not find itself"
    with subprocess.Popen([sys.executable, "-c", "import time; time.sleep(30)", mark]) as running:
        assert hit()
        running.kill()
    assert hit(), "who was asked before is hit, whatever runs where by then"
    run(asked.undo[0])
    run(asked.undo[0])
    assert not hit()
    # Between two attempts no process runs.
    ran.write_text(f'{{"event":"start","id":"{mark}","host":"b","pid":1,"at":1}}\n')
    assert hit()


class Answered(Exception):  # noqa: N818 - no error
    """Carries a module's result."""


@pytest.mark.parametrize(("prints", "hit"), [("", True), (faults.NOT_HERE, False)])
def test_skipped_fault_is_not_recorded_as_injected(tmp_path: Path, prints: str, hit: bool) -> None:
    """The marker passes from the script's output through the module and the step record to the parsed file."""
    reported: dict[str, Any] = {}

    def answer(**output: Any) -> None:
        reported.update(output)
        raise Answered

    fault = faults.build_kill_fault(scene(), faults.WORKER, "b")
    params = {**step_to_dict(fault), "drill": "d", "inject": [["echo", faults.NOT_HERE], ["echo", prints]], "unit": "", "after_s": 60}
    module = SimpleNamespace(params={**params, "timer": "process"}, check_mode=False, exit_json=answer)
    timer: Any = SimpleNamespace(start_rollback_timer=lambda *_: None, cancel_rollback_timer=lambda *_: None)
    with pytest.raises(Answered):
        drill_fault.inject_fault(module, Store(str(tmp_path / "drill")), timer)
    assert reported["changed"] and reported["hit"] is hit, "the last command injects the fault"
    undone = step_to_dict(faults.build_rollback_step(fault))
    lines = [build_step_record(step_to_dict(fault), 1.0, 2.0, reported, ""), build_step_record(undone, 3.0, 4.0, {}, "")]
    course = parse_steps(map(json.dumps, lines))
    assert ([one.name for one in course.injected_faults], len(course.successful_rollbacks)) == (([fault.name], 1) if hit else ([], 0))
    assert [one.host for one in course.skipped_faults] == ([] if hit else ["b"])


# --- the network ---


def rules(with_server: bool) -> dict[str, list[str]]:
    """The rules of each chain."""
    found: dict[str, list[str]] = {}
    chain = ""
    for line in faults.build_network_partition_fault(scene(), "a", with_server).inject[0][1].splitlines():
        if line.startswith("chain "):
            chain = line.split()[1]
            found[chain] = []
        elif chain and line != "}":
            found[chain].append(line)
    return found


def test_observer_can_reach_a_partitioned_host() -> None:
    for with_server in (False, True):
        for chain, (side, port) in {"input": ("saddr", "dport"), "output": ("daddr", "sport")}.items():
            found = rules(with_server)[chain]
            assert found[:4] == [
                f"type filter hook {chain} priority -300",
                "policy accept",
                f"tcp {port} 22 accept",
                f"ip {side} 10.0.0.3 tcp {port} {{ 8080, 2181 }} accept",
            ]
            assert found[-1] == f"ip {side} {{ 10.0.0.2, 10.0.0.3 }} drop"


def test_observer_can_reach_a_custom_web_ui_port() -> None:
    ports = {**scene().settings["ports"], "master_pages": {"a": "8090", "b": "8080"}, "zookeeper": ["2181", "2182"]}
    settings = {**scene().settings, "ports": ports}
    text = faults.build_network_partition_fault(scene(settings=settings), "a", False).inject[0][1]
    assert "tcp dport { 8090, 2181, 2182 } accept" in text and "8080" not in text
    assert "\ntcp sport { 2181, 2182 } drop\n" in text, "whichever server it would ask"


@pytest.mark.parametrize(("works", "ends"), [("exit 1", 0), ('[ "$1" = list ]', 1)])
def test_partition_rollback_succeeds_without_nft(tmp_path: Path, works: str, ends: int) -> None:
    """A broken nft must not block all later drills, but a failure to delete the table is still an error."""
    (tmp_path / "nft").write_text(f"#!/bin/sh\n{works}\n")
    (tmp_path / "nft").chmod(0o755)
    (undo,) = faults.build_network_partition_fault(scene(), "a", False).undo
    assert subprocess.run(undo, env={"PATH": f"{tmp_path}:/usr/bin:/bin"}, check=False).returncode == ends


def test_partition_allows_the_ssh_ports() -> None:
    settings = {**scene().settings, "ssh_ports": {"a": [22, 2222, 2022], "b": [22, 2200]}}
    text = faults.build_network_partition_fault(scene(settings=settings), "a", False).inject[0][1]
    assert "\ntcp dport { 22, 2022, 2222 } accept\n" in text and "\ntcp sport { 22, 2022, 2222 } accept\n" in text
    assert "2200" not in text


def test_the_server_stays_in_the_ensemble_unless_it_is_cut_off_too() -> None:
    assert len(rules(True)["input"]) == 5
    incoming, outgoing = rules(False)["input"], rules(False)["output"]
    assert incoming[4] == "tcp sport 2181 drop" and outgoing[4] == "tcp dport 2181 drop", "no client of this host, on any address"
    others = "{ 10.0.0.2, 10.0.0.3 }"
    assert incoming[5:8] == [
        f"ip saddr {others} tcp dport 2181 accept",
        f"ip saddr {others} tcp dport {{ 2888, 3888 }} accept",
        f"ip saddr {others} tcp sport {{ 2888, 3888 }} accept",
    ]


def test_partition_requires_ip_addresses() -> None:
    with pytest.raises(Refusal, match=r"address of b is 'x; drop'.*cluster_ip"):
        faults.build_network_partition_fault(scene(addresses={"a": "10.0.0.1", "b": "x; drop", "c": "10.0.0.3"}), "a", True)
    with pytest.raises(Refusal, match="address of c is not known"):
        faults.build_network_partition_fault(scene(addresses={"a": "10.0.0.1", "b": "10.0.0.2"}), "a", True)


def test_partition_supports_ipv6() -> None:
    text = faults.build_network_partition_fault(scene(addresses={"a": "fd00::1", "b": "10.0.0.2", "c": "fd00::3"}), "a", False).inject[0][1]
    assert "ip6 saddr fd00::3 tcp dport { 8080, 2181 } accept" in text and text.count("ip6 saddr { fd00::3 } drop") == 1
    assert text.count("ip saddr { 10.0.0.2 } drop") == 1


@pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("nft") or not shutil.which("unshare"), reason="needs root and nft")
def test_partition_and_rollback_are_idempotent() -> None:
    cut = faults.build_network_partition_fault(scene(), "a", with_server=False)
    silent = faults.build_power_cut_fault("a").inject[0][3:]
    undo = cut.undo[0]
    lines = [" ".join(f"'{word}'" for word in command) for command in (cut.inject[0], cut.inject[0], silent)]
    back = " ".join(f"'{word}'" for word in undo)
    script = " && ".join([*lines, back, back, "nft list ruleset"])
    done = subprocess.run(["unshare", "--net", "sh", "-c", script], capture_output=True, text=True, check=False)
    if "Operation not permitted" in done.stderr:
        pytest.skip("not applicable: no network namespaces here")
    assert (done.returncode, done.stdout) == (0, ""), done.stderr


# --- the disk ---


@pytest.mark.skipif(os.geteuid() != 0 or not shutil.which("unshare"), reason="needs root")
def test_full_disk_rejects_writes_and_is_restored(tmp_path: Path, run: Callable[..., subprocess.CompletedProcess[str]]) -> None:
    log, state_ = tmp_path / "log", tmp_path / "a state"
    for directory in (log, state_):
        directory.mkdir(mode=0o750)
        (directory / "kept").write_text("x" * 5000)
    at = scene()
    fault = faults.build_disk_full_fault(
        type(at)(**{**vars(at), "settings": {**at.settings, "master_directories": [str(log), str(state_)]}}), "a"
    )
    script = f"""
    "$@" || exit 3
    [ "$(wc -c <'{log}/kept')" = 5000 ] && [ "$(stat -c %a '{log}')" = 750 ] || exit 4
    for directory in '{log}' '{state_}'; do printf %5000s x >"$directory/more" 2>/dev/null && exit 5; done
    exit 0
    """
    inject, undo = fault.inject[0], fault.undo[0]
    # Inject and roll back in one mount namespace, so that no mount outlives the test.
    quoted = " ".join("'" + word.replace("'", "'\\''") + "'" for word in undo)
    everything = script.replace("exit 0\n", f"{quoted} && {quoted} && ! grep -q spark-ha-drill /proc/self/mounts\n")
    done = run("unshare", "--mount", "--propagation", "private", "sh", "-c", everything, "x", *inject)
    if "Operation not permitted" in done.stderr:
        pytest.skip("not applicable: no mounts here")
    assert done.returncode == 0, done.stderr
    assert sorted(file.name for file in log.iterdir()) == ["kept"]
    assert noted(tmp_path) == ["restart spark-master.service"], "once, when there was something to mend"


def test_disk_fault_fails_if_nothing_was_filled(tmp_path: Path, run: Callable[..., subprocess.CompletedProcess[str]]) -> None:
    (tmp_path / "mountpoint").write_text("#!/bin/sh\nexit 0\n")
    (tmp_path / "mountpoint").chmod(0o755)
    (tmp_path / "log").mkdir()
    at = scene(settings={**scene().settings, "master_directories": [str(tmp_path / "none"), str(tmp_path / "log")]})
    command = faults.build_disk_full_fault(at, "a").inject[0]
    done = subprocess.run(command, env={"PATH": f"{tmp_path}:{os.environ['PATH']}"}, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "no directory could be filled" in done.stderr and str(tmp_path / "none") in done.stderr


def test_data_loss_deletes_data_but_keeps_myid(tmp_path: Path) -> None:
    """Other files are also kept, and a missing directory is not an error."""
    (tmp_path / "data/version-2").mkdir(parents=True)
    (tmp_path / "data/version-2/log.1").touch()
    (tmp_path / "data/myid").write_text("3\n")
    at = scene(settings={**scene().settings, "zookeeper_directories": [str(tmp_path / "data"), str(tmp_path / "none")]})
    fault = faults.build_zookeeper_data_loss_fault(at, "a")
    (tmp_path / "systemctl").write_text("#!/bin/sh\necho 0\n")
    (tmp_path / "systemctl").chmod(0o755)
    subprocess.run(fault.inject[-1], check=True, env={"PATH": f"{tmp_path}:/usr/bin:/bin"})
    assert [path.name for path in (tmp_path / "data").iterdir()] == ["myid"]
    assert fault.undo == faults.build_kill_and_keep_down_fault(at, faults.ZOOKEEPER, "a").undo
