"""failed_writes_job.py DIRECTORY: the first attempt is killed during three writes. The second repeats them, and runs failing writes.

The second attempt prints each case's error and row count as JSON. The job needs four task slots.
"""

import json
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

TIMEOUT_S = 300
directory = Path(sys.argv[1])
builder = SparkSession.builder.config("spark.sql.warehouse.dir", directory / "warehouse")
# The program's own list must not displace sparkd's extension. Spark only warns about a missing class.
spark = builder.config("spark.sql.extensions", "org.example.Missing").getOrCreate()
rows = spark.range(1000, numPartitions=2)
failing = rows.where("assert_true(id < 999) IS NULL")
results = {}

KILLED_WRITES = {
    "default": lambda frame: frame.write.parquet(f"{directory}/default"),
    "ignore": lambda frame: frame.write.parquet(f"{directory}/ignore", mode="ignore"),
    "warehouse/killed": lambda frame: frame.write.saveAsTable("killed", mode="overwrite"),
}


def wait_until(condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.1)


def paused_until(signal_file):
    """Return rows whose last task waits for a file."""

    @udf("boolean", useArrow=False)
    def pause(number):
        wait_until(lambda: number < 999 or signal_file.exists())
        return True

    return rows.where(pause("id"))


def wait_for_first_task(table):
    wait_until(lambda: list((directory / table).glob("_temporary/*/task_*")))


def record(case, table, write):
    try:
        write()
        error = ""
    except Exception as exception:
        error = str(exception)
    path = directory / table
    results[case] = [error, spark.read.schema("id LONG").parquet(str(path)).count() if path.exists() else 0]


def overwrite(table, frame):
    frame.write.parquet(f"{directory}/{table}", mode="overwrite")


def during(table, first_write, second_write):
    """Call `second_write` while the write of `first_write` runs, and raise the first write's error."""
    resumed = directory / f"{table}.resumed"
    with ThreadPoolExecutor() as threads:
        first = threads.submit(first_write, paused_until(resumed))
        try:
            wait_for_first_task(table)
            second_write()
        finally:
            resumed.touch()
    first.result()


if os.environ["SPARKD_ATTEMPT"] == "1":
    threads = ThreadPoolExecutor()
    for write in KILLED_WRITES.values():
        threads.submit(write, paused_until(directory / "never"))
    for table in KILLED_WRITES:
        wait_for_first_task(table)
    os.kill(spark._jvm.ProcessHandle.current().pid(), signal.SIGKILL)
    os.kill(os.getpid(), signal.SIGKILL)

for table, write in KILLED_WRITES.items():
    record(f"retried {table}", table, lambda write=write: write(rows))
record("committed output", "default", lambda: KILLED_WRITES["default"](rows.limit(5)))
record("committed output with ignore", "ignore", lambda: KILLED_WRITES["ignore"](rows.limit(5)))

record("aborted", "aborted", lambda: failing.write.parquet(f"{directory}/aborted", mode="ignore"))
record("after aborted", "aborted", lambda: rows.write.parquet(f"{directory}/aborted", mode="ignore"))
(directory / "foreign/_temporary/0/task_0").mkdir(parents=True)
(directory / "foreign/_temporary/0/task_0/part-0").touch()
record("foreign remains", "foreign", lambda: rows.write.parquet(f"{directory}/foreign", mode="ignore"))

DAY = "orders/day=2027-01-02"
overwrite(DAY, rows)
record("failed overwrite", DAY, lambda: overwrite(DAY, failing))
record("overwrite", DAY, lambda: overwrite(DAY, rows.where("id < 50")))
record("own target", DAY, lambda: overwrite(DAY, spark.read.parquet(f"{directory}/{DAY}").where("id < 5")))
(directory / DAY / "_temporary-committing-1234").mkdir()
record("own target after a crash", DAY, lambda: overwrite(DAY, spark.read.parquet(f"{directory}/{DAY}").limit(1)))
record("overwrite after a crash", DAY, lambda: overwrite(DAY, rows))
undeferred = failing.write.option("spark.ha.deferOverwrite", "false")
record("opt-out", DAY, lambda: undeferred.parquet(f"{directory}/{DAY}", mode="overwrite"))

rows.selectExpr("id", "int(id % 2) AS day").write.saveAsTable("days", partitionBy="day")
failing.createTempView("failing")
record("failed partition", "warehouse/days", lambda: spark.sql("INSERT OVERWRITE days PARTITION (day=1) SELECT id FROM failing"))
record("partition", "warehouse/days", lambda: spark.sql("INSERT OVERWRITE days PARTITION (day=1) SELECT id FROM range(5)"))
record("failed insertInto", "warehouse/days", lambda: failing.selectExpr("id", "7").write.insertInto("days", overwrite=True))
spark.conf.set("spark.sql.sources.partitionOverwriteMode", "dynamic")
for case, frame in (("failed saveAsTable", failing), ("saveAsTable", rows.limit(3))):
    writer = frame.selectExpr("7 AS day", "id").write.partitionBy("day").mode("overwrite")
    record(case, "warehouse/days", partial(writer.saveAsTable, "days"))
record("saveAsTable with other columns", "warehouse/days", lambda: rows.limit(4).write.saveAsTable("days", mode="overwrite"))
spark.conf.unset("spark.sql.sources.partitionOverwriteMode")

overwrite("appended", rows.limit(7))
five = spark.range(5, numPartitions=1)
append_five = partial(five.write.parquet, f"{directory}/appended", mode="append")
record("append during overwrite", "appended", lambda: during("appended", partial(overwrite, "appended"), append_five))
record("two overwrites", "twice", lambda: during("twice", partial(overwrite, "twice"), partial(overwrite, "twice", five)))
print(json.dumps(results))
