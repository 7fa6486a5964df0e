"""Inspect a host for the launcher, which starts each driver and executor in a systemd unit. Changes nothing."""

from __future__ import annotations

import os
import stat
from pathlib import Path

from ... import procfs
from ...service_definitions import LAUNCHER_UNITS
from ..schema.facts import LauncherFacts
from ..schema.request import LauncherRequest

#: Job limits need these cgroup controllers.
NEEDED_CONTROLLERS = ("memory", "cpu")


def probe_launcher_prerequisites(request: LauncherRequest, root: Path = Path("/")) -> LauncherFacts:
    """Return the facts that `launcher.check_host_prerequisites` needs."""
    installed = any((root / "etc/systemd/system" / unit).exists() for unit in LAUNCHER_UNITS)
    facts = LauncherFacts(installed=installed, untrusted={})
    if not request:
        return facts
    if request["limits"]:
        facts["controllers"] = available_cgroup_controllers(root)
    for variable, code in request["code"].items():
        path = _find_non_root_writable_path(Path(code))
        if path:
            facts["untrusted"][variable] = path
    return facts


def available_cgroup_controllers(root: Path) -> list[str]:
    """Return the cgroup controllers that systemd can delegate."""
    cgroups = root / "sys/fs/cgroup"
    if (cgroups / "cgroup.controllers").exists():
        return (cgroups / "cgroup.controllers").read_text().split() if os.access(cgroups, os.W_OK) else []
    own = procfs.root_cgroup(root / "proc")
    return [name for name in NEEDED_CONTROLLERS if os.access(f"{cgroups}/{name}{own}", os.W_OK)]


def _find_non_root_writable_path(path: Path) -> str:
    """Return a component of a path, or of its symlinks' target, that an account other than root can change, or ""."""
    for each in (path, *path.parents, path.resolve(), *path.resolve().parents):
        if each.exists():
            status = each.stat()
            shared = status.st_mode & stat.S_IWOTH or (status.st_mode & stat.S_IWGRP and status.st_gid)
            if status.st_uid or (shared and not status.st_mode & stat.S_ISVTX):
                return str(each)
    return ""
