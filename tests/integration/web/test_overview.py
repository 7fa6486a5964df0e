"""Tests the overview and a schedule's page in Chromium, against real masters."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import bcrypt
import pytest
from contrast import low_contrast_text
from playwright.sync_api import BrowserContext, Locator, Page, expect
from support.certificates import Authority
from support.daemons import fake_launcher
from support.daemons.schedule_world import World, time_of

from sparkd import cli
from sparkd.config.users import format_user_line
from sparkd.config.values import parse_token_key
from sparkd.core.ownership import Role, User
from sparkd.core.user_tokens import KID_PREFIX, derive_user_signing_key
from sparkd.core.values import Writes
from sparkd.http.ui import master_pages
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth, TlsFiles
from sparkd.up import LocalCluster
from sparkd.util.jws import sign

#: A script that lists the visible elements whose content is cut, or that need horizontal scrolling.
CLIPPED = """() => [document.documentElement, ...document.querySelectorAll(".table, .table small, .attention *")]
  .filter((element) => element.clientWidth > 1 && element.scrollWidth > element.clientWidth + 1).map((element) => element.innerText)"""
#: A script that returns the left edge of each visible Kill button. A live update could replace a button between the steps of a locator.
KILL_BUTTON_POSITIONS = """() => [...document.querySelectorAll("button[aria-label^=Kill]")]
  .filter((button) => button.checkVisibility({visibilityProperty: true})).map((button) => button.getBoundingClientRect().x)"""


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[World]:
    """A cluster with the schedule nightly, whose run of day 1 has failed."""
    with contextlib.closing(World(tmp_path, monkeypatch)) as world:
        monkeypatch.setattr(master_pages, "unix_time_ms", lambda: int(1000 * world.now_s))
        world.start()
        world.deploy()
        world.at("02:00")
        world.finish("FAILED")
        yield world


def confirm(page: Page, button: Locator) -> None:
    button.click()
    with page.expect_navigation():
        page.locator("#kill-yes").click()


@pytest.mark.parametrize(("width", "scheme"), [(390, "light"), (390, "dark"), (820, "light"), (1280, "dark")])
def test_the_first_screen_has_the_failed_run_and_no_row_is_cut(page: Page, world: World, width: int, scheme: str) -> None:
    for number in range(20):
        world.client().submit({"kind": "command", "argv": ["true"]}, f"completed {number}")
        world.finish()
    name = "a_very_long_exclusive_name_" * 2
    world.deploy("0 3 * * *", name="waiting", exclusive=name)
    world.client().submit({"kind": "command", "argv": ["true"], "exclusive": name, "name": "long_name_" * 30}, "holder")
    world.client().submit({"kind": "command", "argv": ["true"], "cores": 64}, "too large")
    world.at("03:00")
    page.set_viewport_size({"width": width, "height": 740})
    page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
    page.goto(world.leader.address().web_ui)
    link = page.get_by_role("region", name="Needs Attention").get_by_role("link", name="nightly", exact=True)
    expect(link).to_be_in_viewport()
    expect(page.get_by_role("table", name="Schedules")).to_contain_text("is in use by")
    assert page.evaluate(CLIPPED) == [] and low_contrast_text(page) == []
    assert [x < width - 40 for x in page.evaluate(KILL_BUTTON_POSITIONS)] == [True, True]

    link.click()
    bar = page.get_by_role("figure", name="History").get_by_role("link", name="2027-01-01 02:00 +00:00: FAILED")
    expect(bar).to_be_visible()
    assert low_contrast_text(page) == [] and page.evaluate(CLIPPED) == []
    bar.press("Enter")
    page.wait_for_url(f"**/driver/?driverId={world.drivers()[0].id}")


def test_the_kill_dialog_names_the_job(page: Page, world: World) -> None:
    driver_id = world.client().submit({"kind": "command", "argv": ["true"], "name": "<b>orders</b>"}, "id")
    for path in ("/", f"/driver/?driverId={driver_id}"):
        page.goto(world.leader.address().web_ui + path)
        page.get_by_role("button", name="Kill").click()
        expect(page.get_by_role("dialog")).to_contain_text(f"<b>orders</b>{driver_id}")


def test_a_double_click_a_reload_and_a_second_tab_start_one_run(page: Page, browser: BrowserContext, world: World) -> None:
    url = f"{world.leader.address().web_ui}/schedule/?name=nightly"
    with browser.browser.new_page(java_script_enabled=False) as stale:
        for tab in (page, stale):
            tab.goto(url)
        page.get_by_role("button", name="Repeat").click()
        with page.expect_navigation():
            page.locator("#kill-yes").dblclick()
        page.reload()
        expect(page.get_by_role("figure").get_by_role("link", name="RUNNING")).to_be_visible()
        world.finish()
        expect(page.get_by_role("figure").get_by_role("link", name="FINISHED")).to_be_visible()
        with stale.expect_navigation():
            stale.get_by_role("button", name="Repeat").first.click()
    assert page.url == url and world.at("03:00") == [time_of("02:00")] * 2


def test_repeating_a_written_date_shows_the_target_and_the_command(page: Page, world: World) -> None:
    target = "file:/srv/shared/data/" + "long_directory_name/" * 4
    world.drivers()[0].writes = Writes(targets=(target,))
    page.set_viewport_size({"width": 390, "height": 740})
    page.goto(f"{world.leader.address().web_ui}/schedule/?name=nightly")
    confirm(page, page.get_by_role("button", name="Repeat"))
    expect(page.get_by_role("main")).to_contain_text(target)
    expect(page.get_by_role("main")).to_contain_text(f"sparkd schedule run nightly --for {time_of('02:00')} --repeat-writes")
    assert page.evaluate(CLIPPED) == [] and len(world.drivers()) == 1


def test_a_live_update_does_not_change_the_action_of_an_open_dialog(page: Page, world: World) -> None:
    page.goto(f"{world.leader.address().web_ui}/schedule/?name=nightly")
    page.get_by_role("button", name="Pause").click()
    world.client().pause_schedule("nightly")
    expect(page.locator(".headline .state")).to_have_text("PAUSED")
    with page.expect_navigation():
        page.locator("#kill-yes").click()
    assert world.status()["state"] == "PAUSED"
    confirm(page, page.get_by_role("button", name="Resume"))
    expect(page.locator(".headline .state")).to_have_text("ACTIVE")


PASSWORD = "only-for-this-test-password"
#: Sends a schedule's form from the open page, and returns the status.
POST = """([action, day]) => fetch(`/schedule/alice-nightly/${action}`,
  {method: "POST", body: new URLSearchParams({for: day, request_id: "1"})}).then((reply) => reply.status)"""


def test_a_submitter_sees_and_changes_nothing_of_another_user(browser: BrowserContext, tmp_path: Path) -> None:
    hashed = bcrypt.hashpw(PASSWORD.encode(), bcrypt.gensalt(4)).decode()
    alice = User("alice", Role.SUBMITTER, hashed, account="nobody", secret="only-for-this-test-alice")
    bob = User("bob", Role.SUBMITTER, hashed, account="daemon", secret="only-for-this-test-bob")
    manager = replace(bob, name="mia", secret="only-for-this-test-mia", manages=("alice",))
    viewer = User("vera", Role.VIEWER, hashed)
    ca, users = Authority(tmp_path), tmp_path / "users"
    users.touch(0o600)
    users.write_text("".join(f"{format_user_line(user)}\n" for user in (alice, bob, manager, viewer)))
    properties = auth_properties(SparkAuth("only-for-this-test-daemons"))
    properties |= {"spark.sparkd.separateUsers": "true", "spark.sparkd.web.usersFile": str(users)}
    shape = {"masters": 1, "workers": 1, "recovery": "filesystem", "tokens": True, "web_tls": TlsFiles(ca.file, ca.issue("web"))}
    with (
        fake_launcher.serving() as launcher,
        LocalCluster(tmp_path / "cluster", properties=properties | {"spark.sparkd.worker.launcher": launcher.socket}, **shape) as cluster,
        contextlib.ExitStack() as tabs,
    ):
        (master,) = cluster.describe()["masters"]
        url = master["web_ui"]

        def sparkd(user: User, command: str, *arguments: str) -> int:
            token = tmp_path / "token"
            token.touch(0o600)
            key = derive_user_signing_key(parse_token_key(cluster.token_key_file.read_text().strip()), user)
            token.write_text(sign({"sub": user.name}, key, KID_PREFIX + user.name))
            options = ["--masters", master["rest"], "--token-file", str(token), "--ca-file", str(ca.file)]
            return cli.run([*command.split(), *options, *arguments])

        def log_in(user: User) -> Page:
            tab = tabs.enter_context(browser.browser.new_page(ignore_https_errors=True))
            tab.goto(url)
            tab.get_by_label("User name").fill(user.name)
            tab.get_by_label("Password").fill(PASSWORD)
            tab.get_by_role("button", name="Log in").click()
            expect(tab.get_by_role("button", name="Log out")).to_be_visible()
            return tab

        def failing(error: str) -> tuple[str, ...]:
            return ("--memory", "128m", "--", sys.executable, "-c", f"raise KeyError('{error}')")

        earlier = datetime.now(UTC) - timedelta(hours=12)  # No occurrence becomes due during the test.
        day = earlier.date().isoformat()
        schedule = ("--schedule", f"0 {earlier.hour} * * *", "--name", "alice-nightly", "--timeout", "1h")
        assert sparkd(alice, "submit", *schedule, *failing("alice-night")) == 0
        assert sparkd(alice, "schedule run", "alice-nightly", "--wait") == 1
        assert sparkd(alice, "submit --wait --name alice-failed", *failing("alice-error")) == 1
        assert sparkd(alice, "submit --name alice-large --cores 999", "--", "true") == 0
        assert sparkd(bob, "submit --wait --name bob-failed", *failing("bob-error")) == 1

        # These pages fill the leader's caches with the owner's rows and exceptions.
        alices, mias, veras = log_in(alice), log_in(manager), log_in(viewer)
        for tab in (alices, mias, veras):
            for text in ("KeyError: 'alice-night'", "KeyError: 'alice-error'", "alice-large"):
                expect(tab.locator("#attention")).to_contain_text(text)
        assert "bob" not in alices.content()

        bobs = log_in(bob)
        expect(bobs.locator("#attention")).to_contain_text("KeyError: 'bob-error'")
        expect(bobs.locator("#attention li")).to_have_count(1)
        for query in ("", "?find=failed", "?state=FAILED", "?name=nightly"):
            bobs.goto(f"{url}/{query}")
            assert "alice" not in bobs.content() and "#schedules" not in bobs.content()
        assert bobs.goto(f"{url}/schedule/?name=alice-nightly").status == 404

        for tab in (alices, mias, veras):
            tab.goto(f"{url}/schedule/?name=alice-nightly")
        expect(veras.get_by_role("main").get_by_role("button")).to_have_count(0)
        assert [tab.locator("#submission").count() for tab in (alices, mias, veras)] == [1, 0, 0]
        for action in ("pause", "resume", "run"):
            assert [tab.evaluate(POST, [action, day]) for tab in (bobs, veras)] == [404, 403]
        alices.reload()
        expect(alices.locator(".headline .state")).to_have_text("ACTIVE")
        expect(alices.locator("#runs .count")).to_have_text("1")

        confirm(mias, mias.get_by_role("button", name="Pause"))
        expect(alices.locator(".headline .state")).to_have_text("PAUSED")
        assert bobs.evaluate(POST, ["resume", day]) == 404
        confirm(alices, alices.get_by_role("button", name="Run now"))
        expect(mias.locator("#runs .count")).to_have_text("2")
        expect(mias.locator(".headline .state")).to_have_text("PAUSED")
