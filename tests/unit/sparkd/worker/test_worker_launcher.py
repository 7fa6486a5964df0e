"""A worker whose processes run through the launcher."""

from __future__ import annotations

import asyncio
import dataclasses
import resource
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support.daemons.worker_harness import Master, command, ref, settings, shell, until, working

from sparkd.core.values import DriverDescription, ProcessRef, ProcessReport
from sparkd.processes import host_health, restart_policy, sampling
from sparkd.processes.active_process import ActiveProcess
from sparkd.processes.disk import scratch
from sparkd.processes.launching import staging
from sparkd.processes.supervise import Exit


async def test_an_adopted_process_has_cgroup_usage_and_an_explained_oom_kill(launcher, tmp_path, monkeypatch):
    monkeypatch.setattr(sampling, "SAMPLE_S", 0.05)
    master = await Master().start()
    given = settings(tmp_path, master.port, launcher=launcher.socket)
    launcher.cgroup("memory.stat").write_text(f"anon {40 << 20}\nshmem {2 << 20}\nfile {20 << 20}\n")
    async with working(given, "leave") as worker:
        await master.registered()
        master.launch(command("sleep", "600", heap_mb=64))
        await until(lambda: any(one.usage and one.usage.memory_mb == 42 for one in worker.running_processes()))
    async with working(given):
        await master.registered(2)
        launcher.cgroup("oom").write_text("limit")
        report = await master.report("FAILED")
    assert "(limit 64 MiB, peak 64 MiB); raise the command's memory" in report.message
    assert report.over_limit and report.usage.peak_memory_mb == 64 and len(launcher.requests()) == 1
    await master.stop()


async def test_a_supervised_driver_restarts_in_a_new_unit(launcher, tmp_path):
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port, launcher=launcher.socket)):
        await master.registered()
        master.launch(shell(f"test -e {tmp_path}/ran || {{ touch {tmp_path}/ran; exit 1; }}", supervise=True))
        assert (await master.report("FINISHED")).runs == len(launcher.requests()) == 2
    await master.stop()


async def test_suspended_removals_do_not_delay_other_launches(launcher, tmp_path, monkeypatch):
    resumed, suspended = threading.Event(), []
    for module, name in ((scratch, "remove_app_directories"), (staging, "remove_downloads")):
        monkeypatch.setattr(module, name, lambda *_: suspended.append(1) or resumed.wait())
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    master = await Master().start()
    async with working(settings(tmp_path, master.port, launcher=launcher.socket)) as worker:
        try:
            await master.registered()
            forgetting = asyncio.create_task(worker._pool.clean_up_finished_application("app-1"))
            master.launch(command("true"))
            await until(lambda: len(suspended) == 2)
            master.launch(command("true"), ref(2))
            await master.report("FINISHED", ref(2))
        finally:
            resumed.set()
        await forgetting
    await master.stop()


async def test_an_unavailable_launcher_is_a_health_error(launcher, tmp_path, monkeypatch):
    monkeypatch.setattr(host_health, "CHECK_INTERVAL_S", 0.05)
    master, link = await Master().start(), Path(launcher.socket).with_name("link")
    async with working(settings(tmp_path, master.port, launcher=str(link))):
        await until(lambda: master.registers and "is unavailable" in master.registers[-1].worker.ailment)
        master.launch(command("true"))
        assert "is unavailable" in (await master.report("SUBMITTED")).message
        link.symlink_to(launcher.socket)
        await until(lambda: not master.registers[-1].worker.ailment)
        master.launch(command("true"), ref(2))
        await master.report("FINISHED", ref(2))
    await master.stop()


@pytest.mark.parametrize(
    ("kind", "oom", "text"),
    [
        ("executor", "limit", "(limit 900 MiB, peak 899 MiB); raise spark.executor.memoryOverhead"),
        ("driver", "limit", "raise spark.driver.memoryOverhead"),
        ("executor", "host", "the host ran out of memory"),
    ],
)
def test_an_oom_kill_names_its_cause(kind, oom, text):
    process = ActiveProcess(ProcessReport(ProcessRef(kind, "a", 1), "RUNNING", 1, 900))
    process = dataclasses.replace(process, description=DriverDescription("python")) if kind == "driver" else process
    final = restart_policy.decide_after_exit(process, restart_policy.add_oom_explanation(process, Exit(0, oom=oom, peak_mb=899)), "")
    assert final.message.startswith("exit code 137") and text in final.message and ("raise" in final.message) == (oom == "limit")
    assert (
        "peak" not in restart_policy.decide_after_exit(process, restart_policy.add_oom_explanation(process, Exit(0, oom=oom)), "").message
    )


async def test_umask_and_ulimit_reach_a_job_up_to_the_hard_limit(launcher, tmp_path):
    master, ulimits = await Master().start(), {str(resource.RLIMIT_NOFILE): (300, resource.RLIM_INFINITY)}
    async with working(settings(tmp_path, master.port, launcher=launcher.socket, umask=0o027, ulimits=ulimits)):
        await master.registered()
        master.launch(shell("umask; ulimit -n; ulimit -Hn"))
        await master.report("FINISHED")
    assert (tmp_path / "driver-1/1/stdout").read_text().split() == ["0027", "300", str(resource.getrlimit(resource.RLIMIT_NOFILE)[1])]
    await master.stop()


async def test_a_job_survives_a_worker_restart_that_turns_limits_off(launcher, tmp_path):
    master = await Master().start()
    async with working(settings(tmp_path, master.port, launcher=launcher.socket), "leave"):
        await master.registered()
        master.launch(command("sh", "-c", "touch gate; while [ -e gate ]; do sleep 0.02; done", heap_mb=64))
        await until((gate := tmp_path / "driver-1/1/gate").exists)
    async with working(settings(tmp_path, master.port)):
        await master.registered(2)
        gate.unlink()
        await master.report("FINISHED")
    await master.stop()
