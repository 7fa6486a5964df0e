"""A worker launches and kills executors for a scripted master. A shell script replaces java."""

from __future__ import annotations

import asyncio
import json
from pathlib import Path

from support.daemons import spark_homes
from support.daemons.worker_harness import Master, settings, until, working

from sparkd.core.values import ApplicationDescription, ProcessRef
from sparkd.processes.control_dir import find_worker_directories
from sparkd.rpc import messages as wire
from sparkd.settings import LogLimits, WorkerSettings

REF = ProcessRef("executor", "app-1", 0)


def with_spark(tmp_path: Path, port: int, **other: object) -> WorkerSettings:
    homes = {"spark_home": spark_homes.spark_home(tmp_path / "spark43", "4.3"), "java_home": spark_homes.java_home(tmp_path / "java")}
    further = (spark_homes.spark_home(tmp_path / "spark40", "4.0"),)
    return settings(tmp_path / "work", port, **homes, spark_homes=further, **other)


def launch(master: Master, application: ApplicationDescription, which: ProcessRef = REF) -> None:
    master.send(wire.LaunchExecutor(master.epoch, which, 5, 2, 512, application))


def reported(path: Path) -> list[str]:
    return path.read_text().splitlines() if path.exists() else []


async def test_executor_lifecycle_and_scratch_removal_when_the_application_finishes(tmp_path: Path) -> None:
    local = tmp_path / "local"
    master = await Master().start()
    async with working(with_spark(tmp_path, master.port, environment={"SPARK_LOCAL_DIRS": str(local)})) as worker:
        assert (await master.registered()).worker.spark_lines == ("4.3", "4.0")
        launch(master, spark_homes.application("4.0"))
        launching, _ = await master.report("LAUNCHING", REF), await master.report("RUNNING", REF)
        assert launching.seq > 0 and (launching.cores, launching.memory_mb) == (2, 512)
        directory = tmp_path / "work/app-1/0"
        arguments = await until(lambda: reported(directory / "arguments"))
        assert str(tmp_path / "spark40/jars/*") in arguments[1]
        assert arguments[-1] == "5" and arguments[-3].startswith("spark://Worker@127.0.0.1:")
        environment = dict(line.split("=", 1) for line in reported(directory / "environment") if "=" in line)
        assert environment["SPARK_HOME"] == str(tmp_path / "spark40")
        assert environment["SPARK_LOG_URL_STDOUT"].startswith(f"http://127.0.0.1:{worker._web_port}/logPage/?appId=app-1&executorId=0")
        scratch = Path(environment["SPARK_EXECUTOR_DIRS"])
        assert scratch.parent == local and scratch.is_dir()
        assert worker.job_name_and_command("app-1")["name"] == "counts"
        master.send(wire.ForgetApplication(master.epoch, "app-1"))
        await asyncio.sleep(0.1)
        assert scratch.is_dir()  # The application still has an executor.
        master.end(REF)
        assert "exit code 143" in (await master.report("KILLED", REF)).message
        await until(lambda: not scratch.exists(), "scratch directory removed")
        assert directory.is_dir()  # The logs are kept.
    await master.stop()


async def test_a_running_application_keeps_its_scratch_when_its_last_executor_exits(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(with_spark(tmp_path, master.port)) as worker:
        await master.registered()
        launch(master, spark_homes.application("4.0"))
        await master.report("RUNNING", REF)
        (scratch,) = (tmp_path / "work/app-1").glob("executor-*")
        shuffle_file = scratch / "shuffle_0_0_0.data"
        shuffle_file.touch()
        master.end(REF)
        await master.report("KILLED", REF)
        await until(lambda: REF in worker._pool.finished and not worker._pool._cleaning, "the executor's cleanup")
        assert shuffle_file.exists()
        master.send(wire.ForgetApplication(master.epoch, "app-1"))
        await until(lambda: not scratch.exists(), "scratch directory removed")
    await master.stop()


async def test_executors_use_separate_log_limits(tmp_path: Path) -> None:
    master = await Master().start()
    given = with_spark(tmp_path, master.port, executor_logs=LogLimits(90_000, 7, 3600))
    async with working(given):
        await master.registered()
        launch(master, spark_homes.application("4.0"))
        await master.report("RUNNING", REF)
        (spec,) = find_worker_directories(tmp_path / "work").runs_dir.glob("app-1/e0/*/spec.json")
        found = json.loads(spec.read_text())
        assert (found["log_max_bytes"], found["log_keep"], found["log_interval_s"]) == (90_000, 7, 3600)
    await master.stop()


async def test_executor_survives_a_worker_restart_during_which_its_application_finishes(tmp_path: Path) -> None:
    master = await Master().start()
    given = with_spark(tmp_path, master.port)
    async with working(given, "leave"):
        await master.registered()
        launch(master, spark_homes.application("4.0"))
        await master.report("RUNNING", REF)
        directory = tmp_path / "work/app-1/0"
        await until(lambda: reported(directory / "arguments"))
        master.send(wire.ForgetApplication(master.epoch, "app-1"))
        await until(lambda: list(find_worker_directories(tmp_path / "work").runs_dir.glob("*/over")))
    environment = dict(line.split("=", 1) for line in reported(directory / "environment") if "=" in line)
    scratch = Path(environment["SPARK_EXECUTOR_DIRS"])
    assert scratch.is_dir()
    async with working(given) as worker:
        again = await master.registered(2)
        assert [report.ref for report in again.processes if report.state in ("LAUNCHING", "RUNNING")] == [REF]
        await until(lambda: [report.state for report in worker.running_processes()] == ["RUNNING"])
        master.end(REF)
        await master.report("KILLED", REF)
        await until(lambda: not scratch.exists(), "scratch directory removed")
    await master.stop()


async def test_executor_started_during_registration_is_reported_after_acceptance(tmp_path: Path) -> None:
    master = await Master().start()
    master.accepts = False
    async with working(with_spark(tmp_path, master.port)) as worker:
        await master.registered()
        launch(master, spark_homes.application("4.0"))
        await until(lambda: [report.state for report in worker.running_processes()] == ["RUNNING"])
        assert not [report for report in master.entries() if report.state == "RUNNING"]
        master.send(wire.Accepted(master.epoch))
        assert (await master.report("RUNNING", REF)).seq == 0
    await master.stop()


async def test_missing_spark_version_fails_with_a_clear_error(tmp_path: Path) -> None:
    master = await Master().start()
    async with working(with_spark(tmp_path, master.port)):
        await master.registered()
        launch(master, spark_homes.application("3.5"))
        failed = await master.report("FAILED", REF)
        assert "no Spark 3.5 is installed on this worker (installed: 4.3, 4.0" in failed.message
        bad = ProcessRef("executor", "app-2", 0)
        launch(master, ApplicationDescription("x", spark_line="4.3", payload=b"\xac\xed\x00\x05p"), bad)
        assert "cannot be decoded" in (await master.report("FAILED", bad)).message
        none = ProcessRef("executor", "app-3", 0)
        launch(master, ApplicationDescription("x"), none)
        assert "no executor command" in (await master.report("FAILED", none)).message
    await master.stop()
