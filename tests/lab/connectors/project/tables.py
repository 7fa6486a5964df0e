"""Writes, changes and reads a table of each format, and prints the results."""

import json

from pyspark.sql import SparkSession

spark, found = SparkSession.builder.getOrCreate(), {}
rows = spark.range(0, 1000, numPartitions=1).selectExpr("id", "id % 2 AS odd")
for kind, name in {"iceberg": "lake.shop.orders", "delta": "delta.`s3a://lake/data/orders`"}.items():
    rows.writeTo(name).using(kind).partitionedBy("odd").create()
    rows.where("id = 1").writeTo(name).overwritePartitions()
    found[kind] = sorted(row.id for row in spark.table(name).collect())
print(json.dumps(found | {"extensions": spark.conf.get("spark.sql.extensions").split(",")}))
spark.stop()
