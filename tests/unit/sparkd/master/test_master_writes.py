"""A job that may be repeated never writes while a master could ignore the record of its writes."""

from dataclasses import replace

import pytest
from support.daemons.master_harness import MasterHarness, engine_of, until

from sparkd.config import precedence
from sparkd.config.portability import select_portable_defaults
from sparkd.coordination.api import MasterAddress
from sparkd.core.effects import LaunchDriver
from sparkd.core.entities import Worker
from sparkd.core.events import LaunchWithheld, WorkerRegistered
from sparkd.core.features import MASTER_FEATURES, WORKER_FEATURES, WRITE_RECORDS
from sparkd.core.values import REPEAT_WRITES_PROPERTY, DriverDescription, ProcessRef, WorkerInfo
from sparkd.http.descriptions import BadDescription, parse_description
from sparkd.master.options import adapt_launch_to_older_masters

JOB = DriverDescription("python", resource="/job.py", retries=1)
MARKED = replace(JOB, leader_stores_writes=True)
SCHEDULED = replace(MARKED, retries=None, exclusive="nightly", environment={"SPARKD_SCHEDULE": "nightly"})
OLD_FEATURES = tuple(name for name in MASTER_FEATURES if name != WRITE_RECORDS)
OLD_MASTER = MasterAddress("old", 7077, features=OLD_FEATURES)
NEW_MASTER = MasterAddress("new", 7077)
WORKER = WorkerInfo("w", "host", 1, 4, 8192, features=(*WORKER_FEATURES, WRITE_RECORDS))


@pytest.mark.parametrize(
    ("description", "master", "worker", "expected"),
    [
        (MARKED, NEW_MASTER, WORKER, "marked"),
        (MARKED, OLD_MASTER, WORKER, "withheld"),
        (MARKED, NEW_MASTER, replace(WORKER, standby_features={"old:7077": OLD_FEATURES}), "withheld"),
        (JOB, NEW_MASTER, WORKER, "withheld"),
        (JOB, OLD_MASTER, replace(WORKER, features=WORKER_FEATURES), "unmarked"),
        (replace(MARKED, kind="command"), OLD_MASTER, WORKER, "unmarked"),
        (SCHEDULED, OLD_MASTER, WORKER, "unmarked"),
    ],
)
def test_a_launch_has_the_marker_only_if_all_masters_store_writes(description, master, worker, expected):
    launch = LaunchDriver("w", ProcessRef("driver", "d", 1), description)
    adapted = adapt_launch_to_older_masters(launch, [master], {"w": Worker(worker, connected=True)})
    if expected == "withheld":
        assert isinstance(adapted, LaunchWithheld)
    else:
        assert bool(adapted.description.leader_stores_writes) == (expected == "marked")


async def test_a_withheld_job_stays_queued_and_does_not_exclude_the_worker(monkeypatch):
    async with MasterHarness().in_use() as harness:
        master = await harness.leading()
        monkeypatch.setattr(engine_of(master), "masters", lambda: (OLD_MASTER,))
        master.post_event(WorkerRegistered(WORKER))
        driver = master.cluster().drivers[(await master.submit(JOB)).id]
        await until(lambda: driver.state == "RELAUNCHING", "the withheld launch")
        assert "old:7077 runs an older sparkd" in driver.message
        assert master.cluster().workers["w"].is_schedulable


@pytest.mark.parametrize("field", [{"leader_stores_writes": True}, {"other_host": "h"}, {"backoff_s": 1}])
def test_a_client_cannot_set_the_fields_of_a_launch_command(field):
    with pytest.raises(BadDescription, match="unknown field"):
        parse_description({"kind": "command", "argv": ["true"], **field})


def test_only_the_leader_applies_the_clusters_default_for_repeated_writes():
    defaults = {REPEAT_WRITES_PROPERTY: "false"}
    assert precedence.add_cluster_defaults(JOB, select_portable_defaults(defaults)).repeats_writes
    assert not precedence.add_host_defaults(JOB, defaults, portable=()).repeats_writes
