"""Reads the cluster's portable defaults again whenever their file changes, so that a change needs no restart."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path

from ..config.files import FileProblem
from ..config.sources import read_spark_properties
from ..core.entities import Worker
from ..core.values import DriverDescription
from ..shared.secret_keys import is_secret


class DefaultsFile:
    """A master's copy of the portable defaults."""

    def __init__(self, path: Path | None) -> None:
        self._path = path
        self._version: tuple[int, int, int] | None = None
        self._properties: dict[str, str] = {}

    def load_current_defaults(self) -> Mapping[str, str] | None:
        """Return the defaults, or None if the file does not exist. Raises FileProblem."""
        if self._path is None:
            return None
        try:
            status = self._path.stat()
        except (FileNotFoundError, NotADirectoryError):
            return None
        except OSError as error:
            raise FileProblem(f"{self._path} cannot be read: {error.strerror}") from None
        version = (status.st_ino, status.st_mtime_ns, status.st_size)
        if version != self._version:
            self._properties = _read_defaults_file(self._path)
            self._version = version
        return self._properties


def missing_defaults_warning(description: DriverDescription, workers: Iterable[Worker]) -> str:
    """Return a warning if a submitted driver can start on an Apache worker, which adds no defaults. Otherwise return ""."""
    # Other drivers wait for a suitable worker. A jar cannot, because the cluster may have only Apache's workers.
    if description.inherits_cluster_defaults and description.kind == "jvm":
        for worker in workers:
            if worker.connected and worker.info.protocol == "spark":
                return f"The job may lack the cluster's defaults if it starts on {worker.info.host}, which is an Apache worker."
    return ""


def _read_defaults_file(path: Path) -> dict[str, str]:
    properties, _ = read_spark_properties(str(path), {})
    secrets = [key for key, value in properties.items() if is_secret(key, value)]
    if secrets:
        raise FileProblem(f"{path} has a secret in {', '.join(secrets)}, which belongs in the workers' spark-defaults.conf")
    return properties
