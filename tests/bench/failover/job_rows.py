"""Whole jobs on TPC-H data: stock Spark, and sparkd with the recommended defaults, which include security.

Each cluster has one worker, and stock Spark gets the sizes that site.yml computes for sparkd. The drivers run in client mode, because stock
Spark has no cluster mode for Python. Job limits need systemd, so they are not enforced here. DuckDB checks every result.
"""

from __future__ import annotations

import contextlib
import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import duckdb
import yaml
from apache import Apache
from archived_homes import ROOT, add_archive, linked_home
from ensemble import Ensemble
from security_rows import AUTH, secure_cluster
from spark_programs import home_of

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import job_defaults, recommended
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_spark_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import AutoSizeRequest
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_config
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.sizing import Capacity
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import auto_size
from sparkd.up import free_ports

PROGRAMS = Path(__file__).with_name("jobs")
TIMEOUT_S = 1800
TPCH_SCALE = 1
#: The computed sizes leave one core of a single worker for a driver. This host therefore fits exactly one executor, which has four cores.
#: With more executors, dynamic allocation would give a short job fewer executors than stock Spark does.
HOST = Capacity(cores=5, memory_mb=16 * 1024)
SIZE_PROPERTIES = ("spark.executor.cores", "spark.executor.memory", "spark.driver.memory")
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


@dataclass(frozen=True)
class Run:
    """The time from a job's submission until its exit, and the executors that its driver reported."""

    seconds: float
    executors: list[dict[str, int]]


class Jobs:
    """The generated tables, and the jobs on them."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._tables = directory / "tables"
        generator = Path(sys.executable).with_name("tpchgen-cli")
        options = ["-s", str(TPCH_SCALE), "--tables=lineitem,orders", "--parts=16", f"--output-dir={self._tables}"]
        subprocess.run([generator, "parquet", *options], check=True)
        self._duckdb = duckdb.connect(config={"autoinstall_known_extensions": False})
        self._duckdb.sql("SET enable_progress_bar = false")
        for table in self._tables.iterdir():
            self._duckdb.read_parquet(f"{table}/*.parquet").create_view(table.name)
        self._joined = self._rows(CHECKSUM.format("lineitem JOIN orders ON l_orderkey = o_orderkey"))

    def _rows(self, query: str) -> str:
        return json.dumps(self._duckdb.sql(query).fetchall(), default=str)

    def submit(self, program: Sequence[Path | str], variant: Variant) -> tuple[Run, str]:
        """Run a program with its arguments, and also return its output. Raises AssertionError if the program fails."""
        executors = self._directory / "executors.json"
        executors.unlink(missing_ok=True)
        settings = self._directory / "job.conf"
        settings.write_text(format_spark_properties({**variant.properties, "spark.driver.host": "127.0.0.1"}))
        command = [f"{variant.environ['SPARK_HOME']}/bin/spark-submit", "--properties-file", settings, *program]
        time.sleep(2)  # The previous job's executors are still exiting.
        began = time.monotonic()
        done = subprocess.run(command, env=variant.environ, cwd=self._directory, capture_output=True, text=True, timeout=TIMEOUT_S)
        seconds = time.monotonic() - began
        assert done.returncode == 0, f"{program[0]} failed\n{done.stdout[-2000:]}{done.stderr[-2000:]}"
        return Run(seconds, json.loads(executors.read_text())), done.stdout

    def run(self, job: str, variant: Variant) -> Run:
        """Run a job. Raises AssertionError if the job fails or its result is wrong."""
        output = self._directory / "output"
        program = [PROGRAMS / "etl.py", self._tables, output] if job == "etl" else [PROGRAMS / "queries.py", self._tables, *QUERIES[job]]
        run, printed = self.submit(program, variant)
        if job == "etl":
            self._duckdb.read_parquet(f"{output}/*.parquet").create_view("written")
            assert self._rows(CHECKSUM.format("written")) == self._joined, "etl.py wrote other rows than DuckDB's join"
        else:
            assert printed.splitlines() == list(map(self._rows, QUERIES[job])), f"{job}: other rows than DuckDB's\n{printed[:2000]}"
        return run


def recommended_settings() -> tuple[Capacity, dict[str, str]]:
    """Return the worker's offer and the jobs' properties that site.yml computes for HOST."""
    variables = {"spark_daemons": "sparkd", "spark_shuffle_service": True, "spark_auto_size": True}
    defaults = recommended.effective_spark_defaults(variables)
    request = AutoSizeRequest(cores=0, memory_mb=0, services_mb=SERVICES_MB, limits=True, properties=defaults)
    sizes = auto_size.compute_sizes({"local": request}, {"local": HOST}, defaults, None)
    print(*sizes.report, sep="\n")
    computed = job_defaults.computed_properties(variables | {"__preflight_sizes": {"properties": sizes.properties}})
    decommissioning = flatten_properties(
        yaml.safe_load((ROOT / "roles/cluster/vars/main/main.yml").read_text())["cluster_leaving_properties"]
    )
    return sizes.offers["local"], decommissioning | computed | defaults


@contextlib.contextmanager
def stock_cluster(directory: Path, source: Path, offer: Capacity, properties: Mapping[str, str]) -> Iterator[Variant]:
    """Run Apache's daemons."""
    environ = linked_home(source, directory / "home")
    jars = directory / "home/jars"
    with (
        Ensemble(jars, directory / "ensemble", size=1) as ensemble,
        Apache(jars, directory / "apache", ensemble.connect, workers=1, worker_size=offer) as apache,
    ):
        yield Variant(environ, {"spark.master": f"spark://{','.join(apache.endpoints)}", **properties})


@contextlib.contextmanager
def recommended_cluster(directory: Path, source: Path, offer: Capacity, properties: Mapping[str, str]) -> Iterator[Variant]:
    """Run a secure sparkd with the shuffle service and the class data archive."""
    environ = add_archive(linked_home(source, directory / "home"))
    conf = Path(environ["SPARK_HOME"]) / "conf"
    (conf / spark_config.JAVA_OPTS_FILE).write_text(spark_config.JAVA_OPTS)
    # The archive applies only if the worker and the clients have the same configuration directory.
    (directory / "cluster/worker-1").mkdir(parents=True)
    (directory / "cluster/worker-1/conf").symlink_to(conf)
    python_site = ROOT / "daemons" / Path(job_defaults.PYTHON_SITE).relative_to("lib")
    shuffle = flatten_properties(spark_config.shuffle_service_properties({"spark_shuffle_port": free_ports(1)[0]}, separate_users=False))
    shape = {"masters": 1, "workers": 1, "zookeeper": 1, "cores": offer.cores, "memory_mb": offer.memory_mb, "environ": environ}
    with secure_cluster(directory / "cluster", shuffle, **shape) as cluster:
        yield Variant(environ | {"PYTHONPATH": str(python_site)}, {"spark.master": cluster.master_url, **properties, **shuffle, **AUTH})


def compare(jobs: Jobs, job: str, variants: Mapping[str, Variant], report: Callable[[str], None]) -> dict[str, float]:
    """Run a job on both variants in their order, and return the seconds. Raises AssertionError unless the executors were the same."""
    runs = {}
    for name, variant in variants.items():
        runs[name] = jobs.run(job, variant)
        report(f"  {job}, {name}: {runs[name].seconds:.1f} s, executors {runs[name].executors}")
    assert runs["stock"].executors, f"{job} reported no executor"
    assert runs["stock"].executors == runs["recommended"].executors, f"{job} had different executors on the two clusters\n{runs}"
    return {name: run.seconds for name, run in runs.items()}


def rounds(scratch: Path, count: int, report: Callable[[str], None]) -> Iterator[tuple[str, dict[str, float]]]:
    """Yield each job of each round with its seconds on the variants "stock" and "recommended", whose order alternates."""
    scratch.mkdir()
    jobs = Jobs(scratch)
    offer, properties = recommended_settings()
    with (
        stock_cluster(scratch / "stock", home_of("4.3"), offer, {key: properties[key] for key in SIZE_PROPERTIES}) as stock,
        recommended_cluster(scratch / "recommended", home_of("4.3"), offer, properties) as sparkd,
    ):
        variants = {"stock": stock, "recommended": sparkd}
        # The first job starts the shuffle service, and loads Spark's jars into the page cache.
        report("Warm-up")
        compare(jobs, "small", variants, report)
        for number in range(1, count + 1):
            report(f"Round {number} of {count}")
            for job in TITLES:
                yield job, compare(jobs, job, variants, report)
            variants = dict(reversed(variants.items()))
