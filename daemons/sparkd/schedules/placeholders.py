"""Validates and fills the placeholders in a scheduled job's arguments, such as {scheduled_date-1:%Y%m%d}."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from datetime import date, timedelta
from difflib import get_close_matches
from functools import lru_cache

from ..core.values import Json
from . import cron

HOURS_USAGE = "a placeholder's offset in hours"

_PLACEHOLDER = re.compile(r"\{scheduled_(?P<kind>date|time)(?:(?P<offset>[+-][0-9]{1,3})(?P<hours>h)?)?(?::(?P<format>[ -z]{1,100}))?\}")
#: Matches a name in braces, with the start of a shell variable or of a template. A JSON key has quotes, so it never matches.
_CANDIDATE = re.compile(r"[${]?\{[\s$]{0,9}(?P<name>[A-Za-z][\w.-]{0,40}(?: (?i:date|time))?)(?:(?!\$\{)[^{}]){0,110}\}{0,2}")
_DIRECTIVE = re.compile(r"%-?(.?)", re.DOTALL)
_DIRECTIVES = {"date": frozenset("YymdjFGVuwUWaAbB"), "time": frozenset("YymdjFGVuwUWaAbBHMSTz")}
#: A name is a typo if it is this similar to a placeholder's name. The value admits {schedule_date}, but not {scheduler}.
_TYPO_SIMILARITY = 0.85


def find_placeholder_error(arguments: Iterable[str]) -> str:
    """Return why a text that is meant as a placeholder is invalid, or ""."""
    for argument in arguments:
        for candidate in _CANDIDATE.finditer(argument):
            if _resembles_placeholder(candidate["name"]) and (why := _placeholder_syntax_error(candidate)):
                return f"the placeholder {candidate[0][:80]} {why}"
    return ""


# The leader checks the arguments whenever it describes a schedule.
@lru_cache(maxsize=4096)
def _resembles_placeholder(name: str) -> bool:
    if re.match(r"(?i)scheduled[_-]", name):
        return True
    letters = re.sub(r"[^a-z]", "", name.lower())
    return bool(get_close_matches(letters, ("scheduleddate", "scheduledtime"), cutoff=_TYPO_SIMILARITY))


def _placeholder_syntax_error(candidate: re.Match[str]) -> str:
    placeholder = _PLACEHOLDER.match(candidate[0])
    if placeholder is None:
        return (
            "is unknown; use {scheduled_date}, {scheduled_time}, a form such as {scheduled_date-1:%Y%m%d} for the previous day, "
            "or {scheduled_time-1h} for the previous hour"
        )
    return _date_format_error(placeholder)


def _date_format_error(placeholder: re.Match[str]) -> str:
    if placeholder["format"] is None:
        return ""
    directives = set(_DIRECTIVE.findall(placeholder["format"]))
    supported = _DIRECTIVES[placeholder["kind"]]
    if not directives or not directives <= supported:
        return f"has an invalid format; write a format such as %Y%m%d, with these letters after %: {' '.join(sorted(supported))}"
    return ""


def contains_placeholder(text: str) -> bool:
    """Return whether a text contains a placeholder."""
    return _PLACEHOLDER.search(text) is not None


def has_offset_in_hours(arguments: Iterable[str]) -> bool:
    """Return whether a placeholder has an offset in hours, which a master of 0.8.0 would pass as plain text."""
    return any(placeholder["hours"] for argument in arguments for placeholder in _PLACEHOLDER.finditer(argument))


def submission_arguments(submission: Mapping[str, Json]) -> list[str]:
    """Return the texts of a submission that may have placeholders."""
    return [str(argument) for field in ("argv", "arguments") for argument in submission.get(field, ())]


def without_date_formats_flag(submission: Mapping[str, Json]) -> dict[str, Json]:
    """Return a submission without the field `date_formats`, which is not a part of a driver's description.

    Stored by 0.8.0 or earlier: that field, which a client of 0.8.0 also sends.
    """
    return {name: value for name, value in submission.items() if name != "date_formats"}


def fill_placeholders(arguments: Iterable[str], expression: str, zone: str, scheduled_s: int) -> tuple[str, ...]:
    """Return the arguments of the run for a scheduled time. Raises CronError."""

    def format_placeholder_value(placeholder: re.Match[str]) -> str:
        if _date_format_error(placeholder):  # Stored by 0.7.0: the leader accepted any format, and passed it as text.
            return placeholder[0]
        day, unix_s = _apply_offset(placeholder, expression, zone, scheduled_s)
        value = day if placeholder["kind"] == "date" else cron.to_local_time(zone, unix_s)
        return value.strftime(placeholder["format"]) if placeholder["format"] else value.isoformat()

    return tuple(_PLACEHOLDER.sub(format_placeholder_value, argument) for argument in arguments)


def _apply_offset(placeholder: re.Match[str], expression: str, zone: str, scheduled_s: int) -> tuple[date, int]:
    """Return a placeholder's date and time. Hours are elapsed time. Days are calendar days, and keep the expression's time of day."""
    offset = int(placeholder["offset"] or 0)
    nominal = cron.to_nominal_time(expression, zone, scheduled_s)
    if offset == 0:
        return nominal.date(), scheduled_s
    if placeholder["hours"]:
        unix_s = scheduled_s + 3600 * offset
        return cron.to_local_time(zone, unix_s).date(), unix_s
    shifted = nominal + timedelta(days=offset)
    return shifted.date(), cron.resolve_local_time_s(zone, shifted)
