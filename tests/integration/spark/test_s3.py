"""The S3 recipe of docs/data.md, installed by the role's tasks into a temporary directory, with a real S3 server."""

import getpass
import json
import subprocess
import sys

import pytest
from helper_files import HELPERS
from local_path_jobs import OPTIONS
from s3_jobs import APPENDED, append_twice, client_environment, install, local_submit
from spark_runtimes import spark_environ
from support.data_servers import NO_METADATA, Response, block, recipes, relay, seaweedfs

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import connectors
from ansible_collections.spark_ha.standalone.plugins.module_utils.verify.probe import Request, Verification
from ansible_collections.spark_ha.standalone.plugins.module_utils.verify.rules import Findings
from sparkd.config import files
from sparkd.up import LocalCluster

pytestmark = pytest.mark.gate
versions = pytest.mark.parametrize("version", ["4.3.0", pytest.param("3.5.10", marks=pytest.mark.interop)])


@versions
def test_a_job_without_any_s3_settings_uses_the_clusters_buckets_and_its_own(tmp_path, version, orphans):
    from pyarrow.parquet import read_table

    with seaweedfs(tmp_path) as s3:
        variables = recipes(["S3"], s3) | {"spark_version": version}
        home = install(tmp_path, variables)
        locations = connectors.s3_locations(variables) | {"s3a://private/x": True}
        found = Verification(Request(getpass.getuser(), str(home), f"{tmp_path}/conf", s3_locations=locations)).run_checks()
        assert [text.partition(": ")[0] for text in found.problems + found.warnings] == ["Spark cannot list s3a://private/x"]
        assert "No AWS Credentials" in found.problems[0]
        assert "Java's trust store" in found.problems[0]
        assert s3.objects("lake") == s3.objects("logs") == []

        s3.write("lake/data/job.py", (HELPERS / "s3_job.py").read_text())
        (tmp_path / "keys").write_text(block("S3", "properties", zip(("ACCESS_KEY", "SECRET_KEY"), s3.keys["ada"], strict=True)))
        defaults = files.parse_properties((tmp_path / "conf/spark-defaults.conf").read_text())
        del defaults["spark.master"]
        environ = spark_environ(home) | NO_METADATA
        with LocalCluster(
            tmp_path / "cluster", masters=1, workers=1, cores=3, recovery="none", environ=environ, properties=defaults
        ) as cluster:
            command = [sys.executable, "-m", "sparkd.cli", "submit", "--masters", "{}:{}".format(*cluster.rest[0]), "--follow", *OPTIONS]
            command += ["--properties-file", tmp_path / "keys", "--py", "s3://lake/data/job.py", "--", tmp_path / "local"]
            done = subprocess.run(command, capture_output=True, text=True, timeout=600)
        assert done.returncode == 0, done.stderr[-6000:]

        assert s3.column("lake/warehouse/numbers") == list(range(1000))
        assert json.loads(s3.read("lake/warehouse/numbers/_SUCCESS"))["committer"] == "magic"
        assert s3.column("lake/data/short-scheme") == s3.column("lake/data/copy") == list(range(1000))
        assert json.loads(s3.read("lake/data/short-scheme/_SUCCESS"))["committer"] == "magic"
        errors = json.loads(done.stdout)
        assert "does not support dynamicPartitionOverwrite" in errors.pop("s3a://private/updated")
        assert not errors
        assert s3.column("private/updated") == sorted(read_table(tmp_path / "local")["id"].to_pylist()) == sorted([1, *range(0, 1000, 2)])
        assert "/s3ablock-" in s3.read("lake/data/buffers/part-00000")[-1000:]
        (events,) = map(s3.read, s3.objects("logs/spark"))
        assert "SparkListenerApplicationEnd" in events
        assert [key for pair in s3.keys.values() for key in pair if key in events + done.stderr] == []

        # tests/lab/connectors/test_tables.py has the other cases.
        append_twice(home, s3, "s3a://lake/data/appends", applications=1)
        assert s3.column("lake/data/appends") == APPENDED


@versions
def test_the_hosts_check_reports_a_server_without_conditional_writes(tmp_path, version):
    def break_condition(path, headers, forward):
        if "If-None-Match" in headers and "/rejects/" in path:
            return Response(501, body=b"<Error><Code>NotImplemented</Code></Error>")
        if "If-None-Match" in headers and "/ignores/" in path and path[1:] in s3.objects("lake"):
            s3.files.delete_file(path[1:])
        return forward()

    def verify(need):
        locations = {f"s3a://lake/{name}": False for name in ("obeys", "ignores", "rejects")}
        request = Request(getpass.getuser(), str(home), f"{tmp_path}/conf", s3_locations=locations, s3_conditional_writes=need)
        return Verification(request).run_checks()

    with seaweedfs(tmp_path) as s3, relay(s3, break_condition) as endpoint:
        home = install(tmp_path, recipes(["S3"], s3) | {"spark_version": version, "spark_s3_endpoint": endpoint})
        required = verify("required")
        ignored, rejected = required.problems
        assert ignored.startswith("Spark cannot write conditionally to s3a://lake/ignores: The server ignores the header If-None-Match")
        assert rejected.startswith("Spark cannot write conditionally to s3a://lake/rejects: ")
        assert required.warnings == []
        optional = verify("optional")
        assert (len(optional.problems), len(optional.warnings)) == (0, 2)
        assert verify("unused") == Findings()
        assert s3.objects("lake") == []


def test_delta_lake_commits_to_a_server_without_conditional_writes_after_they_are_turned_off(tmp_path):
    conditional_paths = []

    def reject_condition(path, headers, forward):
        if "If-None-Match" in headers:
            conditional_paths.append(path)
            return Response(501, body=b"<Error><Code>NotImplemented</Code></Error>")
        return forward()

    program = tmp_path / "job.py"
    program.write_text(
        "from pyspark.sql import SparkSession\n"
        "SparkSession.builder.getOrCreate().range(1).write.format('delta').save('s3a://lake/data/table')\n"
    )
    with seaweedfs(tmp_path) as s3, relay(s3, reject_condition) as endpoint:
        variables = recipes(["S3"], s3) | {"spark_version": "4.3.0", "spark_s3_endpoint": endpoint, "spark_connectors": ["s3", "delta"]}
        home = install(tmp_path, variables | {"spark_defaults": {"spark.ha.conditionalWrites": False}})
        command = [*local_submit(home), "--conf", "spark.databricks.delta.snapshotPartitions=1", program]
        done = subprocess.run(command, cwd=tmp_path, env=client_environment(home), capture_output=True, text=True, timeout=600)
        assert (done.returncode, conditional_paths) == (0, []), done.stdout[-3000:] + done.stderr[-3000:]
        assert f"lake/data/table/_delta_log/{0:020}.json" in s3.objects("lake/data/table")
