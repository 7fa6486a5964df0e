"""Overlapping appends and table formats on loopback, with the jars and the configuration that the role installs."""

import collections
import dataclasses
import json
import os
import secrets
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import file_server
import pytest
from local_path_jobs import OPTIONS, submit
from pyarrow.dataset import dataset
from s3_jobs import APPENDED, append_twice, client_environment, install, kill_and_repeat_append, local_submit
from support.data_servers import NO_METADATA, S3, Response, block, postgresql, recipes, relay, seaweedfs
from support.polling import until
from unshared_cluster import UnsharedCluster
from write_commands import find_wrong_cases

from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import settings as catalog_settings
from sparkd.config import files
from sparkd.processes.launching import launch

from .data_services import HERE, QUICK

pytestmark = pytest.mark.usefixtures("orphans")
all_versions = pytest.mark.parametrize("spark", ["3.5.10", "4.1.4", "4.3.0"], indirect=True)
with_table_formats = pytest.mark.parametrize("spark", ["3.5.10", "4.1.4"], indirect=True)
oldest_and_newest = pytest.mark.parametrize("spark", ["3.5.10", "4.3.0"], indirect=True)
REPEATABLE_RECIPES = ("Overwrite one partition", "Replace a day in Delta Lake")
SESSION = """
import os
from pyspark.sql import SparkSession
spark = SparkSession.builder.config("spark.databricks.delta.snapshotPartitions", 1).getOrCreate()
"""
KINDS = ("delta", "iceberg", "stream")
ENDPOINT = "spark.hadoop.fs.s3a.endpoint"
DELTA_VERSION_1 = f"/_delta_log/{1:020}.json"


@dataclasses.dataclass
class Spark:
    version: str
    home: Path
    s3: S3
    catalog: dict  # The properties of the recipe for one catalog.

    def cluster(self, directory, properties=(), **sizes):
        defaults = files.parse_properties((self.home.parent / "conf/spark-defaults.conf").read_text())
        del defaults["spark.master"]
        defaults["spark.eventLog.enabled"] = "false"
        defaults.update(properties)
        environ = os.environ | NO_METADATA | {"SPARK_HOME": str(self.home)}
        return UnsharedCluster(directory, masters=1, recovery="none", environ=environ, properties=defaults, **sizes)


@pytest.fixture(scope="module")
def installations(tmp_path_factory):
    """A function that installs a Spark version once. All versions share the servers."""
    directory = tmp_path_factory.mktemp("servers")
    password = secrets.token_hex()
    databases = ["CREATE DATABASE iceberg", "CREATE DATABASE metastore"]
    installed = {}
    with (
        pytest.MonkeyPatch.context() as patch,
        seaweedfs(directory) as s3,
        postgresql(directory / "postgresql.log", "127.0.0.1", password, databases) as database,
    ):
        patch.setenv("JAVA_TOOL_OPTIONS", QUICK, prepend=" ")
        catalog_recipe = recipes(["One catalog"], s3, {"db.example.com": database})
        catalog = catalog_settings.catalog_properties(catalog_recipe | {"spark_catalog_password": password})

        def get(version):
            if version not in installed:
                headings = ["S3", "Delta Lake"] if version == "4.3.0" else ["S3", "Iceberg", "Delta Lake"]
                variables = recipes(headings, s3, {"db.example.com": database})
                variables["spark_connectors"].append("postgresql")
                variables |= {"spark_version": version, "vault_catalog_password": password}
                installed[version] = Spark(version, install(tmp_path_factory.mktemp("spark"), variables), s3, catalog)
            return installed[version]

        yield get


@pytest.fixture
def spark(request, installations):
    return installations(request.param)


def local_ids(directory):
    paths = [str(path) for path in directory.rglob("[!.]*.parquet")]
    return sorted(dataset(paths).to_table()["id"].to_pylist()) if paths else []


@all_versions
@pytest.mark.parametrize("applications", [1, 2])
def test_overlapping_appends_on_s3_keep_all_rows(spark, applications):
    path = f"lake/data/{secrets.token_hex(4)}"
    # With these common settings, Spark 3.5 selects Hadoop's committer and Hadoop's file system by their class names.
    settings = ["fs.s3a.bucket.lake.committer.magic.enabled=true", "fs.s3a.impl=org.apache.hadoop.fs.s3a.S3AFileSystem"]
    append_twice(spark.home, spark.s3, f"s3a://{path}", applications, [f"--conf=spark.hadoop.{setting}" for setting in settings])
    assert spark.s3.column(path) == APPENDED
    assert [name for name in spark.s3.objects(path) if "__magic" in name] == []


@oldest_and_newest
def test_overlapping_appends_on_a_mounted_directory_keep_all_rows_with_the_s3_connector(spark, tmp_path):
    append_twice(spark.home, spark.s3, tmp_path / "table", applications=2)
    assert local_ids(tmp_path / "table") == APPENDED


@oldest_and_newest
def test_a_killed_and_repeated_append_on_s3_writes_each_row_once(spark):
    path = f"lake/data/{secrets.token_hex(4)}"
    kill_and_repeat_append(spark.home, spark.s3, f"s3a://{path}")
    assert spark.s3.column(path) == list(range(1000))


def run_locally(spark, program, directory, variables=None, options=()):
    """Run a program in its own application, and return its output."""
    with tempfile.NamedTemporaryFile("w", suffix=".py", dir=directory) as file:
        print(SESSION, program, sep="\n", file=file, flush=True)
        environ = client_environment(spark.home) | (variables or {})
        command = [*local_submit(spark.home), *options, file.name]
        done = subprocess.run(command, cwd=directory, env=environ, capture_output=True, text=True, timeout=600)
    assert done.returncode == 0, done.stdout[-3000:] + done.stderr[-3000:]
    return done.stdout


@oldest_and_newest
def test_two_delta_writers_on_a_mounted_directory_commit_different_versions(spark, tmp_path):
    append = "spark.range({}, {}).write.format('delta').mode('append').save(f'{{os.getcwd()}}/table')".format
    run_locally(spark, append(0, 10), tmp_path)
    variables = file_server.environment(tmp_path, f"delay:{tmp_path}")
    with ThreadPoolExecutor() as threads:
        list(threads.map(lambda start: run_locally(spark, append(start, start + 10), tmp_path, variables), (10, 20)))
    assert len(list(tmp_path.glob("process-*"))) == 2, "the writers did not both try to commit version 1"
    versions = sorted((tmp_path / "table/_delta_log").glob("*.json"))
    actions = [json.loads(line) for version in versions for line in version.read_text().splitlines()]
    committed = [str(tmp_path / "table" / action["add"]["path"]) for action in actions if "add" in action]
    assert (len(versions), sorted(dataset(committed).to_table()["id"].to_pylist())) == (3, list(range(30)))


def delta_ids(s3, table):
    """Return the ids of a Delta table on S3 that has only appends."""
    versions = [path for path in s3.objects(f"{table}/_delta_log") if path.endswith(".json")]
    actions = [json.loads(line) for version in versions for line in s3.read(version).splitlines()]
    return s3.column([f"{table}/{action['add']['path']}" for action in actions if "add" in action])


@all_versions
def test_two_delta_writers_on_s3_commit_different_versions(spark, tmp_path):
    tables = {scheme: f"lake/data/{secrets.token_hex(4)}" for scheme in ("s3a", "s3")}
    both_writers = threading.Barrier(2, timeout=300)
    arrivals = []

    def delay_first_version(path, headers, forward):
        if path.endswith(DELTA_VERSION_1):
            arrivals.append(path)
            both_writers.wait()
        return forward()

    def append(start, options=()):
        writes = [f"spark.range({start}, {start + 10}).write.format('delta').mode('append').save('{url}')" for url in urls]
        run_locally(spark, "\n".join(writes), tmp_path, options=options)

    urls = [f"{scheme}://{table}" for scheme, table in tables.items()]
    append(0)
    with relay(spark.s3, delay_first_version) as endpoint, ThreadPoolExecutor() as threads:
        list(threads.map(append, (10, 20), [[f"--conf={ENDPOINT}={endpoint}"]] * 2))
    assert len(arrivals) == 4, "the writers did not both try to commit version 1 of each table"
    assert [delta_ids(spark.s3, table) for table in tables.values()] == [list(range(30))] * 2


def commit_batches(spark, tmp_path, urls, options=()):
    """Run checkpoint_job.py behind a relay with the faults that the URLs name. Return each URL's results."""
    both_writers = threading.Barrier(2, timeout=60)
    requests = collections.Counter()

    def inject_fault(path, headers, forward):
        fault, name = path.split("/")[-2:]
        if name != "0":
            return forward()
        requests[path] += 1
        if fault.startswith("race"):
            both_writers.wait()
        if fault == "lost-response" and requests[path] == 1:
            forward()
            return Response(500)
        if fault == "busy" and requests[path] == 1:
            return Response(409, body=b"<Error><Code>ConditionalRequestConflict</Code></Error>")
        if fault == "unsupported" and "If-None-Match" in headers:
            return Response(501, body=b"<Error><Code>NotImplemented</Code></Error>")
        return forward()

    with relay(spark.s3, inject_fault) as endpoint:
        program = (HERE / "checkpoint_job.py").read_text()
        output = run_locally(spark, program, tmp_path, {"CHECKPOINTS": " ".join(urls)}, [f"--conf={ENDPOINT}={endpoint}", *options])
    return json.loads(output.splitlines()[-1])


@all_versions
@pytest.mark.parametrize("scheme", ["s3a", "s3"])
def test_only_one_of_two_writers_commits_a_streams_batch_on_s3(spark, tmp_path, scheme):
    root = f"lake/data/{secrets.token_hex(4)}"
    urls = [f"{scheme}://{root}/{fault}" for fault in ("race", "race-with-equal-content", "lost-response", "busy", "unsupported")]
    race, equal_race, lost_response, busy, (unsupported,) = commit_batches(spark, tmp_path, urls)
    assert sorted(race) == sorted(equal_race) == ["committed", "conflict"]
    assert spark.s3.read(f"{root}/race/0") == f"writer {race.index('committed')}"
    assert lost_response == busy == ["committed"]
    assert spark.s3.objects(f"{root}/lost-response") == [f"{root}/lost-response/0"]
    assert "supports the header If-None-Match" in unsupported
    assert f"{root}/unsupported/0" not in spark.s3.objects(root)


@pytest.mark.parametrize("spark", ["4.1.4"], indirect=True)
def test_a_commit_without_conditional_writes_fails_unless_they_are_turned_off(spark, tmp_path):
    root = f"lake/data/{secrets.token_hex(4)}"
    like_spark_4_0 = "--conf=spark.hadoop.fs.s3a.create.conditional.enabled=false"
    ((error,),) = commit_batches(spark, tmp_path, [f"s3a://{root}/rejected"], [like_spark_4_0])
    assert "Use Spark 3.5, or Spark 4.1 or later" in error
    turned_off = [like_spark_4_0, "--conf=spark.ha.conditionalWrites=false"]
    assert commit_batches(spark, tmp_path, [f"s3a://{root}/unsupported"], turned_off) == [["committed"]]
    assert [path for path in spark.s3.objects(root) if path.endswith("/0")] == [f"{root}/unsupported/0"]


@all_versions
def test_a_supervised_delta_stream_on_s3_has_each_row_once_although_its_old_attempt_still_writes(spark, tmp_path):
    root = f"lake/data/{secrets.token_hex(4)}"
    is_committing, may_commit = threading.Event(), threading.Event()

    def delay_old_attempt(path, headers, forward):
        if path.endswith(DELTA_VERSION_1):
            is_committing.set()
            may_commit.wait(600)
        return forward()

    with (
        relay(spark.s3, delay_old_attempt) as endpoint,
        spark.cluster(tmp_path, {"spark.worker.timeout": "15"}, workers=2, cores=1) as cluster,
    ):
        (cluster.shared / "input").mkdir()
        for batch in range(3):
            (cluster.shared / f"input/{batch}.csv").write_text("".join(f"{batch * 10 + row}\n" for row in range(10)))
        command = [sys.executable, "-m", "sparkd.cli", "submit", "--masters", "{}:{}".format(*cluster.rest[0]), "--supervise", *OPTIONS]
        command += ["--py", HERE / "overlapping_stream_job.py", "--", cluster.shared, f"s3a://{root}", endpoint]
        driver_id = subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
        assert is_committing.wait(300)
        (old_worker,) = (name for name in cluster.disks if (cluster.work_dir(name) / driver_id).exists())
        cluster.pause(old_worker)
        try:
            cluster.wait_driver(driver_id, "FINISHED", timeout_s=300)
            assert delta_ids(spark.s3, f"{root}/table") == list(range(40))
            may_commit.set()
            until((cluster.shared / "old-result").exists, 300)
        finally:
            may_commit.set()
            cluster.resume(old_worker)
    assert delta_ids(spark.s3, f"{root}/table") == list(range(40))
    assert "ConcurrentTransactionException" in (cluster.shared / "old-result").read_text()


@oldest_and_newest
def test_the_recipes_for_a_repeated_job_write_each_day_once(spark, tmp_path):
    writes = [block(heading, "python").replace("/srv/shared/data", str(tmp_path)) for heading in REPEATABLE_RECIPES]
    # The second run corrects its day. The last run repeats a day that precedes the newest day.
    days = [("2027-01-02", 990), ("2027-01-02", 10), ("2027-01-01", 0), ("2027-01-02", 10)]
    program = ["from pyspark.sql import functions"]
    program += [f"day = {day!r}\nrows = spark.range({start}, {start + 10})\n{''.join(writes)}" for day, start in days]
    program.append(f"print(sorted(row.id for row in spark.read.format('delta').load('{tmp_path}/payments').collect()))")
    assert json.loads(run_locally(spark, "\n".join(program), tmp_path).splitlines()[-1]) == list(range(20))
    assert local_ids(tmp_path / "orders") == list(range(20))


@oldest_and_newest
def test_only_an_append_to_delta_lake_is_identified_by_its_transaction(spark, tmp_path):
    program = f"""
for file_format in ("delta", "parquet"):
    spark.range(10).write.save(f"{tmp_path}/{{file_format}}", file_format, "append", txnAppId="day", txnVersion=1)
"""
    (tmp_path / "record").touch()
    run_locally(spark, program, tmp_path, {"SPARKD_WRITES_FILE": f"{tmp_path}/record", "PYTHONPATH": launch.PYTHON_SITE})
    assert (tmp_path / "record").read_text().splitlines() == [f"transaction {tmp_path}/delta", f"write {tmp_path}/parquet"]


@all_versions
def test_only_the_unrepeatable_writes_to_table_formats_need_a_record(spark, tmp_path):
    formats = ["delta"] if spark.version == "4.3.0" else ["delta", "iceberg"]
    assert find_wrong_cases(spark.home, client_environment(spark.home), tmp_path, *formats) == {}


@with_table_formats
def test_overlapping_appends_to_iceberg_keep_all_rows(spark):
    name = f"t{secrets.token_hex(4)}"
    append_twice(spark.home, spark.s3, f"lake.shop.{name}", applications=2)
    assert spark.s3.column(f"lake/iceberg/shop/{name}/data") == APPENDED
    latest = max(path for path in spark.s3.objects(f"lake/iceberg/shop/{name}/metadata") if path.endswith(".json"))
    assert [snapshot["summary"]["total-records"] for snapshot in json.loads(spark.s3.read(latest))["snapshots"]] == ["1000", "401000"]


@with_table_formats
def test_a_table_on_an_unshared_path_fails_unless_the_check_is_off(spark, tmp_path):
    program = {"main.py": (HERE / "local_tables_job.py").read_text()}
    with spark.cluster(tmp_path, workers=2, cores=1) as cluster:
        (cluster.shared / "delta").mkdir()
        for disk in cluster.disks.values():  # The driver of an earlier job may have run on the executor's host.
            (disk / "delta/_delta_log").mkdir(parents=True)
        errors = json.loads(submit(cluster, program, "--", cluster.shared, cluster.private).stdout)
        for kind in KINDS:
            assert errors[f"{cluster.shared}/{kind}"] == ""
            assert local_ids(cluster.shared / kind) == list(range(100))
            assert f"{cluster.private}/{kind}{'' if kind == 'delta' else '/data'} is not shared" in errors[f"{cluster.private}/{kind}"]
        assert [local_ids(disk) for disk in cluster.disks.values()] == [[], []]

        submit(cluster, program, "--conf", "spark.sparkd.checkLocalWrites=false", "--", cluster.private)
        assert sorted(len(local_ids(disk)) for disk in cluster.disks.values()) == [0, 300]


@with_table_formats
def test_tables_on_the_private_disk_of_a_single_host_keep_all_rows(spark, tmp_path):
    with spark.cluster(tmp_path, workers=1, cores=2) as cluster:
        done = submit(cluster, {"main.py": (HERE / "local_tables_job.py").read_text()}, "--", cluster.private)
    assert set(json.loads(done.stdout).values()) == {""}
    (disk,) = cluster.disks.values()
    assert [local_ids(disk / kind) for kind in KINDS] == [list(range(100))] * 3


@all_versions
def test_a_merge_updates_and_inserts_the_rows_of_a_delta_table(spark, tmp_path):
    program = """
import sys
from pyspark.sql import SparkSession
spark = SparkSession.builder.config("spark.databricks.delta.snapshotPartitions", 1).getOrCreate()
table = f"delta.`{sys.argv[1]}`"
spark.range(10).selectExpr("id", "1 AS value").write.format("delta").save(sys.argv[1])
spark.sql(
    f"MERGE INTO {table} old USING (SELECT id, 2 AS value FROM range(5, 15)) new ON old.id = new.id "
    "WHEN MATCHED THEN UPDATE SET * WHEN NOT MATCHED THEN INSERT *"
)
print(*spark.sql(f"SELECT count(*), sum(value) FROM {table}").first())
"""
    with spark.cluster(tmp_path, workers=1, cores=2) as cluster:
        done = submit(cluster, {"main.py": program}, "--", f"s3a://lake/data/{secrets.token_hex(4)}")
    assert done.stdout.split() == ["15", "25"]


@all_versions
def test_the_next_job_appends_to_the_catalogs_parquet_and_delta_tables(spark, tmp_path):
    suffix = secrets.token_hex(4)
    program = f"""
import sys
from pyspark.sql import SparkSession
spark = SparkSession.builder.config("spark.databricks.delta.snapshotPartitions", 1).getOrCreate()
for kind in ("parquet", "delta"):
    spark.range(*map(int, sys.argv[1:])).write.format(kind).mode("append").saveAsTable(kind + "_{suffix}")
    print(spark.table(kind + "_{suffix}").count())
"""
    options = [f"--conf={key}={value}" for key, value in spark.catalog.items()]
    with spark.cluster(tmp_path, workers=1, cores=2) as cluster:
        counts = [submit(cluster, {"main.py": program}, *options, "--", *ids).stdout.split() for ids in (("0", "10"), ("10", "20"))]
    assert counts == [["10", "10"], ["20", "20"]]
    for kind in ("parquet", "delta"):
        assert spark.s3.column(f"lake/warehouse/{kind}_{suffix}") == list(range(20))


@with_table_formats
def test_the_manuals_statements_recover_dropped_tables(spark, tmp_path):
    database = f"shop_{secrets.token_hex(4)}"
    places = {"/srv/shared": str(tmp_path), "shop": database}
    statements = block("Recover a dropped table", "sql", places, page="backup.md").split(";")[:-1]
    program = f"""
import shutil
spark.sql("CREATE DATABASE {database} LOCATION 'file:{tmp_path}/warehouse'")
spark.sql("USE {database}")
formats = {{"visits": "parquet", "payments": "delta", "lake.{database}.orders": "iceberg"}}
rows = spark.range(10).selectExpr("id", "concat('00', id % 2) AS day")
for table, kind in formats.items():
    rows.write.format(kind).partitionBy("day").saveAsTable(table)
shutil.copytree("warehouse", "restored")
for table in formats:
    spark.sql("DROP TABLE " + table)
assert os.listdir("warehouse") == []

shutil.move("restored/payments", "warehouse")
metadata = spark._jvm.org.apache.hadoop.fs.Path("s3a://lake/iceberg/{database}/orders/metadata/*.metadata.json")
store = metadata.getFileSystem(spark._jsc.hadoopConfiguration())
newest = max(status.getPath().getName() for status in store.globStatus(metadata))
for statement in {statements!r}:
    spark.sql(statement.replace("NEWEST.metadata.json", newest))
recovered = [spark.table(table).count() for table in formats]
for table in formats:
    assert sorted(spark.table(table).collect()) == sorted(rows.collect()), table
for table, kind in formats.items():
    rows.where("id < 4").write.format(kind).partitionBy("day").mode("overwrite").saveAsTable(table)
print(*recovered, *[spark.table(table).count() for table in formats])
"""
    options = [f"--conf={key}={value}" for key, value in spark.catalog.items()]
    output = run_locally(spark, program, tmp_path, options=options)
    assert output.splitlines()[-1] == "10 10 10 4 4 4"


@pytest.mark.parametrize(("spark", "package"), [("3.5.10", "3.3.3"), ("4.1.4", "4.4.1")], indirect=["spark"])
def test_the_tutorials_of_both_formats_work_without_a_maven_repository(spark, package, tmp_path):
    job_python = client_environment(spark.home)["PYSPARK_PYTHON"]
    install_package = [sys.executable, "-m", "pip", "--python", job_python, "install", "--quiet", "--target", tmp_path / "laptop"]
    resolver = f'<ibiblio name="empty" m2compatible="true" root="{tmp_path.as_uri()}/empty"/>'
    (tmp_path / "ivy.xml").write_text(f'<ivysettings><settings defaultResolver="empty"/><resolvers>{resolver}</resolvers></ivysettings>')
    options = ["--conf", f"spark.jars.ivySettings={tmp_path}/ivy.xml", "--conf", f"spark.jars.ivy={tmp_path}/ivy"]
    with spark.cluster(tmp_path, workers=1, cores=2) as cluster:
        subprocess.run([*install_package, "--no-deps", f"delta-spark=={package}"], check=True)  # Its dependency is all of PySpark.
        subprocess.run([*install_package, "importlib-metadata"], check=True)
        done = submit(cluster, {"main.py": (HERE / "tutorials_job.py").read_text()}, *options, "--", f"t{package[0]}")
    assert json.loads(done.stdout.splitlines()[-1]) == {"delta": 10, "exists before": False, "exists after": True, "view": 5}
    assert spark.s3.column(f"lake/data/t{package[0]}") == list(range(10))
