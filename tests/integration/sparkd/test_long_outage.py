"""The commands that wait for a job, through an outage of the masters that is longer than the default of --patience."""

import contextlib
import re
import subprocess
import sys
import time

import pytest
from support.polling import until

from sparkd.client.rest import PATIENCE_S
from sparkd.up import LocalCluster

pytestmark = pytest.mark.gate


def test_waiting_commands_outlast_the_outage_and_start_each_job_once(tmp_path):
    starts = tmp_path / "starts"
    starts.touch()
    job = [
        "--memory=64m",
        "--",
        "sh",
        "-c",
        f"echo $SPARK_DRIVER_ID >>{starts}; echo ready; until test -e {tmp_path}/go; do sleep 0.2; done",
    ]
    with LocalCluster(tmp_path / "up", masters=1, workers=1, cores=8, recovery="filesystem") as cluster, contextlib.ExitStack() as stack:

        def start(name, command, *arguments):
            argv = [sys.executable, "-m", "sparkd.cli", command, "--masters={}:{}".format(*cluster.rest[0]), *arguments]
            log = stack.enter_context((tmp_path / name).open("w"))
            process = stack.enter_context(subprocess.Popen(argv, stdout=log, stderr=log))
            stack.callback(process.kill)
            return process

        def running_driver(name):
            return until(lambda: re.search(r"(driver-\S+) RUNNING", (tmp_path / name).read_text()), 60)[1]

        assert start("create", "submit", "--schedule=0 0 1 1 *", "--name=yearly", "--timeout=1h", *job).wait(60) == 0
        waiting = {
            "follow": start("follow", "submit", "--follow", *job),
            "wait": start("wait", "submit", "--wait", *job),
            "schedule": start("schedule", "schedule", "run", "yearly", "--follow"),
            "cancelled": start("cancelled", "submit", "--follow", *job),
        }
        limited = start("limited", "submit", "--follow", "--patience=10s", *job)
        drivers = {name: running_driver(name) for name in (*waiting, "limited")}
        waiting["status"] = start("status", "status", "--wait", drivers["limited"])
        waiting["logs"] = start("logs", "logs", "--follow", drivers["limited"])
        running_driver("status")
        until(lambda: "ready" in (tmp_path / "logs").read_text() and len(starts.read_text().split()) == len(drivers), 60)

        cluster.kill(cluster.leader(), restart=False)
        waiting["cancelled"].terminate()
        time.sleep(PATIENCE_S + 10)
        assert limited.poll() == 1
        assert {name: process.poll() for name, process in waiting.items()} == dict.fromkeys(waiting)
        assert all((tmp_path / name).read_text().count("waiting for a leader without a time limit") >= 2 for name in waiting)

        cluster.start()
        assert waiting.pop("cancelled").wait(60) == 143
        assert cluster.client().driver(drivers["cancelled"])["state"] == "KILLED"
        (tmp_path / "go").touch()
        assert {name: process.wait(60) for name, process in waiting.items()} == dict.fromkeys(waiting, 0)
    assert sorted(starts.read_text().split()) == sorted(drivers.values())
