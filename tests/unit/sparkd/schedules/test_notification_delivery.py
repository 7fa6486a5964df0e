"""A real master delivers the notifications of its schedules to a webhook server."""

import asyncio
import json
import logging
import os
from dataclasses import replace

import pytest
from support.certificates import Authority
from support.daemons.schedule_world import JOB, NIGHTLY, time_of
from support.polling import NEVER_S, until
from support.webhooks import SECRET, Webhook, write_urls

from sparkd.client import Refused
from sparkd.core.scheduling.queues import QUEUE_PROPERTY
from sparkd.core.values import Policy, Queue
from sparkd.master import notifications
from sparkd.util import tls

OPTIONS = ["--name", "nightly", "--timeout", "3h"]


@pytest.fixture
def hook():
    with Webhook() as hook:
        yield hook


@pytest.fixture
def world(stopped_world, hook, monkeypatch, caplog):
    """A cluster with the URL `team`. Only `send` starts requests, and no log line or record may have a URL."""
    world = stopped_world
    caplog.set_level(logging.DEBUG)
    monkeypatch.setattr(notifications, "CHECK_S", NEVER_S)
    monkeypatch.setattr(notifications, "seconds_since_boot", lambda: world.now_s)
    world.changes["notification_urls_file"] = world.directory / "urls"
    write_urls(world.directory / "urls", team=hook.url)
    world.start()
    yield world
    assert not [record for record in caplog.get_records("call") if SECRET in logging.Formatter().format(record)]
    assert SECRET not in world.stored_text()


def deploy(world, name="nightly", notify="team"):
    return world.client().put_schedule(name, NIGHTLY, JOB, notify=notify)


def fail(world, day=1):
    world.at("02:00", day)
    world.finish("FAILED")
    world.at("02:01", day)


def send(world, wait=True):
    """Start the requests that are due, and return their number."""

    async def check():
        tasks = world.leader.notifications.start_due_deliveries()
        await asyncio.gather(*(tasks if wait else ()))
        await world.leader.barrier()
        return len(tasks)

    return world.run(check())


def reported(hook):
    return [(run["scheduled_time"], run["state"]) for message in hook.accepted for run in message["runs"]]


def problem(world):
    """Return the message of the schedule's only problem with notifications, or ""."""
    status = world.status()
    assert SECRET not in json.dumps(status)
    (message,) = [one["message"] for one in status["problems"] if one["code"].startswith("schedule_notify")] or [""]
    return message


def test_failed_missed_and_killed_runs_are_reported_once(world, hook):
    deploy(world)
    fail(world)
    world.at("02:00", day=3)
    world.finish()
    manual = world.client().run_schedule("nightly", "again", "2027-01-01")["id"]
    world.client().kill(manual)
    world.finish("KILLED")
    world.at("03:00", day=3)
    assert [send(world) for _ in range(2)] == [1, 0]
    assert reported(hook) == [(time_of("02:00"), "FAILED"), (time_of("02:00", 2), "MISSED"), (time_of("02:00"), "KILLED")]
    killed = hook.accepted[-1]["run"]
    assert killed["manual"] and killed["cause"].startswith("killed by ")
    assert killed["urls"] == [f"{world.leader.address().web_ui}/driver/?driverId={manual}"]
    assert hook.headers["Content-Type"] == "application/json"
    world.fail_over()
    world.at("04:00", day=3)
    assert send(world) == 0


def test_the_cause_has_the_exit_code_of_a_driver_without_a_message(world, hook):
    deploy(world)
    fail(world)
    assert send(world) == 1
    assert hook.accepted[0]["run"]["cause"] == "exit code 1"


def test_a_backfill_reports_its_failure_but_not_the_missed_range_again(world, hook, monkeypatch):
    monkeypatch.setattr("sparkd.schedules.notifications.describe_failure_cause", lambda *_: "wrong: s3cr3t")
    deploy(world)
    world.at("02:00", day=4)
    world.finish()
    assert world.sparkd("schedule", "run", "nightly", "--for", "2027-01-02..2027-01-02", "--", "--password", "s3cr3t") == 0
    world.at("03:00", day=4)
    world.finish("FAILED")
    world.at("04:00", day=4)
    assert [send(world) for _ in range(2)] == [1, 0]
    assert reported(hook) == [(time_of("02:00", 3), "MISSED"), (time_of("02:00", 2), "FAILED")]
    assert hook.accepted[0]["run"]["cause"] == "wrong: (redacted)"


def test_a_failure_is_retried_with_backoff_through_a_deployment_and_a_failover(world, hook):
    deploy(world)
    fail(world)
    hook.status = 500
    attempts = []
    for _ in range(8):
        attempts.append(send(world))
        world.now_s += 1
    assert attempts == [1, 0, 1, 0, 0, 0, 1, 0]
    assert problem(world) == "the leader cannot deliver the notification of the schedule nightly to team (HTTP 500)"
    assert world.problems()["schedule_notify_failed"] is False
    deploy(world)
    world.fail_over()
    hook.status = 200
    send(world)
    assert reported(hook) == [(time_of("02:00"), "FAILED")] and problem(world) == ""


def test_a_retry_waits_as_long_as_the_server_requests(world, hook):
    deploy(world)
    fail(world)
    hook.status = 429
    hook.retry_after = "5"
    attempts = []
    for _ in range(7):
        attempts.append(send(world))
        world.now_s += 1
    assert attempts == [1, 0, 0, 0, 0, 1, 0]


def test_the_problem_has_the_status_with_which_a_proxy_rejects_the_tunnel(world, hook, monkeypatch):
    monkeypatch.setenv("https_proxy", hook.url.removesuffix(f"/{SECRET}"))
    monkeypatch.setenv("no_proxy", "")
    write_urls(world.leader.settings.notification_urls_file, team=hook.url.replace("http:", "https:"))
    hook.status = 407
    deploy(world)
    fail(world)
    send(world)
    assert problem(world).endswith("(HTTP 407 from the proxy)")


def test_a_new_time_zone_does_not_report_a_failure_again(world, hook):
    deploy(world)
    fail(world)
    assert send(world) == 1
    world.client().put_schedule("nightly", NIGHTLY, JOB, "Asia/Tokyo", notify="team")
    assert send(world) == 0


def test_a_rejected_message_does_not_delay_another_schedule(world, hook):
    deploy(world)
    fail(world)
    hook.status = 400
    for _ in range(9):
        world.now_s += 300
        send(world)
    hook.status = 200
    deploy(world, "payroll")
    world.client().run_schedule("payroll", "id")
    world.finish("FAILED")
    world.check_schedules()
    send(world)
    assert [message["run"]["schedule"] for message in hook.accepted] == ["payroll"]
    assert "HTTP 400" in problem(world) and "schedule_notify_failed" not in world.problems("payroll")


def test_a_schedule_that_keeps_failing_does_not_delay_another_schedule(world, hook):
    for name in ("load", "payroll"):
        deploy(world, name)
    world.client().run_schedule("load", "id", "2026-11-01..2026-11-30", queue=True)
    world.client().run_schedule("payroll", "id")
    for _ in range(3):
        world.check_schedules()
        world.finish("FAILED")
        world.check_schedules()
        send(world)
    assert [(message["run"]["schedule"], len(message["runs"])) for message in hook.accepted] == [("load", 1), ("payroll", 1), ("load", 2)]


@pytest.mark.parametrize("obstacle", ["removed queue", "exclusive name"])
def test_each_night_that_cannot_start_is_posted_when_the_next_is_due(world, hook, obstacle):
    world.policy = Policy(queues=(Queue("default"), Queue("etl")))
    world.fail_over()
    world.client().put_schedule("nightly", NIGHTLY, JOB | {"properties": {QUEUE_PROPERTY: "etl"}}, notify="team")
    if obstacle == "removed queue":
        world.policy = Policy(queues=(Queue("default"),))
        world.fail_over()
        cause = "etl"
    else:
        cause = world.client().submit({"kind": "command", "argv": ["hangs"], "exclusive": "nightly"}, "request")
    for day in range(1, 6):
        assert world.at("02:00", day) == []
        send(world)
    assert reported(hook) == [(time_of("02:00", day), "MISSED") for day in range(1, 5)]
    assert cause in hook.accepted[-1]["run"]["cause"]


def test_a_frequent_schedule_reports_its_first_miss_at_once_and_then_once_an_hour(world, hook):
    world.client().put_schedule("nightly", "*/10 * * * *", JOB, notify="team")
    world.client().submit({"kind": "command", "argv": ["hangs"], "exclusive": "nightly"}, "request")
    for minutes in range(70, 161, 10):
        world.at(f"{minutes // 60:02}:{minutes % 60:02}")
        send(world)
    world.finish()
    world.check_schedules()
    send(world)
    ranges = [(message["run"]["first_missed_time"], message["run"]["scheduled_time"]) for message in hook.accepted]
    assert ranges == [(None, time_of("01:10")), (time_of("01:20"), time_of("02:10")), (time_of("02:20"), time_of("02:30"))]


def test_a_failure_is_posted_only_after_it_is_stored(world, hook, monkeypatch):
    async def lose_leadership():
        return False

    deploy(world)
    fail(world)
    with monkeypatch.context() as patch:
        patch.setattr(world.leader, "wait_until_stored", lose_leadership)
        assert send(world) == 1 and hook.requests == []
    assert send(world) == 1 and len(hook.requests) == 1


def test_the_test_message_reports_whether_the_server_accepts_it(world, hook, capsys):
    command = ("schedule", "test-notification", "nightly")
    deploy(world, notify="")
    assert world.sparkd(*command) == 1 and "--notify NAME" in capsys.readouterr().err
    deploy(world)
    hook.status = 404
    assert world.sparkd(*command) == 1
    error = capsys.readouterr().err
    assert "HTTP 404" in error and SECRET not in error
    hook.status = 200
    world.now_s += notifications.TEST_INTERVAL_S
    assert [world.sparkd(*command) for _ in range(2)] == [0, 0]
    (message,) = hook.accepted
    assert message["run"]["state"] == "TEST" and "No run has failed" in message["text"]
    assert world.status()["healthy"] and send(world) == 0


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
def test_a_redirect_is_not_followed(world, hook, status):
    deploy(world)
    fail(world)
    hook.status = status
    send(world)
    assert len(hook.requests) == 1 and f"(HTTP {status})" in problem(world)


def test_a_hanging_server_delays_no_run_and_no_other_destination(world, hook, monkeypatch):
    monkeypatch.setattr(notifications, "TIMEOUT_S", NEVER_S)
    with Webhook(hangs=True) as hanging:
        write_urls(world.directory / "urls", hanging=hanging.url, team=hook.url)
        deploy(world, "first", "hanging")
        deploy(world)
        fail(world)
        assert send(world, wait=False) == 2
        until(lambda: hanging.requests and not world.leader.cluster().schedules["nightly"].outbox)
        fail(world, day=2)
        assert send(world) == 1
        assert len(world.drivers()) == 4 and len(hook.accepted) == 2 and len(hanging.requests) == 1


def test_a_timeout_is_a_problem_until_the_url_is_corrected(world, hook, monkeypatch):
    with Webhook(hangs=True) as hanging, monkeypatch.context() as patch:
        patch.setattr(notifications, "TIMEOUT_S", 0.2)
        write_urls(world.directory / "urls", team=hanging.url)
        deploy(world)
        fail(world)
        send(world)
    assert "no response within 0.2 s" in problem(world)
    write_urls(world.directory / "urls", team=hook.url.replace("://", "://ada:pw@"))
    send(world)
    assert len(hook.accepted) == 1 and hook.headers["Authorization"] == "Basic YWRhOnB3"


@pytest.mark.parametrize("damage", ["renamed", "deleted", "readable", "malformed"])
def test_a_name_without_a_url_is_a_problem_and_keeps_its_notifications(world, hook, damage):
    deploy(world)
    path = world.directory / "urls"
    {
        "renamed": lambda: write_urls(path, other=hook.url),
        "deleted": path.unlink,
        "readable": lambda: path.chmod(0o644),
        "malformed": lambda: path.write_text(hook.url),
    }[damage]()
    assert world.problems() == {"schedule_notify_unknown": False}
    fail(world)
    assert send(world) == 0 and "no notification URL with that name" in problem(world)
    write_urls(path, team=hook.url)
    send(world)
    assert len(hook.accepted) == 1 and problem(world) == ""


def test_a_deployment_without_notify_discards_the_outbox(world):
    deploy(world)
    fail(world)
    assert deploy(world, notify="")["changes"] == [{"name": "--notify", "before": "team", "after": None}]
    fail(world, day=2)
    deploy(world)
    assert send(world) == 0


def test_tls_is_verified_with_the_systems_certificates_although_the_unit_hides_them(world, monkeypatch):
    ca, other = Authority(world.directory), Authority(world.directory, "other")
    monkeypatch.setenv("SSL_CERT_FILE", os.devnull)
    deploy(world)
    fail(world)
    with Webhook(context=tls.server_context(ca.issue("hook"))) as hook:
        write_urls(world.directory / "urls", team=hook.url)
        monkeypatch.setattr(tls, "SYSTEM_CA_FILES", (str(other.file),))
        send(world)
        assert "CERTIFICATE_VERIFY_FAILED" in problem(world) and not hook.requests
        monkeypatch.setattr(tls, "SYSTEM_CA_FILES", (f"{world.directory}/missing", str(ca.file)))
        world.now_s += 2
        send(world)
        assert len(hook.accepted) == 1


def test_the_link_uses_the_public_url_of_the_web_ui(world, hook):
    world.changes["web"] = replace(world.leader.settings.web, proxy="https://spark.example.org/prod")
    world.fail_over()
    deploy(world)
    world.at("02:00", day=2)
    send(world)
    assert hook.accepted[0]["run"]["urls"] == ["https://spark.example.org/prod/schedule/?name=nightly"]


def test_the_command_stores_and_shows_the_name(world, capsys):
    assert world.sparkd("submit", "--schedule", NIGHTLY, *OPTIONS, "--notify", "team", "--", "true") == 0
    assert world.sparkd("schedule", "show", "nightly") == 0
    assert ["notify", "team"] in map(str.split, capsys.readouterr().out.splitlines())


@pytest.mark.parametrize(
    ("options", "code", "advice"),
    [
        (["--notify", "team"], 2, "--notify requires --schedule"),
        (["--schedule", NIGHTLY, "--notify", ""], 2, "takes the name"),
        (["--schedule", NIGHTLY, "--notify", f"https://chat.invalid/{SECRET}"], 2, "not the URL itself"),
        (["--schedule", NIGHTLY, "--notify", "taem"], 1, "Use one of team,"),
    ],
)
def test_the_command_rejects_an_unusable_name(world, capsys, options, code, advice):
    assert world.sparkd("submit", *OPTIONS, *options, "--", "true") == code
    error = capsys.readouterr().err
    assert advice in error and SECRET not in error and not world.exists() and not world.drivers()


def test_the_leader_does_not_repeat_a_url_that_is_sent_as_a_name(world, hook):
    with pytest.raises(Refused, match="not the URL itself") as rejection:
        deploy(world, notify=hook.url)
    assert SECRET not in str(rejection.value)
