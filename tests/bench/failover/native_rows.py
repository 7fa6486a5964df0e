"""Whole jobs on stock Spark, and with the native engine on the recommended cluster of job_rows.py.

Both clusters have the same Spark version and one executor with the same cores. The native executor divides the stock executor's heap
between its heap and off-heap memory. The TPC-H queries come from Spark's test jar, and their rows must equal stock Spark's.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import zipfile
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

import job_rows
from job_rows import Variant
from support.data_servers import CACHE, spark_home

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import maven
from sparkd.core import sizes
from sparkd.shared import native_engine, writes_jar

SPARK_VERSION = "4.1.4"
#: Only the default scale gives the published ratio. A smaller scale is for changes to the benchmark.
SCALE = os.environ.get("BENCH_TPCH_SCALE", "3")
QUERY_COUNT = 22
QUERY_JAR = f"org/apache/spark/spark-sql_2.13/{SPARK_VERSION}/spark-sql_2.13-{SPARK_VERSION}-tests.jar"
QUERY_JAR_CHECKSUM = artifacts.Checksum("sha256", "181d59989b9401e18d0b4bf7903e8a14aace7096d68ca869e92d6b66b2c94c63")
TITLES = {"tpch": f"the {QUERY_COUNT} TPC-H queries at scale {SCALE}", "etl": job_rows.TITLES["etl"], "small": job_rows.TITLES["small"]}


def cached_tables() -> Path:
    """Return the directory of the TPC-H tables in the download cache, and generate them if necessary."""
    tables = CACHE / f"tpch-{SCALE}"
    if not tables.exists():
        unfinished = tables.with_name(f"{tables.name}.part")
        generator = Path(sys.executable).with_name("tpchgen-cli")
        subprocess.run([generator, "parquet", "-s", SCALE, "--parts=8", "--overwrite", f"--output-dir={unfinished}"], check=True)
        unfinished.rename(tables)
    return tables


def download() -> tuple[Path, list[str]]:
    """Return the engine's jar in the download cache, and the TPC-H queries."""
    part = maven.resolve_connectors([native_engine.CONNECTOR], SPARK_VERSION, ["central"], CACHE)
    (engine,) = maven.locked_jars({SPARK_VERSION: part}, ["central"])
    query_jar = spark_extras.Jar("spark-sql-tests.jar", f"{part['central']}/{QUERY_JAR}", QUERY_JAR_CHECKSUM)
    with zipfile.ZipFile(spark_extras.download_jar(query_jar, CACHE)[0]) as archive:
        queries = [archive.read(f"tpch/q{number}.sql").decode() for number in range(1, QUERY_COUNT + 1)]
    return spark_extras.download_jar(engine, CACHE)[0], queries


def with_engine(variant: Variant, jar: Path) -> Variant:
    """Install the engine in a variant's Spark, and return the settings that a worker gives to a driver with --native."""
    home = variant.environ["SPARK_HOME"]
    installed = Path(home, native_engine.JAR)
    installed.parent.mkdir()
    installed.symlink_to(jar)
    with zipfile.ZipFile(jar) as archive:
        Path(spark_extras.native_library_path(str(installed))).write_bytes(
            archive.read(spark_extras.native_library_path_in_jar(os.uname().machine))
        )
    properties = {**variant.properties, **sizes.native_off_heap_properties(variant.properties, ()), **native_engine.plugin_properties({})}
    return Variant(native_engine.add_to_environment(writes_jar.add_to_class_path(variant.environ), home), properties)


def compare_tpch(
    jobs: job_rows.Jobs, queries: list[str], variants: Mapping[str, Variant], report: Callable[[str], None]
) -> dict[str, job_rows.Run]:
    """Run all queries in one application of each variant. Raises AssertionError if any rows differ."""
    runs = {}
    results = {}
    for name, variant in variants.items():
        runs[name], output = jobs.submit([job_rows.PROGRAMS / "tpch.py", cached_tables(), *queries], variant)
        results[name] = [json.loads(line) for line in output.splitlines()]
    for number, (stock, native) in enumerate(zip(results["stock"], results["native"], strict=True), 1):
        report(f"  query {number}: {stock['seconds']:.1f} s and {native['seconds']:.1f} s, {len(stock['rows'])} rows")
        assert native["rows"] == stock["rows"], f"query {number} has other rows than with stock Spark"
        assert native["is_native"] and not stock["is_native"], f"query {number} ran in the wrong engine"
    assert len(results["stock"]) == QUERY_COUNT
    return runs


def measure(scratch: Path, report: Callable[[str], None]) -> Iterator[tuple[str, dict[str, float]]]:
    """Yield each job with its seconds on the variants "stock" and "native".

    The jobs other than TPC-H also run on "ordinary", which is the native variant's cluster without the engine.
    """
    scratch.mkdir()
    source = spark_home(SPARK_VERSION)
    jar, queries = download()
    cached_tables()
    jobs = job_rows.Jobs(scratch)
    offer, properties = job_rows.recommended_settings()
    with (
        job_rows.stock_cluster(scratch / "stock", source, offer, {key: properties[key] for key in job_rows.SIZE_PROPERTIES}) as stock,
        job_rows.recommended_cluster(scratch / "native", source, offer, properties) as recommended,
    ):
        variants = {"stock": stock, "native": with_engine(recommended, jar)}
        for variant in variants.values():  # The first job starts the shuffle service, and loads the jars into the page cache.
            jobs.run("small", variant)
        for job in reversed(TITLES):
            if job == "tpch":
                runs = compare_tpch(jobs, queries, variants, report)
            else:
                runs = {name: jobs.run(job, variant) for name, variant in (variants | {"ordinary": recommended}).items()}
            report(f"  {job}: {runs}")
            cores = {name: [executor["cores"] for executor in run.executors] for name, run in runs.items()}
            assert cores["stock"] and cores["stock"] == cores["native"], f"{job} had different executors on the two clusters\n{runs}"
            yield job, {name: run.seconds for name, run in runs.items()}
