"""Retried and overlapping writes to a shared directory keep every row once."""

import json
import os
import re
import shutil
import subprocess
import time
import zipfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from helper_files import HELPERS
from local_path_jobs import OPTIONS, submit
from pyspark_apps import environment
from s3_jobs import APPENDED
from spark_programs import MARGIN_S, home_of
from spark_runtimes import runtime_variables
from support.data_servers import CACHE
from support.project import ROOT
from unshared_cluster import UnsharedCluster

from sparkd.shared import writes_jar

all_versions = pytest.mark.parametrize("line", [pytest.param("4.3", marks=pytest.mark.gate), pytest.param("3.5", marks=pytest.mark.slow)])

ROWS = list(range(1000))
DAY_S = 24 * 3600
#: The tasks mostly sleep, so a worker can offer more cores than the machine has.
CORES = 5


def ids(table, form="parquet"):
    """Read a table as pandas does."""
    from pyarrow.dataset import dataset

    return sorted(dataset(table, format=form).to_table(columns=["id"])["id"].to_pylist())


def staging_directories(table):
    paths = [*table.glob("_temporary/*"), *table.glob("_temporary-*"), *table.glob(".spark-staging-*")]
    return sorted(str(path.relative_to(table)) for path in paths)


def leave_staged_file(table, name, age_days):
    """Create the files of a crashed write whose newest file has the given age. Its directories are older."""
    file = table / name / "task_1/part-0.parquet"
    file.parent.mkdir(parents=True)
    file.touch()
    for path, days in ((file, age_days), (file.parent, 30), (table / name, 30)):
        os.utime(path, (time.time() - days * DAY_S,) * 2)


def cluster_of(directory, line, **options):
    environ = {**os.environ, "SPARK_HOME": str(home_of(line))}
    return UnsharedCluster(directory, masters=1, cores=CORES, recovery="none", environ=environ, **options)


@all_versions
def test_retried_overlapping_and_overwriting_writes_keep_every_row_once(tmp_path, line):
    program = {"main.py": (HELPERS / "shared_directory_job.py").read_text()}
    with cluster_of(tmp_path, line, workers=2) as cluster:
        tables = cluster.shared
        for name, age_days in (("_temporary/0", 8), ("_temporary-committing-1", 8), (".spark-staging-a", 8), ("_temporary/2", 6)):
            leave_staged_file(tables / "abandoned", name, age_days)
        # The driver takes all cores of its worker, so the executor runs on the other worker.
        done = submit(cluster, program, "--cores", str(CORES), "--retries", "1", "--", tables)
        (driver,) = cluster.client().drivers()
    assert driver["attempt"] == 2
    errors = json.loads(done.stdout.splitlines()[-1])

    for name, form in (("parquet", "parquet"), ("json", "json"), ("partitioned", "parquet"), ("catalog", "parquet")):
        assert ids(tables / name, form) == ROWS, name
        assert not (tables / name / "_temporary").exists(), "the retry removes the killed attempt's directory"
        assert (tables / name / "_SUCCESS").exists()
    assert ids(tables / "static") == [10, 12, 14, 16, 18]
    assert ids(tables / "dynamic") == [1, 3, 5, 7, 9, 10, 12, 14, 16, 18]
    assert (ids(tables / "abandoned"), staging_directories(tables / "abandoned")) == (list(range(10)), ["_temporary/2"])
    assert (errors["overlapping"], ids(tables / "overlapping")) == ("", list(range(2000)))
    assert "Another writer has deleted the staging directory" in errors["deleted"]
    assert ids(tables / "deleted") == list(range(1000, 2000))
    for name in ("static", "dynamic", "overlapping", "deleted"):
        assert {path.name for path in (tables / name).iterdir() if path.is_dir()} <= {"part=0", "part=1"}, name


@pytest.mark.slow
@pytest.mark.parametrize("line", ["4.3", "3.5"])
def test_the_manuals_query_finds_the_rows_that_stock_spark_repeats(tmp_path, line):
    table = tmp_path / "partitioned"
    environ = environment(home_of(line), tmp_path / "conf") | {"SPARKD_ATTEMPT": "1"}

    def run(*program):
        command = [home_of(line) / "bin/spark-submit", "--master", "local[8]", "--conf", "spark.ui.enabled=false", *program]
        return subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True, timeout=2 * MARGIN_S).stdout

    run(HELPERS / "shared_directory_job.py", tmp_path)
    retry = f"""
from pyspark.sql import SparkSession
rows = SparkSession.builder.getOrCreate().range(1000).selectExpr("id", "int(id % 2) AS part")
rows.write.parquet("{table}", mode="append", partitionBy="part")
"""
    query = re.search(r"(?s)```python\n(.*?)```", (ROOT / "docs/upgrade-notes.md").read_text())[1]
    (tmp_path / "find.py").write_text(retry + query.replace("/srv/shared/data/orders", str(table)))
    output = run(tmp_path / "find.py")

    assert len(ids(table)) == 1750
    assert re.findall(r"\|\[[0-9a-f-]{36}, [0-9a-f-]{36}\]\|(\d+)", output) == ["750"]
    (killed_write,) = re.findall(r"\|([0-9a-f-]{36})\|750", output)
    for file in table.glob(f"*/part-*-{killed_write}*"):
        file.unlink()
    assert ids(table) == ROWS


def append_twice(commands, signals, **options):
    """Run the two overlapping writes of appends_job.py. `commands` has the spark-submit command for each."""

    def run(write):
        return subprocess.run([*commands[write], write], cwd=signals, capture_output=True, text=True, timeout=2 * MARGIN_S, **options)

    with ThreadPoolExecutor() as threads:
        for done in threads.map(run, commands):
            assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]


@all_versions
def test_two_client_mode_applications_with_their_own_jars_keep_all_rows(tmp_path, line):
    own_jar = tmp_path / "own.jar"
    with zipfile.ZipFile(own_jar, "w") as jar:
        jar.writestr("own.txt", "")
    environ = writes_jar.add_to_class_path(environment(home_of(line), tmp_path / "conf"))
    with cluster_of(tmp_path, line, workers=1) as cluster:
        command = [home_of(line) / "bin/spark-submit", "--master", cluster.master_url, "--total-executor-cores", "1", *OPTIONS]
        command += ["--jars", own_jar, "--driver-class-path", own_jar, HELPERS / "appends_job.py", cluster.shared / "table", tmp_path]
        append_twice({"long": command, "short": command}, tmp_path, env=environ)
    assert ids(cluster.shared / "table") == APPENDED
    assert not (cluster.shared / "table/_temporary").exists()


def link_or_copy(source, target):
    subprocess.run(["sh", "-c", 'cp -al "$0" "$1" || cp -aT "$0" "$1"', source, target], check=True)


def publish_runtimes(variables, directory):
    """Return the variables with paths that all users can read. Runtimes in the download cache are copied to `directory`."""
    cached, public = (CACHE / "runtimes").resolve(), directory / "runtimes"
    if cached.exists():
        link_or_copy(cached, public)
    return {name: os.path.realpath(path).replace(str(cached), str(public)) for name, path in variables.items()}


@all_versions
def test_two_accounts_append_to_a_group_writable_table(other_users, line):
    group, accounts = 61000, {"long": 61001, "short": 61002}
    root = other_users.directory
    link_or_copy(home_of(line), root / "spark")
    for file in (writes_jar.PATH, HELPERS / "appends_job.py"):
        shutil.copy(file, root)
    for name, mode in (("table", 0o2770), ("scratch", 0o1777)):
        (root / name).mkdir()
        os.chown(root / name, 0, group)
        (root / name).chmod(mode)
    (root / "passwd").write_text(Path("/etc/passwd").read_text() + "".join(f"{name}:x:{uid}:{uid}::/:\n" for name, uid in accounts.items()))

    environ = environment(root / "spark", root / "conf") | {
        writes_jar.VARIABLE: str(root / writes_jar.NAME),
        "PYSPARK_PYTHON": other_users.python,
        **publish_runtimes(runtime_variables(home_of(line)), root),
        "TMPDIR": str(root / "scratch"),
        "JAVA_TOOL_OPTIONS": f"{os.environ['JAVA_TOOL_OPTIONS']} -Djava.io.tmpdir={root}/scratch",
    }
    # Hadoop needs a name for the account. The accounts keep Hadoop's default umask, so neither can write to the other's files.
    with_names = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/passwd && exec "$@"', root / "passwd"]
    job = [root / "spark/bin/spark-submit", "--master", "local[1]", "--conf", "spark.ui.enabled=false"]
    job += [root / "appends_job.py", root / "table", root / "scratch"]
    commands = {
        write: [*with_names, "setpriv", f"--reuid={uid}", f"--regid={uid}", f"--groups={group}", *job] for write, uid in accounts.items()
    }
    append_twice(commands, root / "scratch", env=environ)
    assert ids(root / "table") == APPENDED
    assert {path.stat().st_uid for path in (root / "table").glob("part-*")} == set(accounts.values())
    assert (root / "table/_SUCCESS").stat().st_uid == accounts["long"]
    assert not (root / "table/_temporary").exists()
