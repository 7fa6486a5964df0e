"""Test helpers that connect a real worker to a scripted master over loopback."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import sys
from collections.abc import AsyncIterator
from pathlib import Path
from unittest import mock

from sparkd.core.features import JOB_OPTIONS
from sparkd.core.values import DriverDescription, Epoch, ProcessRef, ProcessReport
from sparkd.processes.control_dir import find_worker_directories
from sparkd.processes.files import Lock, WorkDirError
from sparkd.rpc import control
from sparkd.rpc import messages as wire
from sparkd.settings import WebSettings, WorkerSettings
from sparkd.worker import daemon as worker_module
from sparkd.worker.daemon import Worker
from support.daemons import async_polling
from support.polling import DEADLINE_S
from support.project import ROOT

SECRET = b"a cluster secret for tests"


def settings(work_dir: Path, *ports: int, **other: object) -> WorkerSettings:
    defaults: dict[str, object] = {"cores": 8, "memory_mb": 8192, "driver_terminate_timeout_s": 2.0, "web": WebSettings("127.0.0.1", 0)}
    masters = tuple(("127.0.0.1", port) for port in ports)
    return WorkerSettings("127.0.0.1", masters, work_dir=work_dir, cluster_secret=SECRET, **(defaults | other))  # type: ignore[arg-type]


def command(*argv: str, supervise: bool = False, **other: object) -> DriverDescription:
    return DriverDescription("command", "test", argv, supervise=supervise, memory_mb=64, **other)  # type: ignore[arg-type]


def shell(script: str, supervise: bool = False) -> DriverDescription:
    return command("/bin/sh", "-c", script, supervise=supervise)


def ref(number: int = 1, owner: str = "driver-1") -> ProcessRef:
    return ProcessRef("driver", owner, number)


until = async_polling.until


class Master:
    """A scripted master that sends the test's commands and records the messages from workers."""

    def __init__(self, cluster: str = "c1", number: int = 1) -> None:
        self.epoch = Epoch(cluster, number)
        self.leads = True
        self.features: tuple[str, ...] = (JOB_OPTIONS,)
        self.accepts = True
        self.acknowledges = True
        self.drop: tuple[ProcessRef, ...] = ()
        self.messages: list[wire.Message] = []
        self.registers: list[wire.Register] = []
        self.connections: list[control.Connection] = []
        self.server: control.ControlServer | None = None
        self.port = 0
        self.echoes = True

    async def start(self, port: int = 0) -> Master:
        self.server = await control.serve("127.0.0.1", port, SECRET, self._serve)
        self.port = self.server.port
        return self

    async def stop(self) -> None:
        if self.server is not None:
            await self.server.close()

    async def _serve(self, connection: control.Connection) -> None:
        self.connections.append(connection)
        connection.send(wire.Leading(self.epoch) if self.leads else wire.Standby(None, self.features))
        try:
            while True:
                self._take(connection, await connection.receive())
        finally:
            self.connections.remove(connection)

    def _take(self, connection: control.Connection, message: wire.Message) -> None:
        self.messages.append(message)
        entries: tuple[ProcessReport, ...] = ()
        if isinstance(message, wire.Register):
            self.registers.append(message)
            if self.accepts:
                last = max((reported.seq for reported in message.processes), default=0) if self.acknowledges else 0
                connection.send(wire.Accepted(self.epoch, self.drop, last))
        elif isinstance(message, wire.Journal):
            entries = message.entries
        elif isinstance(message, wire.Heartbeat) and message.sent_s is not None and self.echoes:
            connection.send(wire.Ack(self.epoch, 0, message.sent_s))
        for entry in entries:
            if self.acknowledges and entry.seq:
                connection.send(wire.Ack(self.epoch, entry.seq))

    def send(self, message: wire.Message) -> None:
        for connection in self.connections:
            connection.send(message)

    def launch(self, description: DriverDescription, which: ProcessRef | None = None) -> None:
        self.send(wire.LaunchDriver(self.epoch, which or ref(), description))

    def end(self, which: ProcessRef | None = None, why: str = "killed by request") -> None:
        self.send(wire.End(self.epoch, which or ref(), why))

    def entries(self) -> list[ProcessReport]:
        """Return all reports received so far in order, including those in registrations."""
        found: list[ProcessReport] = []
        for message in self.messages:
            if isinstance(message, wire.Register):
                found += message.processes
            elif isinstance(message, wire.Journal):
                found += message.entries
        return found

    async def report(self, state: str, which: ProcessRef | None = None) -> ProcessReport:
        wanted = which or ref()
        return await until(
            lambda: next((entry for entry in self.entries() if entry.ref == wanted and entry.state == state), None), f"{wanted} {state}"
        )

    async def registered(self, times: int = 1) -> wire.Register:
        await until(lambda: len(self.registers) >= times, f"register {times}")
        return self.registers[times - 1]


@contextlib.asynccontextmanager
async def working(given: WorkerSettings, how: str = "stop", log_copy_timeout_s: float = 0) -> AsyncIterator[Worker]:
    """Run a worker in this process. At exit, `how` selects whether it stops or leaves its processes."""
    worker = Worker(given)
    task = asyncio.create_task(worker.run())
    try:
        await until(lambda: worker.worker_id() or task.done(), "worker runs")
        yield worker
    finally:
        with mock.patch.object(worker_module, "LOG_COPY_TIMEOUT_S", log_copy_timeout_s):  # The scripted master copies no logs.
            worker._request_shutdown(how)
            assert await task == 0


class Separate:
    """A worker that runs as a subprocess, so that a test can kill it."""

    def __init__(self, work_dir: Path, port: int) -> None:
        self.work_dir, self.port = work_dir, port
        self.process: asyncio.subprocess.Process | None = None

    async def start(self) -> Separate:
        environ = {**os.environ, "PYTHONPATH": f"{ROOT}/daemons:{ROOT}/tests"}
        self.process = await asyncio.create_subprocess_exec(
            *(sys.executable, __file__, str(self.work_dir), str(self.port)), stderr=asyncio.subprocess.DEVNULL, env=environ
        )
        return self

    async def end(self, number: signal.Signals) -> int:
        assert self.process is not None
        self.process.send_signal(number)
        code = await asyncio.wait_for(self.process.wait(), DEADLINE_S)
        # A shim that was being forked when the worker was killed also holds the lock until it calls exec.
        await until(self._let_go, "the work directory is free")
        return code

    def _let_go(self) -> bool:
        try:
            Lock(find_worker_directories(self.work_dir)).release_lock()
        except WorkDirError:
            return False
        return True


def main() -> None:
    worker_module.FINAL_ACK_TIMEOUT_S = DEADLINE_S / 2  # The scripted master always acknowledges, but can be slow.
    worker_module.LOG_COPY_TIMEOUT_S = 0
    os.environ.pop("INVOCATION_ID", None)  # The worker must not query the systemd unit that runs the tests.
    sys.exit(asyncio.run(worker_module.run_worker(settings(Path(sys.argv[1]), int(sys.argv[2])))))


if __name__ == "__main__":
    main()
