"""Small workloads on which a scheduling policy can waste capacity, starve a request, preempt needlessly or become quadratic."""

from __future__ import annotations

import json
import random
import statistics
from typing import Any

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.scheduling import admission, victims
from sparkd.core.scheduling.reservations import FIRST_EXECUTOR_S
from sparkd.core.scheduling.scheduler import ShapeQueue
from sparkd.core.stale_restore import prepare_records_for_restore
from sparkd.core.values import DriverDescription, Policy, Queue

DELAY_S, GRACE_S = int(Policy().reservation_delay_s), int(Policy().preemption_grace_s)
HALVES = Queue("batch", 50, preemptible=True), Queue("prod", 50)


class Site(CoreHarness):
    """Equal workers with 4 GiB for each core, and the default settings."""

    def __init__(self, *queues: Queue, workers: int, cores: int, **policy: Any) -> None:
        super().__init__(Policy(queues=queues, **policy))
        for number in range(workers):
            self.add_worker(f"w{number:02}", cores, cores * 4096)

    def app(self, queue: str = "", cores: int | None = 1, memory_mb: int = 1024, **more: Any) -> str:
        app_id = self.register_app(an_app(cores=cores, memory_mb=memory_mb, queue=queue, **more))
        self.sync()
        return app_id

    def run(self, seconds: int, step_s: int = 1) -> None:
        for _ in range(0, seconds, step_s):
            self.pass_time(step_s)
            self.sync()

    def cores(self, app_id: str) -> int:
        return self.cluster.applications[app_id].cores_granted

    def finish(self, driver_id: str) -> None:
        self.exit(self.workers[self.driver(driver_id).worker_id], self.driver(driver_id).process_ref, 0)
        self.sync()

    def fail_over(self) -> None:
        self.failover()
        for worker in self.workers.values():
            self.connect(worker)
        for app_id in list(self.cluster.applications):
            self.handle(events.ApplicationConfirmed(app_id))

    def running(self, driver_ids: list[str]) -> list[str]:
        return [one for one in driver_ids if self.driver(one).state == "RUNNING"]

    @property
    def idle(self) -> int:
        return sum(worker.cores_free for worker in self.cluster.workers.values())

    @property
    def used(self) -> dict[str, int]:
        return {status.queue.name: status.used.cores for status in self.cluster.queue_statuses()}

    @property
    def preempted(self) -> int:
        return self.cluster.event_counters["preempted_executors"]


def job(cores: int | None, queue: str = "", memory: str = "1g", **more: Any) -> DriverDescription:
    properties = {"spark.executor.memory": memory} | ({"spark.executor.cores": str(cores)} if cores else {})
    return a_driver(1, 1024, kind="jvm", queue=queue, properties=properties, **more)


def count_calls(monkeypatch: pytest.MonkeyPatch, owner: object, name: str) -> list[None]:
    calls, function = [], getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda *args, **more: (calls.append(None), function(*args, **more))[1])
    return calls


# --- bursts


@pytest.mark.parametrize(("cores", "most_drivers"), [(4, 32), (None, 41)])
@pytest.mark.parametrize("queues", [(), (Queue("default", 60),), (Queue("default", 0, preemptible=True),)])
def test_a_burst_leaves_most_cores_to_executors(cores: int | None, most_drivers: int, queues: tuple[Queue, ...]) -> None:
    site = Site(*queues, workers=10, cores=16)
    ids = [site.submit(job(cores)) for _ in range(300)]
    site.sync()
    drivers = site.running(ids)
    assert 28 <= len(drivers) <= most_drivers
    apps = [site.app("", cores, max_cores=16, driver_id=one) for one in drivers]
    assert all(map(site.cores, apps)) and sum(map(site.cores, apps)) >= 160 * 2 / 3


@pytest.mark.extra
@pytest.mark.parametrize("behavior", ["registers late", "requests no executor", "releases its executor"])
@pytest.mark.parametrize("cores", [4, None])
def test_jobs_without_executors_do_not_let_drivers_fill_the_cluster(behavior: str, cores: int | None) -> None:
    site = Site(workers=10, cores=16)
    ids, running = [site.submit(job(cores)) for _ in range(300)], []
    for minute in range(60):
        site.run(60, step_s=20)
        for one in site.running(ids) if behavior != "registers late" else ():
            if not site.cluster.applications_of_driver(one):
                app_id = site.app("", cores, max_cores=4, initial_executors=int(behavior == "releases its executor"), driver_id=one)
                site.handle(events.RequestExecutors(0, app_id, ((0, 0),)))
                site.handle(events.KillExecutors(0, app_id, (0,)))
        running.append(len(site.running(ids)))
        if minute == 5:
            site.fail_over()
    assert running[10] <= 75 and running[-1] == 81
    assert f"hold 51% of the available capacity: {ids[0]}" in " ".join(site.cluster.explain_entity_state(ids[-1]))


def test_idle_jobs_delay_another_job_for_only_a_minute() -> None:
    site = Site(workers=1, cores=8)
    for _ in range(3):
        site.app(initial_executors=0, driver_id=site.submit(job(1)))
    driver_id = site.submit(job(1))
    assert site.cluster.waiting_reason(driver_id) == "Too many running drivers lack executors"
    site.run(61)
    assert site.running([driver_id])


def test_drivers_that_start_no_application_release_their_reservations() -> None:
    site = Site(workers=1, cores=8)
    site.submit(job(7))
    client = site.app()
    site.run(int(FIRST_EXECUTOR_S) - 1)
    assert site.cores(client) == 0
    site.run(2)
    assert site.cores(client) == 7


@pytest.mark.parametrize("cores", [1, None])
@pytest.mark.parametrize("queues", [(), (Queue("default", 50, preemptible=True),), (Queue("default", 0),)])
def test_forty_streaming_jobs_run_at_once_on_eighty_cores(cores: int | None, queues: tuple[Queue, ...]) -> None:
    site = Site(*queues, workers=10, cores=8)
    ids = [site.submit(job(cores)) for _ in range(40)]
    site.sync()
    assert [site.cores(site.app("", cores, max_cores=1, driver_id=one)) for one in ids] == [1] * 40
    assert site.running(ids) == ids


def test_a_cluster_mode_application_is_spread_as_usual() -> None:
    site = Site(workers=4, cores=8)
    app_id = site.app("", None, max_cores=8, driver_id=site.submit(job(None)))
    assert [one.cores for one in site.cluster.applications[app_id].executors.values()] == [2, 2, 2, 2]


def test_the_first_executor_stays_reserved_through_a_failover() -> None:
    site = Site(workers=2, cores=4)
    driver_id = site.submit(job(4))
    site.app()
    mine = site.app("", 4, initial_executors=0, driver_id=driver_id)
    site.failover()
    for app_id in list(site.cluster.applications):
        site.handle(events.ApplicationConfirmed(app_id))
    site.handle(events.RequestExecutors(0, mine, ((0, 1),)))
    for worker in site.workers.values():
        site.connect(worker)
    assert site.cores(mine) == 4


def test_a_job_with_a_whole_worker_executor_starts_when_the_drivers_on_one_worker_have_finished() -> None:
    site = Site(workers=2, cores=4)
    small = [site.submit(job(1)) for _ in range(2)]
    apps = [site.app(max_cores=1, driver_id=one) for one in small]
    large = site.submit(job(4))
    site.run(DELAY_S + 2)
    # Starting the driver now would be a deadlock if the running applications needed new executors.
    assert len({site.driver(one).worker_id for one in small}) == 2 and not site.running([large])
    later = [site.submit(job(1)) for _ in range(10)]
    for driver_id, app_id in zip(small, apps, strict=True):
        site.handle(events.UnregisterApplication(app_id))
        site.finish(driver_id)
    assert site.cores(site.app("", 4, driver_id=large)) == 4 and len(site.running(later)) == 1


# --- idle capacity and starvation


@pytest.mark.parametrize(
    ("worker", "executor"),
    [({"memory_mb": 65536, "resources": {"gpu": ("0", "1")}}, {"gpus": 1}), ({"memory_mb": 262144}, {"memory_mb": 102400})],
    ids=["GPUs", "memory"],
)
def test_nothing_is_reserved_for_what_the_application_holds_itself(worker: dict[str, Any], executor: dict[str, Any]) -> None:
    site = Site(Queue("etl", 60), Queue("default", 40, preemptible=True), workers=19, cores=16)
    site.add_worker("special", 16, **worker)
    ids = site.app("etl", 4, **executor), site.app("default", 4)
    site.run(300, step_s=10)
    assert (*map(site.cores, ids), site.preempted, site.cluster.reservation_statuses()) == (8, 312, 0, ())


def test_a_request_for_a_whole_worker_idles_no_more_than_that_worker() -> None:
    site = Site(Queue("etl", 60), Queue("default", 40), workers=20, cores=16)
    busy, large = site.app("default", 2), site.app("etl", 16, max_cores=16)
    site.run(DELAY_S + 1)
    for executor in list(site.cluster.applications[busy].executors.values()):
        assert site.idle < 16
        site.exit(site.workers[executor.worker_id], executor.process_ref, 0)
        site.sync()
    assert site.cores(large) == 16


def test_a_request_that_long_lived_drivers_block_idles_nothing() -> None:
    site = Site(Queue("etl", 60), Queue("default", 40), workers=20, cores=16)
    for _ in range(20):
        site.submit(job(1, supervise=True))
    site.app("etl", 16, max_cores=16)
    other = site.app("default")
    site.run(120, step_s=10)
    assert site.cores(other) == 300


def test_a_request_that_cannot_start_does_not_keep_others_from_reserving() -> None:
    site = Site(Queue("etl", 60), Queue("default", 40), workers=2, cores=4)
    site.add_worker("gpu", 2, 8192, resources={"gpu": ("0",)})
    for _ in range(2):
        site.app("etl", gpus=1)
    busy = site.app("default")
    site.run(600, step_s=10)
    large = site.app("etl", 4, max_cores=4)
    site.run(DELAY_S + 2)
    for executor in list(site.cluster.applications[busy].executors.values()):
        site.exit(site.workers[executor.worker_id], executor.process_ref, 0)
        site.sync()
    assert site.cores(large) == 4


def test_small_requests_of_its_own_queue_do_not_take_what_a_reservation_has_collected() -> None:
    site = Site(Queue("default", 100), workers=4, cores=8)
    small, large = [site.app(max_cores=1) for _ in range(32)], site.app("", 4, max_cores=4)
    for _ in range(100):
        site.handle(events.UnregisterApplication(small.pop(0)))
        small.append(site.app(max_cores=1))
        site.run(10, step_s=5)
    assert site.cores(large) == 4


def test_later_applications_do_not_starve_a_cluster_mode_job() -> None:
    site = Site(workers=4, cores=9)
    site.submit(job(1, supervise=True))
    site.run(120, step_s=10)
    for _ in range(3):
        site.submit(a_driver())
    apps = [site.app("", 4, max_cores=4) for _ in range(8)]
    driver_id, app_id = site.submit(job(4)), ""
    for _ in range(DELAY_S // 3 + len(apps) + 1):
        apps.append(site.app("", 4, max_cores=4))
        site.handle(events.UnregisterApplication(apps.pop(0)))
        site.run(3)
        if not app_id and site.running([driver_id]):
            app_id = site.app("", 4, max_cores=4, driver_id=driver_id)
    assert app_id and site.cores(app_id) == 4


def test_queued_drivers_do_not_pass_a_queue_that_is_further_below_its_guarantee() -> None:
    site = Site(Queue("a", 50), Queue("b", 50), workers=4, cores=4)
    ending = site.app("a", max_cores=8)
    site.app(max_cores=8)
    site.app("b")
    for _ in range(20):
        site.submit(a_driver(queue="a"))
    site.handle(events.UnregisterApplication(ending))
    site.sync()
    assert site.used == {"a": 4, "b": 4, "default": 8}


@pytest.mark.extra
@pytest.mark.parametrize("sizes", [(1, 1), (1, 2), (2, 1)])
@pytest.mark.parametrize("workers", [1, 4])
def test_reservations_do_not_distort_the_shares_of_queues_with_a_backlog(workers: int, sizes: tuple[int, int]) -> None:
    site, chance, samples = Site(Queue("a", 75), Queue("b", 25), workers=workers, cores=32 // workers), random.Random(1), []  # noqa: S311
    ids = [site.submit(a_driver(cores, queue=name)) for _ in range(200) for name, cores in zip("ab", sizes, strict=True)]
    for _ in range(150):
        site.run(5, step_s=5)
        site.finish(chance.choice(site.running(ids)))
        samples.append(site.used["b"])
    assert 6.5 <= statistics.mean(samples[50:]) <= 9.5


def test_drivers_of_a_restored_snapshot_that_run_nowhere_are_not_charged() -> None:
    site = Site(Queue("default", 40, 80), workers=4, cores=8)
    ids = [site.submit() for _ in range(60)]
    site.sync()
    running, now_ms = site.running(ids), site.now.wall_ms
    site.store = {
        (one.kind, one.id): json.dumps(one.record) for one in prepare_records_for_restore(site.records(), now_ms, now_ms, "restored")
    }
    site.failover()
    for worker in site.workers.values():
        site.connect(worker)
    assert site.used == {"default": len(running)} == {"default": 25}


def test_drivers_are_charged_only_while_their_worker_counts() -> None:
    site = Site(Queue("small", 25, 25), workers=2, cores=8, spread_out_drivers=False)
    for _ in range(2):
        site.submit(a_driver(queue="small"))
    site.sync()
    site.disconnect(site.workers["w00"])
    site.run(120, step_s=10)
    assert site.driver(site.submit(a_driver(queue="small"))).worker_id == "w01" and site.used["small"] == 1
    site.connect(site.workers["w00"])
    assert site.used["small"] == 3


# --- preemption


def test_each_request_waits_for_one_grace_period() -> None:
    site = Site(Queue("batch", 10, preemptible=True), Queue("prod", 90), workers=4, cores=16)
    site.app("batch")
    apps = []
    for _ in range(16):
        apps.append(site.app("prod", max_cores=1))
        site.run(25)
    site.run(GRACE_S)
    known = [site.cluster.applications[one] for one in apps]
    assert {(one.executors[0].launched_ms - one.registered_ms) // 1000 for one in known} <= {DELAY_S + GRACE_S, DELAY_S + GRACE_S + 1}


@pytest.mark.parametrize("withdrawn_s", [DELAY_S - 1, DELAY_S + 2])
def test_a_withdrawn_request_preempts_nothing_more(withdrawn_s: int) -> None:
    site = Site(*HALVES, workers=4, cores=8)
    batch, prod = site.app("batch", 2), site.app("prod", 2, max_cores=16)
    site.run(withdrawn_s)
    site.handle(events.UnregisterApplication(prod))
    assert site.cluster.reservation_statuses() == ()
    site.run(60)
    assert (site.preempted, site.cores(batch)) == (0 if withdrawn_s < DELAY_S else 8, 32)


@pytest.mark.extra
def test_a_large_guarantee_is_reclaimed_in_about_one_grace_period() -> None:
    site = Site(Queue("batch", 10, preemptible=True), Queue("prod", 90), workers=50, cores=16)
    site.app("batch")
    prod = site.app("prod")
    for _ in range(10 * (DELAY_S + GRACE_S + 4)):
        site.pass_time(0.1)
        site.sync()
    assert site.cores(prod) == 720


def test_a_driver_that_has_preempted_keeps_its_slot() -> None:
    site = Site(*HALVES, workers=1, cores=9, max_drivers=1)
    site.app("batch", 4)
    large = site.submit(a_driver(4, queue="prod"))
    site.run(DELAY_S + 2)
    small = site.submit(a_driver(queue="batch"))
    site.run(GRACE_S)
    assert (site.running([large, small]), site.preempted) == ([large], 1)


def test_the_newest_executors_are_preempted() -> None:
    site = Site(*HALVES, workers=4, cores=8)
    old = site.app("batch", 2, max_cores=24)
    site.run(3600, step_s=600)
    new = site.app("batch", 2, max_cores=8)
    site.app("prod", 2, max_cores=8)
    site.run(DELAY_S + 2)
    assert (site.cores(old), site.cores(new)) == (24, 0)


def test_a_trickle_of_free_capacity_postpones_preemption_only_for_a_while() -> None:
    site = Site(*HALVES, workers=10, cores=16)
    batch, prod = site.app("batch"), site.app("prod")
    for number, executor in enumerate(list(site.cluster.applications[batch].executors.values())[:20]):
        assert number > 15 or not site.preempted
        if executor.id in site.cluster.applications[batch].executors:
            site.exit(site.workers[executor.worker_id], executor.process_ref, 0)
        site.run(10)
    assert site.cores(prod) >= 80


def test_preemption_avoids_a_worker_on_which_the_executors_fail() -> None:
    site = Site(*HALVES, workers=10, cores=8)
    site.app("batch", 2)
    prod = site.app("prod", 2, max_cores=2)
    site.run(DELAY_S + GRACE_S + 2)
    (failing,) = site.cluster.applications[prod].executors.values()
    site.exit(site.workers[failing.worker_id], failing.process_ref, 1)
    for _ in range(300):
        site.run(1)
        for one in list(site.cluster.applications[prod].executors.values()):
            if one.worker_id == failing.worker_id:
                site.exit(site.workers[one.worker_id], one.process_ref, 1)
    assert (site.cores(prod), site.preempted) == (2, 2)


# --- growth


def test_a_review_that_needs_no_victims_examines_no_worker(monkeypatch: pytest.MonkeyPatch) -> None:
    site = Site(*HALVES, workers=40, cores=16)
    site.app("batch", 4)
    for _ in range(20):
        site.app("prod", 4, max_cores=4)
    site.run(DELAY_S + 5)
    plans = count_calls(monkeypatch, victims.Search, "plan_placement_on_worker")
    site.run(5)
    assert (site.preempted, plans) == (20, [])


def test_the_work_of_one_review_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    site = Site(*HALVES, workers=200, cores=16)
    site.app("batch", 4)
    for number in range(100):
        site.register_app(an_app(cores=4, memory_mb=1024 + number, max_cores=4, queue="prod"))
    plans, most = count_calls(monkeypatch, victims.Search, "plan_placement_on_worker"), 0
    for _ in range(10 * (DELAY_S + 5)):
        site.pass_time(0.1)
        most, plans[:] = max(most, len(plans)), []
    assert site.preempted == 100 and most < 1000


def test_a_fair_queue_does_not_sort_all_applications_for_each_executor(monkeypatch: pytest.MonkeyPatch) -> None:
    site = Site(Queue("default", 100, order="fair"), workers=0, cores=0)
    apps = [site.register_app(an_app(cores=4)) for _ in range(400)]
    read, entries = [], ShapeQueue.entries_in_group
    monkeypatch.setattr(ShapeQueue, "entries_in_group", lambda *args: (read.append(one) or one for one in entries(*args)))
    for number in range(100):
        site.add_worker(f"w{number}", 16, 65536)
    assert set(map(site.cores, apps)) == {4} and len(read) < 10 * len(apps)


def test_a_pass_examines_each_blocked_driver_size_once(monkeypatch: pytest.MonkeyPatch) -> None:
    site = Site(Queue("a", 50), Queue("b", 50), workers=4, cores=16)
    site.submit(job(1, "b"))
    app_id = site.app("a")
    for number in range(200):
        site.submit(job(4, "b", f"{4096 + number}m"))
    checks = count_calls(monkeypatch, admission, "find_exceeded_queue_limit")
    executor = site.cluster.applications[app_id].executors[0]
    site.exit(site.workers[executor.worker_id], executor.process_ref, 0)
    site.sync()
    assert 200 <= len(checks) <= 2 * 200 + 10
