"""The outbox, the redaction and the format of notifications."""

import re
from dataclasses import replace

import pytest

from sparkd.core.entities import Driver
from sparkd.core.schedule_records import Result, Schedule
from sparkd.core.states import DriverState
from sparkd.core.values import DriverDescription
from sparkd.schedules import notifications, outbox
from sparkd.schedules.notifications import MAX_CAUSE, Site
from sparkd.util.stderr_excerpt import last_exception

NIGHTLY = Schedule("nightly", "0 2 * * *", "Europe/Berlin", {}, notify="team")
SITE = Site("prod", ["https://m1:8080", "https://m2:8080"])
TONIGHT_S = 1798765200
FAILED = Result(TONIGHT_S, "FAILED", "driver-1")


def build(*entries, cause="", has_driver_page=True, site=SITE, url="https://chat.invalid/hooks/x"):
    schedule = NIGHTLY
    for entry in entries:
        schedule = outbox.add_failure(schedule, entry)
    return notifications.build_message(schedule, cause, has_driver_page, site, url)


def test_one_message_covers_all_failures_and_counts_those_that_the_outbox_has_dropped():
    failures = [Result(TONIGHT_S + 86400 * day, "FAILED", f"driver-{day}") for day in range(92)]
    message = build(*failures, Result(TONIGHT_S + 86400 * 92, "MISSED"), cause="KeyError")
    assert (message["run"]["driver_id"], message["run"]["cause"]) == ("driver-91", "KeyError")
    assert (len(message["runs"]), message["unlisted"]) == (outbox.MAX_OUTBOX, 93 - outbox.MAX_OUTBOX)
    assert message["text"].count("\nAlso ") == 5 and "Earlier failures: 87." in message["text"]


def test_a_delivery_keeps_the_failures_that_were_added_meanwhile():
    delivered = replace(NIGHTLY, outbox=(FAILED,), unlisted_failures=3)
    later = replace(FAILED, driver_id="driver-2")
    remaining = outbox.remove_delivered(replace(delivered, outbox=(FAILED, later), unlisted_failures=5), delivered)
    assert (remaining.outbox, remaining.unlisted_failures) == ((later,), 2)


@pytest.mark.parametrize("character", ["x", "\N{FIRE}"])
def test_the_longest_text_fits_into_a_discord_message(character):
    site = Site("c" * 64, [f"https://spark-master-{number}.analytics.example.org:8080" for number in range(5)])
    message = build(*[FAILED] * 40, cause=character * MAX_CAUSE, site=site)
    assert 1990 <= len(message["text"].encode("utf-16-le")) // 2 <= 2000
    assert message["text"].endswith("|standby 4>)") and message["run"]["cause"] == character * MAX_CAUSE


def test_only_a_teams_workflow_gets_an_adaptive_card():
    url = "https://teams.invalid/powerautomate/automations/direct/workflows/1/triggers/manual/paths/invoke?api-version=1&sig=x"
    message = build(FAILED, cause="[a](https://evil.invalid)", url=url)
    (attachment,) = message["attachments"]
    card = attachment["content"]
    assert (message["type"], attachment["contentType"]) == ("message", "application/vnd.microsoft.card.adaptive")
    assert card["type"] == "AdaptiveCard" and card["actions"][0]["url"] == message["run"]["urls"][0]
    assert card["body"][-1] == {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": "[a](https://evil.invalid)"}]}
    assert build(FAILED).keys() == message.keys() - {"type", "attachments"}


@pytest.mark.parametrize(
    ("header", "delay_s"),
    [
        ("30", 30),
        (" 2.5 ", 2.5),
        ("1", 1),
        ("9" * 400, 3600),
        ("Thu, 01 Jan 1970 00:02:00 GMT", 20),
        ("Thu Jan  1 00:02:00 1970", 20),
        ("Thu, 01 Jan 1970 00:00:00 GMT", 0),
        ("Thu, 01 Jan 99999999999999999999 00:00:00 GMT", 0),
        ("-5", 0),
        ("nan", 0),
        ("", 0),
    ],
    ids=lambda value: str(value)[:30],
)
def test_retry_after_extends_the_delay_up_to_an_hour(header, delay_s):
    assert notifications.parse_retry_after_s(header, now_s=100) == delay_s


def test_the_delay_doubles_up_to_five_minutes():
    assert [notifications.retry_delay_s(failures) for failures in (1, 2, 8, 9, 10**6)] == [2, 4, 256, 300, 300]


@pytest.mark.parametrize(
    ("submission", "cause", "expected"),
    [
        ({"environment": {"DB": "orders-db"}}, "no host orders-db", "no host (redacted)"),
        ({"environment": {"DEBUG": "1", "REGION": "eu", "TLS": "true"}}, "exit code 1 in a queue, true", "exit code 1 in a queue, true"),
        ({"environment": {"PIN_PASSWORD": "42"}}, "wrong: 42", "wrong: (redacted)"),
        ({"environment": {"A": "abcd", "B": "abcdefgh"}}, "abcdefgh", "(redacted)"),
        ({"environment": {"A": "first line\nsecond line"}}, "ValueError: first line", "ValueError: (redacted)"),
        ({"environment": {"A": "a\\b'c"}}, r"""KeyError: "a\\b'c" """, 'KeyError: "(redacted)" '),
        ({"environment": {"DB": "postgresql://ada:s3cr3t@db/x"}}, "wrong: s3cr3t", "wrong: (redacted)"),
        ({"properties": {"spark.executorEnv.A": "abcd", "spark.db.password": "efgh"}}, "abcd efgh", "(redacted) (redacted)"),
        ({"argv": ["load", "--password", "abcd", "--token=efgh"]}, "load abcd efgh", "load (redacted) (redacted)"),
        ({}, "cannot open https://ada:abcd@host/a?sig=efgh", "cannot open https://(redacted)@host/a?(redacted)"),
        ({"environment": {"A": "q" * 20}}, "." * (MAX_CAUSE - 10) + "q" * 20, "." * (MAX_CAUSE - 10) + "(redacted)"),
        ({}, "." * 10**5, "." * MAX_CAUSE + "…"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_a_cause_hides_the_submissions_values(submission, cause, expected):
    assert notifications.redact_failure_cause(cause, submission) == expected


def test_the_last_lines_are_quoted_only_after_a_traceback_and_without_a_part_of_a_secret():
    submission = {"environment": {"DB": "q" * 20}}
    lines = f"ValueError: 2 errors\n{'.' * 990}{'q' * 20}\n"
    quoted = notifications.quote_lines_after_traceback(f'Traceback (most recent call last):\n  File "a.py"\n{lines}', submission, ())
    assert notifications.redact_failure_cause(quoted, submission) == (
        f"Last exception in stderr:\nValueError: 2 errors\nLast lines of stderr:\n{'.' * 990}(redacted)"
    )
    assert notifications.quote_lines_after_traceback(lines, submission, ()) == ""
    quoted = notifications.quote_lines_after_traceback("closed\n", submission, (), f"E: {'.' * 987}{'q' * 20}")
    assert notifications.redact_failure_cause(quoted, submission).endswith(".(redacted)\nLast lines of stderr:\nclosed")


def test_stderr_is_quoted_only_if_the_runs_variables_are_known():
    driver = Driver("driver-1", 1, DriverDescription("command"), 5000, DriverState.FAILED)
    assert notifications.may_quote_stderr(replace(NIGHTLY, deployed_ms=4000), driver)
    assert not notifications.may_quote_stderr(replace(NIGHTLY, deployed_ms=6000), driver)


def test_the_last_exception_is_complete_and_has_its_root_cause():
    error = f"py4j.protocol.Py4JJavaError: {'x' * 5000}"
    log = f'Traceback (most recent call last):\n  File "a.py"\n{error}\n: A\n\tat a\nCaused by: B\n\tat b\n27/01/01 INFO stopped\n'
    assert last_exception(log.encode()) == f"{error}\nCaused by: B"
    assert last_exception(b"no exception\n") == ""


def test_users_text_stays_inside_a_code_block_and_a_plain_text_section():
    cause = "```\n@channel <!here> <@U123> <https://evil.invalid|click> [a](https://evil.invalid) *b* \x1b[31m\r```"
    message = build(FAILED, cause=cause)
    before, quoted, links = message["text"].split("```")
    assert before == "" and "@channel" in quoted and not re.search("[<>`\x1b\r]", quoted)
    page = "/driver/?driverId=driver-1"
    assert links == f"\n<https://m1:8080{page}|Open the run> (after a failover: <https://m2:8080{page}|standby 1>)"
    assert [(block["text"]["type"], block["text"]["text"]) for block in message["blocks"]] == [
        ("plain_text", quoted.strip()),
        ("mrkdwn", links.strip()),
    ]
    assert message["run"]["cause"] == cause and message["run"]["scheduled_time"] == "2027-01-01T02:00:00+01:00"


def test_missed_runs_link_to_the_schedule():
    missed = Result(TONIGHT_S, "MISSED", first_s=TONIGHT_S - 86400)
    assert build(missed, has_driver_page=False, site=Site("prod", ["https://spark"]))["text"] == (
        "```\nMISSED: nightly on the cluster prod, runs from 2026-12-31T02:00:00+01:00 to 2027-01-01T02:00:00+01:00\n```\n"
        "<https://spark/schedule/?name=nightly|Open the schedule>"
    )
