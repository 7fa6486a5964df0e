"""connect_writer.py DIRECTORY STOP_FILE: append 10 consecutive numbers at a time in one Connect session, until STOP_FILE exists."""

import sys
import time
from pathlib import Path

from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
spark.range(10, numPartitions=1).createTempView("digits")  # A new session would lack this view.
written = 0
while not Path(sys.argv[2]).exists():
    spark.table("digits").selectExpr(f"id + {written} AS id").write.mode("append").json(sys.argv[1])
    written += 10
    time.sleep(10)
print(written)
