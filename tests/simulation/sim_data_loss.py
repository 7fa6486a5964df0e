"""Masters on a simulated ZooKeeper that can lose its data."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
import os
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from sim_runtime import Process, Runtime
from support.memory_zookeeper import MemoryZooKeeper

from sparkd.coordination import backup
from sparkd.coordination.api import CoordinationError, MasterAddress, Misconfigured
from sparkd.coordination.zookeeper.engine import ZookeeperEngine
from sparkd.core.effects import Write
from sparkd.core.values import Epoch, Now
from sparkd.settings import RecoverySettings

SETTLE_S = 30.0
DRIVERS = "/spark/records/driver/"


class Master:
    """A master that submits, starts and finishes drivers while it leads, and prefetches records while it is a standby."""

    def __init__(self, scenario: Scenario, name: str) -> None:
        self.scenario, self.name = scenario, name
        self.directory = scenario.directory / name
        self.directory.mkdir(parents=True)
        self.process: Process | None = None
        self.short_lease_s: float | None = None
        self.session_timeout_s = 10.0

    def start(self) -> None:
        if self.process is None:
            self.process = Process(self.scenario.runtime, self.name)
            self.states: dict[str, object] | None = None  # Driver states, once this term has loaded them.
            self.epoch: Epoch | None = None
            settings = RecoverySettings(
                mode="ZOOKEEPER",
                zookeeper_url="memory:2181",
                zookeeper_dir="/spark",
                session_timeout_s=self.session_timeout_s,
                state_dir=self.directory,
                short_lease_s=self.short_lease_s,
            )
            self.engine = ZookeeperEngine(settings, lambda: self.scenario.runtime.time)
            self.process.spawn(self.engine.start(MasterAddress(self.name, 7077), self))
            self.work = self.process.spawn(self._work())
            self.scenario.run(0.01)

    def stop(self) -> None:
        """Shut down cleanly. A master may discard its snapshot only if the store is intact."""
        if self.process is not None:
            held = self.held()
            self.work.cancel()
            closed = self.process.spawn(self.engine.close())
            self.scenario.run(5.0, closed.done)
            self.kill()
            self.scenario.check_accounted_for(held - self.held(), f"{self.name} stopped")

    def kill(self) -> None:
        if self.process is not None:
            self.process.inside(self.engine._require_zookeeper_client().client.kill)
            self.process.kill()
            self.process = None

    def disconnect(self, seconds: float) -> None:
        if self.process is not None:
            self.process.inside(lambda: self.engine._require_zookeeper_client().client.drop_server_connection(seconds))

    def prefetch(self) -> None:
        if self.process is not None:
            self.scenario.run(1.0, self.process.spawn(self.engine.peek()).done)

    def held(self) -> set[str]:
        """Return the acknowledged drivers in this master's snapshot, or in its snapshot file if the master is not running."""
        path = self.directory / "store-copy.json"
        snapshot = self.engine._snapshot if self.process is not None else path.exists() and backup.decode(path.read_bytes())
        return {name for _, name in snapshot.raws} & self.scenario.acknowledged if snapshot else set()

    async def _work(self) -> None:
        while True:
            await asyncio.sleep(self.scenario.runtime.random.uniform(0.2, 2.0) * (1 if self.epoch else 4))
            if self.scenario.automatic:
                with contextlib.suppress(CoordinationError):
                    await (self.change() if self.epoch else self.engine.peek())

    async def change(self, action: str = "") -> None:
        """Submit a driver or advance one by a state. Like the pipeline, act after the commit and reload after an error."""
        scenario, epoch, random = self.scenario, self.epoch, self.scenario.runtime.random
        states, self.states = self.states, None
        if states is None:
            states = {one.id: one.record["state"] for one in (await self.engine.load()).records if one.kind == "driver"}
        active = [driver for driver, state in states.items() if state in ("SUBMITTED", "RUNNING")]
        if action == "advance" or (not action and active and random.random() < 0.5):
            driver = random.choice(active)
            state = "RUNNING" if states[driver] == "SUBMITTED" else "FINISHED"
        else:
            driver, state = f"driver-{next(scenario.numbers)}", "SUBMITTED"
        await self.engine.commit([Write("driver", driver, {"state": state})], f"request-{next(scenario.numbers)}")
        scenario.runtime.note(f"{self.name}: {driver} is {state}")
        scenario.acknowledged.add(driver)
        if state == "RUNNING":
            if driver in scenario.started:
                scenario.runtime.fail(f"{driver} started twice")
            scenario.started.add(driver)
        if self.epoch is epoch:
            self.states = {**states, driver: state}

    def perform(self, action: str) -> None:
        assert self.process is not None
        task = self.process.spawn(self.change(action))
        self.scenario.run(1.0, task.done)
        task.result()

    def on_elected(self, epoch: Epoch) -> None:
        self.epoch, self.states = epoch, None
        self.scenario.check_epoch(self, epoch)

    def on_deposed(self, why: str) -> None:
        self.epoch = self.states = None

    def on_misconfigured(self, error: Misconfigured) -> None:
        self.scenario.runtime.fail(str(error))

    def on_suspended(self, why: str) -> None: ...

    def on_resumed(self) -> None: ...

    def on_leader(self, leader: MasterAddress | None) -> None: ...


class Scenario(logging.Handler):
    """Three masters and an ensemble on a virtual clock. The object also collects the masters' log."""

    def __init__(self, seed: int, directory: Path, monkeypatch: pytest.MonkeyPatch, automatic: bool = True) -> None:
        super().__init__()
        self.runtime, self.directory, self.automatic = Runtime(seed), directory, automatic
        self.zookeeper = MemoryZooKeeper(lambda: self.runtime.lag(0.05))
        self.zookeeper.install(monkeypatch)
        self.server = Process(self.runtime, "zookeeper")
        self.zookeeper.loop = self.server.loop
        for name, module in list(sys.modules.items()):
            if name.startswith("sparkd.coordination.") and hasattr(module, "now"):
                monkeypatch.setattr(module, "now", lambda: Now(int(self.runtime.time * 1000), self.runtime.time))
        monkeypatch.setattr(os, "fsync", lambda _: None)
        monkeypatch.setattr("sparkd.coordination.zookeeper.engine._accepts_tcp_connections", lambda *_: asyncio.sleep(0, True))
        self.masters = [Master(self, name) for name in "abc"]
        self.numbers = itertools.count()
        self.acknowledged: set[str] = set()
        self.started: set[str] = set()
        self.reported: set[str] = set()
        self.events: Counter[str] = Counter()
        self.epochs: list[list[Epoch]] = [[]]  # One list per period between data losses.

    @contextlib.contextmanager
    def running(self) -> Iterator[list[Master]]:
        """Start all masters, and check the invariants at the end."""
        logger = logging.getLogger("sparkd")
        logger.addHandler(self)
        try:
            for master in self.masters:
                master.start()
                self.run(1.0)
            yield self.masters
            self.zookeeper_up()
            for master in self.masters:
                master.start()
            self.run(SETTLE_S)
            assert any(master.engine.lease_left_s() > 0 for master in self.masters), self.trace()
        finally:
            logger.removeHandler(self)
            for process in (*self.runtime.processes, *self.runtime.graves):
                process.reap()

    def emit(self, record: logging.LogRecord) -> None:
        line = record.getMessage()
        self.runtime.note(line)
        self.events[line.split()[0]] += 1
        self.reported.update(re.findall(r"driver-\d+", line))
        if kept := re.match(r"event=copy_kept path=(\S+)", line):
            self.reported.update(name for _, name in backup.decode(Path(kept[1]).read_bytes()).raws)
        if record.exc_info:
            self.runtime.fail(f"{line}: {record.exc_info[1]!r}")

    def trace(self) -> str:
        return "\n".join([*self.runtime.trace[-80:], *self.runtime.failures])

    def run(self, seconds: float, done: Callable[[], bool] = lambda: False) -> None:
        """Advance the clock, and check that no running master discards a driver silently."""
        end = self.runtime.time + seconds
        while self.runtime.time < end and not done():
            held = {master: master.held() for master in self.masters if master.process is not None}
            self.runtime.run(min(end, self.runtime.time + 0.5))
            for master, before in held.items():
                self.check_accounted_for(before - master.held(), f"{master.name} replaced its snapshot")
            assert not self.runtime.failures, self.trace()

    def stored(self) -> set[str]:
        return {path.removeprefix(DRIVERS) for path in self.zookeeper.nodes if path.startswith(DRIVERS)}

    def check_accounted_for(self, discarded: set[str], when: str) -> None:
        dropped = discarded and discarded - self.stored() - self.reported
        assert not dropped, f"{self.trace()}\n{when} and silently dropped {sorted(dropped)}"

    def check_epoch(self, master: Master, epoch: Epoch) -> None:
        *earlier, current = self.epochs
        seen = list(current)
        # After a restore, the guarantee covers the period from which the snapshot was taken. A master that missed a whole period
        # between two data losses cannot know the epochs of that period.
        snapshot = master.engine._snapshot
        if snapshot is not None and not current:
            seen += [one for period in earlier if Epoch(snapshot.cluster_id, snapshot.number) in period for one in period]
        if any(one.cluster_id == epoch.cluster_id and one.number >= epoch.number for one in seen):
            self.runtime.fail(f"{master.name} leads with epoch {epoch.number}, but workers have seen {max(one.number for one in seen)}")
        current.append(epoch)

    def zookeeper_down(self) -> None:
        self.runtime.note("ZooKeeper stops")
        self.server.inside(self.zookeeper.stop)

    def zookeeper_up(self) -> None:
        if not self.zookeeper.running:
            self.runtime.note("ZooKeeper starts")
            self.server.inside(self.zookeeper.start)

    def lose_data(self) -> None:
        self.zookeeper_down()
        self.runtime.note("ZooKeeper loses its data")
        self.zookeeper.wipe()
        self.epochs.append([])

    def lose_data_and_masters(self) -> None:
        """Lose the data, and kill or stop some masters before they can react."""
        self.lose_data()
        for master in self.masters:
            if self.runtime.random.random() < (0.5 if master.epoch else 0.15):
                self.runtime.random.choice([master.kill, master.kill, master.stop])()

    def random_fault(self) -> None:
        random = self.runtime.random
        leaders = [master for master in self.masters if master.process is not None and master.epoch]
        master = random.choice(leaders if leaders and random.random() < 0.5 else self.masters)
        fault = random.choice(["stop", "stop", "kill", "disconnect", "partition", "outage", "elections", "data loss", "data loss"])
        self.runtime.note(f"fault: {fault}, {master.name}")
        match fault:
            case "stop":
                master.stop()
            case "kill":
                master.kill()
            case "disconnect":
                master.disconnect(random.choice([0.2, 15.0, 40.0]))
            case "outage":
                self.zookeeper_down()
            case "elections":
                for _ in range(3):
                    self.zookeeper_down()
                    self.zookeeper_up()
            case "partition":
                self.zookeeper_up()
                master.disconnect(25.0)
                self.run(18.0)
                if random.random() < 0.5:
                    self.lose_data_and_masters()
            case _:
                self.lose_data_and_masters()
        for _ in range(2):
            self.run(random.choice([0.0, 0.1, 1.5, 4.0, 12.0]))
            if random.random() < 0.6:
                self.zookeeper_up()
            for master in self.masters:
                if random.random() < 0.4:
                    master.start()
