"""Describes why a completed driver has ended, for notifications and the web UI. No I/O."""

from __future__ import annotations

import signal
from collections.abc import Mapping, Sequence

from . import diagnosis, executor_failures
from .entities import Application, Driver
from .values import to_java_exit_status


def list_causes(
    driver: Driver, applications: Sequence[Application], stderr_cause: str = "", heaps_mb: Mapping[str, int] | None = None
) -> list[str]:
    """Return how a driver has ended, followed by the failures that may explain its exit. `heaps_mb` completes `stderr_cause`."""
    if driver.killed_by:
        ending = f"killed by {driver.killed_by}"
    else:
        ending = driver.message or f"exit code {format_exit_code(driver.exit_code) or 'unknown'}"
    executor_failure = executor_failures.last_executor_failure_of_driver(driver, applications)
    return [ending, *diagnosis.combine_failure_messages(executor_failure, stderr_cause, heaps_mb or {})]


def format_exit_code(code: int | None) -> str:
    """Format an exit code as Java reports it, with the signal name if a signal killed the process: "0" or "137 (SIGKILL)"."""
    if code is None:
        return ""
    if code >= 0:
        return str(code)
    try:
        name = signal.Signals(-code).name
    except ValueError:
        name = f"signal {-code}"
    return f"{to_java_exit_status(code)} ({name})"
