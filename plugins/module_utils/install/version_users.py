"""Find the processes that use an installed version, by reading /proc.

A process uses a version if the version's directory appears in its arguments or environment (SPARK_HOME, PYTHONPATH, a class path).
Such a process may open more files in that directory at any time.
"""

from __future__ import annotations

import os
import pwd
import re
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from .. import procfs
from ..service_definitions import detect_daemon_implementation

_APPLICATION = re.compile(rb"\0--app-id\0([\w.-]+)\0")


@dataclass(frozen=True)
class User:
    """A process and the version directory that it uses.

    ``application`` is the application id if the process is an executor. ``linked`` is true if the process reads its files through the
    symlink that points to the active version. Pointing that symlink to another version would break the process.
    """

    version: str
    pid: int
    program: str
    user: str
    application: str = ""
    linked: bool = False

    def __str__(self) -> str:
        """Return the program, the user and the pid for a message."""
        return f"{self.program} of {self.user} (pid {self.pid})"


def find_version_directories(texts: Sequence[bytes], roots: Sequence[str], prefix: str) -> list[str]:
    """Return the distinct directories ROOT/PREFIX<number>... that occur in a process's arguments or environment."""
    places = b"|".join(re.escape(os.fsencode(root)) for root in dict.fromkeys(roots))
    pattern = re.compile(rb"(?<![\w./-])(?:" + places + rb")/(" + re.escape(os.fsencode(prefix)) + rb"[0-9][^/\0:;,'\" ]*)")
    return list(dict.fromkeys(os.fsdecode(name) for text in texts for name in pattern.findall(text)))


def uses_version_symlink(arguments: bytes, environment: bytes, link: str) -> bool:
    """Return whether a JVM's class path or a Python program's search path uses `link`, the symlink to the active version.

    A match in SPARK_HOME alone does not count, because every login shell sets SPARK_HOME to that symlink.
    """
    program = Path(os.fsdecode(arguments.partition(b"\0")[0])).name
    return os.fsencode(f"{link}/jars/") in arguments or (program.startswith("python") and os.fsencode(f"{link}/python") in environment)


def find_processes_using_versions(root: str, prefix: str, link: str = "", proc: Path = Path("/proc")) -> list[dict[str, object]]:
    """Return the processes that use a version ROOT/PREFIX<number>..., as dictionaries of User's fields.

    Only root can inspect other users' processes. ``link`` is the optional path of the symlink to the active version. A process that reads
    its files through that symlink is reported as a user of the active version.
    """
    roots = (root.rstrip("/"), os.path.realpath(root))
    found = []
    for pid, arguments, environment in _read_processes(proc):
        versions = find_version_directories((arguments, environment), roots, prefix)
        # PYTHONPATH may contain both a real version directory and the symlink `link`. spark-submit puts the real directory first, so
        # Python never imports through the symlink. If a real directory was found, search only the arguments for the symlink.
        linked = bool(link) and uses_version_symlink(arguments, b"" if versions else environment, link)
        if linked:
            versions = [Path(os.path.realpath(link)).name]
        who = (pid, _program_name(proc / str(pid), arguments), _process_owner(proc / str(pid)), _parse_application_id(arguments), linked)
        found += [asdict(User(version, *who)) for version in versions]
    return found


def _read_processes(proc: Path) -> Iterator[tuple[int, bytes, bytes]]:
    """Yield the pid, arguments and environment of every process except this one and kernel threads."""
    for process in procfs.process_directories(proc):
        if int(process.name) == os.getpid():
            continue
        try:
            with (process / "cmdline").open("rb") as arguments, (process / "environ").open("rb") as environment:
                found = (int(process.name), arguments.read(procfs.TEXT_LIMIT), environment.read(procfs.TEXT_LIMIT))
        except OSError:
            continue  # The process has exited, or access is denied.
        if found[1]:
            yield found


def _parse_application_id(arguments: bytes) -> str:
    found = _APPLICATION.search(arguments)
    return os.fsdecode(found[1]) if found else ""


def _program_name(process: Path, arguments: bytes) -> str:
    """Return the main class for a Spark JVM, "sparkd" for a sparkd daemon, and otherwise the program's name."""
    if detect_daemon_implementation(arguments.split(b"\0")) == "sparkd":
        return "sparkd"
    classes = [word for word in arguments.split(b"\0") if word.startswith(b"org.apache.spark.")]
    return os.fsdecode(classes[0]).rpartition(".")[2] if classes else Path(os.fsdecode(arguments.split(b"\0")[0])).name or process.name


def _process_owner(process: Path) -> str:
    try:
        uid = process.stat().st_uid
    except OSError:
        return "unknown"
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)
