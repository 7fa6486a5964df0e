"""The load that the executor plugin LostHosts puts on a driver. The lab scenarios test the plugin with real executors."""

from pathlib import Path

import pytest
from java_programs import java
from pyspark_apps import spark_home

import sparkd
from sparkd.up import free_ports

JAR = Path(sparkd.__file__).parent / "processes/launching/sparkd-executor.jar"
EXECUTORS = 200
TASK_SLOTS = 4
#: These are the limits of each executor that docs/architecture.md states.
QUERIES_PER_S = 4
BYTES_PER_S = 128 * 1024


@pytest.mark.gate
@pytest.mark.parametrize("map_outputs", [10, 2000])
def test_200_blocked_executors_limit_their_queries_and_then_abandon_their_fetches(map_outputs, tmp_path):
    (closed_port,) = free_ports(1)
    arguments = map(str, (JAR, closed_port, EXECUTORS, map_outputs))
    lines = java(spark_home(tmp_path) / "jars", "BlockedExecutors.java", *arguments)
    result = {name: float(value) for name, value in (line.split("=") for line in lines)}
    print(result)

    assert result["rows"] == 1000
    assert result["failed_early"] == 0, "an executor must not decide that a host is lost"
    assert 0 < result["queries"] <= EXECUTORS * QUERIES_PER_S * result["seconds"]
    # An executor pauses after a response, so its last response is not limited yet.
    assert (result["queries"] - EXECUTORS) * result["response_bytes"] <= EXECUTORS * BYTES_PER_S * result["seconds"]
    assert (result["abandoned_broadcasts"], result["abandoned_shuffle_fetches"]) == (1, EXECUTORS * TASK_SLOTS)
