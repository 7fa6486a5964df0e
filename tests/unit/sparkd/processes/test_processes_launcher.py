"""The launcher's checks, and commands that run through it, with and without a shim."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import grp
import os
import pwd
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest
from support.daemons.fake_launcher import JOBS_GID, imitate_cgroups, serving
from support.polling import DEADLINE_S

from sparkd.processes import launcher as real
from sparkd.processes import launcher_client, orphan_scan, shim
from sparkd.processes.files import read_json
from sparkd.processes.runs import PRIVATE_DIRECTORY, Run, ShimSpec, Unit
from sparkd.processes.supervise import UNWRITABLE

PATH = {"PATH": os.defpath}
#: Starts a detached process that ignores SIGTERM, and writes its pid to a file.
DETACH = """(setsid sh -c 'trap "" TERM; echo $$ > pid.tmp; mv pid.tmp pid; exec sleep 600' &); until [ -e pid ]; do sleep 0.01; done"""


async def until(condition):
    async with asyncio.timeout(DEADLINE_S):
        while not condition():
            await asyncio.sleep(0.01)


def detached_is_gone(directory: Path) -> bool:
    return not Path("/proc", (directory / "pid").read_text().strip()).exists()


async def started(tmp_path: Path, unit: Unit, script: str, **fields) -> Run:
    run = Run(tmp_path / "control")
    order = ShimSpec(["sh", "-c", script, "{{WORKER_URL}}"], PATH, tmp_path, 2**20, 1, 0.1, unit=unit)
    await run.start(order := dataclasses.replace(order, **fields))
    assert run.read_shim_spec() == order
    return run


async def ended(run: Run):
    async with asyncio.timeout(DEADLINE_S):
        return await run.read_exit_or_start_monitoring() or await run.wait_for_exit()


@pytest.mark.parametrize(
    ("uid", "groups", "allowed"), [(1000, [1000, 50], True), (1000, [1000], False), (0, [1000, 50], False), (1000, [0, 50], False)]
)
def test_only_unprivileged_members_of_the_group_may_run_commands(monkeypatch, uid, groups, allowed):
    monkeypatch.setattr(pwd, "getpwnam", lambda name: pwd.struct_passwd((name, "x", uid, groups[0], "", "/", "")))
    monkeypatch.setattr(grp, "getgrnam", lambda name: grp.struct_group((name, "x", 50, [])))
    monkeypatch.setattr(os, "getgrouplist", lambda *_: groups)
    with contextlib.nullcontext() if allowed else pytest.raises(ValueError, match="may not run jobs"):
        assert real.validate_job_account("alice", "jobs")[1] == groups


def test_a_peer_other_than_the_worker_is_rejected():
    ours, theirs = socket.socketpair()
    other = next(entry.pw_name for entry in pwd.getpwall() if entry.pw_uid != os.geteuid())
    with ours, theirs, pytest.raises(real.HostError, match=f"only from the account {other}"):
        real.receive_request(theirs, other)


def served(directory: Path, patch: str) -> tuple[subprocess.Popen[bytes], shim.LauncherLink]:
    """Start `sleep` in a launcher with replaced functions, and return after its first response."""
    program = f"""
import os, pwd, signal, socket
from sparkd.processes import launcher
own = pwd.getpwuid(os.geteuid())
launcher.validate_job_account, launcher.drop_privileges = lambda *_: (own, []), lambda *_: None
{patch}
listener = socket.socket(fileno=0)
launcher.serve_connection(listener.accept()[0], own.pw_name, "")
"""
    request = {**dataclasses.asdict(Unit("")), "argv": ["sleep", "600"], "environment": PATH, "directory": "/"}
    with socket.socket(socket.AF_UNIX) as listener, (directory / "output").open("wb") as output:
        listener.bind(address := f"\0{directory.name}-{os.getpid()}")
        listener.listen()
        process, link = subprocess.Popen([sys.executable, "-c", program], stdin=listener.fileno()), shim.LauncherLink(address)
        link.request_launch(request, [output.fileno()] * 2)
    return process, link


def test_the_launcher_leaves_a_process_that_evades_its_signals_to_systemd(tmp_path):
    process, link = served(tmp_path, "launcher.signal_descendants, launcher.KILL_ROUNDS = lambda _: None, 3")
    (survivor,) = (pid for pid, _ in shim.list_descendants() if int(shim.read_proc_stat_fields(pid)[1]) == process.pid)
    try:
        link.socket.close()
        assert process.wait(DEADLINE_S) == 0
    finally:
        os.kill(survivor, signal.SIGKILL)


def test_a_command_that_is_suspended_before_its_exec_does_not_delay_the_client(tmp_path):
    process, link = served(tmp_path, "launcher.drop_privileges = lambda *_: os.kill(os.getpid(), signal.SIGSTOP)")
    with link.socket:
        link.kill_command()
        while link.receive_responses():
            pass
    assert (process.wait(DEADLINE_S), link.state["code"]) == (0, -signal.SIGKILL)


def test_a_command_that_exits_just_after_a_poll_is_not_a_host_error(tmp_path):
    patch = """
def late(*_):
    launcher.select.select = real
    os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
    return [], [], []
real, launcher.select.select, launcher.exec_command = launcher.select.select, late, lambda *_: os._exit(3)
"""
    process, link = served(tmp_path, patch)
    with link.socket:
        while link.receive_responses():
            pass
    assert (process.wait(DEADLINE_S), link.state["code"]) == (0, 3)


def test_a_reused_pid_and_its_children_are_not_signalled(monkeypatch):
    own, signalled = os.getpid(), []
    kept, reused, gone, unrelated, orphan = range(own + 1, own + 6)
    scanned = {kept: (own, 1), reused: (own, 1), gone: (own, 1), unrelated: (reused, 2), orphan: (gone, 1)}
    later = scanned | {reused: (1, 2), gone: (0, 0)}
    names = list(map(str, scanned))
    with monkeypatch.context() as patch:
        patch.setattr(os, "listdir", lambda _: names)
        patch.setattr(os, "kill", lambda pid, _: signalled.append(pid))
        patch.setattr(real, "parent_pid_and_start_time", lambda pid: scanned.pop(pid, later[pid]))
        real.signal_descendants(0)
    assert signalled == [kept, orphan]


def test_a_writer_outside_the_command_does_not_keep_the_shim_running(monkeypatch):
    supervisor, reads = shim.Shim({"unit": {"socket": ""}}, ""), iter([True] * 10_000)
    supervisor.link.open, supervisor.logs = False, {0: None}
    monkeypatch.setattr(supervisor, "reap_children", lambda: None)
    monkeypatch.setattr(supervisor, "copy_output_to_log", lambda _: next(reads, False))
    with supervisor.link.socket:
        supervisor.supervise_until_exit(0)
    assert next(reads, False)


async def test_a_short_command_gets_private_files_and_leaves_no_process(launcher, tmp_path):
    unit = Unit(launcher.socket, "alice", files={"secret": "s3"})
    script = f"{DETACH}; cd {PRIVATE_DIRECTORY}; stat -c %a secret; cat secret; echo $USER > /dev/stderr; ls /proc/self/fd; exit 3"
    assert await launcher_client.run_command(unit, ["sh", "-c", script], PATH, tmp_path) == (3, b"600\ns3alice\n0\n1\n2\n3\n")
    assert detached_is_gone(tmp_path)


async def test_only_the_end_of_a_long_output_is_kept(launcher):
    _, output = await launcher_client.run_command(Unit(launcher.socket), ["sh", "-c", "head -c 9000000 /dev/zero; echo end"], PATH, "/")
    assert len(output) == launcher_client.OUTPUT_BYTES and output.endswith(b"end\n")


async def test_an_oversized_request_is_rejected(launcher):
    with pytest.raises(shim.LauncherError, match="longer than"):
        await launcher_client.run_command(Unit(launcher.socket, files={"big": "x" * 2 * real.REQUEST_BYTES}), ["true"], PATH, "/")


async def test_cancelling_kills_a_short_command(launcher, tmp_path):
    task = asyncio.create_task(launcher_client.run_command(Unit(launcher.socket), ["sh", "-c", f"{DETACH}; sleep 600"], PATH, tmp_path))
    await until((tmp_path / "pid").exists)
    task.cancel()
    await until(lambda: detached_is_gone(tmp_path))


async def test_a_run_has_logs_a_worker_url_and_an_exit_code(launcher, tmp_path):
    exit_ = await ended(await started(tmp_path, Unit(launcher.socket), f"{DETACH}; echo $0; echo err >&2; exit 3", worker_url=True))
    assert (exit_.code, exit_.killed, exit_.lost, exit_.message) == (3, False, "", "") and exit_.cpu_s is not None
    assert (tmp_path / "stdout").read_text().startswith("spark://") and (tmp_path / "stderr").read_text() == "err\n"
    assert detached_is_gone(tmp_path)


@pytest.mark.parametrize(("trap", "timeout_s", "code"), [("kill -9 $(cat pid); exit 7", 600, 7), ("", 0.1, -9)])
async def test_an_adopted_run_gets_sigterm_and_then_sigkill(launcher, tmp_path, trap, timeout_s, code):
    script = f"trap '{trap}' TERM; {DETACH}; while :; do sleep 0.05; done"
    run = Run((await started(tmp_path, Unit(launcher.socket), script, terminate_timeout_s=timeout_s)).control)
    assert await run.read_exit_or_start_monitoring() is None
    await until((tmp_path / "pid").exists)
    await until(lambda: not orphan_scan._is_shim_still_starting(run.control, run.shim_pid))
    run.terminate()
    exit_ = await ended(run)
    assert (exit_.code, exit_.killed) == (code, True) and detached_is_gone(tmp_path)


async def test_the_unit_is_killed_with_its_shim(launcher, tmp_path):
    run = await started(tmp_path, Unit(launcher.socket), f"{DETACH}; sleep 600")
    assert await run.read_exit_or_start_monitoring() is None
    await until((tmp_path / "pid").exists)
    run.kill()
    assert "was killed" in (await ended(run)).lost
    await until(lambda: detached_is_gone(tmp_path))


async def test_a_run_is_lost_with_its_launcher(launcher, tmp_path):
    run = await started(tmp_path, Unit(launcher.socket), "while echo; do sleep 0.05; done")
    os.kill(read_json(run.control / "unit.json")["pid"], signal.SIGKILL)
    assert (await ended(run)).lost == shim.LauncherLink.LOST


@pytest.mark.parametrize(
    ("suffix", "account", "program", "error", "error_code"),
    [
        ("-gone", "", "true", "is unavailable", UNWRITABLE),
        ("", "missing", "true", "does not exist", ""),
        ("", "", "nix", "run nix: No", ""),
    ],
)
async def test_only_an_unavailable_launcher_is_blamed_on_the_host(launcher, tmp_path, suffix, account, program, error, error_code):
    exit_ = await ended(await started(tmp_path, Unit(launcher.socket + suffix, account), "", argv=[program]))
    assert error in exit_.error and exit_.error_code == error_code


def size(file: Path) -> int:
    """Return the bytes that the kernel reads from a value such as 64M."""
    text = file.read_text()
    return int(text.rstrip("KMG")) * 1024 ** ("KMG".find(text[-1]) + 1)


@pytest.mark.parametrize(("cores", "weight"), [(3, 300), (128, 10000)])
def test_cgroup_v2_limits_memory_swap_and_cpu(tmp_path, monkeypatch, cores, weight):
    imitate_cgroups(tmp_path, 2, monkeypatch.setattr)
    job = Path(real.Limits(64, cores).job)
    assert [size(job / f"memory.{name}") for name in ("max", "swap.max", "oom.group")] == [64 << 20, 0, 1]
    assert size(tmp_path / "unit/cpu.weight") == weight


def test_cgroup_v1_limits_memory_swap_and_cpu(tmp_path, monkeypatch):
    imitate_cgroups(tmp_path, 1, monkeypatch.setattr)
    job = Path(real.Limits(64, 3).job)
    assert [size(job / f"memory.{name}") for name in ("limit_in_bytes", "memsw.limit_in_bytes", "swappiness")] == [64 << 20, 64 << 20, 0]
    assert size(tmp_path / "cpu/unit/cpu.shares") == 3 * 1024
    (job / "memory.stat").write_text("cache 400\nrss 20\nshmem 1\n")
    assert real.read_cgroup_usage(str(job)) == (21, None)


@pytest.mark.parametrize(
    ("version", "notified", "peak_mb", "cause"),
    [(2, True, 64, "limit"), (2, False, 64, "host"), (1, True, 64, "limit"), (1, False, 64, "host"), (1, True, 10, "host")],
)
def test_an_oom_kill_is_attributed_to_the_limit_or_to_the_host(tmp_path, monkeypatch, version, notified, peak_mb, cause):
    imitate_cgroups(tmp_path, version, monkeypatch.setattr)
    limits = real.Limits(64, 1)
    assert limits.oom_kill_cause() == ""
    if version == 2:
        Path(limits.job, "memory.peak").unlink()
        assert limits.peak_memory_mb() == 0
        Path(limits.job, "memory.events").write_text(f"oom {notified:d}\noom_kill 1\n")
        Path(limits.job, "memory.peak").write_text(str(peak_mb << 20))
    else:
        Path(limits.job, "memory.oom_control").write_text("oom_kill 1\n")
        Path(limits.job, "memory.max_usage_in_bytes").write_text(str(peak_mb << 20))
        os.eventfd_write(int(Path(limits.job, "cgroup.event_control").read_text().split()[0]), notified)
    assert (limits.oom_kill_cause(), limits.peak_memory_mb()) == (cause, peak_mb)


@pytest.mark.parametrize(("version", "limit"), [(1, "memory/unit/job/memory.limit_in_bytes"), (2, "unit/job/memory.max")])
async def test_a_command_starts_in_a_cgroup_with_the_requested_limit(version, limit):
    with serving(version, umask=0o077) as launcher:
        file = Path(launcher.socket).parent / limit
        unit = Unit(launcher.socket, "61001" if os.geteuid() == 0 else "", 1, 64)
        _, pid = await launcher_client.run_command(unit, ["sh", "-c", "printf $$"], PATH, "/")
        assert (file.with_name("cgroup.procs").read_bytes(), size(file)) == (pid, 64 << 20)
        assert file.parent.stat().st_mode & 0o007 == 0o005, "the worker reads the usage, and a job must not change its limit"


async def test_the_cpu_weight_is_restored_after_a_reload_of_systemd():
    # The exit of an orphan wakes the launcher.
    script = "echo 100 > cpu.weight; until grep -qx 300 cpu.weight; do (true &); sleep 0.05; done"
    with serving(2) as launcher:
        command = launcher_client.run_command(Unit(launcher.socket, "", 3, 64), ["sh", "-c", script], PATH, launcher.cgroup("unit"))
        assert await asyncio.wait_for(command, DEADLINE_S) == (0, b"")


async def test_a_command_does_not_start_if_its_limit_cannot_be_set():
    with serving(2) as launcher:
        (launcher.cgroup("unit") / "job").mkdir(parents=True)
        with pytest.raises(shim.LauncherError, match="cannot enforce limits") as caught:
            await launcher_client.run_command(Unit(launcher.socket, "", 1, 64), ["true"], PATH, "/")
    assert caught.value.host


@pytest.mark.usefixtures("other_users")
async def test_a_command_has_only_the_ids_of_its_account_and_the_umask_of_the_unit():
    with serving(umask=0o027) as launcher:
        argv = ["grep", "-E", "^(Umask|Uid|Gid|Groups):", "/proc/self/status"]
        _, output = await launcher_client.run_command(Unit(launcher.socket, "61001"), argv, PATH, "/")
    status = {name: set(values) for name, *values in map(str.split, output.decode().splitlines())}
    assert status == {"Umask:": {"0027"}, "Uid:": {"61001"}, "Gid:": {"61001"}, "Groups:": {"61001", str(JOBS_GID)}}


async def test_the_paths_of_a_request_are_opened_without_privileges(launcher, other_users):
    (closed := other_users.directory / "closed").mkdir(0o700)
    for files, directory in (({"../outside": ""}, "/"), ({}, closed)):
        with pytest.raises(shim.LauncherError, match="Permission denied"):
            await launcher_client.run_command(Unit(launcher.socket, "61001", files=files), ["true"], PATH, directory)


async def test_a_job_continues_if_systemd_withdraws_the_controllers(tmp_path):
    with serving(2) as launcher:
        script = f"cd {launcher.cgroup('unit')} && sleep 0.2 && rm cpu.weight job/memory.* && sleep 1.2; exit 3"
        exit_ = await ended(await started(tmp_path, Unit(launcher.socket, memory_mb=64), script))
        assert not launcher.cgroup("unit").joinpath("job/memory.events").exists()
    assert (exit_.code, exit_.lost, exit_.message) == (3, "", "")
