"""The functions of earlier releases work with the current code, under their former module paths and parameter names."""

from dataclasses import replace

import pytest
from core_harness import CoreHarness, a_driver, an_app

from sparkd import master_figures
from sparkd.core import deadlock, drivers, lending, preemption, queue_scheduling
from sparkd.core.explain import waiting
from sparkd.core.resources import Request
from sparkd.core.values import Now, Policy, Queue
from sparkd.processes import java


def cluster(*cores, **policy):
    harness = CoreHarness(Policy(**policy))
    for number, count in enumerate(cores):
        harness.add_worker(f"w{number}", count, count * 1024)
    return harness, harness.cluster._state


def request(cores, queue="default", executor=None):
    return Request(cores, 512, "", (), queue, executor)


def spark_driver(executor_cores):
    return replace(a_driver(), kind="python", argv=(), resource="main.py", properties={"spark.executor.cores": str(executor_cores)})


def test_within_maximum_applies_the_maximum_of_the_queue():
    _, state = cluster(8, queues=(Queue("small", 25, maximum=50),))
    assert queue_scheduling.within_maximum(cluster=state, request=request(4, "small"))
    assert not queue_scheduling.within_maximum(state, request(5, "small"))


def test_fits_idle_cluster_ignores_running_work_and_includes_the_executor():
    harness, state = cluster(4)
    harness.submit(a_driver(4))
    assert lending.fits_idle_cluster(cluster=state, request=request(4, executor=request(4)))
    assert not lending.fits_idle_cluster(state, request(5))
    assert not lending.fits_idle_cluster(state, request(1, executor=request(5)))


def test_entitled_requests_fit_the_guarantee_and_start_with_the_least_served_queue():
    harness, state = cluster(8, queues=(Queue("a", 50), Queue("b", 50)))
    for cores, queue in ((1, "a"), (7, "default"), (2, "a"), (4, "a"), (3, "b"), (1, "default")):
        harness.submit(a_driver(cores, queue=queue))
    underserved = {name: state.ledger.usage(name) for name in "ab"}
    found = lending.entitled_requests(cluster=state, underserved=underserved)
    assert [(one.cores, one.queue) for one in found] == [(3, "b"), (2, "a")]


def test_borrowable_excludes_the_unused_guarantees_of_other_queues():
    harness, state = cluster(8, queues=(Queue("a", 25, maximum=75), Queue("b", 50)))
    harness.submit(a_driver(1, queue="a"))
    assert lending.borrowable(cluster=state, name="a", withholding=["a"]).cores == 5
    assert lending.borrowable(state, "a", ["b"]).cores == 3


@pytest.mark.parametrize(("workers", "slot"), [((5, 1), 0), ((4, 4), 0), ((1, 4), 0), ((4, 1), 1), ((4,), -1), ((3, 3), -1)])
def test_slot_leaving_capacity_keeps_a_worker_for_the_executor(workers, slot):
    _, state = cluster(*workers)
    assert deadlock.slot_leaving_capacity(capacity=state.capacity, driver=request(1), executor=request(4), preferred=0) == slot


def test_choose_slot_accepts_a_plain_shape():
    _, state = cluster(1, 4)
    assert [drivers.choose_slot(cluster=state, shape=(cores, 512, "")) for cores in (1, 4, 5)] == [0, 1, -1]


def test_place_starts_a_driver_without_capacity_for_its_executor_only_if_that_is_claimed():
    harness, state = cluster(4)
    harness.submit(spark_driver(2))
    driver = harness.driver(harness.submit(spark_driver(2)))
    shape = waiting.driver_request(cluster=state, driver=driver)
    assert (shape.cores, shape.queue, shape.executor.cores) == (1, "default", 2)
    assert [drivers.choose_slot(state, shape, claimed) for claimed in (False, True)] == [-1, 0]
    assert not drivers.place(state, driver.id, shape, harness.now)
    assert drivers.place(cluster=state, driver_id=driver.id, shape=shape, now=harness.now, claimed=True)
    assert driver.worker_id == "w0"


def test_check_preempts_for_a_queue_below_its_guarantee():
    harness, state = cluster(4, queues=(Queue("batch", 50, preemptible=True), Queue("urgent", 50)))
    batch = state.applications[harness.register_app(an_app(queue="batch"))]
    harness.sync()
    harness.submit(a_driver(2, queue="urgent"))
    assert batch.cores_preempted == 0
    preemption.check(cluster=state, now=Now(harness.now.wall_ms + 60_000, harness.now.boot_s + 60))
    assert batch.cores_preempted == 2


def test_of_cluster_counts_workers_and_their_capacity():
    harness, _ = cluster(2, 4)
    harness.submit(a_driver(1))
    harness.submit(a_driver(5))
    found = {name: value for name, value in master_figures.of_cluster(cluster=harness.cluster).items() if value}
    assert found == {"workers_alive": 2, "cores": 6, "cores_used": 1, "memory_mb": 6144, "memory_used_mb": 512, "drivers_waiting": 1}
    assert set(master_figures.of_cluster(None).values()) == {0}


def test_split_options_applies_quotes_and_backslashes():
    assert java.split_options(text=r"""a\ b "c\"d" 'e\f'""") == ["a b", 'c"d', r"e\f"]
    with pytest.raises(java.JavaError):
        java.split_options("'open")
