"""The leader admits a native job only if all workers can run it, and divides the job's computed memory."""

from dataclasses import replace

import pytest
from support.daemons.master_harness import MasterHarness

from sparkd.config.precedence import inherit_cluster_defaults
from sparkd.core import computed_executors, features, memory_limits, sizes
from sparkd.core.events import WorkerRegistered
from sparkd.core.values import WorkerInfo
from sparkd.http.descriptions import BadDescription, parse_description
from sparkd.shared import native_engine

NATIVE = {native_engine.PROPERTY: "true"}
JOB = parse_description({"kind": "python", "resource": "/job.py", "native": True})
WORKER = WorkerInfo("w", "host-1", 1, 1, 1, spark_lines=("4.1",), features=features.WORKER_FEATURES)


def computed_defaults(cores=1, heap_mb=1747):
    """Return the defaults of a cluster whose workers fit one executor exactly."""
    executor = sizes.ProcessSize(cores, heap_mb, 685)
    driver = sizes.ProcessSize(1, 1200, 400)
    worker_mb = heap_mb + 685 + cores * memory_limits.PYTHON_MB
    record = sizes.ComputedSizes(executor, driver, 6, cores, worker_mb, worker_mb, only_worker=False, has_limits=True)
    unset = sizes.ProcessSize(0, 0, 0)
    return {
        sizes.PROPERTY: str(record),
        **executor.changed_spark_properties(unset, "executor"),
        **driver.changed_spark_properties(unset, "driver"),
    }


@pytest.mark.parametrize(
    ("worker", "version", "error"),
    [
        (WORKER, "", ""),
        (replace(WORKER, spark_lines=("4.3", "4.1")), "4.1", ""),
        (replace(WORKER, features=(), drained=True), "", ""),
        (replace(WORKER, spark_lines=("4.3", "4.1")), "", "no build for Spark 4.3. Pass --spark-version 4.1"),
        (replace(WORKER, spark_lines=("4.3",)), "", "Add a release of Spark 4.1 to spark_extra_versions"),
        (
            replace(WORKER, features=features.announced_worker_features(without=features.NATIVE)),
            "",
            "The worker on host-1 does not support --native",
        ),
    ],
)
async def test_a_native_job_needs_suitable_workers(worker, version, error):
    async with MasterHarness().in_use() as harness:
        master = await harness.leading()
        master.post_event(WorkerRegistered(worker))
        answer = await master.submit(replace(JOB, spark_line=version))
        assert answer.ok == (not error)
        assert error in answer.message
        assert (await master.submit(replace(JOB, properties={}))).ok


async def test_a_completed_driver_is_still_native():
    async with MasterHarness().in_use() as harness:
        master = await harness.leading()
        driver_id = (await master.submit(JOB)).id
        await master.kill_driver(driver_id)
        assert master.cluster().completed_drivers[driver_id].description.uses_native_engine


def test_a_queued_native_job_waits_for_a_worker_with_the_feature():
    assert features.required_worker_feature(JOB) == features.NATIVE


def test_a_command_cannot_be_native():
    with pytest.raises(BadDescription, match="native"):
        parse_description({"kind": "command", "argv": ["true"], "native": True})


@pytest.mark.parametrize(("cores", "heap_mb"), [(1, 1747), (1, 1024), (1, 800), (4, 9001)])
@pytest.mark.parametrize("settings", [{}, {"spark.cores.max": "2"}, {"spark.executor.cores": "1"}])
def test_a_native_executor_has_the_limit_of_an_ordinary_executor(cores, heap_mb, settings):
    defaults = computed_defaults(cores, heap_mb)
    ordinary, native = (
        computed_executors.executor_from_properties(inherit_cluster_defaults(job, defaults).values, None, True)
        for job in (settings, settings | NATIVE)
    )
    assert computed_executors.scheduled_executor_size(native) == computed_executors.scheduled_executor_size(ordinary)
    assert native.heap_mb >= sizes.MIN_HEAP_MB
    assert native.off_heap_mb >= sizes.MIN_OFF_HEAP_MB
    assert native.has_computed_heap


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({}, ("1200m", "874m", "873m")),
        ({"spark.executor.memory": "1g"}, ("1200m", "1g", "512m")),
        ({"spark.executor.memory": "1747m"}, ("1200m", "1747m", "873m")),
        ({"spark.master": "local[2]"}, ("600m", "1747m", "600m")),
        ({"spark.master": "local[2]", "spark.driver.memory": "1g"}, ("1g", "1747m", "512m")),
    ],
)
def test_only_a_computed_heap_is_divided(settings, expected):
    properties = inherit_cluster_defaults(settings | NATIVE, computed_defaults()).values
    assert tuple(properties[key] for key in ("spark.driver.memory", "spark.executor.memory", sizes.OFF_HEAP_SIZE)) == expected
    assert properties[sizes.OFF_HEAP_ENABLED] == "true"


def test_a_chosen_off_heap_size_is_kept_and_the_executor_still_fits():
    defaults = computed_defaults()
    executor = computed_executors.executor_from_properties(
        inherit_cluster_defaults({sizes.OFF_HEAP_SIZE: "300m"} | NATIVE, defaults).values, None, True
    )
    assert executor.off_heap_mb == 300
    assert (
        computed_executors.scheduled_executor_size(executor).memory_mb
        <= sizes.ComputedSizes.parse_sizes_property(defaults[sizes.PROPERTY]).worker_mb
    )
