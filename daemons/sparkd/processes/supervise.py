"""Decide whether to restart a process after a run, as Spark's DriverRunner.runCommandWithRetry and ExecutorRunner do. No I/O."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Literal

from ..core.crash_loop import MAX_BACKOFF_S
from ..core.values import to_java_exit_status
from . import shim

UNWRITABLE = shim.UNWRITABLE  # Error code: the run could not start because of a disk write error or an unavailable launcher.
DISCONNECTED = shim.DISCONNECTED  # The value of `Exit.lost` after a disconnect timeout.
TRANSIENT = "transient"  # Error code: the preparation failed, and is repeated.
NEVER_STARTED = "never_started"  # Error code: the command was never started, and is guaranteed not to start later.
LONG_RUN_S = 5.0  # A process that fails sooner than this may indicate a problem of the host.
STABLE_RUN_S = 300.0  # A longer run resets the restart back-off. Spark uses 5 s, but most Spark jobs need longer than that to fail.
FIRST_WAIT_S = 1.0
LONGEST_WAIT_S = MAX_BACKOFF_S  # Upper limit of the back-off. Spark itself doubles the back-off without a limit.


@dataclass(frozen=True, slots=True)
class Exit:
    """The outcome of a run.

    `code` is the exit code, a negative signal number, or None if the status is unknown, in which case `lost` gives the reason. `error`
    explains why the command could not run. `error_code` is one of the codes above, or "" for any other error. `oom` is "limit" or
    "host" if the kernel killed a process because that memory ran out, and `peak_mb` is then the cgroup's peak.
    """

    code: int | None = None
    killed: bool = False
    error: str = ""
    error_code: str = ""
    lost: str = ""
    message: str = ""
    started_ms: int = 0
    ended_ms: int = 0
    cpu_s: float | None = field(default=None, compare=False)
    oom: str = ""
    peak_mb: int = 0


@dataclass(frozen=True, slots=True)
class FinalState:
    """The decision not to restart a process. `state` is the name of a DriverState or ExecutorState."""

    state: str
    message: str


@dataclass(frozen=True, slots=True)
class Restart:
    """The decision to restart a process after `after_s` seconds. `next_s` is the back-off for the following restart."""

    after_s: float
    next_s: float
    message: str


def decide_restart(kind: Literal["driver", "executor"], supervise: bool, end: str, exit_: Exit, wait_s: float) -> FinalState | Restart:
    """Decide whether a process that has exited is restarted or gets a final state.

    `end` is the reason for a kill request, or "" if there was none. `wait_s` is the current restart back-off.
    """
    text = describe_exit(exit_)
    if end:
        return FinalState("KILLED", f"{end} ({text})" if text else end)
    if exit_.error:
        return FinalState("ERROR" if kind == "driver" else "FAILED", exit_.error)
    if kind == "executor":
        return FinalState("LOST" if exit_.code is None else "EXITED", text)
    if exit_.code == 0 and not exit_.killed:
        return FinalState("FINISHED", exit_.message)
    if supervise:
        stable = (exit_.ended_ms - exit_.started_ms) / 1000 > STABLE_RUN_S
        return build_restart_decision(0.0 if stable else wait_s, text)
    return FinalState("FAILED", text)


def build_restart_decision(wait_s: float, message: str) -> Restart:
    """Return the decision to restart a process after the back-off `wait_s`."""
    after = min(max(FIRST_WAIT_S, wait_s), LONGEST_WAIT_S)
    return Restart(after, min(after * 2, LONGEST_WAIT_S), message)


def describe_exit(exit_: Exit) -> str:
    """Return a human-readable description of a run's outcome."""
    if exit_.error or exit_.lost:
        return exit_.error or exit_.lost
    if exit_.code is None:
        return exit_.message or "the exit status is unknown"
    status = f"exit code {to_java_exit_status(exit_.code)}" + (f" (signal {-exit_.code})" if exit_.code < 0 else "")
    return f"{status}; {exit_.message}" if exit_.message else status
