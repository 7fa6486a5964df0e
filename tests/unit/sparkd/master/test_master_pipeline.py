"""Tests for the pipeline: group commit, the order of effects, and pending requests during failures."""

from __future__ import annotations

import asyncio

import pytest
from pipeline_harness import ack, running_pipeline, settle, write
from support.daemons.master_harness import until
from support.polling import DEADLINE_S

from sparkd.coordination.api import Interrupted, NotLeader, OutcomeUnknown, RecordTooLarge, StoreUnavailable
from sparkd.core.effects import Answer, Outcome, Write
from sparkd.core.events import KillAllDrivers, Tick, WorkerHeartbeat
from sparkd.core.transitions import UnexpectedEvent
from sparkd.http.interfaces import NotAlive, NotDurable
from sparkd.master import pipeline as module
from sparkd.master.pipeline import Broken, MasterCounters
from sparkd.util.clock import seconds_since_boot


async def test_effects_are_sent_only_after_their_writes_are_stored() -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("a"),), (ack(1),)))
        asked = harness.ask()
        harness.post(Outcome((), (ack(2),)))  # This has no writes, but must wait for the earlier write.
        await settle()
        assert (harness.out, harness.stored, asked.done()) == ([], [], False)
        assert len(harness.line) + harness.store.under_way >= 1 and harness.line.oldest_queued_event_age_s() >= 0
        harness.store.gate.set()
        assert (await asked).ok
        await settle()
        assert harness.out == [ack(1), ack(2)] and len(harness.stored) == 3


async def test_the_next_batch_accumulates_while_a_transaction_is_in_flight() -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("first"),), (ack(0),)))
        await settle()
        harness.post(*(Outcome((write(f"d{number}"),), (ack(number),)) for number in range(1, 30)))
        harness.store.gate.set()
        await until(lambda: len(harness.out) == 30)
        assert [len(batch) for batch in harness.store.batches] == [1, 29]
        assert harness.out == [ack(number) for number in range(30)]
        assert harness.figures.commits == 2 and harness.figures.writes == 30 and harness.figures.batch_max == 29
    assert len(set(harness.store.request_ids)) == 2 and all(name.startswith("7-1-") for name in harness.store.request_ids)


async def test_only_the_last_state_of_a_record_is_stored() -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("first"),)))
        await settle()
        harness.post(Outcome((write("a", 1), write("b", 1))), Outcome((write("a", 2),)), Outcome((Write("driver", "b", None),)))
        harness.store.gate.set()
        await until(lambda: len(harness.store.batches) == 2)
        assert {item.id: item.record for item in harness.store.batches[1]} == {"a": {"value": 2}, "b": None}


async def test_a_batch_stays_below_the_limit_of_a_transaction() -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("first"),)))
        await settle()
        harness.post(*(Outcome((write(f"d{number}", "x" * 200_000),), (ack(number),)) for number in range(8)))
        harness.store.gate.set()
        await until(lambda: len(harness.out) == 8)
        assert [len(batch) for batch in harness.store.batches] == [1, 3, 3, 2]


async def test_an_outcome_over_the_limit_is_stored_in_parts_and_then_released() -> None:
    async with running_pipeline() as harness:
        writes = tuple(write(f"d{number}", "x" * 200_000) for number in range(8))
        released: list[int] = []
        harness.store.before = lambda: released.append(len(harness.out))
        harness.post(Outcome(writes, (ack(1),)))
        await until(lambda: harness.out == [ack(1)])
        assert released == [0, 0, 0]
        assert [item.id for batch in harness.store.batches for item in batch] == [item.id for item in writes]


async def test_an_outcome_without_writes_needs_no_transaction() -> None:
    async with running_pipeline() as harness:
        harness.post(Outcome((), (ack(1),)), Outcome())
        await settle()
        assert harness.out == [ack(1)] and harness.store.batches == []


@pytest.mark.parametrize("error", [StoreUnavailable("disk full"), RecordTooLarge("too large"), RuntimeError("disk full: a defect")])
async def test_a_store_error_acknowledges_nothing_and_closes_the_pipeline(error: Exception) -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        asked = [harness.ask() for _ in range(3)]
        await settle()
        asked.append(harness.ask())  # behind the transaction that fails
        harness.store.errors.append(error)
        harness.store.gate.set()
        for task in asked:
            with pytest.raises(NotDurable, match=str(error).partition(":")[0]):
                await task
        assert len(harness.broken) == 1 and isinstance(harness.broken[0], type(error) if not isinstance(error, RuntimeError) else Broken)
        harness.post(Outcome((write("late"),), (ack(9),)))
        await settle()
        assert harness.out == [] and harness.store.batches == []
        with pytest.raises(NotAlive):
            await harness.line.apply_request(KillAllDrivers)
    assert harness.figures.failed_commits == 1


async def test_lost_leadership_fails_all_pending_requests() -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("a"),), (ack(1),)))
        first = harness.ask()
        await settle()
        second = harness.ask()
        harness.store.errors.append(NotLeader("gone"))
        harness.store.gate.set()
        for task in (first, second):
            with pytest.raises(NotAlive):
                await task
        assert harness.out == [] and isinstance(harness.broken[0], NotLeader)
    assert harness.figures.refused == 2


async def test_no_effect_is_sent_after_closing_during_a_commit() -> None:
    """on_deposed is called while a transaction is in flight, and that transaction then succeeds."""
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("a"),), (ack(1),)))
        asked = harness.ask()
        await settle()
        harness.line.close()
        with pytest.raises(NotAlive):
            await asked
        harness.store.gate.set()
        await harness.line.wait_until_stopped()
        assert harness.out == [] and harness.broken == [] and len(harness.store.batches) == 1


async def test_an_interrupted_transaction_is_tried_again_under_the_same_request_id() -> None:
    async with running_pipeline() as harness:
        harness.store.errors.append(Interrupted("suspended"))
        harness.line.suspend()
        harness.line.resume()
        asked = harness.ask()
        await settle()
        harness.line.suspend()
        await asyncio.sleep(0.05)
        assert not asked.done() and harness.store.batches == []
        harness.line.resume()
        assert (await asked).ok
        assert len(harness.store.request_ids) == 2 and len(set(harness.store.request_ids)) == 1


async def test_a_long_suspension_fails_pending_requests_and_reloads(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "SUSPENDED_WAIT_S", 0.02)
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        asked = harness.ask()
        await settle()
        harness.line.suspend()
        with pytest.raises(NotAlive):
            await asked
        with pytest.raises(NotAlive):
            await harness.line.apply_request(KillAllDrivers)
        assert harness.broken == []
        harness.line.resume()
        assert isinstance(harness.broken[0], Broken)


async def test_a_suspension_without_pending_requests_needs_no_reload(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "SUSPENDED_WAIT_S", 0.01)
    async with running_pipeline() as harness:
        harness.line.suspend()
        harness.post(Outcome((write("a"),), (ack(1),)))
        await asyncio.sleep(0.05)
        assert harness.store.batches == [] and harness.out == []
        harness.line.resume()
        await until(lambda: harness.out == [ack(1)])
        assert harness.broken == []


async def test_no_timeout_expires_during_a_suspension_and_the_core_gets_its_duration() -> None:
    """Workers and drivers cannot respond to a new leader while it is suspended."""
    began = seconds_since_boot()
    async with running_pipeline() as harness:
        harness.line.suspend()
        harness.core.deadline = seconds_since_boot()
        harness.line._arm_tick_timer()
        await asyncio.sleep(0.15)
        harness.line.suspend()
        assert harness.core.events == [] and harness.core.paused == []
        harness.line.resume()
        assert len(harness.core.paused) == 1 and 0.15 <= harness.core.paused[0] <= seconds_since_boot() - began
        harness.line.resume()
        assert len(harness.core.paused) == 1
        await until(lambda: Tick() in harness.core.events)
        harness.core.deadline = None


async def test_an_expired_lease_holds_back_all_effects() -> None:
    """The master is paused after the commit. It must not acknowledge the request, because it may no longer be the leader."""
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("a"),), (ack(1), ack(2))))
        asked = harness.ask()
        await settle()
        harness.store.lease = 0.0
        harness.store.gate.set()
        await asyncio.sleep(0.05)
        assert len(harness.store.batches) == 1 and harness.out == [] and not asked.done()
        harness.store.lease = 1.0
        assert (await asked).ok and harness.out == [ack(1), ack(2)]


@pytest.mark.parametrize(
    "error",
    [
        KeyError("driver d1 cannot handle 'reported running' in state FINISHED"),
        UnexpectedEvent("driver d1", "FINISHED", "reported running", ()),
    ],
)
async def test_every_error_in_the_core_causes_a_reload(error: Exception, caplog: pytest.LogCaptureFixture) -> None:
    async with running_pipeline() as harness:
        harness.post(error, Outcome((write("a"),), (ack(1),)))
        await settle()
        assert isinstance(harness.broken[0], Broken) and harness.out == [] and harness.store.batches == []
    assert harness.figures.failed_events == 1
    assert "driver d1 cannot handle 'reported running' in state FINISHED" in caplog.text


async def test_one_worker_that_keeps_causing_errors_is_ignored() -> None:
    figures = MasterCounters()

    async def reloads(worker_id: str) -> bool:
        async with running_pipeline() as harness:
            harness.line._figures = figures
            harness.core.outcomes.append(KeyError("a defect"))
            harness.line.post_event(WorkerHeartbeat(worker_id))
        return bool(harness.broken)

    assert [await reloads("w1") for _ in range(3)] == [True, True, False]
    assert [await reloads("w2") for _ in range(3)] == [True, True, True]


async def test_a_request_that_was_stored_in_part_is_not_reported_as_not_stored(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "BATCH_WRITES", 1)
    async with running_pipeline() as harness:
        harness.core.outcomes.append(Outcome((write("a"), write("b")), (Answer(1, True, ""),)))
        harness.store.before = lambda: harness.store.batches and harness.store.errors.append(StoreUnavailable("disk full"))
        with pytest.raises(NotDurable, match="may have been stored") as raised:
            await harness.line.apply_request(lambda token: WorkerHeartbeat("w"))
        assert raised.value.uncertain


async def test_a_write_with_an_unknown_outcome_is_reported_as_possibly_stored() -> None:
    async with running_pipeline() as harness:
        harness.store.errors.append(OutcomeUnknown("the lock cannot be checked"))
        with pytest.raises(NotDurable, match="the lock cannot be checked") as raised:
            await harness.ask()
        assert raised.value.uncertain and isinstance(harness.broken[0], OutcomeUnknown)


async def test_a_request_that_causes_an_error_in_the_core_fails() -> None:
    async with running_pipeline() as harness:
        harness.core.outcomes.append(KeyError("a defect"))
        with pytest.raises(NotDurable, match="internal error"):
            await harness.line.apply_request(lambda token: WorkerHeartbeat("w"))


async def test_ticks_come_when_they_are_due() -> None:
    async with running_pipeline() as harness:
        begun = seconds_since_boot()
        harness.core.deadline = begun + 0.05
        harness.line.queue_recovery_writes_and_commands(Outcome())
        await until(lambda: harness.core.events)
        assert isinstance(harness.core.events[0], Tick) and seconds_since_boot() >= begun + 0.05
        harness.core.deadline = None


async def test_a_sooner_deadline_replaces_a_later_one() -> None:
    async with running_pipeline() as harness:
        harness.core.deadline = seconds_since_boot() + 3600
        harness.line.queue_recovery_writes_and_commands(Outcome())
        harness.core.deadline = seconds_since_boot() + 0.02
        harness.post(Outcome())
        await until(lambda: len(harness.core.events) == 2)
        harness.core.deadline = None


async def test_a_deadline_that_no_tick_moves_does_not_keep_the_loop_busy() -> None:
    async with running_pipeline() as harness:
        harness.core.deadline = seconds_since_boot() - 1
        harness.line.queue_recovery_writes_and_commands(Outcome())
        began_s = seconds_since_boot()
        await until(lambda: len(harness.core.events) > 10)
        assert seconds_since_boot() - began_s > 0.2  # Load can only lengthen this time.


async def test_ticks_with_an_outcome_follow_each_other_immediately(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "IDLE_TICK_S", 60.0)  # A single idle delay would time the test out.
    async with running_pipeline() as harness:
        harness.core.deadline = seconds_since_boot() - 1
        harness.core.outcomes = [Outcome((), (ack(number),)) for number in range(100)]
        harness.line.queue_recovery_writes_and_commands(Outcome())
        await until(lambda: len(harness.out) == 100)
        harness.core.deadline = None


async def test_a_barrier_waits_for_all_earlier_events() -> None:
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("a"),), (ack(1),)))
        waiting = asyncio.create_task(harness.line.wait_for_earlier_events())
        await settle()
        assert not waiting.done()
        harness.store.gate.set()
        await waiting
        assert harness.out == [ack(1)]


async def test_the_queue_is_bounded_while_the_store_is_stalled(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "QUEUE_LIMIT", 10)
    async with running_pipeline() as harness:
        harness.store.gate.clear()
        harness.post(Outcome((write("first"),)))
        await settle()
        harness.post(*(Outcome((write(f"d{number}"),)) for number in range(10)))
        with pytest.raises(NotDurable, match="try again"):
            await harness.line.apply_request(KillAllDrivers)
        harness.post(*(Outcome((write(f"e{number}"),)) for number in range(11)))
        assert isinstance(harness.broken[0], Broken)
        await asyncio.wait_for(harness.line.wait_for_queue_capacity(), DEADLINE_S)
