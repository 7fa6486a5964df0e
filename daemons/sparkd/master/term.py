"""One period of leadership (a term). The leader loads the state store and serves requests.

The leader reloads the store whenever its in-memory state may no longer match the stored state.
"""

from __future__ import annotations

import asyncio
import gc
import json
import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from ..coordination.api import Engine, Interrupted, Loaded, NotLeader, OutcomeUnknown, SetAside, StoredRecord, StoreUnavailable
from ..core.cluster import Cluster
from ..core.effects import Effect, Outcome
from ..core.recovery import PrefetchCache
from ..core.values import Epoch, Policy
from ..util.clock import now, seconds_since_boot
from .pipeline import MasterCounters, Pipeline

log = logging.getLogger(__name__)

#: Seconds before a failed load is retried. The delay doubles up to RETRY_MAX_S.
RETRY_S = 0.2
RETRY_MAX_S = 5.0
#: Repeated failures delay each reload of the state store. After the leader has served for this many seconds without a failure, the next
#: reload is immediate again.
STEADY_S = 10.0
#: The leader calls gc.freeze() each time the number of drivers has grown by this much. Python's garbage collector skips frozen objects.
#: Without freezing, each full collection would pause the leader for 2 ms per 1,000 drivers.
FREEZE_DRIVERS = 5_000
#: A corrupt record is moved out of the store, and its new location is reported. A record that is intact but unreadable for this sparkd
#: version is not moved. This text is reported as the location of such a record.
LEFT = "left unchanged in the store"


@dataclass(slots=True)
class RecoveryTimes:
    """Recovery times in seconds: loading the store, rebuilding the cluster, and the total from election until submissions are accepted."""

    load_s: float = 0.0
    rebuild_s: float = 0.0
    total_s: float = 0.0
    records: int = 0


class LeaderTerm:
    """One period during which this master is the leader, from the on_elected callback to the on_deposed callback."""

    def __init__(
        self,
        epoch: Epoch,
        engine: Engine,
        policy: Policy,
        figures: MasterCounters,
        *,
        carry_out: Callable[[Effect], None],
        stored: Callable[[Outcome], None],
        refusal: Callable[[], Exception],
        changed: Callable[[], None],
        before: LeaderTerm | None,
        foreseen: PrefetchCache,
        objection: Callable[[Sequence[StoredRecord]], str],
    ) -> None:
        """Start loading the store as the new leader. `changed` is called whenever the status or the pipeline changes.

        `before` is this master's previous leader term, whose last transaction may still be in flight. `foreseen` holds the records that
        this master prefetched as a standby. The term serves only if `objection` returns no reason against the loaded records.
        """
        self.epoch = epoch
        self.suspended = ""  # the reason for the suspension, or ""
        self.trouble = ""  # the store error that caused the current reload, or ""
        self.pipeline: Pipeline | None = None  #: None unless the term is serving
        self.set_aside: tuple[SetAside, ...] = ()
        self.times = RecoveryTimes()
        self._engine, self._policy, self._figures = engine, policy, figures
        self._carry_out, self._stored, self._refusal, self._changed = carry_out, stored, refusal, changed
        self._objection = objection
        self._foreseen: PrefetchCache | None = foreseen
        self._last: Pipeline | None = before._last if before is not None else None
        self._begun = seconds_since_boot()
        self._ended = False
        self._wake = asyncio.Event()
        self._frozen_drivers = 0  # number of drivers when the heap was last frozen
        self._served = 0  # number of times the cluster was loaded
        self._task = asyncio.get_running_loop().create_task(self._run_state_reload_loop())

    # Leadership changes

    def suspend(self, why: str) -> None:
        """Pause all writes and commands, but keep the in-memory state."""
        self.suspended = why or "suspended"
        if self.pipeline is not None:
            self.pipeline.suspend()

    def resume(self) -> None:
        """Resume processing after a suspension."""
        self.suspended = ""
        self._wake.set()
        if self.pipeline is not None:
            self.pipeline.resume()

    def end_leader_term(self) -> None:
        """Stop acting as the leader, and discard the in-memory cluster state."""
        self._ended = True
        self._foreseen = None
        self._wake.set()
        pipeline, self.pipeline = self.pipeline, None
        gc.unfreeze()
        if pipeline is not None:
            pipeline.close()

    async def wait_until_stopped(self) -> None:
        """Wait for the transaction that was in flight when `end_leader_term` was called."""
        await asyncio.wait([self._task])

    # Lifecycle

    async def _run_state_reload_loop(self) -> None:
        """Load the store, and reload it whenever the pipeline fails. Retry after any error for as long as this master is the leader."""
        failures = 0  # consecutive failures
        while not self._ended:
            if failures:
                await self._sleep_until_woken(min(RETRY_S * 2 ** min(failures - 1, 10), RETRY_MAX_S))
                if self._ended:
                    return
            try:
                await self._load_state_and_serve()
            except Interrupted:
                await self._sleep_until_woken(RETRY_S)
            except NotLeader as error:  # The engine calls on_deposed next.
                log.info("event=load_refused epoch=%d why=%s", self.epoch.number, json.dumps(str(error)))
                failures += 1
            except (StoreUnavailable, OutcomeUnknown) as error:
                log.error("event=load_failed epoch=%d why=%s", self.epoch.number, json.dumps(str(error)))
                self._set_store_error(str(error))
                failures += 1
            except Exception as error:
                log.exception("event=load_failed epoch=%d", self.epoch.number)
                self._set_store_error(f"the cluster state cannot be loaded: {type(error).__name__}")
                failures += 1
            else:
                began = seconds_since_boot()
                while self.pipeline is not None and not self._ended:
                    self._wake.clear()
                    await self._wake.wait()
                failures = 0 if seconds_since_boot() - began > STEADY_S else failures + 1

    def _set_store_error(self, why: str) -> None:
        if why != self.trouble:
            self.trouble = why
            self._changed()

    async def _sleep_until_woken(self, seconds: float) -> None:
        self._wake.clear()
        if self._ended:
            return
        try:
            await asyncio.wait_for(self._wake.wait(), seconds)
        except TimeoutError:
            return

    async def _load_state_and_serve(self) -> None:
        """Load the store and start serving. Raises the errors of Engine.load and Engine.commit."""
        if self._last is not None:
            await self._last.wait_until_stopped()
            self._last = None
        begun = seconds_since_boot()
        loaded: Loaded = await self._engine.load()
        if reason := self._objection(loaded.records):
            raise StoreUnavailable(reason)
        if self.trouble:  # Probe with an empty transaction whether the store accepts writes again.
            await self._engine.commit((), f"{self._transaction_id_prefix()}-probe")
        read = seconds_since_boot()
        if self._ended:
            return
        cluster, outcome = Cluster.recover_from_records(self._policy, loaded.records, now(), self._foreseen)
        self._foreseen = None
        self._served += 1
        left = (SetAside(item.kind, item.id, item.why, LEFT) for item in cluster.unreadable_records)
        logged = set(self.set_aside)
        self.set_aside = tuple(dict.fromkeys((*self.set_aside, *loaded.set_aside, *left)))
        for item in self.set_aside:
            if item in logged:
                continue
            log.error("event=set_aside kind=%s id=%s why=%s where=%s", item.kind, json.dumps(item.id), json.dumps(item.why), item.where)
        pipeline = Pipeline(
            cluster,
            self._engine,
            term=self._transaction_id_prefix(),
            carry_out=self._carry_out,
            stored=self._freeze_gc_and_report_commit,
            broken=self._reload_after_pipeline_failure,
            refusal=self._refusal,
            figures=self._figures,
        )
        if self.suspended:
            pipeline.suspend()
        self.pipeline = self._last = pipeline
        self.trouble = ""
        pipeline.queue_recovery_writes_and_commands(outcome)
        self._freeze_gc_objects(cluster)
        done = seconds_since_boot()
        if self._served == 1:
            self.times = RecoveryTimes(read - begun, done - read, done - self._begun, len(loaded.records))
        log.info(
            "event=recovered epoch=%d records=%d load_ms=%.1f rebuild_ms=%.1f total_ms=%.1f",
            *(self.epoch.number, len(loaded.records), (read - begun) * 1e3, (done - read) * 1e3, (done - self._begun) * 1e3),
        )
        self._changed()

    def _freeze_gc_and_report_commit(self, outcome: Outcome) -> None:
        cluster = self.pipeline.cluster if self.pipeline is not None else None
        if cluster is not None and _driver_count(cluster) >= self._frozen_drivers + FREEZE_DRIVERS:
            gc.collect()  # Collect first, because garbage that gc.freeze() captures is not freed until this master stops being the leader.
            self._freeze_gc_objects(cluster)
        self._stored(outcome)

    def _freeze_gc_objects(self, cluster: Cluster) -> None:
        """Exempt all current objects from garbage collection, so that a long driver queue does not lengthen the collector's pauses."""
        gc.freeze()
        self._frozen_drivers = _driver_count(cluster)

    def _transaction_id_prefix(self) -> str:
        """Return the prefix for transaction ids. It differs for each elected leader, and after each reload of the store."""
        return f"{self.epoch.number}-{self._served}"

    def _reload_after_pipeline_failure(self, error: Exception) -> None:
        """Trigger a reload after the pipeline has failed. The pipeline has already rejected its pending requests."""
        log.error("event=pipeline_broken epoch=%d kind=%s why=%s", self.epoch.number, type(error).__name__, json.dumps(str(error)))
        self.pipeline = None
        gc.unfreeze()
        self._figures.reloads += 1
        self.trouble = str(error) if isinstance(error, StoreUnavailable | OutcomeUnknown) else ""
        self._changed()
        self._wake.set()


def _driver_count(cluster: Cluster) -> int:
    return len(cluster.drivers) + len(cluster.completed_drivers)
