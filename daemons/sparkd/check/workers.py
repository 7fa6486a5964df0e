"""Compare the leader's workers with the hosts in conf/workers. No I/O.

The leader's list alone cannot distinguish a lost host from a removed host, and the leader drops both after some minutes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from ..shared import health
from ..shared.health import Problem
from .queries import ListedWorker, MasterReport

CONNECTED = ("ALIVE", "DECOMMISSIONED")
LOG_COMMAND = "journalctl -u spark-worker"
REPAIR_OR_REMOVE = (
    f"{health.FIND_CAUSE}, or check the host and its log: {LOG_COMMAND}. "
    "To remove the host, delete it from the inventory and run ansible-playbook site.yml, which updates conf/workers"
)


def expected_hosts(masters: Sequence[MasterReport]) -> set[str] | None:
    """Return the hosts in any master's conf/workers, so that a failover cannot change the result. Return None without such a file."""
    files = [master.expected_workers for master in masters if master.expected_workers is not None]
    hosts = {host.lower() for file in files for host in file}
    # Spark's template lists localhost, but that worker registers under the host's real name.
    return None if not files or hosts == {"localhost"} else hosts - {"localhost"}


def check_workers(workers: Sequence[ListedWorker], expected: Collection[str] | None) -> Iterator[Problem]:
    """Yield the expected workers that are missing, and the workers in service that cannot work."""
    if expected is None:
        expected = {worker.host.lower() for worker in workers}
        if not workers:
            yield Problem("worker_missing", "", "the leader lists no workers", f"start a worker, and check its log: {LOG_COMMAND}")
    for host in sorted(set(expected) - {_entry_of(worker, expected) for worker in workers}):
        yield Problem("worker_missing", host, f"{host} is in conf/workers, but the leader lists no worker on that host", REPAIR_OR_REMOVE)
    for worker in without_replaced(workers):
        was_removed = worker.state != "ALIVE" and _entry_of(worker, expected) not in expected
        if not worker.drained and not was_removed:
            yield from _check_worker(worker)


def without_replaced(workers: Sequence[ListedWorker]) -> list[ListedWorker]:
    """Return the current worker at each address. After a reset or a reinstallation, the leader still lists the previous id."""
    current_last = sorted(workers, key=lambda worker: (worker.state in CONNECTED, worker.registered_ms))
    return list({(worker.host, worker.web_ui): worker for worker in current_last}.values())


def _entry_of(worker: ListedWorker, expected: Collection[str]) -> str:
    """Return the name that a worker would have in conf/workers. A handwritten file often omits the domain."""
    host = worker.host.lower()
    return host if host in expected else host.partition(".")[0]


def _check_worker(worker: ListedWorker) -> Iterator[Problem]:
    if worker.state not in CONNECTED:
        yield health.worker_down(worker.host, f"({worker.id} is {worker.state})", REPAIR_OR_REMOVE)
    elif worker.state == "DECOMMISSIONED":
        yield health.worker_decommissioned(worker.host, "systemctl restart spark-worker")
    elif worker.exclusion:
        yield health.worker_excluded(worker.host, worker.exclusion, LOG_COMMAND)
    elif worker.error:
        fix = f"check that the leader can reach the worker's web UI, and check the log: {LOG_COMMAND}"
        yield health.worker_down(worker.host, f"({worker.error})", fix)
