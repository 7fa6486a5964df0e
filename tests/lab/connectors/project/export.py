"""Copies a PostgreSQL table to S3. The second half of the tasks waits for a file, so that the test can inject faults during the write."""

import sys
import time
from pathlib import Path

from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

url, output, signals = sys.argv[1:]
spark = SparkSession.builder.getOrCreate()


@udf("int")
def wait(number):
    if number > 50_000 and number % 12_500 == 12_000:
        Path(signals, "waiting").touch()
        while not Path(signals, "continue").exists():
            time.sleep(0.5)
    return number


login = {"user": "spark", "password": spark.conf.get("spark.db.password")}
orders = spark.read.jdbc(url, "orders", "id", 0, 100_000, 8, properties=login)
orders.withColumn("id", wait("id")).write.partitionBy("day").parquet(output)
print(spark.sparkContext.applicationId)
spark.stop()
