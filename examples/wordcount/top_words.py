"""Print the five most frequent words of a text file. Only the driver reads the file, so the workers need no shared storage."""

import sys
from operator import add
from pathlib import Path

from pyspark import SparkContext
from wordcount import words

with SparkContext(appName="top words") as context:
    lines = context.parallelize(Path(sys.argv[1]).read_text(encoding="utf-8").splitlines(), 4)
    counts = lines.flatMap(words).map(lambda word: (word, 1)).reduceByKey(add)
    for word, count in counts.takeOrdered(5, key=lambda pair: (-pair[1], pair[0])):
        print(count, word)
