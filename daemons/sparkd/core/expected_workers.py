"""Compares the leader's workers with the hosts in conf/workers, for `sparkd check` and the web UI. No I/O.

The leader's list alone cannot distinguish a lost host from a removed host, and the leader drops both after some minutes.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from ..shared.health_metrics import HealthMetrics

CONNECTED = ("ALIVE", "DECOMMISSIONED")


@dataclass(frozen=True)
class ListedWorker:
    """A worker in the leader's list. `error` is the reason why the leader could not read the worker's metrics."""

    id: str
    host: str
    state: str
    web_ui: str = ""
    registered_ms: int = 0
    drained: bool = False
    exclusion: str = ""
    metrics: HealthMetrics | None = None
    error: str = ""


def collect_expected_hosts(files: Sequence[Sequence[str]]) -> set[str] | None:
    """Return the hosts that the entries of some masters' conf/workers name. Return None if no file says which hosts are expected."""
    hosts = {host.lower() for file in files for host in file}
    # Spark's template lists localhost, but that worker registers under the host's real name.
    return None if not files or hosts == {"localhost"} else hosts - {"localhost"}


def missing_hosts(workers: Sequence[ListedWorker], expected: Collection[str] | None) -> list[str]:
    """Return the expected hosts on which the leader lists no worker."""
    if expected is None:
        return []
    return sorted(set(expected) - {_workers_file_host_name(worker, expected) for worker in workers})


def select_in_service_workers(workers: Sequence[ListedWorker], expected: Collection[str] | None) -> list[ListedWorker]:
    """Return the workers that should be able to work. They are not drained, not replaced, and not on a removed host."""
    selected = []
    for worker in exclude_replaced_workers(workers):
        was_removed = expected is not None and worker.state != "ALIVE" and _workers_file_host_name(worker, expected) not in expected
        if not worker.drained and not was_removed:
            selected.append(worker)
    return selected


def exclude_replaced_workers(workers: Sequence[ListedWorker]) -> list[ListedWorker]:
    """Return the current worker at each address. After a reset or a reinstallation, the leader still lists the previous id."""
    current_last = sorted(workers, key=lambda worker: (worker.state in CONNECTED, worker.registered_ms))
    return list({(worker.host, worker.web_ui): worker for worker in current_last}.values())


def _workers_file_host_name(worker: ListedWorker, expected: Collection[str]) -> str:
    """Return the name that a worker would have in conf/workers. A handwritten file often omits the domain."""
    host = worker.host.lower()
    return host if host in expected else host.partition(".")[0]
