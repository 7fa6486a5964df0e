"""A growing queue does not lengthen the pauses of the garbage collector."""

from __future__ import annotations

import asyncio
import gc

import pytest
from support.daemons.master_harness import TRUE, MasterHarness

from sparkd.core.entities import Driver
from sparkd.master import term


async def test_a_full_collection_visits_only_the_newest_drivers(harness: MasterHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(term, "FREEZE_DRIVERS", 100, raising=False)
    master = await harness.leading()
    for _ in range(11):
        await asyncio.gather(*(master.submit(TRUE) for _ in range(50)))
    assert sum(isinstance(one, Driver) for one in gc.get_objects()) <= 100
