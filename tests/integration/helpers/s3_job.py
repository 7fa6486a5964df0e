"""Writes to S3 and to the local directory in the first argument, and prints the errors of the writes that must fail."""

import json
import os
import sys
from pathlib import Path

from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
rows, found = spark.range(0, 1000, numPartitions=2).selectExpr("id", "id % 2 AS odd"), {}
update = rows.where("id = 1").write.partitionBy("odd").mode("overwrite").option("partitionOverwriteMode", "dynamic")
rows.write.partitionBy("odd").saveAsTable("numbers")
rows.write.parquet("s3://lake/data/short-scheme")
stream = spark.readStream.schema(rows.schema).parquet("s3://lake/data/short-scheme").writeStream.trigger(availableNow=True)
stream.start("s3://lake/data/copy", checkpointLocation="s3://lake/data/checkpoint").awaitTermination()
for path in ("s3a://private/updated", sys.argv[1]):
    rows.write.partitionBy("odd").parquet(path)
    try:
        update.parquet(path)
    except Exception as error:
        found[path] = str(error)[:500]
update.option("fs.s3a.committer.name", "file").parquet("s3a://private/updated")


def buffered(batches):
    """Pass rows through. When more rows than a pipe holds have gone to the writer, add the buffer files of the open upload."""
    yield from ["x" * 1000] * 20_000
    yield from map(str, Path(os.environ["LOCAL_DIRS"]).glob("s3ablock-*"))


spark.sparkContext.parallelize([1], 1).mapPartitions(buffered).saveAsTextFile("s3a://lake/data/buffers")
print(json.dumps(found))
spark.stop()
