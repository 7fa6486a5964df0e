"""A job reads its shuffles again after a worker with separate users has deleted them from a low disk."""

import os
import subprocess
import sys
import time

import pytest
from per_application_shuffle import shuffle_service
from spark_programs import MARGIN_S, home_of
from support.daemons import fake_launcher
from support.deployed_worker import scratch_dir
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.spark_config import shuffle_service_properties
from sparkd.config.users import format_user_line
from sparkd.core.ownership import Role, User
from sparkd.processes.disk import released_shuffles
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth
from sparkd.up import LocalCluster

pytestmark = [pytest.mark.gate, pytest.mark.skipif(os.geteuid() != 0, reason="only root can mount a small disk")]

ALICE = User("alice", Role.SUBMITTER, account="nobody", secret="only-for-this-test-alice")
#: Spark aborts a stage after four attempts. By default, each attempt discovers the loss of only one executor's files.
EXECUTORS = 4
DISK_MB = 256
PROGRAM = f"""\
import os, sys, time
from pyspark import SparkContext
context = SparkContext()
mapped = context.accumulator(0)
def pair(number):
    mapped.add(1)
    return number, 1
shuffles = []
for step in range(1, {EXECUTORS} + 1):
    shuffles.append(context.range(10, numSlices=1).map(pair).reduceByKey(lambda a, b: a + b, 1))
    shuffles[-1].count()
    print("shuffled", flush=True)
    while not os.path.exists(f"{{sys.argv[1]}}/continue-{{step}}"):
        time.sleep(0.1)
print("rows", context.union(shuffles).count(), "mapped", mapped.value, flush=True)
"""


@pytest.fixture
def scratch(tmp_path):
    disk = scratch_dir(tmp_path / "cluster/worker-1")
    disk.mkdir(parents=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_MB}m", "none", disk], check=True)
    yield disk
    subprocess.run(["umount", "--lazy", disk], check=True)


def submit(home, directory, cluster, port):
    properties = auth_properties(SparkAuth(ALICE.secret, "ctr")) | shuffle_service_properties({"spark_shuffle_port": port}, True)
    properties |= {"spark.ui.enabled": False, "spark.driver.host": "127.0.0.1", "spark.executor.memory": "512m"}
    properties |= {"spark.dynamicAllocation.enabled": True, "spark.dynamicAllocation.shuffleTracking.enabled": False}
    properties |= {"spark.dynamicAllocation.executorIdleTimeout": "3s", "spark.shuffle.io.maxRetries": 0}
    (directory / "job.py").write_text(PROGRAM)
    options = [f"--conf={key}={value}" for key, value in properties.items()]
    command = [home / "bin/spark-submit", "--master", cluster.master_url, *options, directory / "job.py", directory]
    environment = {**os.environ, "SPARK_HOME": str(home), "PYSPARK_PYTHON": sys.executable}
    with (directory / "driver.log").open("w") as log:
        return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=log, text=True)


def test_deleted_shuffle_files_cost_one_recomputation(tmp_path, scratch):
    home = home_of("4.3")
    users = tmp_path / "users"
    users.touch(0o600)
    users.write_text(f"{format_user_line(ALICE)}\n")
    with fake_launcher.serving() as launcher, shuffle_service(home, tmp_path) as port:
        properties = auth_properties(SparkAuth("only-for-this-test-daemons", "ctr")) | {
            "spark.sparkd.separateUsers": "true",
            "spark.sparkd.web.usersFile": str(users),
            "spark.sparkd.worker.launcher": launcher.socket,
            "spark.sparkd.worker.startShuffleService": "false",
            "spark.sparkd.worker.shuffleSecrets": str(tmp_path / "secrets"),
            "spark.shuffle.service.enabled": "true",
            "spark.shuffle.service.port": str(port),
        }
        environ = {**os.environ, "SPARK_HOME": str(home)}
        shape = {"masters": 1, "workers": 1, "cores": 1, "memory_mb": 1100, "recovery": "filesystem", "tokens": True}
        with LocalCluster(tmp_path / "cluster", properties=properties, environ=environ, **shape) as cluster:

            def records():
                return list(cluster.directory.glob("worker-1/work.sparkd/run/app-*/released-*.json"))

            job = submit(home, tmp_path, cluster, port)
            log = (tmp_path / "driver.log").read_text
            try:
                for released in range(1, EXECUTORS + 1):
                    assert job.stdout.readline() == "shuffled\n", log()
                    until(lambda released=released: len(records()) == released, MARGIN_S, log)
                    if released < EXECUTORS:
                        (tmp_path / f"continue-{released}").touch()
                assert len(list(scratch.rglob("shuffle_*.data"))) == EXECUTORS

                long_ago_s = time.time() - 2 * released_shuffles.RECENT_S
                for record in records():
                    os.utime(record, (long_ago_s, long_ago_s))
                (scratch / "filler").write_bytes(bytes((DISK_MB * 2 // 3) << 20))
                until(lambda: not records(), MARGIN_S, cluster.child("worker-1").read_log_tail)
                assert not list(scratch.rglob("shuffle_*"))
                (tmp_path / f"continue-{EXECUTORS}").touch()
                output, _ = job.communicate(timeout=MARGIN_S)
                assert output == f"rows {10 * EXECUTORS} mapped {2 * 10 * EXECUTORS}\n", log()
            finally:
                job.kill()
                job.communicate()
