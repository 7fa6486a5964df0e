"""`make bench`: measure Apache's daemons and sparkd in one run on this machine, and print a table with ratios and goals.

    python tests/bench/failover [--against COMMIT] [--only WORD] [--runs 20] [--apache-runs 3] [--no-apache] [--out FILE]

Exits with code 1 if a row breaks, gives a wrong result, or has regressed since COMMIT. Unmet goals are only printed.
The benchmark starts real ZooKeeper servers and masters, and stops them by PID.
The rows of `--only workload` are simulated, and need neither Spark nor ZooKeeper. Whole jobs run only with `--only tpch`,
and the native engine only with `--only native`.
"""

from __future__ import annotations

import argparse
import asyncio
import os
import pickle
import platform
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent.parent
TEST_FOLDERS = ("", "integration", "integration/helpers", "simulation")
for folder in (*(ROOT / "tests" / name for name in TEST_FOLDERS), ROOT / "daemons", ROOT / "collections", ROOT / "roles/drill/files", HERE):
    sys.path.insert(0, str(folder))
# The editable installation in .venv would supply the modules that an earlier commit lacks.
sys.meta_path[:] = [finder for finder in sys.meta_path if not finder.__module__.startswith("__editable__")]

import apache_rows
import checkouts
import comparison
import sparkd_rows
from apache import Apache
from ensemble import Ensemble, find_jars
from masters import find_spark
from pyspark_apps import Application, spark_home
from support.polling import until
from table import Row, text

from sparkd.up import LocalCluster

#: The process of a group inherits the start time, so that all progress lines use one clock.
BEGAN = float(os.environ.setdefault("BENCH_BEGAN", str(time.monotonic())))
#: Rows whose keys begin with the same one of these prefixes are measured together.
GROUPS = (
    "server-killed",
    "server-silent",
    "rate",
    "many",
    "scale",
    "queue-pass",
    "upload",
    "fetch",
    "sync",
    "users",
    "workload-event",
    "workload",
)
GROUP_TIMEOUT_S = 3600
EVENTS = {"workload-event-1k": (1_000, 100), "workload-event-10k": (10_000, None)}


class LazyModule:
    """Imports a module at its first use, so that an earlier commit without the required code can still run the other rows."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, attribute: str) -> Any:
        return getattr(import_module(self._name), attribute)


application_rows = LazyModule("application_rows")
archive_rows = LazyModule("archive_rows")
gpu_rows = LazyModule("gpu_rows")
history_rows = LazyModule("history_rows")
job_rows = LazyModule("job_rows")
native_rows = LazyModule("native_rows")
launcher_rows = LazyModule("launcher_rows")
queue_rows = LazyModule("queue_rows")
scale = LazyModule("scale")
security_rows = LazyModule("security_rows")
sync_rows = LazyModule("sync_rows")
upload_rows = LazyModule("upload_rows")
usage_rows = LazyModule("usage_rows")
user_rows = LazyModule("user_rows")
workload_jobs = LazyModule("workload_jobs")
workload_metrics = LazyModule("workload_metrics")
workload_rows = LazyModule("workload_rows")


def print_line(line: str) -> None:
    """Print a progress line with the seconds since the start."""
    print(f"[{time.monotonic() - BEGAN:6.1f}] {line}", flush=True)


def first_line(error: Exception) -> str:
    """Return the first line of the error message, shortened."""
    return (str(error).splitlines() or [""])[0][:120]


class Bench:
    """The result rows by key, and the command-line options."""

    def __init__(self, only: str, runs: int, apache_runs: int, with_apache: bool, group: Sequence[str] = ()) -> None:
        self.only, self.runs, self.apache_runs, self.with_apache, self.group = only, runs, apache_runs, with_apache, group
        self.beside_runs = 2 * max(1, runs // 4)
        self.rows: dict[str, Row] = {}
        self.workloads = ""  # The table of the simulated workloads.

    def selects(self, key: str) -> bool:
        """Return whether --only includes this key. A group selects exactly its own keys."""
        return key in self.group if self.group else any(word in key for word in self.only.split(","))

    def row(self, key: str, name: str, **more: Any) -> Row | None:
        """Return the row for this key, or None if --only excludes it."""
        return self.rows.setdefault(key, Row(name, **more)) if self.selects(key) else None

    def measure(self, row: Row | None, who: str, runs: int, once: Callable[[], float]) -> None:
        """Measure `runs` times. If a run fails, record the error in the row and stop."""
        if row is None:
            return
        values = row.apache if who == "apache" else row.sparkd
        for _ in range(runs):
            try:
                values.append(once())
            except Exception as error:
                row.failed = f"{who}: {type(error).__name__}: {first_line(error)}"
                print_line(f"  {row.name}: FAILED {row.failed}")
                return
            print_line(f"  {row.name}: {who} {values[-1]:.3f} {row.unit}")


SCALE = "1,000 workers, 1,000 running and 5,000 queued drivers"
# The benchmark's submissions stay queued, and a fast machine would reach the default limit.
LONG_QUEUE = {"spark.sparkd.maxQueuedDrivers": "1000000"}


def define(bench: Bench) -> dict[str, Row | None]:
    """Define all rows in table order, with the project's goals."""
    return {
        "kill": bench.row(
            "kill",
            "leader killed (SIGKILL): time until a submission is accepted",
            median_bound=0.8,
            max_bound=2.0,
            note="Apache: fenced after 2 s",
        ),
        "kill-unfenced": bench.row("kill-unfenced", "the same with stock Spark", note="session 40 s"),
        "silent": bench.row("silent", "leader hangs permanently", max_bound=5.5, note="session 4 s, one tick 0.5 s, 1 s"),
        "term": bench.row("term", "leader stopped (SIGTERM)", max_bound=0.5),
        "server-killed": bench.row("server-killed", "the leader's ZooKeeper server killed: time without a leader"),
        "server-killed-kept": bench.row("server-killed-kept", "- runs in which the leader did not change", unit="of 10", min_bound=10),
        "server-silent": bench.row("server-silent", "the leader's ZooKeeper server hangs: time without a leader"),
        "server-silent-kept": bench.row("server-silent-kept", "- runs in which the leader did not change", unit="of 10", min_bound=10),
        "quorum": bench.row("quorum", "quorum lost for 30 s: time from its return until there is a leader", max_bound=3.0),
        "both": bench.row("both", "leader and a worker killed together", median_bound=0.8, max_bound=2.0),
        "queued": bench.row(
            "queued",
            "queued drivers that keep their id and order through 20 failovers",
            unit="of 10",
            min_bound=10,
            note="Apache: one failover",
        ),
        "outage": bench.row("outage", "driver exits with 0 while there is no leader: FINISHED after one run", unit="of 3", min_bound=3),
        "rate-4": bench.row("rate-4", "durable submissions, 4 clients", unit="/s"),
        "rate-64": bench.row("rate-64", "durable submissions, 64 clients", unit="/s", min_bound=3000),
        "idle-memory": bench.row("idle-memory", "idle leader's memory", unit="MB", max_bound=70),
        "start": bench.row("start", "master startup until the web UI responds", median_bound=1.0),
        "first-executor": bench.row("first-executor", "application registration until its first executor runs", not_slower=True),
        "first-result": bench.row("first-result", "spark-submit of a real application until its first result", not_slower=True),
        "short-jobs": bench.row("short-jobs", f"- its next {application_rows.SHORT_JOBS} short jobs", not_slower=True),
        "many": bench.row("many", "200 workers and 50 applications register over Spark's RPC", not_slower=True),
        "many-failover": bench.row("many-failover", "- leader killed: time until all have re-registered", max_bound=2.0),
        "decode": bench.row("decode", "decoding RegisterApplication from Spark 3.5 and 4.x", unit="ms", median_bound=2.0),
        "running": bench.row(
            "running",
            "duration of a real job during a failover, relative to the 95th percentile without a failover",
            unit="times",
            median_bound=1.0,
            note="no task retried, no executor lost",
        ),
        "scale-submission": bench.row("scale-submission", f"{SCALE}: SIGKILL until a submission is accepted", max_bound=3.0),
        "scale-workers": bench.row("scale-workers", "- until every worker is ALIVE", max_bound=3.0),
        "scale-pass": bench.row("scale-pass", "- core time per event, including scheduling passes, p99", unit="ms", max_bound=50),
        "gpus": bench.row(
            "gpus",
            "scheduling passes over 1,000 workers with GPU requests, relative to passes without",
            unit="times",
            median_bound=2.0,
            note="CPU time of the core only",
        ),
        "scale-memory": bench.row("scale-memory", "- the leader's memory", unit="MB", max_bound=150),
        "queue-pass": bench.row(
            "queue-pass",
            "scheduling passes that fill 1,000 workers from 20 queues, relative to passes without queues",
            unit="times",
            median_bound=2.0,
            note="CPU time of the passes only",
        ),
        "queue-pass-full": bench.row(
            "queue-pass-full", "- passes that replace one executor on the full cluster", unit="times", median_bound=2.0
        ),
        "preemption": bench.row(
            "preemption", "application registration until its first executor runs, by preemption", max_bound=5.0, note="no delay or grace"
        ),
        "usage": bench.row("usage", f"worker's CPU time while it samples {usage_rows.DRIVERS} process trees", unit="% core", max_bound=1.0),
        "launcher": bench.row("launcher", "time that the launcher adds to a launch", median_bound=0.2, note="without systemd's share"),
        "secure-4": bench.row("secure-4", "submissions per second, secure relative to open, 4 clients", unit="times", min_bound=0.5),
        "secure-64": bench.row("secure-64", "submissions per second, secure relative to open, 64 clients", unit="times", min_bound=0.5),
        "secure-shuffle": bench.row("secure-shuffle", f"shuffle of {security_rows.SHUFFLED_MB} MiB with AES-GCM", not_slower=True),
        "sync-time": bench.row("sync-time", "time that the flush of its results adds to a job that writes 10,000 files of 1 KiB"),
        "sync-ratio": bench.row("sync-ratio", "- the job's duration, relative to its duration without the flush", unit="times"),
        "fetch-time": bench.row("fetch-time", "sparkd fetch of a file of 1 GiB"),
        "fetch-memory": bench.row("fetch-memory", "- growth of the leader's peak memory", unit="MiB", max_bound=50),
        "fetch-elections": bench.row("fetch-elections", "- changes of leader", unit="count", max_bound=1),
        "upload-repeat": bench.row("upload-repeat", "time that an unchanged project with pandas adds to a submission", median_bound=1.0),
        "upload-edit": bench.row("upload-edit", "time that --project with pandas adds after a one-line edit", median_bound=3.0),
        "upload-time": bench.row("upload-time", "submission with a file of 1 GiB, until two masters have it"),
        "upload-memory": bench.row("upload-memory", "- growth of the leader's peak memory", unit="MiB", max_bound=50),
        "upload-elections": bench.row("upload-elections", "- changes of leader", unit="count", max_bound=1),
        "history": bench.row(
            "history", "time that a full history of drivers adds to the median time after a leader kill", median_bound=0.1
        ),
        "users-failover": bench.row(
            "users-failover", f"time that {user_rows.USERS:,} separate users add to the median time after a leader kill", median_bound=0.1
        ),
        "users-elections": bench.row("users-elections", "changes of leader during a stream of wrong secrets", unit="count", max_bound=1),
        "users-connect": bench.row("users-connect", "- submission of a recent user from the same address"),
    }


def needs_clusters(rows: dict[str, Row | None]) -> bool:
    """Return whether any selected row needs the shared clusters. The other rows start their own cluster or need none."""
    separate = (
        "gpus",
        "first-result",
        "short-jobs",
        "queue-pass",
        "preemption",
        "secure-",
        "upload-",
        "fetch-",
        "sync-",
        "usage",
        "users-",
        "history",
        "launcher",
    )
    return any(row for key, row in rows.items() if not key.startswith(separate))


def run_apache(bench: Bench, rows: dict[str, Row | None], scratch: Path) -> None:
    """Measure Apache's daemons. The ZooKeeper session timeout is the default of 40 s, or 4 s for the hanging leader."""
    if not needs_clusters(rows):
        return
    spark, zookeeper = find_spark(scratch / "spark"), find_jars(scratch / "zookeeper")
    if spark is None or zookeeper is None:
        sys.exit("bench: no Spark in the download cache: run `make cluster` once, or set SPARK_HA_JARS to the jars/ of a Spark")
    few = bench.apache_runs
    long = {"maxSessionTimeout": "40000", "minSessionTimeout": "1000"}
    with (
        Ensemble(zookeeper, scratch / "ensemble", settings=long) as ensemble,
        Apache(spark, scratch / "apache", ensemble.connect, workers=2) as apache,
    ):
        print_line(f"Apache: 2 Masters, 2 Workers, session 40 s; {few} runs of short measurements, one of long measurements")
        if rows["idle-memory"]:
            leader, _ = apache.settle()
            time.sleep(5)
            rows["idle-memory"].apache.append(apache_rows.rss_mb(leader.pid))
        bench.measure(rows["kill"], "apache", few, lambda: apache_rows.kill_fenced(apache))
        bench.measure(rows["kill-unfenced"], "apache", 1, lambda: apache_rows.kill(apache))
        bench.measure(rows["term"], "apache", 1, lambda: apache_rows.term(apache))
        bench.measure(rows["both"], "apache", 1, lambda: apache_rows.leader_and_worker(apache))
        for key, how in (("server-killed", "kill"), ("server-silent", "silent")):
            row, kept = rows[key], rows[f"{key}-kept"]
            if row and kept:
                worst, exited = apache_rows.lose_server(apache, ensemble, how)
                row.apache.append(worst)
                kept.apache.append(0.0 if exited else 10.0)
                print_line(f"  {row.name}: apache {worst:.2f} s, exited {exited}")
        bench.measure(rows["quorum"], "apache", 1, lambda: apache_rows.quorum_lost(apache, ensemble)[0])
        bench.measure(rows["queued"], "apache", 1, lambda: float(apache_rows.queued_through_failover(apache)[0]))
        bench.measure(rows["first-executor"], "apache", 10, lambda: application_rows.first_executor(apache.endpoints))
        run_many(rows, "apache", apache.endpoints, lambda: fenced(apache))
        bench.measure(rows["rate-4"], "apache", 1, lambda: apache_rows.submissions(apache, 4, 150))
        bench.measure(rows["rate-64"], "apache", 1, lambda: apache_rows.submissions(apache, 64, 150))
        # This runs last, because a killed standby's latch remains until its session expires and would delay the next failover.
        bench.measure(rows["start"], "apache", few, lambda: apache_rows.start_time(apache))
    if rows["silent"]:
        short = {"maxSessionTimeout": "4000", "tickTime": "1000"}
        with (
            Ensemble(zookeeper, scratch / "ensemble-4", settings=short) as ensemble,
            Apache(spark, scratch / "apache-4", ensemble.connect) as apache,
        ):
            bench.measure(rows["silent"], "apache", few, lambda: apache_rows.freeze(apache))


def run_sparkd(bench: Bench, rows: dict[str, Row | None], scratch: Path) -> None:
    """Measure sparkd, with a new cluster for each group of rows."""
    many = bench.runs
    if rows["gpus"]:
        found = gpu_rows.ratios(20)
        rows["gpus"].sparkd.extend(with_gpus / without for with_gpus, without in found)
        middle = [statistics.median(side) * 1000 for side in zip(*found, strict=True)]
        print_line(f"  {rows['gpus'].name}: {middle[0]:.0f} ms with, {middle[1]:.0f} ms without")
    bench.measure(rows["usage"], "sparkd", 1, lambda: asyncio.run(usage_rows.sampling_cost(scratch / "usage")))
    bench.measure(rows["launcher"], "sparkd", 9, lambda: launcher_rows.launch_cost())
    run_queue_passes(rows)
    run_preemption(bench, rows["preemption"], scratch)
    run_secure_submissions(bench, rows, scratch)
    for group, function in (("upload", "measure"), ("fetch", "measure_fetch")):
        if any(row for key, row in rows.items() if key.startswith(f"{group}-")):
            for key, values in getattr(upload_rows, function)(scratch / group).items():
                if rows[key]:
                    rows[key].sparkd.extend(values)
    if any(row for key, row in rows.items() if key.startswith("users-")):
        for key, values in user_rows.measure(scratch / "users", many).items():
            if rows[key]:
                rows[key].sparkd.extend(values)
    if rows["sync-time"] or rows["sync-ratio"]:
        for key, values in sync_rows.measure(scratch / "sync").items():
            if rows[key]:
                rows[key].sparkd.extend(values)
    bench.measure(rows["history"], "sparkd", 1, lambda: history_rows.measure(scratch / "history", many))
    run_failovers(bench, rows, scratch)
    run_submissions(bench, rows, scratch)
    run_application(bench, rows, scratch)
    run_scale(bench, rows, scratch)


def run_failovers(bench: Bench, rows: dict[str, Row | None], scratch: Path) -> None:
    """Measure an idle cluster and its recovery from each fault."""
    keys = ("idle-memory", "start", "kill", "term", "silent", "both", "server-killed", "server-silent", "quorum")
    if not any(rows[key] for key in keys):
        return
    many = bench.runs
    with LocalCluster(scratch / "sparkd", masters=2, workers=2, zookeeper=3) as cluster:
        print_line(f"sparkd: 2 masters, 2 workers, 3 ZooKeeper servers, session 4 s; {many} runs")
        if rows["idle-memory"]:
            time.sleep(5)
            rows["idle-memory"].sparkd.append(sparkd_rows.idle_memory(cluster))
        bench.measure(rows["start"], "sparkd", 10, lambda: sparkd_rows.start_time(cluster))
        bench.measure(rows["kill"], "sparkd", many, lambda: sparkd_rows.kill(cluster))
        bench.measure(rows["term"], "sparkd", 10, lambda: sparkd_rows.term(cluster))
        bench.measure(rows["silent"], "sparkd", 5, lambda: sparkd_rows.freeze(cluster))
        bench.measure(rows["both"], "sparkd", 5, lambda: sparkd_rows.leader_and_worker(cluster))
        for key, how in (("server-killed", "kill"), ("server-silent", "silent")):
            row, kept = rows[key], rows[f"{key}-kept"]
            if row and kept:
                stayed = 0
                for _ in range(10):
                    fine, worst = sparkd_rows.lose_server(cluster, how)
                    stayed += fine
                    row.sparkd.append(worst)
                    print_line(f"  {row.name}: sparkd leader stayed {fine}, longest without ALIVE {worst:.2f} s")
                kept.sparkd.append(float(stayed))
        quorum = rows["quorum"]
        if quorum:
            for _ in range(2):
                value, exited = sparkd_rows.quorum_lost(cluster)
                quorum.sparkd.append(value)
                print_line(f"  {quorum.name}: sparkd {value:.2f} s, a master exited: {exited}")
                if exited:
                    quorum.failed = "sparkd: a master exited"


def run_submissions(bench: Bench, rows: dict[str, Row | None], scratch: Path) -> None:
    """Measure submissions and registrations, and check that drivers survive failovers."""
    if not any(rows[key] for key in ("queued", "outage", "many", "rate-4", "rate-64")):
        return
    with LocalCluster(scratch / "sparkd-work", masters=2, workers=2, zookeeper=3, properties=LONG_QUEUE) as cluster:
        queued, outage = rows["queued"], rows["outage"]
        if outage:
            states = [sparkd_rows.exit_during_outage(cluster, scratch) for _ in range(3)]
            print_line(f"  {outage.name}: {states}")
            outage.sparkd.append(float(states.count("FINISHED, ran 1 times")))
            if not outage.holds:
                outage.failed = f"sparkd: {states}"
        if queued:
            kept_ids, wrong = sparkd_rows.queued_through_failovers(cluster, scratch)
            queued.sparkd.append(float(kept_ids))
            if wrong:
                queued.failed = f"sparkd: {wrong}"
            print_line(f"  {queued.name}: sparkd {kept_ids} {wrong}")
        masters = [f"127.0.0.1:{master.port}" for master in cluster.ports.masters]
        for _ in range(3):
            run_many(rows, "sparkd", masters, lambda: killing(cluster))
        bench.measure(rows["rate-4"], "sparkd", 3, lambda: sparkd_rows.submissions(cluster, 4, 5.0))
        bench.measure(rows["rate-64"], "sparkd", 3, lambda: sparkd_rows.submissions(cluster, 64, 5.0))


def run_queue_passes(rows: dict[str, Row | None]) -> None:
    """Measure scheduling passes with and without queues, alternately."""
    measured = (rows["queue-pass"], rows["queue-pass-full"])
    for _ in range(5) if any(measured) else ():
        for row, with_queues, without in zip(measured, queue_rows.passes(queue_rows.QUEUES), queue_rows.passes(0), strict=True):
            if row:
                row.sparkd.append(with_queues / without)
                print_line(f"  {row.name}: {with_queues * 1000:.0f} ms with, {without * 1000:.0f} ms without")


def run_preemption(bench: Bench, row: Row | None, scratch: Path) -> None:
    """Measure preemption on a cluster that a real application fills with running tasks."""
    if row is None:
        return
    home = spark_home(scratch / "spark-home")
    with queue_rows.preempting_cluster(scratch / "sparkd-queues", home, dict(os.environ)) as cluster:
        batch = Application(home, scratch / "batch", cluster.master_url)

        def once() -> float:
            # The executor that replaces a preempted one must have started a task before the next run.
            tasks = 4 + len(row.sparkd)
            until(lambda: batch.log.read_text().count("Starting task") >= tasks, application_rows.TIMEOUT_S, batch.output)
            return queue_rows.first_executor_by_preemption(cluster)

        try:
            batch.wait()
            batch.begin("steady", 4, 3600)
            bench.measure(row, "sparkd", 5, once)
        finally:
            batch.kill()


def run_secure_submissions(bench: Bench, rows: dict[str, Row | None], scratch: Path) -> None:
    """Measure the submission rate of a secure and an open cluster, alternately."""
    if not (rows["secure-4"] or rows["secure-64"]):
        return
    with (
        LocalCluster(scratch / "sparkd-open", properties=LONG_QUEUE) as open_cluster,
        security_rows.secure_cluster(scratch / "sparkd-secure", LONG_QUEUE) as secure,
    ):
        credentials = security_rows.credentials(secure)

        def ratio(clients: int) -> float:
            rates = sparkd_rows.submissions(secure, clients, 5.0, credentials), sparkd_rows.submissions(open_cluster, clients, 5.0)
            print_line(f"  {clients} clients: {rates[0]:.0f}/s secure, {rates[1]:.0f}/s open")
            return rates[0] / rates[1]

        bench.measure(rows["secure-4"], "sparkd", 3, lambda: ratio(4))
        bench.measure(rows["secure-64"], "sparkd", 3, lambda: ratio(64))


def run_workloads(bench: Bench) -> str:
    """Add the rows of the simulated workloads, and return a table of all their metrics, or "" if --only excludes them."""
    if bench.group and not bench.group[0].startswith("workload"):
        return ""
    comparisons = {}
    for variant in workload_jobs.DRIVER_BURSTS:
        name = f"300 cluster-mode jobs at once, {variant} executors"
        if row := bench.row(f"workload-drivers-{variant}", name, max_bound=workload_metrics.MAX_BURST_S[variant], note="virtual time"):
            comparisons[f"300 drivers, {variant}"] = found = workload_rows.compare_driver_burst(variant)
            row.sparkd.append(found.sparkd.duration_s)
            print_line(f"  {row.name}: sparkd {found.sparkd.duration_s:.0f} s, reference {found.reference.duration_s:.0f} s")
    for name in workload_jobs.LOADS:
        if bench.selects(f"workload-{name}"):
            comparisons[name] = found = workload_rows.compare_shared_cluster(name)
            print_line(f"  {name} workload: {found.sparkd.unfinished} jobs unfinished")
            for metric, limit in workload_metrics.MAX_RATIOS.get(name, {}).items():
                title = f"{name} workload: {workload_rows.TITLES[metric]}, relative to the reference policy"
                bench.rows[f"workload-{name}-{metric}"] = Row(title, "times", sparkd=[found.ratio(metric)], max_bound=limit)
    return workload_rows.text(comparisons) if comparisons else ""


def run_longest_events(bench: Bench) -> None:
    """Add the rows of the longest scheduling event. A long event can cost the leader its lease."""
    for key in filter(bench.selects, EVENTS):
        workers, limit_ms = EVENTS[key]
        name = f"longest event with {workers:,} workers and {workload_rows.WAITING_APPLICATIONS} applications that preempt"
        if row := bench.row(key, name, unit="ms", max_bound=limit_ms, note="CPU time of the core only"):
            filling_s, longest_s, not_started = workload_rows.longest_events(workers)
            row.sparkd.append(longest_s * 1000)
            bench.rows[f"{key}-filling"] = Row("- while the empty cluster fills", "ms", sparkd=[filling_s * 1000])
            if not_started:
                row.failed = f"sparkd: {not_started} jobs did not start within {workload_rows.OBSERVED_S} s"
            print_line(f"  {row.name}: sparkd {longest_s * 1000:.0f} ms")


def fenced(apache: Apache) -> Callable[[], None]:
    """Return a function that kills the leader and removes its latch after 2 s."""
    leader, _ = apache.settle()

    def kill() -> None:
        leader.end()
        apache.fence()

    return kill


def killing(cluster: LocalCluster) -> Callable[[], None]:
    """Return a function that kills and fences the leader."""
    leader = sparkd_rows.settle(cluster)
    return lambda: cluster.kill(leader, restart=False)


def run_many(rows: dict[str, Row | None], who: str, masters: list[str], settle: Callable[[], Callable[[], None]]) -> None:
    """Measure the registration of many workers and applications, and their re-registration after a failover."""
    row, failover = rows["many"], rows["many-failover"]
    if row is None or failover is None:
        return
    try:
        found = application_rows.many(masters, settle)
    except Exception as error:
        row.failed = failover.failed = f"{who}: {type(error).__name__}: {first_line(error)}"
        print_line(f"  {row.name}: FAILED {row.failed}")
        return
    for one, value in zip((row, failover), found, strict=True):
        (one.apache if who == "apache" else one.sparkd).append(value)
        print_line(f"  {one.name}: {who} {value:.3f} s")


def run_application(bench: Bench, rows: dict[str, Row | None], scratch: Path) -> None:
    """Measure message decoding, and a real application on sparkd through ten failovers."""
    decode, running = rows["decode"], rows["running"]
    if decode:
        decode.sparkd.extend(application_rows.decoding())
        print_line(f"  {decode.name}: median {statistics.median(decode.sparkd):.2f} ms")
    if running is None and rows["first-executor"] is None:
        return
    home = spark_home(scratch / "spark-home")
    environ = {**os.environ, "SPARK_HOME": str(home)}
    with LocalCluster(scratch / "sparkd-real", masters=2, workers=2, zookeeper=3, cores=2, memory_mb=2048, environ=environ) as cluster:
        masters = [f"127.0.0.1:{master.port}" for master in cluster.ports.masters]
        bench.measure(rows["first-executor"], "sparkd", 10, lambda: application_rows.first_executor(masters))
        if running is None:
            return
        try:
            values = application_rows.through_failovers(
                home,
                scratch / "application",
                cluster.master_url,
                lambda: cluster.kill(cluster.leader(), restart=False),
                lambda: sparkd_rows.settle(cluster),
                10,
            )
        except Exception as error:
            running.failed = f"sparkd: {type(error).__name__}: {first_line(error)}"
            return
        running.sparkd.extend(values)
        print_line(f"  {running.name}: {' '.join(f'{value:.2f}' for value in values)}")


def run_beside(
    bench: Bench,
    measured: Sequence[Row | None],
    application: Callable[[Path, Path, str], Sequence[float]],
    properties: dict[str, str],
    scratch: Path,
) -> None:
    """Run a real application alternately on Apache's daemons and sparkd, so that both see the same machine load.

    `application` returns one value for each row in `measured`. The daemons of both clusters use `properties`.
    """
    jars = find_jars(scratch / "zookeeper")
    if jars is None:
        sys.exit("bench: no ZooKeeper in the download cache: run `make cluster` once, or set SPARK_HA_JARS to the jars/ of a Spark")
    home = spark_home(scratch / "spark-home")
    environ = {**os.environ, "SPARK_HOME": str(home)}
    scratch = Path(tempfile.mkdtemp(dir=scratch))
    with (
        Ensemble(jars, scratch / "ensemble-beside") as ensemble,
        Apache(home / "jars", scratch / "apache-beside", ensemble.connect, workers=2, properties=properties) as apache,
        LocalCluster(scratch / "sparkd-beside", cores=4, memory_mb=4096, properties=properties, environ=environ) as cluster,
    ):
        urls = {"apache": f"spark://{','.join(apache.endpoints)}", "sparkd": cluster.master_url}
        for number in range(bench.beside_runs):
            # Cleanup after one application slows down the next, so the order alternates.
            for who, url in sorted(urls.items(), reverse=number % 2 == 1):
                time.sleep(2)
                try:
                    found = application(home, scratch / f"{who}-{number}", url)
                except Exception as error:
                    for row in filter(None, measured):
                        row.failed = f"{who}: {type(error).__name__}: {first_line(error)}"
                    return
                for row, value in zip(measured, found, strict=True):
                    if row:
                        (row.apache if who == "apache" else row.sparkd).append(value)
                        print_line(f"  {row.name}: {who} {value:.3f} s")


def run_archive(bench: Bench, scratch: Path) -> None:
    """Add two rows for each job: its time with the class data archive beside Apache's without one, and the ratio on sparkd."""
    if not bench.selects("archive"):
        return
    rows = {}
    for key, title in archive_rows.TITLES.items():
        # Two runs of the same jobs differ by several percent.
        limit = {"client": 0.65, "jobs": 1.05}.get(key)
        times = bench.rows[f"archive-{key}"] = Row(title, note="only sparkd has the class data archive")
        ratios = bench.rows[f"archive-{key}-ratio"] = Row("- relative to sparkd without the archive", "times", median_bound=limit)
        rows[key] = times, ratios
    try:
        for found in archive_rows.rounds(scratch, bench.beside_runs, bench.with_apache):
            for key, (times, ratios) in rows.items():
                times.sparkd.append(found["archive"][key])
                times.apache += [found["apache"][key]] if key in found.get("apache", {}) else []
                ratios.sparkd.append(found["archive"][key] / found["sparkd"][key])
                print_line(f"  {times.name}: {times.sparkd[-1]:.2f} s with the archive, {found['sparkd'][key]:.2f} s without")
    except Exception as error:
        rows["client"][0].failed = f"{type(error).__name__}: {first_line(error)}"


def run_whole_jobs(bench: Bench, scratch: Path) -> None:
    """Add two rows for each job on TPC-H data: its time beside stock Spark's, and their ratio in each round."""
    if "tpch" not in bench.only.split(","):
        return
    for job, title in job_rows.TITLES.items():
        bench.rows[f"tpch-{job}"] = Row(title, note="stock Spark and the recommended defaults, with the same executors")
        bench.rows[f"tpch-{job}-ratio"] = Row("- relative to stock Spark", "times", median_bound=1.1)
    try:
        for job, seconds in job_rows.rounds(scratch, bench.apache_runs, print_line):
            bench.rows[f"tpch-{job}"].apache.append(seconds["stock"])
            bench.rows[f"tpch-{job}"].sparkd.append(seconds["recommended"])
            bench.rows[f"tpch-{job}-ratio"].sparkd.append(seconds["recommended"] / seconds["stock"])
    except Exception as error:
        print(error, file=sys.stderr)
        bench.rows["tpch-etl"].failed = f"{type(error).__name__}: {first_line(error)}"


def run_native_jobs(bench: Bench, scratch: Path) -> None:
    """Add the rows for each job with the native engine: its time beside stock Spark's, and the ratios."""
    if "native" not in bench.only.split(","):
        return
    for job, title in native_rows.TITLES.items():
        bench.rows[f"native-{job}"] = Row(f"{title}, with --native", note=f"Spark {native_rows.SPARK_VERSION}, same cores and memory")
        bench.rows[f"native-{job}-ratio"] = Row("- relative to stock Spark", "times", median_bound=0.45 if job == "tpch" else None)
        if job != "tpch":
            bench.rows[f"native-{job}-gain"] = Row("- relative to the same cluster without the engine", "times")
    try:
        for job, seconds in native_rows.measure(scratch, print_line):
            bench.rows[f"native-{job}"].apache.append(seconds["stock"])
            bench.rows[f"native-{job}"].sparkd.append(seconds["native"])
            bench.rows[f"native-{job}-ratio"].sparkd.append(seconds["native"] / seconds["stock"])
            if "ordinary" in seconds:
                bench.rows[f"native-{job}-gain"].sparkd.append(seconds["native"] / seconds["ordinary"])
    except Exception as error:
        print(error, file=sys.stderr)
        bench.rows["native-tpch"].failed = f"{type(error).__name__}: {first_line(error)}"


def run_scale(bench: Bench, rows: dict[str, Row | None], scratch: Path) -> None:
    """Kill the leader of a large cluster three times, and add one value per failover to each scale row."""
    if not any(row for key, row in rows.items() if key.startswith("scale-")):
        return
    print_line(f"sparkd: 2 masters, 3 ZooKeeper servers, {SCALE}; 3 runs")
    try:
        runs = scale.measure(scratch, 3, print_line)
    except Exception as error:
        runs = []
        for key, row in rows.items():
            if row and key.startswith("scale-"):
                row.failed = f"sparkd: {type(error).__name__}: {first_line(error)}"
    for found in runs:
        for key, value in (
            ("submission", found.submission_s),
            ("workers", found.workers_s),
            ("pass", found.pass_p99_ms),
            ("memory", found.memory_mb),
        ):
            row = rows[f"scale-{key}"]
            if row:
                row.sparkd.append(value)


def run_rows(bench: Bench, scratch: Path) -> None:
    """Measure the selected rows with the sparkd that this process imports."""
    rows: dict[str, Row | None] = defaultdict(lambda: None, bench.rows)
    # Cache bytecode, as the role does. Otherwise every daemon start and every fence may recompile all of its imports.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    os.environ["PYTHONPYCACHEPREFIX"] = str(scratch / "bytecode")
    if bench.with_apache and (rows["first-result"] or rows["short-jobs"]):
        run_beside(bench, (rows["first-result"], rows["short-jobs"]), application_rows.submitted, {}, scratch)
    if bench.with_apache and rows["secure-shuffle"]:
        run_beside(bench, (rows["secure-shuffle"],), security_rows.shuffle, security_rows.AUTH, scratch)
    run_archive(bench, scratch / "archive")
    run_whole_jobs(bench, scratch / "tpch")
    run_native_jobs(bench, scratch / "native")
    run_sparkd(bench, rows, scratch)
    bench.workloads = run_workloads(bench)
    run_longest_events(bench)


def run_group(bench: Bench, keys: list[str], checkout: Path) -> dict[str, Row]:
    """Measure one round of a group in a new process, which imports the checkout's code. If the process fails, all its rows fail."""
    print_line(f"{', '.join(keys)}: {'working tree' if checkout == ROOT else 'baseline'} ({checkout})")
    group = Bench("", bench.runs, bench.apache_runs, bench.with_apache, keys)
    define(group)
    with tempfile.TemporaryDirectory(prefix="spark-ha-bench-") as directory:
        file, log = Path(directory) / "group", Path(directory) / "stderr"
        file.write_bytes(pickle.dumps(group))
        command, environ = [sys.executable, checkout / HERE.relative_to(ROOT), "--group", file], checkouts.environment(checkout)
        with log.open("w") as stderr, subprocess.Popen(command, cwd=checkout, env=environ, stderr=stderr) as process:
            try:
                process.wait(GROUP_TIMEOUT_S)
            except subprocess.TimeoutExpired:
                print_line(f"  interrupting the measurement after {GROUP_TIMEOUT_S} s")
                process.send_signal(signal.SIGINT)
            finally:
                process.wait()  # An interrupted process still has to stop its daemons.
        if process.returncode:
            output = log.read_text(errors="replace").strip() or f"exit code {process.returncode}"
            print(output, file=sys.stderr)
            return {key: replace(group.rows.get(key, Row(key)), failed=output.splitlines()[-1][:120]) for key in keys}
        group = pickle.loads(file.read_bytes())  # noqa: S301 The directory is private.
    if checkout == ROOT:
        bench.workloads = group.workloads or bench.workloads
    return group.rows


def run_against(bench: Bench, baseline: Path) -> dict[str, comparison.Comparison]:
    """Compare each group of the selected rows with the baseline, and add the working tree's values to `bench`."""
    workloads = [*(f"workload-drivers-{one}" for one in workload_jobs.DRIVER_BURSTS), *(f"workload-{one}" for one in workload_jobs.LOADS)]
    groups, found = defaultdict(list), {}
    for key in filter(bench.selects, [*bench.rows, "archive", *workloads, *EVENTS]):
        groups["first-result" if key == "short-jobs" else next(filter(key.startswith, GROUPS), key)].append(key)
    for keys in groups.values():
        found |= comparison.compare(partial(run_group, bench, keys, ROOT), partial(run_group, bench, keys, baseline))
    for key, one in found.items():
        apache = bench.rows.get(key, Row(key))
        bench.rows[key] = replace(one.row, apache=apache.apache + one.row.apache, failed=one.row.failed or apache.failed)
    return found


def main() -> int:
    """Run the benchmark, print the table and return the exit code."""
    parser = argparse.ArgumentParser(prog="make bench", description="Apache's daemons and sparkd measured in one run.")
    parser.add_argument("--against", metavar="COMMIT", help="also measure this commit's sparkd, and fail on a regression")
    parser.add_argument("--only", default="", help="measure only rows whose key contains one of these words, e.g. kill or rate,memory")
    parser.add_argument("--runs", type=int, default=20, help="number of SIGKILL runs for sparkd (default: %(default)s)")
    parser.add_argument("--apache-runs", type=int, default=3, help="number of runs of Apache's short measurements (default: %(default)s)")
    parser.add_argument("--no-apache", action="store_true", help="do not measure Apache's daemons")
    parser.add_argument("--out", type=Path, help="also write the table to this file")
    parser.add_argument("--group", type=Path, help=argparse.SUPPRESS)  # See `run_group`.
    given = parser.parse_args()
    if given.group:
        bench = pickle.loads(given.group.read_bytes())  # noqa: S301 The directory is private.
        run_rows(bench, given.group.parent)
        given.group.write_bytes(pickle.dumps(bench))
        return 0
    bench, comparisons = Bench(given.only, given.runs, given.apache_runs, not given.no_apache), {}
    with tempfile.TemporaryDirectory(prefix="spark-ha-bench-") as directory:
        scratch = Path(directory)
        baseline = None if given.against is None else checkouts.export(ROOT, given.against, scratch / "baseline")
        rows = define(bench)
        if bench.with_apache:
            run_apache(bench, rows, scratch)
        if baseline:
            comparisons = run_against(bench, baseline)
        else:
            run_rows(bench, scratch)
    shown = {key: row for key, row in bench.rows.items() if row.apache or row.sparkd or row.failed}
    if not shown and not bench.workloads:
        sys.exit("bench: nothing was measured: --only names no row, or one that --no-apache leaves out")
    about = f"{platform.machine()}, {os.cpu_count()} cores, Python {platform.python_version()}, {time.strftime('%Y-%m-%d')}"
    about += f", load {os.getloadavg()[2]:.1f} (15 min)"
    table = f"{about}; {time.monotonic() - BEGAN:.0f} s in total\n\n{text(list(shown.values()))}\n"
    if bench.workloads:
        table += f"\n{bench.workloads}\n"
    if comparisons:
        table += f"\n{comparison.text(comparisons, given.against)}\n"
    summary, code = comparison.summary(shown, comparisons)
    print(f"\n{table}\n{summary}")
    if given.out:
        given.out.write_text(f"{table}\n{summary}\n")
    return code


if __name__ == "__main__":
    sys.exit(main())
