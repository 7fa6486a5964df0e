"""killed_append_job.py TABLE: append the ids from 0 to 999. The first run in a directory kills its driver in the last of four tasks."""

import os
import signal
import sys
from pathlib import Path

from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

ROWS = 1000
spark = SparkSession.builder.getOrCreate()
driver_pid = spark._jvm.ProcessHandle.current().pid()
killed = Path("killed").resolve()


@udf("long", useArrow=False)
def die_once_at_last_row(number):
    if number == ROWS - 1 and not killed.exists():
        killed.touch()
        os.kill(driver_pid, signal.SIGKILL)
    return number


spark.range(0, ROWS, numPartitions=4).select(die_once_at_last_row("id").alias("id")).write.parquet(sys.argv[1], mode="append")
