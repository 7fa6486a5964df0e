"""Memory limits: their formula, and that the scheduler counts them instead of heaps."""

import random

import pytest
from support.daemons.core_harness import CoreHarness, a_driver
from support.random_budget import scale_to_budget

from sparkd.core.effects import LaunchExecutor
from sparkd.core.features import LIMITS, USERS
from sparkd.core.scheduling.deadlock import first_executor_request
from sparkd.core.values import ApplicationDescription, Policy, Queue
from sparkd.rpc.spark.messages import Profile
from sparkd.spark_peers.descriptions import to_resource_profile

OFF_HEAP = {"spark.memory.offHeap.enabled": "true", "spark.memory.offHeap.size": str(100 << 20)}


def limited(*workers, **policy):
    harness = CoreHarness(Policy(memory_limits=True, **policy))
    for number, (cores, memory_mb) in enumerate(workers):
        harness.add_worker(f"w{number}", cores, memory_mb, features=(LIMITS,))
    return harness


def register(harness, cores=None, memory=1024, **more):
    asked = to_resource_profile(Profile(0, cores, memory), limited=True)
    return harness.cluster.applications[harness.register_app(ApplicationDescription("app", profile=asked, **more))]


def sizes(application):
    return sorted((one.cores, one.memory_mb) for one in application.executors.values())


@pytest.mark.parametrize(
    ("asked", "limit"),
    [
        (Profile(), 1024 + 384 + 256),
        (Profile(0, 4, 10240), 10240 + 1024 + 4 * 256),
        (Profile(0, 2, 1024, other_memory={"memoryOverhead": 500}), 1024 + 500 + 2 * 256),
        (Profile(0, 2, 1024, other_memory={"offHeap": 100, "pyspark.memory": 50}), 1024 + 384 + 100 + 50),
    ],
)
def test_an_executors_limit(asked, limit):
    result = to_resource_profile(asked, limited=True)
    assert (result.memory_mb, result.heap_mb) == (limit, asked.memory or 1024)
    assert (to_resource_profile(asked).memory_mb, to_resource_profile(asked).heap_mb) == (result.heap_mb, None)


def test_a_custom_profile_inherits_the_heap_and_the_overhead():
    default = to_resource_profile(Profile(0, 1, 2048, other_memory={"memoryOverhead": 1000}), limited=True)
    assert to_resource_profile(Profile(1), default, limited=True).memory_mb == default.memory_mb
    own = to_resource_profile(Profile(1, other_memory={"memoryOverhead": 400}), default, limited=True)
    assert (own.heap_mb, own.memory_mb) == (2048, 2048 + 400 + 256)


@pytest.mark.parametrize(
    ("submission", "limit"),
    [
        ({}, 512),
        ({"kind": "python"}, 512 + 384 + 256),
        ({"kind": "jvm", "properties": {"spark.driver.memoryOverhead": "1g", **OFF_HEAP}}, 512 + 1024 + 256),
        ({"kind": "jvm", "properties": {"spark.master": "local[1]", **OFF_HEAP}}, 512 + 384 + 100 + 256),
    ],
)
def test_a_drivers_limit_is_counted_once_through_a_failover(submission, limit):
    harness = limited((4, 8192))
    driver_id = harness.submit(a_driver(**submission))
    harness.sync()
    harness.failover()
    harness.settle()
    description = harness.driver(driver_id).description
    assert (description.heap_mb, description.memory_mb, harness.cluster.workers["w0"].memory_used) == (512, limit, limit)


def test_a_driver_with_a_huge_overhead_stays_readable():
    harness = limited((4, 8192))
    driver_id = harness.submit(a_driver(kind="python", properties={"spark.driver.memoryOverhead": "9" * 18 + "p"}))
    harness.failover()
    assert harness.driver(driver_id).state == "SUBMITTED"


def test_the_first_executor_is_reserved_with_its_limit():
    harness = limited((4, 8192))
    driver_id = harness.submit(a_driver(kind="python", properties={"spark.executor.cores": "2", "spark.executor.memoryOverhead": "500"}))
    assert first_executor_request(harness.driver(driver_id)).memory_mb == 1024 + 500 + 2 * 256


def test_fewer_executors_fit_and_the_worker_gets_the_heap():
    harness = limited((4, 4096))
    assert sizes(register(harness, cores=1)) == [(1, 1664)] * 2
    assert {(one.memory_mb, one.heap_mb) for one in harness.last.effects if isinstance(one, LaunchExecutor)} == {(1664, 1024)}


def test_an_executor_without_a_size_takes_the_cores_that_the_memory_allows():
    assert sizes(register(limited((4, 8192), (4, 2000)))) == [(2, 1664 + 256), (4, 1664 + 3 * 256)]


@pytest.mark.parametrize("seed", range(scale_to_budget(30)))
def test_limits_never_exceed_a_worker_or_a_queues_maximum(seed):
    chance = random.Random(seed)  # noqa: S311
    workers = [(chance.randint(4, 32), chance.randint(3000, 9000)) for _ in range(4)]
    harness = limited(*workers, queues=(Queue("etl", 10, 40, preemptible=True), Queue("adhoc", 60)))
    for _ in range(6):
        register(harness, chance.choice([None, None, 2]), chance.choice([512, 1024]), queue=chance.choice(["etl", "adhoc"]))
        harness.pass_time(chance.choice([1, 60]))
        harness.sync()
        assert all(worker.memory_used <= worker.info.memory_mb for worker in harness.cluster.workers.values())
        etl = [one for one in harness.cluster.applications.values() if one.description.queue == "etl"]
        assert sum(one.memory_granted for one in etl) <= 0.4 * sum(memory for _, memory in workers)
    assert any(application.executors for application in harness.cluster.applications.values())


def test_an_older_worker_gets_no_work_with_a_limit():
    harness = limited()
    harness.add_worker("old")
    assert not harness.driver(harness.submit()).worker_id
    assert "cannot enforce" in harness.cluster.workers["old"].exclusion_reason


@pytest.mark.parametrize("separate", [False, True])
def test_a_worker_must_agree_on_separate_users(separate):
    harness = CoreHarness(Policy(separate_users=separate))
    harness.add_worker("plain")
    harness.add_worker("users", features=(USERS,))
    assert list(harness.cluster.workers) == ["users" if separate else "plain"]
