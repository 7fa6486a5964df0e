"""Schedules in the overview, and the chart and the forms of a schedule's page."""

import html
import http.client
import logging
import re
from dataclasses import replace
from urllib.parse import urlencode, urlsplit

import pytest
from support.daemons.master_harness import settings
from support.daemons.schedule_world import time_of
from support.daemons.ui_reading import row

from sparkd.core import events
from sparkd.http.ui import master_pages
from sparkd.http.ui.schedule_forms import ERROR_HEADINGS
from sparkd.schedules import history

PAGE = "/schedule/?name=nightly"


@pytest.fixture(autouse=True)
def current_pages(stopped_world, monkeypatch):
    """Build each page anew, at the simulated time."""
    monkeypatch.setattr(master_pages, "unix_time_ms", lambda: int(1000 * stopped_world.now_s))
    monkeypatch.setattr(master_pages, "SAME_S", 0)
    monkeypatch.setattr(master_pages, "REST_FACTOR", 0)


def night(world, day, state="FINISHED"):
    world.at("02:00", day)
    world.finish(state)
    world.at("02:01", day)


def text_of_page(world):
    return html.unescape(re.sub(r"<[^>]*>", "", world.read_page(PAGE)))


def forms(world, path=PAGE):
    """Return the fields of each form that starts a run, by its button's label."""
    pattern = r'name="for" value="([^"]+)"><input type="hidden" name="request_id" value="([^"]+)">\s*<button aria-label="([^"]+)"'
    found = re.findall(pattern, html.unescape(world.read_page(path)))
    return {label: {"for": time, "request_id": request_id} for time, request_id, label in found}


def post(world, action, fields=(), headers=(), master=None):
    connection = http.client.HTTPConnection(urlsplit((master or world.leader).address().web_ui).netloc)
    connection.request("POST", f"/schedule/nightly/{action}", urlencode(fields), dict(headers))
    response = connection.getresponse()
    response.text = response.read().decode()
    connection.close()
    return response


def test_a_success_for_an_earlier_date_does_not_hide_the_failure(world):
    world.deploy()
    night(world, 1, "FAILED")
    world.client().run_schedule("nightly", "id", "2026-12-20")
    world.finish()
    markup = world.read_page("/")
    assert "FAILED 2027-01-01 02:00" in row(markup, "schedule-nightly") and "FINISHED" not in row(markup, "schedule-nightly")
    assert row(markup, "attention-schedule-nightly").startswith("FAILED nightly scheduled for 2027-01-01 02:00")
    assert "attention-job" not in markup

    world.client().run_schedule("nightly", "repair", "2027-01-01")
    world.finish()
    markup = world.read_page("/")
    assert "FINISHED 2027-01-01 02:00" in row(markup, "schedule-nightly") and "No schedule, job or host needs attention" in markup


def test_the_pages_and_the_check_name_the_same_failure(world):
    world.deploy()
    world.at("02:00")
    world.finish("FAILED")
    world.client().run_schedule("nightly", "id", "2027-01-05")
    world.finish("FAILED")
    night, _ = world.drivers()
    assert world.status()["current_failure"]["driver_id"] == night.id
    assert "The run for 2027-01-01" in re.sub(r"<[^>]*>", "", world.read_page("/schedule/?name=nightly"))
    world.client().pause_schedule("nightly")
    assert time_of("02:00") in world.status()["notes"][0]


@pytest.mark.parametrize("state", ["FAILED", "MISSED"])
def test_a_night_needs_attention_until_it_is_dismissed(world, state):
    world.deploy()
    if state == "FAILED":
        night(world, 1, "FAILED")
    for day in range(2, 40):
        night(world, day)
    assert world.status()["healthy"]
    assert row(world.read_page("/"), "attention-schedule-nightly").startswith(f"{state} nightly scheduled for 2027-01-01 02:00")
    assert f'aria-label="Dismiss for {time_of("02:00")}"' in world.read_page(PAGE)
    assert post(world, "dismiss", {"for": time_of("02:00")}).status == 303
    assert "No schedule, job or host needs attention" in world.read_page("/")


def test_missed_nights_are_listed_as_a_range_and_counted(world):
    world.deploy()
    night(world, 6)
    markup = world.read_page("/")
    period = "2027-01-01 02:00 +00:00 to 2027-01-05 02:00 +00:00"
    assert period in row(markup, "attention-schedule-nightly") and "run: 5." in row(markup, "attention-schedule-nightly")
    assert period in row(markup, "schedule-nightly")
    assert "Succeeded1 of 6" in text_of_page(world)


def test_a_night_that_is_being_repeated_offers_no_second_run_and_then_counts_as_repaired(world):
    world.deploy()
    night(world, 1, "FAILED")
    failed_run_page = f"/driver/?driverId={world.drivers()[0].id}"
    (form,) = forms(world, failed_run_page).values()
    assert post(world, "run", form).status == 303
    assert "A repetition is queued or running" in text_of_page(world) and "sparkd schedule run" not in text_of_page(world)
    assert "A repetition is queued or running" in row(world.read_page("/"), "attention-schedule-nightly")
    assert forms(world) == forms(world, failed_run_page) == {}
    world.run_until_idle("03:00")
    markup = world.read_page(PAGE)
    assert (
        "Succeeded1 of 1" in text_of_page(world)
        and '<li class="run-failed"' not in markup
        and re.search(r"FAILED, [^\"]*, repaired", markup)
    )
    assert "This time has already succeeded." in markup and forms(world, failed_run_page) == {}


def test_run_now_starts_a_run_after_the_history_has_dropped_the_previous_one(world, monkeypatch):
    monkeypatch.setattr(history, "MAX_RESULTS", 1)
    monkeypatch.setattr(history, "RECENT_RESULTS", 1)
    world.deploy()
    for number in range(2):
        (form,) = forms(world).values()
        assert post(world, "run", form).status == 303
        world.client().run_schedule("nightly", f"backfill {number}", "2026-12-01..2026-12-03", queue=True)
        world.run_until_idle("01:00")
    assert world.dates().count("2026-12-31") == 2


def test_repeat_queues_the_remaining_nights_after_a_cancellation(world):
    def repeat_range():
        (fields,) = [fields for label, fields in forms(world).items() if ".." in label]
        assert post(world, "run", fields).status == 303

    world.deploy()
    night(world, 5)
    for expected_count in (4, 4, 3):
        repeat_range()
        (backfill,) = world.status()["backfills"]
        assert backfill["queued"] == expected_count
        if len(world.leader.cluster().schedules["nightly"].requests) == 2:
            world.at("03:00", 5)
            assert "Backfill: 1 of 4 runs started" in row(world.read_page("/"), "schedule-nightly")
        assert f'name="request" value="{backfill["request"]}"' in world.read_page(PAGE)
        assert post(world, "cancel", {"request": backfill["request"]}).status == 303
        world.run_until_idle("04:00", 5)


def test_a_blocked_schedule_is_listed_and_offers_no_run(world):
    world.deploy()
    night(world, 1)
    world.restore(world.backup(), outdated=True)
    assert re.match("BLOCKED nightly .* was restored", row(world.read_page("/"), "attention-schedule-nightly"))
    assert forms(world) == {} and 'action="../schedule/nightly/resume"' in world.read_page(PAGE)


def test_schedules_precede_the_completed_jobs_and_follow_the_filters(world):
    world.deploy()
    world.deploy("0 5 * * *", name="a-report")
    night(world, 1, "FAILED")

    def listed(query):
        return re.findall(r'<tr role="row" data-key="schedule-([^"]+)"', world.read_page(f"/?{query}"))

    markup = world.read_page("/")
    assert markup.index('id="schedules"') < markup.index('id="ended"')
    assert listed("") == listed("state=ACTIVE") == ["nightly", "a-report"]
    assert listed("state=FAILED") == listed("find=failed+NIGHT") == listed("in_queue=default") == ["nightly"]
    assert listed("name=report") == ["a-report"] and listed("user=nobody") == []


def test_the_chart_has_a_bar_for_each_run_in_order_of_scheduled_time(world):
    world.deploy()
    night(world, 1, "FAILED")
    night(world, 3)
    world.client().run_schedule("nightly", "id", "2026-12-20")
    world.finish()
    world.at("02:00", day=4)
    schedule = world.leader.cluster().schedules["nightly"]
    durations = iter((30_000, None, 120_000, 60_000, None))
    results = tuple(replace(result, duration_ms=next(durations)) for result in schedule.results)
    world.post_event(events.ChangeSchedule("nightly", replace(schedule, results=results)))
    pattern = r'<li class="run-(\w+)".*?aria-label="([^"]+)".*?height="([\d.]+)%"/></svg><b aria-hidden="true">(.)'
    active, *ended = re.findall(pattern, world.read_page(PAGE), re.DOTALL)
    assert active[0] == "active" and active[1].startswith("2027-01-04 02:00 +00:00: RUNNING")
    assert ended == [
        ("finished", "2027-01-03 02:00 +00:00: FINISHED, 2 min", "100.0", "✓"),
        ("missed", "2027-01-02 02:00 +00:00: MISSED", "100.0", "!"),
        ("failed", "2027-01-01 02:00 +00:00: FAILED, 30 s", "25.0", "✕"),
        ("finished", "2026-12-20 02:00 +00:00: FINISHED, 1 min, started manually", "50.0", "✓"),
    ]


def test_a_repeated_form_starts_one_run_even_after_that_run_and_a_failover(world):
    world.deploy()
    night(world, 1, "FAILED")
    label = f"Repeat for {time_of('02:00')}"
    form, run_now = forms(world)[label], forms(world)[f"Run now for {time_of('02:00')}"]
    responses = [post(world, "run", fields) for fields in (form, form, run_now)]
    assert {(response.status, response.getheader("Location")) for response in responses} == {(303, "../?name=nightly")}
    assert forms(world) == {}
    world.finish("FAILED")
    world.fail_over()
    assert post(world, "run", form).status == 303
    assert world.at("03:00") == [time_of("02:00")] * 2

    assert post(world, "run", forms(world)[label]).status == 303
    assert world.at("03:00") == [time_of("02:00")] * 3


def test_a_range_of_missed_runs_is_queued(world):
    world.deploy()
    night(world, 3)
    assert post(world, "run", forms(world)[f"Repeat for {time_of('02:00')}..{time_of('02:00', 2)}"]).status == 303
    assert "0 of 2 started" in world.read_page(PAGE)
    for _ in range(2):
        world.at("03:00", 3)
        world.finish()
    assert world.at("03:00", 3) == [time_of("02:00", day) for day in (3, 1, 2)]


def test_each_action_has_the_audit_line_of_the_rest_api(world, caplog):
    world.deploy()
    caplog.clear()
    with caplog.at_level(logging.INFO, "sparkd.audit"):
        assert (post(world, "pause").status, world.status()["state"]) == (303, "PAUSED")
        assert (post(world, "resume").status, world.status()["state"]) == (303, "ACTIVE")
        assert post(world, "run", {"for": "2026-12-31", "request_id": "1"}).status == 303
        assert post(world, "run", {"for": "yesterday", "request_id": "2"}).status == 400
    assert re.findall(r'action=schedule_(\w+) target="nightly" result=(\w+)', caplog.text) == [
        ("pause", "accepted"),
        ("resume", "accepted"),
        ("run", "accepted"),
        ("run", "rejected"),
    ]


@pytest.mark.parametrize("fields", [{}, {"for": "2026-12-31"}, {"request_id": "1"}])
def test_an_incomplete_form_starts_nothing(world, fields):
    world.deploy()
    assert post(world, "run", fields).status == 400 and world.drivers() == []


@pytest.mark.parametrize("headers", [{"Origin": "http://other.example"}, {"Sec-Fetch-Site": "cross-site"}])
def test_another_site_changes_nothing(world, headers):
    world.deploy()
    before = world.leader.cluster().schedules["nightly"]
    for action in ERROR_HEADINGS:
        assert post(world, action, {"for": "2026-12-31", "request_id": "1"}, headers).status == 403
    assert world.leader.cluster().schedules["nightly"] == before and world.drivers() == []


def test_the_setting_that_disables_kill_disables_the_actions(stopped_world):
    world = stopped_world
    world.changes["web"] = replace(settings().web, kill_enabled=False)
    world.start()
    world.deploy()
    assert "<form" not in world.read_page(PAGE)
    assert (post(world, "pause").status, world.status()["state"]) == (403, "ACTIVE")


def test_a_standby_links_to_the_schedule_on_the_leader(world):
    world.deploy()
    response = post(world, "pause", master=world.start("m1"))
    assert response.status == 503 and "No action was taken" in response.text
    assert f'href="{world.leader.address().web_ui}{PAGE}">Open this page on the leader' in response.text
