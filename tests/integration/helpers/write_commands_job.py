"""write_commands_job.py DIRECTORY GROUP...: run ordinary writes in a driver that must reject every unrepeatable write.

Each case states the target that the rejection must name, or None if the write is repeatable. The job prints its results as JSON.
"""

# ruff: noqa: S608 The statements contain only constants.

import contextlib
import json
import os
import re
import secrets
import sys
from pathlib import Path

from pyspark.sql import SparkSession, functions

OPT_OUT = "spark.ha.skipRepeatedAppends"
base = Path(sys.argv[1])
groups = sys.argv[2:]
builder = SparkSession.builder.config("spark.sql.warehouse.dir", base / "warehouse").config("spark.sql.shuffle.partitions", 1)
builder = builder.config("spark.databricks.delta.snapshotPartitions", 1).config("hive.exec.dynamic.partition.mode", "nonstrict")
spark = (builder.enableHiveSupport() if "hive" in groups else builder).getOrCreate()
spark.sparkContext.setLogLevel("OFF")
rows = spark.range(10, numPartitions=1).selectExpr("id", "id * 10 AS amount", "int(id % 2) AS day")
rows.createTempView("new_rows")
results = {}


@contextlib.contextmanager
def setting(key, value):
    spark.conf.set(key, value)
    try:
        yield
    finally:
        spark.conf.unset(key)


def expect(target, case, write=None):
    """Run a function, or else the SQL statement `case`."""
    try:
        write() if write else spark.sql(case).collect()
        actual = None
    except Exception as error:
        rejection = re.search(r"The write to (.*?) published no rows", str(error))
        actual = rejection[1] if rejection else str(error)[:1500]
    results[f"{len(results)} {case}"] = {"expected": target, "actual": actual}


def expect_rows(count, case, frame):
    results[f"{len(results)} {case}"] = {"expected": count, "actual": frame.count()}


def create_table(name, definition):
    """Create a table with rows that this attempt has not overwritten."""
    spark.sql(f"CREATE TABLE {name} (id BIGINT, amount BIGINT, day INT) {definition}")
    with setting(OPT_OUT, "false"):
        spark.sql(f"INSERT INTO {name} SELECT * FROM new_rows")


def paths():
    path = f"{base}/New York"
    rows.write.option(OPT_OUT, "false").partitionBy("day").parquet(path, mode="append")
    stored = spark.read.parquet(path)
    expect(path, "append", lambda: rows.write.partitionBy("day").parquet(path, mode="append"))
    expect(f"{base}/new", "default mode", lambda: rows.write.csv(f"{base}/new"))
    expect(f"{base}/ignored", "ignore", lambda: rows.write.json(f"{base}/ignored", mode="ignore"))
    expect(None, "ignore on existing output", lambda: rows.write.parquet(path, mode="ignore"))
    expect(path, "overwrite from itself", lambda: stored.write.parquet(path, mode="overwrite"))
    (base / "link").symlink_to(path)
    expect(path, "overwrite through a link", lambda: spark.read.parquet(f"{base}/link").write.parquet(path, mode="overwrite"))
    expect(f"{path}/day=7", "a partition from all partitions", lambda: stored.write.parquet(f"{path}/day=7", mode="overwrite"))
    stored.createTempView("stored")
    with_subquery = spark.sql("SELECT id + (SELECT max(id) FROM stored) AS id FROM new_rows").cache()
    expect(path, "cached subquery", lambda: with_subquery.write.parquet(path, mode="overwrite"))
    eager = rows.write.option("mapreduce.fileoutputcommitter.algorithm.version", 2)
    expect(path, "tasks that publish", lambda: eager.parquet(path, mode="append"))
    unstaged = rows.write.option("spark.ha.separateStaging", "false")
    expect(path, "Hadoop's committer", lambda: unstaged.parquet(path, mode="append"))
    expect_rows(10, "rejected writes", spark.read.parquet(path))

    expect(None, "driver's directory", lambda: rows.write.parquet("out", mode="append"))
    expect(None, "noop", lambda: rows.write.save(format="noop", mode="append"))
    expect(None, "overwrite", lambda: stored.write.parquet(f"{base}/copy", mode="overwrite"))
    expect(None, "append after an overwrite", lambda: rows.write.parquet(f"{base}/copy", mode="append"))
    expect(f"{base}/copy2", "append beside an overwrite", lambda: rows.write.parquet(f"{base}/copy2", mode="append"))
    with contextlib.suppress(Exception):
        rows.where("assert_true(id < 0) IS NULL").write.parquet(f"{base}/failed", mode="overwrite")
    expect(f"{base}/failed", "append after a failed overwrite", lambda: rows.write.parquet(f"{base}/failed", mode="append"))
    dynamic = rows.write.option("partitionOverwriteMode", "dynamic").partitionBy("day")
    expect(None, "dynamic overwrite", lambda: dynamic.parquet(f"{base}/dynamic", mode="overwrite"))
    expect(f"{base}/dynamic", "append after a dynamic overwrite", lambda: dynamic.parquet(f"{base}/dynamic", mode="append"))

    stream = spark.readStream.schema(rows.schema).parquet(f"{base}/copy").writeStream
    query = stream.foreachBatch(lambda batch, _: batch.write.parquet(f"{base}/batches", mode="append")).start()
    expect(None, "foreachBatch", query.processAllAvailable)
    expect(f"{base}/beside", "append beside a stream", lambda: rows.write.parquet(f"{base}/beside", mode="append"))
    query.stop()


def table_commands(name, using, label):
    """Run the commands that tables of all formats have."""
    create_table(name, f"{using} PARTITIONED BY (day)")
    insert = f"INSERT INTO {name} SELECT * FROM new_rows"
    expect(label, insert)
    expect(None, f"EXPLAIN {insert}")
    expect(None, f"INSERT OVERWRITE {name} PARTITION (day = 5) BY NAME SELECT amount, id FROM new_rows")
    expect(label, insert)
    expect(f"{label}_new", f"CREATE TABLE {name}_new {using} AS SELECT * FROM new_rows")
    expect_rows(20, "rejected writes", spark.table(name))
    create_table(f"{name}_all", using)
    expect(None, f"INSERT OVERWRITE {name}_all SELECT * FROM {name}")
    expect(None, f"INSERT INTO {name}_all SELECT * FROM new_rows")


def saved_tables(name, file_format, label):
    writer = rows.write.format(file_format)
    expect(f"{label}_default", "saveAsTable", lambda: writer.saveAsTable(f"{name}_default"))
    expect(f"{label}_append", "saveAsTable that creates", lambda: writer.saveAsTable(f"{name}_append", mode="append"))
    create_table(f"{name}_saved", f"USING {file_format}")
    expect(f"{label}_saved", "saveAsTable that appends", lambda: writer.saveAsTable(f"{name}_saved", mode="append"))
    if not spark.version.startswith(("3.", "4.0")):
        with contextlib.suppress(Exception):
            rows.where("assert_true(id < 0) IS NULL").write.saveAsTable(f"{name}_saved", file_format, "overwrite")
        expect_rows(10, "failed saveAsTable", spark.table(f"{name}_saved"))
    expect(None, "saveAsTable that replaces", lambda: writer.saveAsTable(f"{name}_saved", mode="overwrite"))
    expect(None, "saveAsTable after an overwrite", lambda: writer.saveAsTable(f"{name}_saved", mode="append"))
    expect_rows(20, "overwrite and append", spark.table(f"{name}_saved"))


def row_changes(name, file_format, label):
    merge = f"MERGE INTO {name} t USING new_rows s ON t.id = s.id"
    expect(None, f"UPDATE {name} SET amount = 5 WHERE amount > 70")
    expect(label, f"UPDATE {name} SET amount = amount + 1 WHERE id = 1")
    expect(label, f"UPDATE {name} SET amount = id, id = amount")
    expect(None, f"{merge} WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT *")
    expect(None, f"{merge} WHEN MATCHED AND t.amount < s.amount THEN UPDATE SET amount = s.amount + 1")
    expect(label, f"{merge} WHEN MATCHED THEN UPDATE SET amount = t.amount + s.amount")
    expect(label, f"{merge} WHEN NOT MATCHED BY SOURCE THEN UPDATE SET amount = t.amount - 1")
    expect(label, f"MERGE INTO {name} t USING new_rows s ON false WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT *")
    expect(label, f"{merge} WHEN MATCHED AND s.id = 8 THEN DELETE WHEN NOT MATCHED THEN INSERT *")
    expect(None, f"{merge} WHEN MATCHED AND s.id = 8 THEN DELETE WHEN NOT MATCHED AND s.id != 8 THEN INSERT *")
    own_source = f"(SELECT id, sum(amount) AS amount FROM {name} GROUP BY id)"
    expect(label, f"MERGE INTO {name} t USING {own_source} s ON t.id = s.id WHEN MATCHED THEN UPDATE SET amount = s.amount")
    expect(None, f"DELETE FROM {name} WHERE id = 3")
    expect(None, f"DELETE FROM {name} WHERE day = 5")
    expect(label, f"INSERT OVERWRITE {name} SELECT id, amount + 1, day FROM {name}")
    expect(label, "replacement from itself", lambda: spark.table(name).writeTo(name).using(file_format).replace())
    expect(None, "overwritePartitions", lambda: rows.writeTo(name).overwritePartitions())


def tables():
    table_commands("orders", "USING parquet", "spark_catalog.default.orders")
    saved_tables("orders", "parquet", "spark_catalog.default.orders")
    options = {"path": f"{base}/external", "partitionOverwriteMode": "dynamic"}
    for days in (rows, rows.where("day = 1")):
        days.write.saveAsTable("external", mode="overwrite", partitionBy="day", **options)
    expect_rows(10, "a dynamic saveAsTable keeps an external table's other partitions", spark.table("external"))


def hive():
    table_commands("text", "STORED AS TEXTFILE", "spark_catalog.default.text")
    saved_tables("in_hive", "parquet", "spark_catalog.default.in_hive")
    (base / "loaded").write_text("1\n")
    expect("spark_catalog.default.text", f"LOAD DATA LOCAL INPATH '{base}/loaded' INTO TABLE text PARTITION (day = 1)")


def jdbc():
    url = "jdbc:derby:memory:shop;create=true"
    rows.write.option(OPT_OUT, "false").jdbc(url, "sales")
    expect("the database table sales", "append", lambda: rows.write.jdbc(url, "sales", mode="append"))
    expect("the database table fresh", "creation", lambda: rows.write.jdbc(url, "fresh"))
    own_rows = spark.read.jdbc(url, "(SELECT * FROM SALES) t")
    expect("the database table sales", "overwrite from itself", lambda: own_rows.write.jdbc(url, "sales", mode="overwrite"))
    spark.sql(f"CREATE TEMPORARY VIEW sales USING jdbc OPTIONS (url '{url}', dbtable 'sales')")
    expect("the database table sales", "INSERT INTO sales SELECT * FROM new_rows")
    expect_rows(10, "rejected writes", own_rows)
    expect(None, "overwrite", lambda: own_rows.write.jdbc(url, "sales_copy", mode="overwrite"))
    expect(None, "append after an overwrite", lambda: rows.write.jdbc(url, "sales_copy", mode="append"))


def delta():
    label = "spark_catalog.default.payments"
    table_commands("payments", "USING delta", label)
    saved_tables("payments", "delta", label)
    saved_tables("beside_delta", "parquet", "spark_catalog.default.beside_delta")
    row_changes("payments", "delta", label)
    path = f"{base}/delta"
    rows.write.option(OPT_OUT, "false").save(path, "delta", partitionBy="day")
    one_day = rows.where("day = 1")
    expect(None, "replaceWhere", lambda: one_day.write.save(path, "delta", "overwrite", replaceWhere="day = 1"))
    expect(path, "append after replaceWhere", lambda: rows.write.save(path, "delta", "append"))
    changed = spark.read.load(path, "delta").withColumn("amount", functions.col("amount") + 1)
    expect(path, "overwrite from itself", lambda: changed.write.save(path, "delta", "overwrite"))
    table = spark._jvm.io.delta.tables.DeltaTable.forPath(spark._jsparkSession, path)
    expect(path, "DeltaTable.update", lambda: table.updateExpr({"amount": "amount + 1"}))
    expect(None, "DeltaTable.delete", lambda: table.delete("id = 2"))
    upsert = table.alias("t").merge(rows.alias("s")._jdf, "t.id = s.id")
    expect(path, "DeltaTable.merge", lambda: upsert.whenMatched().updateExpr({"amount": "t.amount + s.amount"}).execute())
    expect(None, "DeltaTable.merge that only inserts", lambda: upsert.whenNotMatched().insertAll().execute())
    expect(None, f"OPTIMIZE delta.`{path}`")
    expect_rows(10, "rejected writes", spark.read.load(path, "delta"))


def iceberg():
    name = f"lake.shop.stock_{secrets.token_hex(4)}"  # Several tests share the catalog.
    table_commands(name, "USING iceberg", name)
    saved_tables(name, "iceberg", name)
    row_changes(name, "iceberg", name)
    modes = ", ".join(f"'write.{command}.mode' = 'merge-on-read'" for command in ("update", "delete", "merge"))
    create_table(f"{name}_on_read", f"USING iceberg PARTITIONED BY (day) TBLPROPERTIES ({modes})")
    row_changes(f"{name}_on_read", "iceberg", f"{name}_on_read")


assert "SPARKD_WRITES_REJECTED" in os.environ
for function in (paths, tables, hive, jdbc, delta, iceberg):
    if function.__name__ in groups:
        function()
print(json.dumps(results))
