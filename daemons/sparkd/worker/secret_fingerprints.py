"""Keeps the fingerprints of a worker's secret defaults up to date, so that a changed secret needs no restart."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from pathlib import Path

from ..config.files import FileProblem
from ..config.precedence import PORTABLE_FILE
from ..config.sources import read_spark_properties
from ..config.supplied_secrets import fingerprint_host_secrets

POLL_S = 1.0
_DEFAULTS_FILE = "spark-defaults.conf"


class SecretFingerprints:
    """The fingerprints of the secrets that a worker supplies with each of its Spark versions' configuration directories."""

    def __init__(self, directories: Collection[Path], cluster_secret: bytes) -> None:
        self._directories = directories
        self._cluster_secrets: Sequence[bytes] = (cluster_secret,)
        self._versions: list[tuple[int, int, int]] = []
        self.current: dict[str, str] = {}

    def refresh_fingerprints(self, cluster_secrets: Sequence[bytes] = ()) -> bool:
        """Read the files again if they or the cluster secrets have changed. Return whether the fingerprints have changed."""
        previous = self.current
        if cluster_secrets and cluster_secrets != self._cluster_secrets:
            self._cluster_secrets = cluster_secrets
            self._versions = []
        try:
            versions = self._file_change_signatures()
            if versions != self._versions:
                self.current = self._read_common_fingerprints()
                self._versions = versions
        except (OSError, FileProblem):  # Either the inheritance is off, or the next launch reports the unusable file.
            self.current = {}
            self._versions = []
        return self.current != previous

    def _file_change_signatures(self) -> list[tuple[int, int, int]]:
        statuses = [(directory / name).stat() for directory in self._directories for name in (PORTABLE_FILE, _DEFAULTS_FILE)]
        return [(status.st_ino, status.st_mtime_ns, status.st_size) for status in statuses]

    def _read_common_fingerprints(self) -> dict[str, str]:
        first, *others = map(self._read_directory_fingerprints, self._directories)
        return {key: value for key, value in first.items() if all(other.get(key) == value for other in others)}

    def _read_directory_fingerprints(self, directory: Path) -> dict[str, str]:
        defaults, _ = read_spark_properties(str(directory / _DEFAULTS_FILE), {})
        portable, _ = read_spark_properties(str(directory / PORTABLE_FILE), {})
        return fingerprint_host_secrets(defaults, portable, *self._cluster_secrets)
