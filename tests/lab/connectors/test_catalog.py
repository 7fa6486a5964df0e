"""The catalog's setup and Delta Lake's Connect plugin on loopback, with a mounted warehouse and the jars that the role installs."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from connect_servers import Processes, host_variables, render
from s3_jobs import install
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import settings, steps
from sparkd.config import files
from sparkd.up import free_ports

from .catalog_sparks import PASSWORD, Spark, catalog_server

pytestmark = pytest.mark.usefixtures("orphans")
DATABASES = [
    "CREATE DATABASE first_jobs",
    "CREATE DATABASE hand_written",
    "CREATE DATABASE read_only",
    "ALTER DATABASE read_only SET default_transaction_read_only = on",
]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """The address of PostgreSQL."""
    with catalog_server(tmp_path_factory, DATABASES) as address:
        yield address


def test_two_first_jobs_of_different_versions_start_together_and_read_each_others_tables(server, tmp_path):
    stopped_server = f"127.0.0.1:{free_ports(1)[0]}"
    variables = {"spark_catalog_url": f"postgresql://{stopped_server},{server}/first_jobs", "spark_warehouse_dir": f"{tmp_path}/warehouse"}
    sparks = {"old": Spark(tmp_path / "old", "3.5.9", variables), "new": Spark(tmp_path / "new", "4.3.0", variables)}
    steps.check_login(sparks["new"].installation, settings.parse_url(variables["spark_catalog_url"]), PASSWORD)
    assert sparks["new"].prepare() == steps.Contents(f"file:{tmp_path}/warehouse", [])

    def first_job(own, other):
        return sparks[own].run(f"""
def meet(step):
    pathlib.Path("{tmp_path}", step + "-{own}").touch()
    deadline = time.monotonic() + 300
    while not pathlib.Path("{tmp_path}", step + "-{other}").exists() and time.monotonic() < deadline:
        time.sleep(0.01)

meet("started")
spark.sql("CREATE DATABASE {own}")
for mode in ("errorifexists", "overwrite", "append"):
    spark.range(100).selectExpr("id", "id % 2 AS day").write.partitionBy("day").mode(mode).saveAsTable("{own}.orders")
meet("written")
print(spark.table("{other}.orders").count(), *sorted(row[0] for row in spark.sql("SHOW DATABASES").collect()))
""")

    with ThreadPoolExecutor() as threads:
        jobs = list(threads.map(first_job, ["old", "new"], ["new", "old"]))
    assert [job.stdout.split() for job in jobs] == [["200", "default", "new", "old"]] * 2
    assert [job for job in jobs if PASSWORD[:16] in job.stderr] == []


def test_a_hand_written_catalog_keeps_its_tables_and_older_tables_are_registered(server, tmp_path):
    variables = {"spark_catalog_url": f"postgresql://{server}/hand_written", "spark_warehouse_dir": f"{tmp_path}/warehouse"}
    spark = Spark(tmp_path / "spark", "4.3.0", variables | {"spark_connectors": ["delta"]})
    older_tables = """
spark.sql("CREATE DATABASE shop")
rows = spark.range(100).selectExpr("id", "id % 2 AS day")
rows.write.partitionBy("day").saveAsTable("shop.visits")
rows.write.format("delta").saveAsTable("shop.orders")
rows.write.saveAsTable("plain")
"""
    spark.run(older_tables, "--conf", f"{settings.IMPLEMENTATION_KEY}=in-memory")
    spark.run('spark.range(7).write.saveAsTable("known")')  # A hand-written catalog creates its schema in the first job.

    statements = spark.prepare().statements
    assert [line for line in statements if "known" in line] == []
    statements = [line for line in statements if not line.startswith("--")]
    register = f"for statement in {statements!r}:\n    spark.sql(statement)"
    program = """
spark.range(10).selectExpr("id", "2L AS day").write.mode("append").saveAsTable("plain")
print(*(spark.table(name).count() for name in ("known", "plain", "shop.visits", "shop.orders")))
spark.sql("INSERT OVERWRITE plain VALUES (1, 1)")
spark.range(3).selectExpr("id", "2L AS day").write.format("delta").mode("overwrite").saveAsTable("shop.orders")
print(spark.table("plain").count(), spark.table("shop.orders").count())
"""
    assert spark.run(register + program).stdout.split() == ["7", "110", "100", "100", "1", "3"]
    assert spark.prepare().statements == []

    failures = {
        f"{server}/missing": 'database "missing" does not exist',
        f"{server}/read_only": "is read-only",
        f"ada@{server}/hand_written": "pg_hba.conf",
        "host.invalid/hand_written": "UnknownHostException",
    }
    for address, cause in failures.items():
        with pytest.raises(steps.CatalogError, match=cause):
            steps.check_login(spark.installation, settings.parse_url(f"postgresql://{address}"), PASSWORD)


def test_delta_table_works_through_connect_with_spark_4_1(server, tmp_path):
    home = install(tmp_path, {"spark_version": "4.1.4", "spark_connectors": ["delta-connect"]})
    defaults = files.parse_properties((tmp_path / "conf/spark-defaults.conf").read_text())
    defaults |= {"spark.master": "local[1]", "spark.eventLog.enabled": "false", "spark.sql.shuffle.partitions": "1"}
    host = host_variables("a", secure=False) | {"spark_connect_memory": "1g"}
    host["spark_connect_properties"]["spark.databricks.delta.snapshotPartitions"] = 1
    port = host["spark_connect_port"]
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--target", tmp_path, "delta-spark==4.4.1"], check=True)
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--target", tmp_path, "importlib-metadata"], check=True)
    (tmp_path / "connect.sh").write_text(
        render("client/connect.sh.j2", cluster_connect_url=f"sc://127.0.0.1:{port}", computed={"files": []})
    )
    with Processes(home, tmp_path) as processes:
        processes.server(host, defaults)
        until(lambda: not probe.find_readiness_problem("127.0.0.1", port), 300, processes.logs)
        client = processes.client("client", tmp_path)
        table = f"__import__('delta.tables').tables.DeltaTable.forPath(spark, '{tmp_path}/numbers')"
        assert client.evaluate(f"spark.range(10).write.format('delta').save('{tmp_path}/numbers')") is None, processes.logs()
        merge = f"{table}.alias('old').merge(spark.range(5, 15).alias('new'), 'old.id = new.id').whenNotMatchedInsertAll().execute()"
        client.evaluate(f"{merge} is None")
        assert client.evaluate(f"sorted(row.id for row in {table}.toDF().collect())") == list(range(15))
        assert client.evaluate(f"{table}.history().count()") == 2
