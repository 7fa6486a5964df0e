"""local_tables_job.py DIRECTORY...: write the ids 0 to 99 to three tables in each directory, and print each table's error or ""."""

import json
import sys

from pyspark.sql import SparkSession

spark = SparkSession.builder.config("spark.databricks.delta.snapshotPartitions", 1).getOrCreate()
rows = spark.range(100, numPartitions=2).selectExpr("id", "id % 2 AS odd")
source = f"s3a://lake/data/{spark.sparkContext.applicationId}"
rows.write.parquet(source)


def write_delta(path, _name):
    rows.write.format("delta").partitionBy("odd").save(path)


def write_iceberg(path, name):
    rows.writeTo(name).tableProperty("location", path).create()


def stream_to_iceberg(path, name):
    spark.sql(f"CREATE TABLE {name} (id BIGINT, odd BIGINT) USING iceberg LOCATION '{path}'")
    writer = spark.readStream.schema(rows.schema).parquet(source).writeStream.trigger(availableNow=True)
    writer.toTable(name, checkpointLocation=f"{source}-{name}").awaitTermination()


errors = {}
for directory in sys.argv[1:]:
    for kind, write in {"delta": write_delta, "iceberg": write_iceberg, "stream": stream_to_iceberg}.items():
        path = f"{directory}/{kind}"
        try:
            write(path, f"lake.local.t{spark.sparkContext.startTime}_{len(errors)}")
            errors[path] = ""
        except Exception as error:
            errors[path] = str(error)
print(json.dumps(errors))
spark.stop()
