"""Create a worker's directories on blank disks, and write-protect the mount points of missing scratch disks.

The units of the worker and the shuffle service run this script as root at each start. Spark skips a scratch directory that is not writable.
"""

from __future__ import annotations

import grp
import os
import pwd
import stat
import subprocess
import sys
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from ..mounts import directories_on_missing_disks, read_worker_disks_file
from ..system_directories import is_system_directory
from ..untrusted_files import open_directory, open_without_following_links

MOUNT_TIMEOUT_S = 20
#: In the unit's own mount table, each entry of ReadWritePaths is a mount point, even if its disk is missing.
HOST_MOUNTS = Path("/proc/1/mountinfo")


def start_mount_units(points: Collection[str]) -> None:
    """Start mount units, except those of absent devices, for which systemd would wait 90 s at each restart of the service."""

    def run_systemctl(*arguments: str) -> str:
        return subprocess.run(["systemctl", *arguments], capture_output=True, text=True, check=False, timeout=MOUNT_TIMEOUT_S).stdout

    with suppress(OSError, subprocess.TimeoutExpired):
        sources = {point: run_systemctl("show", "--value", "--property=What", point).strip() for point in points}
        if present := [point for point, source in sources.items() if not source.startswith("/dev/") or Path(source).exists()]:
            run_systemctl("start", *present)


def create_or_reset_directory(entry: Mapping[str, Any]) -> None:
    """Create a missing directory, and reset the permissions of a scratch directory. Raises OSError, KeyError."""
    path = Path(entry["path"])
    if path.is_dir() and (not entry["scratch"] or is_system_directory(path)):
        return
    with (
        open_directory(path, create=True, create_targets=True) as parent,
        open_without_following_links(".", os.O_RDONLY, parent) as directory,
    ):
        for kind in ("access", "default") if entry["private"] else ():
            with suppress(OSError):  # The file system may not support ACLs.
                os.removexattr(directory, f"system.posix_acl_{kind}")
        os.fchown(directory, pwd.getpwnam(entry["owner"]).pw_uid, grp.getgrnam(entry["group"]).gr_gid)
        os.fchmod(directory, int(entry["mode"], 8))


def write_protect_mount_point(path: Path, point: Path) -> None:
    """Let only root write to the last existing directory of a path on a missing disk. Raises OSError."""
    with open_directory(point, create=True):
        existing = next(filter(Path.is_dir, (path, *path.parents)))
    with open_directory(existing) as parent, open_without_following_links(".", os.O_RDONLY, parent) as directory:
        real = Path(f"/proc/self/fd/{directory}").readlink()
        if real.is_relative_to(point) and not is_system_directory(real):
            os.fchown(directory, 0, -1)
            os.fchmod(directory, stat.S_IMODE(os.fstat(directory).st_mode) & ~0o022)


def prepare_directories(entries: Collection[Mapping[str, Any]], missing: Mapping[str, str]) -> list[str]:
    """Prepare all directories, and return a warning for each unusable directory.

    `missing` is the result of `directories_on_missing_disks`.
    """
    warnings = []
    for entry in entries:
        try:
            if point := missing.get(entry["path"]):
                warnings.append(f"{entry['path']} is not available, because {point} is not mounted. Mount it, and restart the service.")
                write_protect_mount_point(Path(entry["path"]), Path(point))
            else:
                create_or_reset_directory(entry)
        except (OSError, KeyError) as error:
            warnings.append(f"Cannot prepare {entry['path']}: {error}")
    return warnings


if __name__ == "__main__":
    os.umask(0o022)
    start_mount_units(set(directories_on_missing_disks(mountinfo=HOST_MOUNTS).values()))
    for warning in prepare_directories(read_worker_disks_file()["directories"], directories_on_missing_disks(mountinfo=HOST_MOUNTS)):
        sys.stderr.write(f"Warning: {warning}\n")
