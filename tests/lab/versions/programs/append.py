"""append.py TABLE: append the ids from 0 to 99 as JSON."""

import sys

from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
spark.range(100, numPartitions=1).write.json(sys.argv[1], mode="append")
spark.stop()
