"""Runs the core with random queues, jobs, worker losses and failovers, and checks the invariants of the scheduling policy.

SPARKD_QUEUE_SEEDS=2000 sets the number of scenarios.
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace

import pytest
from sim_seeds import seeds_of
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.effects import EndProcess, LaunchDriver, LaunchExecutor, NotifyApplication, Outcome
from sparkd.core.entities import Application, Driver, Worker
from sparkd.core.events import Event
from sparkd.core.explain.waiting import QueueStatus
from sparkd.core.scheduling.deadlock import first_executor_request
from sparkd.core.scheduling.queues import Size
from sparkd.core.values import Policy, ProcessRef, Queue

FULL_SEED_COUNT = 120
SEEDS = seeds_of("SPARKD_QUEUE_SEEDS", FULL_SEED_COUNT)
PARTS = 4
STEPS = 30


def random_policy(chance: random.Random) -> Policy:
    guarantees = chance.choice(((50, 50), (25, 25, 50), (70, 20), (40, 40, 0), (10, 30, 30)))
    queues = tuple(
        Queue(f"q{number}", percent, chance.choice((100, 100, max(percent, 60))), chance.choice(("fifo", "fair")), chance.random() < 0.75)
        for number, percent in enumerate(guarantees)
    )
    grace_s, delay_s = chance.choice((0.0, 7.0)), chance.choice((0.0, 2.0))
    return Policy(queues=queues, preemption_grace_s=grace_s, reservation_delay_s=delay_s, spread_out_apps=chance.random() < 0.7)


class Scenario(CoreHarness):
    """A cluster that checks the safety invariants after every event."""

    def __init__(self, seed: int, queues: bool = True, turns: bool = False) -> None:
        self.chance = random.Random(seed)  # noqa: S311 a reproducible scenario
        policy = random_policy(self.chance) if queues else Policy(reservation_delay_s=2.0)
        super().__init__(replace(policy, users_take_turns=True, max_queued_per_user=60) if turns else policy)
        self.names = ["", *(queue.name for queue in self.policy.queues)]
        self.notified: dict[ProcessRef, float] = {}
        self.happened: Counter[str] = Counter()
        for number in range(self.chance.randint(1, 4)):
            cores = self.chance.choice((4, 8, 12))
            self.add_worker(f"w{number}", cores, cores * self.chance.choice((512, 1024)))

    def statuses(self) -> dict[str, QueueStatus]:
        return {status.queue.name: status for status in self.cluster.queue_statuses()}

    def handle(self, event: Event, stored: bool = True) -> Outcome:
        before = self.statuses()
        if self.policy.users_take_turns and isinstance(event, events.SubmitDriver):
            event = replace(event, description=replace(event.description, submitted_by=self.chance.choice("aabc")))
        outcome = super().handle(event, stored)
        queued = Counter(filter(None, (one.description.submitted_by for one in self.cluster.waiting_drivers())))
        assert {user: len(ids) for user, ids in self.cluster._state.turns.queued.items()} == queued
        after = self.statuses()
        for name, status in after.items():
            assert status.used.add_size(status.preempted) == self.held_by(name)
            # A queue can be above its maximum after the cluster has shrunk, but must not grow then.
            has, had = status.used.add_size(status.preempted), before[name].used.add_size(before[name].preempted)
            grown = any(isinstance(one, LaunchDriver | LaunchExecutor) for one in outcome.effects) and not had.can_fit_size(has)
            assert (
                status.queue.maximum == 100 or status.maximum.can_fit_size(has) or not grown or isinstance(event, events.WorkerRegistered)
            )
        for effect in outcome.effects:
            if isinstance(effect, NotifyApplication) and effect.state == "DECOMMISSIONED":
                queue = after[self.cluster.effective_queue_name(self.cluster.applications[effect.app_id])]
                assert queue.queue.preemptible and not effect.host
                ref = ProcessRef("executor", effect.app_id, effect.executor_id)
                assert ref in self.notified or not queue.guaranteed.can_fit_size(queue.used.add_size(queue.preempted))
                self.notified.setdefault(ref, self.time)
            elif isinstance(effect, EndProcess) and "preempted" in effect.why:
                assert effect.ref.kind == "executor" and self.notified[effect.ref] < self.time
                self.happened["preempted"] += 1
        for worker in self.cluster.workers.values():
            assert worker.cores_used <= worker.info.cores and worker.memory_used <= worker.info.memory_mb
        if self.cluster.next_deadline() != self.time:  # Otherwise the scheduling pass continues in the next event.
            self.check_idle_capacity(after)
        return outcome

    def unreserved(self, worker: Worker) -> Size:
        reserved = [one.size for one in self.cluster.reservation_statuses() if one.worker_id == worker.id]
        return Size(worker.cores_free - sum(one.cores for one in reserved), worker.memory_free - sum(one.memory_mb for one in reserved))

    def promised(self, name: str) -> Size:
        """Return the size of the reservations that count toward a queue."""
        own = [one for one in self.cluster.reservation_statuses() if one.queue == name]
        sizes = [one.size for one in own if one.purpose == "first executor" or one.secured]
        return Size(sum(one.cores for one in sizes), sum(one.memory_mb for one in sizes))

    def check_idle_capacity(self, statuses: dict[str, QueueStatus]) -> None:
        """Check that each reservation has a purpose, and that no eligible request fits in the capacity that is not reserved."""
        cluster = self.cluster
        for one in cluster.reservation_statuses():
            self.happened[f"reserved: {one.purpose}"] += 1
            if one.purpose == "driver":
                assert cluster.drivers[one.owner].state.is_queued and one.size == cluster.drivers[one.owner].cores_and_memory_mb
            elif one.purpose == "executor":
                assert cluster.applications[one.owner] in cluster.waiting_applications()
                assert cluster.applications[one.owner].description.profile.cores in (None, one.size.cores)
            elif one.purpose == "first executor":
                assert one.owner in cluster.drivers or cluster.applications[one.owner] in cluster.waiting_applications()
        for entity, size in self.waiting():
            status = statuses.get(cluster.effective_queue_name(entity))
            taken = status and status.used.add_size(status.preempted).add_size(self.promised(status.queue.name))
            if status and status.queue.maximum < 100 and not status.maximum.can_fit_size(taken.add_size(size)):
                continue
            fitting = [
                worker.id for worker in cluster.workers.values() if worker.is_schedulable and self.unreserved(worker).can_fit_size(size)
            ]
            assert not fitting, f"{entity.id} waits although it fits on {fitting}"

    def held_by(self, name: str, worker: Worker | None = None) -> Size:
        """Return what a queue's drivers and executors use, or only what its executors use on `worker`."""
        cluster = self.cluster
        counted = {one.id for one in cluster.workers.values() if one.state != "DEAD"}
        sizes = [
            one.cores_and_memory_mb
            for one in cluster.drivers.values()
            if one.worker_id in counted and cluster.effective_queue_name(one) == name and worker is None
        ]
        for app in cluster.applications.values():
            if cluster.effective_queue_name(app) == name:
                sizes += [(one.cores, one.memory_mb) for one in app.executors.values() if worker is None or one.worker_id == worker.id]
        return Size(sum(size[0] for size in sizes), sum(size[1] for size in sizes))

    def step(self) -> None:
        chance, apps = self.chance, list(self.cluster.applications)
        worker = chance.choice(list(self.workers.values()))
        preempting = any(status.preempted.cores for status in self.cluster.queue_statuses())
        weights = {
            "app": 5,
            "driver": 2,
            "job": 2,
            "finish": 1,
            "exit": 2,
            "target": 1,
            "time": 5,
            "failover": 4 if preempting else 0.5,
            "lose": 1,
        }
        match chance.choices(list(weights), list(weights.values()))[0]:
            case "app":
                size = chance.choice((None, 1, 1, 2, 3)), chance.choice((512, 1024, 2048))
                self.register_app(an_app("app", *size, max_cores=chance.choice((None, None, 3, 6)), queue=chance.choice(self.names)))
            case "driver":
                self.submit(a_driver(chance.choice((1, 2)), queue=chance.choice(self.names)))
            case "job":
                starting = [one for one in self.cluster.drivers.values() if one.description.kind == "jvm" and one.state == "RUNNING"]
                for driver in (one for one in starting if not self.cluster.applications_of_driver(one.id)):
                    self.register_app(an_app("job", chance.choice((None, 1, 1, 2)), 1024, max_cores=2, driver_id=driver.id))
                self.submit(a_driver(kind="jvm", queue=chance.choice(self.names)))
            case "finish" if apps:
                self.handle(events.UnregisterApplication(chance.choice(apps)))
            case "exit" if worker.running:
                self.exit(worker, chance.choice(list(worker.running)), 0)
            case "target" if apps:
                self.handle(events.RequestExecutors(0, chance.choice(apps), ((0, chance.randrange(6)),)))
            case "time":
                self.sync()
                self.pass_time(chance.choice((0.6, 2.0, 8.0)))
            case "failover":
                self.happened["failover during preemption"] += preempting
                before = self.statuses()
                self.failover()
                assert {name: one.used for name, one in self.statuses().items()} == {name: one.used for name, one in before.items()}
                self.reconnect()
            case "lose":
                self.disconnect(worker)
                self.pass_time(chance.choice((1.0, 61.0)))

    def reconnect(self) -> None:
        for worker in self.workers.values():
            if not worker.connected:
                self.connect(worker)
        for app_id in list(self.cluster.applications):
            self.handle(events.ApplicationConfirmed(app_id))

    def come_to_rest(self) -> None:
        """Let time pass until nothing is launched or preempted any more. Queues that preempt each other in turn never get there."""
        self.reconnect()
        for _ in range(15):
            before = dict(self.cluster.event_counters)
            for _ in range(5):
                self.sync()
                self.pass_time(2.5)
            self.sync()
            if before == self.cluster.event_counters:
                return
        raise AssertionError("preemption does not stop")

    def waiting(self) -> Iterator[tuple[Driver | Application, Size]]:
        """Yield the waiting requests for which only capacity and their queue's maximum matter, with the size of the next process.

        A Spark driver is included, together with its executor, only if no other Spark driver runs in its queue.
        """
        cluster = self.cluster
        running = [one for one in cluster.drivers.values() if one.worker_id]
        for driver in cluster.waiting_drivers():
            name, spark = cluster.effective_queue_name(driver), driver.description.kind == "jvm"
            preemptible = any(queue.preemptible and queue.name == name for queue in self.policy.queues)
            if not any(
                cluster.effective_queue_name(one) == name and (preemptible or (spark and one.description.kind == "jvm")) for one in running
            ):
                yield (
                    driver,
                    Size(*driver.cores_and_memory_mb).add_size(
                        executor.cores_and_memory if (executor := first_executor_request(driver)) else Size()
                    ),
                )
        for app in cluster.waiting_applications():
            if not app.holds:
                yield app, Size(app.description.profile.cores or 1, app.description.profile.memory_mb)

    def check_at_rest(self) -> None:
        statuses = self.statuses()
        assert not any(status.preempted.cores for status in statuses.values())
        for entity, size in self.waiting():
            name = self.cluster.effective_queue_name(entity)
            entitled = statuses[name].guaranteed.can_fit_size(statuses[name].used.add_size(self.promised(name)).add_size(size))
            self.happened["waits within its guarantee"] += entitled
            for worker in self.cluster.workers.values():
                free = self.unreserved(worker)
                for other, lender in statuses.items():
                    if lender.queue.preemptible:
                        excess = Size(*(max(0, amount) for amount in lender.used.subtract_size(lender.guaranteed)))
                        free = free.add_size(Size(*map(min, excess, self.held_by(other, worker))))
                assert not (entitled and free.can_fit_size(size)), f"{name} does not reach its guarantee"


@pytest.mark.parametrize("part", range(PARTS + 1))
def test_maximums_hold_and_guarantees_are_reached(part: int) -> None:
    happened: Counter[str] = Counter()
    for seed in SEEDS[part::PARTS]:
        scenario = Scenario(seed, turns=part == PARTS)
        try:
            for _ in range(STEPS):
                scenario.step()
            scenario.come_to_rest()
            scenario.check_at_rest()
        except AssertionError as error:
            raise AssertionError(f"seed {seed}") from error
        happened += scenario.happened
    if len(SEEDS) >= FULL_SEED_COUNT:  # Check coverage, so that a simulation in which nothing happens fails.
        reserved = {f"reserved: {purpose}" for purpose in ("driver", "first executor", "executor", "freed capacity")}
        assert (+happened).keys() == {"preempted", "failover during preemption", "waits within its guarantee", *reserved}


@pytest.mark.parametrize(("queues", "turns"), [(False, False), (True, False), (True, True)], ids=["without queues", "with queues", "turns"])
def test_a_burst_of_cluster_mode_jobs_finishes(queues: bool, turns: bool) -> None:
    for seed in SEEDS[: max(1, len(SEEDS) // 10)]:
        harness = Scenario(seed, queues, turns)
        chance = harness.chance
        sizes = {}
        for _ in range(sum(worker.info.cores for worker in harness.workers.values()) + 3):
            # A driver and its executor fit within 60% of the smallest cluster, which is the lowest maximum of a queue.
            cores, memory_mb = (1, 512) if queues else (chance.choice((1, 2, 3)), chance.choice((512, 1024)))
            properties = {"spark.executor.cores": str(cores), "spark.executor.memory": f"{memory_mb}m"}
            sizes[harness.submit(a_driver(kind="jvm", properties=properties, queue=chance.choice(harness.names)))] = cores, memory_mb
        apps: dict[str, Application] = {}
        while harness.cluster.drivers:
            harness.pass_time(harness.policy.preemption_grace_s + 3 if queues else 3)
            harness.sync()
            running = [driver for driver in harness.cluster.drivers.values() if driver.worker_id]
            ready = [driver for driver in running if driver.id not in apps or apps[driver.id].executors]
            if not ready:
                before = dict(harness.cluster.event_counters)
                harness.come_to_rest()
                assert before != harness.cluster.event_counters, f"seed {seed}: deadlock"
                continue
            for driver in chance.sample(ready, chance.randint(1, len(ready))):
                if driver.id in apps:
                    harness.handle(events.UnregisterApplication(apps[driver.id].id))
                    harness.exit(harness.workers[driver.worker_id], driver.process_ref, 0)
                else:
                    app_id = harness.register_app(an_app("job", *sizes[driver.id], driver_id=driver.id))
                    apps[driver.id] = harness.cluster.applications[app_id]
            harness.sync()
