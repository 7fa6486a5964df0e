"""System directories that other software also uses. The roles never remove them or take ownership of them."""

from __future__ import annotations

import os
from pathlib import Path, PurePath

#: These directories are never removed, even if a variable names them.
SHARED: frozenset[PurePath] = frozenset(
    map(
        Path,
        [
            "/bin",
            "/boot",
            "/data",
            "/dev",
            "/etc",
            "/home",
            "/lib",
            "/media",
            "/mnt",
            "/opt",
            "/proc",
            "/root",
            "/run",
            "/sbin",
            "/srv",
            "/sys",
            "/tmp",  # noqa: S108 - no file is created there
            "/usr",
            "/usr/bin",
            "/usr/lib",
            "/usr/local",
            "/usr/local/bin",
            "/usr/local/lib",
            "/usr/local/share",
            "/usr/sbin",
            "/usr/share",
            "/var",
            "/var/cache",
            "/var/lib",
            "/var/log",
            "/var/opt",
            "/var/spool",
            "/var/tmp",  # noqa: S108 - no file is created there
            "/etc/profile.d",
            "/etc/sudoers.d",
            "/etc/systemd",
            "/etc/systemd/system",
        ],
    )
)
#: These members of SHARED are often the mount point of a dedicated data disk, so the roles may change their owner and mode.
DISKS: frozenset[PurePath] = frozenset(map(Path, ["/data", "/mnt", "/srv"]))


def is_protected_from_removal(path: Path) -> bool:
    """Return whether a path must not be removed, because it is relative or resolves to a system or home directory."""
    real = Path(os.path.realpath(path))
    return not path.is_absolute() or (not path.is_symlink() and (real in SHARED or real == Path("/") or real.parent == Path("/home")))


def is_system_directory(path: Path) -> bool:
    """Return whether a path is a system directory whose owner and mode must not be changed."""
    real = Path(os.path.realpath(path))
    return (real in SHARED or real == Path("/")) and real not in DISKS
