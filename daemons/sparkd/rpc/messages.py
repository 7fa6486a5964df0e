"""Messages between sparkd masters and workers on port 7077. Each is a frozen dataclass, sent as a JSON object with its type in "t".

Every command carries the sender's epoch, which consists of the cluster id and a number that increases with each new leader. A worker
rejects a command from another cluster. It also rejects a command whose epoch number is lower than the highest number it has accepted.

Register, Standby and Leading carry the sender's `release`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from ..coordination.api import MasterAddress
from ..core import codec
from ..core.values import (
    ApplicationDescription,
    DriverDescription,
    Epoch,
    Json,
    ProcessRef,
    ProcessReport,
    RunAs,
    StoredWrites,
    Usage,
    WorkerInfo,
)

# Worker to master


@dataclass(frozen=True, slots=True)
class Register:
    """Registers a worker and its processes. The worker sends it in response to each Leading message.

    `seen` is the highest epoch (leader sequence number) that the worker has accepted, which is that message's epoch. `processes` lists the
    running processes, and all process starts and exits that no master has acknowledged yet, oldest first. `applications` have scratch
    directories on the worker.
    """

    t: ClassVar[str] = "register"
    worker: WorkerInfo
    seen: Epoch | None = None
    processes: tuple[ProcessReport, ...] = ()
    applications: tuple[str, ...] = ()
    release: str = field(default="", compare=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Heartbeat:
    """A periodic signal that the worker is alive, with the latest usage samples of its processes.

    `sent_s` is the worker's CLOCK_BOOTTIME, if a driver has a disconnect timeout. The leader echoes it in an Ack.
    """

    t: ClassVar[str] = "heartbeat"
    samples: tuple[tuple[ProcessRef, Usage], ...] = ()
    sent_s: float | None = None


@dataclass(frozen=True, slots=True)
class Journal:
    """Reports the process starts and exits that a worker has recorded, oldest first. The worker keeps them until it receives an Ack."""

    t: ClassVar[str] = "journal"
    entries: tuple[ProcessReport, ...]


@dataclass(frozen=True, slots=True)
class Decommissioned:
    """Reports that the worker is decommissioned and accepts no new work."""

    t: ClassVar[str] = "decommissioned"


# Master to worker


@dataclass(frozen=True, slots=True)
class Standby:
    """Reports that the master is a standby. `leader` is the current leader's address, if known."""

    t: ClassVar[str] = "standby"
    leader: MasterAddress | None = None
    features: tuple[str, ...] = field(default=(), compare=False)
    release: str = field(default="", compare=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Leading:
    """Announces that the master is the leader. The worker replies with Register. `master` holds addresses for the web UI.

    `requires_login` makes the worker's web UI require credentials. A leader of 0.8.0 omits the field, and sends no credentials to a worker.
    """

    t: ClassVar[str] = "leading"
    epoch: Epoch
    master: MasterAddress | None = None
    release: str = field(default="", compare=False, kw_only=True)
    requires_login: bool = field(default=False, kw_only=True)


@dataclass(frozen=True, slots=True)
class Accepted:
    """Confirms a worker's registration.

    `drop` lists the processes that the worker must kill first. `acknowledged` is the sequence number of the last process report (journal
    entry) that the master has stored.
    """

    t: ClassVar[str] = "accepted"
    epoch: Epoch
    drop: tuple[ProcessRef, ...] = ()
    acknowledged: int = 0


@dataclass(frozen=True, slots=True)
class Refused:
    """Rejects a worker's registration. The worker retries later, because the cause may be temporary."""

    t: ClassVar[str] = "refused"
    why: str


@dataclass(frozen=True, slots=True)
class LaunchDriver:
    """Instructs a worker to start one run of a driver. If that run already exists, the worker only reports its state.

    `resources` holds the assigned resource addresses, such as {"gpu": ("0",)}.
    """

    t: ClassVar[str] = "launch_driver"
    epoch: Epoch
    ref: ProcessRef
    description: DriverDescription
    resources: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    run_as: RunAs | None = None  # Set on a cluster with separate users.


@dataclass(frozen=True, slots=True)
class LaunchExecutor:
    """Instructs a worker to start an executor. If the executor already exists, the worker only reports its state.

    `resources` holds the assigned resource addresses, such as {"gpu": ("0",)}.
    """

    t: ClassVar[str] = "launch_executor"
    epoch: Epoch
    ref: ProcessRef
    profile_id: int
    cores: int
    memory_mb: int
    description: ApplicationDescription
    resources: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    run_as: RunAs | None = None  # Set on a cluster with separate users.
    heap_mb: int | None = None  # If set, `memory_mb` is the memory limit.


@dataclass(frozen=True, slots=True)
class End:
    """Instructs a worker to kill a process. The worker later reports the exit in a Journal message."""

    t: ClassVar[str] = "end"
    epoch: Epoch
    ref: ProcessRef
    why: str


@dataclass(frozen=True, slots=True)
class Ack:
    """Confirms that the master has stored the worker's Journal entries up to number `seq`, so the worker can delete them.

    With `sent_s`, this is instead the echo of a Heartbeat, and `seq` is 0. The same applies to the confirmation `stored_writes`.
    """

    t: ClassVar[str] = "ack"
    epoch: Epoch
    seq: int
    sent_s: float | None = None
    stored_writes: StoredWrites | None = None


@dataclass(frozen=True, slots=True)
class ForgetApplication:
    """Reports that an application has finished, so the worker can clean up its files."""

    t: ClassVar[str] = "forget_application"
    epoch: Epoch
    app_id: str


@dataclass(frozen=True, slots=True)
class Aside:
    """Reports that the worker is temporarily excluded from scheduling.

    `why` is shown in the worker's web UI. An empty `why` lifts the exclusion.
    """

    t: ClassVar[str] = "aside"
    epoch: Epoch
    why: str = ""


@dataclass(frozen=True, slots=True)
class Decommission:
    """Decommissions the worker, which stops accepting work and replies with Decommissioned."""

    t: ClassVar[str] = "decommission"
    epoch: Epoch


FromWorker = Register | Heartbeat | Journal | Decommissioned
FromMaster = Standby | Leading | Accepted | Refused | LaunchDriver | LaunchExecutor | End | Ack | ForgetApplication | Aside | Decommission
Message = FromWorker | FromMaster

_KINDS: dict[str, type[Message]] = {
    kind.t: kind
    for kind in (
        *(Register, Heartbeat, Journal, Decommissioned),
        *(Standby, Leading, Accepted, Refused, LaunchDriver, LaunchExecutor, End, Ack, ForgetApplication, Aside, Decommission),
    )
}


@dataclass(frozen=True, slots=True)
class Unknown:
    """A message type from a newer sparkd version. Receivers skip it."""

    t: str


def encode(message: Message) -> dict[str, Json]:
    """Return the message as a JSON object."""
    return {"t": message.t, **codec.encode(message)}


def decode(body: Json) -> Message | Unknown:
    """Convert a JSON object to a message. Raises CodecError."""
    name = body.get("t") if isinstance(body, dict) else None
    if not isinstance(name, str):
        raise codec.CodecError('not a message: expected a JSON object with a string field "t"')
    kind = _KINDS.get(name)
    return Unknown(name[:40]) if kind is None else codec.decode(kind, body)
