"""Lists the Python and Spark versions of the workers. A job may select only a version that no worker lacks.

The scheduler can therefore ignore a job's versions. client/projects/versions.py reads the list.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..shared.versions import parse_version, to_minor_version
from .values import Json, WorkerInfo


def describe_installed_versions(workers: Sequence[WorkerInfo]) -> Json:
    """Return the additional Pythons and all Spark versions from the oldest to the newest, each with the hosts that lack it."""
    in_service = [worker for worker in workers if not worker.drained] or workers
    return {"pythons": _describe_python_versions(in_service), "sparks": _describe_spark_versions(in_service)}


def _describe_python_versions(workers: Sequence[WorkerInfo]) -> list[Json]:
    """Return the oldest version at each path. The path identifies an interpreter, because a driver sends its path to the executors."""
    rows: list[Json] = []
    for path in sorted({path for worker in workers for path in worker.extra_pythons}):
        oldest = min((worker.extra_pythons[path] for worker in workers if path in worker.extra_pythons), key=parse_version)
        missing_on = {worker.host for worker in workers if to_minor_version(worker.extra_pythons.get(path, "")) != to_minor_version(oldest)}
        rows.append({"version": oldest, "path": path, "missing_on": sorted(missing_on)})
    return sorted(rows, key=lambda row: parse_version(row["version"]))


def _describe_spark_versions(workers: Sequence[WorkerInfo]) -> list[Json]:
    rows = []
    for version in sorted({version for worker in workers for version in worker.spark_lines}, key=parse_version):
        missing_on = {worker.host for worker in workers if version not in worker.spark_lines}
        rows.append({"version": version, "missing_on": sorted(missing_on)})
    return rows
