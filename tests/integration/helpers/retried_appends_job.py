"""retried_appends_job.py DIRECTORY: ordinary programs that append. The first attempt is killed after its appends.

Each program writes to the table with its own name. The second attempt prints the row counts as JSON.
"""

import json
import os
import signal
import sys
from pathlib import Path

from pyspark.sql import SparkSession, functions

directory = Path(sys.argv[1])
is_first = os.environ["SPARKD_ATTEMPT"] == "1"
spark = SparkSession.builder.config("spark.sql.shuffle.partitions", "2").getOrCreate()
thousand = spark.range(1000, numPartitions=2).selectExpr("id", "int(id % 4) AS part")
PROGRAMS = []


def program(function):
    PROGRAMS.append(function)
    return function


def hundred(number):
    return spark.range(number * 100, number * 100 + 100, numPartitions=1)


def append(table, rows, *partitions):
    rows.write.parquet(str(table), mode="append", partitionBy=partitions or None)


def missing_rows(table):
    return thousand.join(spark.read.parquet(str(table)), "id", "anti")


def interrupt_commit(table):
    """Leave half of the partitions unpublished, as a crash during the commit does."""
    (receipt,) = table.glob("._*-receipt-*")
    task = table / f"_temporary-committing-{receipt.name.rpartition('-')[2]}" / "task_0"
    task.mkdir(parents=True)
    for name in ("part=2", "part=3"):
        (table / name).rename(task / name)


def write_ids(path, ids):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"{number}\n" for number in ids))
    return spark.read.schema("id LONG").csv(str(path))


@program
def same_rows(table):
    append(table, thousand.orderBy(functions.rand()), "part")


@program
def crash_in_commit(table):
    append(table, thousand, "part")
    if is_first:
        interrupt_commit(table)


@program
def missing_rows_after_crash_in_commit(table):
    append(table, thousand if is_first else missing_rows(table), "part")
    if is_first:
        interrupt_commit(table)


@program
def with_timestamp(table):
    append(table, thousand.withColumn("loaded", functions.current_timestamp()))


@program
def start_log(table):
    append(table, spark.range(1).withColumn("started", functions.current_timestamp()))


@program
def only_missing_rows(table):
    append(table, thousand if is_first else missing_rows(table))


@program
def anti_join(table):
    append(table, thousand.where("id < 100") if is_first else missing_rows(table))


@program
def two_appends(table):
    append(table, thousand.where("id < 500"))
    if not is_first:
        append(table, thousand.where("id >= 500"))


@program
def other_order(table):
    for number in [0] if is_first else [1, 0, 2]:
        append(table, hundred(number))


@program
def equal_loop(table):
    for _ in range(2 if is_first else 3):
        append(table, hundred(0))


@program
def equal_input_files(table):
    """Each attempt consumes another file, and both files have the same rows."""
    append(table, write_ids(directory / f"landing/{is_first}.csv", range(100)).cache())


@program
def equal_input_partitions(table):
    source = directory / "days"
    if is_first:
        hundred(0).withColumn("day", functions.explode(functions.lit([1, 2]))).write.parquet(str(source), partitionBy="day")
    append(table, spark.read.parquet(str(source)).where(f"day = {1 if is_first else 2}").drop("day"))


@program
def downloaded_input(table):
    append(table, write_ids(directory / "download.csv", range(100)))


@program
def uploaded_input(table):
    append(table, spark.read.schema("id LONG").csv("ids.csv"))


@program
def intermediate_result(table):
    intermediate = str(directory / "intermediate")
    hundred(0).write.parquet(intermediate, mode="overwrite")
    append(table, spark.read.parquet(intermediate))


@program
def reused_result(table):
    intermediate = directory / "reused"
    if not intermediate.exists():
        hundred(0).write.parquet(str(intermediate))
    append(table, spark.read.parquet(str(intermediate)))


@program
def chain_of_tables(table):
    append(directory / "raw", spark.read.schema("id LONG").csv("ids.csv"))
    spark.read.parquet(str(directory / "raw")).write.parquet(str(directory / "clean"), mode="overwrite")
    append(table, spark.read.parquet(str(directory / "clean")))


@program
def equal_files_through_one_directory(table):
    intermediate = str(directory / "buffer")
    write_ids(directory / f"inbox/{is_first}.csv", range(100)).write.parquet(intermediate, mode="overwrite")
    append(table, spark.read.parquet(intermediate))


@program
def overwrite_and_append(table):
    hundred(0).write.parquet(str(table), mode="overwrite")
    append(table, hundred(0))


@program
def static_overwrites(table):
    spark.sql(f"CREATE TABLE days (id LONG, day INT) USING parquet PARTITIONED BY (day) LOCATION '{table}'")
    for day in (1, 2):
        spark.sql("INSERT OVERWRITE days PARTITION (day={day}) SELECT id FROM range(100)", day=day)


@program
def deleted_files(table):
    append(table, hundred(0))
    if is_first:
        for file in table.glob("part-*"):
            file.unlink()


@program
def foreach_batch(table):
    """Each attempt processes one batch, and both batches have the same rows."""
    source = directory / "stream"
    write_ids(source / f"{is_first}.csv", range(100))
    stream = spark.readStream.schema("id LONG").csv(str(source)).writeStream.option("checkpointLocation", str(directory / "checkpoint"))
    stream.foreachBatch(lambda _rows, _batch: append(table, hundred(0))).trigger(availableNow=True).start().awaitTermination()


@program
def opt_out(table):
    hundred(0).write.option("spark.ha.skipRepeatedAppends", "false").parquet(str(table), mode="append")


def append_as_text(table):
    """Append to a path with special characters, with values that need quotes. Return the row count."""
    rows = hundred(0).selectExpr("id", r"concat('a,\"b\"\n', id) AS `odd name`", "current_timestamp() AS loaded", "'x/y z' AS part")
    form = table.name.split()[0]
    rows.write.format(form).option("header", True).partitionBy("part").mode("append").save(str(table))
    options = {"header": True, "multiLine": form == "csv", "__globPaths__": False}
    return spark.read.format(form).options(**options).schema(rows.schema).load(str(table)).count()


def append_new_rows(table, form, columns, **options):
    """Append other rows in each attempt, and return the number of lines that contain a row's marker."""
    rows = hundred(0 if is_first else 1).selectExpr("concat('row-', id) AS marker", *columns)
    rows.write.options(**options).save(str(table), form, "append")
    return sum(file.read_text().count("row-") for file in table.glob("part-*"))


@program
def own_location(table):
    spark.sql(f"CREATE TABLE moved (id LONG, day INT) USING parquet PARTITIONED BY (day) LOCATION '{table}.table'")
    spark.sql(f"ALTER TABLE moved ADD PARTITION (day=1) LOCATION '{table}'")
    hundred(0).selectExpr("id", "1").write.insertInto("moved")


counts = {}
for function in PROGRAMS:
    function(directory / function.__name__)
    if not is_first:
        counts[function.__name__] = spark.read.parquet(str(directory / function.__name__)).count()
for form in ("csv", "json", "orc"):
    counts[form] = append_as_text(directory / f"{form} [100%]")
counts["new pretty json"] = append_new_rows(directory / "pretty", "json", ["1 AS same"], pretty=True)
counts["new json with a map"] = append_new_rows(directory / "map", "json", ["map(id, 1) AS entries"], encoding="ISO-8859-1")
counts["new csv with weekdays"] = append_new_rows(directory / "weekdays", "csv", ["DATE '2027-01-02'"], dateFormat="EEE, dd MMM yyyy")
if not spark.version.startswith("3."):
    counts["new xml"] = append_new_rows(directory / "new xml", "xml", [], rowTag="entry")
    hundred(0).write.save(str(directory / "xml"), "xml", "append", rowTag="entry")
    counts["xml"] = spark.read.load(str(directory / "xml"), "xml", rowTag="entry").count()
if is_first:
    os.kill(spark._jvm.ProcessHandle.current().pid(), signal.SIGKILL)
    os.kill(os.getpid(), signal.SIGKILL)
print(json.dumps(counts))
