"""batch.py DIRECTORY: write 1,000 numbers, each with the Python version that ran its UDF."""

import sys

import xxhash
from pyspark.sql import SparkSession
from pyspark.sql.functions import udf


def python_version(number):
    assert xxhash.xxh32_hexdigest(bytes(number))
    return "{}.{}".format(*sys.version_info)


spark = SparkSession.builder.getOrCreate()
spark.range(1000, numPartitions=2).withColumn("python", udf(python_version)("id")).write.json(sys.argv[1])
