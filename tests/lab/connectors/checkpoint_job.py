"""Commits batch 0 in each directory of the variable CHECKPOINTS as a stream does, and prints each writer's result.

A directory whose name starts with "race" gets two writers at the same time.
"""

import json
import os
from concurrent.futures import ThreadPoolExecutor

from py4j.protocol import Py4JJavaError
from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
apache = spark._jvm.org.apache
streaming = apache.spark.sql.execution.streaming
managers = streaming.CheckpointFileManager if spark.version < "4.1" else streaming.checkpointing.CheckpointFileManager


def commit(url, content):
    directory = apache.hadoop.fs.Path(url)
    manager = managers.create(directory, spark._jsparkSession.sessionState().newHadoopConf())
    manager.mkdirs(directory)
    stream = manager.createAtomic(apache.hadoop.fs.Path(directory, "0"), False)
    stream.writeBytes(content)
    try:
        stream.close()
    except Py4JJavaError as error:
        cause = str(error.java_exception)
        return "conflict" if cause.startswith("org.apache.hadoop.fs.FileAlreadyExistsException") else cause
    return "committed"


results = []
with ThreadPoolExecutor() as threads:
    for url in os.environ["CHECKPOINTS"].split():
        contents = {"race": ["writer 0", "writer 1"], "race-with-equal-content": ["equal"] * 2}.get(url.rpartition("/")[2], ["only"])
        results.append(list(threads.map(commit, [url] * len(contents), contents)))
print(json.dumps(results))
