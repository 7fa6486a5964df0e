"""append.py DIRECTORY FORMAT before|after: append 1,000 numbers. The first attempt pauses before or after that, and fails on request."""

import os
import sys
import time
from pathlib import Path

from pyspark.sql import SparkSession

directory = Path(sys.argv[1])
file_format, pause_moment = sys.argv[2:]


def pause(moment):
    if moment == pause_moment and os.environ["SPARKD_ATTEMPT"] == "1":
        (directory / "paused").touch()
        while not (directory / "fail").exists():
            time.sleep(0.5)
        sys.exit("The test has requested a failure.")


spark = SparkSession.builder.config("spark.databricks.delta.snapshotPartitions", 1).getOrCreate()
rows = spark.range(1000, numPartitions=2).toDF("value")
pause("before")
rows.write.save(str(directory / "rows"), file_format, "append")
pause("after")
