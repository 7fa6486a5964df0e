"""native_shuffle_job.py DIRECTORY: sort more rows than fit in memory, lose the shuffle files, repeat the query, and print JSON."""

import json
import os
import sys
from pathlib import Path

from pyspark.sql import SparkSession

ROWS = 3_000_000
builder = SparkSession.builder.config("spark.sql.shuffle.partitions", "2").config("spark.sql.adaptive.enabled", "false")
spark = builder.getOrCreate()
context = spark.sparkContext
source = f"{sys.argv[1]}/wide"
spark.range(ROWS, numPartitions=2).selectExpr("id", "md5(string(id)) AS text").write.parquet(source, mode="ignore")
ranked = f"SELECT id, text, row_number() OVER (PARTITION BY id % 2 ORDER BY text) AS n FROM parquet.`{source}`"
query = spark.sql(f"SELECT count(text), sum(id), sum(n) FROM ({ranked})")


def spilled_bytes(plan):
    own = plan.metrics().get("spilled_bytes")
    children = plan.children()
    is_sort = plan.nodeName() == "CometSort"
    return (own.get().value() if is_sort else 0) + sum(spilled_bytes(children.apply(index)) for index in range(children.size()))


def delete_shuffle_files(_):
    files = [path for directory in os.environ["SPARK_EXECUTOR_DIRS"].split(":") for path in Path(directory).rglob("shuffle_*")]
    for path in files:
        path.unlink()
    return len(files)


def executor_threads(_):
    jvm = Path(f"/proc/{os.getppid()}/stat").read_text().rpartition(")")[2].split()[1]
    libraries = {line.split()[-1] for line in Path(f"/proc/{jvm}/maps").read_text().splitlines() if "libcomet" in line}
    return [path.read_text().strip() for path in Path(f"/proc/{jvm}/task").glob("*/comm")], sorted(libraries)


report = {"first": list(query.collect()[0]), "spilled": spilled_bytes(query._jdf.queryExecution().executedPlan())}
report["deleted"] = context.parallelize([0], 1).map(delete_shuffle_files).first()
report["second"] = list(query.collect()[0])
stages = context._jsc.sc().statusStore().stageList(None, False, False, context._gateway.new_array(context._jvm.double, 0), None)
report["failures"] = [str(stages.apply(index).failureReason().toString())[:200] for index in range(stages.size())]
report["threads"], report["libraries"] = context.parallelize([0], 1).map(executor_threads).first()
print(json.dumps(report))
