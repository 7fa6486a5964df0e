"""A worker with logs, and the types that the tests of the job commands share."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from support.daemons.cli_masters import Masters
from support.daemons.http_fakes import FakeWorker, report

from sparkd.core.events import SubmitDriver
from sparkd.core.values import DriverDescription
from sparkd.http.server import RunningServers
from sparkd.processes.logs import LogSlice, read_log_at_absolute_offset

Captured = pytest.CaptureFixture[str]
COMMAND = DriverDescription("command", argv=("true",), memory_mb=512)


@dataclass
class WorkerWithLogs(FakeWorker):
    directory: Path = Path()

    def read_output(self, owner: str, number: int, name: str, offset: int | None, length: int) -> LogSlice:
        return read_log_at_absolute_offset(self.directory / owner / str(number), name, 0, offset, length)


@dataclass
class Harness:
    masters: Masters
    worker: RunningServers
    directory: Path

    def write(self, process: str, stdout: str = "", stderr: str = "") -> None:
        (self.directory / process).mkdir(parents=True)
        (self.directory / process / "stdout").write_text(stdout)
        (self.directory / process / "stderr").write_text(stderr)

    def failed_driver(self, stdout: str, stderr: str) -> str:
        driver_id = self.masters[0].handle(SubmitDriver(0, replace(COMMAND, queue="etl", submitted_by="alice"))).id
        self.write(f"{driver_id}/1", stdout, stderr)
        self.masters[0].handle(report(driver_id, "FAILED", 1, exit_code=3, message="exit code 3"))
        return driver_id
