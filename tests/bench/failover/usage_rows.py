"""Measures what usage sampling costs a worker."""

from __future__ import annotations

import asyncio
import sys
import time
from pathlib import Path

from support.daemons.worker_harness import Master, command, ref, settings, until, working

DRIVERS, WINDOW_S = 32, 30.0
#: Like PySpark's daemon, each driver has forks that share its memory. Those are the most expensive processes to measure.
PROGRAM = "import os, time; shared = b'x' * (64 << 20); os.fork() and os.fork(); time.sleep(600)"


async def sampling_cost(work_dir: Path) -> float:
    """Return the CPU time of a worker's samples as a percentage of one core. The worker's other idle work is included."""
    master = await Master().start()
    async with working(settings(work_dir, master.port, cores=DRIVERS)) as worker:
        await master.registered()
        for number in range(DRIVERS):
            master.launch(command(sys.executable, "-c", PROGRAM), ref(owner=f"driver-{number}"))
        await until(
            lambda: sum(one.usage is not None and one.usage.memory_mb >= 64 for one in worker.running_processes()) == DRIVERS, timeout_s=120
        )
        began_s = time.process_time()
        await asyncio.sleep(WINDOW_S)
        spent_s = time.process_time() - began_s
    await master.stop()
    return 100 * spent_s / WINDOW_S
