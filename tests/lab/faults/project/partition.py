"""partition.py DIRECTORY TIME: add 100,000 numbers for a scheduled time with two plain appends. The second takes at least 20 s."""

import sys
import time
from datetime import datetime
from pathlib import Path

from pyspark.sql import SparkSession

directory = Path(sys.argv[1])
scheduled = int(datetime.fromisoformat(sys.argv[2]).timestamp())


def slowly(number):
    # The first append and a task of the second have committed by then, so a retry meets both a committed and a partial write.
    if number == 80_000:
        (directory / f"writing-{scheduled}").touch()
        time.sleep(20)
    return number


spark = SparkSession.builder.getOrCreate()
for first in (0, 50_000):
    numbers = spark.sparkContext.range(first, first + 50_000, numSlices=4).map(lambda number: (slowly(number), scheduled))
    rows = spark.createDataFrame(numbers, "value long, scheduled long")
    rows.write.mode("append").partitionBy("scheduled").json(str(directory / "rows"))
