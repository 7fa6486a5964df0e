"""The job of `make demo SPARK=1`: a word count whose tasks pause until the failover is complete.

Without the pause, the job could finish before the leader is killed.
"""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Iterable, Iterator
from operator import add
from pathlib import Path

from pyspark.sql import SparkSession
from wordcount import words

PARTITIONS = 4


def main() -> None:
    """Count the words of the text, and write the counts as JSON."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("text", type=Path, help="text file to count")
    parser.add_argument("--started", type=Path, required=True, help="marker file that the tasks create")
    parser.add_argument("--resume", type=Path, required=True, help="marker file that the tasks wait for")
    parser.add_argument("--output", type=Path, required=True, help="file to write the counts to")
    options = parser.parse_args()

    def pause_until_resume_marker(lines: Iterable[str]) -> Iterator[str]:
        options.started.touch()
        while not options.resume.exists():
            time.sleep(0.1)
        yield from lines

    spark = SparkSession.builder.appName("wordcount").getOrCreate()
    lines = spark.sparkContext.parallelize(options.text.read_text(encoding="utf-8").splitlines(), PARTITIONS)
    counts = lines.mapPartitions(pause_until_resume_marker).flatMap(words).map(lambda word: (word, 1)).reduceByKey(add).collectAsMap()
    spark.stop()
    options.output.write_text(json.dumps(counts), encoding="utf-8")


if __name__ == "__main__":
    main()
