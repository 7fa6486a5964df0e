"""Computed executors adapt to queues, lost hosts, GPUs and larger heaps. A job that cannot run replaces no stream."""

import dataclasses

import pytest
from support.daemons.core_harness import a_driver
from support.daemons.sized_cluster import CORES, GPUS, HEAP, SMALL_JOB, STREAM, TASK_GPUS, SizedCluster, cores_of

from sparkd.core import events, sizes
from sparkd.core.effects import LaunchExecutor

SHARED_GPU = {GPUS: "1", TASK_GPUS: "0.0625"}


@pytest.mark.parametrize(
    ("options", "cores", "heap_mb"), [({}, 3, 7268), ({sizes.TASK_CPUS: "2"}, 2, 4845), ({HEAP: "4g"}, 3, 4096), ({CORES: "3"}, 3, 7268)]
)
def test_a_queue_with_30_percent_runs_a_job_after_a_host_is_lost(options, cores, heap_mb):
    cluster = SizedCluster(maximum=30)
    cluster.lose("w2")
    application = cluster.start_job(options)
    assert (cores_of(application), application.effective_resource_profile(0).heap_mb) == ([cores], heap_mb)


def test_the_submission_and_explain_name_the_smaller_executor():
    cluster = SizedCluster(maximum=20)
    note = "To fit the maximum of queue team, new executors have 3 core(s) and 11183 MiB instead of 4 core(s) and 14912 MiB."
    assert (cluster.check().warning, cluster.check().note) == ("", note)
    assert note in cluster.cluster.explain_entity_state(cluster.start_job().id)


@pytest.mark.parametrize(("inventory", "options"), [({}, {CORES: "4"}), ({CORES: "4"}, {})])
def test_chosen_cores_do_not_shrink_even_if_they_equal_the_computed_cores(inventory, options):
    cluster = SizedCluster(maximum=20, inventory=inventory)
    assert "together exceed the maximum of queue team, 4 core(s)" in cluster.check(options).warning
    assert cores_of(cluster.start_job(options)) == []


def test_the_memory_of_a_single_core_shrinks_last():
    cluster = SizedCluster(maximum=10)
    (executor,) = cluster.start_job().executors.values()
    assert executor.cores == 1 and 0.98 * 8947 < 6400 + executor.memory_mb <= 8947


@pytest.mark.parametrize("failover", [False, True])
@pytest.mark.parametrize("client_mode", [False, True])
def test_new_executors_shrink_while_a_host_is_lost(client_mode, failover):
    cluster = SizedCluster(maximum=20 if client_mode else 30)
    application = cluster.register(cluster.defaults) if client_mode else cluster.start_job()
    assert cores_of(application) == [4]
    host = application.executors[0].worker_id
    if failover:
        cluster.failover()
        for name in sorted(cluster.workers.keys() - {host}):
            cluster.connect(cluster.workers[name])
        cluster.handle(events.ApplicationConfirmed(application.id))
        application = cluster.cluster.applications[application.id]
    cluster.lose(host)
    assert cores_of(application) == [3]
    cluster.connect(cluster.workers[host])
    cluster.run(60)
    assert cores_of(application) == [3]
    cluster.handle(events.KillExecutors(0, application.id, tuple(application.executors)))
    cluster.run(6)
    assert cores_of(application) == [4]


def test_a_new_leader_repeats_a_launch_with_the_smaller_heap():
    cluster = SizedCluster(maximum=15)
    first = cluster.register(cluster.defaults)
    cluster.handle(events.UnregisterApplication(first.id))
    cluster.sync()
    cluster.register_app(first.description)
    cluster.failover()
    effects = [effect for worker in cluster.workers.values() for effect in cluster.connect(worker).effects]
    assert [(one.cores, one.heap_mb, one.memory_mb) for one in effects if isinstance(one, LaunchExecutor)] == [(3, 7268, 11183)]


def test_a_queued_driver_needs_only_the_smaller_executor():
    cluster = SizedCluster(maximum=30)
    blocker = cluster.submit(a_driver(7, queue="team"))
    first, second = (cluster.submit(cluster.describe()) for _ in range(2))
    cluster.lose("w2")
    cluster.kill(blocker)
    cluster.sync()
    assert [(one.owner, one.size.cores) for one in cluster.cluster.reservation_statuses()] == [(first, 3)]
    cluster.kill(first)
    assert cores_of(cluster.application_of(second)) == [3]


@pytest.mark.parametrize(
    ("hosts", "maximum", "cores", "words"),
    [(3, 100, 9, "No worker is large enough"), (3, 20, 4, "together exceed the maximum"), (1, 100, 8, "do not fit together")],
)
def test_a_replacement_that_cannot_get_an_executor_stops_nothing(hosts, maximum, cores, words):
    cluster = SizedCluster([(8, 32, 0)] * hosts, maximum)
    stream = cluster.start_job(SMALL_JOB, **STREAM)
    answer = cluster.replace({CORES: str(cores), HEAP: "1g"})
    cluster.run(60)
    assert not answer.ok and words in answer.message
    assert cluster.driver(stream.description.driver_id).state == "RUNNING" and stream.executors


@pytest.mark.parametrize("large", range(3))
@pytest.mark.parametrize("deadlock_prevention", [True, False])
def test_a_replacement_leaves_the_only_large_worker_to_its_executor(large, deadlock_prevention):
    cluster = SizedCluster([(8 if number == large else 4, 32, 0) for number in range(3)], deadlock_prevention=deadlock_prevention)
    cluster.start_job(SMALL_JOB | {"spark.cores.max": "2"}, **STREAM)
    assert cores_of(cluster.application_of(cluster.replace({CORES: "8"}).id)) == [8]


@pytest.mark.parametrize("deadlock_prevention", [True, False])
def test_a_replacement_waits_for_a_busy_worker_instead_of_taking_the_only_large_worker(deadlock_prevention):
    cluster = SizedCluster([(4, 32, 0), (8, 32, 0)], deadlock_prevention=deadlock_prevention)
    blocker = cluster.submit(a_driver(4))
    cluster.start_job(SMALL_JOB | {"spark.cores.max": "2"}, **STREAM)
    replacement = cluster.replace({CORES: "8"}).id
    cluster.run(6)
    assert cluster.cluster.waiting_reason(replacement) == "No capacity would remain for an executor"
    assert "waits for another worker" in " ".join(cluster.cluster.explain_entity_state(replacement))
    cluster.run(300)
    cluster.kill(blocker)
    assert cores_of(cluster.application_of(replacement)) == [8]


def test_a_replacement_that_loses_its_host_leaves_the_only_large_worker_to_its_executor():
    cluster = SizedCluster([(4, 32, 0), (4, 32, 0), (8, 32, 0)])
    blocker = cluster.submit(a_driver(4))
    stream = cluster.start_job({CORES: "8"}, **STREAM)
    driver = cluster.driver(stream.description.driver_id)
    cluster.handle(events.UnregisterApplication(stream.id))
    cluster.lose(driver.worker_id)
    cluster.run(300)
    cluster.kill(blocker)
    assert cores_of(cluster.application_of(driver.id)) == [8]


def test_a_worker_that_holds_the_executor_alone_is_not_called_too_small():
    cluster = SizedCluster([(8, 32, 0)])
    cluster.start_job(SMALL_JOB | {"spark.cores.max": "1"})
    queued = cluster.submit(cluster.describe({CORES: "8"}))
    explanation = " ".join(cluster.cluster.explain_entity_state(queued))
    assert "do not fit together" in explanation
    assert "large enough" not in explanation + cluster.cluster.waiting_reason(queued)


@pytest.mark.parametrize("options", [{}, {"spark.master": "local[1]", HEAP: "99g"}])
def test_a_replacement_is_accepted_before_the_workers_reconnect_to_a_new_leader(options):
    cluster = SizedCluster(maximum=30)
    cluster.start_job(**STREAM)
    cluster.failover()
    assert (cluster.check(options).warning, cluster.check(options).note) == ("", "")
    assert cluster.replace(options).ok


def test_a_worker_with_a_health_error_is_not_usable():
    cluster = SizedCluster([(4, 32, 0), (8, 32, 0)])
    assert not cluster.check({CORES: "8"}).warning
    worker = cluster.workers["w1"]
    worker.info = dataclasses.replace(worker.info, ailment="its disk is full")
    cluster.connect(worker)
    assert "No worker is large enough" in cluster.check({CORES: "8"}).warning


@pytest.mark.parametrize(
    ("options", "cores", "overhead_mb", "words"),
    [
        ({}, 20, 4197, ""),
        ({HEAP: "8g"}, 20, 3547, ""),
        ({HEAP: "10g"}, 20, 3648, "3648 MiB of overhead instead of 4197 MiB"),
        ({HEAP: "12g"}, 20, 1600, "1600 MiB of overhead instead of 4197 MiB"),
        ({HEAP: "13g"}, 12, 4197, "at most 12 core(s) instead of 20"),
        ({HEAP: "12g", "spark.executor.memoryOverhead": "4g"}, 12, 4096, "at most 12 core(s) instead of 20"),
        ({HEAP: "12g", "spark.cores.max": "4"}, 4, 4197, ""),
    ],
)
def test_a_larger_heap_keeps_the_cores_or_the_submission_names_its_cost(options, cores, overhead_mb, words):
    cluster = SizedCluster()
    note = cluster.check(options).note
    application = cluster.start_job(options)
    assert (application.cores_granted, application.description.profile.computed.overhead_mb) == (cores, overhead_mb)
    assert words in note and bool(note) == bool(words)


@pytest.mark.parametrize("client_mode", [False, True])
@pytest.mark.parametrize(
    ("hosts", "options", "cores"),
    [
        ([(32, 128, 1)] * 3, SHARED_GPU, [16] * 3),
        ([(64, 512, 8)] * 3, {GPUS: "8", TASK_GPUS: "1"}, [8] * 3),
        ([(64, 512, 8)] * 3, {GPUS: "8", TASK_GPUS: "1", sizes.TASK_CPUS: "2"}, [16] * 3),
        ([(32, 128, 1)] * 3, SHARED_GPU | {CORES: "2"}, [2] * 3),
        ([(32, 128, 0), (32, 128, 0), (8, 64, 1)], SHARED_GPU, [8]),
    ],
)
def test_computed_cores_follow_the_gpus(hosts, options, cores, client_mode):
    cluster = SizedCluster(hosts)
    assert cores_of(cluster.register(cluster.defaults | options) if client_mode else cluster.start_job(options)) == cores


def test_the_submission_names_the_cores_for_its_gpus():
    assert "16 cores instead of 4" in SizedCluster([(32, 128, 1)] * 3).check(SHARED_GPU).note


@pytest.mark.parametrize("amount", ["", "half", "0", "-1", "nan", "inf", "1e-320"])
def test_an_invalid_task_amount_changes_no_size(amount):
    assert SizedCluster().describe({GPUS: "1", TASK_GPUS: amount, sizes.TASK_CPUS: amount}).properties[CORES] == "4"


@pytest.mark.parametrize("limits", [True, False])
def test_the_maximums_that_site_yml_prints_hold_after_a_host_is_lost(limits):
    line = "A queue with a maximum of 17% can run a default job, also after the loss of a worker. Below 36%, its executors can have fewer"
    assert f"{line} cores." in SizedCluster(limits=limits).computed.report
    for maximum, cores in ((17, 1), (35, 3), (36, 4)):
        cluster = SizedCluster(maximum=maximum, limits=limits)
        cluster.lose("w0")
        assert cores_of(cluster.start_job()) == [cores]
