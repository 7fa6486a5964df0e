"""The limit on each user's queued drivers, and users who take turns within a queue."""

from __future__ import annotations

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.values import Policy, Queue

TURNS = Policy(users_take_turns=True, queues=(Queue("default", 100),))


def running(harness: CoreHarness) -> str:
    harness.sync()
    return "".join(harness.driver(ref.owner).description.owner for ref in harness.workers["w1"].running)


def finish_one(harness: CoreHarness) -> str:
    """End the oldest process, and return the users whose drivers then run."""
    harness.sync()
    harness.exit(worker := harness.workers["w1"], next(iter(worker.running)), 0)
    return running(harness)


@pytest.mark.parametrize(("policy", "expected"), [(TURNS, "abcaba"), (Policy(), "aaabbc")])
@pytest.mark.parametrize("step_mb", [0, 1], ids=["equal sizes", "different sizes"])
def test_users_alternate_only_with_the_setting(policy: Policy, expected: str, step_mb: int) -> None:
    harness = CoreHarness(policy)
    for number, user in enumerate("aaabbc"):
        harness.submit(a_driver(1, 100 + number * step_mb, owner=user))
    harness.add_worker(cores=6)
    assert running(harness) == expected


@pytest.mark.parametrize(("kind", "cores"), [("command", 1), ("jvm", 2)])
@pytest.mark.parametrize("failover", [False, True])
def test_a_backlog_with_reservations_does_not_delay_another_user(kind: str, cores: int, failover: bool) -> None:
    harness = CoreHarness(TURNS)
    worker = harness.add_worker(cores=cores)
    harness.submit(a_driver(cores, owner="a"))
    for _ in range(30):
        harness.submit(a_driver(kind=kind, owner="a"))
    harness.sync()
    if failover:
        harness.failover()
        harness.connect(worker)
    harness.pass_time(30)
    assert any(one.purpose == "driver" for one in harness.cluster.reservation_statuses())
    harness.submit(a_driver(99, owner="never fits"))
    for _ in range(2):
        harness.submit(a_driver(kind=kind, owner="b"))
    assert [finish_one(harness) for _ in range(4)] == ["b", "a", "b", "a"]


def test_small_drivers_of_another_user_do_not_starve_a_large_driver() -> None:
    harness = CoreHarness(TURNS)
    harness.add_worker(cores=2)
    for cores, user in [(1, "a"), *[(1, "b")] * 20, (2, "a")]:
        large = harness.submit(a_driver(cores, owner=user))
    for _ in range(2):
        harness.pass_time(30)
        finish_one(harness)
    assert harness.driver(large).state == "RUNNING"


@pytest.mark.parametrize("user", [{"owner": "a"}, {"submitted_by": "a (unverified, from host)"}])
def test_the_limit_counts_only_one_users_queued_drivers(user: dict[str, str]) -> None:
    harness = CoreHarness(Policy(max_queued_per_user=2))
    harness.add_worker(cores=1)
    ids = [harness.submit(a_driver(**user), f"request {number}") for number in range(3)]
    for _ in range(2):
        harness.handle(events.SubmitDriver(0, a_driver(**user)))
        assert harness.answers[-1].full and "sparkd kill --user a --state SUBMITTED" in harness.answers[-1].message
        harness.failover()
    assert harness.submit(a_driver(**user), "request 2") == ids[2]
    harness.submit(a_driver(owner="b"))
    harness.kill(ids[2])
    harness.submit(a_driver(**user))


def test_many_applications_do_not_evict_another_users_application() -> None:
    harness, ids = CoreHarness(Policy(retained_applications=5)), []
    for user in "a" + "b" * 20:
        ids.append(harness.register_app(an_app(owner=user)))
        harness.handle(events.UnregisterApplication(ids[-1]))
    assert list(harness.cluster.completed_applications) == [ids[0], *ids[-4:]]
