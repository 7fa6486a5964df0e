"""The sentences of `sparkd explain` about why no worker has capacity for a driver or an executor."""

from __future__ import annotations

from collections.abc import Iterable

from ..entities import OWN, Worker
from ..features import LABELS
from ..resources import Needs, Request, count_addresses, format_resource_amounts, has_enough_resources
from ..state import ClusterState
from ..values import OR
from . import holders as explain_holders

#: Maximum number of workers, applications or drivers that an explanation lists by name.
NAMED = 5


def explain_missing_capacity(cluster: ClusterState, request: Request, each: str = "") -> list[str]:
    """Return sentences that explain why no worker has capacity for a request.

    each: a suffix for amounts, which is " per executor" for an application.
    """
    usable = [worker for worker in cluster.workers.values() if worker.is_schedulable]
    aside = [worker for worker in cluster.workers.values() if worker.exclusion_reason and worker.connected and not worker.is_schedulable]
    sentences = [f"Worker {worker.id} is excluded: {worker.exclusion_reason}." for worker in aside[:NAMED]]
    if len(aside) > NAMED:
        sentences.append(f"{len(aside) - NAMED} more worker(s) are excluded.")
    if usable:
        return sentences + _explain_unmet_requirement(cluster, usable, request, each)
    states = ", ".join(f"{worker.id} {worker.state}" for worker in list(cluster.workers.values())[:NAMED] if worker not in aside)
    return [*sentences, f"No {'other ' if aside else ''}worker is ALIVE{f' ({states})' if states else ''}."]


def _explain_unmet_requirement(cluster: ClusterState, usable: list[Worker], request: Request, each: str) -> list[str]:
    """Narrow the workers down by one requirement after another, and explain the first requirement that no worker meets."""
    line = request.line
    if OR in line:
        return [f"The master is checking whether the application uses Spark {line}, because workers have more than one of these versions."]
    compatible = [worker for worker in usable if _supports_version_or_feature(worker, line)]
    if not compatible:
        return [_explain_incompatible_workers(usable, line)]
    equipped = [worker for worker in compatible if has_enough_resources(count_addresses(worker.info.resources), request.needs)]
    if not equipped:
        return _explain_missing_resources(compatible, request.needs, each)
    large = [worker for worker in equipped if worker.info.cores >= request.cores and worker.info.memory_mb >= request.memory_mb]
    if not large:
        return [_explain_workers_too_small(equipped, request.needs)]
    if any(_has_free_capacity(worker, request) for worker in large):
        return ["A worker has enough free capacity, so it will be scheduled next."]
    least_busy = _describe_least_busy_worker(large, request.needs)
    sentences = [f"{len(large)} of {len(compatible)} ALIVE worker(s) are large enough, but all are busy; {least_busy}."]
    holders = explain_holders.find_capacity_holders(cluster, large, request.needs)
    if holders:
        sentences.append(f"On these workers, {explain_holders.describe_capacity_holders(holders)}.")
    return sentences


def _supports_version_or_feature(worker: Worker, line: str) -> bool:
    """Return whether a worker meets a request's `line`: OWN for sparkd, a feature, a Spark minor version, or "" for any worker."""
    if line == OWN:
        return worker.keeps_process_journal
    if line in LABELS:
        return line in worker.info.features
    return not line or line in worker.info.spark_lines


def _explain_incompatible_workers(workers: list[Worker], line: str) -> str:
    if line == OWN:
        return "It is waiting for a sparkd worker. All available workers are Apache Spark Workers, which can run only jars."
    if line in LABELS:
        return f"It is waiting for a worker that supports {LABELS[line]}. Upgrade sparkd on the workers."
    versions = format_spark_versions(version for worker in workers for version in worker.info.spark_lines)
    return f"It is waiting for a worker with Spark {line}; the workers have {versions}."


def _explain_workers_too_small(workers: list[Worker], needs: Needs) -> str:
    if needs:
        largest = max(workers, key=lambda worker: (worker.info.cores, worker.info.memory_mb))
        size = f"{largest.id} has {largest.info.cores} core(s) and {largest.info.memory_mb} MiB"
        return f"None of the {len(workers)} worker(s) with {format_resource_amounts(needs)} is large enough: {size}."
    cores = max(worker.info.cores for worker in workers)
    memory_mb = max(worker.info.memory_mb for worker in workers)
    return f"No worker is large enough: workers have at most {cores} core(s) and {memory_mb} MiB. Add a larger worker or request less."


def _has_free_capacity(worker: Worker, request: Request) -> bool:
    if worker.cores_free < request.cores or worker.memory_free < request.memory_mb:
        return False
    return has_enough_resources(count_addresses(worker.resources_free), request.needs)


def _describe_least_busy_worker(workers: list[Worker], needs: Needs) -> str:
    """Describe the worker with the most free capacity. The custom resources in `needs` count first, then cores, then memory."""

    def free_capacity_sort_key(worker: Worker) -> tuple[list[int], int, int]:
        return [len(worker.resources_free[name]) for name, _ in needs], worker.cores_free, worker.memory_free

    best = max(workers, key=free_capacity_sort_key)
    resources = "".join(f", {len(best.resources_free[name])} of {len(best.info.resources[name])} {name}" for name, _ in needs)
    return f"{best.id} has {best.cores_free} core(s) and {best.memory_free} MiB{resources} free"


def _explain_missing_resources(usable: list[Worker], needs: Needs, each: str) -> list[str]:
    """Explain which custom resources no worker has enough of."""
    sentences = []
    for name, amount in needs:
        having = sorted(((len(worker.info.resources.get(name, ())), worker.id) for worker in usable), reverse=True)
        most = having[0][0]
        if most >= amount:
            continue
        if not most:
            sentences.append(f"It requests {amount} {name}{each}; no worker has any (spark.worker.resource.{name}.amount).")
            continue
        others = ", ".join(f"{worker_id} has {count}" for count, worker_id in having[:NAMED])
        sentences.append(f"It requests {amount} {name}{each}; the largest worker has {most} ({others}).")
    return sentences or [f"It requests {format_resource_amounts(needs)}{each}; no single worker has all of these resources."]


def format_spark_versions(versions: Iterable[str]) -> str:
    """Return Spark minor versions in ascending order, or "no Spark"."""
    return ", ".join(sorted(set(versions), key=_version_sort_key)) or "no Spark"


def _version_sort_key(line: str) -> tuple[tuple[int, str], ...]:
    """Return the sort key of a Spark minor version, so that 3.10 sorts after 3.9."""
    return tuple((int(part), "") if part.isascii() and part.isdigit() else (-1, part) for part in line.split("."))
