"""A worker reports its additional Pythons, and never runs a job with another version than the job has selected."""

import platform
import sys

import pytest
from support.daemons.worker_harness import Master, ref, settings, working

from sparkd.config.values import parse_absolute_paths
from sparkd.core.entities import OWN, Driver
from sparkd.core.values import DriverDescription
from sparkd.processes.restart_policy import PREPARATION_ATTEMPTS, not_started_state, permanent_failure_state


async def test_a_worker_reports_the_interpreters_that_start(tmp_path, caplog):
    master = await Master().start()
    async with working(settings(tmp_path, master.port, extra_pythons=parse_absolute_paths(f"{sys.executable}:/missing"))):
        assert (await master.registered()).worker.extra_pythons == {sys.executable: platform.python_version()}
    await master.stop()
    assert "event=python_unusable path='/missing'" in caplog.text


def test_an_interpreter_needs_an_absolute_path():
    with pytest.raises(ValueError, match="absolute paths"):
        parse_absolute_paths("/usr/bin/python3,venv/bin/python3")


@pytest.mark.parametrize(
    ("selection", "message"),
    [
        ({"python_version": "3.12", "properties": {"spark.pyspark.python": "/missing"}}, "Python 3.12 (/missing) is not installed"),
        ({"spark_line": "3.5"}, "no Spark 3.5 is installed"),
    ],
)
async def test_a_driver_whose_version_is_missing_gets_a_limited_number_of_attempts(tmp_path, selection, message):
    (tmp_path / "main.py").touch()
    description = DriverDescription("python", resource=str(tmp_path / "main.py"), **selection)
    master = await Master().start()
    async with working(settings(tmp_path / "work", master.port)):
        await master.registered()
        for attempt, state_of in ((ref(1), not_started_state), (ref(PREPARATION_ATTEMPTS, "driver-2"), permanent_failure_state)):
            master.launch(description, attempt)
            assert message in (await master.report(state_of(attempt), attempt)).message
    await master.stop()


def test_a_python_driver_with_a_spark_version_needs_a_sparkd_worker():
    assert OWN in Driver("driver-1", 1, DriverDescription("python", spark_line="3.5"), 0).worker_requirements
