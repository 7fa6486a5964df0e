"""Decisions about the cluster lock. No function here does I/O or reads a controller's clock."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import Enum, auto

RENEWALS_PER_EXPIRY = 9


@dataclass(frozen=True)
class Holder:
    """A playbook run that holds or requests the lock."""

    token: str
    user: str
    controller: str
    playbook: str
    #: Identifies the controller's process table. ``pid`` is meaningful only to a run that has the same ``controller_id``.
    controller_id: str
    pid: int
    pid_started: str
    expiry_s: int
    #: Unix time of the acquisition, from a lock host's clock.
    since: int = 0


@dataclass(frozen=True)
class Record:
    """The content of a lock file: the holder, and the host's boot id and uptime at the last renewal."""

    holder: Holder
    boot_id: str
    uptime_s: float


@dataclass(frozen=True)
class HostState:
    """A lock host's response. ``record`` is None if the lock file is missing or damaged."""

    machine_id: str
    boot_id: str
    uptime_s: float
    now: int
    #: Checksum of the lock file, for compare-and-swap.
    version: str
    record: Record | None

    @property
    def holder_token(self) -> str | None:
        """Return the token of the run that the lock file names."""
        return self.record.holder.token if self.record else None


class Relation(Enum):
    """How a holder's process relates to the current run."""

    ANCESTOR = auto()
    ENDED = auto()
    #: The process is running, or it is on another controller.
    UNRELATED = auto()


type Relate = Callable[[Holder], Relation]


def renewal_interval_s(expiry_s: int) -> float:
    """Return the time between two renewals."""
    return expiry_s / RENEWALS_PER_EXPIRY


def is_recently_renewed(confirmed_ago_s: float, expiry_s: int) -> bool:
    """Return whether the lock was renewed recently enough to safely begin a service restart."""
    return confirmed_ago_s < expiry_s * 2 / 3


def time_until_expiry_s(state: HostState) -> float:
    """Return the time until the host's record expires, measured by the host's uptime.

    After a reboot of the host, the expiry period counts from the boot. The holder could not renew the lock while the host was down.
    """
    if state.record is None:
        return 0
    renewed = state.record.uptime_s if state.record.boot_id == state.boot_id else 0
    return max(0, renewed + state.record.holder.expiry_s - state.uptime_s)


def find_blocking_holder(state: HostState, relate: Relate, overridden: Collection[str | None] = ()) -> Holder | None:
    """Return the run that holds the lock on this host, or None if the lock can be taken.

    The lock can be taken if it is free or expired, if the holder's process has ended, or if the holder's token is in ``overridden``.
    """
    if state.record is None or state.holder_token in overridden or time_until_expiry_s(state) == 0:
        return None
    return None if relate(state.record.holder) is Relation.ENDED else state.record.holder


def hosts_in_locking_order(states: Mapping[str, HostState]) -> list[str]:
    """Return the hosts in the order in which every run locks them.

    Two concurrent runs lock the hosts in the same order. The run that loses the first host stops there, so exactly one run succeeds.
    Hosts are sorted by machine id, because two inventories may use different names for the same host.
    """
    return sorted(states, key=lambda host: (states[host].machine_id, host))


def describe_lock_loss(token: str, held: Collection[str], states: Mapping[str, HostState], complete: bool) -> str | None:
    """Return why the run has lost the lock, or None if the responses to a renewal show no loss.

    ``held`` are the hosts that the run has locked before. ``complete`` is true when no more responses will arrive.
    """
    responses = {host: state for host, state in states.items() if host in held}
    for host, state in responses.items():
        if state.record and state.holder_token != token:
            return f"it is now held by {describe_holder(state.record.holder, state.now)}, according to {host}"
    # A single missing lock file does not mean that the lock is lost, because that host may have been reinstalled. If the file is missing
    # on all hosts, another run may have taken and released the lock since the last renewal.
    if complete and responses and all(state.record is None for state in responses.values()):
        return f"the lock file was removed from {', '.join(sorted(responses))}"
    return None


def describe_holder(holder: Holder, now: int) -> str:
    """Return who holds the lock and since when."""
    minutes, seconds = divmod(max(0, now - holder.since), 60)
    since = datetime.fromtimestamp(holder.since, UTC).strftime("%Y-%m-%d %H:%M:%S UTC")
    age = f"{minutes} min {seconds} s" if minutes else f"{seconds} s"
    return f"{holder.user} on {holder.controller} ({holder.playbook}, pid {holder.pid}) since {since} ({age} ago)"


def lock_held_error(holder: Holder, state: HostState, wait_s: int) -> str:
    """Return the error for a run that found the lock held."""
    advice = (
        f"This run waited for lock_wait_s={wait_s} seconds; raise it to wait longer." if wait_s else "To wait, add -e lock_wait_s=1800."
    )
    return (
        f"The cluster is locked by {describe_holder(holder, state.now)}. {advice} "
        f"If that run has crashed, the lock expires in {time_until_expiry_s(state):.0f} s. "
        "To stop that run and take the lock, add -e lock_break=true."
    )
