"""native_job.py DIRECTORY BUCKET_URL: print each query's rows and final plan as JSON. The first run writes the tables."""
# ruff: noqa: S608

import json
import os
import sys
from pathlib import Path

from pyspark.sql import SparkSession

directory, bucket = sys.argv[1:]
builder = SparkSession.builder.config("spark.sql.shuffle.partitions", "2").config("spark.sql.session.timeZone", "UTC")
builder = builder.config("spark.sql.catalog.ice", "org.apache.iceberg.spark.SparkCatalog").config("spark.sql.catalog.ice.type", "hadoop")
# A program's own list of plugins must not remove the engine.
spark = builder.config("spark.sql.catalog.ice.warehouse", f"{directory}/iceberg").config("spark.plugins", "").getOrCreate()
GROUPED = "SELECT k, count(*), sum(id), max(day) FROM {} GROUP BY k ORDER BY k"
LEGACY = {"spark.sql.parquet.datetimeRebaseModeInWrite": "LEGACY", "spark.sql.parquet.int96RebaseModeInWrite": "LEGACY"}
results = {}


def write(name, query, settings=None):
    for key, value in (settings or {}).items():
        spark.conf.set(key, value)
    spark.sql(query).coalesce(1).write.parquet(f"{directory}/{name}")
    for key in settings or {}:
        spark.conf.unset(key)


def table(name):
    return f"parquet.`{directory}/{name}`"


def run(name, query, settings=None):
    previous = {key: spark.conf.get(key, None) for key in settings or {}}
    for key, value in (settings or {}).items():
        spark.conf.set(key, value)
    frame = spark.sql(query)
    try:
        rows = [list(map(str, row)) for row in frame.collect()]
    except Exception as error:
        rows = f"{type(error).__name__}: {error}"[:2000]
    plan = frame._jdf.queryExecution().executedPlan().toString().partition("== Initial Plan ==")[0]
    explained = spark._jvm.PythonSQLUtils.explainString(frame._jdf.queryExecution(), "extended")
    results[name] = {"rows": rows, "plan": plan, "explained": explained}
    for key, value in previous.items():
        spark.conf.unset(key) if value is None else spark.conf.set(key, value)


if not Path(directory, "plain").exists():
    numbers = spark.range(1000, numPartitions=2).selectExpr("id", "id % 7 AS k", "date_add(DATE '2026-01-01', int(id)) AS day")
    numbers.write.parquet(f"{directory}/plain")
    numbers.write.parquet(f"{bucket}/plain")
    numbers.write.format("delta").save(f"{directory}/delta")
    # Paraguay has stayed at UTC-3 since October 2024, and British Columbia at UTC-7 since March 2026. Comet has no summer time in 2150.
    instants = "explode(array(TIMESTAMP '2025-07-01 03:30:00', TIMESTAMP '2026-12-01 07:30:00', TIMESTAMP '2150-07-01 22:30:00')) AS at"
    write("instants", f"SELECT {instants}")
    numbers.writeTo("ice.shop.numbers").create()
    spark.sql(f"SELECT {instants}").writeTo("ice.shop.instants").create()
    old = "SELECT explode(array(DATE '0001-01-01', DATE '1500-03-01', DATE '2026-01-01')) AS day, TIMESTAMP '1500-03-01 12:00:00' AS at"
    write("legacy", f"SELECT *, 1 AS n, array(day) AS days FROM ({old})", LEGACY)
    write("gregorian", old)
    write("floats", "SELECT explode(array(-0.0D, 0.0D, double('NaN'), 1.0D, NULL)) AS x")
    write("bytes", "SELECT explode(array(X'FF', X'FE', X'41')) AS b")
    write("latin", f"SELECT string(b) AS s FROM {table('bytes')}")
    write("hive_arrays", "SELECT array(TIMESTAMP '9999-12-31 00:00:00') AS ends", {"spark.sql.parquet.writeLegacyFormat": "true"})
    write("users", "VALUES (1, array('vip')), (2, array('new')), (3, array('old')) AS t(id, tags)")
    write("products", "VALUES (1, 50, 5), (2, 30, 0), (3, 2147483647, 1) AS t(id, revenue, units)")
    write("orders", "VALUES (7, 'a'), (7, 'b'), (7, 'c'), (8, 'd'), (8, 'e'), (9, 'f') AS t(customer, item)")
    write("visits", "VALUES (7, 1), (7, 2), (7, 3), (8, 5), (8, 6), (10, 1) AS t(visitor, day)")
    write("readings", "VALUES (1, double('NaN')), (2, 1e17D), (3, 1D), (4, NULL), (5, 2D), (6, NULL), (7, NULL), (8, 3D) AS t(id, x)")
    write("texts", "SELECT '2026-12-01 08:00:00 America/Vancouver' AS at, '1.' || repeat('0', 50) AS number")
    clicks = spark.range(60000, numPartitions=6).selectExpr("if(id % 10 < 9, 0, id % 40) AS page", "sha2(string(id), 256) AS session")
    clicks.write.parquet(f"{directory}/clicks")
    spark.sql("VALUES (1, true, 'eu'), (2, false, 'us'), (3, NULL, NULL) AS t(id, is_deleted, region)").writeTo(
        "ice.shop.accounts"
    ).create()
    spark.sql("SELECT int(id) AS amount FROM range(1, 101)").writeTo("ice.shop.widened").create()
    spark.sql("ALTER TABLE ice.shop.widened ALTER COLUMN amount TYPE bigint")
    Path(directory, "latin.txt").write_bytes(b"\xff\n\xfe\nA\n")

run("parquet", GROUPED.format(table("plain")))
run("join", f"SELECT /*+ MERGE(a) */ count(*), sum(a.k * b.id) FROM {table('plain')} a JOIN {table('plain')} b USING (id)")
run("s3", GROUPED.format(f"parquet.`{bucket}/plain`"))
run("iceberg", GROUPED.format("ice.shop.numbers"))
run("delta", GROUPED.format(f"delta.`{directory}/delta`"))
run("converted delta", GROUPED.format(f"delta.`{directory}/delta`"), {"spark.comet.convert.parquet.enabled": "true"})
run("uploaded", f"SELECT sum(id) FROM parquet.`{Path.cwd()}/ids.parquet`")
run("gregorian dates", f"SELECT string(day), unix_micros(at) FROM {table('gregorian')} ORDER BY day")
run("legacy dates", f"SELECT string(day), unix_micros(at) FROM {table('legacy')} ORDER BY day")
run("legacy filter", f"SELECT n FROM {table('legacy')} WHERE day = DATE '1500-03-01'")
run("legacy array", f"SELECT unix_date(days[0]) FROM {table('legacy')}")
run("legacy subquery", f"SELECT unix_date((SELECT min(day) FROM {table('legacy')}))")
run("legacy file without dates", f"SELECT sum(n) FROM {table('legacy')}")
run("foreign dates", f"SELECT unix_date(day) FROM {table('foreign.parquet')}")
run(
    "foreign legacy dates",
    f"SELECT unix_date(day) FROM {table('foreign.parquet')}",
    {"spark.sql.parquet.datetimeRebaseModeInRead": "LEGACY"},
)
run("unmatched CASE", f"SELECT hour(CASE WHEN day IS NULL THEN at WHEN at IS NULL THEN at END) FROM {table('gregorian')}")
LOCAL_TIMES = "SELECT hour(at), string(date(at)), count(*) FROM {} GROUP BY ALL ORDER BY ALL"
for zone in ("UTC", "America/Asuncion", "America/Vancouver", "Europe/Berlin"):
    run(zone, LOCAL_TIMES.format(table("instants")), {"spark.sql.session.timeZone": zone})
run("iceberg in Berlin", LOCAL_TIMES.format("ice.shop.instants"), {"spark.sql.session.timeZone": "Europe/Berlin"})
run("dates in Berlin", GROUPED.format(table("plain")), {"spark.sql.session.timeZone": "Europe/Berlin"})
run("named zone", f"SELECT unix_micros(from_utc_timestamp(at, 'Europe/Berlin')) FROM {table('instants')}")
run("signed zeros", f"SELECT x = 0.0D, x < 0.0D, x > 1e308D, x IN (0.0D, 5.0D), array_contains(array(x), 0.0D) FROM {table('floats')}")
run("grouped zeros", f"SELECT x, count(*) FROM {table('floats')} GROUP BY x ORDER BY x")
run("cast bytes", f"SELECT hex(string(b)) FROM {table('bytes')}")
run("latin text", f"SELECT hex(value) FROM (SELECT DISTINCT value FROM text.`{directory}/latin.txt`) ORDER BY 1")
run("latin parquet", f"SELECT hex(s) FROM {table('latin')}")
run("zone in a string", f"SELECT unix_micros(timestamp(at)) FROM {table('texts')}")
run("timestamp array", f"SELECT unix_micros(ends[0]) FROM {table('hive_arrays')}")
run("exponent", f"SELECT exp(x) FROM {table('floats')} WHERE x = 1")
run("printed double", f"SELECT string(x * 2e23) FROM {table('floats')}")
run("long decimal", f"SELECT CAST(number AS DECIMAL(10, 2)) FROM {table('texts')}")

# Each of the following queries had wrong rows, or failed, in some release of Comet.
run("iceberg is not true", "SELECT id FROM ice.shop.accounts WHERE is_deleted IS NOT TRUE ORDER BY id")
run("iceberg is distinct", "SELECT id FROM ice.shop.accounts WHERE region IS DISTINCT FROM 'eu' ORDER BY id")
run("iceberg widened", "SELECT count(*), sum(amount) FROM ice.shop.widened WHERE amount > 10")
run("iceberg named zone", "SELECT hour(from_utc_timestamp(timestamp_seconds(id), 'Europe/Berlin')) FROM ice.shop.accounts")
run("overlap, constant first", f"SELECT id FROM {table('users')} WHERE arrays_overlap(array('vip', 'trial'), tags)")
run("overlap, constant last", f"SELECT id FROM {table('users')} WHERE arrays_overlap(tags, array('vip', 'trial'))")
run("guarded division", f"SELECT id FROM {table('products')} WHERE units <> 0 AND revenue / units > 2")
run("guarded constant division", f"SELECT id FROM {table('products')} WHERE units != 0 AND 100 / units > 3")
run("guarded aggregate", f"SELECT id, sum(revenue / units) FILTER (WHERE units <> 0) FROM {table('products')} GROUP BY id ORDER BY id")
run("unmatched element", f"SELECT array_contains(tags, CASE WHEN id < 0 THEN tags[0] END) FROM {table('users')}")
run("moving sum", f"SELECT id, sum(x) OVER (ORDER BY id ROWS 1 PRECEDING) FROM {table('readings')} ORDER BY id")
run("lead without nulls", f"SELECT id, lead(x, 2) IGNORE NULLS OVER (ORDER BY id) FROM {table('readings')} ORDER BY id")
run("try_add", f"SELECT try_add(revenue, units) + units FROM {table('products')}", {"spark.sql.ansi.enabled": "false"})
SKEWED = {"spark.sql.adaptive.advisoryPartitionSizeInBytes": "64k", "spark.sql.files.maxPartitionBytes": "512k"}
rebalanced = f"SELECT /*+ REBALANCE(page) */ * FROM {table('clicks')}"
run("rebalanced groups", f"SELECT page, count(*), count(session) FROM ({rebalanced}) GROUP BY page ORDER BY ALL", SKEWED)
LARGE = {"spark.sql.autoBroadcastJoinThreshold": "-1"}
numbered = f"SELECT *, row_number() OVER (PARTITION BY visitor ORDER BY day) AS n FROM {table('visits')}"
joined = f"{table('orders')} JOIN ({numbered}) ON customer = visitor WHERE n < 100"
run("rank after a join", f"SELECT item, day, dense_rank() OVER (PARTITION BY customer ORDER BY day) FROM {joined} ORDER BY ALL", LARGE)
run("groups after a join", f"SELECT customer, day, count(*) FROM {joined} GROUP BY ALL ORDER BY ALL", LARGE)
ONE_PARTITION = LARGE | {"spark.sql.shuffle.partitions": "1"}
counted = f"SELECT visitor, row_number() OVER (ORDER BY visitor) AS n FROM {table('visits')}"
run(
    "row numbers after a join",
    f"SELECT n FROM {table('orders')} JOIN ({counted}) ON customer = visitor ORDER BY customer, n",
    ONE_PARTITION,
)
gathered = f"(SELECT /*+ REPARTITION(1) */ * FROM {table('visits')})"
pairs = f"SELECT * FROM {gathered} a JOIN {gathered} b USING (visitor, day)"
run("sort after a join", f"SELECT day FROM {table('orders')} JOIN ({pairs}) ON customer = visitor ORDER BY customer, day", ONE_PARTITION)
run("negated sort key", f"SELECT day, n, rank() OVER (PARTITION BY visitor ORDER BY -day) FROM ({numbered}) ORDER BY ALL")

has_comet = spark._jvm.java.lang.ClassLoader.getSystemResource("org/apache/spark/CometPlugin.class") is not None
executor = spark.sparkContext.parallelize([0], 1).map(lambda _: Path(f"/proc/{os.getppid()}/environ").read_text()).first()
print(json.dumps({"queries": results, "driver_has_comet": has_comet, "executor_has_comet": "native-engine.jar" in executor}))
