"""Start a coordination engine, and wait until it leads."""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

from sparkd.coordination.api import Engine
from sparkd.settings import RecoverySettings
from support.daemons.coordination_suite import Master

DRIVER = ("driver", "d", {"n": 1})
ZOOKEEPER = RecoverySettings(mode="ZOOKEEPER", zookeeper_url="memory:2181", session_timeout_s=60.0, state_dir=Path("/nonexistent"))


@contextlib.asynccontextmanager
async def leading(engine: Engine) -> AsyncIterator[Master]:
    master = Master("a")
    master.engine = engine
    await engine.start(master.address, master)
    try:
        await master.wait_for("elected")
        await engine.load()
        yield master
    finally:
        await engine.close()
