"""The manual's checks for damage by release 0.7.0 find exactly the damage. Stock Spark produces the damaged tables."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import zipfile
from collections.abc import Mapping
from pathlib import Path

import pytest
from pyspark_apps import environment
from spark_programs import MARGIN_S, home_of
from support.polling import until
from support.project import ROOT

from sparkd.client import wait_until_ended
from sparkd.up import LocalCluster

pytestmark = pytest.mark.gate

PAGE = (ROOT / "docs/check-results-of-0.7.md").read_text()
#: Writes the tables and the event logs to its working directory. It then runs queries.json, and stores the printed text in outputs.json.
PROGRAM = """
import contextlib, io, json, pathlib
from py4j.protocol import Py4JJavaError
from pyspark.errors import PySparkException
from pyspark.sql import SparkSession, functions as F

here = pathlib.Path.cwd()
(here / "events").mkdir()
spark = SparkSession.builder.config("spark.eventLog.enabled", True).config("spark.eventLog.dir", f"{here}/events").getOrCreate()
rows = spark.range(1, 6, numPartitions=1).selectExpr("id", "concat('2027-01-0', id) AS day", "id * 10 AS amount")
for name in ("intact", "recomputed", "repeated", "lost"):
    rows.write.partitionBy("day").parquet(f"data/{name}")

rows.where("id = 2").write.partitionBy("day").parquet("data/repeated", mode="append")
with contextlib.suppress(Py4JJavaError, PySparkException):
    rows.select(F.raise_error(F.col("day")).cast("long").alias("id")).write.parquet("data/lost/day=2027-01-03", mode="overwrite")
(here / "data/ignored/_temporary/0").mkdir(parents=True)
rows.write.parquet("data/ignored", mode="ignore")
rows.replace(40, 41, "amount").write.partitionBy("day").parquet("data/wrong")
placeholders = {"2027-01-01": "{{ scheduled_date }}", "2027-01-02": "$2027-01-02", "2027-01-04": None}
rows.replace(placeholders, subset="day").write.partitionBy("day").parquet("data/misdated")

# Spark logs the first property with each job. It logs the other properties with each query, and redacts the last one there.
for name in ("spark.shop.password", "shop.api.key", "fs.s3a.secret.key"):
    spark.conf.set(name, "exposed")
rows.collect()
spark.stop()

spark = SparkSession.builder.config("spark.eventLog.enabled", False).enableHiveSupport().getOrCreate()
for name in ("intact", "doubled"):
    spark.read.parquet("data/intact").write.partitionBy("day").saveAsTable(name)
# A catalog of 0.7.0 had no unique constraint, so two simultaneous appends could insert the same partition.
catalog = spark._jvm.org.apache.derby.jdbc.EmbeddedDriver().connect("jdbc:derby:metastore_db", spark._jvm.java.util.Properties())
catalog.createStatement().execute("DROP INDEX UNIQUEPARTITION")
catalog.createStatement().execute('''
    INSERT INTO PARTITIONS (PART_ID, CREATE_TIME, LAST_ACCESS_TIME, PART_NAME, SD_ID, TBL_ID)
    SELECT 1000, 0, 0, PART_NAME, PARTITIONS.SD_ID, TBLS.TBL_ID FROM PARTITIONS JOIN TBLS ON PARTITIONS.TBL_ID = TBLS.TBL_ID
    WHERE TBL_NAME = 'doubled' AND PART_NAME = 'day=2027-01-02'
''')

outputs = {}
for name, query in json.loads((here / "queries.json").read_text()).items():
    with contextlib.redirect_stdout(io.StringIO()) as output:
        exec(query, {})
    outputs[name] = output.getvalue()
(here / "outputs.json").write_text(json.dumps(outputs))
"""
#: The rows of each result that a query shows, by the query's heading and the name of the table.
EXPECTED_RESULTS = {
    ("Find repeated keys", "intact"): [[]],
    ("Find repeated keys", "repeated"): [["2 2"]],
    ("Find partitions that the catalog lists twice", "intact"): [[]],
    ("Find partitions that the catalog lists twice", "doubled"): [["day=2027-01-02 2"]],
    ("Find missing days", "intact"): [[]],
    ("Find missing days", "lost"): [["2027-01-03"]],
    ("Find missing days", "misdated"): [["2027-01-01", "2027-01-02", "2027-01-04"]],
    ("Compare a table with its source", "intact"): [[], []],
    ("Compare a table with its source", "lost"): [["3 30 2027-01-03"], []],
    ("Compare a table with its source", "repeated"): [[], ["2 20 2027-01-02"]],
    ("Compare a table with its source", "wrong"): [["4 40 2027-01-04"], ["4 41 2027-01-04"]],
    ("Find invalid dates", "intact"): [[]],
    ("Find invalid dates", "misdated"): [["$2027-01-02 1", "NULL 1", "{{ scheduled_date }} 1"]],
    ("Find secrets in event logs", "intact"): [["shop.api.key", "spark.shop.password"]],
}


def read_code_block(heading: str, replacements: Mapping[str, str | Path]) -> str:
    """Return the first code block below a heading of the page, with the example's names replaced."""
    code = re.search(rf"(?s)# {heading}\n.*?```\w+\n(.*?)```", PAGE)[1]
    for example, actual in replacements.items():
        code = code.replace(example, str(actual))
    return code


def build_query(heading: str, table: str) -> str:
    """Return the page's query for one of PROGRAM's tables."""
    # The table with the doubled partition has intact files.
    directory = "intact" if table == "doubled" else table
    replacements = {
        "/srv/shared/data/orders": f"data/{directory}",
        "/srv/shared/data": "data",
        "PARTITIONS orders": f"PARTITIONS {table}",
        "s3a://logs/spark-history": "events",
    }
    return read_code_block("Prepare the queries", replacements) + read_code_block(heading, replacements)


def parse_shown_results(output: str) -> list[list[str]]:
    """Return the sorted rows of each table that DataFrame.show() has printed, with one space between the cells."""
    bodies = re.findall(r"(?m)^\+[-+]+\n\|.*\n\+[-+]+\n((?:\|.*\n)*)\+[-+]+$", output)
    return [sorted(" ".join(row.replace("|", " ").split()) for row in body.splitlines()) for body in bodies]


def run_commands(heading: str, replacements: Mapping[str, str | Path], **variables: str) -> list[str]:
    """Run the page's shell commands below a heading, and return the lines that they print."""
    environ = os.environ | variables | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    done = subprocess.run(["sh", "-c", read_code_block(heading, replacements)], env=environ, capture_output=True, text=True, timeout=120)
    assert done.stderr == ""
    return done.stdout.splitlines()


def write_archive(path: Path, *names: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w") as archive:
        for name in names:
            archive.writestr(name, "")


def test_the_queries_find_exactly_the_damage(tmp_path: Path) -> None:
    queries = {" / ".join(case): build_query(*case) for case in EXPECTED_RESULTS}
    (tmp_path / "queries.json").write_text(json.dumps(queries))
    (tmp_path / "main.py").write_text(PROGRAM)
    home = home_of("4.3")
    properties = {"spark.ui.enabled": "false", "spark.sql.shuffle.partitions": "1", "spark.hadoop.fs.s3a.session.token": "redacted"}
    command = [home / "bin/spark-submit", "--master", "local[1]", "main.py"]
    environ = environment(home, tmp_path / "conf", properties)
    done = subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True, timeout=2 * MARGIN_S)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]

    outputs = json.loads((tmp_path / "outputs.json").read_text())
    assert {case: parse_shown_results(outputs[" / ".join(case)]) for case in EXPECTED_RESULTS} == EXPECTED_RESULTS
    remains = run_commands("Find the remains of killed writes", {"/srv/shared": tmp_path})
    assert remains == [f"{tmp_path}/data/ignored/_temporary"]


def test_the_listings_find_repeated_failed_and_killed_drivers(tmp_path: Path) -> None:
    with LocalCluster(tmp_path / "cluster", masters=1, workers=1, recovery="none") as cluster:
        client = cluster.client()

        def submit(name: str, script: str, **options: int) -> str:
            return client.submit({"kind": "command", "name": name, "argv": ["/bin/sh", "-c", script], "memory_mb": 64, **options}, name)

        intact = submit("intact", "true", retries=1)
        retried = submit("retried", 'test "$SPARKD_ATTEMPT" = 2', retries=1)
        restarted = submit("restarted", f"test -e {tmp_path}/started || ! touch {tmp_path}/started", supervise=True)
        failed = submit("failed", "false")
        killed = submit("killed", "sleep 300")
        until(lambda: client.driver(killed)["state"] == "RUNNING")
        client.kill(killed)
        for driver in (intact, retried, restarted, failed, killed):
            wait_until_ended(client, driver, print)

        host, port = cluster.rest[0]
        repeated = run_commands("Find jobs that ran more than once", {}, SPARKD_MASTERS=f"{host}:{port}")
        unsuccessful = run_commands("Find failed drivers", {}, SPARKD_MASTERS=f"{host}:{port}")
    assert sorted(repeated) == [f"{retried} retried", f"{restarted} restarted"]
    assert [line.split()[0] for line in unsuccessful if line.startswith("driver-")] == [failed, killed]


def test_the_search_of_the_uploads_finds_only_environment_files(tmp_path: Path) -> None:
    write_archive(tmp_path / "uploads/intact", "main.py", "shop/environment.py", ".environment", ".env/pyvenv.cfg")
    write_archive(tmp_path / "uploads/project", "main.py", ".env", ".envrc")
    write_archive(tmp_path / "schedule-files/nightly", "shop/.env.production")
    (tmp_path / "uploads/program").write_text("print('This upload is not an archive.')\n")
    replacements = {"/var/lib/spark-master/sparkd": tmp_path, "/opt/spark-ha/python3": sys.executable}
    lines = run_commands("Find uploaded environment files", replacements)
    found = [line.split()[0].removeprefix(f"{tmp_path}/") for line in lines]
    assert found == ["uploads/project:.env", "uploads/project:.envrc", "schedule-files/nightly:shop/.env.production"]


def test_the_search_of_the_cache_lists_each_version_of_one_package(tmp_path: Path) -> None:
    cache = tmp_path / ".cache/sparkd/requirements"
    write_archive(cache / "intact.zip", "shop_utils-1.2.dist-info/METADATA", "shop_utils-1.2.dist-info/RECORD", "shop_utils/__init__.py")
    write_archive(cache / "replaced.zip", "shop_utils-99.0.dist-info/METADATA", "other_shop_utils-3.0.dist-info/METADATA")
    versions = run_commands("List the installed versions of a private package", {}, HOME=str(tmp_path))
    assert versions == ["shop_utils-1.2.dist-info", "shop_utils-99.0.dist-info"]
