"""Real masters on an in-memory ensemble, whose schedules run on a simulated clock. The masters run on a background event loop."""

import asyncio
import contextlib
import json
import threading
import urllib.request
from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from sparkd import cli
from sparkd.client import Client, Refused, Token, addresses
from sparkd.config import users as users_file
from sparkd.coordination import records
from sparkd.coordination.backup import Backup
from sparkd.coordination.zookeeper import bootstrap
from sparkd.core import events
from sparkd.core.features import BACKFILLS, USERS, WORKER_FEATURES
from sparkd.core.ownership import Role, User
from sparkd.core.schedule_records import WriteHistory
from sparkd.core.user_tokens import derive_user_signing_key
from sparkd.core.values import Policy, ProcessReport, WorkerInfo
from sparkd.http import schedule_routes
from sparkd.http.security.auth import sign
from sparkd.master import notifications, schedule_runner
from sparkd.master.daemon import Master
from sparkd.settings import RecoverySettings, UploadSettings
from support.daemons.master_harness import alive, settings
from support.memory_engine import MemoryEngine, MemoryEnsemble
from support.polling import DEADLINE_S

KEY = bytes(range(32))
FIRST_DAY = datetime.fromisoformat("2027-01-01T00:00Z")
NIGHTLY = "0 2 * * *"
JOB = {"kind": "command", "argv": ["load", "{scheduled_date}"], "timeout_s": 3 * 3600}
ADA, BOB, SHARED = (User(name, Role.SUBMITTER, account=f"spark-{name}", secret=f"{name}'s secret") for name in ("ada", "bob", "shared"))
OLGA = User("olga", Role.OPERATOR, account="spark-olga", secret="olga's secret")
VERA = User("vera", Role.VIEWER, salt="00")


def time_of(clock, day=1):
    """Return a time of day as the leader reports it in UTC. Day 1 is 2027-01-01."""
    return datetime.fromisoformat(f"{(FIRST_DAY + timedelta(days=day - 1)).date()}T{clock}Z").isoformat()


def rejection(request, status):
    """Return the message with which the leader rejects a request."""
    with pytest.raises(Refused) as caught:
        request()
    assert caught.value.status == status
    return str(caught.value)


class World:
    """One cluster with a worker. Time starts at 01:00 on day 1, and only `at` makes the leader check its schedules."""

    def __init__(self, directory, monkeypatch):
        self.directory = directory
        self.now_s = 0.0
        self.set_clock("01:00")
        self.ensemble = MemoryEnsemble(session_s=60.0)
        self.masters = []
        self.policy = Policy()
        self.changes = {"uploads": UploadSettings(min_free_bytes=0)}
        self.worker = WorkerInfo("w1", "w1", 1, 8, 8192, features=(*WORKER_FEATURES, BACKFILLS), python="3.11 x86_64 2.36", masters=1)
        self._sequence = 0
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()
        monkeypatch.setattr(schedule_runner, "CHECK_S", 10**6)
        monkeypatch.setattr(schedule_runner, "seconds_since_boot", lambda: self.now_s)
        for module in (schedule_runner, schedule_routes, notifications):
            monkeypatch.setattr(module, "unix_time_ms", lambda: int(1000 * self.now_s))

    def close(self):
        self.stop()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(DEADLINE_S)

    def _serve(self):
        # The runner cancels the remaining tasks, and closes the loop.
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.get_loop().run_forever()

    def run(self, work):
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(DEADLINE_S)

    # Masters

    @property
    def leader(self):
        return self.masters[0]

    def start(self, host="m0"):
        """Start a master with the state directory `host`. The first master leads, and the worker registers with it."""
        base = settings()
        (self.directory / host).mkdir(exist_ok=True)
        recovery = RecoverySettings(mode="CUSTOM", state_dir=self.directory / host)
        configured = replace(base, recovery=recovery, policy=self.policy, **self.changes)

        async def start():
            master = Master(configured, MemoryEngine(self.ensemble))
            await master.start()
            self.masters.append(master)
            if master is self.leader:
                await alive(master)

        self.run(start())
        self.register()
        return self.masters[-1]

    def stop(self):
        while self.masters:
            self.run(self.masters.pop().stop())

    def fail_over(self):
        self.stop()
        self.start()

    @contextlib.contextmanager
    def losing_schedule_writes(self):
        """Fail over after the block, as if the leader had died after it stored its drivers but before it stored the schedules."""
        before = {key: raw for key, raw in self.ensemble.records.items() if key[1].startswith("schedule-")}
        yield
        self.stop()
        self.ensemble.records.update(before)
        self.start()

    def set_users(self, *users, removed=()):
        """Write the users file. The next master that starts has separate users."""
        path = self.directory / "users"
        path.touch(0o600)
        path.write_text(
            "".join(f"{line}\n" for line in (*map(users_file.format_user_line, users), *(name + users_file.REMOVED for name in removed)))
        )
        base = settings()
        self.policy = replace(self.policy, separate_users=True)
        self.worker = replace(self.worker, features=(*WORKER_FEATURES, USERS))
        self.changes |= {
            "separate_users": True,
            "web": replace(base.web, users_file=path),
            "rest": replace(base.rest, open_to_all=False, token_key=KEY, users_file=path),
        }

    def post_event(self, event):
        async def post():
            self.leader.post_event(event)
            await self.leader.barrier()

        self.run(post())

    def register(self, **changes):
        """Register the worker again, with the drivers that it runs."""
        self.worker = replace(self.worker, **changes)
        placed = [driver for driver in self.leader.cluster().drivers.values() if driver.worker_id]
        self.post_event(
            events.WorkerRegistered(self.worker, tuple(ProcessReport(driver.process_ref, "RUNNING", 1, 1024) for driver in placed))
        )

    # Time and jobs

    def set_clock(self, clock, day=1):
        self.now_s = datetime.fromisoformat(time_of(clock, day)).timestamp()

    def at(self, clock, day=1):
        """Set the clock, let the leader check its schedules once, and return the scheduled times of all runs so far."""
        self.set_clock(clock, day)
        self.check_schedules()
        return [run["scheduled_time"] for run in reversed(self.status()["runs"]) if run["driver_id"]] if self.exists() else []

    def check_schedules(self):
        self.run(self.leader.schedules.record_results_and_start_due_runs())
        self.run(self.leader.barrier())

    def exists(self, name="nightly"):
        return name in self.leader.cluster().schedules

    def drivers(self):
        cluster = self.leader.cluster()
        return sorted([*cluster.completed_drivers.values(), *cluster.drivers.values()], key=lambda driver: driver.number)

    def finish(self, state="FINISHED", name=None):
        """End the running drivers, or only those with a name."""
        for driver in list(self.leader.cluster().drivers.values()):
            if name in (None, driver.description.name):
                self._sequence += 1
                report = ProcessReport(driver.process_ref, state, 1, 1024, seq=self._sequence, exit_code=int(state != "FINISHED"))
                self.post_event(events.ProcessChanged(self.worker.id, report))

    def run_until_idle(self, clock, day=1, state="FINISHED"):
        """Set the clock, and end each due and queued run with a state."""
        self.at(clock, day)
        while self.leader.cluster().drivers:
            self.finish(state)
            self.at(clock, day)

    def dates(self):
        """Return the date that each run of JOB has got, in order of the starts."""
        return [driver.description.argv[1] for driver in self.drivers()]

    # Clients

    def client(self, user=None):
        token = Token(sign({"sub": user.name}, derive_user_signing_key(KEY, user), f"user:{user.name}")) if user else None
        return Client(addresses(self.leader.address().rest), token, patience_s=5.0)

    @property
    def operator(self):
        return self.client(OLGA if self.leader.settings.separate_users else None)

    def deploy(self, cron=NIGHTLY, name="nightly", zone="UTC", user=None, **job):
        return self.client(user).put_schedule(name, cron, JOB | job, zone)

    def status(self, name="nightly"):
        return self.operator.schedule(name)

    def history(self):
        return [(run["scheduled_time"], run["state"]) for run in reversed(self.status()["runs"])]

    def ledger(self):
        """Return the first day, the last day and the state of each range. Day 1 is 2027-01-01."""

        def day_of(time):
            return (datetime.fromisoformat(time).date() - FIRST_DAY.date()).days + 1

        return [(day_of(times["first_time"]), day_of(times["last_time"]), times["state"]) for times in self.status()["ledger"]]

    def problems(self, name="nightly"):
        """Return whether each problem also fails plain `sparkd check`, by code."""
        return {problem["code"]: problem["fails_cluster_check"] for problem in self.status(name)["problems"]}

    def sparkd(self, command, *arguments):
        return cli.run([command, "--masters", self.leader.address().rest, *map(str, arguments)])

    def read_page(self, path):
        with urllib.request.urlopen(self.leader.address().web_ui + path) as response:  # noqa: S310 The master is on loopback.
            return response.read().decode()

    # The store

    def restore(self, saved, outdated):
        """Replace the store as `sparkd records import` and the masters' own restore do."""
        self.stop()
        self.ensemble.records = (
            bootstrap.adjust_records_for_stale_restore(saved.raws.items(), saved.made_ms, "restored") if outdated else saved.raws
        )
        self.start()

    def backup(self):
        return Backup(self.ensemble.mark.cluster_id, 1, int(1000 * self.now_s), False, "ZOOKEEPER", dict(self.ensemble.records))

    def rewrite_as_release_0_8(self, name="nightly"):
        """Remove the fields that a leader of 0.8.0 drops from a schedule's record."""
        schedule = self.leader.cluster().schedules[name]
        older = replace(
            schedule,
            results=tuple(replace(result, wrote="") for result in schedule.results),
            backfills=tuple(replace(backfill, repeats_writes=None) for backfill in schedule.backfills),
            writes=WriteHistory(),
            ledger=(),
            moved_cursor_s=None,
            requests=(),
            removed_runs=None,
            unlisted_failures=None,
        )
        self.post_event(events.ChangeSchedule(name, older))

    def stored_text(self):
        return json.dumps([records.decode(raw, *key).record for key, raw in self.ensemble.records.items()])
