"""Runs the SQL statement in the first argument, and writes its result to the URL in the second."""

import sys

from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
spark.sql(sys.argv[1]).write.parquet(sys.argv[2])
spark.stop()
