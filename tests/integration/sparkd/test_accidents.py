"""Real daemons contain a looping script, lost uploads and the temporary files of a killed job."""

from __future__ import annotations

import http.client
import json
import os
import shutil
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from connect_servers import client_python
from spark_programs import MARGIN_S, home_of
from support import live_files

from sparkd import cli
from sparkd.client.rest import wait_until_ended
from sparkd.client.uploads import Uploads
from sparkd.up import LocalCluster
from sparkd.util.http_headers import USER_HEADER

SMALL = {"masters": 1, "workers": 1, "recovery": "filesystem"}
TRUE, SLEEP = ({"kind": "command", "argv": argv} for argv in (["true"], ["sleep", "600"]))
PROGRAM = """\
import json, os, resource, sys, tempfile
from pyspark.sql import SparkSession

def task(_):
    import pandas, pyarrow
    assert resource.getrlimit(resource.RLIMIT_AS)[0] == resource.RLIM_INFINITY
    assert len(pyarrow.Table.from_pandas(pandas.DataFrame({"a": range(1000)}))) == 1000
    return os.path.dirname(tempfile.mkdtemp())

spark = SparkSession.builder.getOrCreate()
in_jvm = spark.range(1, numPartitions=1).selectExpr("reflect('java.lang.System', 'getProperty', 'java.io.tmpdir')").first()[0]
found = [tempfile.gettempdir(), spark._jvm.System.getProperty("java.io.tmpdir"), spark.sparkContext.parallelize([0], 1).map(task).first()]
with open(sys.argv[1], "w") as file:
    json.dump([*found, in_jvm], file)
os.kill(os.getpid(), 9)
"""


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + MARGIN_S
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


@pytest.mark.slow
def test_a_loop_of_10000_submissions_does_not_affect_another_user(tmp_path, monkeypatch):
    properties = {"spark.sparkd.maxQueuedDriversPerUser": "200", "spark.sparkd.usersTakeTurns": "true"}
    properties |= {"spark.sparkd.maxQueuedDrivers": "300", "spark.deploy.retainedDrivers": "50", "spark.sparkd.reservation.delay": "0s"}
    statuses = Counter()
    monkeypatch.setenv("SPARK_USER", "alice")
    with LocalCluster(tmp_path, cores=1, properties=properties, **SMALL) as cluster, ThreadPoolExecutor(1) as thread:

        def loop() -> None:
            with closing(http.client.HTTPConnection(*cluster.rest[0], timeout=MARGIN_S)) as link:
                for _ in range(10_000):
                    link.request(
                        "POST",
                        "/sparkd/v1/drivers",
                        json.dumps({"description": SLEEP}),
                        {USER_HEADER: "bob", "Content-Type": "application/json"},
                    )
                    (response := link.getresponse()).read()
                    statuses[response.status] += 1

        client, masters = cluster.client(), "--masters={}:{}".format(*cluster.rest[0])
        wait_until_ended(client, earlier := client.submit(TRUE, "earlier"), print)
        looping = thread.submit(loop)
        until(lambda: statuses[429] or looping.done())
        later, (first,) = client.submit(SLEEP, "later"), client.drivers("RUNNING")
        assert not looping.done()
        client.kill(first["id"])
        wait_until_ended(client, first["id"], print)
        until(lambda: client.drivers("RUNNING"))
        assert [row["id"] for row in client.drivers("RUNNING")] == [later]
        looping.result()
        assert statuses == {200: 201, 429: 9799}
        assert cli.run(["kill", masters, "--user", "bob"]) == 0
        assert {row["id"]: row["state"] for row in client.drivers() if row["state"] != "KILLED"} == {earlier: "FINISHED", later: "RUNNING"}
        assert cli.run(["logs", masters, earlier]) == 0


def test_a_driver_reports_missing_uploads_until_they_arrive(tmp_path, capsys):
    (file := tmp_path / "data").write_text("rows")
    with LocalCluster(tmp_path / "up", cores=1, **SMALL) as cluster:
        client = cluster.client()

        def submit(request_id: str) -> str:
            with Uploads(client) as uploads:
                uploads.file(file)
                return client.submit(SLEEP, request_id, uploads=uploads)

        blocker, driver = client.submit(SLEEP, "blocker"), submit("first")
        shutil.rmtree(live_files.find(cluster.directory, "uploads")[0])
        client.kill(blocker)
        until(lambda: client.driver(driver)["message"])
        cluster.kill(cluster.leader())
        until(lambda: "uploaded" in " ".join(client.explain(driver)))
        for command in ("status", "explain"):
            assert cli.run([command, "--masters={}:{}".format(*cluster.rest[0]), driver]) == 0
            assert "waiting for uploaded files" in (text := capsys.readouterr().out) and "will run both drivers" in text
        submit("second")
        until(lambda: not client.driver(driver)["message"])


@pytest.mark.slow
def test_a_pandas_job_with_more_overhead_leaves_no_temporary_files(tmp_path):
    (shared := tmp_path / "tmp").mkdir()
    (program := tmp_path / "main.py").write_text(PROGRAM)
    properties = {f"spark.{kind}.defaultJavaOptions": f"-Djava.io.tmpdir={shared}" for kind in ("driver", "executor")}
    properties |= {"spark.executor.memoryOverhead": "1g", "spark.pyspark.python": str(client_python()), "spark.ui.enabled": "false"}
    job = {"kind": "python", "resource": str(program), "arguments": [str(tmp_path / "found")], "properties": properties}
    environ = {**os.environ, "SPARK_HOME": str(home_of("4.3"))}
    with LocalCluster(tmp_path / "up", cores=2, environ=environ, **SMALL) as cluster:
        with (cluster.directory / "worker-1/conf/spark-env.sh").open("a") as script:
            script.write(f"SPARK_DAEMON_JAVA_OPTS=-Djava.io.tmpdir={shared}")
        cluster.kill("worker-1")
        assert wait_until_ended(client := cluster.client(), client.submit(job, "job"), print)["exit_code"] == 137
        driver, driver_jvm, executor, executor_jvm = json.loads((tmp_path / "found").read_text())
        assert driver == driver_jvm != executor == executor_jvm and os.path.commonpath([driver, executor]) == str(shared)
        until(lambda: not any(shared.iterdir()))
