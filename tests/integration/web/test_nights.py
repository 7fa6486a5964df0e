"""Users repair a schedule's nights in Chromium, on a secure cluster with separate users whose clock passes real nights."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import bcrypt
import pytest
from playwright.sync_api import BrowserContext, Locator, Page, expect
from shifted_clock import shifted_clock
from support.certificates import Authority
from support.daemons import fake_launcher
from support.polling import DEADLINE_S, until
from support.webhooks import Webhook, write_urls

from sparkd.client import Client, Token, addresses
from sparkd.config.users import format_user_line
from sparkd.config.values import parse_token_key
from sparkd.core.ownership import Role, User
from sparkd.core.user_tokens import KID_PREFIX, derive_user_signing_key
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth, TlsFiles
from sparkd.up import LocalCluster
from sparkd.util.jws import sign
from sparkd.util.tls import client_context

PASSWORD = "only-for-this-test-password"
HASHED = bcrypt.hashpw(PASSWORD.encode(), bcrypt.gensalt(4)).decode()
# The worker needs accounts that exist on this host.
CI = User("ci", Role.SUBMITTER, HASHED, account="nobody", secret="only-for-this-test-ci")
OTHER_USER = User("bob", Role.SUBMITTER, HASHED, account="daemon", secret="only-for-this-test-bob")
MANAGER = replace(OTHER_USER, name="mia", secret="only-for-this-test-mia", manages=("ci",))
VIEWER = User("vera", Role.VIEWER, HASHED)
#: The job waits while the file `slow` exists, fails while the file `broken` exists, and otherwise appends its date to the file `loaded`.
PROGRAM = 'cd "$0"; while test -e slow; do sleep 0.1; done; test ! -e broken && echo "$1" >>loaded'
#: Sends a schedule's form from the open page, and returns the status.
POST = """([action, fields]) => fetch(`/schedule/nightly/${action}`, {method: "POST", body: new URLSearchParams(fields)})
  .then((reply) => reply.status)"""


class Team:
    """A cluster with the schedule `nightly` of the user ci. Night N is 12 hours before the time that `pass_nights(N)` sets."""

    def __init__(self, directory: Path, browser: BrowserContext, stack: contextlib.ExitStack) -> None:
        self.directory = directory
        self._browser = browser
        self._stack = stack
        self._clock = stack.enter_context(shifted_clock(directory))
        self.hook = stack.enter_context(Webhook())
        ca = Authority(directory)
        cluster = self._start_cluster(ca)
        write_urls(cluster.secret_file.with_name("notification-urls"), team=self.hook.url)
        (master,) = cluster.describe()["masters"]
        self.url = master["web_ui"]
        key = derive_user_signing_key(parse_token_key(cluster.token_key_file.read_text().strip()), CI)
        token = Token(sign({"sub": CI.name}, key, KID_PREFIX + CI.name))
        self.client = Client(addresses(master["rest"]), token, patience_s=DEADLINE_S, tls=client_context(ca.file))
        self._night_zero = datetime.now(UTC) - timedelta(hours=12)
        job = {"kind": "command", "argv": ["sh", "-c", PROGRAM, str(directory), "{scheduled_date}"], "memory_mb": 64, "timeout_s": 600}
        self.client.put_schedule("nightly", f"0 {self._night_zero.hour} * * *", job, notify="team")

    def _start_cluster(self, ca: Authority) -> LocalCluster:
        users = self.directory / "users"
        users.touch(0o600)
        users.write_text("".join(f"{format_user_line(user)}\n" for user in (CI, OTHER_USER, MANAGER, VIEWER)))
        launcher = self._stack.enter_context(fake_launcher.serving())
        properties = {
            **auth_properties(SparkAuth("only-for-this-test-daemons")),
            "spark.sparkd.separateUsers": "true",
            "spark.sparkd.web.usersFile": str(users),
            "spark.sparkd.worker.launcher": launcher.socket,
        }
        # Without a state store there is no lease, which could expire on a busy machine and make the master reject a click.
        shape = {"masters": 1, "workers": 1, "recovery": "none", "tokens": True, "web_tls": TlsFiles(ca.file, ca.issue("web"))}
        environ = os.environ | self._clock.variables
        return self._stack.enter_context(LocalCluster(self.directory / "cluster", properties=properties, environ=environ, **shape))

    def date_of(self, night: int) -> str:
        return (self._night_zero + timedelta(days=night)).date().isoformat()

    def pass_nights(self, night: int, state: str) -> None:
        """Shift the clock to the day after a night, and wait for that night's result."""
        self._clock.set_offset(f"+{night}d")

        def has_ended() -> bool:
            run = self.client.schedule("nightly")["last_run"]
            return run is not None and (run["scheduled_time"][:10], run["state"]) == (self.date_of(night), state)

        until(has_ended)

    def log_in(self, user: User, width: int = 1280) -> Page:
        tab = self._stack.enter_context(self._browser.browser.new_page(ignore_https_errors=True, viewport={"width": width, "height": 800}))
        tab.goto(self.url)
        tab.get_by_label("User name").fill(user.name)
        tab.get_by_label("Password").fill(PASSWORD)
        tab.get_by_role("button", name="Log in").click()
        expect(tab.get_by_role("button", name="Log out")).to_be_visible()
        return tab

    def loaded_dates(self) -> list[str]:
        return (self.directory / "loaded").read_text().split()


@pytest.fixture
def team(tmp_path: Path, browser: BrowserContext) -> Iterator[Team]:
    with contextlib.ExitStack() as stack:
        yield Team(tmp_path, browser, stack)


def confirm(page: Page, button: Locator) -> None:
    button.click()
    with page.expect_navigation():
        page.locator("#kill-yes").click()


def test_a_failed_night_needs_attention_for_days_until_a_manager_repeats_it(team: Team) -> None:
    (team.directory / "broken").touch()
    team.pass_nights(1, "FAILED")
    (team.directory / "broken").unlink()
    for night in (2, 3, 4):
        team.pass_nights(night, "FINISHED")
    expect(team.log_in(OTHER_USER).locator("#attention")).to_have_text("No schedule, job or host needs attention")

    page = team.log_in(MANAGER)
    expect(page.locator("#attention li")).to_contain_text(f"scheduled for {team.date_of(1)}")
    page.get_by_role("link", name="Open the run of nightly").click()
    (team.directory / "slow").touch()
    confirm(page, page.get_by_role("button", name="Repeat"))
    expect(page.get_by_role("main")).to_contain_text("A repetition is queued or running.")
    expect(page.get_by_role("button", name="Repeat")).to_have_count(0)
    (team.directory / "slow").unlink()
    expect(page.locator("#schedule-summary")).to_contain_text("4 of 4")
    page.goto(team.url)
    expect(page.locator("#attention")).to_have_text("No schedule, job or host needs attention")
    assert team.loaded_dates() == [team.date_of(night) for night in (2, 3, 4, 1)]


def test_missed_nights_are_partly_repeated_cancelled_and_dismissed_on_a_phone(team: Team) -> None:
    team.pass_nights(6, "FINISHED")
    (message,) = until(lambda: team.hook.accepted)
    assert [message["run"][field][:10] for field in ("first_missed_time", "scheduled_time")] == [team.date_of(1), team.date_of(5)]

    viewer, other_user = team.log_in(VIEWER), team.log_in(OTHER_USER)
    expect(viewer.locator("#attention li")).to_contain_text("without a successful run: 5.")
    for action, fields in (("dismiss", {"for": team.date_of(1)}), ("cancel", {"request": "any"})):
        assert [tab.evaluate(POST, [action, fields]) for tab in (viewer, other_user)] == [403, 404]

    page = team.log_in(CI, width=390)
    page.get_by_role("region", name="Needs Attention").get_by_role("link", name="nightly").click()
    (team.directory / "slow").touch()
    confirm(page, page.get_by_role("button", name="Repeat"))
    expect(viewer.get_by_role("table", name="Schedules")).to_contain_text("Backfill: 1 of 5 runs started")
    confirm(page, page.get_by_role("button", name="Cancel runs"))
    (team.directory / "slow").unlink()
    expect(viewer.locator("#attention li")).to_contain_text("without a successful run: 4.")
    expect(page.get_by_role("button", name="Dismiss")).to_have_count(1)
    assert page.evaluate("document.documentElement.scrollWidth") == 390
    confirm(page, page.get_by_role("button", name="Dismiss"))
    expect(viewer.locator("#attention")).to_have_text("No schedule, job or host needs attention")
    expect(page.get_by_role("region", name="Occurrences").locator(".state")).to_have_text(["FINISHED", "SKIPPED", "FINISHED"])
    assert team.loaded_dates() == [team.date_of(6), team.date_of(1)]
