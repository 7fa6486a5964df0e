"""shared_directory_job.py DIRECTORY: the first attempt dies during four appends. The second repeats them, and runs further writes.

The second attempt prints the errors of the writes as JSON. The test counts the rows. The job needs five task slots.
"""

import json
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

ROWS, TASKS, TIMEOUT_S = 1000, 4, 300
directory = Path(sys.argv[1])
spark = SparkSession.builder.config("spark.sql.warehouse.dir", directory / "warehouse").getOrCreate()


def wait_until(condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.1)


def is_in_last_task(table):
    return len(list(table.glob("_temporary/*/task_*"))) == TASKS - 1


def rows(start, end, session=spark):
    return session.range(start, end, numPartitions=TASKS).selectExpr("id", "int(id % 2) AS part")


def appends(frame):
    """Return the append of each kind, by the table's directory."""
    spark.sql(f"CREATE TABLE numbers (id BIGINT, part INT) USING parquet LOCATION '{directory}/catalog'")
    return {
        "parquet": lambda: frame.write.parquet(f"{directory}/parquet", mode="append"),
        "json": lambda: frame.write.json(f"{directory}/json", mode="append"),
        "partitioned": lambda: frame.write.parquet(f"{directory}/partitioned", mode="append", partitionBy="part"),
        "catalog": lambda: frame.write.saveAsTable("numbers", mode="append"),
    }


def die_during_appends():
    """Kill the driver when all tasks but the last one of each append have committed."""
    never_ends = rows(0, ROWS).where(f"id < {ROWS - 1} OR java_method('java.lang.Thread', 'sleep', id * 1000) IS NULL")
    writes = appends(never_ends)
    threads = ThreadPoolExecutor()
    for write in writes.values():
        threads.submit(write)
    wait_until(lambda: all(is_in_last_task(directory / table) for table in writes))
    os.kill(spark._jvm.ProcessHandle.current().pid(), signal.SIGKILL)
    os.kill(os.getpid(), signal.SIGKILL)


def append_during(table, other_write):
    """Append rows, and call `other_write` before the last task ends. Return the append's error."""
    resumed = directory / f"{table}.resumed"

    @udf("boolean", useArrow=False)
    def pause_at_last_row(number):
        wait_until(lambda: number < ROWS - 1 or resumed.exists())
        return True

    path = directory / table
    with ThreadPoolExecutor() as threads:
        append = threads.submit(rows(0, ROWS).where(pause_at_last_row("id")).write.parquet, str(path), "append", "part")
        try:
            wait_until(lambda: is_in_last_task(path))
            other_write(str(path))
        finally:
            resumed.touch()
    return str(append.exception() or "")


def overwrite(mode):
    path = f"{directory}/{mode}"
    rows(0, 10).write.parquet(path, partitionBy="part")
    rows(10, 20).where("part = 0").write.option("partitionOverwriteMode", mode).parquet(path, "overwrite", "part")


if os.environ["SPARKD_ATTEMPT"] == "1":
    die_during_appends()
for repeated in appends(rows(0, ROWS)).values():
    repeated()
overwrite("static")
overwrite("dynamic")
rows(0, 10).write.parquet(f"{directory}/abandoned", mode="append")
stock_session = spark.newSession()
stock_session.conf.set("spark.ha.separateStaging", "false")
errors = {
    "overlapping": append_during("overlapping", lambda path: rows(ROWS, 2 * ROWS).write.parquet(path, "append", "part")),
    "deleted": append_during("deleted", lambda path: rows(ROWS, 2 * ROWS, stock_session).write.parquet(path, "append", "part")),
}
print(json.dumps(errors))
