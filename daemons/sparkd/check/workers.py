"""Find the problems of the leader's workers and of the hosts in conf/workers. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from ..core.expected_workers import CONNECTED, ListedWorker, collect_expected_hosts, missing_hosts, select_in_service_workers
from ..shared import causes, health
from ..shared.health import Problem
from .queries import MasterReport

LOG_COMMAND = "journalctl -u spark-worker"
REPAIR_OR_REMOVE = (
    f"{health.FIND_CAUSE}, or check the host and its log: {LOG_COMMAND}. "
    "To remove the host, delete it from the inventory and run ansible-playbook site.yml, which updates conf/workers"
)


def find_expected_worker_hosts(masters: Sequence[MasterReport]) -> set[str] | None:
    """Return the hosts in any master's conf/workers, so that a failover cannot change the result. Return None without such a file."""
    return collect_expected_hosts([master.expected_workers for master in masters if master.expected_workers is not None])


def check_workers(leader: MasterReport, expected: Collection[str] | None) -> Iterator[Problem]:
    """Yield the expected workers that are missing, and the workers in service that cannot work."""
    workers = leader.workers
    if expected is None and not workers:
        yield Problem("worker_missing", "", "the leader lists no workers", f"start a worker, and check its log: {LOG_COMMAND}")
    for host in missing_hosts(workers, expected):
        yield Problem("worker_missing", host, f"{host} is in conf/workers, but the leader lists no worker on that host", REPAIR_OR_REMOVE)
    for worker in select_in_service_workers(workers, expected):
        yield from _check_worker(worker, leader.host)


def _check_worker(worker: ListedWorker, leader_host: str) -> Iterator[Problem]:
    if worker.state not in CONNECTED:
        yield health.worker_down_problem(worker.host, f"({worker.id} is {worker.state})", REPAIR_OR_REMOVE)
    elif worker.state == "DECOMMISSIONED":
        yield health.worker_decommissioned_problem(worker.host, "systemctl restart spark-worker")
    elif worker.exclusion:
        yield health.worker_excluded_problem(worker.host, worker.exclusion, LOG_COMMAND)
    elif worker.error:
        fix = f"check that the leader can reach the worker's web UI, and check the log: {LOG_COMMAND}"
        yield health.worker_down_problem(worker.host, f"({worker.error})", fix).as_symptom_of([causes.failed_lookup_fault_id(leader_host)])
