"""Shims running real processes: exit status, signals, process groups, log rotation and adoption."""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest
from shim_memory import MAX_MEMORY_RATIO, memory_ratio
from support.daemons.worker_harness import until
from support.polling import is_running

from sparkd.processes import runs, shim
from sparkd.processes.prefork import ShimLauncher
from sparkd.processes.runs import NEVER, Run, ShimSpec
from sparkd.processes.supervise import NEVER_STARTED, UNWRITABLE, Exit


def order(tmp_path: Path, *argv: str, **other: object) -> ShimSpec:
    defaults: dict[str, object] = {"log_max_bytes": 1 << 20, "log_keep": 2, "terminate_timeout_s": 1.0}
    return ShimSpec(argv, {"PATH": "/usr/bin:/bin", "X": "1"}, tmp_path / "work", **(defaults | other))  # type: ignore[arg-type]


def shell(tmp_path: Path, script: str, **other: object) -> ShimSpec:
    return order(tmp_path, "/bin/sh", "-c", script, **other)


async def ran(tmp_path: Path, what: ShimSpec) -> Exit:
    run = Run(tmp_path / "1-1")
    await run.start(what)
    return await run.read_exit_or_start_monitoring() or await run.wait_for_exit()


def number_in(path: Path) -> int:
    text = path.read_text() if path.exists() else ""
    return int(text) if text.endswith("\n") else 0


@pytest.mark.parametrize(
    ("script", "code"), [("exit 0", 0), ("exit 7", 7), ("kill -9 $$", -9), ("kill -TERM $$", -15), ("exec 1>&- 2>&-; sleep 0.1; exit 5", 5)]
)
def test_exit_status_is_recorded(tmp_path: Path, script: str, code: int) -> None:
    exit_ = asyncio.run(ran(tmp_path, shell(tmp_path, script)))
    assert (exit_.code, exit_.killed, exit_.error, exit_.lost) == (code, False, "", "")
    assert 0 < exit_.started_ms <= exit_.ended_ms


def test_command_runs_in_its_own_directory_session_and_environment(tmp_path: Path) -> None:
    asyncio.run(ran(tmp_path, shell(tmp_path, "pwd; echo $X; readlink /proc/self/fd/0; ps -o sid= -p $$ | tr -d ' '; echo $$; env")))
    directory, x, stdin, session, pid, *environment = (tmp_path / "work/stdout").read_text().splitlines()
    assert (directory, x, stdin) == (str(tmp_path / "work"), "1", "/dev/null")
    assert session == pid
    assert {line.partition("=")[0] for line in environment} <= {"PATH", "X", "PWD", "OLDPWD", "SHLVL", "_"}


@pytest.mark.parametrize(("argv", "why"), [(("/no/such/program",), "cannot run /no/such/program: No such file"), (("/etc",), "Permission")])
def test_exec_failure_gives_the_reason(tmp_path: Path, argv: tuple[str, ...], why: str) -> None:
    exit_ = asyncio.run(ran(tmp_path, order(tmp_path, *argv)))
    assert why in exit_.error and exit_.code is None


async def test_terminate_kills_all_descendants(tmp_path: Path) -> None:
    script = "sleep 1000 & echo $! > a; setsid sh -c 'echo $$ > b; exec sleep 1000' & (trap '' TERM; echo $$; sleep 1000) & wait"
    run = Run(tmp_path / "1-1")
    await run.start(shell(tmp_path, script, terminate_timeout_s=0.3))
    assert await run.read_exit_or_start_monitoring() is None
    pids = [await until(lambda name=name: number_in(tmp_path / "work" / name)) for name in ("a", "b")]  # type: ignore[misc]
    run.terminate()
    exit_ = await run.wait_for_exit()
    assert exit_.killed and exit_.code == -15
    assert not any(map(is_running, pids))


async def test_command_that_ignores_sigterm_is_killed_after_the_timeout(tmp_path: Path) -> None:
    run = Run(tmp_path / "1-1")
    await run.start(shell(tmp_path, "trap '' TERM; echo $$ > pid; while :; do sleep 0.05; done", terminate_timeout_s=0.2))
    assert await run.read_exit_or_start_monitoring() is None
    pid = await until(lambda: number_in(tmp_path / "work/pid"))
    run.terminate()
    exit_ = await run.wait_for_exit()
    assert (exit_.killed, exit_.code) == (True, -9)
    assert not is_running(pid)


def test_leftover_processes_are_killed_before_the_exit_is_reported(tmp_path: Path) -> None:
    exit_ = asyncio.run(ran(tmp_path, shell(tmp_path, "setsid sleep 1000 & echo $! > pid; exit 4")))
    assert exit_.code == 4 and not exit_.killed
    assert not is_running(number_in(tmp_path / "work/pid"))


async def test_stopped_process_can_be_terminated(tmp_path: Path) -> None:
    run = Run(tmp_path / "1-1")
    await run.start(shell(tmp_path, "kill -STOP $$; exit 1"))
    assert await run.read_exit_or_start_monitoring() is None and run.started is not None
    pid = run.started.pid
    await until(lambda: shim.read_proc_stat_fields(pid)[0] == "T")
    run.terminate()
    assert (await run.wait_for_exit()).killed


def test_output_is_rotated_and_the_newest_kept(tmp_path: Path) -> None:
    what = shell(tmp_path, "i=0; while [ $i -lt 500 ]; do echo line $i; i=$((i+1)); done", log_max_bytes=1000, log_keep=2)
    asyncio.run(ran(tmp_path, what))
    files = {path.name: path.read_bytes() for path in (tmp_path / "work").glob("stdout*")}
    assert set(files) == {"stdout", "stdout.1", "stdout.2"}
    assert all(len(content) <= 1000 for content in files.values())
    whole = files["stdout.2"] + files["stdout.1"] + files["stdout"]
    everything = b"".join(b"line %d\n" % number for number in range(500))
    assert everything.endswith(whole) and len(whole) > 2000


def test_log_is_rotated_at_each_interval(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    now = 7190.0
    monkeypatch.setattr(shim.time, "time", lambda: now)
    log = shim.Log(str(tmp_path / "stdout"), 1000, 2, 3600)
    log.append_to_log(b"first hour")
    now = 7199.9
    log.append_to_log(b", yet")
    now = 7200.0
    log.append_to_log(b"second")
    now = 30000.0
    log.append_to_log(b"later")
    assert [(tmp_path / name).read_bytes() for name in ("stdout.2", "stdout.1", "stdout")] == [b"first hour, yet", b"second", b"later"]


def test_deleted_log_is_recreated(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "driver-1/1/stdout"
    path.parent.mkdir(parents=True)
    log = shim.Log(str(path), 1000, 1)
    log.append_to_log(b"before")
    shutil.rmtree(tmp_path / "driver-1")
    log.append_to_log(b"meanwhile")
    assert not path.exists()
    monkeypatch.setattr(shim, "DELETING_S", 0.0)
    log.append_to_log(b"after")
    assert path.read_bytes() == b"after"


def test_a_log_that_cannot_be_written_does_not_stop_the_command(tmp_path: Path) -> None:
    (tmp_path / "work").mkdir()
    (tmp_path / "work/stdout").symlink_to(tmp_path / "elsewhere")  # The shim must not follow this link.
    exit_ = asyncio.run(ran(tmp_path, shell(tmp_path, "exit 0")))
    assert exit_.error.startswith("cannot write") and not (tmp_path / "elsewhere").exists()
    (tmp_path / "2").mkdir()
    (tmp_path / "work/stdout").unlink()
    run = "rm -f stdout.1; mkdir stdout.1 stdout.2; for i in 1 2 3; do echo 123456789; done; exit 6"
    exit_ = asyncio.run(ran(tmp_path / "2", shell(tmp_path / "2", run, log_max_bytes=10)))
    assert exit_.code == 6


async def test_shim_uses_little_memory(tmp_path: Path) -> None:
    run = Run(tmp_path / "1-1")
    await run.start(order(tmp_path, "sleep", "1000"))
    assert await run.read_exit_or_start_monitoring() is None and run.started is not None
    ratio = memory_ratio(run.started.keeper_pid)
    run.terminate()
    await run.wait_for_exit()
    assert ratio < MAX_MEMORY_RATIO


async def test_new_worker_adopts_the_run_and_gets_its_exit(tmp_path: Path) -> None:
    first = Run(tmp_path / "1-1")
    await first.start(shell(tmp_path, "while [ ! -e go ]; do sleep 0.02; done; exit 9"))
    first.close()
    second = Run(tmp_path / "1-1")
    assert await second.read_exit_or_start_monitoring() is None
    (tmp_path / "work/go").touch()
    assert (await second.wait_for_exit()).code == 9
    third = Run(tmp_path / "1-1")
    found = await third.read_exit_or_start_monitoring()
    assert found is not None and found.code == 9


async def test_shim_survives_its_parent(tmp_path: Path) -> None:
    spec: dict[str, object] = {"argv": ["sleep", "1000"], "environment": {"PATH": "/bin:/usr/bin"}, "directory": str(tmp_path / "w")}
    spec |= {"stdout": str(tmp_path / "w/stdout"), "stderr": str(tmp_path / "w/stderr")}
    spec |= {"log_max_bytes": 1000, "log_keep": 1, "terminate_timeout_s": 1.0}
    (tmp_path / "1-1").mkdir()
    (tmp_path / "1-1/spec.json").write_text(json.dumps(spec))
    start = "subprocess.Popen([sys.executable, '-I', '-S', *sys.argv[1:]], stdout=subprocess.DEVNULL)"
    script = f"import subprocess, sys, time; {start}; time.sleep(99)"
    parent = subprocess.Popen([sys.executable, "-c", script, shim.__file__, str(tmp_path / "1-1/spec.json")], start_new_session=True)
    await until(lambda: (tmp_path / "1-1/started.json").exists())
    os.killpg(parent.pid, signal.SIGKILL)
    parent.wait()
    run = Run(tmp_path / "1-1")
    assert await run.read_exit_or_start_monitoring() is None and run.started is not None
    assert is_running(run.started.pid) and shim.read_proc_stat_fields(run.started.keeper_pid)[3] != str(parent.pid)
    run.terminate()
    assert (await run.wait_for_exit()).killed


async def test_killed_shim_is_detected_and_its_orphans_are_killed(tmp_path: Path) -> None:
    run = Run(tmp_path / "1-1")
    await run.start(shell(tmp_path, "sleep 1000 & echo $! > pid; wait"))
    assert await run.read_exit_or_start_monitoring() is None and run.started is not None
    orphan = await until(lambda: number_in(tmp_path / "work/pid"))
    os.kill(run.started.keeper_pid, signal.SIGKILL)
    exit_ = await run.wait_for_exit()
    assert exit_.code is None and "was killed" in exit_.lost
    await until(lambda: not is_running(orphan) and run.started is not None and not is_running(run.started.pid))
    again = await Run(tmp_path / "1-1").read_exit_or_start_monitoring()
    assert again is not None and again.lost == exit_.lost


async def test_run_marked_never_started_cannot_start_later(tmp_path: Path) -> None:
    (tmp_path / "launch.json").touch()  # The worker writes this file before any run.
    run = Run(tmp_path / "1-1")
    exit_ = await run.read_exit_or_start_monitoring()
    assert exit_ is not None and exit_.error == NEVER
    failed = await run.start(shell(tmp_path, "touch ran"))
    assert failed is not None and "started or given up before" in failed.error
    assert not (tmp_path / "work/ran").exists()


def test_run_from_a_previous_boot_is_lost_and_no_process_is_signalled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "1-1").mkdir()
    started = {"pid": os.getpid(), "start": 1, "boot_id": "another", "keeper_pid": os.getpid(), "keeper_start": 1, "started_ms": 5}
    (tmp_path / "1-1/started.json").write_text(json.dumps(started))
    monkeypatch.setattr(os, "kill", lambda *_: pytest.fail("a pid of another boot was signalled"))
    exit_ = asyncio.run(Run(tmp_path / "1-1").read_exit_or_start_monitoring())
    assert exit_ is not None and "host was restarted" in exit_.lost


def test_reused_pid_is_not_mistaken_for_the_run(tmp_path: Path) -> None:
    mine = shim.read_proc_stat_fields(os.getpid())
    started = runs.Started(os.getpid(), int(mine[19]) - 1, shim.boot_id(), os.getpid(), int(mine[19]) - 1, 5)
    assert runs.find_session_pids(started) == []
    assert not Run(tmp_path)._is_shim_alive(started)


def test_corrupt_exit_file_is_reported_as_lost(tmp_path: Path) -> None:
    (tmp_path / "1-1").mkdir()
    for text in ("{", "[]", '{"exit_code": 1', '"x"'):
        (tmp_path / "1-1/exit.json").write_text(text)
        exit_ = asyncio.run(Run(tmp_path / "1-1").read_exit_or_start_monitoring())
        assert exit_ is not None and "cannot be read" in exit_.lost


def test_error_code_of_legacy_exit_files_is_derived_from_the_message(tmp_path: Path) -> None:
    texts = {"cannot write /work: No space left on device": UNWRITABLE, NEVER: NEVER_STARTED, "cannot run x: No such file or directory": ""}
    for text, code in texts.items():
        (tmp_path / "exit.json").write_text(json.dumps({"error": text, "killed": False, "started_ms": 1, "ended_ms": 2}))
        exit_ = asyncio.run(Run(tmp_path).read_exit_or_start_monitoring())
        assert exit_ is not None and (exit_.error, exit_.error_code) == (text, code)


async def test_unwritable_directory_is_reported_immediately(tmp_path: Path) -> None:
    (tmp_path / "work").write_text("in the way")
    run = Run(tmp_path / "1-1")
    for exit_ in (await run.start(shell(tmp_path, "exit 0")), await run.read_exit_or_start_monitoring()):
        assert exit_ is not None and exit_.error.startswith("cannot write") and exit_.error_code == UNWRITABLE


def test_preforked_shim_waits_for_its_spec_and_is_used_once(tmp_path: Path) -> None:
    spare = ShimLauncher()
    spare.ensure_idle_shim()
    waiting = spare._waiting
    assert waiting is not None
    spare.ensure_idle_shim()
    assert spare._waiting is waiting and waiting.poll() is None

    async def history(name: str) -> int | None:
        run = Run(tmp_path / name)
        assert await run.start(shell(tmp_path, "exit 7"), spare) is None
        return (await run.read_exit_or_start_monitoring() or await run.wait_for_exit()).code

    assert asyncio.run(history("1-1")) == 7
    assert spare._waiting is None and waiting.poll() == 0
    assert asyncio.run(history("2-1")) == 7  # There is no idle shim at this point.
    spare.ensure_idle_shim()
    assert spare._waiting is not None
    spare._waiting.kill()
    spare._waiting.wait()
    assert asyncio.run(history("3-1")) == 7  # The launch succeeds although the idle shim was killed.
    spare.close()
    spare.ensure_idle_shim()
    assert spare._waiting is None


@pytest.mark.parametrize(
    ("behaviour", "output"),
    [("sleep 20", "the shim did not start within 0.2 s"), ("exec 3<&0; sleep 20 & exit 0", "started")],  # fd 3 keeps stdin open.
)
@pytest.mark.usefixtures("orphans")
def test_unresponsive_shim_times_out(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, behaviour: str, output: str) -> None:
    """A shim that hangs before it detaches is killed. After detaching it may still start the command, so its files decide."""

    def silent() -> subprocess.Popen[bytes]:
        pipe = subprocess.PIPE
        taken = subprocess.Popen(["/bin/sh", "-c", behaviour], stdin=pipe, stdout=pipe, bufsize=0, start_new_session=True)
        if output == "started":
            taken.wait()  # Let the shim detach before the timeout starts.
        return taken

    monkeypatch.setattr("sparkd.processes.prefork.RESPONSE_TIMEOUT_S", 0.2)
    monkeypatch.setattr("sparkd.processes.prefork._spawn_shim", silent)
    assert ShimLauncher().start_shim(tmp_path / "spec.json") == output


async def test_shim_continues_if_its_response_is_not_read(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The worker that started the shim has timed out or exited."""
    reader, writer = os.pipe()
    os.close(reader)

    def unheard(_: ShimLauncher, spec: Path) -> str:
        subprocess.run([sys.executable, "-I", "-S", shim.__file__, str(spec)], stdout=writer, stderr=subprocess.DEVNULL, check=False)
        os.close(writer)
        while not (
            spec.parent / "started.json"
        ).exists():  # An earlier `read_exit_or_start_monitoring` would mark the run as never started.
            time.sleep(0.01)
        return "started"

    monkeypatch.setattr(ShimLauncher, "start_shim", unheard)
    run = Run(tmp_path / "1-1")
    assert await run.start(shell(tmp_path, "exit 3")) is None
    assert (await run.read_exit_or_start_monitoring() or await run.wait_for_exit()).code == 3


def test_preforked_shim_exits_with_its_worker() -> None:
    script = "from sparkd.processes.prefork import ShimLauncher; "
    script += "s = ShimLauncher(); s.ensure_idle_shim(); print(s._waiting.pid, flush=True); input()"
    with subprocess.Popen([sys.executable, "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as worker:
        assert worker.stdout is not None
        pid = int(worker.stdout.readline())
        assert is_running(pid)
        worker.kill()
        worker.wait()
    asyncio.run(until(lambda: not is_running(pid)))


async def test_the_previous_release_can_start_and_find_current_shims(tmp_path: Path) -> None:
    """After an in-place upgrade, an old worker still runs keeper.py and searches command lines for that name."""
    run = Run(tmp_path / "1-1")
    await run.start(shell(tmp_path, "sleep 1000"))
    assert await run.read_exit_or_start_monitoring() is None and run.started is not None
    assert b"/keeper.py\0-\0keeper.py\0" in Path(f"/proc/{run.started.keeper_pid}/cmdline").read_bytes()
    run.kill()
    await run.wait_for_exit()
    again = tmp_path / "2-1/spec.json"
    again.parent.mkdir()
    again.write_bytes((run.control / "spec.json").read_bytes().replace(b"sleep 1000", b"exit 5"))
    command = [sys.executable, "-I", "-S", str(Path(shim.__file__).with_name("keeper.py"))]
    assert subprocess.run(command, input=bytes(again), capture_output=True, check=True).stdout == b"started\n"
    old = Run(again.parent)
    assert (await old.read_exit_or_start_monitoring() or await old.wait_for_exit()).code == 5


def with_shutdown_hook(tmp_path: Path, hook_s: int) -> ShimSpec:
    """Return a Python driver that exits at once, and whose JVM needs `hook_s` seconds after SIGTERM."""
    jvm = f"trap 'touch stopping; sleep {hook_s}; touch finished; exit' TERM; touch ready; while :; do sleep 0.05; done"
    return shell(tmp_path, f"({jvm}) & until [ -e ready ]; do sleep 0.05; done", main_first=True)


async def test_a_python_drivers_jvm_finishes_its_shutdown_hooks(tmp_path: Path) -> None:
    exit_ = await ran(tmp_path, with_shutdown_hook(tmp_path, 3))
    assert exit_.code == 0
    assert (tmp_path / "work/finished").exists()


def test_a_python_drivers_jvm_gets_time_to_exit_before_sigterm(monkeypatch: pytest.MonkeyPatch) -> None:
    """SIGTERM would also reach the `rm` of a shutdown hook, and Spark would then log a stack trace."""
    supervisor = shim.Shim({"main_first": True, "terminate_timeout_s": 10}, "")
    supervisor.status = 0
    signals = []
    clock = SimpleNamespace(monotonic=lambda: 100)
    monkeypatch.setattr(shim, "time", clock)
    monkeypatch.setattr(supervisor, "signal_all_processes", signals.append)
    for _ in range(2):
        supervisor.terminate_leftover_processes(0)
    assert signals == []
    clock.monotonic = lambda: 100 + shim.JVM_EXIT_S
    for _ in range(2):
        supervisor.terminate_leftover_processes(0)
    assert signals == [signal.SIGTERM, signal.SIGCONT]
    assert supervisor.deadline == 100 + shim.JVM_EXIT_S + shim.SHUTDOWN_HOOKS_S


async def test_a_kill_request_limits_the_shutdown_hooks_to_the_grace_period(tmp_path: Path) -> None:
    run = Run(tmp_path / "1-1")
    await run.start(with_shutdown_hook(tmp_path, 25))
    assert await run.read_exit_or_start_monitoring() is None
    await until((tmp_path / "work/stopping").exists)
    run.terminate()
    exit_ = await run.wait_for_exit()
    assert (exit_.code, exit_.killed) == (0, False)
    assert not (tmp_path / "work/finished").exists()
