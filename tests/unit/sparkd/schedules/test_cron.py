"""The occurrences around clock changes and at the ends of months, and the expressions that are rejected."""

from datetime import date, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sparkd.schedules import cron

BERLIN = "Europe/Berlin"


def seconds(text):
    return int(datetime.fromisoformat(text).timestamp())


NOW_S = seconds("2027-01-03T00:00Z")


@pytest.mark.parametrize(
    ("expression", "zone", "start", "expected"),
    [
        ("30 2 * * *", BERLIN, "2027-03-27T12:00+01:00", "2027-03-28T03:00+02:00 2027-03-29T02:30+02:00"),
        ("30 2 * * *", BERLIN, "2027-10-30T12:00+02:00", "2027-10-31T02:30+02:00 2027-11-01T02:30+01:00"),
        ("30 2 * * *", BERLIN, "2027-10-31T02:10+01:00", "2027-11-01T02:30+01:00"),
        ("0 * * * *", BERLIN, "2027-10-31T01:30+02:00", "2027-10-31T02:00+02:00 2027-10-31T02:00+01:00 2027-10-31T03:00+01:00"),
        ("0 2,3 * * *", BERLIN, "2027-03-28T00:00+01:00", "2027-03-28T03:00+02:00 2027-03-29T02:00+02:00"),
        ("0 2 * * *", "America/New_York", "2027-03-14T01:59-05:00", "2027-03-14T03:00-04:00 2027-03-15T02:00-04:00"),
        ("0 0 * * *", "America/Santiago", "2027-09-04T12:00-04:00", "2027-09-05T01:00-03:00 2027-09-06T00:00-03:00"),
        ("15 2 * * *", "Australia/Lord_Howe", "2027-10-03T00:00+10:30", "2027-10-03T02:30+11:00 2027-10-04T02:15+11:00"),
        ("0 0 29 2 *", "UTC", "2027-01-01T00:00+00:00", "2028-02-29T00:00+00:00 2032-02-29T00:00+00:00"),
        ("0 2 L * *", "UTC", "2027-02-01T00:00+00:00", "2027-02-28T02:00+00:00 2027-03-31T02:00+00:00"),
        ("0 2 * * 7", "UTC", "2027-01-04T00:00+00:00", "2027-01-10T02:00+00:00"),
        ("0 2 * * mon-fri", "UTC", "2027-01-01T03:00+00:00", "2027-01-04T02:00+00:00"),
        ("0 2 * * SAT-SUN", "UTC", "2027-01-02T03:00+00:00", "2027-01-03T02:00+00:00 2027-01-09T02:00+00:00"),
        ("0 2 * * MON#1", "UTC", "2027-01-05T00:00+00:00", "2027-02-01T02:00+00:00 2027-03-01T02:00+00:00"),
        ("@daily", "Asia/Kathmandu", "2027-01-03T00:00+05:45", "2027-01-04T00:00+05:45"),
    ],
)
def test_occurrences(expression, zone, start, expected):
    cron.validate_expression(expression, zone, seconds(start))
    times = cron.next_occurrences(expression, zone, seconds(start), len(expected.split()))
    assert [cron.to_local_time(zone, time).isoformat(timespec="minutes") for time in times] == expected.split()
    assert cron.latest_due_occurrence_s(expression, zone, seconds(start), times[-1]) == times[-1]


@pytest.mark.parametrize(
    "expression",
    [
        "0 0 30 2 *",
        "0 0 */31 2 1#5",
        "0 2 1-7 * MON",
        "0 2 */2 * MON",
        "0 2 ? * MON",
        "*/90 * * * *",
        "0 0 2 * * *",
        "0 0 2 * * ?",
        "@every 6h",
        "",
        "0 24 * * *",
        "\u0660 2 * * *",
    ],
)
def test_an_invalid_expression_is_rejected_with_an_example(expression):
    with pytest.raises(cron.CronError, match=r'"0 2 \* \* \*" means'):
        cron.validate_expression(expression, "UTC", NOW_S)


@pytest.mark.parametrize("zone", ["localtime", "Europe/Berln", "europe/berlin", "", "../zones"])
def test_an_unknown_zone_is_rejected_with_an_example(zone):
    with pytest.raises(cron.CronError, match=f"such as {BERLIN}"):
        cron.validate_expression("0 2 * * *", zone, NOW_S)


@given(st.lists(st.text("0159*/,-#LW?", min_size=1, max_size=5), min_size=5, max_size=5))
def test_any_expression_is_rejected_or_has_an_occurrence(fields):
    expression = " ".join(fields)
    try:
        cron.validate_expression(expression, BERLIN, NOW_S)
    except cron.CronError:
        return
    assert cron.next_occurrence_s(expression, BERLIN, NOW_S) > NOW_S


def test_a_year_of_missed_minutes_needs_few_evaluations():
    cron.next_occurrence_s.cache_clear()
    assert cron.latest_due_occurrence_s("* * * * *", BERLIN, NOW_S - 365 * 86400, NOW_S + 30) == NOW_S
    assert cron.next_occurrence_s.cache_info().misses < 30


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("2027-01-01", "2027-01-01T02:00+01:00"),
        ("2027-03-28", "2027-03-28T03:00+02:00"),
        ("2027-01-01 05:30", "2027-01-01T05:30+01:00"),
        ("2027-01-01T05:30:00Z", "2027-01-01T06:30+01:00"),
    ],
)
def test_a_date_or_time_selects_the_scheduled_time(text, expected):
    assert cron.parse_occurrence("0 2 * * *", BERLIN, text) == seconds(expected)


@pytest.mark.parametrize("text", ["yesterday", "2027-02-30", "01.02.2027", "9999-12-31", "0001-01-01T00:00+14:00"])
def test_an_invalid_time_is_rejected(text):
    with pytest.raises(cron.CronError):
        cron.parse_occurrence("0 2 * * *", BERLIN, text)


@pytest.mark.parametrize("expression", ["0 0 2 ? * 2-6", "0 2 ? * 2-6", "0 0 2 ? * 6#3 *", "0 2 ? * 6L *", "0 0 2 * * 2"])
def test_a_weekday_number_of_quartz_is_explained(expression):
    with pytest.raises(cron.CronError, match="1 is Sunday"):
        cron.validate_expression(expression, "UTC", NOW_S)


@pytest.mark.parametrize("expression", ["0 0 2 ? * MON-FRI", "0 0 2 1 6 ?", "0 0 2 ? * FRI#3", "0 2 1 * ? 2027"])
def test_an_expression_of_quartz_without_a_weekday_number_needs_only_five_fields(expression):
    with pytest.raises(cron.CronError, match="needs five fields"):
        cron.validate_expression(expression, "UTC", NOW_S)


@pytest.mark.parametrize("weekday", ["MON/2", "1/2", "0,1/2"])
def test_a_step_in_the_weekday_needs_a_range(weekday):
    with pytest.raises(cron.CronError, match="MON-FRI/2"):
        cron.validate_expression(f"0 2 * * {weekday}", "UTC", NOW_S)


@pytest.mark.parametrize(("weekday", "day"), [("MON-FRI/2", "01-04"), ("FRI#3", "01-15"), ("5L", "01-29")])
def test_the_weekdays_that_the_errors_suggest_are_valid(weekday, day):
    cron.validate_expression(f"0 2 * * {weekday}", "UTC", NOW_S)
    assert cron.next_occurrence_s(f"0 2 * * {weekday}", "UTC", NOW_S) == seconds(f"2027-{day}T02:00Z")


@pytest.mark.parametrize("zone", ["America/Nuuk", "America/Santiago", "America/Havana", BERLIN])
@pytest.mark.parametrize("expression", ["30 23 * * *", "0 0 * * *", "30 0 * * *", "30 2 * * *"])
def test_a_daily_expression_gives_each_date_once_through_all_gaps(zone, expression):
    times = list(cron.occurrences_in_range(expression, zone, *cron.parse_period(expression, zone, "2027-01-01..2027-12-31")))
    days = [cron.occurrence_date(expression, zone, unix_s) for unix_s in times]
    assert days == [date(2027, 1, 1) + timedelta(days=number) for number in range(365)]
    assert [cron.parse_occurrence(expression, zone, day.isoformat()) for day in days] == times
