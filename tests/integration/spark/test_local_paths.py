"""On workers without a shared disk, uploaded files are readable everywhere, and a write delivers all rows or fails."""

import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from helper_files import HELPERS
from local_path_jobs import submit
from spark_programs import MARGIN_S, home_of
from support.polling import until
from unshared_cluster import UnsharedCluster

WRITES = ("parquet", "append", "leftover", "partitioned", "dynamic", "algorithm 2", "rdd", "rdd with a factory", "stream")


def cluster_of(directory, line, **options):
    environ = {**os.environ, "SPARK_HOME": str(home_of(line))}
    return UnsharedCluster(directory, masters=1, cores=1, recovery="none", environ=environ, **options)


def submit_to_first_worker(cluster, files, *arguments):
    """Run a project whose driver starts on worker-1. The workers with their own variables are stopped until then."""
    for name in cluster.variables:
        cluster.stop(name)
    with ThreadPoolExecutor() as pool:
        job = pool.submit(submit, cluster, files, *arguments)
        until(lambda: job.done() or cluster.client().drivers("RUNNING"), MARGIN_S)
        for name in cluster.variables:
            cluster.child(name).start()
        return job.result()


@pytest.mark.parametrize("line", ["4.3", pytest.param("3.5", marks=pytest.mark.gate)])
def test_reads_work_and_writes_deliver_all_rows_or_fail(tmp_path, line):
    files = {"main.py": (HELPERS / "local_paths_job.py").read_text(), "module.py": "NAME = 'a '", "stdout": "project file"}
    files |= {"my data/sales.csv": "city\n" + "Oslo\n" * 200, "early.txt": "early", "late.txt": "uploaded", "my data/late.txt": "added"}
    files |= {f"days/day={day}/a": str(day) for day in range(40)}
    with cluster_of(tmp_path, line, workers=2) as cluster:
        for disk in (cluster.shared, *cluster.disks.values()):
            (disk / "leftover/_temporary/0/task_1").mkdir(parents=True)
            (disk / "leftover/_temporary/0/task_1/part-of-a-crashed-write").write_text("row\n")
            os.utime(disk / "leftover/_temporary/0", (1e9, 1e9))
        done = submit(cluster, files, "--", cluster.shared, cluster.private)
        (driver,) = cluster.client().drivers()
        command = [sys.executable, "-m", "sparkd.cli", "status", "--masters", "{}:{}".format(*cluster.rest[0]), driver["id"]]
        status = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert done.stderr.count("warning: A stream's checkpoint is not shared") == status.count("checkpoint is not shared") == 1
    executor_logs = "".join(path.read_text() for path in cluster.directory.glob("worker-*/work/app-*/*/stderr"))
    assert re.findall("The checkpoint (.*) is not shared", executor_logs) == [f"file:{cluster.private}/state"]
    found = json.loads(done.stdout)
    assert [found.pop(f"{name} state") for name in ("shared", "temporary", "private", "unchecked")] == [100] * 4
    for name in WRITES:
        assert found.pop(f"shared {name}") == 100, name
        error = str(found.pop(f"private {name}"))
        error += done.stderr if "STREAM_FAILED" in error else ""  # Only the log has the cause of a stream's failure.
        assert f"{cluster.private}/{name} is not shared between this executor's host, 127.0.0.1, and the driver's host" in error
    assert "/job/out/result is not shared" in found.pop("relative")
    assert "/job/generated was not uploaded" in found.pop("not uploaded")
    assert "/job/early.txt was changed after the upload" in found.pop("changed")
    assert found == {
        "own file system": 100,
        "read": 200,
        "read by executors' listing": 40,
        "read stdout": ["project file"],
        "open": ["project file", "early", "7"],
        "udf": "a project file",
        "added file": "added",
        "unchecked": 0,
    }
    assert "uploaded files: early.txt." in done.stderr
    assert "used no executors" not in done.stderr


@pytest.mark.gate
@pytest.mark.parametrize("line", ["4.3", "3.5"])
def test_a_read_fails_if_the_driver_has_changed_the_uploaded_file(tmp_path, line):
    from pyarrow import parquet, table

    files = dict.fromkeys(("same-size.csv", "touched.csv", "deleted.csv", "current/a.csv"), "old\n" * 100)
    files |= {"main.py": (HELPERS / "changed_uploads_job.py").read_text(), "next/a.csv": "new\n" * 100}
    files |= {f"days/day={day}/a": "old\n" for day in range(40)}
    with cluster_of(tmp_path, line, workers=2) as cluster:
        for name in ("old", "new"):
            parquet.write_table(table({"value": [name] * 100}), cluster.laptop / f"{name}.parquet")
        found = json.loads(submit(cluster, files).stdout)
    errors = dict.fromkeys(("same size and time", "ignoring bad files", "rdd", "whole files"), "same-size.csv was changed")
    errors |= {"deleted": "deleted.csv was deleted", "renamed directory": "current/a.csv was changed"}
    errors |= {"parquet": "old.parquet was changed", "listing with a new file": "days/day=7 was changed"}
    for name, error in errors.items():
        assert f"/job/{error} after the upload" in str(found.pop(name)), name
    readable = ("before the change", "open", "restored", "touched", "parquet before the change", "added file")
    assert found == dict.fromkeys(readable, 100) | {"listing with a hidden file": 40}


@pytest.mark.gate
@pytest.mark.parametrize("line", ["4.3", "3.5"])
def test_a_job_that_runs_again_cannot_keep_state_in_an_unshared_checkpoint(tmp_path, line):
    with cluster_of(tmp_path, line, workers=2) as cluster:
        files = {"main.py": (HELPERS / "stream_state_job.py").read_text()}
        found = json.loads(submit(cluster, files, "--retries", "1", "--", cluster.shared, cluster.private).stdout)
    error = found.pop("private")
    assert f"{cluster.private}/private is on a disk that this host does not export" in error and "scheduled, supervised or retried" in error
    assert found == {"shared": 100, "memory": 100, "unchecked": 100}


@pytest.mark.gate
def test_executors_read_the_uploads_of_a_driver_that_cannot_report_changes(tmp_path):
    """Such a driver has no endpoint for the comparison, like a driver of release 0.7.0."""
    program = "import pyspark\nprint(pyspark.SparkContext().textFile('rows').count())"
    with cluster_of(tmp_path, "4.3", workers=2) as cluster:
        done = submit(cluster, {"main.py": program, "rows": "row\n" * 100}, "--conf", "spark.metrics.staticSources.enabled=false")
    assert done.stdout == "100\n"


@pytest.mark.gate
def test_workers_without_the_check_run_the_executors_of_a_driver_with_the_check(tmp_path):
    # A barrier stage runs its tasks at the same time, so each executor runs one.
    rows = "pyspark.SparkContext().range(100, numSlices=2).barrier().mapPartitions(iter)"
    program = f"import pyspark, sys\nrows = {rows}\nfor path in sys.argv[1:]: rows.saveAsTextFile(path + '/out')"
    unchecked = {"SPARK_WORKER_OPTS": "-Dspark.sparkd.checkLocalWrites=false"}
    variables = {"worker-2": unchecked, "worker-3": unchecked}
    with cluster_of(tmp_path, "4.3", workers=3, variables=variables) as cluster:
        waiting = ("--total-executor-cores", "2", "--conf", "spark.scheduler.minRegisteredResourcesRatio=1")
        submit_to_first_worker(cluster, {"main.py": program}, *waiting, "--", cluster.shared, cluster.private)
    disks = (cluster.shared, *cluster.disks.values())
    assert [sum(len(path.read_text().split()) for path in disk.rglob("part-*")) for disk in disks] == [100, 0, 50, 50]
