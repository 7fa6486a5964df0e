"""The caches of two sessions of a real Connect server. A second server stands for a job, whose writes the first server does not notice."""

from __future__ import annotations

import dataclasses
import shutil
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from connect_servers import Client, Processes, host_variables
from pyspark_apps import JAVA
from s3_jobs import install
from spark_programs import MARGIN_S
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe
from sparkd.config import files

pytestmark = [pytest.mark.gate, pytest.mark.timeout(1200)]

CONNECTORS = {"4.3.0": ["delta"], "4.1.4": ["delta", "iceberg"]}
PROPERTIES = {
    "spark.master": "local[1]",
    "spark.ui.enabled": "false",
    "spark.sql.shuffle.partitions": "1",
    "spark.databricks.delta.snapshotPartitions": "1",
    "spark.sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog",
    "spark.sql.catalog.lake.type": "hadoop",
    # Each session would otherwise keep a table's snapshot until 30 s after its last use, also without cache().
    "spark.sql.catalog.lake.cache-enabled": "false",
}
PATHS = ["parquet path", "delta path"]
TABLES = ["parquet table", "hive table", "delta table", "iceberg table"]


@dataclasses.dataclass
class Table:
    """A table with the column `id`. The methods return expressions for a client."""

    format: str
    path: Path
    name: str = ""

    @property
    def sql_name(self) -> str:
        return self.name or f"{self.format}.`{self.path}`"

    @property
    def rows(self) -> str:
        return f"spark.table('{self.name}')" if self.name else f"spark.read.format('{self.format}').load('{self.path}')"

    def write(self, count: int, mode: str = "append") -> str:
        writer = f"spark.range({count}).write.mode('{mode}')"
        return f"{writer}.insertInto('{self.name}')" if self.name else f"{writer}.format('{self.format}').save('{self.path}')"


def run(client: Client, expression: str) -> None:
    result = client.evaluate(f"[{expression}] and None")
    assert result is None, f"{expression}: {result[:500]}"


def count(client: Client, rows: str) -> Any:
    """Return the number of rows. Delta Lake and Iceberg could answer count() from their metadata."""
    return client.evaluate(f"len({rows}.collect())")


@dataclasses.dataclass
class Team:
    """Ada and Bob have sessions on one server, and the job has a session on the other server."""

    directory: Path
    connectors: list[str]
    ada: Client
    bob: Client
    job: Client

    def create(self, kind: str) -> Table:
        """Create a table with 100 rows in Ada's session."""
        table_format, access = kind.split()
        if table_format == "iceberg" and "iceberg" not in self.connectors:
            pytest.skip("not applicable: Iceberg has no release for this Spark version")
        name = f"t{uuid.uuid4().hex}"
        table = Table(table_format, self.directory / "tables" / name)
        if table_format == "iceberg":
            table.name = f"lake.shop.{name}"
            run(self.ada, f"spark.sql('CREATE TABLE {table.name} (id BIGINT) USING iceberg')")
        elif access == "table":
            table.name = name
            run(self.ada, f"spark.sql('CREATE TABLE {name} (id BIGINT) USING {table_format} LOCATION \"{table.path}\"')")
        run(self.ada, table.write(100))
        return table

    def append_in_job(self, table: Table) -> None:
        """Append 100 rows. The servers share only Iceberg's catalog, so the job writes the other tables by their paths."""
        if table.format != "iceberg":
            table = Table("csv" if table.format == "hive" else table.format, table.path)
        run(self.job, table.write(100))

    def cached_blocks(self) -> int:
        """Return the number of cached partitions on the disk of Ada's and Bob's server."""
        return len(list((self.directory / "scratch").glob("blockmgr-*/*/rdd_*")))


def start_server(processes: Processes, name: str, defaults: dict[str, str]) -> Path:
    """Start a server, and return the directory of a client bundle for it."""
    host = host_variables(name, secure=False) | {"spark_connect_memory": "1500m"}
    processes.server(host, defaults)
    until(lambda: not probe.find_readiness_problem("127.0.0.1", host["spark_connect_port"]), MARGIN_S, processes.logs)
    bundle = processes.directory / name
    (bundle / "connect.sh").write_text(f"export SPARK_REMOTE=sc://127.0.0.1:{host['spark_connect_port']}\n")
    return bundle


@pytest.fixture(scope="module", params=["4.3.0", pytest.param("4.1.4", marks=pytest.mark.interop)])
def team(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Team]:
    directory, connectors = tmp_path_factory.mktemp("cache"), CONNECTORS[request.param]
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("JAVA_TOOL_OPTIONS", JAVA)
        home = install(directory, {"spark_version": request.param, "spark_connectors": connectors})
    installed = files.parse_properties((directory / "conf/spark-defaults.conf").read_text())
    defaults = {key: value for key, value in installed.items() if key.startswith("spark.sql.")}
    defaults |= PROPERTIES | {"spark.sql.catalog.lake.warehouse": f"{directory}/iceberg"}
    with Processes(home, directory) as processes:
        own = {"spark.sql.catalogImplementation": "hive", "spark.local.dir": f"{directory}/scratch"}
        notebooks, jobs = start_server(processes, "notebooks", defaults | own), start_server(processes, "jobs", defaults)
        ada, bob, job = processes.client("ada", notebooks), processes.client("bob", notebooks), processes.client("job", jobs)
        yield Team(directory, connectors, ada, bob, job)


@pytest.fixture(autouse=True)
def empty_caches(team: Team) -> None:
    for client in (team.ada, team.bob):
        run(client, "spark.catalog.clearCache()")


@pytest.mark.parametrize("kind", PATHS + TABLES)
def test_a_session_reads_only_its_own_cached_rows(team: Team, kind: str) -> None:
    table = team.create(kind)
    assert count(team.ada, f"{table.rows}.cache()") == 100
    team.append_in_job(table)
    assert (count(team.ada, table.rows), count(team.bob, table.rows)) == (100, 200)

    assert count(team.bob, f"{table.rows}.cache()") == 200
    team.append_in_job(table)
    assert (count(team.ada, table.rows), count(team.bob, table.rows)) == (100, 200)

    run(team.bob, f"{table.rows}.unpersist()")
    run(team.bob, "spark.catalog.clearCache()")
    assert count(team.ada, table.rows) == 100


@pytest.mark.parametrize("kind", PATHS + TABLES)
def test_another_sessions_write_invalidates_the_cache(team: Team, kind: str) -> None:
    table = team.create(kind)
    writes = {"append": (table.write(100), 200), "overwrite": (table.write(300, "overwrite"), 300)}
    if table.format in ("delta", "iceberg"):
        merge = f"MERGE INTO {table.sql_name} t USING (FROM range(170) SELECT id) s ON t.id = s.id WHEN NOT MATCHED THEN INSERT *"
        writes["DELETE"] = (f"spark.sql('DELETE FROM {table.sql_name} WHERE id >= 150')", 150)  # noqa: S608
        writes["MERGE"] = (f"spark.sql('{merge}')", 170)
        writes["UPDATE"] = (f"spark.sql('UPDATE {table.sql_name} SET id = -1 WHERE id < 10')", 160)  # noqa: S608
    queries = [table.rows, f"{table.rows}.where('id >= 0')"]
    counts = {}
    for name, (write, _) in writes.items():
        run(team.ada, "spark.catalog.clearCache()")
        for query in queries:
            run(team.ada, f"{query}.cache().collect()")
        run(team.bob, write)
        counts[name] = count(team.ada, queries[-1])
    assert counts == {name: expected for name, (_, expected) in writes.items()}


@pytest.mark.parametrize("kind", PATHS + TABLES)
def test_another_sessions_refresh_invalidates_the_cache(team: Team, kind: str) -> None:
    table = team.create(kind)
    assert count(team.ada, f"{table.rows}.cache()") == 100
    team.append_in_job(table)
    run(team.bob, f"spark.sql('REFRESH TABLE {table.name}')" if table.name else f"spark.catalog.refreshByPath('{table.path}')")
    assert (count(team.ada, table.rows), count(team.bob, table.rows)) == (200, 200)


def test_a_session_without_a_cache_reads_another_sessions_append(team: Team) -> None:
    table = team.create("parquet table")
    assert count(team.ada, table.rows) == 100
    run(team.bob, table.write(100))
    assert count(team.ada, table.rows) == 200


def test_another_sessions_refresh_of_a_view_invalidates_the_cache_of_a_partitioned_table(team: Team) -> None:
    path = team.directory / "tables/days"
    run(team.ada, f"spark.range(100).selectExpr('id', '1 AS day').write.partitionBy('day').saveAsTable('days', path='{path}')")
    run(team.ada, "spark.sql('CREATE VIEW first_day AS SELECT id FROM days WHERE day = 1')")
    for client in (team.bob, team.ada):
        assert count(client, "spark.table('first_day').cache()") == 100
    team.append_in_job(Table("parquet", path / "day=1"))
    run(team.bob, "spark.sql('REFRESH TABLE first_day')")
    assert count(team.ada, "spark.table('first_day')") == 200


def test_another_sessions_drop_removes_the_cached_rows(team: Team) -> None:
    table = team.create("parquet table")
    until(lambda: team.cached_blocks() == 0)
    assert count(team.ada, f"{table.rows}.persist(StorageLevel.DISK_ONLY)") == 100
    assert team.cached_blocks() == 1
    run(team.bob, f"spark.sql('DROP TABLE {table.name}')")
    until(lambda: team.cached_blocks() == 0)


def test_an_invalidated_query_does_not_get_the_writers_cached_rows(team: Team) -> None:
    orders, returns = team.create("parquet path"), team.create("parquet path")
    both = f"{orders.rows}.union({returns.rows})"
    assert count(team.bob, f"{orders.rows}.cache()") == 100
    team.append_in_job(orders)
    assert count(team.ada, f"{both}.cache()") == 300
    run(team.bob, returns.write(10))
    assert count(team.ada, both) == 310


def test_a_write_succeeds_if_another_sessions_cached_query_is_broken(team: Team) -> None:
    orders, deleted = team.create("parquet path"), team.create("delta path")
    assert count(team.ada, f"{orders.rows}.cache()") == 100
    assert count(team.ada, f"{orders.rows}.union({deleted.rows}).cache()") == 200
    shutil.rmtree(deleted.path)
    run(team.bob, orders.write(10))
    assert count(team.ada, orders.rows) == 110
    assert "Clearing the cache of session" in (team.directory / "notebooks.log").read_text()


def test_a_temporary_view_of_the_same_name_keeps_its_cached_rows(team: Team) -> None:
    table = team.create("delta path")
    run(team.ada, f"{table.rows}.createOrReplaceTempView('orders')")
    run(team.ada, "spark.sql('CACHE TABLE orders')")
    team.append_in_job(table)
    for size in (1, 2):
        run(team.bob, f"spark.range({size}).createOrReplaceTempView('orders')")
    assert count(team.ada, "spark.table('orders')") == 100


def test_streams_and_derived_queries_use_their_sessions_cache(team: Team) -> None:
    table, events = team.create("parquet path"), team.create("parquet path")
    assert count(team.ada, f"{table.rows}.cache()") == 100
    team.append_in_job(table)
    run(team.ada, "spark.sql('RESET')")
    joined = f"spark.readStream.schema('id BIGINT').parquet('{events.path}').join({table.rows}, 'id')"
    for client in (team.ada, team.bob):
        run(client, f"{joined}.writeStream.format('memory').queryName('joined').trigger(availableNow=True).start().awaitTermination()")
    assert (count(team.ada, "spark.table('joined')"), count(team.bob, "spark.table('joined')")) == (100, 200)
    assert count(team.ada, f"{table.rows}.where('id >= 0').cache()") == 100


def test_a_session_that_a_client_clones_has_its_own_cache(team: Team) -> None:
    table = team.create("parquet path")
    assert count(team.ada, f"{table.rows}.cache()") == 100
    team.append_in_job(table)
    assert count(team.ada, table.rows.replace("spark", "spark.cloneSession()", 1)) == 200


def test_a_closed_session_frees_only_its_own_cache(team: Team) -> None:
    table = team.create("parquet path")
    until(lambda: team.cached_blocks() == 0)
    for client in (team.ada, team.bob):
        assert count(client, f"{table.rows}.persist(StorageLevel.DISK_ONLY)") == 100
    assert team.cached_blocks() == 2
    team.append_in_job(table)
    run(team.bob, "spark.stop(), spark := SparkSession.builder.getOrCreate()")
    until(lambda: team.cached_blocks() == 1)
    assert (count(team.ada, table.rows), count(team.bob, table.rows)) == (100, 200)
