"""Measures what the flush of a driver's results costs a job that only writes small files. TMPDIR selects the disk."""

from __future__ import annotations

import asyncio
import shutil
import sys
import time
from pathlib import Path

from sparkd.processes import result_sync
from sparkd.processes.runs import Run, ShimSpec

FILES = 10_000
RUNS = 3
PROGRAM = f"""
import os
for number in range({FILES}):
    directory = f"out/key={{number // 100}}"
    os.makedirs(directory, exist_ok=True)
    with open(f"{{directory}}/part-{{number}}", "wb") as file:
        file.write(b"x" * 1024)
"""


async def job_duration_s(scratch: Path, flush: bool) -> float:
    """Run the job in a real shim, and return the seconds until its exit is recorded."""
    logs = scratch / "driver-1/1"
    argv = [sys.executable, "-I", "-S", "-c", PROGRAM]
    spec = ShimSpec(argv, {}, logs, log_max_bytes=2**20, log_keep=1, terminate_timeout_s=1.0, results=logs if flush else None)
    run = Run(scratch / "control")
    began_s = time.monotonic()
    exit_ = await run.start(spec) or await run.read_exit_or_start_monitoring() or await run.wait_for_exit()
    duration_s = time.monotonic() - began_s
    if exit_.code != 0:
        raise RuntimeError(f"the job failed: {exit_}")
    result_sync.sync_process_directory(str(logs))  # The next job must not pay for this job's writes.
    return duration_s


def measure(scratch: Path) -> dict[str, list[float]]:
    """Run the job alternately without and with the flush, and return the values by row key."""
    added_s = []
    ratios = []
    for number in range(RUNS):
        without_s = asyncio.run(job_duration_s(scratch / f"without-{number}", flush=False))
        with_s = asyncio.run(job_duration_s(scratch / f"with-{number}", flush=True))
        added_s.append(with_s - without_s)
        ratios.append(with_s / without_s)
    shutil.rmtree(scratch)  # ext4 creates files slowly after a deletion, so the files stay until the last run has ended.
    return {"sync-time": added_s, "sync-ratio": ratios}
