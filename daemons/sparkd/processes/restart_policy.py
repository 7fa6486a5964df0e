"""Decide what happens after a process exits or fails to start: a final state, a move to another worker, or a local restart. No I/O."""

from __future__ import annotations

import dataclasses
import signal

from ..core.diagnosis import HOST_OOM
from ..core.values import ProcessRef
from .active_process import ActiveProcess
from .supervise import (
    NEVER_STARTED,
    TRANSIENT,
    UNWRITABLE,
    Exit,
    FinalState,
    Restart,
    build_restart_decision,
    decide_restart,
    describe_exit,
)

RETRY_S = 1.0  # Delay before a failed disk write is retried.
PREPARATION_ATTEMPTS = 3  # The attempts are limited, because a driver's owner can fake a TransientLaunchError.


def permanent_failure_state(ref: ProcessRef) -> str:
    """Return the state of a process that cannot be started on any worker."""
    return "ERROR" if ref.kind == "driver" else "FAILED"


def not_started_state(ref: ProcessRef) -> str:
    """Return the state to report for a process that did not start here but could start on another worker.

    With this state, the leader requeues a driver, and does not count an executor as failed.
    """
    return "SUBMITTED" if ref.kind == "driver" else "LOST"


def can_retry_on_other_worker(ref: ProcessRef) -> bool:
    """Return whether a driver gets another attempt after a TransientLaunchError."""
    return ref.kind == "driver" and ref.number < PREPARATION_ATTEMPTS


def state_after_failed_preparation(process: ActiveProcess, why: str, movable: bool, health_error: str) -> FinalState:
    """Return the state to report for a process whose directories, downloads or command line could not be prepared.

    `movable` is true if the failure is specific to this worker. `health_error` describes a problem of this host, or is "".
    """
    if health_error:
        return FinalState(_state_for_unhealthy_host(process), f"{health_error}; {why}")
    elsewhere = movable or process.is_description_lost
    return FinalState(not_started_state(process.ref) if elsewhere else permanent_failure_state(process.ref), why)


def should_retry_start(process: ActiveProcess, transient: bool = False) -> bool:
    """Return whether a failed start is retried. A lasting error at a driver's very first start is probably a mistake in the submission."""
    return process.is_supervised and not process.end and (transient or process.ref.number > 1 or process.report.runs > 1)


def add_oom_explanation(process: ActiveProcess, exit_: Exit) -> Exit:
    """Return an exit with the explanation of its OOM kill, if there was one."""
    if not exit_.oom:
        return exit_
    amounts = f"limit {process.report.memory_mb} MiB" + (f", peak {exit_.peak_mb} MiB" if exit_.peak_mb else "")
    if exit_.oom != "limit":
        message = f"{HOST_OOM}, and not for exceeding its own limit ({amounts} with file cache)"
    elif process.description is not None and process.description.kind == "command":
        message = f"killed for exceeding its memory limit ({amounts}); raise the command's memory (--memory)"
    else:
        message = f"killed for exceeding its memory limit ({amounts}); raise spark.{process.ref.kind}.memoryOverhead"
    # On cgroup v1, the kernel kills one child first, and the command may then exit with any code.
    return dataclasses.replace(exit_, code=-signal.SIGKILL.value, message=message)


def decide_after_exit(process: ActiveProcess, exit_: Exit, health_error: str) -> FinalState | Restart:
    """Decide whether a process that has exited is restarted or gets a final state. `health_error` is the host's health error, or ""."""
    if not process.end:  # A kill request takes precedence over a stop and over a failed start.
        if process.stop and (exit_.killed or exit_.lost):
            return FinalState(_state_after_stop(process), f"{process.stop} ({describe_exit(exit_)})")
        recovery = _decide_after_failed_start(process, exit_, health_error)
        if recovery is not None:
            return recovery
    next_ = decide_restart(process.ref.kind, process.is_supervised, process.end, exit_, process.wait_s)
    if process.is_description_lost and isinstance(next_, FinalState) and next_.state == "FAILED":
        # The driver failed, and its description was lost, so the worker cannot determine whether the driver is supervised.
        # Report RELAUNCHING. The leader changes that state to FAILED if the driver is not supervised.
        return FinalState("RELAUNCHING", next_.message)
    return next_


def _state_after_stop(process: ActiveProcess) -> str:
    """Return the state after a stop, a drain or a disconnect timeout. KILLED would be wrong, because no user requested a kill."""
    if process.is_supervised or process.is_description_lost or process.may_be_retried_by_leader:
        return "RELAUNCHING"  # The leader queues a supervised driver again immediately.
    return "FAILED" if process.ref.kind == "driver" else "LOST"


def _decide_after_failed_start(process: ActiveProcess, exit_: Exit, health_error: str) -> FinalState | Restart | None:
    """Return a move to another worker or a local retry. Return None if the process did start, or if its failure is permanent."""
    if exit_.error and health_error:
        return FinalState(_state_for_unhealthy_host(process), f"{health_error}; {exit_.error}")
    if exit_.error_code == UNWRITABLE:
        if process.is_supervised and process.report.runs > 1:
            return Restart(RETRY_S, process.wait_s, exit_.error)
        return FinalState(not_started_state(process.ref), exit_.error)
    if exit_.error and should_retry_start(process, exit_.error_code in (TRANSIENT, NEVER_STARTED)):
        return build_restart_decision(process.wait_s, exit_.error)
    return None


def _state_for_unhealthy_host(process: ActiveProcess) -> str:
    """Return the state that the worker reports when its host is too unhealthy to run a process.

    The state makes the leader schedule the work on another worker. It is RELAUNCHING for a supervised driver that has already run here.
    Any other process is reported as not started.
    """
    return "RELAUNCHING" if process.is_supervised and process.report.runs > 1 else not_started_state(process.ref)
