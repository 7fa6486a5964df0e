"""A worker's journal with sample records."""

from __future__ import annotations

from pathlib import Path

from sparkd.core.values import ProcessRef, ProcessReport
from sparkd.processes.journal import Journal


def report(number: int, state: str = "RUNNING") -> ProcessReport:
    return ProcessReport(ProcessRef("driver", f"driver-{number}", 1), state, 1, 64)


async def filled(path: Path, count: int) -> Journal:
    journal = Journal(path)
    for number in range(count):
        await journal.append_report(report(number), wait_s=2.0)
    return journal
