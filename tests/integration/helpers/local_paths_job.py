"""local_paths_job.py SHARED PRIVATE: read and write local paths in many ways, and print each result or error as JSON."""

import json
import sys
from pathlib import Path

from pyspark.sql import SparkSession
from pyspark.sql.functions import udf

shared, private = sys.argv[1:]
spark = SparkSession.builder.config("spark.files", "early.txt").getOrCreate()
context, results = spark.sparkContext, {}
rows = spark.range(0, 100, 1, 2).selectExpr("string(id) as value", "id % 2 as part")
one_task = context.parallelize([0], 1)


def attempt(name, action, *arguments):
    try:
        results[name] = action(*arguments)
    except Exception as error:
        results[name] = str(error)


def written(write, path):
    write(path)
    if write is WRITES["parquet"]:
        return spark.read.parquet(path).count()
    return sum(len(file.read_text().splitlines()) for pattern in ("part-*", "part=*/part-*") for file in Path(path).glob(pattern))


def stream(path):
    writer = spark.readStream.schema(rows.schema).csv(f"{shared}/append").writeStream.trigger(availableNow=True)
    writer.start(path, "csv", partitionBy="part", checkpointLocation=f"{path}-checkpoint").awaitTermination()


def write_with_new_hadoop_api(path):
    pairs = context.range(100, numSlices=2).keyBy(str)
    pairs.saveAsNewAPIHadoopFile(path, "org.apache.hadoop.mapreduce.lib.output.TextOutputFormat")


def count_in_stream(checkpoint):
    counts = spark.readStream.schema(rows.schema).csv(f"{shared}/append").groupBy().count()
    writer = counts.writeStream.trigger(availableNow=True).outputMode("complete").queryName("counts")
    if checkpoint:
        writer = writer.option("checkpointLocation", checkpoint)
    writer.start(format="memory").awaitTermination()
    return spark.table("counts").first()[0]


def in_task(name):
    return one_task.map(lambda _: Path(name).read_text()).first()


def imported(_):
    import module

    return module.NAME + Path("stdout").read_text()


WRITES = {
    "parquet": rows.write.parquet,
    "append": rows.write.mode("append").csv,
    "leftover": rows.write.mode("append").csv,
    "partitioned": rows.write.mode("overwrite").partitionBy("part").csv,
    "dynamic": rows.write.mode("overwrite").option("partitionOverwriteMode", "dynamic").partitionBy("part").csv,
    "algorithm 2": rows.write.option("mapreduce.fileoutputcommitter.algorithm.version", 2).csv,
    "rdd": context.range(100, numSlices=2).saveAsTextFile,
    "rdd with a factory": write_with_new_hadoop_api,
    "stream": stream,
}
for name, write in WRITES.items():
    attempt(f"shared {name}", written, write, f"{shared}/{name}")
    attempt(f"private {name}", written, write, f"{private}/{name}")
attempt("relative", written, WRITES["append"], "out/result")
own = {"fs.file.impl": "org.apache.hadoop.fs.RawLocalFileSystem", "fs.file.impl.disable.cache": "true"}
attempt("own file system", written, rows.write.options(**own).csv, f"{shared}/own")

attempt("read", lambda: len(spark.read.csv("my data/sales.csv", header=True).collect()))
attempt("read by executors' listing", lambda: len(spark.read.text("days").collect()))
attempt("read stdout", lambda: context.textFile("stdout").collect())
attempt("open", lambda: [in_task("stdout"), in_task("early.txt"), in_task("days/day=7/a")])
attempt("udf", lambda: rows.select(udf(imported, useArrow=False)("part")).first()[0])
context.addFile("my data/late.txt")
attempt("added file", in_task, "late.txt")
Path("generated").write_text("row")
attempt("not uploaded", lambda: spark.read.text("generated").collect())

spark.conf.set("spark.sql.shuffle.partitions", 1)
attempt("shared state", count_in_stream, f"{shared}/state")
attempt("temporary state", count_in_stream, None)
attempt("private state", count_in_stream, f"{private}/state")

spark.conf.set("spark.sparkd.checkLocalWrites", "false")
attempt("unchecked state", count_in_stream, f"{private}/unchecked-state")
attempt("unchecked", written, WRITES["append"], f"{private}/unchecked")
Path("early.txt").write_text("changed")
attempt("changed", lambda: spark.read.text("early.txt").collect())
print(json.dumps(results))
