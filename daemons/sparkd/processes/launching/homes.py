"""Find the Spark installations on a worker, and select one by minor version."""

from __future__ import annotations

import logging
import os
from collections.abc import Sequence
from pathlib import Path

from ...rpc.suid.homes import find_spark_releases

log = logging.getLogger(__name__)


class NoSuchSpark(Exception):
    """The requested Spark minor version is not installed. The message lists the installed versions."""


class Homes:
    """The Spark installations by minor version, such as "4.3". If two have the same minor version, the first is used."""

    def __init__(self, homes: Sequence[Path]) -> None:
        """Detect the version of each installation. The first is the default for commands and Python programs, even if it has no jars.

        Symlinks are resolved now and never again. An upgrade may point a link at another Spark version, and a running process must keep
        reading the files of its original version.
        """
        homes = [Path(os.path.realpath(home)) for home in homes]
        self.first = homes[0] if homes else None
        self._by_line: dict[str, Path] = {}
        for home in homes:
            found = find_spark_releases(home)
            if not found:
                log.warning("event=no_spark_there home=%s why=no jars/spark-core_*.jar", home)
            for release in found:
                self._by_line.setdefault(release.line, home)

    def minor_versions(self) -> tuple[str, ...]:
        """Return the Spark minor versions whose executors can run on this worker."""
        return tuple(self._by_line)

    def home_paths(self) -> tuple[Path, ...]:
        """Return the Spark homes of all installed minor versions."""
        return tuple(dict.fromkeys(self._by_line.values()))

    def home_for_version(self, line: str) -> Path | None:
        """Return the Spark home for a minor version. For "", return the default home, or None if there is none. Raises NoSuchSpark."""
        if not line:
            return self.first
        found = self._by_line.get(line)
        if found is None:
            installed = ", ".join(self._by_line) if self._by_line else "none"
            raise NoSuchSpark(
                f"no Spark {line} is installed on this worker (installed: {installed}); check SPARK_HOME and spark.sparkd.worker.sparkHomes"
            )
        return found
