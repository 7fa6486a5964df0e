"""partition.py DIRECTORY TIME: write 100,000 numbers for a scheduled time with an overwrite and an append of at least 20 s."""

import sys
import time
from datetime import datetime
from pathlib import Path

from pyspark.sql import SparkSession

directory = Path(sys.argv[1])
scheduled = int(datetime.fromisoformat(sys.argv[2]).timestamp())


def slowly(number):
    # The overwrite and a task of the append have committed by then, so a retry meets both a committed and a partial write.
    if number == 80_000:
        (directory / f"writing-{scheduled}").touch()
        time.sleep(20)
    return number


spark = SparkSession.builder.getOrCreate()
for first, mode in ((0, "overwrite"), (50_000, "append")):
    numbers = spark.sparkContext.range(first, first + 50_000, numSlices=4).map(lambda number: (slowly(number),))
    spark.createDataFrame(numbers, "value long").write.mode(mode).json(str(directory / f"rows/scheduled={scheduled}"))
