"""The Spark versions that this process supports, and how serialVersionUIDs identify the version that wrote a stream.

A "line" is a Spark minor version together with its Scala version. A JVM checks compatibility only by comparing serialVersionUIDs, so a line
is defined by its table of serialVersionUIDs. Patch releases usually share a table. If an installed Spark differs from the bundled table of
its minor version, a separate table is computed from its jars.

Most serialVersionUIDs are hashes of a class's members, so they often stay the same across versions. In the table below, "|" separates
groups of versions. The listed messages identify the sender's group, but not the version within that group:

    RegisterApplication, RequestExecutors    3.4 3.5 | 4.0 | 4.1 4.2 | 4.3
    RegisterWorker, Heartbeat                3.4 3.5 | 4.0 | 4.1 4.2 4.3
    everything else                          3.4 3.5 | 4.0 4.1 4.2 4.3

In the first row, codec._filter_versions_by_jvm_options separates 4.1 from 4.2.

Spark 3.4 and 3.5 differ only in the class SparkException, which drivers never send. To distinguish these two versions,
spark_peers/detect_version.py sends a probe that contains this class.

Messages to Spark 4.1, 4.2 and 4.3 are byte-identical, except for SparkException (changed in 4.2) and ResourceProfile (changed in 4.3).
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path

from ...shared.versions import parse_version
from . import homes as installed
from . import tables
from .classes import is_protocol_class
from .compute import ClassInfo
from .tables import Table

log = logging.getLogger(__name__)

__all__ = ["ClassInfo", "SparkVersion", "SparkVersions"]


class SparkVersion:
    """A Spark minor version with the serialVersionUIDs and fields of its classes.

    Instances are compared by identity and not by name. Two instances can have the same name but different classes, for example if one is
    bundled with sparkd and the other was read from an installed Spark.
    """

    def __init__(self, table: Table) -> None:
        self.table = table
        self.name = table.line  # The minor version, such as "4.3".
        self.release = table.release  # The release that the table was computed from, such as "4.3.0".
        self.scala = table.scala  # "2.12" or "2.13"

    def class_metadata(self, class_name: str) -> ClassInfo:
        """Return the metadata of a Spark, Scala or JDK class. Raises KeyError if this version does not have the class."""
        classes = self.table.classes
        return classes[class_name] if class_name in classes else tables.load_jdk_table().classes[class_name]

    def has_class(self, class_name: str) -> bool:
        """Return whether this Spark version has the class."""
        return class_name in self.table.classes or class_name in tables.load_jdk_table().classes

    def __repr__(self) -> str:
        """Show the minor version and the release."""
        return f"Line({self.name}, from {self.release})"


class SparkVersions:
    """All Spark versions that this process supports. Thread-safe.

    sparkd bundles a table of serialVersionUIDs for each tested Spark release. If an installed release has no bundled table, its jars are
    read by prepare() or on the first lookup. The jars of other installations are read only if a serialVersionUID is not in any table.
    Each installation is read at most once, which takes under 1 s.
    """

    def __init__(self, homes: Sequence[Path] = (), cache: Path | None = None) -> None:
        self._cache = cache
        self._lock = threading.Lock()
        self._unread = list(dict.fromkeys(homes))  # Installations that have not been read yet.
        self._prepared = not homes
        self._computed: list[SparkVersion] = []
        self._lines: tuple[SparkVersion, ...] = ()
        self._index: dict[tuple[str, int], tuple[SparkVersion, ...]] = {}
        self._shipped = [SparkVersion(tables.load_bundled_table(name)) for name in tables.SHIPPED]
        self._rebuild_suid_index()

    @property
    def newest_version(self) -> SparkVersion:
        """The newest Spark version."""
        return self.all_versions()[-1]

    def all_versions(self) -> tuple[SparkVersion, ...]:
        """Return all supported Spark versions, newest last.

        Several entries can have the same version name. The later entry then takes precedence: the entry bundled with sparkd comes first,
        and the entry from the first configured Spark installation comes last.
        """
        self.load_unbundled_releases()
        return self._lines

    def find_version_by_name(self, name: str) -> SparkVersion | None:
        """Return the Spark version with this name, or None. Data from an installed Spark takes precedence over sparkd's bundled data."""
        self.load_unbundled_releases()
        return next((line for line in reversed(self._lines) if line.name == name), None)

    def versions_with_suid(self, class_name: str, suid: int) -> tuple[SparkVersion, ...]:
        """Return the Spark versions that have this class with this serialVersionUID, in the order of all()."""
        self.load_unbundled_releases()
        if found := self._index.get((class_name, suid)):
            return found
        known = tables.load_jdk_table().classes.get(class_name)
        if known:
            return self._lines if known.suid == suid else ()
        if self._unread and is_protocol_class(class_name):
            self._load_installations(self._unread)
            return self._index.get((class_name, suid), ())
        return ()

    def load_unbundled_releases(self) -> None:
        """Compute serialVersionUIDs from the jars of the installed Spark releases, except for releases that have a bundled table."""
        if not self._prepared:
            shipped = {line.release for line in self._shipped}
            self._load_installations(
                [home for home in self._unread if any(found.release not in shipped for found in _find_releases_ignoring_errors(home))]
            )
            self._prepared = True

    def load_all_installations(self) -> None:
        """Read all installations now, so that a later lookup cannot block the event loop by reading them."""
        self._load_installations(self._unread)
        self._prepared = True

    def _load_installations(self, homes: Sequence[Path]) -> None:
        """Compute the class tables of these installations. Each is attempted only once, even if it fails."""
        with self._lock:
            for home in [home for home in homes if home in self._unread]:
                if line := self._load_version_unless_known(home):
                    self._computed.append(line)
                    self._rebuild_suid_index()
                self._unread = [other for other in self._unread if other != home]

    def _load_version_unless_known(self, home: Path) -> SparkVersion | None:
        """Read the Spark version of an installation.

        Return None if the installation is unreadable, or if a version with the same name and identical classes is already loaded.
        """
        try:
            table = installed.load_class_table(home, self._cache)
        except installed.HomeError as error:
            log.warning("event=spark_home_unreadable why=%s", error)
            return None
        if any(line.table.has_same_classes(table) for line in [*self._shipped, *self._computed] if line.name == table.line):
            return None
        if table.line not in tables.SHIPPED:
            log.warning(
                "event=spark_line_not_shipped line=%s release=%s home=%s untested version; class table computed from its jars",
                table.line, table.release, home,
            )  # fmt: skip
        else:
            log.info("event=spark_line_computed line=%s release=%s home=%s", table.line, table.release, home)
        return SparkVersion(table)

    def _rebuild_suid_index(self) -> None:
        lines = sorted([*self._shipped, *reversed(self._computed)], key=lambda line: parse_version(line.name))
        index: dict[tuple[str, int], tuple[SparkVersion, ...]] = {}
        for line in lines:
            for name, suid in suids_by_class(line.table.classes).items():
                index[name, suid] = (*index.get((name, suid), ()), line)
        self._index, self._lines = index, tuple(lines)


def suids_by_class(classes: Mapping[str, ClassInfo]) -> dict[str, int]:
    """Return a mapping from class name to serialVersionUID."""
    if isinstance(classes, tables.Classes):
        return classes.suids_by_class()
    return {name: info.suid for name, info in classes.items()}


def _find_releases_ignoring_errors(home: Path) -> tuple[installed.Release, ...]:
    try:
        return installed.find_spark_releases(home)
    except OSError:
        return ()  # load_class_table reports the error later, if this installation is ever needed.
