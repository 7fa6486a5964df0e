"""restarted_append_job.py TABLE: the first run dies when three of an append's four tasks have committed. The next run repeats it."""

import os
import signal
import sys
import threading
import time
from pathlib import Path

from pyspark.sql import SparkSession

table = Path(sys.argv[1])
spark = SparkSession.builder.getOrCreate()
rows = spark.range(1000, numPartitions=4)

if table.exists():
    rows.write.parquet(str(table), mode="append")
else:
    never_ends = rows.where("id < 999 OR java_method('java.lang.Thread', 'sleep', id * 1000) IS NULL")
    append = threading.Thread(target=never_ends.write.parquet, args=(str(table), "append"))
    append.start()
    while len(list(table.glob("_temporary/*/task_*"))) < 3:
        assert append.is_alive()
        time.sleep(0.1)
    os.kill(spark._jvm.ProcessHandle.current().pid(), signal.SIGKILL)
    os.kill(os.getpid(), signal.SIGKILL)
