"""remote_overwrites_job.py ROOT: run failing, overlapping and successful overwrites below a URL. The job needs two task slots.

The job asserts the rows after each step.
"""

import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from pyspark.sql import SparkSession

root = sys.argv[1]
spark = SparkSession.builder.config("spark.sql.warehouse.dir", f"{root}/warehouse").getOrCreate()
spark.sparkContext.setLogLevel("OFF")
HadoopPath = spark._jvm.org.apache.hadoop.fs.Path
files = HadoopPath(root).getFileSystem(spark._jsc.hadoopConfiguration())
table = f"{root}/orders"


def rows(start, end):
    return spark.range(start, end, numPartitions=1).selectExpr("id", "int(id / 10) AS day")


def failing(frame):
    return frame.where("assert_true(id % 10 < 9) IS NULL")


def write(frame, mode="overwrite"):
    frame.write.parquet(table, mode=mode, partitionBy="day")


def expect_ids(expected, path=table):
    actual = sorted(row.id for row in spark.read.parquet(path).collect())
    assert actual == list(expected), actual


def expect_entries(expected):
    """Wait until the table's directory has these entries. SeaweedFS lists a deleted prefix until its cleanup task has run."""
    deadline = time.monotonic() + 180
    while (actual := sorted(status.getPath().getName() for status in files.listStatus(HadoopPath(table)))) != expected:
        assert time.monotonic() < deadline, actual
        time.sleep(1)


def expect_error(text, action):
    try:
        action()
    except Exception as error:
        assert text in str(error), error
    else:
        raise AssertionError(f"expected an error with {text!r}")


def during_overwrite(frame, action):
    """Call `action` while the task of an overwrite runs, and raise the overwrite's error."""
    signals = Path(tempfile.mkdtemp())

    def pause(partition):
        (signals / "started").touch()
        while not (signals / "resumed").exists():
            time.sleep(0.1)
        return partition

    with ThreadPoolExecutor() as threads:
        overwrite = threads.submit(write, frame.rdd.mapPartitions(pause).toDF(frame.schema))
        try:
            while not (signals / "started").exists() and not overwrite.done():
                time.sleep(0.1)
            action()
        finally:
            (signals / "resumed").touch()
    overwrite.result()


write(rows(0, 20))
expect_error("is not true", lambda: write(failing(rows(20, 30))))
expect_ids(range(20))
write(rows(10, 30))
expect_ids(range(10, 30))
expect_entries(["_SUCCESS", "day=1", "day=2"])
write(spark.read.parquet(table).where("id < 15"))
expect_ids(range(10, 15))

during_overwrite(rows(30, 40), lambda: write(rows(40, 50), "append"))
expect_ids(range(30, 50))
expect_error("Another overwrite", lambda: during_overwrite(rows(50, 60), lambda: write(rows(60, 70))))
expect_ids(range(60, 70))

rows(0, 20).write.saveAsTable("days", partitionBy="day")
location = f"{root}/warehouse/days"
replace_day = "INSERT OVERWRITE days PARTITION (day = 1) BY NAME SELECT id FROM {rows}"
expect_error("is not true", lambda: spark.sql(replace_day, rows=failing(rows(10, 20))))
expect_ids(range(20), location)
spark.sql(replace_day, rows=rows(10, 15))
expect_ids(range(15), location)
if not spark.version.startswith(("3.", "4.0")):
    expect_error("is not true", lambda: failing(rows(0, 10)).write.saveAsTable("days", mode="overwrite", partitionBy="day"))
    assert spark.table("days").count() == 15
print("All overwrites had the right rows.")
