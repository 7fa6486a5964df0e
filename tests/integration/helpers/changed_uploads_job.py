"""Change uploaded files on the driver, read them with Spark, and print each row count or error as JSON."""

import json
import os
import shutil
from pathlib import Path

from pyspark.sql import SparkSession

# A program's own lists must not turn off the check.
spark = SparkSession.builder.config("spark.plugins", "").config("spark.extraListeners", "").getOrCreate()
context, results = spark.sparkContext, {}


def attempt(name, count):
    try:
        results[name] = count()
    except Exception as error:
        results[name] = str(error)


def count_old(path, **options):
    return spark.read.options(**options).csv(path, schema="value string").where("value = 'old'").count()


attempt("before the change", lambda: count_old("same-size.csv"))
before = Path("same-size.csv").stat()
Path("same-size.csv").write_text("new\n" * 100)
os.utime("same-size.csv", ns=(before.st_atime_ns, before.st_mtime_ns))
attempt("same size and time", lambda: count_old("same-size.csv"))
attempt("ignoring bad files", lambda: count_old("same-size.csv", ignoreCorruptFiles=True, ignoreMissingFiles=True))
attempt("rdd", lambda: context.textFile("same-size.csv").count())
attempt("whole files", lambda: context.wholeTextFiles("same-size.csv").count())
attempt("open", lambda: context.range(1, numSlices=1).map(lambda _: Path("same-size.csv").read_text().count("old")).first())
Path("same-size.csv").write_text("old\n" * 100)
attempt("restored", lambda: count_old("same-size.csv"))

Path("touched.csv").touch()
attempt("touched", lambda: count_old("touched.csv"))

listed = spark.read.text("deleted.csv")
Path("deleted.csv").unlink()
attempt("deleted", listed.count)

Path("current").rename("previous")
Path("next").rename("current")
attempt("renamed directory", lambda: count_old("current"))

attempt("parquet before the change", lambda: spark.read.parquet("old.parquet").count())
shutil.copy2("new.parquet", "old.parquet")
attempt("parquet", lambda: spark.read.parquet("old.parquet").count())

Path("generated.csv").write_text("old\n" * 100)
context.addFile("generated.csv")
attempt("added file", lambda: count_old("generated.csv"))

# Executors list a table with more than 32 directories.
Path("days/day=7/_notes").write_text("old\n")
attempt("listing with a hidden file", lambda: count_old("days"))
Path("days/day=7/b").write_text("old\n")
attempt("listing with a new file", lambda: count_old("days"))
print(json.dumps(results))
