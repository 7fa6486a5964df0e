"""The example inventory's Spark and sizes with the recipes for S3 and the catalog, on a secure lab with separate users."""

import json
import os

import pyarrow
from client_runtimes import connect_virtualenv
from labs import GATEWAY, run
from pyarrow.dataset import dataset
from pyarrow.parquet import ParquetWriter
from support.data_servers import block

from ..data_services import read_event_log

REFERENCE = "reference/connectors.md"
START = "from pyspark.sql import SparkSession\nspark = SparkSession.builder.getOrCreate()\n"


def job(laptop, code, *options, bundle="ada"):
    """Run a program that never calls spark.stop(), and return its output."""
    (laptop.project / "main.py").write_text(START + code)
    return laptop.submit("--follow", *options, "--py", "main.py", bundle=bundle)


def through_connect(laptop, home, code):
    libraries = ":".join(map(str, home.glob("python/lib/*.zip")))
    python = connect_virtualenv() / "bin/python"
    return laptop.shell(python, "-c", START + code, scripts=("connect.sh",), PYTHONPATH=libraries, SPARK_HOME=str(home)).strip()


def append(first, last):
    return f'spark.range({first}, {last}).write.mode("append").saveAsTable("orders")\n'


def test_jobs_shells_and_connect_share_a_table(lab, servers, laptop, tmp_path, home):
    count = 'print("rows:", spark.table("orders").count(), spark.table("orders").distinct().count())\n'
    job(laptop, 'spark.range(5).write.saveAsTable("orders")')
    job(laptop, 'spark.range(1000).write.mode("overwrite").saveAsTable("orders")')
    job(laptop, append(1000, 2000), bundle="bob")
    assert through_connect(laptop, home, append(2000, 3000) + count) == "rows: 3000 3000"

    shell = ["podman", "exec", "-i", "-w", "/tmp", "spark-c", "runuser", "-u", "spark-ada", "--", "bash", "-lc"]
    shell.append("PYSPARK_DRIVER_PYTHON_OPTS=-i pyspark")  # Without a terminal, Python would skip the shell's startup file.
    assert "rows: 4000 4000" in run(*shell, input=append(3000, 4000) + count)

    properties = block("The Hive catalog", "properties", {"db.example.com": servers.database, "PASSWORD": servers.password}, REFERENCE)
    keys = block("S3", "properties", zip(("ACCESS_KEY", "SECRET_KEY"), servers.s3.keys["cluster"], strict=True))
    (tmp_path / "catalog").write_text(keys + properties)
    shell = [home / "bin/spark-sql", "--conf", f"spark.driver.host={GATEWAY}"]
    shell += ["--load-spark-defaults", "--properties-file", tmp_path / "catalog"]
    laptop.shell(*shell, "-e", "INSERT INTO orders SELECT id FROM range(4000, 5000)", scripts=("env.sh", "connectors.sh"))

    lab.on_host("spark-a", "systemctl restart spark-connect")
    assert through_connect(laptop, home, count) == "rows: 5000 5000"
    assert servers.s3.column("lake/warehouse/orders") == list(range(5000))
    assert job(laptop, block("S3", "python") + "print(sorted(orders.id) == list(range(5000)))") == "True"


def test_the_bundles_have_neither_the_catalogs_password_nor_the_s3_keys(lab, servers):
    contents = [path.read_bytes() for user in ("ada", "bob") for path in (lab.bundles / user).iterdir() if path.is_file()]
    assert any(servers.s3.url.encode() in content for content in contents)
    assert [secret for secret in (servers.password, *servers.s3.keys["cluster"]) if secret.encode() in b"".join(contents)] == []


def test_another_user_reads_the_password_but_not_a_table_on_a_mounted_directory(lab, servers, laptop):
    (lab.shared / "data/warehouse").mkdir(exist_ok=True)
    (lab.shared / "data/warehouse").chmod(0o3777)
    job(
        laptop,
        "spark.sql(\"CREATE DATABASE mounted LOCATION 'file:/srv/shared/data/warehouse'\")\n"
        'spark.range(10).write.saveAsTable("mounted.saved")\n'
        'spark.sql("CREATE TABLE mounted.created (id BIGINT) USING parquet")\n'
        'spark.range(10).write.insertInto("mounted.created")\n',
    )
    for name in ("saved", "created"):
        table = lab.shared / "data/warehouse" / name
        assert sorted(dataset(table).to_table()["id"].to_pylist()) == list(range(10))
        assert [path for path in (table, *table.iterdir()) if path.stat().st_mode & 0o077] == []
    code = """
print(spark.conf.get("spark.hadoop.javax.jdo.option.ConnectionPassword"))
print(*sorted(table.tableName for table in spark.sql("SHOW TABLES IN mounted").collect()))
try:
    print(spark.table("mounted.saved").count())
except Exception:
    print("failed")
"""
    assert job(laptop, code, bundle="bob").splitlines() == [servers.password, "created saved", "failed"]


def test_the_event_log_is_finished_and_hides_only_submitted_secrets(lab, servers, laptop, tmp_path):
    (tmp_path / "secret").write_text("spark.submitted.password first-canary\n")
    code = 'spark.conf.set("spark.own.password", "second-canary")\nspark.range(10).collect()\nprint(spark.sparkContext.applicationId)'
    application = job(laptop, code, "--load-spark-defaults", "--properties-file", tmp_path / "secret")
    events = read_event_log(lab, application)
    assert [secret for secret in (servers.password, "first-canary", "second-canary") if secret in events] == ["second-canary"]


def test_follow_warns_about_a_streams_unshared_state(laptop):
    code = """
counts = spark.readStream.format("rate-micro-batch").option("rowsPerBatch", 10).load().groupBy("value").count()
query = counts.writeStream.outputMode("complete").start(format="noop", checkpointLocation="/tmp/checkpoint")
while not query.lastProgress or query.lastProgress["batchId"] < 3:
    query.awaitTermination(1)
query.stop()
"""
    (laptop.project / "main.py").write_text(START + code)
    # The driver takes all cores of its worker, so the executors run on the other host.
    command = "sparkd submit --follow --working-dir . --cores 2 --memory 1g --conf spark.sql.shuffle.partitions=2 --py main.py 2>&1"
    assert "warning: A stream's checkpoint is not shared" in laptop.shell("sh", "-c", command)


def test_a_job_with_the_default_sizes_rewrites_a_gigabyte(lab, servers, laptop):
    groups_per_file, rows_per_group, row_bytes = 4, 128_000, 1000
    schema = pyarrow.schema({"id": pyarrow.int64(), "payload": pyarrow.binary()})
    total = 0
    for number in range(2):
        with ParquetWriter(f"lake/data/large/{number}.parquet", schema, filesystem=servers.s3.files) as writer:
            for _ in range(groups_per_file):
                payloads = [os.urandom(row_bytes) for _ in range(rows_per_group)]
                writer.write_table(pyarrow.table([range(total, total + rows_per_group), payloads], schema=schema))
                total += rows_per_group
    code = """
spark.read.parquet("s3a://lake/data/large").write.parquet("s3a://lake/data/rewritten")
print(spark.sparkContext.applicationId, spark.conf.get("spark.executor.memory"))
"""
    application, heap = job(laptop, code).split()
    print(f"executor heap: {heap}")
    assert int(heap.removesuffix("m")) < 1500
    assert servers.s3.column("lake/data/rewritten") == list(range(total))
    assert sum(info.size for info in servers.s3.files.get_file_info(servers.s3.objects("lake/data/rewritten"))) > 10**9
    events = [json.loads(line) for line in read_event_log(lab, application).splitlines()]
    assert {event["Task End Reason"]["Reason"] for event in events if event["Event"] == "SparkListenerTaskEnd"} == {"Success"}
