"""Retries, exclusive names, timeouts, the claims of restarting drivers and the order of the history, with and without failovers."""

from dataclasses import replace

import pytest
from support.daemons.core_harness import a_driver, an_app
from support.daemons.counted_steps import steps
from support.daemons.job_world import World

from sparkd.core import events
from sparkd.core.features import JOB_OPTIONS
from sparkd.core.scheduling.restarts import CLAIM_S
from sparkd.core.values import Queue


@pytest.fixture(params=[False, True], ids=["one leader", "failovers"])
def world(request):
    return World(request.param)


def test_a_job_with_zero_retries_fails_although_an_older_worker_requests_its_move(world):
    job = world.job(retries=0)
    del world.worker_of(job).running[world.driver(job).process_ref]
    world.report(job, "RELAUNCHING", evicted=True)
    world.run()
    assert world.at(job) == ("FAILED", 1)


def test_retries_back_off_change_the_worker_and_do_not_count_drains(world):
    job = world.job(retries=2)
    del world.worker_of(job).running[world.driver(job).process_ref]
    world.report(job, "RELAUNCHING", evicted=True)
    world.run()
    for attempt, backoff_s in ((2, 2), (3, 4)):
        failed_on = world.worker_of(job)
        world.end(job, 7)
        world.run(backoff_s - 1)
        assert world.at(job) == ("RELAUNCHING", attempt + 1)
        world.run()
        assert world.worker_of(job) is not failed_on
    world.end(job, 7)
    assert world.at(job) == ("FAILED", 4) and world.driver(job).exit_code == 7


@pytest.mark.parametrize(("killed", "expected"), [(False, ("RUNNING", 2)), (True, ("KILLED", 1))])
def test_a_lost_attempt_is_retried_only_after_it_is_given_up(world, killed, expected):
    world.cut_off(job := world.job(retries=1))
    assert world.at(job) == ("UNKNOWN", 1)
    if killed:
        world.kill(job)
    for _ in range(2):
        world.kill(job, give_up=True)
        world.run()
        assert world.at(job) == expected


@pytest.mark.parametrize("options", [{"retries": 1}, {"exclusive": "n"}])
@pytest.mark.parametrize("returns", [True, False])
def test_after_a_failover_a_successor_waits_for_the_workers_of_killed_executors(options, returns):
    world = World()
    own = world.worker_of(job := world.job(cores=4, **options))
    (other,) = (worker for worker in world.workers.values() if worker is not own)
    world.register_app(an_app(driver_id=job))
    world.sync()
    world.disconnect(other)
    world.end(job, 1)
    job = job if "retries" in options else world.job(**options)
    world.failover()
    world.connect(own)
    world.run(3)
    assert world.driver(job).state.is_queued
    if returns:
        world.connect(other)
    world.run(1 if returns else 5)
    assert world.driver(job).state == "RUNNING"


def test_a_timeout_keeps_an_earlier_success_or_kill():
    world = World()
    finished, killed = world.job(timeout_s=1), world.job(timeout_s=1)
    world.disconnect(worker := world.worker_of(finished))
    world.exit(worker, world.driver(finished).process_ref, 0)
    world.handle(events.KillDriver(0, killed, by="ada"))
    world.pass_time(2)
    world.connect(worker)
    world.run()
    assert [world.driver(one).state for one in (finished, killed)] == ["FINISHED", "KILLED"]


def test_a_retry_waits_for_the_executors_of_the_failed_attempt():
    world = World()
    job = world.job(retries=1)
    world.register_app(an_app(driver_id=job, max_cores=2))
    world.sync()
    world.report(job, "FAILED", exit_code=1)
    world.pass_time(30)
    assert world.at(job) == ("RELAUNCHING", 2) and "executors" in world.cluster.waiting_reason(job)
    world.run()
    assert world.at(job) == ("RUNNING", 2)


def test_names_belong_to_users_and_only_the_last_replacement_starts(world):
    first, other = (world.job("first", exclusive="n", replace=True, owner=user) for user in ("ada", "bob"))
    world.run()
    assert first in world.rejection(exclusive="n", owner="ada")
    assert "maxGracePeriod" in world.rejection(exclusive="n", owner="ada", replace=True, grace_s=301)
    assert "not replaced" in world.rejection(exclusive="n", owner="ada", replace=True, cores=99)
    assert not world.driver(first).kill_requested
    second, third = (world.submit(a_driver(exclusive="n", replace=True, owner="ada")) for _ in range(2))
    assert [world.driver(one).state for one in (first, second, third)] == ["RUNNING", "KILLED", "SUBMITTED"]
    world.run()
    assert world.job("first", exclusive="n", replace=True, owner="ada") == first
    assert [world.driver(one).state for one in (first, third, other)] == ["KILLED", "RUNNING", "RUNNING"]


@pytest.mark.parametrize("give_up", [False, True])
@pytest.mark.parametrize(("options", "state"), [({"supervise": True}, "RUNNING"), ({"timeout_s": 5}, "FAILED")])
def test_an_unconfirmed_attempt_keeps_the_name_and_the_record(world, options, state, give_up):
    lost = world.cut_off(first := world.job(exclusive="n", **options))
    second = world.job(exclusive="n", replace=True)
    assert first in world.answers[-1].warning
    world.handle(events.ClearCompleted(0))
    world.run(100)
    assert (world.driver(first).state, world.driver(second).state) == (state, "SUBMITTED")
    for text in (world.kill(first).message, *(" ".join(world.cluster.explain_entity_state(one)) for one in (first, second))):
        assert f"Attempt 1 of {first} may still be running on {lost.info.id}" in text
    world.sync()
    assert world.kill(first, give_up=True).ok if give_up else world.connect(lost)
    world.run()
    world.handle(events.ClearCompleted(0))
    assert world.driver(second).state == "RUNNING" and world.cluster.find_driver(first) is None


def test_a_timeout_counts_from_the_submission_across_attempts(world):
    jobs = world.job(retries=9, timeout_s=10), world.job(cores=99, timeout_s=10)
    world.end(jobs[0], 1)
    world.run(9)
    assert list(map(world.at, jobs)) == [("RUNNING", 2), ("SUBMITTED", 1)]
    world.run()
    assert list(map(world.at, jobs)) == [("FAILED", 2), ("FAILED", 1)]
    assert all(world.driver(job).timed_out and not world.driver(job).unconfirmed_attempts for job in jobs)


def test_a_replaced_attempt_loses_its_application_and_cannot_register_another(world):
    job = world.job(supervise=True)
    old = world.register_app(an_app(driver_id=job, attempt=1, max_cores=1))
    lost = world.cut_off(job)
    world.run()
    assert world.cluster.find_application(old).state == "KILLED"
    world.handle(events.RegisterApplication(0, an_app(driver_id=job, attempt=1)))
    assert not world.answers[-1].ok
    for attempt in (None, 2):
        world.register_app(an_app(driver_id=job, attempt=attempt))
    world.connect(lost)
    world.run()
    world.register_app(an_app("restored from a DStream checkpoint", driver_id=job, attempt=1))


@pytest.mark.parametrize("workers", [1, 2])
def test_repeated_failures_move_a_supervised_driver_with_its_back_off(workers):
    world = World(workers=workers, spread_out_drivers=False)
    job = world.job(supervise=True)
    for runs in (1, 2, 3):
        assert world.at(job) == ("RUNNING", 1)
        world.report(job, "RUNNING", runs=runs, exit_code=1, backoff_s=2.0 ** (runs - 1))
    world.sync()
    world.pass_time(4)
    assert (world.at(job), world.driver(job).worker_id) == (("RUNNING", workers), f"w{workers - 1}")
    assert workers == 1 or world.workers["w1"].inbox[0].description.backoff_s == 8


@pytest.mark.parametrize("queues", [(), (Queue("default", 100, order="fair"),)], ids=["no queues", "fair"])
@pytest.mark.parametrize("cores", [1, None])
@pytest.mark.parametrize("event", ["restart", "replace", "host loss", "no restart"])
def test_a_restarting_driver_gets_its_cores_back_before_a_batch(world, event, cores, queues):
    world = World(world.failovers, queues=queues)
    options = {"kind": "python", "exclusive": "n", "supervise": True}
    job = world.job(**options)
    old = world.register_app(stream := an_app(cores=cores, max_cores=4, driver_id=job))
    batch = world.register_app(an_app("batch"))
    world.run()
    assert (world.cores(old), world.cores(batch)) == (4, 3)
    if event == "replace":
        job = world.job(**options, replace=True)
    elif event == "host loss":
        (lost := world.cut_off(job)).lose_host()
        assert world.at(job) == ("RUNNING", 2)
        world.connect(lost)
    else:
        world.handle(events.UnregisterApplication(old))
    if event == "no restart":
        world.run(CLAIM_S + 3)
        assert world.cores(batch) == 7
        return
    world.run(10)
    world.run(70)
    new = world.register_app(replace(stream, driver_id=job))
    world.sync()
    assert (world.cores(new), world.cores(batch), world.cluster.reservation_statuses()) == (4, 3, ())


@pytest.mark.parametrize("options", [{}, {"exclusive": "n", "replace": True}], ids=["plain", "replacement"])
def test_a_retry_reserves_nothing_during_its_back_off(world: World, options: dict[str, object]) -> None:
    if options:
        world.register_app(an_app(driver_id=world.job(**options), max_cores=1))
    job = world.job(retries=9, **options)
    world.run()
    for backoff_s in (2, 4, 8):
        world.register_app(an_app(driver_id=job, max_cores=6))
        world.sync()
        world.end(job, 1)
        world.run(1)
        assert world.driver(job).state.is_queued and world.cluster.reservation_statuses() == ()
        others = [world.job(cores=4) for _ in world.workers]
        assert [world.driver(other).state for other in others] == ["RUNNING", "RUNNING"]
        for other in others:
            world.end(other, 0)
        world.run(backoff_s + 3)
        world.run(0)
        assert world.driver(job).state == "RUNNING" and world.cluster.reservation_statuses() == ()


def test_a_job_with_retries_reserves_nothing_after_its_application_has_ended(world: World) -> None:
    app = world.register_app(an_app(driver_id=world.job(retries=1)))
    batch = world.register_app(an_app("batch"))
    world.handle(events.UnregisterApplication(app))
    world.run()
    assert world.cores(batch) == 7


def test_a_retry_keeps_its_position_before_later_submissions() -> None:
    world = World(workers=1)
    retried, second, third = world.job(cores=4, retries=1), world.job(cores=4), world.job(cores=4)
    world.end(retried, 1)
    world.run()
    world.end(second, 0)
    assert (world.at(retried), world.at(third)) == (("RUNNING", 2), ("SUBMITTED", 1))


@pytest.mark.parametrize(("count", "executors"), [(40, 0), (10, 4)])
def test_ten_times_as_many_simultaneous_retries_cost_at_most_15_times_as_much(count: int, executors: int) -> None:
    def cost(drivers: int) -> int:
        world = World(workers=0)
        for number in range(drivers * (1 + executors) // 10):
            world.add_worker(f"w{number}", cores=10, memory_mb=16384, features=(JOB_OPTIONS,))
        jobs = [world.submit(a_driver(retries=1)) for _ in range(drivers)]
        for job in jobs if executors else ():
            world.register_app(an_app(driver_id=job, max_cores=executors))
        world.sync()
        for job in jobs:
            world.exit(world.worker_of(job), world.driver(job).process_ref, 1)
        counted = steps(world.run)
        assert {world.at(job) for job in jobs} == {("RUNNING", 2)}
        return counted

    assert cost(10 * count) <= 15 * cost(count)


def test_the_history_drops_from_the_larger_group_of_the_largest_user(world):
    world = World(world.failovers, retained_drivers=5)
    jobs = []
    for user, code in [("ada", 0), ("bob", 1), ("bob", 1), *[("bob", 0)] * 5, *[("bob", 1)] * 3]:
        jobs.append(world.job(owner=user))
        world.end(jobs[-1], code)
        world.run(0)
    assert list(world.cluster.completed_drivers) == [jobs[0], *jobs[-4:]]


@pytest.mark.parametrize(("old_code", "new_code"), [(1, 0), (0, 1)], ids=["old failures", "old successes"])
def test_old_and_new_results_share_the_history(world: World, old_code: int, new_code: int) -> None:
    world = World(world.failovers, retained_drivers=10)
    jobs = []
    for code in [old_code] * 10 + [new_code] * 10:
        jobs.append(world.job())
        world.end(jobs[-1], code)
        world.run(0)
        world.pass_time(61)
    # If both groups are equal, a success is dropped.
    old_kept = 5 if old_code else 4
    assert list(world.cluster.completed_drivers) == jobs[10 - old_kept : 10] + jobs[10 + old_kept :]


@pytest.mark.parametrize("options", [{"retries": 0}, {"exclusive": "n"}, {"grace_s": 0.0}])
def test_options_need_a_worker_that_supports_them(options):
    world = World(workers=0)
    world.add_worker(features=("uploads",))
    assert "Upgrade sparkd" in " ".join(world.cluster.explain_entity_state(job := world.job(**options))) and world.at(job) == (
        "SUBMITTED",
        1,
    )


@pytest.mark.parametrize("queues", [(), (Queue("default", 100),)])
def test_explain_names_the_remedy_for_a_large_executor(queues):
    world = World(workers=1, queues=queues)
    world.register_app(an_app(max_cores=1))
    assert ("spark_queues" in " ".join(world.cluster.explain_entity_state(world.register_app(an_app(cores=4))))) == (not queues)
