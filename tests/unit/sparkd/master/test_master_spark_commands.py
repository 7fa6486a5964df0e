"""No older daemon gets a command whose Spark properties it would ignore."""

from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness, a_driver
from support.daemons.master_harness import MasterHarness, engine_of

from sparkd.coordination.api import MasterAddress
from sparkd.core import features

CONFIGURED = a_driver(properties={"spark.sql.session.timeZone": "UTC"})
PROJECT = a_driver(kind="python", arguments=("spark-sql", "-f", "daily.sql"))
WITH_VARIABLE = a_driver(environment={"A": "1"}, properties={"spark.executorEnv.A": "1"})


@pytest.mark.parametrize(
    "job", [CONFIGURED, PROJECT, replace(a_driver(), argv=("spark-sql", "--version")), replace(WITH_VARIABLE, environment={})]
)
def test_the_job_waits_for_an_upgraded_worker(job):
    made = CoreHarness()
    made.add_worker("old", features=features.announced_worker_features(without=features.SPARK_COMMANDS))
    ordinary, configured = made.submit(WITH_VARIABLE), made.submit(job)
    assert (made.driver(ordinary).worker_id, made.driver(configured).worker_id) == ("old", "")
    made.add_worker("new", features=features.WORKER_FEATURES)
    assert made.driver(configured).worker_id == "new"


async def test_an_older_standby_blocks_the_job(monkeypatch):
    older = tuple(name for name in features.MASTER_FEATURES if name != features.SPARK_COMMANDS)
    async with MasterHarness().in_use() as harness:
        master = await harness.leading()
        monkeypatch.setattr(engine_of(master), "masters", lambda: (MasterAddress("old", 7077, features=older),))
        assert "would ignore Spark properties for a command" in (await master.submit(CONFIGURED)).message
        assert (await master.submit(WITH_VARIABLE)).ok


@pytest.mark.parametrize(
    "job", [replace(a_driver(), argv=("/opt/spark/bin/spark-sql",)), replace(a_driver(), argv=("spark-sql",), environment={"PATH": "/a"})]
)
def test_a_command_that_finds_spark_itself_runs_on_an_older_worker(job):
    assert not features.configures_spark_commands(job)
