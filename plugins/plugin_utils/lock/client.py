"""Acquire, renew and release the cluster lock. All I/O goes through the given transport."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from . import commands, rules
from .rules import Holder, HostState, Relation

MAX_WRITES = 5
#: This length includes the file and the host name in ssh's report of a changed host key.
MAX_ERROR_LENGTH = 600

#: Runs one command per host and yields each host with its output or error message, in the order of completion.
type Transport = Callable[[Mapping[str, str]], Iterable[tuple[str, str]]]


@dataclass(frozen=True)
class Acquired:
    """The current playbook run now holds the lock. If the lock was taken by force, ``broken`` is the previous holder."""

    broken: Holder | None = None


@dataclass(frozen=True)
class Inherited:
    """The lock is held by the parent playbook run, which started this run."""


@dataclass(frozen=True)
class Blocked:
    """Another run holds the lock."""

    holder: Holder
    state: HostState


@dataclass(frozen=True)
class Unavailable:
    """No lock host could store the lock."""


type Outcome = Acquired | Inherited | Blocked | Unavailable


class LockLostError(Exception):
    """The lock was removed, or another run has taken it."""


class LockClient:
    """One run's access to the lock. ``paths`` maps each lock host to its lock file."""

    def __init__(self, holder: Holder, paths: Mapping[str, str], transport: Transport, relate: rules.Relate) -> None:
        self.holder = holder
        self.held: set[str] = set()
        #: The error of each host whose last command failed.
        self.errors: dict[str, str] = {}
        self._paths = paths
        self._transport = transport
        self._relate = relate
        # The hosts that were sent a command to write the lock file. `release` cleans up all these hosts and not only those in ``held``,
        # because a write that timed out may still have succeeded.
        self._written: set[str] = set()

    def acquire(self, force: bool = False) -> Outcome:
        """Try once to lock all reachable hosts. With ``force``, take the lock from the runs that hold it when the attempt starts."""
        states = {}
        for host, state in self._run_commands_on_hosts({host: commands.build_read_command(path) for host, path in self._paths.items()}):
            if state.record and self._relate(state.record.holder) is Relation.ANCESTOR:
                return Inherited()
            states[host] = state
        blockers = [Blocked(holder, state) for state in states.values() if (holder := rules.find_blocking_holder(state, self._relate))]
        if blockers and not force:
            return max(blockers, key=lambda blocked: rules.time_until_expiry_s(blocked.state))

        self.holder = replace(self.holder, since=max((state.now for state in states.values()), default=0))
        for host in rules.hosts_in_locking_order(states):
            if blocked := self._lock_host(host, states[host], [blocked.holder.token for blocked in blockers]):
                self.release()
                return blocked
        return Acquired(blockers[0].holder if blockers else None) if self.held else Unavailable()

    def renew(self) -> bool:
        """Renew the lock, and also lock the hosts that have become reachable again.

        Return whether at least one host confirmed that this run holds the lock. Raises LockLostError.
        """
        states = {}
        for host, state in self._run_commands_on_hosts(
            {host: commands.build_write_command(path, self.holder) for host, path in self._paths.items()}
        ):
            states[host] = state
            # Stop as soon as the responses show that the lock is lost, instead of waiting for an unreachable host to time out.
            if rules.describe_lock_loss(self.holder.token, self.held, states, complete=False):
                break
        if reason := rules.describe_lock_loss(self.holder.token, self.held, states, complete=True):
            raise LockLostError(reason)
        if all(state.holder_token != self.holder.token for state in states.values()):
            return False
        for host, state in states.items():
            self._lock_host(host, state, [])
        return True

    def release(self) -> None:
        """Remove this run's lock files. The lock file on an unreachable host remains and expires later."""
        list(
            self._run_commands_on_hosts(
                {host: commands.build_remove_command(self._paths[host], self.holder) for host in sorted(self._written)}
            )
        )
        self._written &= set(self.errors)
        self.held.clear()

    def _lock_host(self, host: str, state: HostState, overridden: list[str]) -> Blocked | None:
        """Lock one host by compare-and-swap. Return `Blocked` if another run holds the lock there, and None on success or a host error."""
        attempts = 0
        while state.holder_token != self.holder.token:
            attempts += 1
            if holder := rules.find_blocking_holder(state, self._relate, overridden):
                return Blocked(holder, state)
            if attempts > MAX_WRITES:
                self.errors[host] = f"{self._paths[host]} does not contain this run's lock after several writes"
                return None
            self._written.add(host)
            responses = dict(
                self._run_commands_on_hosts({host: commands.build_write_command(self._paths[host], self.holder, state.version)})
            )
            if host not in responses:
                return None
            state = responses[host]
        self.held.add(host)
        return None

    def _run_commands_on_hosts(self, by_host: Mapping[str, str]) -> Iterator[tuple[str, HostState]]:
        for host, output in self._transport(by_host):
            if state := commands.parse_host_state(output):
                self.errors.pop(host, None)
                yield host, state
            else:
                self.errors[host] = " ".join(output.split())[-MAX_ERROR_LENGTH:] or "no output"
