"""Retries and failed writes keep the right rows. Each driver takes all cores of its worker, so its executor runs on the other worker."""

import json
import os

import pytest
from helper_files import HELPERS
from local_path_jobs import submit
from spark_programs import home_of
from support.data_servers import block
from unshared_cluster import UnsharedCluster

#: The tasks mostly sleep, so a worker can offer more cores than the machine has.
CORES = 4
all_versions = pytest.mark.parametrize("cluster", ["4.3", "3.5"], indirect=True)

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
    "failed saveAsTable": ("is not true", 505),
    "saveAsTable": ("", 3),
    "saveAsTable with other columns": ("", 4),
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
#: Starts a stream without state for each checkpoint in the arguments, and prints the result.
BATCH_STREAMS = """
import sys
from pyspark.sql import SparkSession

base = sys.argv[1]
spark = SparkSession.builder.getOrCreate()
for checkpoint in sys.argv[2:]:
    if checkpoint == "default":
        spark.conf.set("spark.sql.streaming.checkpointLocation", f"{base}/checkpoints")
        checkpoint = ""
    writer = spark.readStream.schema("id LONG").csv(f"{base}/landing").writeStream.trigger(availableNow=True)
    writer = writer.foreachBatch(lambda batch, _: batch.write.parquet(f"{base}/batches", mode="append"))
    try:
        writer.start(**({"checkpointLocation": checkpoint} if checkpoint else {})).awaitTermination()
        print("started")
    except Exception as error:
        print(*str(error).splitlines()[:2])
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
#: The first attempt is killed after it has created the table. Stock Spark would append the rows again.
CREATES_OR_APPENDS = """
import os, signal, sys
from pyspark.sql import SparkSession

spark = SparkSession.builder.config("spark.sql.warehouse.dir", sys.argv[1]).getOrCreate()
if os.path.exists(f"{sys.argv[1]}/orders"):
    spark.sql(f"CREATE TABLE orders USING parquet LOCATION '{sys.argv[1]}/orders'")
rows = spark.range(1000, numPartitions=1)
if spark.catalog.tableExists("orders"):
    rows.write.saveAsTable("orders", mode="append")
else:
    rows.write.saveAsTable("orders")
if os.environ["SPARKD_ATTEMPT"] == "1":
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
spark.range(100).write.saveAsTable("replaced", mode="overwrite")
spark.sql("CREATE TABLE IF NOT EXISTS hive (id LONG) STORED AS TEXTFILE")
spark.sql("CREATE TABLE IF NOT EXISTS orders (id LONG, day STRING) USING parquet PARTITIONED BY (day)")


def replace_day(rows, day):
    exec(sys.argv[2], {"spark": spark, "functions": functions, "rows": rows, "day": day})


rows = spark.range(1000, numPartitions=2)
if os.environ["SPARKD_ATTEMPT"] == "1":
    replace_day(spark.range(7), "2027-01-01")
    never_ends = rows.where("id < 999 OR java_method('java.lang.Thread', 'sleep', id * 1000) IS NULL")
    threading.Thread(target=never_ends.write.insertInto, args=["hive", True]).start()
    threading.Thread(target=replace_day, args=[never_ends, "2027-01-02"]).start()
    while len([*base.glob("hive/.hive-staging*/*/_temporary/*/task_*"), *base.glob("orders/_temporary/*/task_*")]) < 2:
        time.sleep(0.1)
    os.kill(spark._jvm.ProcessHandle.current().pid(), signal.SIGKILL)
    os.kill(os.getpid(), signal.SIGKILL)
rows.write.insertInto("hive", overwrite=True)
replace_day(rows, "2027-01-02")
print(*(spark.table(name).count() for name in ("replaced", "hive", "orders")))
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


@pytest.mark.parametrize("cluster", ["4.3", pytest.param("3.5", marks=pytest.mark.gate)], indirect=True)
def test_a_job_that_has_created_its_table_is_not_repeated(cluster):
    options = ["--retries", "2", "--disconnect-timeout", "2m"]
    done, driver = run(cluster, CREATES_OR_APPENDS, *options, "--", cluster.shared, exit_code=137)

    assert (driver["state"], driver["attempt"], ids(cluster.shared / "orders")) == ("FAILED", 1, list(range(1000)))
    assert "it has begun to write to spark_catalog.default.orders" in done.stderr
    assert "--repeat-writes" in done.stderr


@pytest.mark.gate
@all_versions
def test_a_job_that_handles_its_own_restart_publishes_every_write(cluster):
    _, driver = run(cluster, CREATES_OR_APPENDS, "--retries", "2", "--repeat-writes", "--", cluster.shared)
    assert (driver["attempt"], ids(cluster.shared / "orders")) == (2, sorted([*range(1000)] * 2))


@pytest.mark.gate
@all_versions
def test_failed_and_killed_writes_keep_the_old_rows_and_block_no_retry(cluster, request):
    done, driver = run(cluster, (HELPERS / "failed_writes_job.py").read_text(), "--retries", "1", "--", cluster.shared)
    results = json.loads(done.stdout.splitlines()[-1])

    expected = dict(FAILED_WRITES)
    if request.node.callspec.params["cluster"] == "3.5":  # This version drops the table before any plan exists.
        expected["failed saveAsTable"] = ("is not true", 0)
    assert (driver["attempt"], driver["notices"]) == (2, [])
    for case, (cause, rows) in expected.items():
        error, count = results[case]
        assert (count, bool(error), cause in error) == (rows, bool(cause), True), f"{case}: {error[:3000]}"


@pytest.mark.gate
@all_versions
def test_tables_of_a_lasting_catalog_have_the_right_rows_after_a_retry(cluster):
    recipe = block("Overwrite a partition of a table", "python")
    done, driver = run(cluster, CATALOG, "--retries", "1", "--", cluster.shared, recipe)

    assert (driver["attempt"], done.stdout.splitlines()[-1]) == (2, "100 1000 1007")
    assert [*cluster.shared.glob("*/.hive-staging*"), *cluster.shared.glob("*/_temporary*")] == []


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
    assert "already has batches that the checkpoint" in done.stderr
    _, retried = run(cluster, STREAM, "--retries", "2", "--", base, "checkpoint", "new", exit_code=1)
    assert (retried["attempt"], "scheduled, supervised or retried" in retried["message"]) == (1, True)
    assert ids(base / "table") == list(range(100))

    _, shared = run(cluster, STREAM, "--retries", "2", "--", base, base / "checkpoint", "new")
    assert (shared["notices"], ids(base / "new")) == ([], list(range(150)))


@pytest.mark.gate
@all_versions
def test_a_stream_that_runs_again_needs_a_checkpoint_that_other_workers_find(cluster):
    base = cluster.shared
    (base / "landing").mkdir()
    (base / "landing/a.csv").write_text("".join(f"{number}\n" for number in range(100)))
    done, _ = run(cluster, BATCH_STREAMS, "--supervise", "--", base, base / "checkpoint", cluster.private / "checkpoint", "", "default")

    shared, private, temporary, unnamed = done.stdout.splitlines()
    assert (shared, ids(base / "batches")) == ("started", list(range(100)))
    assert "is on a disk that this host does not export" in private
    assert "The stream has no checkpointLocation" in temporary
    assert "The stream has no queryName" in unnamed
