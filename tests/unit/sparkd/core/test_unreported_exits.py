"""An executor that exits while its worker is disconnected is replaced before the worker timeout."""

import pytest
from support.daemons.core_harness import CoreHarness, a_driver, an_app

from sparkd.core import events
from sparkd.core.drivers import OBSTACLE_POLL_S
from sparkd.core.features import JOB_OPTIONS
from sparkd.core.unreported_exits import EXECUTOR_START_S, WORKER_RESTART_S
from sparkd.core.values import Policy, ProcessRef


class Scene(CoreHarness):
    """An application with the executors 0 and 1 on the worker w1, and the idle worker w2."""

    def __init__(self, executor_age_s=EXECUTOR_START_S):
        super().__init__(Policy(worker_timeout_s=600))
        self.worker = self.add_worker("w1")
        self.app_id = self.register_app(an_app(max_cores=2))
        self.sync()
        self.idle_worker = self.add_worker("w2")
        self.pass_time(executor_age_s)

    def lose_worker(self):
        self.disconnect(self.worker)
        self.pass_time(WORKER_RESTART_S)

    def checked(self):
        return self.cluster.executors_needing_liveness_check(self.now).get(self.app_id, [])

    def placement(self):
        return {executor.id: executor.worker_id for executor in self.cluster.applications[self.app_id].executors.values()}


def test_only_the_missing_executor_is_replaced_and_the_host_keeps_its_data():
    scene = Scene()
    scene.lose_worker()
    scene.notices.clear()
    scene.handle(events.ExecutorMissing(scene.app_id, 0))
    assert scene.placement() == {1: "w1", 2: "w2"}
    lost, added = scene.notices
    assert (lost.executor_id, lost.state, lost.host) == (0, "LOST", "")
    assert added.notice == "executor_added"
    assert scene.checked() == [1]


def test_a_worker_has_time_to_restart():
    scene = Scene()
    scene.pass_time(2 * WORKER_RESTART_S, heartbeats=False)
    assert scene.checked() == []
    scene.disconnect(scene.worker)
    scene.pass_time(WORKER_RESTART_S - 1)
    assert scene.checked() == []
    scene.pass_time(1)
    assert scene.checked() == [0, 1]


def test_an_executor_has_time_to_start():
    scene = Scene(executor_age_s=0)
    scene.lose_worker()
    assert scene.checked() == []
    scene.pass_time(EXECUTOR_START_S)
    assert scene.checked() == [0, 1]


def test_a_decommissioned_executor_is_not_checked():
    scene = Scene()
    scene.handle(events.WorkerDecommissioned("w1"))
    scene.lose_worker()
    assert scene.placement()[0] == "w1"
    assert scene.checked() == []


def test_a_new_leader_replaces_the_executors_of_a_worker_that_does_not_register():
    scene = Scene()
    scene.failover()
    scene.connect(scene.idle_worker)
    scene.handle(events.ApplicationConfirmed(scene.app_id))
    assert scene.checked() == []
    scene.pass_time(WORKER_RESTART_S)
    scene.handle(events.ExecutorMissing(scene.app_id, 0))
    assert scene.placement() == {1: "w1", 2: "w2"}


def test_a_response_is_ignored_after_the_worker_has_reconnected():
    scene = Scene()
    scene.lose_worker()
    scene.connect(scene.worker)
    scene.handle(events.ExecutorMissing(scene.app_id, 0))
    assert scene.placement() == {0: "w1", 1: "w1"}


def test_a_returning_worker_kills_a_replaced_executor_that_still_runs():
    scene = Scene()
    scene.lose_worker()
    scene.handle(events.ExecutorMissing(scene.app_id, 0))
    scene.connect(scene.worker)
    scene.sync()
    assert list(scene.cluster.workers["w1"].occupied) == [ProcessRef("executor", scene.app_id, 1)]


@pytest.mark.parametrize(("app_id", "executor_id"), [("app-unknown", 0), (None, 7)])
def test_a_response_about_an_unknown_executor_is_ignored(app_id, executor_id):
    scene = Scene()
    scene.lose_worker()
    scene.handle(events.ExecutorMissing(app_id or scene.app_id, executor_id))
    assert scene.placement() == {0: "w1", 1: "w1"}


def test_a_retry_waits_for_a_replaced_executor_that_may_still_run():
    harness = CoreHarness(Policy(worker_timeout_s=600))
    driver_worker = harness.add_worker("w0", cores=1, features=(JOB_OPTIONS,))
    driver_id = harness.submit(a_driver(retries=1))
    harness.sync()
    executor_worker = harness.add_worker("w1")
    app_id = harness.register_app(an_app(max_cores=1, driver_id=driver_id))
    harness.sync()
    harness.disconnect(executor_worker)
    harness.pass_time(EXECUTOR_START_S)
    harness.handle(events.ExecutorMissing(app_id, 0))
    assert not harness.cluster.applications[app_id].executors

    harness.handle(events.UnregisterApplication(app_id))
    harness.exit(driver_worker, harness.driver(driver_id).process_ref, 1)
    harness.sync()
    harness.pass_time(60)
    harness.sync()
    assert harness.driver(driver_id).state == "RELAUNCHING"
    harness.connect(executor_worker)
    harness.sync()
    harness.pass_time(OBSTACLE_POLL_S)
    harness.sync()
    assert harness.driver(driver_id).state == "RUNNING"
