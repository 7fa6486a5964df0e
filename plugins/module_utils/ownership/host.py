"""Read-only access to the files, accounts and processes of a host."""

from __future__ import annotations

import grp
import os
import pwd
import re
import stat
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from .. import procfs

#: Longer files are truncated, because only configuration files and scripts are of interest.
READ_LIMIT = 1 << 20
NETWORK_FILE_SYSTEMS = ("nfs", "cifs", "smb", "ceph", "fuse.", "glusterfs", "lustre", "gpfs", "gfs2", "ocfs2", "beegfs", "virtiofs", "9p")


@dataclass(frozen=True)
class Host:
    """A host's file system below ``root``. All methods take and return paths as the host's programs use them."""

    root: Path = Path("/")

    def path_under_root(self, path: str) -> Path:
        """Return the location of a path."""
        return self.root / path.lstrip("/")

    def path_exists(self, path: str) -> bool:
        """Return whether a path exists. A dangling link exists."""
        return os.path.lexists(self.path_under_root(path))

    def is_directory(self, path: str) -> bool:
        """Return whether a path is an accessible directory or a link to one."""
        return os.path.isdir(self.path_under_root(path))  # noqa: PTH112 - Path.is_dir raises PermissionError on NFS with root_squash

    def is_unwritable_by_root(self, path: str) -> bool:
        """Return whether root can neither write to a directory nor create it, as on NFS with root_squash."""
        existing = next(folder for folder in (self.path_under_root(path), *self.path_under_root(path).parents) if os.path.lexists(folder))
        return os.geteuid() == 0 and not os.access(existing, os.W_OK)

    def symlink_target(self, path: str) -> str:
        """Return the target of a link, or an empty string for any other path."""
        try:
            return str(self.path_under_root(path).readlink())
        except OSError:
            return ""

    def real_path(self, path: str) -> str:
        """Return a path with all links resolved."""
        resolved = Path(os.path.realpath(self.path_under_root(path)))
        return str(Path("/", resolved.relative_to(self.root))) if resolved.is_relative_to(self.root) else str(resolved)

    def read_file_text(self, path: str) -> str:
        """Return the text of a regular file, or an empty string."""
        with suppress(OSError):
            if self.path_under_root(path).is_file():
                with self.path_under_root(path).open(encoding="utf-8", errors="surrogateescape", newline="") as stream:
                    return stream.read(READ_LIMIT)
        return ""

    def list_directory(self, path: str, pattern: str = "*") -> list[str]:
        """Return the paths in a directory that match a pattern, including hidden files."""
        try:
            return sorted(
                f"{path.rstrip('/')}/{entry.relative_to(self.path_under_root(path))}" for entry in self.path_under_root(path).glob(pattern)
            )
        except OSError:
            return []

    def owner_and_mode(self, path: str) -> tuple[int, int]:
        """Return the owner's uid and the mode of a path, or (-1, 0)."""
        try:
            found = self.path_under_root(path).stat()
        except OSError:
            return -1, 0
        return found.st_uid, stat.S_IMODE(found.st_mode)

    def find_user(self, name: str) -> pwd.struct_passwd | None:
        """Return a user's account, or None."""
        try:
            return pwd.getpwnam(name)
        except KeyError:
            return None

    def has_group(self, name: str) -> bool:
        """Return whether a group exists."""
        try:
            return bool(grp.getgrnam(name))
        except KeyError:
            return False

    def is_on_network_file_system(self, path: str) -> bool:
        """Return whether a path is on a file system that other hosts may also mount."""
        real = Path(self.real_path(path))
        mounts = [line.split()[1:3] for line in self.read_file_text("/proc/mounts").splitlines()]
        above = [(len(point), kind) for point, kind in mounts if real.is_relative_to(point.replace("\\040", " "))]
        deepest = max((length for length, _ in above), default=0)
        return any(kind.startswith(NETWORK_FILE_SYSTEMS) for length, kind in above if length == deepest)

    def find_processes_using_paths(self, paths: Collection[str], except_units: Collection[str]) -> dict[str, str]:
        """Map each path that is in use to one process that uses it, through an open file or a Java class path.

        Processes of the systemd units in `except_units` are ignored.
        """
        found: dict[str, str] = {}
        prefixes = {path: (f"{path}/", f"{self.real_path(path)}/") for path in paths}
        for process in procfs.process_directories(self.path_under_root("/proc")) if paths else ():
            if set(procfs.process_service_units(process)) & set(except_units):
                continue
            name = procfs.process_name(process)
            used = [self.symlink_target(descriptor) for descriptor in self.list_directory(f"/proc/{process.name}/fd")]
            used += re.split(r"[\0:=]", os.fsdecode(procfs.read_proc_file(process / "cmdline"))) if name == "java" else []
            for path, prefix in prefixes.items():
                if any(f"{item}/".startswith(prefix) for item in used):
                    found.setdefault(path, f"{name} (pid {process.name})")
        return found
