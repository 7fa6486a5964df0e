"""A known request id returns its driver only for the same program."""

import json
from dataclasses import replace

import pytest
from support.daemons.core_harness import CoreHarness

from sparkd.core import events, limits
from sparkd.core.values import DriverDescription, Upload

PROJECT = Upload("directory", "shop", "a" * 64, 1)
FILE = Upload("file", "rates.csv", "b" * 64, 1)
PACKAGES = Upload("packages", "requirements.txt", "c" * 64, 1)
JOB = DriverDescription("python", resource="main.py", arguments=("--day", "1"), uploads=(PROJECT, FILE, PACKAGES))
COMMAND = DriverDescription("command", argv=("load", "--day", "1"))
JAR = DriverDescription("jvm", resource="/a.jar", main_class="Main")
OTHER_HASH = "d" * 64
EDITED_PROJECT = replace(JOB, uploads=(replace(PROJECT, sha256=OTHER_HASH), FILE, PACKAGES))


def complete_and_fail_over(made, driver_id):
    made.kill(driver_id)
    made.failover()


def drop_command_line(made, driver_id):
    """Shrink the completed driver's record, as a full store does."""
    made.kill(driver_id)
    limits._drop_command_line(made.cluster._state, made.driver(driver_id))


def remove_hash(made, driver_id):
    """Load the driver's record in the format of 0.8.0."""
    record = json.loads(made.store["driver", driver_id])
    del record["arguments_hash"]
    made.store["driver", driver_id] = json.dumps(record)
    made.failover()


def remove_hash_and_command_line(made, driver_id):
    remove_hash(made, driver_id)
    drop_command_line(made, driver_id)


def submit_twice(first, second, between=None, request_id="r"):
    """Return the response to the second submission, which must not create a driver."""
    made = CoreHarness()
    driver_id = made.submit(first, request_id)
    if between:
        between(made, driver_id)
    made.handle(events.SubmitDriver(99, second, request_id))
    assert made.answers[-1].id == driver_id
    assert [key for kind, key in made.store if kind == "driver"] == [driver_id]
    return made.answers[-1]


@pytest.mark.parametrize("between", [None, complete_and_fail_over, drop_command_line, remove_hash, remove_hash_and_command_line])
@pytest.mark.parametrize("job", [JOB, COMMAND, JAR])
def test_an_identical_repetition_returns_the_driver(job, between):
    answer = submit_twice(job, job, between)
    assert answer.ok and answer.existing


@pytest.mark.parametrize("between", [None, complete_and_fail_over, drop_command_line, remove_hash])
@pytest.mark.parametrize(
    ("first", "second", "difference"),
    [
        (COMMAND, replace(COMMAND, argv=("save", "--day", "1")), "another program"),
        (JOB, replace(JOB, resource="other.py"), "another program"),
        (JAR, replace(JAR, main_class="Other"), "another program"),
        (COMMAND, replace(COMMAND, argv=("load", "--day", "2")), "other arguments"),
        (COMMAND, replace(COMMAND, argv=("load", "--day 1")), "other arguments"),
        (JOB, replace(JOB, arguments=()), "other arguments"),
        (JOB, replace(JOB, uploads=(PROJECT, replace(FILE, sha256=OTHER_HASH), PACKAGES)), "other uploaded files"),
    ],
)
def test_another_job_is_rejected(first, second, difference, between):
    answer = submit_twice(first, second, between)
    assert not answer.ok and not answer.existing
    assert difference in answer.message


def test_an_added_argument_is_rejected():
    assert not submit_twice(JAR, replace(JAR, arguments=("1",))).ok


def test_an_edited_project_is_rejected_unless_an_older_release_has_packed_it():
    assert not submit_twice(JOB, EDITED_PROJECT, complete_and_fail_over).ok
    assert submit_twice(JOB, EDITED_PROJECT, remove_hash).existing


@pytest.mark.parametrize(
    "second",
    [
        replace(JOB, uploads=(replace(PROJECT, name="checkout-2"), FILE, PACKAGES)),
        replace(JOB, uploads=(PROJECT, FILE, replace(PACKAGES, sha256=OTHER_HASH))),
        replace(JOB, name="other", memory_mb=2048, environment={"TOKEN": "new"}, properties={"spark.x": "1"}),
    ],
)
def test_other_options_and_packages_do_not_make_another_job(second):
    assert submit_twice(JOB, second).existing


def test_a_redeployed_schedule_does_not_start_its_run_again():
    assert submit_twice(JOB, COMMAND, request_id="schedule:nightly-1700000000").existing


def test_the_rejection_names_the_accepted_driver_and_explains_a_changed_directory():
    answer = submit_twice(JOB, EDITED_PROJECT)
    assert f"already been accepted as {answer.id}" in answer.message and "such as a log" in answer.message
    assert "such as a log" not in submit_twice(JOB, replace(JOB, arguments=())).message
