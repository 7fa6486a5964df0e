"""tpch.py SOURCE QUERY...: print one line of JSON for each query, with its rows and its time. SOURCE has a directory for each table."""

import json
import sys
import time
from pathlib import Path

from executors import record_executors
from pyspark.sql import SparkSession

source, *queries = sys.argv[1:]
spark = SparkSession.builder.getOrCreate()
for table in Path(source).iterdir():
    spark.read.parquet(str(table)).createTempView(table.name)
for query in queries:
    began = time.monotonic()
    frame = spark.sql(query)
    rows = frame.collect()
    seconds = time.monotonic() - began
    is_native = "Comet" in frame._jdf.queryExecution().executedPlan().toString()
    print(json.dumps({"rows": rows, "seconds": seconds, "is_native": is_native}, default=str))
record_executors(spark)
