"""Each date gets one run when a schedule moves to another time, and times are right when the clocks change."""

import random
from collections import Counter
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from itertools import pairwise
from types import SimpleNamespace

import pytest
from support.daemons.schedule_world import JOB, rejection, time_of
from support.random_budget import scale_to_budget

from sparkd.core.schedule_records import Schedule
from sparkd.schedules import cron, history, ledger, placeholders, rules

THREE_DAYS = ["2027-01-01", "2027-01-02", "2027-01-03"]


def queue(world, time="", **options):
    return world.client().run_schedule("nightly", f"after {len(world.drivers())} runs", time, queue=True, **options)


@pytest.mark.parametrize("hours", [(14, 2), (2, 14), (2, 14, 2), (14, 2, 14), (2, 14, 20)], ids=str)
def test_each_date_runs_once_after_a_move(world, hours):
    first_hour, *later_hours = hours
    world.deploy(f"0 {first_hour} * * *")
    for day in (1, 2, 3):
        for hour in (2, 10, 11, 14, 20):
            world.run_until_idle(f"{hour:02}:00", day)
            if day == 2 and hour >= 10 and later_hours:
                assert world.deploy(f"0 {later_hours.pop(0)} * * *")["state"] == "ACTIVE"
                world.fail_over()
    assert world.dates() == THREE_DAYS and world.ledger() == [(1, 3, "FINISHED")]


def test_a_deployment_says_that_it_starts_the_run_of_today(world, capsys):
    world.deploy("0 14 * * *")
    world.set_clock("10:00", 2)
    assert world.sparkd("submit", "--schedule", "0 2 * * *", "--name", "nightly", "--timeout", "1h", "--", "true") == 0
    assert f"The run for {time_of('02:00', 2)} is due" in capsys.readouterr().out


def test_a_correction_of_a_new_schedule_starts_no_past_occurrence(world):
    world.set_clock("10:00")
    world.deploy("0 14 * * *")
    assert world.deploy("0 2 * * *")["due_time"] is None
    assert world.deploy("0 15 * * *")["next_times"][0] == time_of("15:00")


def test_more_days_start_no_past_occurrence_and_keep_the_missed_dates(world):
    world.deploy("0 2 * * MON")
    world.run_until_idle("02:00", 18)
    world.set_clock("09:00", 21)
    world.deploy("0 3 * * *")
    queue(world, failed=True)
    world.run_until_idle("09:00", 21)
    assert world.dates() == ["2027-01-18", "2027-01-04", "2027-01-11"]


@pytest.mark.parametrize("time", ["2027-01-01", time_of("02:00")])
def test_a_run_for_the_failed_date_repairs_it_after_a_move(world, time):
    world.deploy()
    world.run_until_idle("02:00", 1, "FAILED")
    world.set_clock("09:00")
    world.deploy("0 3 * * *")
    queue(world, time)
    world.run_until_idle("09:00")
    assert world.dates() == THREE_DAYS[:1] * 2 and world.status()["failures"] == []


def test_today_is_past_after_a_move_to_a_later_hour(world):
    world.deploy()
    world.run_until_idle("10:00")
    world.deploy("0 14 * * *")
    accepted = queue(world, "2026-12-31..2027-01-01")
    assert (accepted["count"], accepted["warning"]) == (2, "")
    assert world.client().run_schedule("nightly", "newest", queue=True)["times"] == [time_of("14:00")]


def test_a_waiting_occurrence_is_missed_if_the_new_expression_lacks_its_date(world):
    world.deploy()
    world.set_clock("09:00")
    world.deploy("0 2 * * MON")
    assert world.ledger() == [(1, 1, "MISSED")]


def test_missed_nights_stay_single_times_under_a_more_frequent_expression(world):
    world.deploy()
    world.run_until_idle("02:00", 4)
    world.deploy("0 */6 * * *")
    assert queue(world, failed=True)["times"] == [time_of("02:00", day) for day in (1, 2, 3)]


def test_an_hourly_expression_continues_at_once_after_a_move_to_a_later_hour(world):
    world.deploy()
    world.run_until_idle("02:00")
    world.set_clock("09:10")
    world.deploy("0 20 * * *")
    assert world.deploy("0 * * * *")["next_times"][0] == time_of("10:00")


def test_an_hourly_schedule_keeps_its_instants_in_another_zone(world):
    world.deploy("0 * * * *", zone="Asia/Tokyo")
    world.run_until_idle("02:00", state="FAILED")
    world.deploy("0 * * * *")
    assert [run["scheduled_time"] for run in world.status()["failures"]] == [time_of("02:00")]


def test_a_range_includes_the_day_on_which_the_clocks_skip_its_first_time(world):
    world.deploy("30 2 * * *", zone="Europe/Berlin")
    accepted = queue(world, "2026-03-29T02:30..2026-03-31T02:30")
    assert (accepted["count"], accepted["scheduled_time"]) == (3, "2026-03-29T03:00:00+02:00")


def test_a_repeated_time_needs_an_offset_only_if_both_passes_run(world):
    world.deploy("30 * * * *", zone="Europe/Berlin")
    assert "02:30:00+02:00 or 2026-10-25T02:30:00+01:00" in rejection(lambda: queue(world, "2026-10-25T02:30"), 400)
    world.deploy("30 2 * * *", zone="Europe/Berlin")
    assert queue(world, "2026-10-25T02:30")["scheduled_time"] == "2026-10-25T02:30:00+02:00"


# Properties

#: These zones change their clocks at different hours, including midnight and 23:00, by 30, 60 or 120 minutes, or never.
ZONES = (
    *("UTC", "Europe/Berlin", "America/Los_Angeles", "America/Santiago", "America/Havana", "America/Nuuk", "Asia/Beirut"),
    *("Australia/Lord_Howe", "Antarctica/Troll", "Asia/Kathmandu", "Pacific/Kiritimati", "Pacific/Pago_Pago"),
)
#: Most of these zones change their clocks within the 50 days after each of these dates.
STARTS = (datetime(2027, 2, 25, tzinfo=UTC), datetime(2027, 9, 25, tzinfo=UTC))
DAYS = 50
CLUSTER = SimpleNamespace(last_restore_time_ms=None, workers={})
SEEDS = range(scale_to_budget(300))


def draw_daily_expression(chance):
    return f"{chance.choice((0, 15, 30))} {chance.choice((0, 1, 2, 2, 3, 12, 23))} * * *"


def run_due_occurrence(schedule, context, state):
    """Return the schedule after its due run, and that run's date or None."""
    schedule = rules.record_expired_occurrences(schedule, context)
    due_s = rules.due_occurrence_s(schedule, context)
    if due_s is None:
        return schedule, None
    schedule = history.record_started_occurrence(schedule, due_s, f"driver-{context.now_s}")
    (active,) = [result for result in schedule.results if not result.state]
    ended = replace(active, state=state, ended_ms=context.now_ms)
    schedule = replace(schedule, results=tuple(ended if result == active else result for result in schedule.results))
    (day,) = placeholders.fill_placeholders(["{scheduled_date}"], schedule.cron, schedule.time_zone, due_s)
    return history.record_outcome(schedule, ended), date.fromisoformat(day)


@pytest.mark.parametrize("seed", SEEDS)
def test_each_date_has_one_outcome_and_at_most_one_run_through_random_moves(seed):
    chance = random.Random(seed)  # noqa: S311
    start_s = int(chance.choice(STARTS).timestamp())
    changes_zone, has_outages = seed % 2, seed % 3 == 0
    requested = Schedule("nightly", draw_daily_expression(chance), chance.choice(ZONES), JOB)
    schedule = rules.build_deployed_schedule(None, requested, rules.Context(CLUSTER, 1000 * start_s))
    runs = []
    now_s = start_s
    while now_s < start_s + DAYS * 86400:
        now_s += 3 * 86400 if has_outages and chance.random() < 0.005 else chance.randrange(2 * 3600)
        context = rules.Context(CLUSTER, 1000 * now_s)
        state = chance.choice(("FINISHED", "FAILED"))
        schedule, day = run_due_occurrence(schedule, context, state)
        if day:
            runs.append((day, state))
        if chance.random() < 0.03:
            zone = chance.choice(ZONES) if changes_zone else schedule.time_zone
            schedule = rules.build_deployed_schedule(
                schedule, replace(requested, cron=draw_daily_expression(chance), time_zone=zone), context
            )
            assert rules.find_schedule_blocker(schedule, context) is None

    outcomes = [
        (cron.occurrence_date(schedule.cron, schedule.time_zone, unix_s), span.state)
        for span in sorted(schedule.ledger)
        for unix_s in ledger.iterate_times(schedule, span)
    ]
    days = [day for day, _ in outcomes]
    assert len(days) >= DAYS - 3 and all(later - earlier == timedelta(days=1) for earlier, later in pairwise(days))
    assert [outcome for outcome in outcomes if outcome[1] != "MISSED"] == runs
    if not changes_zone and not has_outages:
        assert Counter(state for _, state in outcomes)["MISSED"] == 0


@pytest.mark.parametrize("seed", SEEDS)
def test_consecutive_runs_get_adjacent_periods_and_each_time_can_be_requested(seed):
    chance = random.Random(seed)  # noqa: S311
    zone = chance.choice(ZONES)
    is_hourly = seed % 3 == 0 and zone != "Australia/Lord_Howe"  # Its clocks change by half an hour.
    expression = f"{chance.choice((0, 5, 30))} * * * *" if is_hourly else draw_daily_expression(chance)
    start_s = int(chance.choice(STARTS).timestamp())
    times = list(cron.occurrences_in_range(expression, zone, start_s, start_s + DAYS * 86400))
    arguments = ["{scheduled_time-1h}" if is_hourly else "{scheduled_time-1}", "{scheduled_time}", "{scheduled_date}"]
    for previous_s, unix_s in pairwise(times):
        period_start, period_end, day = placeholders.fill_placeholders(arguments, expression, zone, unix_s)
        assert [cron.parse_occurrence(expression, zone, text) for text in (period_start, period_end)] == [previous_s, unix_s]
        if not is_hourly:
            time = f"{day}T{cron.single_time_of_day(expression)}"
            assert [cron.parse_occurrence(expression, zone, text) for text in (day, time)] == [unix_s, unix_s]
