"""A driver's files are flushed before its success is recorded. The shims are real, and their fsync calls are traced."""

import _thread
import asyncio
import errno
import os
import signal
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, settings, shell, until, working

from sparkd.processes import job_files, prefork, result_sync
from sparkd.processes.disk import job_dirs, staged_files
from sparkd.processes.files import read_json
from sparkd.processes.runs import DisconnectTimeout, Run, ShimSpec, Unit

#: Runs the shim or result_sync.py. The flush of a file named after an errno fails, and a file named "slow" blocks until it is deleted.
#: A disconnect timeout expires when its contact file exists.
TRACED = """
import errno, os, sys, time
sys.path.append({code!r})
import result_sync, shim

def trace(path):
    with open({trace!r}, "a") as file:
        file.write(path + "\\n")

def fsync(fd):
    path = os.readlink(f"/proc/self/fd/{{fd}}")
    trace(path)
    name = os.path.basename(path)
    while name == "slow" and os.path.exists(path):
        time.sleep(0.01)
    if hasattr(errno, name):
        raise OSError(getattr(errno, name), "injected")

def traced_kill(kill):
    def wrapper(*arguments):
        kill(*arguments)
        open({trace!r} + ".killed", "w").close()
    return wrapper

os.fsync = fsync
shim.DisconnectDeadline.is_disconnect_timeout_expired = lambda deadline: os.path.exists(deadline.path)
shim.LauncherLink.kill_command = traced_kill(shim.LauncherLink.kill_command)
shim.Shim.signal_all_processes = traced_kill(shim.Shim.signal_all_processes)
result_sync.sync_file_system = lambda directory: trace("syncfs")
result_sync.__file__ = __file__
sys.exit(shim.main() if sys.argv[1] == "-" else result_sync.main(sys.argv[1]))
"""
CODE = Path(result_sync.__file__).parent
ALICE = 61001


class Disk:
    """A work directory, and the trace of the flushed paths."""

    def __init__(self, root: Path, code: Path) -> None:
        self.root = root
        self.logs = root / "work/driver-1/1"
        self.script = root / "keeper.py"
        self.trace = root / "trace"
        self.trace.touch()
        self.trace.chmod(0o666)
        self.script.write_text(TRACED.format(code=str(code), trace=str(self.trace)))

    def flushed(self) -> set[str]:
        """Return the paths that were flushed between started.json and exit.json, relative to the logs."""
        text = self.trace.read_text().partition("started.json.tmp\n")[2].partition("exit.tmp\n")[0]
        paths = [path for path in text.splitlines() if "/control" not in path and ".sparkd/" not in path]
        return {path if path == "syncfs" else os.path.relpath(path, self.logs) for path in paths}

    async def run(self, script: str, unit: Unit | None, disconnect_timeout: DisconnectTimeout | None = None):
        directory = self.logs / job_dirs.WORK if unit and unit.account else self.logs
        directory.mkdir(parents=True, exist_ok=True)
        argv = ["/bin/sh", "-ec", script]
        spec = ShimSpec(argv, {"PATH": os.defpath}, self.logs, 1000, 1, 1.0, working_directory=directory, unit=unit, results=directory)
        run = Run(self.root / "control")
        return (
            await run.start(replace(spec, disconnect_timeout=disconnect_timeout))
            or await run.read_exit_or_start_monitoring()
            or await run.wait_for_exit()
        )


@pytest.fixture
def disk(tmp_path, monkeypatch):
    disk = Disk(tmp_path, CODE)
    monkeypatch.setattr(prefork, "SCRIPT", disk.script)
    return disk


@pytest.fixture(params=["child", "limits", "account"])
def unit(request):
    if request.param == "child":
        return None
    return Unit(request.getfixturevalue("launcher").socket, "alice" if request.param == "account" else "", memory_mb=64)


async def test_logs_files_and_directories_are_flushed_before_the_exit_record(disk, unit):
    files = "mkdir -p job/out .downloads; touch .staged.json job/out/rows .downloads/package; head -c 1500 /dev/zero"
    special = f"mkfifo job/fifo; ln -s {disk.root} job/directory; ln -s {disk.script} job/file"
    assert (await disk.run(f"{files}; {special}", unit)).code == 0
    prefix = "work" if unit and unit.account else "."
    results = {str(Path(prefix, name)) for name in (".", ".staged.json", "job", "job/out", "job/out/rows")}
    logs = {"stdout", "stdout.1", ".stdout.anchor", ".stdout.errno", "stderr", ".stderr.errno"}
    assert disk.flushed() == results | logs | {".", "..", "../.."}


async def test_a_failed_command_is_not_flushed(disk):
    assert (await disk.run("touch rows; exit 3", None)).code == 3
    assert not disk.flushed()


async def test_a_failed_flush_is_not_recorded_as_a_success(disk, unit):
    exit_ = await disk.run("touch EIO", unit)
    assert exit_.code is None
    assert "could not be flushed" in exit_.lost and "/EIO" in exit_.lost


async def test_a_loss_of_output_that_cannot_be_recorded_is_not_a_success(disk):
    exit_ = await disk.run("rm .stdout.errno; mkdir .stdout.errno stdout.1; head -c 1500 /dev/zero", None)
    assert exit_.code is None and ".stdout.errno" in exit_.lost


async def test_private_files_are_flushed_by_their_account(launcher, other_users, monkeypatch):
    disk = Disk(other_users.directory, other_users.copy(CODE))
    monkeypatch.setattr(prefork, "SCRIPT", disk.script)
    monkeypatch.setattr(sys, "executable", other_users.python)
    disk.logs.mkdir(parents=True)
    job_dirs.create_dir_with_acl(disk.logs / job_dirs.WORK, ALICE, job_dirs.WRITE)
    script = "mkdir -m 700 out; mkdir -m 0 closed; touch out/rows unreadable; chmod 600 out/rows; chmod 0 unreadable"
    assert (await disk.run(script, Unit(launcher.socket, str(ALICE)))).code == 0
    assert {path for path in disk.flushed() if path.startswith("work/")} == {"work/out", "work/out/rows"}


@pytest.mark.parametrize("removed", ["script", "launcher"])
async def test_the_file_system_is_flushed_if_the_account_cannot_run_the_script(disk, launcher, removed):
    path = disk.script if removed == "script" else launcher.socket
    assert (await disk.run(f"rm {path}", Unit(launcher.socket, "alice"))).code == 0
    assert "syncfs" in disk.flushed()
    assert "flushing the whole file system" in (disk.logs / "stderr").read_text()


@pytest.mark.parametrize(("names", "state"), [("ENOSPC", "FAILED"), ("EROFS", "FAILED"), ("EINVAL ENOTSUP ENOSYS", "FINISHED")])
async def test_only_a_disk_error_fails_the_driver(disk, names, state):
    master = await Master().start()
    async with working(settings(disk.root / "work", master.port)):
        await master.registered()
        master.launch(shell(f"touch {names}"))
        await master.report(state)
    assert set(names.split()) <= disk.flushed()
    await master.stop()


async def test_a_flush_continues_through_a_worker_restart(disk):
    master = await Master().start()
    given = settings(disk.root / "work", master.port)
    async with working(given, "leave"):
        await master.registered()
        master.launch(shell("touch slow"))
        await until(lambda: "slow" in disk.flushed())
    async with working(given):
        await master.registered(2)
        assert {entry.state for entry in master.entries()} == {"RUNNING"}
        (disk.logs / "slow").unlink()
        assert (await master.report("FINISHED")).runs == 1
    await master.stop()


async def test_sigterm_does_not_interrupt_a_flush(disk, unit):
    running = asyncio.create_task(disk.run("touch slow", unit))
    await until(lambda: {"slow", "work/slow"} & disk.flushed())
    os.kill(read_json(disk.root / "control/started.json")["keeper_pid"], signal.SIGTERM)
    next(disk.logs.rglob("slow")).unlink()
    exit_ = await running
    assert (exit_.code, exit_.killed) == (0, False)


async def test_the_disconnect_timeout_does_not_interrupt_a_flush(disk, unit):
    expired = disk.root / "expired"
    killed = disk.trace.with_suffix(".killed")
    running = asyncio.create_task(disk.run("touch slow", unit, DisconnectTimeout(0, str(expired), 0)))
    await until(lambda: {"slow", "work/slow"} & disk.flushed())
    killed.unlink(missing_ok=True)  # The shim also signals leftover processes before the flush.
    expired.touch()
    await until(killed.exists)
    next(disk.logs.rglob("slow")).unlink()
    exit_ = await running
    assert (exit_.code, exit_.lost) == (0, "")
    assert "syncfs" not in disk.flushed()


async def test_a_kill_ends_a_blocked_flush(disk):
    """The leader enforces --timeout with the same command."""
    master = await Master().start()
    async with working(settings(disk.root / "work", master.port, driver_terminate_timeout_s=0.1)):
        await master.registered()
        master.launch(shell("touch slow"))
        await until(lambda: "slow" in disk.flushed())
        master.end()
        await master.report("KILLED")
    await master.stop()


def test_a_flush_needs_no_threads(tmp_path, monkeypatch):
    def no_thread(*_):
        raise RuntimeError("can't start new thread")

    def fail(_):
        raise OSError(errno.EIO, "injected")

    monkeypatch.setattr(_thread, "start_new_thread", no_thread)
    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match="injected"):
        result_sync.sync_paths([str(tmp_path)])


def test_the_cleanup_replaces_the_record_of_uploads_durably(tmp_path, monkeypatch):
    (tmp_path / "job").mkdir()
    (tmp_path / "job/main.py").touch()
    job_files.record_staged_files(tmp_path, tmp_path / "job")
    flushed = []
    monkeypatch.setattr(result_sync, "sync_path", lambda path: flushed.append((Path(path).name, (tmp_path / ".staged.json.tmp").exists())))
    staged_files.remove("driver", str(tmp_path))
    assert flushed == [(".staged.json.tmp", True), (tmp_path.name, False)]
