"""load.py DIRECTORY [stall]: write 100,000 numbers. With `stall`, the first attempt stops in the middle of its write."""

import os
import sys
import time
from pathlib import Path

from pyspark.sql import SparkSession

directory = Path(sys.argv[1])
stalls = sys.argv[2:] == ["stall"] and os.environ["SPARKD_ATTEMPT"] == "1"


def checked(number):
    if stalls and number == 60_000:
        (directory / "stalled").touch()
        time.sleep(3600)
    return number


spark = SparkSession.builder.getOrCreate()
(directory / "session").touch()
numbers = spark.sparkContext.range(100_000, numSlices=4).map(lambda number: (checked(number),))
spark.createDataFrame(numbers, "value long").write.mode("overwrite").json(str(directory / "rows"))
