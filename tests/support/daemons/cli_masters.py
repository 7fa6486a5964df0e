"""Fake masters with real HTTP servers. They run on a background event loop, because the clients under test block."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Coroutine
from types import TracebackType
from typing import Any, TypeVar

from sparkd.client.rest import Address
from sparkd.coordination.api import MasterAddress
from sparkd.core.states import MasterStatus
from sparkd.http.server import RunningServers, start_master_servers
from support.daemons.http_fakes import FakeMaster, master_settings
from support.polling import DEADLINE_S

T = TypeVar("T")


class Masters:
    """A context manager that serves `count` fake masters. The first master starts as the leader."""

    def __init__(self, count: int = 1, **rest: Any) -> None:
        self.daemons = [
            FakeMaster(settings=master_settings(**rest), reported_status=MasterStatus.STANDBY, led_by=None) for _ in range(count)
        ]
        self.running: list[RunningServers] = []
        self.loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self.loop.run_forever, daemon=True)

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the masters' event loop and return its result."""
        return asyncio.run_coroutine_threadsafe(work, self.loop).result(DEADLINE_S)

    def __enter__(self) -> Masters:
        self._thread.start()
        self.running = [self.run(start_master_servers(daemon)) for daemon in self.daemons]
        self.lead(0)
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        for running in self.running:
            self.run(running.close())
        self.loop.call_soon_threadsafe(self.loop.stop)
        self._thread.join(DEADLINE_S)
        # The runner cancels the remaining requests and closes the loop. Otherwise they would log errors during a later test.
        runner = asyncio.Runner(loop_factory=lambda: self.loop)
        runner.get_loop()
        runner.close()

    def __getitem__(self, index: int) -> FakeMaster:
        return self.daemons[index]

    @property
    def addresses(self) -> list[Address]:
        return [("127.0.0.1", running.rest_port) for running in self.running]

    @property
    def text(self) -> str:
        return ",".join(f"{host}:{port}" for host, port in self.addresses)

    def lead(self, index: int | None, known: bool = True) -> None:
        """Make master `index` the leader, or no master if it is None. If `known` is set, the standbys report the leader's address."""
        for number, daemon in enumerate(self.daemons):
            daemon.reported_status = MasterStatus.ALIVE if number == index else MasterStatus.STANDBY
            daemon.led_by = None
            if index is not None and known:
                host, port = self.addresses[index]
                daemon.led_by = MasterAddress(host, 7077, "", f"http://{host}:{port}")
