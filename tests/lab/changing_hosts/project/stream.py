"""stream.py DIRECTORY: write consecutive numbers that have passed through a Python UDF."""

import sys

from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

spark = SparkSession.builder.getOrCreate()
source = spark.readStream.format("rate").options(rowsPerSecond=10, numPartitions=1).load()
rows = source.select(udf(lambda value: value, "long")("value").alias("id"))
writer = rows.writeStream.format("json").trigger(processingTime="10 seconds").option("checkpointLocation", f"{sys.argv[1]}-checkpoint")
writer.start(sys.argv[1]).awaitTermination()
