"""The pool's in-memory state for a driver or executor that has not terminated yet."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Mapping
from dataclasses import dataclass, field
from typing import TypeVar

from ..core.values import ApplicationDescription, DriverDescription, ProcessRef, ProcessReport, RunAs
from .runs import Run

T = TypeVar("T")


class TerminationRequested(Exception):
    """A kill or stop request arrived while the process's task was waiting for something else."""


@dataclass(eq=False)
class ActiveProcess:
    """An executor or a driver attempt (one assignment of a driver to a worker) that has not terminated yet."""

    report: ProcessReport
    description: DriverDescription | None = None  # None for an executor, and for a driver whose launch.json was lost.
    application: ApplicationDescription | None = None
    profile_id: int = 0  # The resource profile id, for executors only.
    adopted: bool = False  # True if a previous worker process launched this process.
    wait_s: float = 0.0  # Back-off before the next supervised restart.
    end: str = ""  # The reason for the leader's kill request, or "" if there is no request.
    stop: str = ""  # The reason why the worker is stopping all its processes, or "" if it is not.
    ending: asyncio.Event = field(default_factory=asyncio.Event)
    over: asyncio.Event = field(default_factory=asyncio.Event)
    run: Run | None = None
    task: asyncio.Task[None] | None = None
    run_as: RunAs | None = None  # None means the worker's own account.
    heap_mb: int | None = None  # If set, `report.memory_mb` is the memory limit.
    recording_kill: asyncio.Task[None] | None = None  # The task that writes a kill request to the journal, and then sets `end`.
    # The worker's spark-defaults.conf at the last successful preparation, if the driver inherits the cluster's defaults.
    prepared_defaults: Mapping[str, str] | None = field(default=None, repr=False)

    @property
    def ref(self) -> ProcessRef:
        """The kind, owner id and number that identify the process."""
        return self.report.ref

    @property
    def is_supervised(self) -> bool:
        """Whether the process is a supervised driver, which is restarted after a failure."""
        return self.description is not None and self.description.supervise

    @property
    def is_description_lost(self) -> bool:
        """Whether this is a driver whose description was lost together with its launch.json file.

        The worker then cannot restart the driver, and cannot determine whether the driver is supervised.
        """
        return self.ref.kind == "driver" and self.description is None

    @property
    def disconnect_timeout_s(self) -> float | None:
        """The seconds without contact with a leader after which the shim kills the process, or None for no limit."""
        return None if self.description is None else self.description.disconnect_timeout_s

    @property
    def may_be_retried_by_leader(self) -> bool:
        """Whether this is a batch that the leader may start again after this worker has stopped it."""
        return self.description is not None and (bool(self.description.retries) or self.disconnect_timeout_s is not None)

    @property
    def needs_heartbeat_echo(self) -> bool:
        """Whether the process's shim may be enforcing a disconnect timeout."""
        return self.is_description_lost or self.disconnect_timeout_s is not None

    def grace_period_s(self, default_s: float) -> float:
        """Return the seconds from SIGTERM to SIGKILL. `default_s` is the worker's setting."""
        return default_s if self.description is None or self.description.grace_s is None else self.description.grace_s

    async def await_unless_terminated(self, work: Awaitable[T]) -> T:
        """Await `work`, but cancel it and raise TerminationRequested if a kill or stop request arrives."""
        task = asyncio.ensure_future(work)
        requested = asyncio.ensure_future(self.ending.wait())
        try:
            await asyncio.wait((task, requested), return_when=asyncio.FIRST_COMPLETED)
            if not task.done() or self.ending.is_set():
                if task.done():
                    task.exception()  # Discard the task's error, because a kill request takes precedence.
                raise TerminationRequested
            return task.result()
        finally:
            task.cancel()
            requested.cancel()
