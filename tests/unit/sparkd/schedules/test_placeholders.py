"""The dates in a scheduled job's arguments."""

from dataclasses import replace
from datetime import datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.daemons.schedule_world import JOB

from sparkd.core import events
from sparkd.schedules import placeholders

#: The occurrence on the day after the clocks went forward.
OCCURRENCE = ("0 1 * * *", "Europe/Berlin", 1806274800)


@pytest.mark.parametrize(
    ("argument", "expected"),
    [
        ("{scheduled_date}", "2027-03-29"),
        ("day={scheduled_date-1:%Y%m%d}/x", "day=20270328/x"),
        ("{scheduled_date-29}..{scheduled_date+3}", "2027-02-28..2027-04-01"),
        ("{scheduled_date:year=%Y/month=%-m}", "year=2027/month=3"),
        ("{scheduled_time}", "2027-03-29T01:00:00+02:00"),
        ("{scheduled_time-1}", "2027-03-28T01:00:00+01:00"),
        ("{scheduled_time:%F %H:%M}", "2027-03-29 01:00"),
        ('{"scheduled_date":"{scheduled_date}"}', '{"scheduled_date":"2027-03-29"}'),
        ('{"a":{"day":{scheduled_date:%Y%m%d}}}', '{"a":{"day":20270329}}'),
    ],
)
def test_a_placeholder_is_filled(argument, expected):
    assert placeholders.find_placeholder_error([argument]) == ""
    assert placeholders.fill_placeholders([argument], *OCCURRENCE) == (expected,)


@pytest.mark.parametrize(
    ("expression", "time", "argument", "expected"),
    [
        ("5 * * * *", "2026-10-25T02:05:00+01:00", "{scheduled_time}", "2026-10-25T02:05:00+01:00"),
        ("5 * * * *", "2026-10-25T02:05:00+01:00", "{scheduled_time+0}", "2026-10-25T02:05:00+01:00"),
        ("5 * * * *", "2026-10-25T02:05:00+01:00", "{scheduled_time-1h}", "2026-10-25T02:05:00+02:00"),
        ("0 * * * *", "2026-03-29T03:00:00+02:00", "{scheduled_time-1h}", "2026-03-29T01:00:00+01:00"),
        ("0 * * * *", "2026-03-01T00:00:00+01:00", "{scheduled_date-1h}/{scheduled_time-1h:%H}", "2026-02-28/23"),
        ("30 2 * * *", "2026-03-29T03:00:00+02:00", "{scheduled_time-1}", "2026-03-28T02:30:00+01:00"),
        ("30 2 * * *", "2026-03-30T02:30:00+02:00", "{scheduled_time-1}", "2026-03-29T03:00:00+02:00"),
    ],
)
def test_a_placeholder_names_the_right_instant_when_the_clocks_change(expression, time, argument, expected):
    assert placeholders.find_placeholder_error([argument]) == ""
    unix_s = int(datetime.fromisoformat(time).timestamp())
    assert placeholders.fill_placeholders([argument], expression, "Europe/Berlin", unix_s) == (expected,)


@pytest.mark.parametrize(
    "argument", ['{"scheduled": true}', '{ "scheduled_date": 1 }', "{scheduler}", "{schedule: daily}", "${SPARKD_SCHEDULED_DATE}", "{}"]
)
def test_other_braces_stay_text(argument):
    assert placeholders.find_placeholder_error([argument]) == ""
    assert placeholders.fill_placeholders([argument], *OCCURRENCE) == (argument,)


@pytest.mark.parametrize(
    "argument",
    [
        *("{{ scheduled_date }}", "{{scheduled_date}}", "${scheduled_date}", "{ scheduled_date }", "{scheduled_date", "{$scheduled_date}"),
        *("{SCHEDULED_DATE}", "{scheduledDate}", "{scheduled-date}", "{scheduled date}", "{scheduled.date}", "{scheduled_day}"),
        *("{schedule_date}", "{sheduled_date-1}", "{scheduled_date - 1}", "{scheduled_date-1d}", "{scheduled_date-1000}"),
        *("{scheduled_date:yyyyMMdd}", "{scheduled_date:%Y%M%d}", "{scheduled_date:}", "{scheduled_time:%s}", "{scheduled_date:%Y%}"),
        *("{a}{scheduled_day}", "{scheduled_date}{{scheduled_date}}", "{day: ${scheduled_date}}"),
    ],
)
def test_a_near_miss_is_rejected(argument):
    assert "the placeholder" in placeholders.find_placeholder_error(["load", argument])


@given(st.lists(st.sampled_from(["{", "}", "$", " ", "scheduled_date", "-1", ":", "%Y", "%", "a", '"']), max_size=12))
def test_no_accepted_argument_keeps_the_start_of_a_placeholder(parts):
    argument = "".join(parts)
    if not placeholders.find_placeholder_error([argument]):
        assert "{scheduled_date" not in placeholders.fill_placeholders([argument], *OCCURRENCE)[0]


def test_the_date_formats_flag_of_the_previous_release_has_no_effect(world):
    argv = ["load", "{scheduled_date-1:%Y%m%d}"]
    world.deploy(argv=argv, date_formats=True)
    schedule = world.leader.cluster().schedules["nightly"]
    assert "date_formats" not in schedule.submission

    stored = replace(schedule, submission={**schedule.submission, "date_formats": True})
    world.post_event(events.ChangeSchedule("nightly", stored))
    world.at("02:00")
    assert world.drivers()[0].description.argv == ("load", "20261231")
    assert world.deploy(argv=argv)["changes"] == []


def test_a_stored_near_miss_keeps_running_and_fails_the_schedules_check(world):
    world.deploy()
    stored = replace(world.leader.cluster().schedules["nightly"], submission=JOB | {"argv": ["load", "{scheduled_date:yyyy}"]})
    world.post_event(events.ChangeSchedule("nightly", stored))
    world.at("02:00")
    assert world.drivers()[0].description.argv == ("load", "{scheduled_date:yyyy}")
    assert world.problems() == {"schedule_placeholder": False}
