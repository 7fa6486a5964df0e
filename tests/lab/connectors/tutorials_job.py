"""tutorials_job.py NAME: follow the first steps of the tutorials of Delta Lake and Iceberg, and print the results."""

import json
import sys

from delta import DeltaTable, configure_spark_with_delta_pip
from pyspark.sql import SparkSession

name = sys.argv[1]
spark = configure_spark_with_delta_pip(SparkSession.builder.config("spark.databricks.delta.snapshotPartitions", 1)).getOrCreate()
rows = spark.range(10, numPartitions=1)
rows.write.format("delta").save(f"s3://lake/data/{name}")
results = {"delta": DeltaTable.forPath(spark, f"s3://lake/data/{name}").toDF().count()}

results["exists before"] = spark.catalog.tableExists(f"lake.shop.{name}")
rows.writeTo(f"lake.shop.{name}").create()
results["exists after"] = spark.catalog.tableExists(f"lake.shop.{name}")
spark.sql(f"CREATE VIEW lake.shop.{name}_view AS SELECT * FROM lake.shop.{name} WHERE id < 5")  # noqa: S608
results["view"] = spark.table(f"lake.shop.{name}_view").count()
print(json.dumps(results))
spark.stop()
