"""The role's tasks give new and deployed catalogs their unique constraints. Two real drivers then create the same entries at once."""

# ruff: noqa: S608 - The statements contain only this module's constants.

import contextlib
import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from release_checkouts import RELEASE_0_7_COMMIT
from support.data_servers import ROOT
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import settings, steps

from .catalog_sparks import PASSWORD, Spark, catalog_server

pytestmark = pytest.mark.usefixtures("orphans")
OLD_SETUP = """
import json, sys, types
from ansible_collections.spark_ha.standalone.plugins.modules import table_catalog

module = types.SimpleNamespace(params=json.load(sys.stdin))
assert table_catalog.__file__.startswith(sys.argv[1])
for step in (table_catalog.login, table_catalog.prepare, table_catalog.record):
    step(module)
"""
PLAY = """
- hosts: all
  gather_facts: false
  module_defaults:
    table_catalog: {record: "{{ spark_install_root }}/record"}
  tasks:
    - import_role: {name: spark, tasks_from: catalog_login, rolespec_validate: false}
    - import_role: {name: spark, tasks_from: catalog, rolespec_validate: false}
      when: __spark_catalog_login.tested
"""
CREATE_ORDERS = "CREATE TABLE orders (id BIGINT, day INT) USING parquet PARTITIONED BY (day)"
APPEND = "INSERT INTO orders SELECT id, {day} FROM range(100)"
#: Maps a table of the schema to a statement that adds an entry to it.
CREATIONS = {
    "DBS": "CREATE DATABASE IF NOT EXISTS shop",
    "TBLS": "CREATE TABLE IF NOT EXISTS visits (id INT) USING parquet",
    "FUNCS": "CREATE FUNCTION IF NOT EXISTS absolute AS 'org.apache.hadoop.hive.ql.udf.generic.GenericUDFAbs'",
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with catalog_server(tmp_path_factory, [f"CREATE DATABASE {name}" for name in ("new3", "new4", "deployed")]) as address:
        yield address


class Catalog:
    """A database, and a Spark installation that uses it."""

    def __init__(self, directory, version, url):
        self.url = url
        self.spark = Spark(directory / "spark", version, {"spark_catalog_url": url, "spark_warehouse_dir": f"{directory}/warehouse"})

    def connect(self):
        return steps.open_jdbc_connection(self.spark.installation, settings.parse_url(self.url), PASSWORD)

    def deploy(self):
        """Run the catalog's tasks of site.yml."""
        installation = self.spark.installation
        variables = {"cluster_warehouse_hosts": ["localhost"], "cluster_spark_java": installation.java, "spark_user": installation.user}
        (self.spark.root / "catalog.yml").write_text(PLAY)
        command = ["ansible-playbook", "-i", self.spark.root / "hosts.json", "-e", json.dumps(variables), self.spark.root / "catalog.yml"]
        return subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def deploy_old_release(self):
        """Create the schema and the host's record with the module of release 0.7.0, which created no constraints."""
        collections = self.spark.root / "old"
        checkout = collections / "ansible_collections/spark_ha/standalone"
        checkout.mkdir(parents=True)
        archive = subprocess.check_output(["git", "archive", RELEASE_0_7_COMMIT, "plugins", "daemons"], cwd=ROOT)
        subprocess.run(["tar", "-x"], input=archive, cwd=checkout, check=True)
        options = vars(self.spark.installation) | {"url": self.url, "password": PASSWORD, "warehouse": self.spark.warehouse}
        options |= {"record": f"{self.spark.root}/record", "repeat": False}
        subprocess.run([sys.executable, "-c", OLD_SETUP, collections], input=json.dumps(options), text=True, cwd=collections, check=True)

    @contextlib.contextmanager
    def drivers(self):
        with self.spark.driver() as first, self.spark.driver() as second:
            yield first, second


def sql(driver, statement):
    return driver.evaluate(f"[list(row) for row in spark.sql({statement!r}).collect()]")


def count_by_day(driver):
    assert sql(driver, "REFRESH TABLE orders") == []
    return dict(sql(driver, "SELECT day, count(*) FROM orders GROUP BY day"))


def query_number(connection, query):
    row = connection.createStatement().executeQuery(query)
    row.next()
    return row.getLong(1)


def collide(connection, drivers, table, statement):
    """Run a statement in all drivers. A lock delays their inserts into a table until each driver has found that the entry is missing."""
    waiting = f"""SELECT count(*) FROM pg_locks WHERE relation = '"{table}"'::regclass AND NOT granted"""
    connection.createStatement().execute(f'BEGIN; LOCK TABLE "{table}" IN SHARE MODE')
    with ThreadPoolExecutor() as threads:
        results = [threads.submit(sql, driver, statement) for driver in drivers]
        try:
            until(lambda: query_number(connection, waiting) == len(drivers), 300)
        finally:
            connection.createStatement().execute("COMMIT")
    return [result.result() for result in results]


@pytest.mark.parametrize("version", ["3.5.9", "4.3.0"])
def test_a_new_catalog_keeps_one_entry_of_two_simultaneous_statements(server, tmp_path, version):
    catalog = Catalog(tmp_path, version, f"postgresql://{server}/new{version[0]}")
    done = catalog.deploy()
    assert done.returncode == 0, done.stdout
    with catalog.drivers() as drivers, catalog.connect() as connection:
        assert sql(drivers[0], CREATE_ORDERS) == []
        assert count_by_day(drivers[1]) == {}
        assert collide(connection, drivers, "PARTITIONS", APPEND.format(day=1)) == [[], []]
        assert count_by_day(drivers[0]) == {1: 200}

        for table, statement in CREATIONS.items():
            count = f'SELECT count(*) FROM "{table}"'
            before = query_number(connection, count)
            results = collide(connection, drivers, table, statement)
            print(table, results)
            assert [] in results
            assert query_number(connection, count) == before + 1
        assert sql(drivers[0], "INSERT INTO visits VALUES (-1)") == []
        assert sql(drivers[1], "SELECT absolute(id) FROM visits") == [[1]]


def test_a_deployed_catalog_gets_its_constraints_after_the_printed_repair(server, tmp_path):
    catalog = Catalog(tmp_path, "4.3.0", f"postgresql://{server}/deployed")
    catalog.deploy_old_release()
    with catalog.drivers() as drivers, catalog.connect() as connection:
        driver = drivers[0]
        for statement in (CREATE_ORDERS, APPEND.format(day=0), "CREATE DATABASE other", "CREATE VIEW other.answer AS SELECT 42"):
            assert sql(driver, statement) == []
        assert count_by_day(drivers[1]) == {0: 100}
        for table, statement in {"PARTITIONS": APPEND.format(day=1), **CREATIONS}.items():
            assert collide(connection, drivers, table, statement) == [[], []]
        assert count_by_day(driver) == {0: 100, 1: 400}
        # A job can have added a table to the newer of two databases, and the repair must keep that table.
        connection.createStatement().execute("""UPDATE "TBLS" SET "DB_ID" = (SELECT max("DB_ID") FROM "DBS" WHERE "NAME" = 'shop')
                                                WHERE "TBL_NAME" = 'answer'""")

        done = catalog.deploy()
        print(done.stdout)
        assert done.returncode != 0
        names = ["database shop", "table default.visits", "partition day=1 of default.orders", "function default.absolute"]
        assert re.findall(r"(?m)^ +(\w.*) \(2 entries\)$", done.stdout) == names
        connection.createStatement().execute(re.search(r"(?s)BEGIN;.*?COMMIT;", done.stdout)[0])
        done = catalog.deploy()
        assert done.returncode == 0, done.stdout

        assert collide(connection, drivers, "PARTITIONS", APPEND.format(day=2)) == [[], []]
        assert count_by_day(driver) == {0: 100, 1: 200, 2: 200}
        assert sql(driver, "INSERT INTO visits VALUES (-1)") == []
        assert sql(driver, "SELECT absolute(id) FROM visits UNION ALL SELECT * FROM shop.answer ORDER BY 1") == [[1], [42]]
        for statement in ("DROP TABLE orders", "DROP TABLE visits", "DROP DATABASE shop CASCADE"):
            assert sql(driver, statement) == []
