"""overlapping_stream_job.py SHARED ROOT RELAY: streams the files of SHARED/input into the Delta table ROOT/table, one in each batch.

The first attempt reaches S3 through RELAY, and writes its outcome to SHARED/old-result. The next attempt first appends the ids from 30 to
39, as another job could, so that the attempts have different rows for the same version.
"""

import sys
from pathlib import Path

from pyspark.sql import SparkSession

shared, root, relay = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
is_old = not (shared / "started").exists()
(shared / "started").touch()
# With a local master, the old attempt needs nothing from the cluster.
builder = SparkSession.builder.master("local[1]").config("spark.databricks.delta.snapshotPartitions", 1)
spark = (builder.config("spark.hadoop.fs.s3a.endpoint", relay) if is_old else builder).getOrCreate()


def run_stream():
    rows = spark.readStream.schema("id LONG").option("maxFilesPerTrigger", 1).csv(str(shared / "input"))
    sink = rows.writeStream.format("delta").option("checkpointLocation", f"{root}/checkpoint")
    sink.trigger(availableNow=True).start(f"{root}/table").awaitTermination()


if is_old:
    try:
        run_stream()
        outcome = "finished"
    except Exception as error:
        outcome = str(error)
    (shared / "outcome").write_text(outcome)
    (shared / "outcome").rename(shared / "old-result")
else:
    spark.range(30, 40).write.format("delta").mode("append").save(f"{root}/table")
    run_stream()
