"""The leader's event pipeline: applies events to the scheduler (sparkd.core), stores the writes, and then sends the commands.

The result of one event is an `Outcome`. It consists of writes to the store and of effects, which are commands, notifications and answers.

Each event is applied in memory immediately, and its writes are queued. One transaction is in flight while the next batch accumulates.
Effects are performed in event order, after all writes up to their event are stored. They are performed only while the leader holds a valid
lease, which is its time-limited permission to lead.

The in-memory state can contain changes that are not stored yet, so readers must await `wait_until_stored` before they respond. After an
error, the in-memory state may no longer match the store and is discarded. Errors are handled as follows:

- NotLeader: the pipeline closes, and pending requests get NotAlive. A retry with the same request id on the next leader is deduplicated.
- Interrupted, or an expired lease: the pipeline pauses until `resume`. After SUSPENDED_WAIT_S, pending requests get NotAlive, and the
  cluster is reloaded on resume (Broken), so that a rejected request cannot take effect later. Only a transaction that was already in
  flight may have been stored. Its error is marked `uncertain`, and a retry with the same request id is safe.
- StoreUnavailable, RecordTooLarge, OutcomeUnknown and any other engine error: pending requests get NotDurable, the pipeline closes,
  and its owner reloads the cluster from the store, which is authoritative.
"""

from __future__ import annotations

import asyncio
import json
import logging
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from time import perf_counter

from ..coordination.api import Engine, Interrupted, NotLeader, OutcomeUnknown, RecordTooLarge, StoreUnavailable
from ..core.cluster import Cluster
from ..core.effects import Answer, Effect, Outcome, Write
from ..core.events import Event, Paused, Tick, WorkerRegistered
from ..core.transitions import UnexpectedEvent
from ..errors import NotAlive, NotDurable
from ..util.clock import now, seconds_since_boot

log = logging.getLogger(__name__)

#: Maximum bytes per transaction. This exceeds the largest record, and leaves space for paths within ZooKeeper's jute.maxbuffer (1 MiB).
BATCH_BYTES = 768 * 1024
#: Maximum records per transaction.
BATCH_WRITES = 1000
#: Requests are rejected when this many events are waiting to be stored, so that a stalled store cannot exhaust memory.
QUEUE_LIMIT = 50_000
#: Seconds after which pending requests fail while leadership is suspended.
SUSPENDED_WAIT_S = 5.0
#: The pipeline pauses when the leader's time-limited permission to lead (its lease) expires. It then checks for a renewal at this interval,
#: in seconds.
LEASE_POLL_S = 0.02
#: An exception in the scheduler makes the leader reload its state, and all workers then register again. A worker whose messages cause the
#: exception could therefore keep the leader reloading forever. To prevent this, a worker that causes two exceptions within this many
#: seconds is ignored for the same number of seconds. At most one worker is ignored at a time. If several workers trigger an exception, the
#: cause is probably not in those workers.
DEFECT_RELOAD_S = 60.0
#: Number of recent events whose processing time is kept for the quantile metric.
EVENTS_KEPT = 4096
#: Minimum seconds between two Tick events, which make the scheduler check its timeouts. TICK_S applies after a Tick that changed something,
#: and IDLE_TICK_S after a Tick that changed nothing.
TICK_S, IDLE_TICK_S = 0.001, 0.05
#: The pipeline's timer fires at least once in this many seconds. A gap of more than twice this time means that the process or its host was
#: paused.
PULSE_S = 0.25
#: A timer delay of up to this many seconds is treated as jitter of the event loop, and does not extend the timeouts.
JITTER_S = 0.02
#: A pause of more than this many seconds is logged.
LATE_S = 2.0


class Broken(Exception):
    """The in-memory state may differ from the store, so the cluster must be reloaded."""


@dataclass(slots=True)
class MasterCounters:
    """A master's counters since the process started. Times are in seconds."""

    commits: int = 0
    writes: int = 0
    batch_max: int = 0
    persist_sum_s: float = 0.0
    persist_max_s: float = 0.0
    events: int = 0
    failed_commits: int = 0
    failed_events: int = 0
    refused: int = 0  # requests answered with NotAlive or NotDurable
    reloads: int = 0
    worker_defect_s: dict[str, float] = field(default_factory=dict)  # by worker id: when one of its events last caused an error
    ignored_worker: str = ""  # The id of a worker that is ignored because its events keep causing exceptions (see DEFECT_RELOAD_S).
    ignored_until_s: float = float("-inf")
    handle_s: deque[float] = field(default_factory=lambda: deque(maxlen=EVENTS_KEPT))  # processing times of recent events

    def record_commit_metrics(self, writes: int, took_s: float) -> None:
        """Count a durable transaction."""
        self.commits += 1
        self.writes += writes
        self.batch_max = max(self.batch_max, writes)
        self.persist_sum_s += took_s
        self.persist_max_s = max(self.persist_max_s, took_s)


@dataclass(slots=True)
class _Entry:
    """The writes and commands that resulted from one event, queued until the writes are stored."""

    outcome: Outcome
    since: float  # When the entry was queued (CLOCK_BOOTTIME).
    size: int = field(init=False)

    def __post_init__(self) -> None:
        self.size = sum(map(_estimate_write_bytes, self.outcome.writes))


class Pipeline:
    """Applies events to one in-memory Cluster, stores the changes, and then sends the resulting commands.

    When the leader reloads its state from the store, it replaces both the Cluster and the Pipeline.
    """

    def __init__(
        self,
        cluster: Cluster,
        engine: Engine,
        *,
        term: str,
        carry_out: Callable[[Effect], None],
        stored: Callable[[Outcome], None],
        broken: Callable[[Exception], None],
        refusal: Callable[[], Exception],
        figures: MasterCounters,
    ) -> None:
        """Start the pipeline. `term` is the prefix of transaction ids, which must be unique across all leaders of the cluster.

        Callbacks run on the event loop. carry_out: performs each effect except Answer. stored: receives each outcome once it is durable.
        broken: receives the error that closed the pipeline, once, after pending requests have failed. refusal: creates the error for
        requests that fail because this master is not the leader.
        """
        self.cluster = cluster
        self._engine, self._term = engine, term
        self._carry_out, self._stored, self._broken, self._refusal = carry_out, stored, broken, refusal
        self._figures = figures
        self._queue: deque[_Entry] = deque()
        self._taken = self._done = 0  # total entries queued, and total entries stored and released
        # The callers that are waiting in `wait_until_stored`, oldest first. Each item is (count, future). The future is completed when
        # `_done` reaches that count.
        self._readers: deque[tuple[int, asyncio.Future[None]]] = deque()
        self._waiting: dict[int, asyncio.Future[Answer]] = {}
        self._begun: set[int] = set()  # The tokens (keys of `_waiting`) of the requests whose writes may already be in the store.
        self._partly_stored = False  # True while an event that needs several transactions is only partly stored.
        self._token = self._request = 0
        self._loop = asyncio.get_running_loop()
        self._filled, self._running = asyncio.Event(), asyncio.Event()
        self._running.set()
        self._suspend_timer: asyncio.TimerHandle | None = None
        self._tick: asyncio.TimerHandle | None = None
        self._tick_at = 0.0
        self._tick_min_s = TICK_S
        self._reload_reason = ""
        self._served_s = seconds_since_boot()  # The last time at which this master was confirmed to be serving as leader.
        self._interrupted = False  # True if leadership was suspended or the lease expired since `_served_s`.
        self._closed = False
        self._task = self._loop.create_task(self._run_commit_loop())

    # Input

    def queue_recovery_writes_and_commands(self, recovered: Outcome) -> None:
        """Queue the writes and commands that resulted from loading the store (Cluster.recover_from_records), and start the timer."""
        self._queue_writes_and_commands(recovered)

    def post_event(self, event: Event) -> None:
        """Apply an event without waiting for a response. If the scheduler raises, the error is logged and the cluster state is reloaded."""
        figures = self._figures
        if self._closed or (
            figures.ignored_worker and _event_worker_id(event) == figures.ignored_worker and seconds_since_boot() < figures.ignored_until_s
        ):
            return
        try:
            self._apply_event(event)
        except Exception as error:
            self._reload_after_scheduler_error(event, error)

    async def apply_request(self, event: Callable[[int], Event]) -> Answer:
        """Apply a request to the cluster state, and return the scheduler's answer once the change is durable.

        `event` builds the request from a token, a number that matches the answer to the request. Raises NotAlive, NotDurable.
        """
        if self._closed or not self._running.is_set():
            self._figures.refused += 1
            raise self._refusal()
        if len(self._queue) >= QUEUE_LIMIT:
            self._figures.refused += 1
            raise NotDurable("too many changes are waiting to be written to the state store; try again later")
        self._token += 1
        token = self._token
        request = event(token)
        future: asyncio.Future[Answer] = self._loop.create_future()
        self._waiting[token] = future
        try:
            try:
                self._apply_event(request)
            except Exception as error:
                del self._waiting[token]
                self._reload_after_scheduler_error(request, error)
                raise NotDurable(f"internal error: {error}") from error
            return await future
        finally:
            self._waiting.pop(token, None)

    async def wait_for_earlier_events(self) -> None:
        """Wait until all earlier events are durable and the resulting commands have been sent. Raises NotAlive, NotDurable."""
        self._token += 1
        token = self._token
        future = self._waiting[token] = self._loop.create_future()
        try:
            self._queue_writes_and_commands(Outcome(effects=(Answer(token, True, ""),)))
            if self._closed:
                raise self._refusal()
            await future
        finally:
            self._waiting.pop(token, None)

    async def wait_until_stored(self) -> bool:
        """Wait until the current in-memory state is stored. Return False as soon as this master is not the leader.

        Use this method for read-only requests. If a wait in `wait_for_earlier_events` fails, the leader may have to reload its state to
        undo the request. A read-only request has nothing to undo, so a failed wait here never causes a reload.
        """
        taken = self._taken
        waiter: asyncio.Future[None] | None = None
        while not self._closed and self._running.is_set() and (left_s := self._engine.lease_left_s()) > 0.0:
            if self._done >= taken:
                return True
            if waiter is None or waiter.done():
                if not self._readers or self._readers[-1][0] < taken:  # Readers of the same state share one future.
                    self._readers.append((taken, self._loop.create_future()))
                waiter = self._readers[-1][1]
            await asyncio.wait([waiter], timeout=left_s)
        return False

    def _wake_commit_waiters(self, done: int) -> None:
        while self._readers and self._readers[0][0] <= done:
            self._readers.popleft()[1].set_result(None)

    async def wait_for_queue_capacity(self) -> None:
        """Wait while the write queue is long. This applies backpressure to the workers' connections."""
        while len(self._queue) > QUEUE_LIMIT // 5 and not self._closed:
            await asyncio.sleep(LEASE_POLL_S)

    def __len__(self) -> int:
        """Return the number of events that are waiting to be stored."""
        return len(self._queue)

    def oldest_queued_event_age_s(self) -> float:
        """Return how many seconds the oldest queued event has waited."""
        return seconds_since_boot() - self._queue[0].since if self._queue else 0.0

    # Leadership

    def suspend(self) -> None:
        """Stop storing and sending until `resume`."""
        self._interrupted = True
        self._running.clear()
        self._wake_commit_waiters(self._taken)
        if self._suspend_timer is None and not self._closed:
            self._suspend_timer = self._loop.call_later(SUSPENDED_WAIT_S, self._on_suspend_timeout)

    def resume(self) -> None:
        """Resume storing and sending after `suspend`. If requests were rejected in the meantime, trigger a reload of the state instead."""
        if self._suspend_timer is not None:
            self._suspend_timer.cancel()
            self._suspend_timer = None
        self._running.set()
        self._check_serving_and_track_pauses()
        if self._reload_reason:
            self._close_after_error(Broken(self._reload_reason))

    def _on_suspend_timeout(self) -> None:
        if self._fail_pending_requests(self._refusal):
            self._reload_reason = "requests were rejected while leadership was suspended"

    def close(self) -> None:
        """Close the pipeline. Pending requests fail with NotAlive, and no further commands are sent."""
        self._closed = True
        for timer in (self._suspend_timer, self._tick):
            if timer is not None:
                timer.cancel()
        self._queue.clear()
        self._fail_pending_requests(self._refusal)
        self._running.set()
        self._filled.set()
        self._wake_commit_waiters(self._taken)

    async def wait_until_stopped(self) -> None:
        """Wait for the transaction in flight, because an engine accepts only one transaction at a time."""
        await asyncio.wait([self._task])

    # Applying events to the scheduler

    def _apply_event(self, event: Event) -> None:
        self._figures.events += 1
        begun = perf_counter()
        outcome = self.cluster.handle_event(event, now())
        self._figures.handle_s.append(perf_counter() - begun)
        self._queue_writes_and_commands(outcome)

    def _queue_writes_and_commands(self, outcome: Outcome) -> None:
        if outcome.writes or outcome.effects or outcome.transitions:
            self._queue.append(_Entry(outcome, seconds_since_boot()))
            self._taken += 1
            self._filled.set()
            self._tick_min_s = TICK_S
            if len(self._queue) > 2 * QUEUE_LIMIT:
                self._close_after_error(Broken(f"{len(self._queue)} events are waiting to be stored"))
                return
        self._arm_tick_timer()

    def _reload_after_scheduler_error(self, event: Event, error: Exception) -> None:
        """Log an exception from the scheduler and reload the cluster state, because the event may have been applied only in part."""
        figures, current = self._figures, seconds_since_boot()
        figures.failed_events += 1
        trace = None if isinstance(error, UnexpectedEvent) else error
        log.error("event=refused_event kind=%s why=%s", type(event).__name__, json.dumps(str(error)), exc_info=trace)
        if worker_id := _event_worker_id(event):
            repeated = current - figures.worker_defect_s.get(worker_id, float("-inf")) < DEFECT_RELOAD_S
            if repeated and current >= figures.ignored_until_s:
                figures.ignored_worker, figures.ignored_until_s = worker_id, current + DEFECT_RELOAD_S
                log.error("event=worker_ignored worker=%s for_s=%g", json.dumps(worker_id), DEFECT_RELOAD_S)
            figures.worker_defect_s[worker_id] = current
        self._close_after_error(Broken(f"internal error: {type(error).__name__} while handling {type(event).__name__}"))

    def _arm_tick_timer(self) -> None:
        """Set the pipeline's single timer for the scheduler's next timeout, or for PULSE_S seconds from now if that is earlier."""
        if self._closed:
            return
        deadline = self.cluster.next_deadline()
        if self._tick is not None:
            if deadline is None or deadline >= self._tick_at:
                return  # The existing timer fires before the deadline, and its callback calls this method again.
            self._tick.cancel()
        current = seconds_since_boot()
        self._tick_at = current + PULSE_S if deadline is None else min(deadline, current + PULSE_S)
        self._tick = self._loop.call_later(max(self._tick_at - current, self._tick_min_s), self._check_scheduler_timeouts)

    def _check_scheduler_timeouts(self) -> None:
        # Each posted event calls `_arm_tick_timer` to set the timer. Make those calls do nothing, because this method sets the timer last.
        self._tick_at = float("-inf")
        if not self._check_serving_and_track_pauses():
            self._tick_min_s = IDLE_TICK_S
        elif (deadline := self.cluster.next_deadline()) is not None and deadline <= seconds_since_boot():
            # Use the longer delay before the next Tick, in case this Tick changes nothing. After a change, `_queue_writes_and_commands`
            # restores TICK_S.
            self._tick_min_s = IDLE_TICK_S
            self.post_event(Tick())
        self._tick = None
        self._arm_tick_timer()

    def _check_serving_and_track_pauses(self) -> bool:
        """Return whether this master is currently serving as leader. The scheduler checks its timeouts only while this is true.

        Service is interrupted if leadership is suspended, if it is not confirmed in time, or if the whole process is paused. After such an
        interruption, post a Paused event so that the scheduler extends its timeouts by the lost time.
        """
        if not self._running.is_set() or self._engine.lease_left_s() <= 0.0:
            self._interrupted = True
            return False
        current = seconds_since_boot()
        gap_s, self._served_s = current - self._served_s, current
        if self._interrupted or gap_s > 2 * PULSE_S:
            self._interrupted = False
            if gap_s > LATE_S:
                log.warning("event=paused for_s=%.1f", gap_s)
            self.post_event(Paused(gap_s))
        elif gap_s > PULSE_S + JITTER_S:
            # Several short pauses could use up a timeout. Extend the timeouts by the timer's delay instead of the whole gap, so that
            # they still expire on a busy leader whose timer is always late.
            self.post_event(Paused(gap_s - PULSE_S))
        return True

    # Store

    async def _run_commit_loop(self) -> None:
        try:
            while not self._closed:
                await self._filled.wait()
                await self._running.wait()
                if self._closed:
                    break
                entries, chunks = self._dequeue_transaction_batch()
                if chunks:
                    self._begun.update(effect.token for entry in entries for effect in entry.outcome.effects if isinstance(effect, Answer))
                for chunk in chunks:
                    await self._commit_writes(chunk)
                    self._partly_stored = chunk is not chunks[-1]
                for entry in entries:
                    await self._send_commands_after_commit(entry)
                self._done += len(entries)
                self._wake_commit_waiters(self._done)
                if not self._queue:
                    self._filled.clear()
        except NotLeader as error:
            self._close_after_error(error)
        except (StoreUnavailable, RecordTooLarge, OutcomeUnknown) as error:
            self._figures.failed_commits += 1
            self._close_after_error(error)
        except _Closed:
            pass
        except Exception as error:
            self._figures.failed_commits += 1
            log.exception("event=commit_failed term=%s", self._term)
            self._close_after_error(Broken(f"{type(error).__name__}: {error}"))

    def _dequeue_transaction_batch(self) -> tuple[list[_Entry], list[list[Write]]]:
        """Dequeue as many events as fit in one transaction. If a single event is too large, its writes are split over several."""
        first = self._queue.popleft()
        entries, writes, size = [first], {(write.kind, write.id): write for write in first.outcome.writes}, first.size
        if size > BATCH_BYTES or len(writes) > BATCH_WRITES:
            return entries, _split_into_transactions(first.outcome.writes)
        while self._queue:
            following = self._queue[0]
            if size + following.size > BATCH_BYTES or len(writes) + len(following.outcome.writes) > BATCH_WRITES:
                break
            entries.append(self._queue.popleft())
            size += following.size
            for write in following.outcome.writes:
                writes[write.kind, write.id] = write  # Only the latest version of a record is stored.
        return entries, [list(writes.values())] if writes else []

    async def _commit_writes(self, writes: list[Write]) -> None:
        self._request += 1
        request_id = f"{self._term}-{self._request}"
        while True:
            begun = seconds_since_boot()
            try:
                await self._engine.commit(writes, request_id)
            except Interrupted:
                # The engine may raise Interrupted before its on_suspended callback has paused this pipeline. The wait below would then
                # return immediately, so sleep first to avoid a busy loop.
                await asyncio.sleep(LEASE_POLL_S)
                await self._running.wait()
                self._raise_if_closed()
                continue
            self._figures.record_commit_metrics(len(writes), seconds_since_boot() - begun)
            return

    async def _send_commands_after_commit(self, entry: _Entry) -> None:
        """Send the commands and answers of an event that is now stored. Before sending each, verify that this master may still lead."""
        self._raise_if_closed()
        self._stored(entry.outcome)
        for effect in entry.outcome.effects:
            while self._engine.lease_left_s() <= 0.0 or not self._running.is_set():
                await asyncio.sleep(LEASE_POLL_S)
                await self._running.wait()
                self._raise_if_closed()
            if isinstance(effect, Answer):
                self._deliver_response(effect)
            else:
                self._carry_out(effect)

    def _raise_if_closed(self) -> None:
        if self._closed:
            raise _Closed

    # Output

    def _deliver_response(self, answer: Answer) -> None:
        future = self._waiting.get(answer.token)
        if future is not None and not future.done():
            future.set_result(answer)
        self._begun.discard(answer.token)

    def _fail_pending_requests(self, refusal: Callable[[], Exception]) -> int:
        """Fail all pending requests, and return their number. Requests that may have been stored are marked as uncertain."""
        waiting = [(token, future) for token, future in self._waiting.items() if not future.done()]
        for token, future in waiting:
            error = refusal()
            if token in self._begun:
                error = _mark_error_as_unknown_outcome(error)
            future.set_exception(error)
        self._figures.refused += len(waiting)
        return len(waiting)

    def _close_after_error(self, error: Exception) -> None:
        """Close the pipeline after an error, and invoke the `broken` callback so that the leader reloads its state."""
        if self._closed:
            return
        if not isinstance(error, NotLeader):
            why = str(error)
            if isinstance(error, StoreUnavailable | RecordTooLarge) and not self._partly_stored:
                self._begun.clear()  # No part of the batch was stored.
            self._fail_pending_requests(lambda: NotDurable(why))
        self.close()
        self._broken(error)


def _event_worker_id(event: Event) -> str:
    """Return the id of the worker that sent an event, or "" for any other event."""
    return event.worker.id if isinstance(event, WorkerRegistered) else getattr(event, "worker_id", "")


def _mark_error_as_unknown_outcome(error: Exception) -> Exception:
    """Mark an error as uncertain, because the request's transaction had started and may have been stored."""
    if isinstance(error, NotAlive):
        error.uncertain = True
        return error
    unknown = NotDurable(f"{error}; the write had already started, so the request may have been stored")
    unknown.uncertain = True
    return unknown


class _Closed(Exception):
    """The pipeline was closed during a wait."""


def _estimate_write_bytes(write: Write) -> int:
    """Return an upper estimate of a write's size in a transaction, in bytes."""
    return 512 + len(write.id) + len(write.body())


def _split_into_transactions(writes: tuple[Write, ...]) -> list[list[Write]]:
    chunks: list[list[Write]] = [[]]
    size = 0
    for write in writes:
        more = _estimate_write_bytes(write)
        if chunks[-1] and (size + more > BATCH_BYTES or len(chunks[-1]) >= BATCH_WRITES):
            chunks.append([])
            size = 0
        chunks[-1].append(write)
        size += more
    return chunks
