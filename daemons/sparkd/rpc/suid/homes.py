"""Inspect a Spark installation (SPARK_HOME): detect its release from the jar names, and compute its class table from the jars.

Jars are untrusted, so their sizes are limited and nothing is extracted to disk or run. No JVM is needed.
"""

from __future__ import annotations

import contextlib
import hashlib
import logging
import re
import struct
import zipfile
import zlib
from dataclasses import dataclass
from pathlib import Path

from ...util import shared_files
from . import classes, tables
from .classfile import SIZE_LIMIT, ClassFile, ClassFileError, parse
from .compute import ClassInfo, Unresolved, compute_class_info
from .tables import Table, TableError

log = logging.getLogger(__name__)

#: Maximum size of a jar in bytes. The largest jar that is read, spark-core 4.3, is 16 MiB.
JAR_LIMIT = 128 * 1024 * 1024
#: Maximum size of a jar's ZIP directory in bytes. spark-core 4.3 needs 0.6 MiB for 6,000 files.
DIRECTORY_LIMIT = 16 * 1024 * 1024
#: Maximum number and total bytes of the classes parsed for one table. Spark 4.3 needs 300 classes and 2.4 MiB.
CLASSES_LIMIT = 20_000
CLASSES_SIZE_LIMIT = 128 * 1024 * 1024
#: Maximum size of a cached table in bytes. The table for Spark 4.3 is 32 KiB.
TABLE_LIMIT = 4 * 1024 * 1024
#: The cache format version. Increment it when a code change produces a different table from the same jars.
FORMAT = 1

#: The jars that contain the protocol's classes and their supertypes.
PARTS = ("spark-core", "spark-common-utils", "spark-common-utils-java", "spark-network-common", "spark-launcher", "spark-config")
_CORE = re.compile(r"spark-core_(\d+\.\d+)-((\d+\.\d+)\.\d[\w.+-]*)\.jar", re.ASCII)


class HomeError(ValueError):
    """The classes of a Spark installation cannot be read. The message names the file and the reason."""


@dataclass(frozen=True)
class Release:
    """The versions in a Spark jar's name: minor version ("4.3"), full release ("4.3.0") and Scala version ("2.13")."""

    line: str
    release: str
    scala: str


def find_spark_releases(home: Path) -> tuple[Release, ...]:
    """Return the release of each spark-core jar in an installation. The caller decides what to do if there are several."""
    found = []
    for path in sorted(home.glob("jars/spark-core_*.jar")):
        match = _CORE.fullmatch(path.name)
        if match and not match[2].endswith(("-tests", "-sources", "-javadoc")):
            found.append(Release(match[3], match[2], match[1]))
    return tuple(dict.fromkeys(found))


def load_class_table(home: Path, cache: Path | None = None) -> Table:
    """Return the serialVersionUIDs and fields of the protocol classes in a Spark installation. Raises HomeError.

    The result is cached under a hash of the jars. The call reads 25 MiB and takes under 1 s.
    """
    found = find_spark_releases(home)
    if len(found) != 1:
        raise HomeError(f"{home}: expected one spark-core release in the jars directory, found {len(found)}")
    try:
        paths = find_protocol_jars(home, found[0])
        digests = {path.name: _file_sha256(path) for path in paths}
        entry = cache / _cache_file_name(digests) if cache else None
        if entry and (table := _read_cached_table(entry, found[0], digests)):
            return table
        table = compute_class_table(found[0], paths, digests)
    except HomeError:
        raise
    except (OSError, zipfile.BadZipFile, NotImplementedError, ValueError, struct.error) as error:
        raise HomeError(f"{home}: {error}") from error
    if entry:
        _write_cache(entry, table)
    return table


def compute_class_table(release: Release, paths: list[Path], digests: dict[str, str]) -> Table:
    """Compute a class table from jars. Raises HomeError and the exceptions of zipfile."""
    with contextlib.ExitStack() as stack:
        jars_classes = JarClasses([stack.enter_context(zipfile.ZipFile(_validate_jar_directory_size(path))) for path in paths])
        found: dict[str, ClassInfo] = {}
        waiting = [name for name in jars_classes.index if classes.is_protocol_class(name)]
        while waiting:
            name = waiting.pop()
            if name in found or (cls := jars_classes.find_class(name)) is None:
                continue
            try:
                info = compute_class_info(cls, jars_classes.find_class, tables.load_jdk_table())
            except Unresolved as error:
                raise HomeError(f"{paths[0]}: {error}") from error
            if info:
                found[name] = info
                if info.superclass:
                    waiting.append(info.superclass)
    if lacking := [name for name in classes.ESSENTIAL if name not in found]:
        raise HomeError(f"{paths[0]}: the required class {lacking[0]} is missing")
    absent = frozenset(classes.SPARK + classes.SCALA) - set(found)
    table = Table(release.line, release.release, release.scala, digests, absent, found)
    tables.validate_class_hierarchy(table)
    return table


class JarClasses:
    """The classes in a list of jars, parsed on demand. As on a class path, the first jar that contains a class wins."""

    def __init__(self, jars: list[zipfile.ZipFile]) -> None:
        self.index: dict[str, tuple[zipfile.ZipFile, zipfile.ZipInfo]] = {}
        for jar in jars:
            for item in jar.infolist():
                if item.filename.endswith(".class"):
                    self.index.setdefault(item.filename[:-6].replace("/", "."), (jar, item))
        self._parsed: dict[str, ClassFile | None] = {}
        self._size = 0

    def find_class(self, name: str) -> ClassFile | None:
        """Return a parsed class, or None if no jar contains it. Raises HomeError."""
        if name not in self._parsed:
            if len(self._parsed) >= CLASSES_LIMIT:
                raise HomeError(f"computing the class table requires more than {CLASSES_LIMIT} classes")
            self._parsed[name] = self._read_class_file(*self.index[name]) if name in self.index else None
        return self._parsed[name]

    def _read_class_file(self, jar: zipfile.ZipFile, item: zipfile.ZipInfo) -> ClassFile:
        """Read and parse a class file from a jar.

        A jar can declare a false file size, so the size limit is checked against the bytes that are actually read.
        """
        where = f"{jar.filename}: {item.filename[:200]}"
        if item.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
            raise HomeError(f"{where}: unsupported compression method")
        try:
            with jar.open(item) as file:
                data = file.read(SIZE_LIMIT + 1)
            self._size += len(data)
            if self._size > CLASSES_SIZE_LIMIT:
                raise HomeError(f"{where}: the class files total more than {CLASSES_SIZE_LIMIT} bytes")
            return parse(data)
        except (ClassFileError, zipfile.BadZipFile, zlib.error, EOFError, RuntimeError) as error:
            raise HomeError(f"{where}: {error}") from error


def _validate_jar_directory_size(path: Path) -> Path:
    """Return the path of a jar after checking the size of its ZIP directory. Raises HomeError.

    The size is limited because zipfile loads the whole directory into memory. ZIP64 archives are rejected, because Spark never needs them.
    """
    with path.open("rb") as file:
        file.seek(max(0, path.stat().st_size - 66_000))
        tail = file.read()
    end = tail.rfind(b"PK\x05\x06")
    if end < 0 or len(tail) - end < 22:
        raise HomeError(f"{path}: not a jar file")
    if int.from_bytes(tail[end + 12 : end + 16], "little") > DIRECTORY_LIMIT or tail[max(0, end - 20) : end].startswith(b"PK\x06\x07"):
        raise HomeError(f"{path}: the jar contains too many files")
    return path


def find_protocol_jars(home: Path, release: Release) -> list[Path]:
    """Return the jars to be read, spark-core first."""
    patterns = [f"{part}_{release.scala}-{release.release}.jar" for part in PARTS] + [f"scala-library-{release.scala}.*.jar"]
    found = [path for pattern in patterns for path in sorted(home.glob(f"jars/{pattern}"))]
    for path in found:
        if path.stat().st_size > JAR_LIMIT:
            raise HomeError(f"{path}: the jar is larger than {JAR_LIMIT} bytes")
    return found


def _file_sha256(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


# --- cache


def _cache_file_name(digests: dict[str, str]) -> str:
    """Return a table's cache file name, which is a hash of the jars, the class lists and the cache format."""
    text = "\n".join([str(FORMAT), *sorted(digests.values()), *classes.PREFIXES, *classes.SPARK, *classes.SCALA])
    return f"lines-{hashlib.sha256(text.encode()).hexdigest()}.json"


def _read_cached_table(entry: Path, release: Release, digests: dict[str, str]) -> Table | None:
    try:
        with entry.open("rb") as file:
            table = tables.parse_table(file.read(TABLE_LIMIT))
    except FileNotFoundError:
        return None
    except (OSError, TableError) as error:
        log.warning("event=lines_cache_ignored file=%s why=%s", entry, error)
        return None
    fits = (table.line, table.release, table.scala, table.jars) == (release.line, release.release, release.scala, digests)
    return table if fits else None


def _write_cache(entry: Path, table: Table) -> None:
    """Write a class table to the cache atomically. Errors are only logged, because a missing cache merely slows down the next start."""
    try:
        entry.parent.mkdir(parents=True, exist_ok=True)
        shared_files.replace_atomically(entry, tables.serialize_table(table))
    except OSError as error:
        log.warning("event=lines_cache_not_written file=%s why=%s", entry, error)
