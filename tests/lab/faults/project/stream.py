"""stream.py DIRECTORY VERSION: write consecutive numbers, each with the version, as the recipe of docs/streams.md does."""

import signal
import sys
import threading
import time
from pathlib import Path

from pyspark.sql import SparkSession

directory, version = Path(sys.argv[1]), int(sys.argv[2])
stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())
# A test can delay the application, in order to choose its executor's host.
while (directory / "hold").exists():
    time.sleep(0.1)
spark = SparkSession.builder.getOrCreate()
(directory / "session").touch()
rows = spark.readStream.format("rate").options(rowsPerSecond=10, numPartitions=1).load().selectExpr("value", f"{version} AS version")
writer = rows.writeStream.format("json").trigger(processingTime="3 seconds").option("checkpointLocation", str(directory / "checkpoint"))
query = writer.start(str(directory / "rows"))
while not stopping.is_set() and not query.awaitTermination(1):
    pass
last = query.lastProgress
while query.isActive and query.status["isTriggerActive"] and str(query.lastProgress) == str(last):
    time.sleep(0.1)
query.stop()
