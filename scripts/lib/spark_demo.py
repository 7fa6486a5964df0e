"""`make demo SPARK=1`: run Spark's word count on a loopback cluster, kill the leader while tasks run, and check the counts."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from sparkd.client.rest import ClientError
from sparkd.commands.common import Failure
from sparkd.commands.demo import StepPrinter
from sparkd.localcluster.zookeeper import MissingDependency
from sparkd.up import LocalCluster, UpError

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "collections"))

from ansible_collections.spark_ha.standalone.plugins.plugin_utils import wordcount  # noqa: E402

EXAMPLE = ROOT / "examples/wordcount"
TEXT = EXAMPLE / "declaration_of_independence.txt"
#: The timeout of each step. It allows for JVMs on a busy machine with two cores.
STEP_TIMEOUT_S = 300.0
PROGRESS_INTERVAL_S = 15.0
SPARK_PROPERTIES = {
    "spark.driver.host": "127.0.0.1",
    "spark.driver.memory": "512m",
    "spark.executor.cores": "1",
    "spark.executor.memory": "512m",
    "spark.executorEnv.SPARK_LOCAL_IP": "127.0.0.1",
    "spark.cores.max": "2",
    "spark.pyspark.python": sys.executable,
    "spark.ui.enabled": "false",
}


def find_or_download_spark(report: StepPrinter) -> Path:
    """Return the Spark installation, after downloading it if necessary. Raises Failure."""
    report("preparing Spark; without SPARK_HOME, the first run downloads it into the cache")
    command = [sys.executable, str(ROOT / "scripts/spark-homes"), "--path"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        while True:
            try:
                output, errors = process.communicate(timeout=PROGRESS_INTERVAL_S)
                break
            except subprocess.TimeoutExpired:
                report("still downloading and unpacking Spark")
    if process.returncode != 0:
        raise Failure(errors.strip())
    return Path(output.strip()).absolute()


class WordCount:
    """The word count, which runs as a driver of the cluster. Its marker files and its result are in the cluster's directory."""

    def __init__(self, cluster: LocalCluster, spark_home: Path, report: StepPrinter) -> None:
        self._cluster = cluster
        self._report = report
        self.started = cluster.directory / "tasks-started"
        self.resume = cluster.directory / "resume-tasks"
        self.output = cluster.directory / "counts.json"
        self.driver_id = cluster.submit(*self._spark_submit_command(spark_home), name="wordcount", memory_mb=768)

    def _spark_submit_command(self, spark_home: Path) -> list[str]:
        command = ["env", "SPARK_LOCAL_IP=127.0.0.1", f"SPARK_LOCAL_DIRS={self._cluster.directory / 'scratch'}"]
        command += [str(spark_home / "bin/spark-submit"), "--master", self._cluster.master_url]
        for name, value in SPARK_PROPERTIES.items():
            command += ["--conf", f"{name}={value}"]
        command += ["--py-files", (EXAMPLE / "wordcount.py").as_uri(), (ROOT / "scripts/lib/spark_demo_job.py").as_uri(), str(TEXT)]
        return [*command, "--started", str(self.started), "--resume", str(self.resume), "--output", str(self.output)]

    def query_driver_state(self) -> str:
        """Return the driver's state."""
        return str(self._cluster.client().driver(self.driver_id)["state"])

    def is_finished(self) -> bool:
        """Return whether the driver has finished successfully."""
        return self.query_driver_state() == "FINISHED"

    def wait_for(self, event: str, condition: Callable[[], object]) -> None:
        """Wait until `condition` holds, and print the progress. Raises Failure on timeout, or if the driver fails."""
        deadline = time.monotonic() + STEP_TIMEOUT_S
        next_progress = time.monotonic() + PROGRESS_INTERVAL_S
        while not condition():
            state = self.query_driver_state()
            if state in ("FAILED", "ERROR", "KILLED"):
                raise Failure(f"the word count is {state}; the end of its log follows\n{self._log_tail()}")
            if time.monotonic() > deadline:
                raise Failure(f"timed out after {STEP_TIMEOUT_S:.0f} s while waiting for {event}")
            if time.monotonic() > next_progress:
                self._report(f"still waiting for {event}")
                next_progress += PROGRESS_INTERVAL_S
            time.sleep(0.2)

    def _log_tail(self) -> str:
        lines: list[str] = []
        for log in self._cluster.directory.glob(f"worker-*/work/{self.driver_id}/**/std*"):
            lines += log.read_text(errors="replace").splitlines()[-10:]
        return "\n".join(lines)


def running_applications(cluster: LocalCluster) -> list[str]:
    """Return the ids of the applications that the leader lists as RUNNING."""
    return [row["id"] for row in cluster.client().applications() if row["state"] == "RUNNING"]


def check_counts(counts: dict[str, int]) -> str:
    """Compare Spark's counts with a count made without Spark, and return a summary. Raises Failure if they differ."""
    expected = wordcount.count_words(TEXT.read_text(encoding="utf-8"))
    differences = wordcount.describe_count_differences(expected, counts)
    if differences:
        raise Failure(f"the counts are wrong: {'; '.join(differences)}")
    most_frequent = ", ".join(f"{word} {count}" for word, count in wordcount.most_frequent_words(counts, 5))
    return f"the counts of all {len(counts)} distinct words are correct; the most frequent are: {most_frequent}"


def run_word_count_through_failover(cluster: LocalCluster, spark_home: Path, report: StepPrinter) -> None:
    """Run the word count through a failover. Raises Failure, UpError, ClientError or MissingDependency."""
    report(f"starting {cluster.shape.zookeeper} ZooKeeper servers, 2 masters, 2 workers on 127.0.0.1")
    cluster.start()
    first_leader = cluster.leader()
    report(f"up: {first_leader} is the leader, {', '.join(cluster.standbys())} is standby")

    job = WordCount(cluster, spark_home, report)
    report(f"submitted the word count of {TEXT.name} as {job.driver_id}; waiting for its executors")
    job.wait_for("the first task", job.started.exists)
    (application,) = running_applications(cluster)
    report(f"{application} is running tasks, which pause until the failover is complete")

    report(f"killing the leader {first_leader} (kill -9 {cluster.child(first_leader).pid})")
    cluster.kill(first_leader)
    new_leader = cluster.wait_alive()
    job.wait_for("the application to reconnect", lambda: application in running_applications(cluster))
    report(f"{new_leader} is the new leader, and {application} is still RUNNING")

    job.resume.touch()
    job.wait_for("the word count to finish", job.is_finished)
    report(check_counts(json.loads(job.output.read_text(encoding="utf-8"))))


def run_demo(report: StepPrinter) -> None:
    """Run the demo in a temporary directory, which is kept if the demo fails. Raises Failure."""
    spark_home = find_or_download_spark(report)
    directory = Path(tempfile.mkdtemp(prefix="sparkd-demo-"))
    environ = {**os.environ, "SPARK_HOME": str(spark_home)}
    cluster = LocalCluster(directory, environ=environ, recovery="zookeeper", masters=2, workers=2, cores=2, memory_mb=2048)
    keep_logs = False
    try:
        run_word_count_through_failover(cluster, spark_home, report)
        cluster.stop()
    except (Failure, UpError, ClientError, MissingDependency) as error:
        keep_logs = True
        raise Failure(f"{error}\nthe logs are in {directory}") from None
    finally:
        cluster.end_now()
        if not keep_logs:
            shutil.rmtree(directory, ignore_errors=True)


def main() -> None:
    """Run the demo, and report a failure without a traceback."""
    argparse.ArgumentParser(prog="scripts/demo --spark", description=__doc__).parse_args()
    report = StepPrinter()
    try:
        run_demo(report)
    except Failure as error:
        sys.exit(f"demo: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
    report("done: all processes have stopped")
    print('Next: deploy a cluster on Linux hosts, as "Deploy on your own hosts" in README.md describes.')


if __name__ == "__main__":
    main()
