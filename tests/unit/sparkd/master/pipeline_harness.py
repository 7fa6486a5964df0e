"""A master's pipeline with a scripted core and store."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from typing import Any

from support.polling import DEADLINE_S

from sparkd.core.effects import AckJournal, Answer, Effect, Outcome, Write
from sparkd.core.events import Event, KillAllDrivers, Paused, Tick, WorkerHeartbeat
from sparkd.core.states import MasterStatus
from sparkd.core.values import Now
from sparkd.http.interfaces import NotAlive
from sparkd.master.pipeline import MasterCounters, Pipeline


def ack(number: int) -> AckJournal:
    return AckJournal("w", number)


def write(name: str, value: object = 0) -> Write:
    return Write("driver", name, {"value": value})


class Core:
    """A fake core that returns the next prepared outcome for each event."""

    def __init__(self) -> None:
        self.outcomes: list[Outcome | Exception] = []
        self.events: list[Event] = []
        self.deadline: float | None = None
        self.workers: dict[str, Any] = {}
        self.paused: list[float] = []

    def handle_event(self, event: Event, now: Now) -> Outcome:
        if isinstance(event, Paused):
            self.paused.append(event.for_s)
            return Outcome()
        self.events.append(event)
        if isinstance(event, KillAllDrivers):
            return Outcome((write(f"asked-{event.token}"),), (Answer(event.token, True, "done"),))
        if isinstance(event, Tick) and not self.outcomes:
            return Outcome()
        outcome = self.outcomes.pop(0)
        if isinstance(outcome, Exception):
            raise outcome
        return outcome

    def next_deadline(self) -> float | None:
        return self.deadline


class Store:
    """A fake engine whose commits wait for `gate` and raise the exceptions in `errors`."""

    def __init__(self) -> None:
        self.gate = asyncio.Event()
        self.gate.set()
        self.batches: list[list[Write]] = []
        self.request_ids: list[str] = []
        self.errors: list[Exception] = []
        self.lease = 1.0
        self.under_way = 0
        self.before: Callable[[], object] = lambda: None

    def lease_left_s(self) -> float:
        return self.lease

    async def commit(self, batch: Sequence[Write], request_id: str) -> None:
        self.under_way += 1
        assert self.under_way == 1, "one transaction at a time"
        try:
            await self.gate.wait()
            self.before()
            self.request_ids.append(request_id)
            if self.errors:
                raise self.errors.pop(0)
            self.batches.append(list(batch))
        finally:
            self.under_way -= 1


class PipelineHarness:
    def __init__(self) -> None:
        self.core, self.store, self.figures = Core(), Store(), MasterCounters()
        self.out: list[Effect] = []
        self.stored: list[Outcome] = []
        self.broken: list[Exception] = []
        engine: Any = self.store
        core: Any = self.core
        self.line = Pipeline(
            core,
            engine,
            term="7-1",
            carry_out=self.out.append,
            stored=self.stored.append,
            broken=self.broken.append,
            refusal=lambda: NotAlive(MasterStatus.STANDBY, None),
            figures=self.figures,
        )

    def post(self, *outcomes: Outcome | Exception) -> None:
        for outcome in outcomes:
            self.core.outcomes.append(outcome)
            self.line.post_event(WorkerHeartbeat("w"))

    def ask(self) -> asyncio.Task[Answer]:
        return asyncio.create_task(self.line.apply_request(KillAllDrivers))


@asynccontextmanager
async def running_pipeline() -> AsyncIterator[PipelineHarness]:
    harness = PipelineHarness()
    async with asyncio.timeout(DEADLINE_S):
        yield harness
        harness.line.close()
        harness.store.gate.set()
        await harness.line.wait_until_stopped()


async def settle() -> None:
    for _ in range(10):
        await asyncio.sleep(0)
