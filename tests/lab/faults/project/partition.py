"""partition.py DIRECTORY TIME: overwrite the partition of a scheduled time with 100,000 numbers. The write takes at least 20 s."""

import sys
import time
from datetime import datetime
from pathlib import Path

from pyspark.sql import SparkSession

directory = Path(sys.argv[1])
partition = f"scheduled={int(datetime.fromisoformat(sys.argv[2]).timestamp())}"


def slowly(number):
    # The first task has committed its file by then, so a fault leaves a partial write behind.
    if number == 60_000:
        (directory / f"writing-{partition}").touch()
        time.sleep(20)
    return number


spark = SparkSession.builder.getOrCreate()
numbers = spark.sparkContext.range(100_000, numSlices=4).map(lambda number: (slowly(number),))
spark.createDataFrame(numbers, "value long").write.mode("overwrite").json(str(directory / "rows" / partition))
