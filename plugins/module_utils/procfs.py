"""Read a host's processes, their systemd units and its listening sockets from /proc."""

from __future__ import annotations

import re
from pathlib import Path

from .probes.proc import LISTEN, PROC, Socket, parse_tcp_table

#: The maximum number of bytes read from one file of a process.
TEXT_LIMIT = 4 * 1024 * 1024


def process_directories(proc: Path = PROC) -> list[Path]:
    """Return the directory of each process."""
    return sorted(proc.glob("[0-9]*"))


def read_proc_file(path: Path, limit: int = TEXT_LIMIT) -> bytes:
    """Return a file's content. The result is empty if the process has exited, or if access is denied."""
    try:
        with path.open("rb") as file:
            return file.read(limit)
    except OSError:
        return b""


def process_name(process: Path) -> str:
    """Return the name of a process, or an empty string."""
    return read_proc_file(process / "comm").decode(errors="replace").strip()


def process_cgroup(process: Path) -> str:
    """Return a process's path in systemd's cgroup hierarchy. With cgroup v1, that hierarchy's line comes before the line of v2."""
    found = re.search(r"(?m)^(?:\d+:name=systemd|0:):(.*)$", read_proc_file(process / "cgroup").decode(errors="replace"))
    return found[1] if found else ""


def root_cgroup(proc: Path = PROC) -> str:
    """Return the prefix of the cgroups that this host's systemd manages. The prefix is empty outside a container."""
    return re.sub(r"/(init\.scope)?$", "", process_cgroup(proc / "1"))


def process_service_units(process: Path) -> list[str]:
    """Return the systemd services that contain a process, with the innermost service last."""
    return [part for part in process_cgroup(process).split("/") if part.endswith(".service")]


def listening_sockets(proc: Path = PROC) -> list[Socket]:
    """Return the listening TCP sockets."""
    return [socket for table in ("tcp", "tcp6") for socket in parse_tcp_table(read_proc_file(proc / "net" / table, -1).decode(), LISTEN)]
