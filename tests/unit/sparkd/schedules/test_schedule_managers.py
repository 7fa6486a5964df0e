"""What a user with `manages` may do with another user's schedule, and what the owner's removal does."""

import logging
from dataclasses import replace

import pytest
from support.daemons.schedule_world import ADA, BOB, NIGHTLY, OLGA, time_of

from sparkd.client import Refused
from sparkd.core import events
from sparkd.core.schedule_records import Schedule

MANAGER = replace(BOB, manages=("ada",))


@pytest.fixture
def world(stopped_world, caplog):
    caplog.set_level(logging.INFO)
    stopped_world.set_users(ADA, MANAGER, OLGA)
    stopped_world.start()
    stopped_world.deploy(user=ADA)
    return stopped_world


def rejection(send):
    with pytest.raises(Refused) as caught:
        send()
    return caught.value


def audit_lines(caplog, action):
    return [line for line in caplog.messages if f" action={action} " in line]


def test_a_manager_pauses_resumes_runs_and_kills_under_the_real_name(world, caplog):
    bob = world.client(BOB)
    assert bob.pause_schedule("nightly")["state"] == "PAUSED"
    assert bob.resume_schedule("nightly")["state"] == "ACTIVE"
    bob.kill(bob.run_schedule("nightly", "id")["id"])
    (driver,) = world.drivers()
    assert (driver.description.owner, driver.description.submitted_by, driver.killed_by) == ("ada", "bob", "bob")
    for action in ("schedule_pause", "schedule_resume", "schedule_run", "submit", "kill"):
        (line,) = audit_lines(caplog, action)
        assert 'user="bob" role=submitter' in line and "result=accepted" in line


def test_a_managers_run_repairs_a_failed_occurrence(world):
    bob = world.client(BOB)
    world.at("02:00")
    world.finish("FAILED")
    assert [problem["code"] for problem in bob.schedule("nightly")["problems"]] == ["schedule_failed"]
    bob.run_schedule("nightly", "id", "2027-01-01")
    world.finish()
    assert bob.schedule("nightly")["healthy"]


def test_a_manager_neither_deploys_nor_deletes(world, caplog):
    before = world.leader.cluster().schedules["nightly"]
    assert rejection(lambda: world.deploy(user=BOB, argv=["env"])).status == 409
    error = rejection(lambda: world.client(BOB).delete_schedule("nightly"))
    assert error.status == 403 and "belongs to ada" in str(error) and "an operator's token" in str(error)
    assert world.leader.cluster().schedules["nightly"] == before
    assert ["result=rejected" in line for line in audit_lines(caplog, "schedule_delete")] == [True]


def test_a_manager_cannot_start_a_schedule_whose_owner_has_a_new_secret(world):
    world.set_users(replace(ADA, secret="the next generation"), MANAGER, OLGA)
    assert rejection(lambda: world.client(BOB).resume_schedule("nightly")).status == 409
    assert rejection(lambda: world.client(BOB).run_schedule("nightly", "id")).status == 409
    assert world.at("02:00") == []


def test_the_owners_removal_deletes_only_that_users_schedules(world, caplog):
    world.deploy(name="other", user=BOB)
    world.set_users(MANAGER, OLGA, removed=["ada"])
    world.at("02:00")
    world.fail_over()
    assert [(row["name"], row["problems"]) for row in world.operator.schedules()] == [("other", [])]
    assert [driver.description.owner for driver in world.drivers()] == ["bob"]
    (line,) = audit_lines(caplog, "schedule_delete")
    assert 'target="nightly"' in line and "its owner ada was removed" in line
    world.set_users(replace(ADA, secret="a namesake's secret"), MANAGER, OLGA)
    assert rejection(lambda: world.client(BOB).run_schedule("nightly", "id")).status == 404


def test_a_missing_line_deletes_no_schedule(world):
    world.set_users(MANAGER, OLGA)
    world.at("01:30")
    world.set_users(ADA, MANAGER, OLGA)
    assert world.at("02:00") == [time_of("02:00")]


def test_a_schedule_that_an_older_leader_has_erased_is_deleted(world):
    world.post_event(events.ChangeSchedule("erased", Schedule("erased", NIGHTLY, "UTC", {}, removed_owner="carol")))
    world.at("01:30")
    assert list(world.leader.cluster().schedules) == ["nightly"]
