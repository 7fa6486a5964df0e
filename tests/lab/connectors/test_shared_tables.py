"""With the catalog's recipe, jobs and a Connect server of different accounts read each other's tables, but no other output."""

import contextlib
import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml
from connect_servers import Processes, render
from local_path_jobs import submit
from s3_jobs import client_environment
from spark_runtimes import runtime_variables
from support.data_servers import block
from support.polling import until
from unshared_cluster import UnsharedCluster

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import settings as connect_settings
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_spark_properties
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.spark_security import PRIVATE_OUTPUT
from sparkd.config import files
from sparkd.config.portability import select_portable_defaults
from sparkd.config.precedence import PORTABLE_FILE
from sparkd.processes.launching import launch
from sparkd.shared import writes_jar
from sparkd.up import free_ports

from .catalog_sparks import SESSION, Spark, catalog_server

pytestmark = pytest.mark.usefixtures("orphans")
ACCOUNTS = {"ada": 61001, "spark-connect": 61002}
#: The tables that JOB writes, with their numbers of rows.
TABLES = {"orders": 200, "shop.visits": 100, "shop.notes": 100, "shop.payments": 100, "events": 100}
JOB = """
import sys
rows = spark.range(0, 100, 1, 1).selectExpr("id", "id % 2 AS day")
spark.sql("CREATE TABLE orders (id BIGINT, day BIGINT) USING parquet PARTITIONED BY (day)")
rows.write.insertInto("orders")
rows.selectExpr("id", "7").write.insertInto("orders")
rows.selectExpr("*", "1 AS hour").write.partitionBy("day", "hour").saveAsTable("events")
spark.sql("CREATE DATABASE shop")
rows.write.partitionBy("day").saveAsTable("shop.visits")
rows.write.option("partitionOverwriteMode", "dynamic").insertInto("shop.visits", overwrite=True)
spark.conf.set("hive.exec.dynamic.partition.mode", "nonstrict")
rows.write.format("hive").partitionBy("day").saveAsTable("shop.notes")
rows.write.format("delta").saveAsTable("shop.payments")
rows.write.partitionBy("day").parquet(sys.argv[1] + "/files")
rows.write.format("delta").save(sys.argv[1] + "/delta")
"""


class Host:
    """A Spark installation and a warehouse that the ACCOUNTS can use."""

    def __init__(self, other_users, version, server):
        self.root = other_users.directory
        self.warehouse = self.root / "warehouse"
        # The name starts like the warehouse's, but the directory is not in the warehouse.
        self.elsewhere = self.root / "warehouse-old"
        recipe = yaml.safe_load(block("One catalog", "yaml", {"db.example.com": server}))
        variables = {"spark_warehouse_dir": str(self.warehouse), "spark_connectors": ["delta"], "spark_defaults": PRIVATE_OUTPUT}
        self.spark = Spark(self.root / "spark", version, recipe | variables)
        self.python = runtime_variables(self.spark.home).get("PYSPARK_PYTHON") or other_users.python

        # The installation links to the download cache, which other accounts may be unable to read.
        links = self.spark.home.rename(self.root / "links")
        subprocess.run(["sh", "-c", 'cp -rlLT "$0" "$1" || cp -rLT --remove-destination "$0" "$1"', links, self.spark.home], check=True)
        self.jar = shutil.copy(writes_jar.PATH, self.root)
        self.python_site = shutil.copytree(launch.PYTHON_SITE, self.root / "site")
        for directory in (self.warehouse, self.elsewhere, self.spark.root):
            directory.mkdir(exist_ok=True)
            directory.chmod(0o3777)
        names = "".join(f"{name}:x:{uid}:{uid}::/:\n" for name, uid in ACCOUNTS.items())
        (self.root / "passwd").write_text(Path("/etc/passwd").read_text() + names)

    def as_account(self, name):
        """Return the start of a command that runs as an account with a private umask. Hadoop needs a name for the account."""
        home = self.root / name
        home.mkdir()
        os.chown(home, ACCOUNTS[name], ACCOUNTS[name])
        script = f'mount --bind {self.root}/passwd /etc/passwd && cd {home} && umask 077 && exec "$@"'
        ids = [f"--reuid={ACCOUNTS[name]}", f"--regid={ACCOUNTS[name]}", "--clear-groups"]
        variables = [f"{writes_jar.VARIABLE}={self.jar}", f"PYSPARK_PYTHON={self.python}", f"TMPDIR={home}", f"HOME={home}"]
        variables.append(f"SPARK_SUBMIT_OPTS=-Djava.io.tmpdir={home} -Dhive.exec.scratchdir={home}/hive")
        with_site = ["sh", "-c", 'PYTHONPATH="$0:$PYTHONPATH" exec "$@"', self.python_site]
        return ["unshare", "--mount", "sh", "-c", script, "sh", "setpriv", *ids, "env", *variables, *with_site]

    def run_job(self, directory):
        """Run JOB as root on a cluster, whose executor is a separate process."""
        defaults = files.parse_properties((self.spark.root / "conf/spark-defaults.conf").read_text())
        del defaults["spark.master"]
        defaults["spark.eventLog.enabled"] = "false"
        environ = os.environ | {"SPARK_HOME": str(self.spark.home)}
        options = {"masters": 1, "workers": 1, "cores": 2, "recovery": "none", "environ": environ, "properties": defaults}
        os.umask(0o077)
        with UnsharedCluster(directory, **options) as cluster:
            for conf in cluster.directory.glob("*/conf"):
                (conf / PORTABLE_FILE).write_text(format_spark_properties(select_portable_defaults(defaults)))
            submit(cluster, {"main.py": SESSION + JOB}, "--", str(self.elsewhere))
        os.umask(0o022)

    @contextlib.contextmanager
    def notebook(self, directory):
        """Run a Connect server with its own account, and yield a client."""
        (port,) = free_ports(1)
        command = connect_settings.server_command(str(self.spark.home), f"{self.spark.root}/conf/spark-defaults.conf")
        command += ["--master", "local[1]", "--conf=spark.ui.enabled=false", "--conf=spark.eventLog.enabled=false"]
        command += ["--conf=spark.connect.grpc.binding.address=127.0.0.1", f"--conf=spark.connect.grpc.binding.port={port}"]
        command += ["--conf=spark.databricks.delta.snapshotPartitions=1"]
        script = render("client/connect.sh.j2", cluster_connect_url=f"sc://127.0.0.1:{port}", computed={"files": []})
        (directory / "connect.sh").write_text(script)
        with Processes(self.spark.home, directory) as processes:
            processes._start("server", [*self.as_account("spark-connect"), *command], env=client_environment(self.spark.home))
            until(lambda: not probe.find_readiness_problem("127.0.0.1", port), 300, processes.logs)
            yield processes.client("client", directory)


def count_rows(client, tables):
    return {table: client.evaluate(f"len(spark.table({table!r}).collect())") for table in tables}


def expect_errors_for_a_private_table(host, client):
    """Stock Spark reads the partitions below a private directory as empty."""
    (host.warehouse / "orders").chmod(0o700)
    for query in ("SELECT count(*) FROM orders", "SELECT (SELECT count(*) FROM orders)"):
        assert "Permission denied: the account" in str(client.evaluate(f"spark.sql({query!r}).first()[0]"))
    (host.warehouse / "orders").chmod(0o755)

    (host.warehouse / "events/day=1").chmod(0o700)
    client.evaluate("spark.catalog.refreshTable('events')")
    assert "this account cannot enter" in str(client.evaluate("spark.table('events').count()"))
    (host.warehouse / "events/day=1").chmod(0o755)


def paths_with_modes(directory, modes):
    return [path for path in directory.rglob("*") if path.stat().st_mode & 0o777 in modes]


@pytest.mark.parametrize("version", ["3.5.9", "4.3.0"])
def test_accounts_read_each_others_tables_but_no_other_output(other_users, tmp_path, tmp_path_factory, version):
    with catalog_server(tmp_path_factory, ["CREATE DATABASE metastore"]) as server:
        host = Host(other_users, version, server)
        host.run_job(tmp_path)
        assert paths_with_modes(host.warehouse, (0o644, 0o755)) == list(host.warehouse.rglob("*"))
        assert paths_with_modes(host.elsewhere, (0o600, 0o700)) == list(host.elsewhere.rglob("*")) != []

        with host.spark.driver([*host.as_account("ada"), host.python]) as ada:
            assert count_rows(ada, TABLES) == TABLES
            assert ada.evaluate("spark.sql('INSERT INTO orders VALUES (1, 1)').count()").startswith("error:")
            assert ada.evaluate(f"spark.read.parquet('{host.elsewhere}/files').count()").startswith("error:")
            assert ada.evaluate("spark.range(10).write.saveAsTable('of_ada')") is None
            expect_errors_for_a_private_table(host, ada)
            if version.startswith("3."):
                return  # Spark 3.5 has no Connect server.
            with host.notebook(tmp_path) as notebook:
                assert count_rows(notebook, [*TABLES, "of_ada"]) == TABLES | {"of_ada": 10}
                expect_errors_for_a_private_table(host, notebook)
                assert notebook.evaluate("spark.range(20).write.saveAsTable('of_notebook')") is None
            assert count_rows(ada, ["of_notebook"]) == {"of_notebook": 20}
