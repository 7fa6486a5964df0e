"""Retries and failed writes keep the right rows. Each driver takes all cores of its worker, so its executor runs on the other worker."""

import json
import os
import subprocess

import pytest
from data_servers import block
from helper_files import HELPERS
from local_path_jobs import submit
from spark_programs import home_of
from unshared_cluster import UnsharedCluster

#: The tasks mostly sleep, so a worker can offer more cores than the machine has.
CORES = 4
all_versions = pytest.mark.parametrize("cluster", ["4.3", "3.5"], indirect=True)

APPENDED_ROWS = {
    "same_rows": 1000,
    "crash_in_commit": 1000,
    "missing_rows_after_crash_in_commit": 1000,
    "with_timestamp": 1000,
    "start_log": 2,
    "only_missing_rows": 1000,
    "anti_join": 1000,
    "two_appends": 1000,
    "other_order": 300,
    "equal_loop": 300,
    "equal_input_files": 200,
    "equal_input_partitions": 200,
    "downloaded_input": 100,
    "uploaded_input": 100,
    "intermediate_result": 100,
    "reused_result": 100,
    "chain_of_tables": 100,
    "equal_files_through_one_directory": 200,
    "overwrite_and_append": 200,
    "static_overwrites": 200,
    "deleted_files": 100,
    "foreach_batch": 200,
    "opt_out": 200,
    "csv": 100,
    "json": 100,
    "orc": 100,
    "own_location": 200,
    "new pretty json": 200,
    "new json with a map": 200,
    "new csv with weekdays": 200,
}
XML_ROWS = {"new xml": 200, "xml": 100}
#: A part of each case's error, and the table's rows afterwards.
FAILED_WRITES = {
    "retried default": ("", 1000),
    "retried ignore": ("", 1000),
    "retried warehouse/killed": ("", 1000),
    "committed output": ("PATH_ALREADY_EXISTS", 1000),
    "committed output with ignore": ("", 1000),
    "after aborted": ("", 1000),
    "foreign remains": ("foreign has no committed rows", 0),
    "failed overwrite": ("is not true", 1000),
    "overwrite": ("", 50),
    "own target": ("", 5),
    "own target after a crash": ("_temporary-committing-1234", 5),
    "overwrite after a crash": ("", 1000),
    "opt-out": ("is not true", 0),
    "failed partition": ("is not true", 1000),
    "partition": ("", 505),
    "failed insertInto": ("is not true", 505),
    "append during overwrite": ("", 1005),
    "two overwrites": ("Another overwrite", 5),
}

STREAM = """
import sys
from pyspark.sql import SparkSession

base, checkpoint, table = sys.argv[1:]
spark = SparkSession.builder.getOrCreate()
source = spark.readStream.schema("id LONG").csv(f"{base}/landing").writeStream.trigger(availableNow=True)
source.start(format="memory", queryName="exempt", checkpointLocation="memory").awaitTermination()
source.start(f"{base}/{table}", "parquet", checkpointLocation=checkpoint).awaitTermination()
"""
KILLED_IN_LAST_TASK = """
import os, signal, sys, threading, time
from pathlib import Path
from pyspark.sql import SparkSession

table = Path(sys.argv[1])
spark = SparkSession.builder.getOrCreate()
rows = spark.range(1000, numPartitions=4)
if os.environ["SPARKD_ATTEMPT"] == "1":
    never_ends = rows.where("id < 999 OR java_method('java.lang.Thread', 'sleep', id * 1000) IS NULL")
    threading.Thread(target=never_ends.write.parquet, args=[str(table), "append"]).start()
    while len(list(table.glob("_temporary/*/task_*"))) < 3:
        time.sleep(0.1)
    os.kill(spark._jvm.ProcessHandle.current().pid(), signal.SIGKILL)
    os.kill(os.getpid(), signal.SIGKILL)
rows.write.parquet(str(table), "append")
"""
#: The arguments are the table, and the number of rows for each attempt.
KILLED_AFTER_APPEND = """
import os, signal, sys
from pyspark.sql import SparkSession

attempt = int(os.environ["SPARKD_ATTEMPT"])
SparkSession.builder.getOrCreate().range(int(sys.argv[1 + attempt])).write.parquet(sys.argv[1], "append")
if attempt == 1:
    os.kill(os.getpid(), signal.SIGKILL)
"""
#: A Derby database on the shared directory is the lasting catalog.
CATALOG = """
import os, signal, sys, threading, time
from pathlib import Path
from pyspark.sql import SparkSession, functions

base = Path(sys.argv[1])
builder = SparkSession.builder.enableHiveSupport().config("spark.sql.warehouse.dir", base)
spark = builder.config("spark.hadoop.javax.jdo.option.ConnectionURL", f"jdbc:derby:{base}/catalog;create=true").getOrCreate()
spark.range(100).write.saveAsTable("created", mode="append")
spark.sql("CREATE TABLE IF NOT EXISTS hive (id LONG) STORED AS TEXTFILE")
spark.sql("CREATE TABLE IF NOT EXISTS orders (id LONG, day STRING) USING parquet PARTITIONED BY (day)")


def replace_day(rows, day):
    exec(sys.argv[2], {"spark": spark, "functions": functions, "rows": rows, "day": day})


rows = spark.range(1000, numPartitions=2)
if os.environ["SPARKD_ATTEMPT"] == "1":
    replace_day(spark.range(7), "2027-01-01")
    never_ends = rows.where("id < 999 OR java_method('java.lang.Thread', 'sleep', id * 1000) IS NULL")
    threading.Thread(target=never_ends.write.insertInto, args=["hive"]).start()
    threading.Thread(target=replace_day, args=[never_ends, "2027-01-02"]).start()
    while len([*base.glob("hive/.hive-staging*/*/_temporary/*/task_*"), *base.glob("orders/.spark-staging-*/_temporary/*/task_*")]) < 2:
        time.sleep(0.1)
    os.kill(spark._jvm.ProcessHandle.current().pid(), signal.SIGKILL)
    os.kill(os.getpid(), signal.SIGKILL)
rows.write.insertInto("hive")
replace_day(rows, "2027-01-02")
print(*(spark.table(name).count() for name in ("created", "hive", "orders")))
"""


@pytest.fixture
def cluster(request, tmp_path):
    environ = {**os.environ, "SPARK_HOME": str(home_of(request.param))}
    with UnsharedCluster(tmp_path, masters=1, workers=2, cores=CORES, recovery="none", environ=environ) as running:
        yield running


def run(cluster, program, *arguments, exit_code=0):
    """Run a job, and return the command's result and the driver's status."""
    files = {"main.py": program, "ids.csv": "".join(f"{number}\n" for number in range(100))}
    known = {driver["id"] for driver in cluster.client().drivers()}
    done = submit(cluster, files, "--cores", str(CORES), *arguments, exit_code=exit_code)
    (driver_id,) = {driver["id"] for driver in cluster.client().drivers()} - known
    return done, {"notices": [], **cluster.client().driver(driver_id)}


def ids(table):
    """Read a table as pandas does."""
    from pyarrow.dataset import dataset

    return sorted(dataset(table).to_table(columns=["id"])["id"].to_pylist())


@pytest.mark.parametrize("cluster", ["4.3"], indirect=True)
def test_a_retry_skips_a_committed_append_and_the_status_names_it(cluster):
    table = cluster.shared / "table"
    done, driver = run(cluster, KILLED_AFTER_APPEND, "--retries", "2", "--", table, "1000", "1000")

    assert (driver["state"], driver["attempt"], ids(table)) == ("FINISHED", 2, list(range(1000)))
    (notice,) = driver["notices"]
    assert f"Skipped an append of 1000 rows to {table}" in notice
    assert "spark.ha.skipRepeatedAppends=false" in notice
    assert notice in done.stderr
    assert all(file.parent == table for file in table.rglob("*.parquet")), "a recursive pattern selects no skipped file"

    (skipped,) = table.glob("_skipped-*")
    recovery = block("Repeated appends", "sh", {"_skipped-NUMBER-N": skipped.name}, "reference/writes.md")
    subprocess.run(["sh", "-c", recovery], cwd=table, check=True)
    assert ids(table) == sorted([*range(1000)] * 2)


@pytest.mark.gate
@all_versions
def test_ordinary_programs_have_the_right_rows_after_a_retry(cluster, request):
    done, driver = run(cluster, (HELPERS / "retried_appends_job.py").read_text(), "--retries", "1", "--", cluster.shared)

    has_xml = request.node.callspec.params["cluster"] != "3.5"
    assert (driver["attempt"], json.loads(done.stdout.splitlines()[-1])) == (2, APPENDED_ROWS | (XML_ROWS if has_xml else {}))
    # These warnings must not be displaced by the many skipped appends.
    status = "\n".join(driver["notices"])
    assert "deleted_files may repeat rows, because files that attempt 1 appended there no longer exist" in status
    assert "own_location.table with its own LOCATION" in status
    assert "pretty may repeat rows, because its format or its columns cannot be compared" in status


@pytest.mark.gate
@all_versions
def test_an_append_that_overlaps_an_earlier_attempt_fails_without_further_retries(cluster):
    table = cluster.shared / "table"
    _, driver = run(cluster, KILLED_AFTER_APPEND, "--retries", "3", "--", table, "100", "150", exit_code=1)

    assert (driver["state"], driver["attempt"], ids(table)) == ("FAILED", 2, list(range(100)))
    assert f"An append to {table} was not published" in driver["message"]


@pytest.mark.gate
@all_versions
def test_failed_and_killed_writes_keep_the_old_rows_and_block_no_retry(cluster):
    done, driver = run(cluster, (HELPERS / "failed_writes_job.py").read_text(), "--retries", "1", "--", cluster.shared)
    results = json.loads(done.stdout.splitlines()[-1])

    (notice,) = driver["notices"]
    assert f"Attempt 2 overwrites {cluster.shared}/orders/day=2027-01-02 with a query that reads that directory" in notice
    for case, (cause, rows) in FAILED_WRITES.items():
        error, count = results[case]
        assert (count, bool(error), cause in error) == (rows, bool(cause), True), f"{case}: {error[:3000]}"


@pytest.mark.gate
@all_versions
def test_tables_of_a_lasting_catalog_have_the_right_rows_after_a_retry(cluster):
    recipe = block("Overwrite a partition of a table", "python")
    done, driver = run(cluster, CATALOG, "--retries", "1", "--", cluster.shared, recipe)

    assert (driver["attempt"], done.stdout.splitlines()[-1]) == (2, "100 1000 1007")
    assert [*cluster.shared.glob("*/.hive-staging*"), *cluster.shared.glob("*/.spark-staging-*")] == []
    unchecked, skipped = driver["notices"]
    assert f"Skipped an append of 100 rows to {cluster.shared}/created" in skipped
    assert "Attempt 2 appends to the Hive table spark_catalog.default.hive" in unchecked


@pytest.mark.gate
@all_versions
def test_a_job_without_checksum_files_repeats_no_rows(cluster):
    table = cluster.shared / "table"
    setting = "spark.hadoop.fs.file.impl=org.apache.hadoop.fs.RawLocalFileSystem"
    _, driver = run(cluster, KILLED_IN_LAST_TASK, "--retries", "1", "--conf", setting, "--", table)

    assert (driver["attempt"], driver["notices"], ids(table)) == (2, [], list(range(1000)))
    assert list(table.glob(".*.crc")) == []


@pytest.mark.gate
@all_versions
def test_a_stream_never_loses_rows_through_a_relative_checkpoint(cluster):
    base = cluster.shared
    (base / "landing").mkdir()
    (base / "landing/a.csv").write_text("".join(f"{number}\n" for number in range(100)))
    _, first = run(cluster, STREAM, "--", base, "checkpoint", "table")
    (notice,) = first["notices"]
    assert "/checkpoint is in the driver's directory" in notice

    (base / "landing/b.csv").write_text("".join(f"{number}\n" for number in range(100, 150)))
    done, _ = run(cluster, STREAM, "--", base, "checkpoint", "table", exit_code=1)
    assert "already has batches that this checkpoint lacks" in done.stderr
    _, retried = run(cluster, STREAM, "--retries", "2", "--", base, "checkpoint", "new", exit_code=1)
    assert (retried["attempt"], "scheduled, supervised or retried" in retried["message"]) == (1, True)
    assert ids(base / "table") == list(range(100))

    _, shared = run(cluster, STREAM, "--retries", "2", "--", base, base / "checkpoint", "new")
    assert (shared["notices"], ids(base / "new")) == ([], list(range(150)))
