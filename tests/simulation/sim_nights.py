"""A nightly schedule for several weeks, which clients move, pause, block, backfill and dismiss beside the usual jobs and faults."""

from __future__ import annotations

import asyncio
from collections import Counter
from contextlib import ExitStack, suppress
from dataclasses import replace
from datetime import date, timedelta
from unittest import mock

from sim_checks import Request
from sim_nodes import START_MS
from sim_scenario import TROUBLE_S
from sim_schedules import ScheduleScenario

from sparkd.core import codec
from sparkd.core.schedule_records import Schedule
from sparkd.errors import ScheduleError
from sparkd.master import notifications, schedule_runner
from sparkd.schedules import backfills, cron, ledger, rules
from sparkd.schedules import notifications as messages

NAME = "nightly"
#: A day passes in this many seconds of the simulation.
DAY_S = 1.2
ZONES = ("UTC", "Europe/Berlin", "America/Los_Angeles", "Asia/Tokyo")
CHANGES = 12
REJECTED_MESSAGES = 0.3


class Nights(ScheduleScenario):
    """Each occurrence's run is named after its date, so `Checks` reports a date with two such runs as submitted twice."""

    names = (NAME,)

    def run(self):
        self.sim.has_notifications = True
        self.secret = "first"
        self.dates = {}  # The date of each run, by the run's name.
        self.missed = set()
        self.posted = []
        describe_run = rules.build_run_description

        def named_run(schedule, description, run, context):
            day = cron.occurrence_date(schedule.cron, schedule.time_zone, run.scheduled_s)
            name = run.request_id if ":manual:" in run.request_id else f"{schedule.name} on {day}"
            self.dates[name] = day
            self.checks.requests.setdefault(name, Request(name, "", False, open=False))
            return replace(describe_run(schedule, description, run, context), name=name)

        async def call_directly(function, *arguments):
            return function(*arguments)

        clocks = {"unix_time_ms": self._now_ms, "seconds_since_boot": lambda: self.runtime.time}
        patches = (
            mock.patch.object(rules, "build_run_description", named_run),
            mock.patch.object(rules.Context, "owner_secret_fingerprint", lambda *_: self.secret),
            mock.patch.multiple(schedule_runner, CHECK_S=0.1, RETRY_S=0.5, **clocks),
            mock.patch.multiple(notifications, CHECK_S=0.5, _post_with_timeout=self._post, **clocks),
            mock.patch.object(notifications.UrlsFile, "load_current_urls", lambda _: {"team": "http://chat.invalid/"}),
            mock.patch.object(notifications.Notifications, "_cluster_name_and_web_urls", lambda _: messages.Site("sim", ["http://m"])),
            mock.patch.object(messages, "may_quote_stderr", lambda *_: False),
            mock.patch.object(asyncio, "to_thread", call_directly),
        )
        with ExitStack() as stack:
            for patch in patches:
                stack.enter_context(patch)
            return super().run()

    def _now_ms(self):
        return START_MS + int(86_400_000 * (self.runtime.time - self.begun) / DAY_S)

    async def _post(self, _url, message):
        await asyncio.sleep(0.2)
        if self.sim.lossy and self.random.random() < REJECTED_MESSAGES:
            return notifications._Outcome("HTTP 500")
        for run in message["runs"]:
            if run["driver_id"] and self.checks.drivers[run["driver_id"]]["state"] != run["state"]:
                self.runtime.fail(f"a result was posted before it was stored: {run}")
        self.posted.append(message)
        return notifications._Outcome()

    # Clients

    def _start_clients(self):
        self._deploy()
        for _ in range(CHANGES):
            change = self.random.choice((self._deploy, self._deploy, self._pause, self._block, self._backfill, self._dismiss))
            self.runtime.after(3 + self.random.random() * (TROUBLE_S - 6), change)

    def _request(self, label, action, then=lambda: None):
        async def request(master):
            with suppress(ScheduleError):  # The schedule may be blocked, or may not exist yet.
                await action(master.schedules)
                self.sim.counts[label] += 1

        self._insist(request, then)

    def _deploy(self):
        job = {"kind": "command", "argv": ["job", "0.2", self.random.choice("01")], "memory_mb": 128, "timeout_s": 30}
        schedule = Schedule(NAME, f"0 {self.random.randrange(24)} * * *", self.random.choice(ZONES), job, notify="team")
        self._request("deployment", lambda schedules: schedules.deploy(schedule))

    def _resume_later(self):
        def resume():
            self._request("resumption", lambda schedules: schedules.resume(NAME, True, False))

        if self.sim.lossy:
            self.runtime.after(3 * DAY_S * self.random.random(), resume)

    def _pause(self):
        self._request("schedule pause", lambda schedules: schedules.pause(NAME), self._resume_later)

    def _block(self):
        self.secret += "+"
        self.sim.counts["block"] += 1
        self._resume_later()

    def _recent_days(self):
        last = date.fromisoformat(cron.format_time("UTC", self._now_ms() // 1000)[:10]) - timedelta(days=2)
        return f"{last - timedelta(days=2)}..{last}"

    def _backfill(self):
        failed = self.random.random() < 0.5
        request = backfills.Request(f"r{self.runtime.time}", self._recent_days(), failed, queue=True, repeats_writes=True)
        self._request("backfill", lambda schedules: schedules.request_manual_runs(NAME, request))

    def _dismiss(self):
        days = self._recent_days()
        self._request("dismissal", lambda schedules: schedules.dismiss_failures(NAME, days))

    def _finish_clients(self):
        self.runtime.run(self.runtime.time + 10)
        self._request("resumption", lambda schedules: schedules.resume(NAME, True, False))
        self.runtime.run(self.runtime.time + 120, lambda: not self.stored[NAME].get("backfills"))

    # Checks

    def _stored_schedule(self, name):
        schedule = codec.decode(Schedule, self.stored[name])
        self.missed.update(day for day, state in self._list_outcomes(schedule) if state == ledger.MISSED)

    def _list_outcomes(self, schedule):
        times = [(unix_s, span.state) for span in sorted(schedule.ledger) for unix_s in ledger.iterate_times(schedule, span)]
        return [(cron.occurrence_date(schedule.cron, schedule.time_zone, unix_s), state) for unix_s, state in times]

    def _check_schedules(self):
        self.runtime.run(self.runtime.time + 600, lambda: not self.stored[NAME].get("outbox"))
        drivers = {key: record for key, record in self.checks.drivers.items() if record["description"].get("exclusive") == NAME}
        self._check_ledger(codec.decode(Schedule, self.stored[NAME]), sorted(drivers.values(), key=lambda record: record["number"]))
        self._check_messages(drivers)

    def _check_ledger(self, schedule, drivers):
        """Check that each date since the first deployment has one outcome, which is that of its last run."""
        outcomes = self._list_outcomes(schedule)
        counts = Counter(day for day, _ in outcomes)
        first_day = cron.occurrence_date(schedule.cron, schedule.time_zone, schedule.first_deployment_s + 2 * 86400)
        last_day = cron.occurrence_date(schedule.cron, schedule.time_zone, schedule.cursor_s - 86400)
        days = [first_day + timedelta(days=number) for number in range((last_day - first_day).days + 1)]
        if len(days) < 14 or any(counts[day] != 1 for day in (*days, *counts)):
            self.runtime.fail(f"the ledger repeats or omits a date: {outcomes}")
        last_states = {self.dates[record["description"]["name"]]: record["state"] for record in drivers}
        for day, state in outcomes:
            allowed = {None: ("MISSED", "SKIPPED"), "FINISHED": ("FINISHED",)}.get(last_states.get(day), ("FAILED", "DISMISSED"))
            if state not in allowed:
                self.runtime.fail(f"the ledger has {state} for {day}, whose last run has the result {last_states.get(day)}")
            self.sim.counts[state] += 1

    def _check_messages(self, drivers):
        """Check that each failed run and each date that was ever missed was posted."""
        posted_drivers = set()
        posted_days = set()
        for run in (run for message in self.posted for run in message["runs"]):
            posted_drivers.add(run["driver_id"])
            if run["state"] == "MISSED":
                first, last = (
                    date.fromisoformat(time[:10]) for time in (run["first_missed_time"] or run["scheduled_time"], run["scheduled_time"])
                )
                posted_days.update(first + timedelta(days=number) for number in range((last - first).days + 1))
        failed_drivers = {key for key, record in drivers.items() if record["state"] != "FINISHED"}
        if failed_drivers - posted_drivers or self.missed - posted_days:
            self.runtime.fail(f"failures were not posted: {failed_drivers - posted_drivers}, {sorted(self.missed - posted_days)}")
