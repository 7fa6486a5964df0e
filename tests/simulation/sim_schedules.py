"""Two schedules and two backfills beside the usual random jobs and faults. The leader often dies just after it has stored a run."""

from __future__ import annotations

from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from unittest import mock

from sim_checks import Request
from sim_nodes import START_MS
from sim_scenario import Scenario

from sparkd.coordination import records
from sparkd.core.effects import Answer
from sparkd.core.schedule_records import Schedule
from sparkd.errors import ScheduleError
from sparkd.master import schedule_runner
from sparkd.schedules import backfills, history, rules, written_dates

#: The schedules' clock runs this many times faster than the simulation, so that an occurrence is due every 3 s.
SPEED = 20
#: The seconds that each schedule's job runs. The runs of the second schedule outlast the next occurrence.
JOBS = {"short": "0.3", "long": "4"}
LEADER_DEATHS = 0.3
#: Five occurrences before the start of the simulation, which a client queues for the schedule "short".
BACKFILL = backfills.Request("backfill", "2001-01-01T00:01..2001-01-01T00:05", queue=True)
BACKFILL_TIMES = [978307260 + 60 * number for number in range(5)]
#: Each run counts as having written, so the leader must reject or skip all runs of this later request.
REPETITION = backfills.Request("repetition", "2001-01-01T00:04..2001-01-01T00:05", queue=True)


class ScheduleScenario(Scenario):
    """A scenario with the schedules `names`. A subclass has their clients and their checks. At the end, the schedules are paused."""

    names = ()

    def _live(self):
        self.sim.has_schedules = True
        self.paused = set()
        self.stored = {}
        self.sim.ensemble.applied = self._applied
        self._start_clients()
        super()._live()
        if not self.runtime.failures:
            self._check_schedules()

    def _insist(self, request, done):
        """Repeat a request until a leader acknowledges it."""

        async def ask(master):
            await request(master)
            return Answer(0, True, "")

        def received(output, _):
            if output == "ok":
                done()
            else:
                self.runtime.after(0.3, lambda: self._insist(request, done))

        self._call(next(iter(self.sim.alive()), self.sim.masters[0]), ask, received)

    def _applied(self, puts, epoch):
        known = set(self.checks.drivers)
        self.checks.applied(puts, epoch)
        for put in puts:
            if put.key[1].startswith("schedule-"):
                name = put.key[1].removeprefix("schedule-")
                self.stored[name] = records.decode(put.raw, *put.key).record
                self._stored_schedule(name)
        for driver_id in sorted(self.checks.drivers.keys() - known):
            if (name := self.checks.drivers[driver_id]["description"].get("exclusive")) in self.names:
                self._started(name)

    def _started(self, name):
        self.sim.counts["scheduled run"] += 1
        if name in self.paused:
            self.runtime.fail(f"{name} has started a run after its pause was acknowledged")
        if self.sim.lossy and self.random.random() < LEADER_DEATHS:
            for master in self.sim.alive():
                self.sim.counts["leader died at a run"] += 1
                self.runtime.after(0.0, lambda master=master: self._down(master, master.kill))

    def _stored_schedule(self, name):
        """Handle a new record of a schedule."""

    def _recover(self):
        super()._recover()
        self.runtime.run(self.runtime.time + 60, lambda: self.stored.keys() == set(self.names))
        self._finish_clients()
        for name in self.names:
            self._insist(lambda master, name=name: master.schedules.pause(name), lambda name=name: self.paused.add(name))
        self.runtime.run(self.runtime.time + 60, lambda: self.paused == set(self.names))


class Schedules(ScheduleScenario):
    """Each run is named after its occurrence, so `Checks` reports an occurrence with two drivers as submitted twice."""

    names = tuple(JOBS)

    def run(self):
        describe_run = rules.build_run_description

        def named_run(schedule, description, run, context):
            name = f"{schedule.name} at {run.scheduled_s}"
            self.checks.requests.setdefault(name, Request(name, "", False, open=False))
            return replace(describe_run(schedule, description, run, context), name=name)

        with ExitStack() as stack:
            stack.enter_context(mock.patch.object(rules, "build_run_description", named_run))
            clocks = {
                "unix_time_ms": lambda: START_MS + int(SPEED * 1000 * self.runtime.time),
                "seconds_since_boot": lambda: self.runtime.time,
            }
            stack.enter_context(mock.patch.multiple(schedule_runner, CHECK_S=0.25, RETRY_S=1.0, **clocks))
            stack.enter_context(mock.patch.multiple(history, RECENT_RESULTS=10**6, MAX_RESULTS=10**6))
            stack.enter_context(mock.patch.object(written_dates, "_find_written_target", lambda driver: "orders"))
            return super().run()

    def _start_clients(self):
        for name, seconds in JOBS.items():
            job = {"kind": "command", "argv": ["job", seconds, "0"], "memory_mb": 128, "timeout_s": 30}
            schedule = Schedule(name, "* * * * *", "UTC", job)
            self._insist(lambda master, schedule=schedule: master.schedules.deploy(schedule), partial(self._backfill, name))

    def _backfill(self, name):
        if name == "short":
            self._insist(lambda master: master.schedules.request_manual_runs(name, BACKFILL), self._repeat_backfill)

    def _repeat_backfill(self):
        async def request(master):
            with suppress(ScheduleError):
                await master.schedules.request_manual_runs("short", REPETITION)

        self._insist(request, lambda: self.sim.counts.update(["backfill"]))

    def _finish_clients(self):
        self.runtime.run(self.runtime.time + 10)
        self.runtime.run(self.runtime.time + 120, lambda: self.sim.counts["backfill"] and not self.stored["short"].get("backfills"))

    def _check_schedules(self):
        """Check that each schedule lists all its drivers with their results, and each occurrence exactly once."""
        for name in JOBS:
            results = self.stored[name].get("results", [])
            drivers = {
                key: record["state"] for key, record in self.checks.drivers.items() if record["description"].get("exclusive") == name
            }
            if {result["driver_id"]: result.get("state") for result in results if "driver_id" in result} != drivers:
                self.runtime.fail(f"the history of {name} differs from its drivers: {results}, {drivers}")
            backfilled = [result["scheduled_s"] for result in results if result["manual"]]
            if backfilled != (BACKFILL_TIMES if name == "short" else []):
                self.runtime.fail(f"the backfill of {name} repeats, omits or reorders a run: {results}")
            skipped = [span for span in self.stored[name].get("ledger", []) if span["state"] == "SKIPPED"]
            results = [result for result in results if not result["manual"]]
            results += [{"first_s": span["first_s"], "scheduled_s": span["last_s"]} for span in skipped]
            listed = [time for one in results for time in range(one.get("first_s", one["scheduled_s"]), one["scheduled_s"] + 1, 60)]
            if listed and listed != list(range(listed[0], self.stored[name]["cursor_s"] + 1, 60)):
                self.runtime.fail(f"the history of {name} repeats or omits an occurrence: {results}")
            self.sim.counts.update(result.get("state") for result in results)
