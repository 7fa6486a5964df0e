"""appends_job.py TABLE SIGNALS WRITE...: run the writes `long` and `short`.

The short write commits during the third of the long write's four tasks.
TABLE is a path, or the name of an Iceberg table. Together, the writes append the ids from 0 to 400,999.
"""

import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

LONG_ROWS, SHORT_ROWS, TIMEOUT_S = 400_000, 1000, 300
table, signals, *writes = sys.argv[1:]
spark = SparkSession.builder.getOrCreate()


def wait_for(name):
    deadline = time.monotonic() + TIMEOUT_S
    while not Path(signals, name).exists():
        assert time.monotonic() < deadline, f"the other write did not create {name}"
        time.sleep(0.1)


@udf("long", useArrow=False)
def pause_in_third_task(number):
    if number == LONG_ROWS * 3 // 4 - 1:  # The task has opened its file before this last row.
        Path(signals, "paused").touch()
        wait_for("committed")
    return number


def append(rows):
    if "/" in table:
        rows.write.mode("append").parquet(table)
    else:
        rows.writeTo(table).append()


def write(name):
    if name == "long":
        if "/" not in table:
            spark.sql(f"CREATE TABLE {table} (id BIGINT) USING iceberg")
        append(spark.range(0, LONG_ROWS, numPartitions=4).select(pause_in_third_task("id").alias("id")))
        return
    wait_for("paused")
    try:
        append(spark.range(LONG_ROWS, LONG_ROWS + SHORT_ROWS, numPartitions=1))
    finally:
        Path(signals, "committed").touch()


with ThreadPoolExecutor() as threads:
    list(threads.map(write, writes))
spark.stop()
