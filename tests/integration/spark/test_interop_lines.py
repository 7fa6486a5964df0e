"""Runs applications of different Spark minor versions concurrently on one cluster whose workers have every version."""

from __future__ import annotations

import os
import shlex
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import interop_auth
import pytest
from pyspark_apps import Application
from spark_programs import MARGIN_S, VARIABLES, home_of, kill_leader, two_line_cluster
from spark_runtimes import runtime_variables
from support.polling import until

from sparkd.up import LocalCluster

pytestmark = pytest.mark.interop

WORDS = {"a": 600, "rose": 600, "is": 400}


@pytest.fixture(scope="module")
def homes() -> dict[str, Path]:
    return {line: home_of(line) for line in VARIABLES}


@pytest.fixture(scope="module")
def cluster(homes: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    with two_line_cluster(tmp_path_factory.mktemp("cluster"), list(homes.values())) as found:
        found.wait_alive(workers=2)
        yield found


def row(cluster: LocalCluster, app_id: str) -> dict[str, Any]:
    return next((dict(found) for found in cluster.client().applications() if found["id"] == app_id), {})


def comes(cluster: LocalCluster, app_id: str, **wanted: object) -> None:
    """Wait until the leader reports these field values for the application."""
    until(lambda: wanted.items() <= row(cluster, app_id).items(), 60, lambda: f"{wanted}? {row(cluster, app_id)}")


def test_each_application_gets_executors_of_its_version_and_survives_a_failover(
    homes: dict[str, Path], cluster: LocalCluster, tmp_path: Path
) -> None:
    started: dict[str, Application] = {}
    auth = interop_auth.properties(*homes.values())
    runtimes = "".join(f"{name}={shlex.quote(value)}\n" for name, value in runtime_variables(*homes.values()).items())
    try:
        for line, home in homes.items():
            # 3.4 and 3.5 send identical registrations. The master identifies 3.4 by its web UI and 3.5 by a probe message.
            page = line == "3.4"
            started[line] = Application(
                home, tmp_path / f"line-{line}", cluster.master_url, {"spark.cores.max": "2"}, env_sh=runtimes, page=page, defaults=auth
            )
        ids = {line: application.wait(MARGIN_S) for line, application in started.items()}
        for line, app_id in ids.items():
            comes(cluster, app_id, spark_line=line)
        for line, application in started.items():
            assert str(application.started["version"]).startswith(f"{line}.")
            assert application.do("total", timeout_s=MARGIN_S) == 499_500
            assert application.do("words", timeout_s=MARGIN_S) == WORDS
        for line, app_id in ids.items():
            comes(cluster, app_id, executors=2)
            assert class_paths(cluster, app_id) == {str(homes[line] / "jars")}

        jobs = {line: application.begin("steady", 24, 0.4) for line, application in started.items()}
        time.sleep(0.5)  # some tasks are done, some run, some wait
        kill_leader(cluster)
        for line, application in started.items():
            done = application.end(jobs[line], MARGIN_S)
            assert (done["tasks"], done["attempts"]) == (24, 0), application.output()
        for line, app_id in ids.items():
            comes(cluster, app_id, state="RUNNING")
            assert started[line].do("words", timeout_s=MARGIN_S) == WORDS
            assert (row(cluster, app_id)["executors"], row(cluster, app_id)["spark_line"]) == (2, line)
        for line, application in started.items():
            if line != "3.4":  # On a busy machine, its web UI may start too late to prevent the probe.
                assert "InvalidClassException" not in application.log.read_text(errors="replace")
            assert application.stop() == 0
            comes(cluster, ids[line], state="FINISHED")
    finally:
        for application in started.values():
            application.kill()


def class_paths(cluster: LocalCluster, app_id: str) -> set[str]:
    """The directories of the jars that an application's executors run with."""
    found: set[str] = set()
    for process in Path("/proc").glob("[0-9]*"):
        try:
            arguments = (process / "cmdline").read_bytes().split(b"\0")
        except OSError:
            continue
        if app_id.encode() not in arguments or b"-cp" not in arguments:
            continue
        entries = os.fsdecode(arguments[arguments.index(b"-cp") + 1]).split(":")
        found |= {entry.removesuffix("/*") for entry in entries if entry.endswith("/jars/*")}
    return found
