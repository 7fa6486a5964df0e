"""Compares the cost of scheduling passes with and without queues, and measures how long preemption takes."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path

from support.daemons.spark_peers import FakeApp

from sparkd.core import events
from sparkd.core.cluster import Cluster
from sparkd.core.values import ApplicationDescription, Now, Policy, ProcessReport, Queue, ResourceProfile, WorkerInfo
from sparkd.rpc.spark import messages as m
from sparkd.up import LocalCluster

WORKERS, CORES, QUEUES, APPLICATIONS = 1_000, 8, 20, 100
EXITS = 1_000  # executors that exit one at a time on the full cluster


class TimedCluster(Cluster):
    """A core that accumulates the CPU time of its scheduling passes in `cpu_s`. Encoding the changed records is not included."""

    cpu_s = 0.0
    paused = False

    def _run_scheduler(self, now: Now) -> None:
        if not self.paused:
            begun_s = time.thread_time()
            super()._run_scheduler(now)
            self.cpu_s += time.thread_time() - begun_s


def passes(queues: int) -> tuple[float, float]:
    """Return the CPU seconds to divide an empty cluster among waiting applications, and to reassign single executors on the full cluster.

    The applications request twice the cluster's cores. All queues are preemptible, and half of them are fair.
    """
    defined = tuple(Queue(f"q{number}", 4 + 2 * (number % 2), 50, "fair" if number % 4 < 2 else "fifo", True) for number in range(queues))
    cluster, clock = TimedCluster(Policy(queues=defined)), 1_000.0

    def handle(event: events.Event) -> None:
        nonlocal clock
        clock += 0.01
        now = Now(1_700_000_000_000 + int(clock * 1000), clock)
        cluster.handle_event(event, now)
        while not cluster.paused and (due := cluster.next_deadline()) is not None and due <= clock:
            cluster.handle_event(events.Tick(), now)

    cluster.paused = True
    for number in range(WORKERS):
        handle(events.WorkerRegistered(WorkerInfo(f"worker-{number:04}", f"h{number}", 7078, CORES, CORES * 4096)))
    for number in range(APPLICATIONS):
        queue, profile = f"q{number % queues}" if queues else "", ResourceProfile(0, 1, 1024 * (1 + number % 3))
        most = 2 * WORKERS * CORES // APPLICATIONS
        handle(events.RegisterApplication(1, ApplicationDescription(f"app-{number}", max_cores=most, profile=profile, queue=queue)))
    cluster.paused = False
    handle(events.Tick())
    filling_s, cluster.cpu_s = cluster.cpu_s, 0.0
    executors = [executor for app in cluster.applications.values() for executor in app.executors.values()]
    for one in executors[:: len(executors) // EXITS]:
        handle(events.ProcessChanged(one.worker_id, ProcessReport(one.process_ref, "EXITED", one.cores, one.memory_mb, exit_code=0)))
    if cluster.event_counters["launched_executors"] != WORKERS * CORES + EXITS:
        raise RuntimeError(f"{cluster.event_counters['launched_executors']} executors were placed instead of {WORKERS * CORES + EXITS}")
    return filling_s, cluster.cpu_s


def preempting_cluster(directory: Path, home: Path, environ: dict[str, str]) -> LocalCluster:
    """Return a cluster with four cores, a preemptible queue `default`, a queue `urgent` and neither a delay nor a grace period."""
    properties = {
        "spark.sparkd.queue.default.preemptible": "true",
        "spark.sparkd.queue.urgent.guarantee": "50",
        "spark.sparkd.preemption.gracePeriod": "0s",
        "spark.sparkd.reservation.delay": "0s",
    }
    environ = {**environ, "SPARK_HOME": str(home)}
    return LocalCluster(directory, masters=2, workers=2, zookeeper=1, cores=2, memory_mb=2048, properties=properties, environ=environ)


def first_executor_by_preemption(cluster: LocalCluster) -> float:
    """Return the seconds from the start of a fake driver in the queue `urgent` until its first executor is reported as running."""

    async def once() -> float:
        main = "org.apache.spark.executor.CoarseGrainedExecutorBackend"
        command = m.Command(main, ("--executor-id", "{{EXECUTOR_ID}}"), {"SPARKD_QUEUE": "urgent"})
        masters = [f"127.0.0.1:{master.port}" for master in cluster.ports.masters]
        app = FakeApp(masters, name="urgent", cores_max=1, executor_cores=1, executor_memory=128, command=command)
        began = time.monotonic()
        await app.start()
        try:
            await app.until(lambda: any(update.state == "RUNNING" for update in app.of(m.ExecutorUpdated)), 60.0)
            return time.monotonic() - began
        finally:
            await app.finish()

    return asyncio.run(once())
