"""native_shuffle_job.py DIRECTORY delete|wait: sort more rows than fit in memory, read a lost shuffle again, and write report.json.

With `delete`, the job deletes its shuffle files. With `wait`, it creates the file `ready`, and waits for the file `release`.
"""

import json
import os
import sys
import time
from pathlib import Path

from pyspark.sql import SparkSession

SORTED_ROWS = 1_000_000
#: A sort needs the most memory if its rows consist mostly of the key. This key has the same order as the id.
TEXT = "lpad(string(id), 32, '0')"
SHUFFLED_ROWS = 1200
directory = Path(sys.argv[1])
# Without adaptive execution, a second collect() runs the last stage again, which fetches the existing shuffle.
builder = SparkSession.builder.config("spark.sql.shuffle.partitions", "6").config("spark.sql.adaptive.enabled", "false")
spark = builder.config("spark.sql.files.minPartitionNum", "12").getOrCreate()
context = spark.sparkContext


def stored(name, rows):
    rows.write.parquet(f"{directory}/{name}")
    return spark.read.parquet(f"{directory}/{name}")


def plan_of(frame):
    return frame._jdf.queryExecution().executedPlan()


def native_spills(plan):
    children = plan.children()
    own = plan.metrics().apply("spilled_bytes").value() if plan.nodeName() == "CometSort" else 0
    return own + sum(native_spills(children.apply(index)) for index in range(children.size()))


def on_executor(function):
    return context.parallelize([0], 1).map(lambda _: function()).first()


def delete_shuffle_files():
    for scratch in os.environ["SPARK_EXECUTOR_DIRS"].split(":"):
        for path in Path(scratch).rglob("shuffle_*"):
            path.unlink()


def describe_jvm():
    pid = Path(f"/proc/{os.getppid()}/stat").read_text().rpartition(")")[2].split()[1]  # The parent is PySpark's daemon.
    libraries = {line.split()[-1] for line in Path(f"/proc/{pid}/maps").read_text().splitlines() if "libcomet" in line}
    return {"threads": [path.read_text().strip() for path in Path(f"/proc/{pid}/task").glob("*/comm")], "libraries": sorted(libraries)}


wide = stored("wide", spark.range(SORTED_ROWS, numPartitions=2).selectExpr("id", f"{TEXT} AS text"))
ranked = wide.selectExpr("*", "row_number() OVER (PARTITION BY id < 0 ORDER BY text DESC) AS n")
ranked = ranked.selectExpr(f"count_if(id + n = {SORTED_ROWS} AND text = {TEXT})", "count(*)")
report = {"is_sorted": list(ranked.collect()[0]) == [SORTED_ROWS, SORTED_ROWS]}
report["native_spills"] = native_spills(plan_of(ranked))

counted = stored("narrow", spark.range(SHUFFLED_ROWS, numPartitions=12)).groupBy("id").count()
counted.collect()
if sys.argv[2] == "delete":
    report |= on_executor(describe_jvm)
    on_executor(delete_shuffle_files)
else:
    (directory / "ready").touch()
    while not (directory / "release").exists():
        time.sleep(0.1)
began = time.monotonic()
report["has_each_row_once"] = sorted(map(tuple, counted.collect())) == [(number, 1) for number in range(SHUFFLED_ROWS)]
report["wait_s"] = time.monotonic() - began
report["has_native_shuffle"] = "CometNativeShuffle" in plan_of(counted).toString()
context._jsc.sc().listenerBus().waitUntilEmpty()
stages = context._jsc.sc().statusStore().stageList(None, False, False, context._gateway.new_array(context._jvm.double, 0), None)
report["failures"] = "\n".join(stages.apply(index).failureReason().toString() for index in range(stages.size()))
(directory / "report.json").write_text(json.dumps(report))
