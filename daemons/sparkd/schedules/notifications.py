"""Selects the runs that a schedule reports, and computes their messages. master/notifications.py sends the messages."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC
from email.utils import parsedate_to_datetime
from urllib.parse import urlencode

from ..core import diagnosis, executor_failures
from ..core.cluster import Cluster
from ..core.entities import Driver
from ..core.schedule_records import Result, Schedule, validate_schedule_name
from ..core.states import DriverState
from ..core.values import Json
from ..shared.secret_keys import (
    REDACTED,
    find_secrets,
    is_common_non_secret_value,
    is_redacted_name,
    redact,
    redact_arguments,
    truncate_arguments,
)
from .history import MISSED, convert_to_time_zone
from .status import format_time_in_schedule_zone

#: The number of undelivered notifications that a schedule keeps. Older notifications are dropped.
MAX_OUTBOX = 30
#: Characters of a cause. Slack rejects a section of more than 3,000 characters.
MAX_CAUSE = 2000
#: Seconds before the first retry and the longest delay between two retries.
FIRST_RETRY_S, MAX_RETRY_S = 2.0, 300.0
#: The limit for a delay that a server requests, so that a wrong value does not stop the notifications.
MAX_RETRY_AFTER_S = 3600.0
#: A shorter value of an ordinary variable is not redacted, because it would also match parts of ordinary words.
MIN_REDACTED_LENGTH = 4
#: This error omits the value, which may be a secret URL.
INVALID_NAME = "--notify takes the name of a URL in spark_notification_urls, such as data-team, and not the URL itself"
#: Slack and Mattermost parse <...> even in a code block, and a backtick could end the block. Mattermost would display &lt; unchanged.
_LOOKALIKES = str.maketrans("<>`", "\N{SINGLE LEFT-POINTING ANGLE QUOTATION MARK}\N{SINGLE RIGHT-POINTING ANGLE QUOTATION MARK}'")


def destination_name_error(name: str, known: Mapping[str, str]) -> str:
    """Return why a schedule cannot notify a name, or ""."""
    if validate_schedule_name(name):
        return INVALID_NAME
    if name in known:
        return ""
    fix = "add it to spark_notification_urls and run site.yml"
    if not known:
        return f"The leader has no notification URLs. To use the name {name}, {fix}."
    return f"The leader has no notification URL with the name {name}. Use one of {', '.join(sorted(known))}, or {fix}."


# The outbox


def add_failures_to_outbox(stored: Schedule | None, changed: Schedule) -> Schedule:
    """Add the failed and missed runs that the stored record lacks to the outbox. A schedule that notifies no URL has no outbox.

    A killed run also counts, because its date is not processed, and the client that killed the run may not be its owner.
    """
    if not changed.notify:
        return replace(changed, outbox=()) if changed.outbox else changed
    if stored is None or stored.results == changed.results:
        return changed
    failed = [result for result in changed.results if result.state not in ("", DriverState.FINISHED)]
    stored_results = convert_to_time_zone(stored, changed.time_zone).results
    added = [result for result in failed if not any(_is_result_already_recorded(known, result) for known in stored_results)]
    # No message has this field, and the record has little space.
    added = [replace(result, wrote="") for result in added]
    return replace(changed, outbox=(*changed.outbox, *added)[-MAX_OUTBOX:])


def _is_result_already_recorded(known: Result, result: Result) -> bool:
    """Return whether a stored entry already has a result. A manual run splits a range of missed occurrences into several entries."""
    first_s = known.scheduled_s if known.first_s is None else known.first_s
    return bool(known.state) and known.driver_id == result.driver_id and first_s <= result.scheduled_s <= known.scheduled_s


def remove_from_outbox(schedule: Schedule, delivered: Result) -> Schedule:
    """Return a schedule without a delivered notification."""
    return replace(schedule, outbox=tuple(result for result in schedule.outbox if result != delivered))


def retry_delay_s(failures: int, requested_s: float = 0.0) -> float:
    """Return the delay after a number of consecutive failed requests to one URL. The server can request a longer delay."""
    back_off_s = min(FIRST_RETRY_S * 2.0 ** min(failures - 1, 16), MAX_RETRY_S)
    return max(back_off_s, min(requested_s, MAX_RETRY_AFTER_S))


def parse_retry_after_s(header: str, now_s: float) -> float:
    """Return the delay that the header Retry-After requests in seconds or as a date. An invalid value requests no delay."""
    if re.fullmatch(r"[0-9]+(\.[0-9]+)?", header.strip()):
        return float(header)
    try:
        retry_at = parsedate_to_datetime(header)
    except (ValueError, OverflowError):
        return 0.0
    if retry_at.tzinfo is None:
        retry_at = retry_at.replace(tzinfo=UTC)
    return max(0.0, retry_at.timestamp() - now_s)


# The cause


def may_quote_stderr(schedule: Schedule, driver: Driver) -> bool:
    """Return whether a cause may quote a run's stderr. After a deployment, the values that the run received are no longer known."""
    return driver.state is DriverState.FAILED and driver.submitted_ms >= schedule.deployed_ms


def describe_failure_cause(result: Result, cluster: Cluster, stderr_cause: str, exception: str) -> str:
    """Return the unredacted cause of a result. The last two arguments come from the driver's stderr, and may be empty."""
    if result.state == MISSED:
        return "No run was started in time, for example because the previous run was still active or the cluster had no leader."
    driver = cluster.find_driver(result.driver_id)
    if driver is None:
        return "The cause is unknown, because the driver is no longer in the cluster's history."
    applications = cluster.applications_of_driver(driver.id)
    lines = [
        f"killed by {driver.killed_by}" if driver.killed_by else driver.message,
        *diagnosis.combine_failure_messages(
            executor_failures.last_executor_failure_of_driver(driver, applications),
            stderr_cause,
            cluster.job_heap_sizes_mb(driver, applications),
        ),
        exception,
    ]
    return "\n".join(filter(None, lines))


def redact_failure_cause(cause: str, submission: Mapping[str, Json], run_arguments: Sequence[str] = ()) -> str:
    """Hide a submission's variables and secrets in a cause, and shorten the cause. `run_arguments` includes those of a backfill."""
    # The values are replaced before the text is shortened, because a truncated value would no longer match.
    forms = {form for value in _values_to_redact(submission, run_arguments) for form in _printed_forms_of_value(value)}
    for form in sorted(forms, key=len, reverse=True):
        cause = cause.replace(form, "\0")
    (cause,) = truncate_arguments([cause], MAX_CAUSE)
    return redact(cause.replace("\0", REDACTED))[: MAX_CAUSE + 1]


def _values_to_redact(submission: Mapping[str, Json], run_arguments: Sequence[str]) -> Iterator[str]:
    """Yield the values of a submission's variables, and the secrets in its properties and arguments."""
    properties = submission.get("properties", {})
    executor_variables = {key: value for key, value in properties.items() if key.startswith("spark.executorEnv.")}
    for name, value in {**submission.get("environment", {}), **executor_variables}.items():
        if is_redacted_name(name) or (len(value) >= MIN_REDACTED_LENGTH and not is_common_non_secret_value(value)):
            yield value
        yield from find_secrets(name, value)
    yield from find_secrets("", properties)
    for arguments in (run_arguments, *(submission.get(field, ()) for field in ("argv", "arguments", "java_options"))):
        for argument, shown in zip(arguments, redact_arguments(arguments), strict=True):
            if shown == REDACTED:
                yield argument
            yield from find_secrets("", argument)


def _printed_forms_of_value(value: str) -> set[str]:
    """Return the texts in which an exception can show a value. Only the first line of an exception is quoted."""
    lines = [line.strip() for line in value.splitlines() if len(line.strip()) >= MIN_REDACTED_LENGTH]
    return {value, repr(value)[1:-1], json.dumps(value)[1:-1], *lines} - {""}


# The message


@dataclass(frozen=True, slots=True)
class Site:
    """The cluster's name, and the base URLs of its web UI. The first URL is preferred, and the others belong to the standbys."""

    cluster_name: str
    web_uis: Sequence[str]


def build_message(schedule: Schedule, result: Result, cause: str, has_driver_page: bool, site: Site) -> dict[str, Json]:
    """Return the body of a notification. Slack displays `blocks`, Mattermost displays `text`, and other programs read `run`."""
    time = format_time_in_schedule_zone(schedule, result.scheduled_s)
    first_missed_time = None if result.first_s is None else format_time_in_schedule_zone(schedule, result.first_s)
    page = f"/driver/?{urlencode({'driverId': result.driver_id})}" if has_driver_page else f"/schedule/?name={schedule.name}"
    urls = [web_ui + page for web_ui in site.web_uis]
    runs = f"runs from {first_missed_time} to {time}" if first_missed_time else f"{'manual run' if result.manual else 'run'} for {time}"
    summary = _to_plain_text(f"{result.state}: {schedule.name} on the cluster {site.cluster_name}, {runs}\n{cause}".strip())
    links = _format_links(urls, "Open the run" if has_driver_page else "Open the schedule")
    return {
        "text": f"```\n{summary}\n```\n{links}",
        # Slack would turn the URLs and host names in `text` into links, even in a code block.
        "blocks": [
            {"type": "section", "text": {"type": "plain_text", "text": summary, "emoji": False}},
            {"type": "section", "text": {"type": "mrkdwn", "text": links, "verbatim": True}},
        ],
        "run": {
            "cluster": site.cluster_name,
            "schedule": schedule.name,
            "scheduled_time": time,
            "first_missed_time": first_missed_time,
            "state": result.state,
            "driver_id": result.driver_id,
            "manual": result.manual,
            "cause": cause,
            "urls": urls,
        },
    }


def _to_plain_text(text: str) -> str:
    return re.sub(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]", " ", text).translate(_LOOKALIKES)


def _format_links(urls: Sequence[str], label: str) -> str:
    """Return links in Slack's syntax, which Mattermost also accepts. The further links help if the leader's host is down later."""
    first, *others = urls
    fallbacks = ", ".join(f"<{url}|standby {number}>" for number, url in enumerate(others, 1))
    return f"<{first}|{label}> (after a failover: {fallbacks})" if others else f"<{first}|{label}>"
