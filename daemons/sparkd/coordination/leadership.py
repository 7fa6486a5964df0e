"""Leadership state common to all engines.

A term is one period during which a master is the leader. The lease is the time for which the leader may act after its last confirmed write.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import Any, Generic, TypeVar

from ..core.values import Epoch
from ..util.clock import seconds_since_boot
from . import lease
from .api import Engine, Interrupted, Listener, MasterAddress, Misconfigured, NotLeader

log = logging.getLogger(__name__)
T = TypeVar("T")


class Term:
    """One period during which this master is the leader. When it ends, the event `over` is set and `why` holds the reason."""

    def __init__(self, epoch: Epoch) -> None:
        self.epoch = epoch
        self.suspended = False
        self.over = asyncio.Event()
        self.why = ""


AnyTerm = TypeVar("AnyTerm", bound=Term)


class LeasedEngine(Engine, Generic[AnyTerm]):
    """Base class for engines whose leader holds a lease, a time-limited permission to act as leader.

    A subclass runs the election and calls `_begin_term`, `_extend_lease` and `_end_leadership`.
    """

    def __init__(self, store: str, clock: Callable[[], float] = seconds_since_boot) -> None:
        """Initialize the engine as a standby. `store` is the store's name in messages."""
        self.clock = clock
        self._store_name = store
        self._me = MasterAddress("", 0)
        self._listener: Listener | None = None
        self._leader: MasterAddress | None = None  # The leader that was last reported to the listener.
        self._term: AnyTerm | None = None
        self._lease = lease.NO_LEASE
        self._elections = 0
        self._write_confirmed = asyncio.Event()

    async def wait_for_confirmed_write(self) -> None:
        """Wait for the next renewal of the lease."""
        self._write_confirmed.clear()
        await self._write_confirmed.wait()

    def lease_left_s(self) -> float:
        """Return the remaining lease time in seconds, or 0.0 if this master is not the leader."""
        return self._lease.remaining_lease_s(self.clock()) if self._term is not None else 0.0

    def _term_status_fields(self) -> dict[str, object]:
        """Return the fields of `describe` that concern the current term."""
        term = self._term
        return {
            "cluster_id": term.epoch.cluster_id if term else "",
            "epoch": term.epoch.number if term else 0,
            "suspended": bool(term and term.suspended),
            "lease_left_s": round(self.lease_left_s(), 3),
            "elections": self._elections,
        }

    def _require_listener(self) -> Listener:
        if self._listener is None:
            raise RuntimeError("the engine has not been started")
        return self._listener

    # --- the term -----------------------------------------------------------------------------------------------------

    def _begin_term(self, term: AnyTerm, sent: float, lease_s: float) -> None:
        """Make this master the leader, and start its lease.

        The lease counts from `sent`, the time at which this master sent the write that won the election.
        """
        self._term = term
        self._lease = lease.NO_LEASE.with_extended_expiry(sent, lease_s)
        self._elections += 1
        log.info("event=elected epoch=%d cluster=%s", term.epoch.number, term.epoch.cluster_id)
        self._require_listener().on_elected(term.epoch)

    def _extend_lease(self, sent: float, lease_s: float) -> bool:
        """Renew the leader's lease after the store confirmed a write that was sent at time `sent`.

        Return True if the leader was suspended because its lease had expired, and has now resumed.
        """
        # The lease may have expired without the listener being notified yet. Report the expiry first, and only then renew the lease.
        self._suspend_if_lease_expired()
        term = self._term
        if term is None:
            return False
        self._lease = self._lease.with_extended_expiry(sent, lease_s)
        self._write_confirmed.set()
        if not term.suspended or self.lease_left_s() <= 0:
            return False
        term.suspended = False
        log.warning("event=resumed epoch=%d", term.epoch.number)
        self._require_listener().on_resumed()
        return True

    def _suspend_if_lease_expired(self) -> None:
        """Pause this master's leadership and notify the listener, if the lease (the time for which it may act as leader) has expired."""
        term = self._term
        if term is None or term.suspended or self.lease_left_s() > 0:
            return
        term.suspended = True
        why = f"{self._store_name} did not respond before the lease expired"
        log.warning("event=suspended epoch=%d why=%r", term.epoch.number, why)
        self._require_listener().on_suspended(why)

    def _end_leadership(self, why: str) -> None:
        """End this master's leadership immediately and notify the listener. Does nothing on a standby."""
        self._lease = lease.NO_LEASE
        term, self._term = self._term, None
        if term is None:
            return
        term.why = why
        term.over.set()
        log.warning("event=deposed epoch=%d why=%r", term.epoch.number, why)
        self._require_listener().on_deposed(why)

    def _report_misconfiguration(self, error: Misconfigured) -> None:
        """End the term and report a fatal configuration error to the listener."""
        log.error("event=misconfigured why=%r", str(error))
        self._end_leadership(str(error))
        self._require_listener().on_misconfigured(error)

    def _report_leader_change(self, leader: MasterAddress | None) -> None:
        """Notify the listener if the leader has changed."""
        if leader != self._leader:
            self._leader = leader
            log.info("event=leader url=%s", leader.url if leader else "")
            self._require_listener().on_leader(leader)

    # --- leader-only operations ---------------------------------------------------------------------------------------

    def _require_leadership(self) -> AnyTerm:
        """Return the current leadership term. Raises NotLeader on a standby, and Interrupted if the leader's lease has expired."""
        if self._term is None:
            raise NotLeader("this master is not the leader")
        self._require_active_term(self._term)
        return self._term

    def _require_active_term(self, term: AnyTerm, ignore_lease: bool = False) -> None:
        """Raise NotLeader if `term` has ended. Raise Interrupted if the lease has expired, unless `ignore_lease` is set."""
        if term is not self._term:
            raise NotLeader(f"leadership was lost: {term.why}")
        if not ignore_lease and (term.suspended or self.lease_left_s() <= 0):
            raise Interrupted(f"leadership is suspended: {self._store_name} is not responding")

    async def _await_while_leader(self, term: AnyTerm, work: Awaitable[T]) -> T:
        """Return the result of `work`. If this master loses leadership first, cancel `work` and raise NotLeader."""
        task: asyncio.Future[T] = asyncio.ensure_future(work)
        over: asyncio.Future[bool] = asyncio.ensure_future(term.over.wait())
        both: set[asyncio.Future[Any]] = {task, over}
        try:
            await asyncio.wait(both, return_when=asyncio.FIRST_COMPLETED)
            if task.done():
                return task.result()
        finally:
            over.cancel()
            if not task.done():
                task.cancel()
        raise NotLeader(f"leadership was lost: {term.why}")
