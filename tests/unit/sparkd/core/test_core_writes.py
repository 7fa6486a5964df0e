"""The leader does not repeat an attempt that has begun an unrepeatable write, with and without failovers."""

import json
from dataclasses import replace

import pytest
from support.daemons.job_world import World

from sparkd.core import events, stale_restore, writes
from sparkd.core.effects import AckJournal, LaunchDriver
from sparkd.core.features import DISCONNECT_TIMEOUTS, JOB_OPTIONS, WRITE_RECORDS
from sparkd.core.values import REPEAT_WRITES_PROPERTY, Notices, ProcessRef, ProcessReport, StoredWrites, Usage, WorkerInfo, Writes

OLD_FEATURES = (JOB_OPTIONS, DISCONNECT_TIMEOUTS)
FEATURES = (*OLD_FEATURES, WRITE_RECORDS)
ORDERS = Writes(("shop.orders",))
TRANSACTION = Writes(transactions=("/delta/orders",))
REPEATS = {"properties": {REPEAT_WRITES_PROPERTY: "false"}}
SCHEDULED = {"exclusive": "nightly", "environment": {"SPARKD_SCHEDULE": "nightly"}}
WAITS = {"disconnect_timeout_s": 60}
#: The reports of the attempts that did not succeed, by their cause.
ENDS = {
    "failure": {"state": "FAILED", "exit_code": 3, "message": "exit code 3"},
    "drain": {"state": "RELAUNCHING", "evicted": True, "message": "the worker was drained"},
    "reboot": {"state": "FAILED", "message": "the host was restarted"},
    "lost description": {"state": "RELAUNCHING", "message": "exit code 3"},
}


@pytest.fixture(params=[False, True], ids=["one leader", "failovers"])
def world(request):
    return World(request.param, workers=3, features=FEATURES)


def end_attempt(world, job, state, **report):
    del world.worker_of(job).running[world.driver(job).process_ref]
    world.report(job, state, **report)
    world.run(10)


def give_up(world, job, repeat_writes=False):
    world.handle(events.KillDriver(0, job, True, repeat_writes=repeat_writes))
    return world.answers[-1]


def effects_of(world, kind):
    return [effect for effect in world.last.effects if isinstance(effect, kind)]


def remove_stored_writes(world, job):
    """Rewrite a driver's record as a leader of 0.8.0 does, and elect a new leader."""
    record = json.loads(world.store["driver", job])
    del record["writes"]
    world.store["driver", job] = json.dumps(record)
    world.failover()


@pytest.mark.parametrize("end", ENDS.values(), ids=ENDS)
def test_an_attempt_that_has_begun_a_write_is_the_last(world, end):
    job = world.job(retries=2)
    end_attempt(world, job, **end, writes=ORDERS, usage=Usage(cpu_s=4.0))
    driver = world.driver(job)
    assert world.at(job) == ("FAILED", 1)
    assert (driver.retried, driver.writes, driver.exit_code) == (None, ORDERS, end.get("exit_code"))
    assert driver.usage.cpu_s == 4.0
    assert [(attempt.number, attempt.end) for attempt in driver.past] == [(1, "")]
    assert driver.message.index(end["message"]) < driver.message.index("shop.orders")


def test_the_message_names_the_targets_and_both_ways_out(world):
    job = world.job(retries=1)
    end_attempt(world, job, **ENDS["failure"], writes=Writes(("a", "b")))
    for text in ("write to a, b.", "none, some or all of the rows", "INSERT OVERWRITE ... BY NAME", "`sparkd submit --repeat-writes`"):
        assert text in world.driver(job).message


def test_the_message_keeps_the_advice_about_a_memory_limit(world):
    job = world.job(retries=1)
    end_attempt(world, job, "FAILED", message="killed", over_limit=True, writes=ORDERS)
    assert "Try --memory" in world.driver(job).message


@pytest.mark.parametrize("end", ENDS.values(), ids=ENDS)
@pytest.mark.parametrize("recorded", [Writes(), TRANSACTION])
def test_an_attempt_without_an_unrepeatable_write_is_repeated(world, end, recorded):
    job = world.job(retries=1, kind="python")
    end_attempt(world, job, **end, writes=recorded)
    assert world.at(job) == ("RUNNING", 2)
    end_attempt(world, job, "FINISHED", writes=Writes())
    assert world.driver(job).writes == recorded


def test_an_unreadable_record_counts_as_a_write(world):
    job = world.job(retries=1)
    end_attempt(world, job, **ENDS["failure"])
    assert world.at(job) == ("FAILED", 1)
    assert "has not reported a readable record" in world.driver(job).message


@pytest.mark.parametrize("options", [{"retries": 1, **REPEATS}, {"supervise": True}])
def test_a_job_outside_the_rule_is_repeated_without_a_record(world, options):
    job = world.job(kind="python", **options)
    end_attempt(world, job, **ENDS["drain"], writes=ORDERS if options.get("supervise") else None)
    assert world.at(job) == ("RUNNING", 2)


@pytest.mark.parametrize(("options", "expected"), [({}, None), (SCHEDULED, Writes())])
def test_a_job_without_a_second_attempt_has_a_record_only_in_a_schedule(world, options, expected):
    job = world.job(**options)
    end_attempt(world, job, **ENDS["failure"], writes=Writes())
    assert (world.driver(job).writes, world.driver(job).message) == (expected, "exit code 3")


@pytest.mark.parametrize(("options", "expected"), [({"retries": 1}, ("FAILED", 1)), ({"retries": 1, **WAITS}, ("RUNNING", 2))])
def test_a_lost_journal_repeats_only_a_job_whose_writes_wait(world, options, expected):
    job = world.job(**options)
    worker = world.worker_of(job)
    worker.running.clear()
    world.connect(worker)
    world.run(10)
    assert world.at(job) == expected


def test_a_write_is_confirmed_with_the_transaction_that_stores_it(world):
    job = world.job(**WAITS)
    ref = world.driver(job).process_ref
    world.report(job, "RUNNING", writes=ORDERS)
    assert [write.record["writes"]["targets"] for write in world.last.writes] == [["shop.orders"]]
    assert [ack.stored_writes for ack in effects_of(world, AckJournal)] == [StoredWrites(ref, ORDERS)]
    world.run()
    world.report(job, "RUNNING", writes=ORDERS)
    assert not world.last.writes
    assert [ack.stored_writes for ack in effects_of(world, AckJournal)] == [StoredWrites(ref, ORDERS)]


def test_a_record_keeps_only_the_first_targets(world):
    job = world.job(**WAITS)
    for targets in ("ab", "bcd"):
        world.report(job, "RUNNING", writes=Writes(tuple(targets), tuple(targets)))
    assert world.driver(job).writes == Writes(tuple("abc"), tuple("abc"))


def test_a_host_loss_before_a_write_repeats_the_job_and_the_old_attempt_may_not_write(world):
    job = world.job(**WAITS)
    worker = world.cut_off(job)
    world.run(70)
    assert world.at(job) == ("RUNNING", 2)
    late = ProcessReport(ProcessRef("driver", job, 1), "RUNNING", 1, 512, writes=ORDERS)
    world.handle(events.WorkerRegistered(worker.info, (late,)))
    assert not effects_of(world, AckJournal)
    assert world.driver(job).writes == Writes()


@pytest.mark.parametrize("is_manual", [False, True], ids=["disconnect timeout", "--lost-attempts"])
def test_a_host_loss_after_a_write_fails_the_job_and_frees_its_name(world, is_manual):
    job = world.job(retries=1, exclusive="load", **WAITS)
    world.report(job, "RUNNING", writes=ORDERS)
    world.cut_off(job)
    assert "fails instead of running again, because it has begun to write" in " ".join(world.cluster.explain_entity_state(job))
    if is_manual:
        world.handle(events.GiveUpLostAttempts(0, job))
        assert "shop.orders" in world.answers[-1].message
    world.run(70)
    assert world.at(job) == ("FAILED", 1)
    assert "shop.orders" in world.driver(job).message
    world.job(exclusive="load")


def test_giving_up_an_attempt_that_may_have_written_changes_nothing(world):
    job = world.job(retries=1)
    world.cut_off(job)
    answer = give_up(world, job)
    assert not answer.ok
    assert not world.last.writes
    assert world.at(job) == ("UNKNOWN", 1)
    for text in (answer.message, " ".join(world.cluster.explain_entity_state(job))):
        assert "Wait until its worker reconnects" in text
        assert f"`sparkd kill {job}` and then `sparkd kill --give-up {job}`" in text
        assert f"`sparkd kill --give-up --repeat-writes {job}`" in text
        assert "runs the job again" not in text
    world.kill(job)
    assert give_up(world, job).ok
    assert world.at(job) == ("KILLED", 1)


def test_a_waiting_job_without_a_write_is_given_up_without_an_option(world):
    job = world.job(retries=1, **WAITS)
    world.cut_off(job)
    assert give_up(world, job).ok
    world.run(10)
    assert world.at(job) == ("RUNNING", 2)


@pytest.mark.parametrize("options", [{}, WAITS])
def test_repeat_writes_retries_a_lost_attempt_and_its_writes_stay_unknown(world, options):
    job = world.job(retries=2, **options)
    world.cut_off(job)
    for _ in range(2):  # A client repeats its request after a failover.
        assert give_up(world, job, repeat_writes=True).ok
        world.run(10)
    assert world.at(job) == ("RUNNING", 2)
    end_attempt(world, job, "SUBMITTED", writes=Writes())
    end_attempt(world, job, **ENDS["failure"])
    assert world.at(job) == ("RUNNING", 4)
    assert world.driver(job).writes == Writes(unreported=True)


@pytest.mark.parametrize(("retries", "is_lost"), [(1, False), (0, True)])
def test_repeat_writes_never_ends_a_job(world, retries, is_lost):
    job = world.job(retries=retries)
    if is_lost:
        world.cut_off(job)
    assert not give_up(world, job, repeat_writes=True).ok
    assert not world.last.writes
    assert not world.driver(job).kill_requested


@pytest.mark.parametrize("is_withheld", [False, True])
@pytest.mark.parametrize("features", [FEATURES, OLD_FEATURES], ids=["new workers", "old workers"])
def test_a_first_attempt_that_never_started_is_launched_again(features, is_withheld):
    world = World(failovers=True, features=features)
    job = world.job(retries=1, kind="python")
    driver = world.driver(job)
    del world.worker_of(job).running[driver.process_ref]
    if is_withheld:
        world.handle(events.LaunchWithheld(driver.worker_id, driver.process_ref, "an older master"))
    else:
        world.report(job, "SUBMITTED")
    world.run(30)
    assert world.at(job) == ("RUNNING", 2)


@pytest.mark.parametrize(("kind", "expected"), [("python", ("FAILED", 1)), ("jvm", ("FAILED", 1)), ("command", ("RUNNING", 2))])
def test_a_spark_attempt_on_an_older_worker_counts_as_having_written(kind, expected):
    world = World(features=OLD_FEATURES)
    job = world.job(retries=1, kind=kind)
    end_attempt(world, job, **ENDS["failure"])
    assert world.at(job) == expected
    assert ("an older sparkd started it" in world.driver(job).message) == (kind != "command")


def test_a_command_that_an_older_leader_has_started_is_retried_but_may_not_write():
    world = World(features=FEATURES)
    job = world.job(retries=2)
    remove_stored_writes(world, job)
    for worker in world.workers.values():
        world.connect(worker)
    for attempt in (2, 3):
        end_attempt(world, job, **ENDS["failure"], writes=None if attempt == 2 else Writes())
        assert (world.at(job), world.driver(job).writes) == (("RUNNING", attempt), None)


def test_the_message_names_the_targets_after_a_final_notice(world):
    job = world.job(retries=1)
    usage = Usage(notices=Notices(("No checkpoint.",), final="No checkpoint."))
    end_attempt(world, job, **ENDS["failure"], usage=usage, writes=Writes(("orders",)))
    assert "it has begun to write to orders" in world.driver(job).message


def test_a_retry_that_an_older_leader_has_queued_is_not_launched():
    world = World(features=FEATURES)
    job = world.job(retries=1, kind="python")
    del world.worker_of(job).running[world.driver(job).process_ref]
    world.report(job, "FAILED", message="exit code 3", writes=Writes())
    remove_stored_writes(world, job)
    for worker in world.workers.values():
        world.connect(worker)
    world.run(10)
    assert world.driver(job).state == "FAILED"
    assert "exit code 3; the job is not repeated" in world.driver(job).message
    assert world.starts.total() == 1


@pytest.mark.parametrize("is_withheld", [False, True])
def test_a_retry_that_an_older_leader_has_launched_in_vain_is_not_launched_again(is_withheld):
    world = World(features=FEATURES)
    job = world.job(retries=1, kind="python")
    end_attempt(world, job, **ENDS["failure"], writes=Writes())
    remove_stored_writes(world, job)
    world.connect(world.worker_of(job))
    driver = world.driver(job)
    driver.unstarted = 1
    if is_withheld:
        world.handle(events.LaunchWithheld(driver.worker_id, driver.process_ref, "an older master"))
    else:
        world.report(job, "SUBMITTED", writes=Writes())
    assert driver.state == "FAILED"
    assert not world.cluster.queued_driver_count


def test_a_new_worker_completes_the_record_of_a_first_attempt_that_an_older_leader_has_launched():
    world = World(features=FEATURES)
    job = world.job(kind="python", **SCHEDULED)
    remove_stored_writes(world, job)
    assert writes.has_unrecorded_spark_attempt(world.driver(job))
    world.connect(world.worker_of(job))
    end_attempt(world, job, "FINISHED", writes=Writes())
    assert world.driver(job).writes == Writes()


@pytest.mark.parametrize(("reports_exit", "expected"), [(False, ("FAILED", 1)), (True, ("RUNNING", 2))])
def test_a_restored_driver_counts_as_having_written_until_its_exit_is_reported(world, reports_exit, expected):
    job = world.job(**WAITS)
    restored = stale_restore.prepare_records_for_restore(world.records(), 0, world.now.wall_ms, "restored")
    world.store = {(stored.kind, stored.id): json.dumps(stored.record) for stored in restored}
    world.failover()
    for worker in world.workers.values():
        world.connect(worker)
    world.run()
    if reports_exit:
        end_attempt(world, job, **ENDS["drain"], writes=Writes())
    else:
        world.cut_off(job)
        world.run(70)
    assert world.at(job) == expected


@pytest.mark.parametrize(
    ("options", "features", "stores_writes", "other_host"),
    [
        ({}, FEATURES, None, ""),
        ({"retries": 1}, FEATURES, True, "host"),
        ({"retries": 1, "outputs": ("out",)}, FEATURES, True, ""),
        ({"retries": 1}, OLD_FEATURES, None, "host"),
        ({"retries": 1, **REPEATS}, FEATURES, None, "host"),
        ({"supervise": True}, FEATURES, None, "host"),
    ],
)
def test_only_the_launch_command_has_the_marker_and_the_other_host(options, features, stores_writes, other_host):
    world = World(features=features)
    job = world.submit(replace(world.driver(world.job()).description, **options))
    [launch] = effects_of(world, LaunchDriver)
    assert launch.description == replace(world.driver(job).description, leader_stores_writes=stores_writes, other_host=other_host)
    assert (world.driver(job).description.leader_stores_writes, world.driver(job).description.other_host) == (None, "")


@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ([], ""),
        ([("own", True), ("b", False), ("c", True)], "c"),
        ([("b", False), ("own", True)], "own"),
        ([("own", False), ("b", False)], "b"),
    ],
)
def test_the_other_host_prefers_a_live_worker_and_then_a_different_host(others, expected):
    world = World(workers=0)
    hosts = [("own", True), *others]
    for number, (host, _) in enumerate(hosts):
        world.handle(events.WorkerRegistered(WorkerInfo(f"w{number}", host, 7000 + number, 1, 1024)))
    for _ in range(6):
        world.pass_time(1)
        for number in [number for number, (_, is_alive) in enumerate(hosts) if is_alive]:
            world.handle(events.WorkerHeartbeat(f"w{number}"))
    assert writes.find_other_host(world.cluster._state, "w0") == expected
