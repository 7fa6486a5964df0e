"""Spark's own commands get a job's properties and variables. One test runs the manual's recipe for a SQL file."""

import re
import shlex
import subprocess
import sys

import pytest
from spark_programs import MARGIN_S, home_of
from spark_runtimes import spark_environ
from support import live_files
from support.project import ROOT

from sparkd.up import LocalCluster

#: In UTC, the day has the totals 20 and 400.
DAILY_SQL = """\
CREATE TEMPORARY VIEW sales (shop STRING, sold TIMESTAMP, amount INT) USING csv OPTIONS (path 'sales.csv');
SELECT shop, sum(amount) FROM sales WHERE to_date(sold) = '${day}' GROUP BY shop ORDER BY shop;
"""
SALES = "north,2027-01-04T17:00:00Z,10\nnorth,2027-01-05T03:00:00Z,20\nsouth,2027-01-05T20:00:00Z,400\n"
PROGRAM = """\
import os, time
from pyspark.sql import SparkSession

spark = SparkSession.builder.getOrCreate()
print(*(spark.conf.get(f"spark.{key}") for key in ("cores.max", "executor.memory", "driver.memory", "sql.session.timeZone")))
print(*spark.sparkContext.parallelize([0], 1).map(lambda _: (time.strftime("%z"), len(os.environ["DB"]))).first())
"""
SECRET = "value-of-db"


@pytest.fixture(scope="module", params=["4.3", pytest.param("3.5", marks=pytest.mark.gate)])
def cluster(request, tmp_path_factory):
    environ = spark_environ(home_of(request.param)) | {"TZ": "UTC"}
    with LocalCluster(tmp_path_factory.mktemp("commands"), environ=environ, masters=1, workers=1, recovery="filesystem") as running:
        yield running


def submit(cluster, directory, *options):
    argv = [sys.executable, "-m", "sparkd.cli", "submit", "--masters={}:{}".format(*cluster.rest[0])]
    argv += ["--env=SPARK_LOCAL_IP=127.0.0.1", *options]
    done = subprocess.run(argv, cwd=directory, capture_output=True, text=True, timeout=MARGIN_S)
    assert done.returncode == 0, done.stderr[-4000:]
    return done.stdout.splitlines()


def test_the_recipe_for_a_sql_file(cluster, tmp_path):
    (tmp_path / "daily.sql").write_text(DAILY_SQL)
    (tmp_path / "sales.csv").write_text(SALES)
    recipe = re.search(r"## Run a SQL file.*?```sh\nsparkd submit (.*?)```", (ROOT / "docs/jobs.md").read_text(), re.DOTALL)[1]
    assert submit(cluster, tmp_path, *shlex.split(recipe.replace("\\\n", ""))) == ["north\t30"]


@pytest.mark.parametrize(
    "program",
    [
        ("--working-dir=.", "--", "spark-submit", "main.py"),
        ("--working-dir=.", "--py=main.py"),
        pytest.param(("--project=.", "--", "spark-submit", "main.py"), marks=pytest.mark.extra),
        pytest.param(("--working-dir=.", "--", "sh", "-c", "pyspark <main.py | grep -E '^(1|[+]0)'"), marks=pytest.mark.extra),
    ],
    ids=["spark-submit", "py", "project", "pyspark"],
)
def test_a_program_gets_the_sizes_and_the_variables(cluster, tmp_path, program):
    project, events = tmp_path / "project", tmp_path / "events"
    for directory in (project, events):
        directory.mkdir()
    (project / "main.py").write_text(PROGRAM)
    (project / "requirements.txt").touch()
    settings = tmp_path / "job.conf"
    settings.write_text(f"spark.eventLog.enabled true\nspark.eventLog.compress false\nspark.eventLog.dir {events}\n")
    options = ["--follow", "--total-executor-cores=1", "--executor-memory=600m", "--memory=700m", f"--properties-file={settings}"]
    output = submit(cluster, project, *options, "--env=TZ=Asia/Tokyo", f"--env=DB={SECRET}", *program)
    assert output == ["1 600m 700m Asia/Tokyo", f"+0900 {len(SECRET)}"]
    event_log = b"".join(live_files.contents(events).values())
    assert b"spark.executorEnv.DB" in event_log and SECRET.encode() not in event_log
