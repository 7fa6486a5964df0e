"""stream_state_job.py SHARED PRIVATE: run streams that have state, and print the number of rows or the error of each as JSON."""

import json
import sys

from pyspark.sql import SparkSession

shared, private = sys.argv[1:]
spark = SparkSession.builder.config("spark.sql.shuffle.partitions", 1).getOrCreate()
spark.range(100).coalesce(1).write.json(f"{shared}/input")
rows = spark.readStream.schema("id long").json(f"{shared}/input").dropDuplicates()


def run(name, checkpoints, sink="json"):
    writer = rows.writeStream.queryName(name).format(sink).option("checkpointLocation", f"{checkpoints}/{name}")
    try:
        writer.trigger(availableNow=True).start(f"{shared}/{name}-output").awaitTermination()
    except Exception as error:
        return str(error)
    return (spark.table(name) if sink == "memory" else spark.read.json(f"{shared}/{name}-output")).count()


results = {"shared": run("shared", shared), "private": run("private", private), "memory": run("memory", private, "memory")}
spark.conf.set("spark.sparkd.checkLocalWrites", "false")
results["unchecked"] = run("unchecked", private)
print(json.dumps(results))
