"""A launch command waits for the state store, so it can reach a worker after that worker has registered again."""

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events


@pytest.mark.parametrize("kind", ["driver", "executor"])
@pytest.mark.parametrize("arrives", [True, False])
def test_a_killed_process_keeps_its_cores_until_the_worker_confirms_the_kill(kind, arrives):
    world = CoreHarness()
    worker = world.add_worker(cores=1)
    if kind == "driver":
        world.kill(killed := world.submit())
    else:
        world.handle(events.UnregisterApplication(killed := world.register_app(an_app())))
    delayed = list(worker.inbox)
    world.disconnect(worker)
    waiting = world.submit(a_driver())
    world.connect(worker)
    assert world.driver(waiting).state == "SUBMITTED"
    assert kind == "executor" or world.driver(killed).state == "RUNNING"
    worker.inbox[:0] = delayed if arrives else []
    world.sync()
    assert [ref.owner for ref in worker.running] == [waiting]
    assert kind == "executor" or world.driver(killed).state == "KILLED"
