"""Each occurrence has one outcome, through outages, pauses, blocks, dismissals and an older leader."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from support.daemons.schedule_world import JOB, rejection, time_of

from sparkd.coordination.api import MasterAddress
from sparkd.core import codec, events
from sparkd.core.features import LEDGERS, MASTER_FEATURES
from sparkd.core.schedule_records import Schedule
from sparkd.schedules import history

STORED_BY_0_8 = Path(__file__).resolve().parents[1] / "fixtures/stored/0.8.0/zookeeper.json"


def repeat_failures(world, day):
    """Repeat the failures successfully, and return their dates."""
    known = len(world.drivers())
    world.client().run_schedule("nightly", f"after {known} runs", queue=True, failed=True)
    world.run_until_idle("09:00", day)
    return world.dates()[known:]


def test_an_occurrence_is_missed_as_soon_as_the_next_is_due(world):
    world.deploy()
    world.client().submit(JOB | {"exclusive": "nightly"}, "holder")
    world.at("01:59", 2)
    assert world.ledger() == [(1, 1, "QUEUED")]
    world.at("02:00", 5)
    assert world.ledger() == [(1, 4, "MISSED"), (5, 5, "QUEUED")]
    assert world.problems() == {"schedule_missed": False}
    world.client().pause_schedule("nightly")
    world.client().resume_schedule("nightly")
    assert world.ledger() == [(1, 4, "MISSED"), (5, 5, "SKIPPED")]


def test_queued_and_active_runs_replace_the_earlier_outcomes(world, capsys):
    world.deploy()
    world.run_until_idle("02:00", 6, "FAILED")
    world.client().run_schedule("nightly", "id", "2027-01-02..2027-01-04", queue=True)
    world.at("03:00", 6)
    assert world.ledger() == [(1, 1, "MISSED"), (2, 2, "RUNNING"), (3, 4, "QUEUED"), (5, 5, "MISSED"), (6, 6, "FAILED")]
    assert world.sparkd("schedule", "show", "nightly") == 0
    assert [time_of("02:00", 3), time_of("02:00", 4), "QUEUED"] in map(str.split, capsys.readouterr().out.splitlines())
    world.client().cancel_schedule_runs("nightly")
    world.run_until_idle("03:00", 6)
    assert world.ledger() == [(1, 1, "MISSED"), (2, 2, "FINISHED"), (3, 5, "MISSED"), (6, 6, "FAILED")]
    assert repeat_failures(world, 6) == [f"2027-01-0{day}" for day in (1, 3, 4, 5, 6)]
    assert world.ledger() == [(1, 6, "FINISHED")]


def test_a_resumption_prints_commands_for_all_skipped_occurrences_without_a_run(world, capsys):
    world.deploy()
    world.run_until_idle("02:00")
    world.client().pause_schedule("nightly")
    world.set_clock("09:00", 4)
    world.deploy("0 3 * * *")
    world.client().run_schedule("nightly", "id", "2027-01-04")
    world.run_until_idle("09:00", 7)
    assert world.ledger() == [(1, 1, "FINISHED"), (2, 3, "SKIPPED"), (4, 4, "FINISHED"), (5, 7, "SKIPPED")]
    world.client().resume_schedule("nightly")  # The response is lost, and the client repeats its request.
    assert world.sparkd("schedule", "resume", "nightly") == 0
    _, summary, *commands = capsys.readouterr().out.splitlines()
    assert summary.startswith("5 occurrences have not started") and world.status()["failures"] == []
    assert [world.sparkd(*command.split()[1:]) for command in commands] == [0, 0]
    world.run_until_idle("09:00", 7)
    assert world.ledger() == [(1, 7, "FINISHED")] and len(world.drivers()) == 7


def test_a_resumption_does_not_count_a_year_of_minutes(world, capsys):
    world.deploy("* * * * *")
    world.client().pause_schedule("nightly")
    world.set_clock("01:00", 366)
    assert world.sparkd("schedule", "resume", "nightly") == 0
    output = capsys.readouterr().out
    assert "parts of its range" in output and f"--for {time_of('01:01')}..{time_of('01:00', 366)}" in output


def test_a_blocked_schedule_misses_its_occurrences(world):
    world.deploy()
    blocked = replace(world.leader.cluster().schedules["nightly"], owner_key="an earlier secret")
    world.post_event(events.ChangeSchedule("nightly", blocked))
    world.at("09:00", 3)
    assert world.ledger() == [(1, 2, "MISSED"), (3, 3, "QUEUED")]
    assert world.deploy()["omitted_count"] == 3
    assert world.ledger() == [(1, 3, "MISSED")]


def test_the_occurrences_after_a_restored_backup_are_unknown(world, capsys):
    world.deploy()
    world.run_until_idle("02:00")
    world.restore(world.backup(), outdated=True)
    world.at("09:00", 3)
    assert world.sparkd("schedule", "resume", "nightly") == 0
    assert "may have run between the backup and the restore" in capsys.readouterr().out
    assert world.ledger() == [(1, 1, "FINISHED"), (2, 3, "UNKNOWN")] and world.problems() == {"schedule_failed": False}


def test_a_backfill_does_not_erase_the_recent_nights(world):
    world.deploy()
    for day in range(1, 13):
        world.run_until_idle("02:00", day)
    world.client().run_schedule("nightly", "id", "2026-10-01..2026-11-30", queue=True)
    world.run_until_idle("09:00", 12)
    times = [time for time, _ in world.history()]
    assert times[:12] == [time_of("02:00", day) for day in range(1, 13)] and times[-1].startswith("2026-11-30")


def test_a_dismissed_failure_needs_no_attention_until_it_fails_again(world, capsys):
    world.deploy()
    world.run_until_idle("02:00", 4, "FAILED")
    assert world.sparkd("schedule", "dismiss", "nightly", "--for", "2027-01-03..2027-01-04") == 0
    assert f"{time_of('02:00')} to {time_of('02:00', 2)}" in capsys.readouterr().out
    world.fail_over()
    assert world.ledger() == [(1, 2, "MISSED"), (3, 3, "SKIPPED"), (4, 4, "DISMISSED")]
    assert world.sparkd("schedule", "dismiss", "nightly") == 0
    assert world.sparkd("check", "--schedule", "nightly") == 0 and repeat_failures(world, 4) == []
    world.client().run_schedule("nightly", "id")
    world.run_until_idle("09:00", 4, "FAILED")
    assert world.ledger() == [(1, 3, "SKIPPED"), (4, 4, "FAILED")]
    assert "neither a date" in rejection(lambda: world.client().dismiss_schedule_failures("nightly", "yesterday"), 400)


def test_a_standby_of_0_8_prevents_only_what_it_would_ignore(world, monkeypatch):
    features = tuple(feature for feature in MASTER_FEATURES if feature != LEDGERS)
    monkeypatch.setattr(world.leader._engine, "masters", lambda: (MasterAddress("old", 7077, features=features),))
    world.deploy(argv=["load", "{scheduled_date-1}"])
    world.run_until_idle("02:00")
    assert "today's date" in rejection(lambda: world.deploy("0 14 * * *"), 409)
    client = world.client()
    assert "the dismissal" in rejection(lambda: client.dismiss_schedule_failures("nightly"), 409)
    assert "in hours" in rejection(lambda: world.deploy(argv=["load", "{scheduled_time-1h}"]), 409)
    assert "in hours" in rejection(lambda: client.run_schedule("nightly", "id", arguments=["{scheduled_time-1h}"]), 409)


def test_failures_and_queued_runs_survive_a_leader_of_0_8(world):
    world.deploy()
    world.run_until_idle("02:00", 1, "FAILED")
    world.run_until_idle("02:00", 6)
    world.client().run_schedule("nightly", "first", "2027-01-03")
    world.run_until_idle("09:00", 6)
    world.client().run_schedule("nightly", "second", "2026-12-01..2026-12-02", queue=True)
    before = world.status()
    world.rewrite_as_release_0_8()
    world.fail_over()
    assert world.status() == before and len(before["failures"]) == 3


def test_a_pause_of_0_8_with_a_long_backfill_does_not_count_as_skipped(world):
    world.deploy()
    world.client().pause_schedule("nightly")
    paused = world.leader.cluster().schedules["nightly"]
    world.set_clock("09:00", 3)
    world.client().run_schedule("nightly", "first", "2027-01-01..2027-01-03", queue=True)
    world.client().run_schedule("nightly", "second", "2026-12-01..2026-12-30", queue=True)
    world.run_until_idle("09:00", 3)
    results = world.leader.cluster().schedules["nightly"].results[-history.RECENT_RESULTS :]
    world.post_event(events.ChangeSchedule("nightly", replace(paused, results=results)))
    assert world.ledger()[-1] == (1, 3, "UNKNOWN")


@pytest.mark.parametrize("name", ["repaired", "yearly"])
def test_a_stored_schedule_of_0_8_keeps_its_history_its_failures_and_its_queue(name):
    _, record = json.loads(STORED_BY_0_8.read_text())[f"/spark/records/meta/schedule-{name}"][:2]
    stored = codec.decode(Schedule, json.loads(record))
    opened = history.prune_results(history.add_ledger_if_absent(stored, stored.cursor_s))
    assert replace(opened, ledger=()) == stored
    assert history.list_failures(opened) == [result for result in stored.results if result.state not in ("", "FINISHED")]
