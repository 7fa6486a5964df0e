"""The results of handling an event: records to store (writes), and messages to send (effects).

The leader stores the writes first, and performs the effects in order after the writes are durable.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, field

from .resources import Addresses
from .values import ApplicationDescription, DriverDescription, ProcessRef, Record, StoredWrites

_COMPACT = json.JSONEncoder(separators=(",", ":"), allow_nan=False)


@dataclass(frozen=True, slots=True)
class Write:
    """A record to store under (kind, id), or to delete if `record` is None. kind: worker, driver, application, executor or meta."""

    kind: str
    id: str
    record: Record | None
    _body: bytes = field(default=b"", init=False, repr=False, compare=False)

    def body(self) -> bytes:
        """Return the record as JSON, and cache the result. Raises ValueError or TypeError for values that JSON cannot represent."""
        if not self._body and self.record is not None:
            object.__setattr__(self, "_body", _COMPACT.encode(self.record).encode())
        return self._body


@dataclass(frozen=True, slots=True)
class Answer:
    """The response to a client request.

    token: identifies the request. id: the affected driver or application. message: a sentence, in Spark's wording if Spark has one.

    full: the request is valid, but was rejected because the queue or the store is at its limit.
    existing: the submission repeats a request id, and `id` is the driver of the earlier submission.
    note: how the leader has adapted a submission's computed sizes, or what a submitted size costs.
    """

    token: int
    ok: bool
    message: str
    id: str = ""
    full: bool = False
    existing: bool = False
    warning: str = ""
    note: str = ""


@dataclass(frozen=True, slots=True)
class AcceptWorker:
    """Accept a worker's registration.

    drop: obsolete processes. The worker must kill them before it sends further reports about them.
    acknowledged: the sequence number of the last process report that the leader has stored.
    """

    worker_id: str
    drop: tuple[ProcessRef, ...] = ()
    acknowledged: int = 0


@dataclass(frozen=True, slots=True)
class RefuseWorker:
    """Reject a worker's registration. The worker logs `why`."""

    worker_id: str
    why: str


@dataclass(frozen=True, slots=True)
class ReregisterWorker:
    """Request that an unregistered or DEAD worker register again.

    The master sends the `leading` message, and the worker replies with a `register` message.
    """

    worker_id: str
    why: str


@dataclass(frozen=True, slots=True)
class AckJournal:
    """Acknowledge that the leader has stored a worker's process reports up to number `seq`, so the worker may delete them.

    With `sent_s`, this is instead the echo of a heartbeat, and `seq` is 0. The same applies to the confirmation `stored_writes`.
    """

    worker_id: str
    seq: int
    sent_s: float | None = None
    stored_writes: StoredWrites | None = None


@dataclass(frozen=True, slots=True)
class LaunchDriver:
    """Command a worker to start a driver. A worker that has already received this command only reports the driver's state."""

    worker_id: str
    ref: ProcessRef
    description: DriverDescription
    resources: Addresses = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class LaunchExecutor:
    """Command a worker to start an executor. If the worker has already received this executor, it only reports the state."""

    worker_id: str
    ref: ProcessRef
    profile_id: int
    cores: int
    memory_mb: int
    description: ApplicationDescription
    resources: Addresses = field(default_factory=dict)
    heap_mb: int | None = None


@dataclass(frozen=True, slots=True)
class EndProcess:
    """Kill a process. The worker reports the exit as a ProcessChanged event."""

    worker_id: str
    ref: ProcessRef
    why: str


@dataclass(frozen=True, slots=True)
class ForgetApplication:
    """Notify a worker that an application has finished, so that it can clean up the application's files."""

    worker_id: str
    app_id: str


@dataclass(frozen=True, slots=True)
class NotifyExclusion:
    """Send a worker the reason for its exclusion, to show in its web UI. An empty reason means that the exclusion has ended."""

    worker_id: str
    why: str


@dataclass(frozen=True, slots=True)
class NotifyApplication:
    """Notify an application's driver: registered, executor_added, executor_updated, removed, worker_removed or master_changed.

    The meaning of `host` depends on the notice:

    - executor_added: the worker's host:port.
    - worker_removed, and executor_updated for an executor that is LOST or DECOMMISSIONED together with its worker: the worker's host. The
      driver then treats the files on that host as lost, and does not count the failure against the application.
    - Any other notice: empty.
    """

    app_id: str
    notice: str
    executor_id: int = -1
    worker_id: str = ""
    cores: int = 0
    memory_mb: int = 0
    state: str = ""
    message: str = ""
    exit_code: int | None = None
    host: str = ""


Effect = (
    Answer
    | AcceptWorker
    | RefuseWorker
    | ReregisterWorker
    | AckJournal
    | LaunchDriver
    | LaunchExecutor
    | EndProcess
    | ForgetApplication
    | NotifyExclusion
    | NotifyApplication
)


@dataclass(frozen=True, slots=True)
class Transition:
    """A state change to log. entity: the kind and id, such as "driver driver-2026...-0001". before, after: state names."""

    entity: str
    before: str
    after: str
    cause: str


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of one event: records to store (`writes`), messages to send (`effects`), and state changes to log (`transitions`).

    The writes are ordered so that the store stays consistent if only the first few are stored. A long list may therefore be split into
    several transactions. The messages are sent only after all writes are stored.
    """

    writes: tuple[Write, ...] = ()
    effects: tuple[Effect, ...] = ()
    transitions: tuple[Transition, ...] = ()
