"""Computes the message about the failures in a schedule's outbox. master/notifications.py sends the messages."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC
from email.utils import parsedate_to_datetime
from urllib.parse import urlencode, urlsplit

from ..core import driver_causes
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
from ..util.stderr_excerpt import describe_possible_causes, last_exception
from . import cron
from .ledger import MISSED

#: Characters of a cause.
MAX_CAUSE = 2000
#: Discord rejects a longer text. It counts a character outside the Basic Multilingual Plane twice.
MAX_TEXT = 2000
#: The text lists this many of the other failures. The field `runs` lists them all.
LISTED_FAILURES = 5
MISSED_CAUSE = "No run was started in time, for example because the previous run was still active or the cluster had no leader."
#: The state in a test message.
TEST = "TEST"
TEST_CAUSE = "This is a test message. No run has failed."
#: The path of a Teams workflow's URL ends with this text, whatever its host is.
TEAMS_PATH_SUFFIX = "/paths/invoke"
#: Seconds before the first retry and the longest delay between two retries.
FIRST_RETRY_S, MAX_RETRY_S = 2.0, 300.0
#: The limit for a delay that a server requests, so that a wrong value does not stop the notifications.
MAX_RETRY_AFTER_S = 3600.0
#: A shorter value of an ordinary variable is not redacted, because it would also match parts of ordinary words.
MIN_REDACTED_LENGTH = 4
#: This error omits the value, which may be a secret URL.
INVALID_NAME = "--notify takes the name of a URL in spark_notification_urls, such as data-team, and not the URL itself"
#: Stands for a hidden value until the text is shortened, so that no other value matches a part of REDACTED.
_HIDDEN = "\0"
#: Slack and Mattermost parse <...> even in a code block, and a backtick could end the block. Mattermost would display &lt; unchanged.
_LOOKALIKES = str.maketrans("<>`", "\N{SINGLE LEFT-POINTING ANGLE QUOTATION MARK}\N{SINGLE RIGHT-POINTING ANGLE QUOTATION MARK}'")


def destination_name_error(name: str, known: Collection[str]) -> str:
    """Return why a schedule cannot notify a name, or ""."""
    if validate_schedule_name(name):
        return INVALID_NAME
    if name in known:
        return ""
    fix = "add it to spark_notification_urls and run site.yml"
    if not known:
        return f"The leader has no notification URLs. To use the name {name}, {fix}."
    return f"The leader has no notification URL with the name {name}. Use one of {', '.join(sorted(known))}, or {fix}."


# Retries


def retry_delay_s(failures: int) -> float:
    """Return the delay after a number of consecutive failed requests of one schedule."""
    return min(FIRST_RETRY_S * 2.0 ** min(failures - 1, 16), MAX_RETRY_S)


def parse_retry_after_s(header: str, now_s: float) -> float:
    """Return the delay that the header Retry-After requests in seconds or as a date. An invalid value requests no delay."""
    if re.fullmatch(r"[0-9]+(\.[0-9]+)?", header.strip()):
        return min(float(header), MAX_RETRY_AFTER_S)
    try:
        retry_at = parsedate_to_datetime(header)
    except (ValueError, OverflowError):
        return 0.0
    if retry_at.tzinfo is None:
        retry_at = retry_at.replace(tzinfo=UTC)
    return min(max(0.0, retry_at.timestamp() - now_s), MAX_RETRY_AFTER_S)


# The cause


def may_quote_stderr(schedule: Schedule, driver: Driver) -> bool:
    """Return whether a cause may quote a run's stderr. After a deployment, the values that the run received are no longer known."""
    return driver.state is DriverState.FAILED and driver.submitted_ms >= schedule.deployed_ms


def describe_failure_cause(result: Result, cluster: Cluster, stderr_cause: str, exception: str, obstacle: str) -> str:
    """Return the unredacted cause of a result. Two arguments come from the driver's stderr. `obstacle` keeps the next run from starting."""
    if result.state == MISSED:
        return f"No run was started in time, because {obstacle}." if obstacle else MISSED_CAUSE
    driver = cluster.find_driver(result.driver_id)
    if driver is None:
        return "The cause is unknown, because the driver is no longer in the cluster's history."
    applications = cluster.applications_of_driver(driver.id)
    causes = driver_causes.list_causes(driver, applications, stderr_cause, cluster.job_heap_sizes_mb(driver, applications))
    return "\n".join(filter(None, [*causes, exception]))


def redact_failure_cause(cause: str, submission: Mapping[str, Json], run_arguments: Sequence[str] = ()) -> str:
    """Hide a submission's variables and secrets in a cause, and shorten the cause. `run_arguments` includes those of a backfill."""
    # The values are replaced before the text is shortened, because a truncated value would no longer match.
    (cause,) = truncate_arguments([_replace_values(cause, submission, run_arguments)], MAX_CAUSE)
    return redact(cause.replace(_HIDDEN, REDACTED))[: MAX_CAUSE + 1]


def quote_lines_after_traceback(stderr_tail: str, submission: Mapping[str, Json], run_arguments: Sequence[str], exception: str = "") -> str:
    """Return the last exception and the last lines of stderr, or "" if there is no exception. `exception` may precede the tail.

    Other output stays out of a chat channel, because a shell's trace can have secrets that the leader does not know.
    """
    exception = exception or last_exception(stderr_tail.encode(errors="replace"))
    if not exception:
        return ""
    return describe_possible_causes(
        _replace_values(stderr_tail, submission, run_arguments), _replace_values(exception, submission, run_arguments)
    )


def _replace_values(text: str, submission: Mapping[str, Json], run_arguments: Sequence[str]) -> str:
    forms = {form for value in _values_to_redact(submission, run_arguments) for form in _printed_forms_of_value(value)}
    for form in sorted(forms, key=len, reverse=True):
        text = text.replace(form, _HIDDEN)
    return text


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
    """Return the texts in which an exception can show a value. A message quotes only some of its lines."""
    lines = [line.strip() for line in value.splitlines() if len(line.strip()) >= MIN_REDACTED_LENGTH]
    return {value, repr(value)[1:-1], json.dumps(value)[1:-1], *lines} - {""}


# The message


@dataclass(frozen=True, slots=True)
class Site:
    """The cluster's name, and the base URLs of its web UI. The first URL is preferred, and the others belong to the standbys."""

    cluster_name: str
    web_uis: Sequence[str]


def select_main_failure(schedule: Schedule) -> Result:
    """Return the entry of the outbox whose cause a message shows: the newest run, or else the newest missed range."""
    runs = [result for result in schedule.outbox if result.driver_id]
    return (runs or schedule.outbox)[-1]


def build_message(schedule: Schedule, cause: str, has_driver_page: bool, site: Site, url: str) -> dict[str, Json]:
    """Return the body of the message about a schedule's outbox. `cause` belongs to the main failure, and `url` is the receiver's URL.

    Slack displays `blocks`, Mattermost and Discord display `text`, Teams displays `attachments`, and programs read `run` and `runs`.
    """
    main = select_main_failure(schedule)
    page = f"/driver/?{urlencode({'driverId': main.driver_id})}" if has_driver_page else f"/schedule/?name={schedule.name}"
    urls = [web_ui + page for web_ui in site.web_uis]
    label = "Open the run" if has_driver_page else "Open the schedule"
    links = _format_links(urls, label)
    headline = f"{main.state}: {schedule.name} on the cluster {site.cluster_name}, {_describe_times(schedule, main)}"
    summary = _to_plain_text("\n".join([headline, *_describe_other_failures(schedule, main), cause]).strip())
    summary = _shorten(summary, MAX_TEXT - _utf16_length(_format_text("", links)))
    message: dict[str, Json] = {
        "text": _format_text(summary, links),
        # Slack would turn the URLs and host names in `text` into links, even in a code block.
        "blocks": [
            {"type": "section", "text": {"type": "plain_text", "text": summary, "emoji": False}},
            {"type": "section", "text": {"type": "mrkdwn", "text": links, "verbatim": True}},
        ],
        "run": {"cluster": site.cluster_name, "schedule": schedule.name, **_result_to_json(schedule, main), "cause": cause, "urls": urls},
        "runs": [_result_to_json(schedule, result) for result in schedule.outbox],
        "unlisted": schedule.unlisted_failures or 0,
    }
    # Slack and Mattermost give the same two fields other meanings.
    if urlsplit(url).path.endswith(TEAMS_PATH_SUFFIX):
        message |= {"type": "message", "attachments": [_build_adaptive_card(summary, label, urls[0])]}
    return message


def _result_to_json(schedule: Schedule, result: Result) -> dict[str, Json]:
    return {
        "scheduled_time": cron.format_time(schedule.time_zone, result.scheduled_s),
        "first_missed_time": None if result.first_s is None else cron.format_time(schedule.time_zone, result.first_s),
        "state": result.state,
        "driver_id": result.driver_id,
        "manual": result.manual,
    }


def _describe_times(schedule: Schedule, result: Result) -> str:
    time = cron.format_time(schedule.time_zone, result.scheduled_s)
    if result.first_s is not None:
        return f"runs from {cron.format_time(schedule.time_zone, result.first_s)} to {time}"
    return f"{'manual run' if result.manual else 'run'} for {time}"


def _describe_other_failures(schedule: Schedule, main: Result) -> list[str]:
    others = [result for result in schedule.outbox if result != main]
    lines = [f"Also {result.state}: {_describe_times(schedule, result)}" for result in others[-LISTED_FAILURES:]]
    remaining = len(others) - len(lines) + (schedule.unlisted_failures or 0)
    if remaining:
        lines.append(f"Earlier failures: {remaining}. See `sparkd schedule show {schedule.name}`.")
    return lines


def _build_adaptive_card(summary: str, label: str, url: str) -> Json:
    """Return an attachment for Teams. Unlike a TextBlock, a TextRun does not interpret Markdown."""
    lines = [{"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": line}]} for line in summary.splitlines() if line]
    return {
        "contentType": "application/vnd.microsoft.card.adaptive",
        "contentUrl": None,
        "content": {
            "type": "AdaptiveCard",
            "version": "1.2",
            "body": lines,
            "actions": [{"type": "Action.OpenUrl", "title": label, "url": url}],
        },
    }


def _format_text(summary: str, links: str) -> str:
    return f"```\n{summary}\n```\n{links}"


def _utf16_length(text: str) -> int:
    return len(text.encode("utf-16-le", "replace")) // 2


def _shorten(text: str, utf16_length: int) -> str:
    if _utf16_length(text) <= utf16_length:
        return text
    return text.encode("utf-16-le", "replace")[: 2 * (utf16_length - 1)].decode("utf-16-le", "ignore") + "…"


def _to_plain_text(text: str) -> str:
    return re.sub(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]", " ", text).translate(_LOOKALIKES)


def _format_links(urls: Sequence[str], label: str) -> str:
    """Return links in Slack's syntax, which Mattermost also accepts. The further links help if the leader's host is down later."""
    first, *others = urls
    fallbacks = ", ".join(f"<{url}|standby {number}>" for number, url in enumerate(others, 1))
    return f"<{first}|{label}> (after a failover: {fallbacks})" if others else f"<{first}|{label}>"
