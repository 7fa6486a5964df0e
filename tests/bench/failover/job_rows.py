"""Whole jobs on TPC-H data of scale 1: stock Spark that is sized by hand, and the example's settings with and without security.

Each cluster has one worker with this machine's cores. The drivers run in client mode, because stock Spark has no cluster mode for Python.
Job limits need systemd, so they are not enforced here. DuckDB checks every result.
"""

from __future__ import annotations

import contextlib
import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

import duckdb
import yaml
from apache import Apache
from archived_homes import ROOT, add_archive, linked_home
from ensemble import Ensemble
from security_rows import AUTH, secure_cluster
from spark_programs import home_of

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import recommended
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.java_text import spark_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.property_text import written
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.sizing import Capacity
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import auto_size
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import AutoSizeRequest
from sparkd.config.loader import offered_cores, offered_memory_mb
from sparkd.up import LocalCluster, free_ports

PROGRAMS = Path(__file__).with_name("jobs")
TIMEOUT_S = 1800
#: The memory of a master, a ZooKeeper server and a shuffle service, as on the example's hosts.
SERVICES_MB = 1280
#: The row count and a checksum of all columns, whatever the order of the rows is.
CHECKSUM = "SELECT count(*), sum(hash(COLUMNS(*))) FROM {}"
QUERIES = {
    "aggregations": (
        """SELECT year(l_shipdate), l_shipmode, count(DISTINCT l_suppkey), sum(l_extendedprice * l_discount)
           FROM lineitem GROUP BY 1, 2 ORDER BY 1, 2""",
        """SELECT o_custkey, sum(l_quantity), max(l_receiptdate)
           FROM lineitem JOIN orders ON l_orderkey = o_orderkey GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT 100""",
    ),
    "small": ("SELECT sum(id) FROM range(1000) AS numbers(id)",),
}
TITLES = {"etl": "etl.py", "aggregations": "two aggregations", "small": "a sum of 1,000 numbers"}


@dataclass(frozen=True)
class Variant:
    """A client's settings for one of the running clusters."""

    environ: Mapping[str, str]
    properties: Mapping[str, str]


class Jobs:
    """The generated tables, and the jobs on them."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._tables = directory / "tables"
        generator = Path(sys.executable).with_name("tpchgen-cli")
        subprocess.run(
            [generator, "parquet", "-s", "1", "--tables=lineitem,orders", "--parts=16", f"--output-dir={self._tables}"], check=True
        )
        self._duckdb = duckdb.connect(config={"autoinstall_known_extensions": False})
        self._duckdb.sql("SET enable_progress_bar = false")
        for table in self._tables.iterdir():
            self._duckdb.read_parquet(f"{table}/*.parquet").create_view(table.name)
        self._joined = self._rows(CHECKSUM.format("lineitem JOIN orders ON l_orderkey = o_orderkey"))

    def _rows(self, query: str) -> str:
        return json.dumps(self._duckdb.sql(query).fetchall(), default=str)

    def run(self, job: str, variant: Variant) -> float:
        """Return the seconds from a job's submission until its exit. Raises AssertionError if the job fails or its result is wrong."""
        output = self._directory / "output"
        settings = self._directory / "job.conf"
        settings.write_text(spark_properties({**variant.properties, "spark.driver.host": "127.0.0.1"}))
        program = [PROGRAMS / "etl.py", self._tables, output] if job == "etl" else [PROGRAMS / "queries.py", self._tables, *QUERIES[job]]
        command = [f"{variant.environ['SPARK_HOME']}/bin/spark-submit", "--properties-file", settings, *program]
        time.sleep(2)  # The previous job's executors are still exiting.
        began = time.monotonic()
        done = subprocess.run(command, env=variant.environ, cwd=self._directory, capture_output=True, text=True, timeout=TIMEOUT_S)
        seconds = time.monotonic() - began
        assert done.returncode == 0, f"{job} failed\n{done.stdout[-2000:]}{done.stderr[-2000:]}"
        if job == "etl":
            self._duckdb.read_parquet(f"{output}/*.parquet").create_view("written")
            assert self._rows(CHECKSUM.format("written")) == self._joined, "etl.py wrote other rows than DuckDB's join"
        else:
            assert done.stdout.splitlines() == list(map(self._rows, QUERIES[job])), f"{job}: other rows than DuckDB's\n{done.stdout[:2000]}"
        return seconds


@contextlib.contextmanager
def stock(directory: Path) -> Iterator[Variant]:
    """Run Apache's daemons, for one executor with all cores and three quarters of the worker's memory."""
    environ = linked_home(home_of("4.3"), directory / "home")
    jars = directory / "home/jars"
    size = (offered_cores(), offered_memory_mb())
    with (
        Ensemble(jars, directory / "ensemble", size=1) as ensemble,
        Apache(jars, directory / "apache", ensemble.connect, workers=1, worker_size=size) as apache,
    ):
        sizes = {"spark.executor.memory": f"{offered_memory_mb() * 3 // 4}m", "spark.driver.memory": "2g"}
        yield Variant(environ, {"spark.master": f"spark://{','.join(apache.endpoints)}", **sizes})


def _example_settings() -> tuple[Capacity, dict[str, str]]:
    """Return the offer and the properties that site.yml would compute for this machine from the example inventory."""
    example = yaml.safe_load((ROOT / "inventory/example/group_vars/all/main.yml").read_text())
    defaults = recommended.spark_defaults(recommended.select(recommended.VARIABLES, example) | example)
    decommissioning = written(yaml.safe_load((ROOT / "roles/cluster/vars/main/main.yml").read_text())["cluster_leaving_properties"])
    request = AutoSizeRequest(cores=0, memory_mb=0, services_mb=SERVICES_MB, limits=True, properties=defaults)
    machine = Capacity(offered_cores(), offered_memory_mb() + 1024)
    sizes = auto_size.compute({"local": request}, {"local": machine}, defaults, None)
    print(*sizes.report, sep="\n")
    return sizes.offers["local"], decommissioning | sizes.properties | defaults


@contextlib.contextmanager
def example(directory: Path, environ: Mapping[str, str], secure: bool) -> Iterator[Variant]:
    """Run sparkd with the shuffle service. The worker shares the clients' configuration directory, which the class archive needs."""
    offer, properties = _example_settings()
    shuffle = {"spark.shuffle.service.enabled": "true", "spark.shuffle.service.port": str(free_ports(1)[0])}
    (directory / "worker-1").mkdir(parents=True)
    (directory / "worker-1/conf").symlink_to(f"{environ['SPARK_HOME']}/conf")
    shape = {"masters": 1, "workers": 1, "zookeeper": 1, "cores": offer.cores, "memory_mb": offer.memory_mb, "environ": environ}
    with (secure_cluster if secure else LocalCluster)(directory, properties=shuffle, **shape) as cluster:
        yield Variant(environ, {"spark.master": cluster.master_url, **properties, **shuffle, **(AUTH if secure else {})})


def rounds(scratch: Path, count: int, report: Callable[[str], None]) -> Iterator[tuple[str, dict[str, float]]]:
    """Yield each job of each round with its seconds on the variants "stock", "open" and "secure"."""
    archived = add_archive(linked_home(home_of("4.3"), scratch / "archived"))
    jobs = Jobs(scratch)
    with contextlib.ExitStack() as stack:
        clusters = {
            "stock": stock(scratch / "stock"),
            "open": example(scratch / "open", archived, secure=False),
            "secure": example(scratch / "secure", archived, secure=True),
        }
        variants = []
        for name, cluster in clusters.items():
            variant = stack.enter_context(cluster)
            # The first job starts the shuffle service, which must take its port before the next cluster chooses free ports.
            report(f"  warm-up, {name}: {jobs.run('small', variant):.1f} s")
            variants.append((name, variant))
        for _ in range(count):
            for job in TITLES:
                seconds = {}
                for name, variant in variants:
                    seconds[name] = jobs.run(job, variant)
                    report(f"  {job}, {name}: {seconds[name]:.1f} s")
                yield job, seconds
            variants.reverse()
