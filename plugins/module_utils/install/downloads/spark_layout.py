"""Repack a Spark distribution as an uncompressed tar with the layout of SPARK_HOME, and extract ZooKeeper's jars from it.

Two input formats are supported: PyPI's pyspark package (``pyspark-<v>/deps/...``, ``lib/``, ``pyspark/``), which contains the complete
distribution, and Apache's tarball (``spark-<v>-bin-hadoop3/...``).
"""

from __future__ import annotations

import errno
import hashlib
import io
import re
import tarfile
from collections.abc import Mapping
from pathlib import Path
from typing import IO

from .artifacts import CHUNK, ArtifactError, read_valid_cache_record

# The jars in Spark's distribution that ZooKeeper's server and CLI need. The list comes from running ZooKeeper 3.6.3 and 3.9.5 with
# -verbose:class. Netty (without its native libraries) is needed for TLS, and snappy for compressed snapshots.
ZOOKEEPER_JARS = (
    r"zookeeper(-jute)?-\d",
    r"audience-annotations-\d",
    r"commons-(cli|io)-\d",
    r"jline-[23]",
    r"log4j-(api|core|slf4j2-impl)-\d",
    r"metrics-core-\d",
    r"netty-(buffer|codec|codec-base|codec-compression|common|handler|resolver|transport|transport-native-unix-common"
    r"|transport-classes-epoll)-\d",
    r"slf4j-api-\d",
    r"snappy-java-\d",
)
_ZOOKEEPER_JAR = re.compile(r"(?:.*/)?jars/((?:" + "|".join(ZOOKEEPER_JARS) + r")[^/]*\.jar)")
# Increment this when the output of repack or write_zookeeper_tar changes, so that cached archives are rebuilt.
LAYOUT = 2
_ROOT_FILES = {"LICENSE", "NOTICE", "README.md", "RELEASE"}


class HashingWriter(io.RawIOBase):
    """A stream that hashes the data that it writes, so that half a gigabyte need not be read again for the digest."""

    def __init__(self, sink: IO[bytes]) -> None:
        self._sink = sink
        self._hash = hashlib.sha256()

    def writable(self) -> bool:
        """Return True, because the stream supports writing."""
        return True

    def write(self, data: bytes) -> int:  # type: ignore[override]
        """Write the data and add it to the digest."""
        self._hash.update(data)
        return self._sink.write(data)

    @property
    def sha256_digest(self) -> str:
        """The hex digest of all data written so far."""
        return self._hash.hexdigest()


def verified_cache_key_prefix(version: str) -> str:
    """Return the prefix of the cache key (recipe) of a package that was verified against a checksum."""
    return f"layout {LAYOUT}, {version} sha256:"


def has_verified_spark_in_cache(cache: Path, version: str) -> bool:
    """Return whether the controller's cache has a verified package of this version, which can be reused without a checksum."""
    try:
        found = read_valid_cache_record(cache / f"spark-{version}.tar")
    except OSError:
        return False
    return found is not None and found[1].get("recipe", "").startswith(verified_cache_key_prefix(version))


def path_in_spark_home(name: str) -> str | None:
    """Return the path of an archive member below SPARK_HOME, or None if the member is omitted.

    conf/ is omitted because all versions share one configuration. Raises ArtifactError for a path that escapes the directory.
    """
    parts = name.split("/")
    if name.startswith("/") or ".." in parts:
        raise ArtifactError(f"The distribution contains a path that escapes its directory: {name}")
    top, rest = parts[0], [part for part in parts[1:] if part]
    if not rest:
        return None
    if top.startswith("pyspark-"):
        if rest[0] == "deps" and len(rest) > 2 and rest[1] == "examples":
            return "/".join(["examples", "src", "main", "python", *rest[2:]])
        if rest[0] == "deps" and len(rest) > 1:
            return "/".join(rest[1:])
        if rest[0] == "lib" and len(rest) > 1:
            return "/".join(["python", *rest])
        if rest[0] == "pyspark":
            return "/".join(["python", *rest])
        return rest[0] if len(rest) == 1 and rest[0] in _ROOT_FILES else None
    return None if rest[0] == "conf" else "/".join(rest)


def require_distribution_version(top: str, version: str) -> None:
    """Raise ArtifactError if the name of the distribution's top directory does not match the version."""
    if not re.fullmatch(rf"(pyspark-{re.escape(version)}|spark-{re.escape(version)}-bin-.*|spark-{re.escape(version)})", top):
        raise ArtifactError(
            f"spark_version is {version}, but the distribution's directory is '{top}'. "
            f"Expected pyspark-{version} or spark-{version}-bin-*. Provide the file for that version, or change spark_version."
        )


def detect_component_versions(targets: list[str]) -> dict[str, str]:
    """Return the versions of Scala, ZooKeeper, py4j and Hadoop, derived from the distribution's file names.

    Raises ArtifactError if Scala, ZooKeeper or py4j is missing, because the distribution is then incomplete.
    """
    patterns = {
        "scala_version": r"jars/scala-library-(\d[\d.]*)\.jar",
        "zookeeper_version": r"jars/zookeeper-(\d[\w.]*)\.jar",
        "py4j_version": r"python/lib/py4j-(\d[\d.]*)-src\.zip",
        "hadoop_version": r"jars/hadoop-client-api-(\d[\w.]*)\.jar",
    }
    found = {}
    for target in targets:
        for key, pattern in patterns.items():
            match = re.fullmatch(pattern, target)
            if match:
                found[key] = match[1]
    missing = {"scala_version", "py4j_version", "zookeeper_version"} - set(found)
    if missing:
        raise ArtifactError(f"This is not a complete Spark distribution: no {', '.join(sorted(missing))} could be read from its files.")
    return found


def _root_owned_tar_header(name: str, size: int, mode: int, mtime: float) -> tarfile.TarInfo:
    """Return a tar header that is owned by root, so that the archive does not depend on the user who builds it."""
    info = tarfile.TarInfo(name)
    info.size, info.mode, info.mtime = size, mode, int(mtime)
    info.uid = info.gid = 0
    info.uname = info.gname = "root"
    return info


def repack_distribution(source: Path, dest: Path, version: str, origin: str) -> tuple[str, dict[str, str]]:
    """Repack `source` into `dest`, an uncompressed tar with the layout of SPARK_HOME, and return (sha256, facts).

    The output is reproducible, and uncompressed so that hosts unpack it at disk speed.
    Raises ArtifactError if the source is damaged or is not a distribution of that version.
    """
    targets: list[str] = []
    try:
        with (
            tarfile.open(source, "r|*") as reader,
            dest.open("wb") as sink,
            tarfile.open(fileobj=(hashing := HashingWriter(sink)), mode="w|", format=tarfile.PAX_FORMAT, bufsize=CHUNK) as writer,
        ):
            checked = False
            newest = 0.0
            for member in reader:
                if not checked:
                    require_distribution_version(member.name.split("/")[0], version)
                    checked = True
                target = path_in_spark_home(member.name)
                if target is None or not (member.isfile() or member.issym() or member.islnk()):
                    continue
                if member.issym() or member.islnk():
                    raise ArtifactError(f"The distribution contains an unexpected link: {member.name} -> {member.linkname}")
                executable = bool(member.mode & 0o100) or target.split("/")[0] in {"bin", "sbin"}
                newest = max(newest, member.mtime)
                if target != "RELEASE":
                    writer.addfile(
                        _root_owned_tar_header(target, member.size, 0o755 if executable else 0o644, member.mtime),
                        reader.extractfile(member),
                    )
                targets.append(target)
            facts = detect_component_versions(targets)
            # Only Apache's tarball has a RELEASE file. Write one for both formats that also records the source.
            release = f"Spark {version} built for Hadoop {facts.get('hadoop_version', '3')}\nSource: {origin}\n".encode()
            writer.addfile(_root_owned_tar_header("RELEASE", len(release), 0o644, newest), io.BytesIO(release))
    except (tarfile.TarError, EOFError, OSError) as error:
        if isinstance(error, OSError) and error.errno in (errno.ENOSPC, errno.EDQUOT):
            raise ArtifactError(f"{dest.parent} lacks space for Spark's distribution (about 1 GiB): {error.strerror}.") from error
        raise ArtifactError(f"{source} cannot be read as a tar archive: {error}") from error
    return hashing.sha256_digest, facts


def write_zookeeper_tar(spark_tar: Path, dest: Path, facts: Mapping[str, str]) -> str:
    """Write a tar with ZooKeeper's jars (lib/*.jar) and a RELEASE file from a repacked Spark, and return its SHA-256."""
    with (
        tarfile.open(spark_tar, "r:") as reader,
        dest.open("wb") as sink,
        tarfile.open(fileobj=(hashing := HashingWriter(sink)), mode="w|", format=tarfile.PAX_FORMAT, bufsize=CHUNK) as writer,
    ):
        newest = 0.0
        for member in reader:
            match = _ZOOKEEPER_JAR.fullmatch(member.name)
            newest = max(newest, member.mtime)
            if match:
                writer.addfile(_root_owned_tar_header(f"lib/{match[1]}", member.size, 0o644, member.mtime), reader.extractfile(member))
        release = f"ZooKeeper {facts['zookeeper_version']} from Spark's jars\n".encode()
        writer.addfile(_root_owned_tar_header("RELEASE", len(release), 0o644, newest), io.BytesIO(release))
    return hashing.sha256_digest
