"""Measurements of Spark applications on both daemon implementations, with fake drivers and workers and with a real application.

The fakes (tests/support/daemons/spark_peers.py) run in this process, so their cost is included in both results.
"""

from __future__ import annotations

import asyncio
import statistics
import time
from collections.abc import Callable
from pathlib import Path

from pyspark_apps import Application
from support.daemons.spark_peers import FakeApp, FakeWorker, shipped

from sparkd.rpc.spark import codec
from sparkd.rpc.spark import messages as m

WORKERS, APPLICATIONS = 200, 50
QUIET_JOBS = 30
SHORT_JOBS = 40
TIMEOUT_S = 180.0
HERE = Path(__file__).resolve().parent
RECORDED = HERE.parent.parent / "unit" / "sparkd" / "fixtures" / "spark-rpc"


def first_executor(masters: list[str]) -> float:
    """Return the seconds from a fake driver's start until its first executor is reported as running. The workers are real."""

    async def once() -> float:
        command = m.Command("org.apache.spark.executor.CoarseGrainedExecutorBackend", ("--executor-id", "{{EXECUTOR_ID}}"))
        app = FakeApp(masters, name="bench", cores_max=1, executor_cores=1, executor_memory=128, command=command)
        began = time.monotonic()
        await app.start()
        try:
            await app.until(lambda: any(reported.state == "RUNNING" for reported in app.of(m.ExecutorUpdated)), 60.0)
            return time.monotonic() - began
        finally:
            await app.finish()

    return asyncio.run(once())


def many(masters: list[str], settle: Callable[[], Callable[[], None]]) -> tuple[float, float]:
    """Register 200 workers and 50 applications, then fail over. `settle` waits for a stable cluster and returns a kill function.

    Returns (seconds until all are registered, seconds from the kill until all are registered with the new leader).
    """

    async def once() -> tuple[float, float]:
        workers = [FakeWorker(masters, cores=4, memory=8192) for _ in range(WORKERS)]
        apps = [FakeApp(masters, name=f"app-{number}", cores_max=4) for number in range(APPLICATIONS)]
        everybody: list[FakeApp | FakeWorker] = [*workers, *apps]
        loop = asyncio.get_running_loop()
        began = time.monotonic()
        try:
            await asyncio.gather(*(one.start() for one in everybody))
            await asyncio.gather(*(one.registered(TIMEOUT_S) for one in everybody))
            registered = time.monotonic() - began
            await asyncio.gather(*(app.have(4, TIMEOUT_S) for app in apps))
            kill = await loop.run_in_executor(None, settle)
            began = time.monotonic()
            killing = loop.run_in_executor(None, kill)
            await asyncio.gather(*(_moved(one) for one in everybody))
            moved = time.monotonic() - began
            await killing
            return registered, moved
        finally:
            for app in apps:
                app.unregister()
            await asyncio.gather(*(one.stop() for one in everybody))

    return asyncio.run(once())


async def _moved(one: FakeApp | FakeWorker) -> None:
    before = one.master_address
    await one.until(lambda: one.master_address not in (None, before), TIMEOUT_S)


def decoding(runs: int = 300) -> list[float]:
    """Return the milliseconds to decode one RegisterApplication, for each recorded Spark version and each run."""
    values = []
    for path in sorted(RECORDED.glob("*/RegisterApplication.bin")):
        stream = path.read_bytes()
        for _ in range(runs):
            began = time.perf_counter()
            codec.decode(stream, shipped())
            values.append((time.perf_counter() - began) * 1000)
    return values


def submitted(home: Path, work_dir: Path, url: str) -> tuple[float, float]:
    """Submit a real PySpark application with two executors.

    Returns (seconds from spark-submit until its first result, seconds of SHORT_JOBS jobs after it, one after the other).
    """
    began = time.monotonic()
    application = Application(home, work_dir, url, {"spark.cores.max": "2"})
    try:
        application.wait()
        application.do("total")
        first = time.monotonic() - began
        jobs = sum(application.do("steady", 4, 0.0)["seconds"] for _ in range(SHORT_JOBS))
        application.stop()
        return first, jobs
    finally:
        application.kill()


def through_failovers(
    home: Path, work_dir: Path, url: str, kill: Callable[[], None], settle: Callable[[], object], failovers: int
) -> list[float]:
    """Run jobs in a real PySpark application, and kill the leader during some of them.

    Returns the duration of each job with a failover, divided by the 95th percentile of the jobs without one. Raises RuntimeError if a
    task was retried or an executor was lost.
    """
    application = Application(home, work_dir, url, {"spark.cores.max": "4"})
    try:
        application.wait()
        job = ("steady", 16, 0.1)
        executors = set(application.do(*job)["executors"])
        for _ in range(10):  # Let all executors start and warm up.
            executors |= set(application.do(*job)["executors"])
        quiet = [application.do(*job)["seconds"] for _ in range(QUIET_JOBS)]
        noise = statistics.quantiles(quiet, n=20)[-1]
        values = []
        for _ in range(failovers):
            settle()
            running = application.begin(*job)
            kill()
            done = application.end(running)
            after = application.do(*job)
            if done["attempts"] or after["attempts"]:
                raise RuntimeError("a task was retried")
            if not set(done["executors"]) | set(after["executors"]) <= executors:
                raise RuntimeError("an executor was lost or added")
            values.append(max(done["seconds"], after["seconds"]) / noise)
        application.stop()
        return values
    finally:
        application.kill()
