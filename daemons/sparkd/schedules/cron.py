"""Computes the occurrences of a cron expression in a time zone. Times are Unix seconds."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterator
from datetime import UTC, date, datetime, time, timedelta
from functools import cache, lru_cache
from importlib import resources
from zoneinfo import ZoneInfo

from cronsim import CronSim, CronSimError

from ..util.typos import closest_name

DEFAULT_ZONE = "UTC"
ALIASES = {
    "@hourly": "0 * * * *",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@weekly": "0 0 * * 0",
    "@monthly": "0 0 1 * *",
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
}
MAX_LENGTH = 200
#: An expression must match within this time. The limit admits 29 February.
HORIZON_S = 8 * 366 * 86400
#: The number of values of each field.
_FIELD_SIZES = (60, 24, 31, 12, 7)
#: A time in these years can be moved by a placeholder's offset without leaving the calendar.
_YEARS = range(1100, 9900)
_QUARTZ_WEEKDAYS = (
    "its weekday is a number, which means another day in Quartz and Databricks (1 is Sunday) than in cron (1 is Monday). "
    "Write five fields without ?, and name the weekdays: Quartz's 2-6 is MON-FRI, its 6#3 is FRI#3, and its 6L is 5L"
)
_EXAMPLE = 'For example, "0 2 * * *" means every day at 02:00'


class CronError(ValueError):
    """An expression, a time zone or a time is invalid. The message is shown to the user."""


@cache
def _time_zone_names() -> frozenset[str]:
    return frozenset(resources.files("tzdata").joinpath("zones").read_text().split())


@cache
def load_time_zone(name: str) -> ZoneInfo:
    """Return a zone of the package tzdata. The host's database is not used, because it can differ between masters. Raises CronError."""
    if name not in _time_zone_names():
        example = closest_name(name[:MAX_LENGTH].title(), _time_zone_names()) if name else ""
        raise CronError(f"The time zone {name[:MAX_LENGTH]!r} is unknown. Use a name such as {example or 'Europe/Berlin'}, or UTC")
    with resources.files("tzdata").joinpath(f"zoneinfo/{name}").open("rb") as file:
        return ZoneInfo.from_file(file, key=name)


def normalize_time_zone_name(name: str) -> str:
    """Return a zone's name in its official case, or an unknown name unchanged."""
    return next((known for known in _time_zone_names() if known.lower() == name.lower()), name)


def to_local_time(zone: str, unix_s: int) -> datetime:
    """Return a time in a zone. Raises CronError."""
    return datetime.fromtimestamp(unix_s, load_time_zone(zone))


def format_time(zone: str, unix_s: int) -> str:
    """Return a time in RFC 3339 format in a zone, or in UTC if the zone is unknown."""
    try:
        return to_local_time(zone, unix_s).isoformat()
    except CronError:
        return datetime.fromtimestamp(unix_s, UTC).isoformat()


def _invalid_expression_error(cron: str, why: str) -> CronError:
    return CronError(f"The schedule {cron[:MAX_LENGTH]!r} is not valid: {why}. {_EXAMPLE}")


def _to_cronsim_syntax(cron: str) -> str:
    # cronsim reads SUN as 0, and would reject SAT-SUN as a descending range.
    return re.sub(r"(?i)(?<!SUN)-SUN\b", "-7", ALIASES.get(cron, cron))


# The leader asks for the occurrence after each schedule's cursor once per second.
@lru_cache(maxsize=4096)
def next_occurrence_s(cron: str, zone: str, after_s: int) -> int:
    """Return the first occurrence that is later than `after_s`. Raises CronError."""
    start = to_local_time(zone, after_s)
    try:
        for candidate in CronSim(_to_cronsim_syntax(cron), start):
            # In the second pass of a repeated hour, cronsim first returns a time of the first pass.
            if candidate.timestamp() > after_s:
                return int(candidate.timestamp())
    except CronSimError as error:
        raise _invalid_expression_error(cron, str(error).lower()) from None
    except (AssertionError, TypeError, ValueError):  # cronsim raises these for some malformed fields.
        raise _invalid_expression_error(cron, "a field cannot be parsed") from None
    raise _invalid_expression_error(cron, "it matches no date")


def next_occurrences(cron: str, zone: str, after_s: int, count: int) -> list[int]:
    """Return the next `count` occurrences. Raises CronError."""
    times = []
    for _ in range(count):
        after_s = next_occurrence_s(cron, zone, after_s)
        times.append(after_s)
    return times


def latest_due_occurrence_s(cron: str, zone: str, cursor_s: int, now_s: int) -> int | None:
    """Return the newest occurrence after `cursor_s` that is not after `now_s`, or None. Raises CronError.

    Bisection keeps the cost low after a long outage. Iterating over a year of minutes would take longer than the leader's lease.
    """
    first_s = next_occurrence_s(cron, zone, cursor_s)
    if first_s > now_s:
        return None
    if next_occurrence_s(cron, zone, first_s) > now_s:
        return first_s
    low, high = first_s, now_s
    while high - low > 1:
        middle = (low + high) // 2
        if next_occurrence_s(cron, zone, middle) <= now_s:
            low = middle
        else:
            high = middle
    return next_occurrence_s(cron, zone, low)


def occurrences_in_range(cron: str, zone: str, first_s: int, last_s: int) -> Iterator[int]:
    """Yield the occurrences from `first_s` up to and including `last_s`. Raises CronError."""
    unix_s = first_s - 1
    while (unix_s := next_occurrence_s(cron, zone, unix_s)) <= last_s:
        yield unix_s


def to_nominal_time(cron: str, zone: str, unix_s: int) -> datetime:
    """Return an occurrence's local time without a zone. If the clocks have skipped that time, return the skipped time. Raises CronError."""
    before, moment = (to_local_time(zone, second).replace(tzinfo=UTC) for second in (unix_s - 1, unix_s))
    before_s, moment_s = int(before.timestamp()), int(moment.timestamp())
    follows_gap = moment_s > before_s + 1
    if follows_gap and next_occurrence_s(cron, "UTC", moment_s - 1) != moment_s:
        moment = to_local_time("UTC", min(moment_s, next_occurrence_s(cron, "UTC", before_s)))
    return moment.replace(tzinfo=None)


def occurrence_date(cron: str, zone: str, unix_s: int) -> date:
    """Return an occurrence's date. If the clocks have skipped its time, that is the date of the skipped time. Raises CronError."""
    return to_nominal_time(cron, zone, unix_s).date()


def resolve_local_time_s(zone: str, local: datetime) -> int:
    """Return the instant of a local time. A skipped time is the end of its gap, and `fold` selects the pass of a repeated time."""
    first_s, second_s = _both_passes_s(zone, local)
    if first_s <= second_s:
        return second_s if local.fold else first_s
    # In a gap, the offset before the change gives an instant after the change, and the offset after the change gives an earlier instant.
    new_offset = to_local_time(zone, first_s).utcoffset()
    return second_s + bisect_left(range(second_s, first_s), True, key=lambda unix_s: to_local_time(zone, unix_s).utcoffset() == new_offset)


def _both_passes_s(zone: str, local: datetime) -> tuple[int, int]:
    first_pass = local.replace(tzinfo=load_time_zone(zone), fold=0)
    return int(first_pass.timestamp()), int(first_pass.replace(fold=1).timestamp())


def single_time_of_day(cron: str) -> time | None:
    """Return the time of day of an expression that has at most one occurrence on each date, and otherwise None."""
    try:
        minute, hour = ALIASES.get(cron, cron).split()[:2]
        return time(int(hour), int(minute))
    except ValueError:
        return None


def day_fields(cron: str) -> list[str]:
    """Return the three fields that select an expression's dates."""
    return ALIASES.get(cron, cron).split()[2:]


# Each check of a date compares it with every result in the history.
@lru_cache(maxsize=16384)
def period_bounds_s(cron: str, zone: str, unix_s: int) -> tuple[int, int]:
    """Return the first and the last second of a time's date if the expression has one time of day. Otherwise return the time twice."""
    if single_time_of_day(cron) is None:
        return unix_s, unix_s
    try:
        return _day_bounds_s(cron, zone, occurrence_date(cron, zone, unix_s))
    except CronError:  # The schedule is blocked, but its runs must still be recorded.
        return unix_s, unix_s


def normalize_expression(cron: str) -> str:
    """Return an expression with single spaces between its fields, or an alias in lower case."""
    expression = " ".join(cron.split())
    return expression.lower() if expression.lower() in ALIASES else expression


def validate_expression(cron: str, zone: str, now_s: int) -> None:
    """Raise CronError if an expression is malformed, misleading or impossible, or if the zone is unknown."""
    if len(cron) > MAX_LENGTH or not (cron.isascii() and cron.isprintable()):
        raise _invalid_expression_error(cron, f"it must have at most {MAX_LENGTH} printable ASCII characters")
    fields = ALIASES.get(cron, cron).split()
    if _has_quartz_weekday_number(fields):
        raise _invalid_expression_error(cron, _QUARTZ_WEEKDAYS)
    if len(fields) != len(_FIELD_SIZES):
        raise _invalid_expression_error(
            cron, "it needs five fields, which are the minute, the hour, the day of the month, the month and the weekday"
        )
    _, _, day, _, weekday = fields
    if "?" in cron:
        raise _invalid_expression_error(cron, "write * instead of ?")
    # Cron combines two day fields with "or", or with "and" if one starts with *. Neither is usually the intention.
    if "*" not in (day, weekday):
        raise _invalid_expression_error(
            cron, "set either the day of the month or the weekday; for the first Monday of a month, write MON#1"
        )
    if re.search(r"(?:^|,)\w+/", weekday):  # Implementations disagree on whether MON/2 includes Sunday.
        raise _invalid_expression_error(cron, "a step in the weekday needs a range, such as MON-FRI/2")
    for field, size in zip(fields, _FIELD_SIZES, strict=True):
        if any(int(step) > size for step in re.findall(r"/([0-9]+)", field)):
            raise _invalid_expression_error(cron, f"the step in {field} exceeds the field's {size} values")
    if next_occurrence_s(cron, zone, now_s) > now_s + HORIZON_S:
        raise _invalid_expression_error(cron, "it matches no date in the next eight years")


def _has_quartz_weekday_number(fields: list[str]) -> bool:
    """Return whether an expression is in Quartz's syntax, with or without its seconds, and has a weekday number."""
    if "?" in fields[4:]:  # The weekday is unset.
        return False
    # Otherwise ? is the day of the month, which is two fields before the weekday.
    position = fields.index("?") + 2 if "?" in fields else 5
    return position < len(fields) and bool(re.search(r"(?<![#/0-9])[0-9]", fields[position]))


def parse_occurrence(cron: str, zone: str, text: str) -> int:
    """Return the only occurrence on a date, or the time that a text names. A time without an offset is in `zone`. Raises CronError."""
    start_s, end_s = parse_period(cron, zone, text)
    if start_s == end_s:
        return start_s
    first_s, second_s = next_occurrences(cron, zone, start_s - 1, 2)
    if first_s > end_s:
        raise CronError(f"The schedule has no occurrence on {text}. Pass a full time, such as {text}T02:00")
    if second_s <= end_s:
        example = to_local_time(zone, first_s).isoformat()
        raise CronError(f"The schedule has several occurrences on {text}. Pass a full time, such as {example}, or {text}..{text} for all")
    return first_s


def parse_period(cron: str, zone: str, text: str) -> tuple[int, int]:
    """Return the first and the last second of a date, of a time, or of a range FIRST..LAST of either. Raises CronError."""
    first, separator, last = text.partition("..")
    start_s, _ = _parse_date_or_time(cron, zone, first)
    _, end_s = _parse_date_or_time(cron, zone, last if separator else first)
    if start_s > end_s:
        raise CronError(f"The range {text} ends before it starts. Write {last}..{first}")
    return start_s, end_s


def _parse_date_or_time(cron: str, zone: str, text: str) -> tuple[int, int]:
    try:
        moment = datetime.fromisoformat(text.upper())
    except ValueError:
        moment = None
    if moment is None or moment.year not in _YEARS:
        raise CronError(f"{text[:MAX_LENGTH]!r} is neither a date such as 2027-01-31 nor a time such as 2027-01-31T02:00")
    if "T" not in text.upper() and " " not in text:
        return _day_bounds_s(cron, zone, moment.date())
    if moment.tzinfo is None:
        _reject_ambiguous_time(cron, zone, moment)
    unix_s = int(moment.timestamp()) if moment.tzinfo else resolve_local_time_s(zone, moment)
    return unix_s, unix_s


def _reject_ambiguous_time(cron: str, zone: str, local: datetime) -> None:
    """Raise CronError if both passes of a repeated time are occurrences."""
    first_s, second_s = _both_passes_s(zone, local)
    if first_s < second_s and next_occurrence_s(cron, zone, second_s - 1) == second_s:
        first, second = (to_local_time(zone, unix_s).isoformat() for unix_s in (first_s, second_s))
        raise CronError(f"The schedule runs twice at {local.isoformat()}, because the clocks go back. Pass {first} or {second}")


def _day_bounds_s(cron: str, zone: str, day: date) -> tuple[int, int]:
    return _start_of_day_s(cron, zone, day), _start_of_day_s(cron, zone, day + timedelta(days=1)) - 1


def _start_of_day_s(cron: str, zone: str, day: date) -> int:
    """Return the first second at which an occurrence can have this date."""
    midnight_s = resolve_local_time_s(zone, datetime.combine(day, time()))
    return midnight_s if occurrence_date(cron, zone, midnight_s) == day else midnight_s + 1
