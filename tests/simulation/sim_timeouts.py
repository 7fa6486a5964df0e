"""Invariant: time without a serving leader counts against no worker and no application, unless a host is still unreachable."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any
from unittest import mock

from sim_nodes import Sim

from sparkd.core import applications, recovery, workers
from sparkd.core.states import ApplicationState, MasterStatus
from sparkd.core.transitions import WorkerEvent

#: A timeout may expire this many seconds early, because a leader cannot detect a pause that ends before its next timer is due.
TOLERANCE_S = 0.6


class ServingTime:
    """Measures for how long each master has served, independently of the master's own accounting."""

    def __init__(self, sim: Sim) -> None:
        self.sim = sim
        self.served: dict[str, float] = defaultdict(float)
        self.serving: list[str] = []
        self.sampled = sim.runtime.time
        self.last_partitioned: dict[frozenset[str], float] = defaultdict(float)
        self.recovered: dict[str, float] = {}
        self.last_contact: dict[tuple[str, str], float] = {}

    def step(self) -> None:
        now = self.sim.runtime.time
        for name in self.serving:
            self.served[name] += now - self.sampled
        self.sampled = now
        for pair, (_, until) in self.sim.runtime.apart.items():
            self.last_partitioned[pair] = min(now, until)
        self.serving = [node.name for node in self.sim.masters if node.reported_status() is MasterStatus.ALIVE and not node.process.paused]

    def check(self, what: str, timeout_s: float, worker_id: str = "") -> None:
        master = _master()
        served = self.served[master] - max(self.recovered[master], self.last_contact.get((master, worker_id), 0.0))
        self.sim.counts["timed out"] += 1
        if served < timeout_s - TOLERANCE_S:
            self.sim.runtime.fail(f"{master}: {what} timed out after {served:.1f} s with a serving leader; the timeout is {timeout_s} s")

    def check_unreachable(self, host: str) -> None:
        """Check that a host that loses its executors was unreachable when the leader sent its last connection request."""
        self.sim.counts["host lost"] += 1
        reachable_s = self.sim.runtime.time - self.last_partitioned[frozenset((_master(), host))]
        if reachable_s > 1.0:
            self.sim.runtime.fail(f"{_master()}: {host} lost its executors, but has been reachable for {reachable_s:.1f} s")

    @contextmanager
    def patched(self) -> Iterator[None]:
        def recovered(*_: Any) -> None:
            self.recovered[_master()] = self.served[_master()]

        def received(worker: Any, _: Any) -> None:
            self.last_contact[_master(), worker.id] = self.served[_master()]

        def declared_dead(state: Any, worker: Any, event: WorkerEvent, *_: Any) -> None:
            if event is WorkerEvent.TIMED_OUT:
                self.check(worker.id, state.policy.worker_timeout_s, worker.id)

        def lost_executors(state: Any, worker: Any, cause: str, _: Any) -> None:
            if cause.endswith("is not responding"):
                self.check_unreachable(worker.info.host)

        def unconfirmed(state: Any, _: Any) -> None:
            for application in state.applications.values():
                if application.state is ApplicationState.UNKNOWN:
                    self.check(application.id, state.policy.worker_timeout_s)

        observers = (
            (recovery, "_recover_workers", recovered),
            (workers, "_record_heartbeat", received),
            (workers, "_declare_dead", declared_dead),
            (workers, "_mark_executors_lost", lost_executors),
            (applications, "finish_unconfirmed_applications", unconfirmed),
        )
        with ExitStack() as stack:
            for module, name, observer in observers:
                stack.enter_context(mock.patch.object(module, name, _observed(getattr(module, name), observer)))
            yield


def _master() -> str:
    return asyncio.get_running_loop().process.name


def _observed(function: Any, observer: Any) -> Any:
    def call(*arguments: Any) -> Any:
        observer(*arguments)
        return function(*arguments)

    return call
