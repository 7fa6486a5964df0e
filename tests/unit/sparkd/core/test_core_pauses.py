"""Time in which the leader does not serve does not count against workers."""

from __future__ import annotations

from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.values import Policy


def busy_worker() -> tuple[CoreHarness, str, str]:
    harness = CoreHarness(Policy(worker_timeout_s=60.0, silence_timeout_s=4.0))
    harness.add_worker("w1")
    driver_id, app_id = harness.submit(a_driver(supervise=True)), harness.register_app(an_app(max_cores=1))
    harness.sync()
    return harness, driver_id, app_id


def pause(harness: CoreHarness, seconds: float) -> None:
    harness.time += seconds
    harness.handle(events.Paused(seconds))


def test_a_worker_keeps_the_rest_of_its_timeout_after_a_pause() -> None:
    harness, driver_id, app_id = busy_worker()
    harness.disconnect(harness.workers["w1"])
    harness.pass_time(20)
    pause(harness, 300)
    harness.pass_time(39)
    assert harness.cluster.workers["w1"].state == "UNKNOWN"
    assert harness.driver(driver_id).attempt == 1 and harness.cluster.applications[app_id].executors
    harness.pass_time(2)
    assert harness.cluster.workers["w1"].state == "DEAD" and harness.driver(driver_id).attempt == 2


def test_a_heartbeat_during_a_pause_gives_no_more_than_one_timeout() -> None:
    harness, _, _ = busy_worker()
    harness.time += 299
    harness.handle(events.WorkerHeartbeat("w1"))
    harness.time += 1
    harness.handle(events.Paused(300))
    harness.pass_time(61, heartbeats=False)
    assert harness.cluster.workers["w1"].state == "DEAD"
