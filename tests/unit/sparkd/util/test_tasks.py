"""Tests for background loops that are restarted after an exception."""

from __future__ import annotations

import asyncio

import pytest
from support.polling import DEADLINE_S

from sparkd.util import tasks


def test_an_exception_is_logged_and_the_loop_restarts(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    monkeypatch.setattr(tasks, "DEFECT_PAUSE_S", 0.0)
    rounds = []

    async def minding() -> None:
        rounds.append(len(rounds))
        if len(rounds) < 3:
            raise KeyError("nobody thought of it")

    asyncio.run(tasks.restart_on_error(minding))
    assert rounds == [0, 1, 2]
    assert [record.getMessage() for record in caplog.records] == ["event=defect where=minding"] * 2


async def test_cancellation_stops_the_loop() -> None:
    task = asyncio.create_task(tasks.restart_on_error(asyncio.Event().wait))
    await asyncio.sleep(0)
    task.cancel()
    done, _ = await asyncio.wait([task], timeout=DEADLINE_S)
    assert done == {task} and task.cancelled()
