"""steady.py DIRECTORY: keep a shuffle and a table, and serve the requests that appear as files in DIRECTORY.

`sum` reads the shuffle again, `attempts` runs attempts.py in both executors, `udfs` runs a plain and a pandas UDF, and `stop` ends the job.
NAME.json is the response.
"""

from __future__ import annotations

import json
import sys
import time
from operator import add
from pathlib import Path

import attempts
from pyspark.sql import SparkSession
from pyspark.sql.functions import pandas_udf, udf

directory = Path(sys.argv[1])
spark = SparkSession.builder.appName(f"steady-{directory.name}").getOrCreate()
context = spark.sparkContext
context.addPyFile(attempts.__file__)
spark.range(100, numPartitions=2).write.saveAsTable(directory.name)
shuffled = context.parallelize(range(1000), 4).map(lambda number: (number % 10, number)).reduceByKey(add)
targets = str(directory.parent)
# A barrier stage runs its two tasks at the same time, so each executor runs one.
in_executors = context.parallelize(range(2), 2).barrier().mapPartitions(lambda _: [attempts.allowed(targets)])
REQUESTS = {
    "sum": lambda: shuffled.values().sum(),
    "attempts": lambda: [*in_executors.collect(), attempts.allowed(targets)],
    "udfs": lambda: (
        spark.range(41, 42, numPartitions=1).select(*(kind(lambda x: x + 1, "long")("id") for kind in (udf, pandas_udf))).first()
    ),
}

while not (directory / "stop").exists():
    for name, compute in REQUESTS.items():
        if (directory / name).exists():
            (directory / name).unlink()
            (directory / "part").write_text(json.dumps(compute()))
            (directory / "part").rename(directory / f"{name}.json")
    time.sleep(0.2)
spark.stop()
