"""Inspect a host for the launcher, which starts each driver and executor in a systemd unit. Changes nothing."""

from __future__ import annotations

import hashlib
import os
import stat
from collections.abc import Iterable
from pathlib import Path

from ansible_collections.spark_ha.standalone.plugins.module_utils import procfs
from ansible_collections.spark_ha.standalone.plugins.module_utils.catalogue import LAUNCHER_UNITS
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.launcher import SCRIPT
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import LauncherFacts
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import LauncherRequest
from ansible_collections.spark_ha.standalone.plugins.module_utils.untrusted_files import text_or_empty

#: Job limits need these cgroup controllers.
NEEDED_CONTROLLERS = ("memory", "cpu")


def probe(request: LauncherRequest, running: Iterable[str], root: Path = Path("/")) -> LauncherFacts:
    """Return the facts that `launcher.evaluate` needs. ``running`` has the units of the running masters and workers."""
    installed = any((root / "etc/systemd/system" / unit).exists() for unit in LAUNCHER_UNITS)
    facts = LauncherFacts(installed=installed, untrusted={})
    if not request:
        return facts
    if request["limits"]:
        facts["controllers"] = controllers(root)
        facts["outdated"] = _outdated(Path(request["install_root"]), running, root)
    for variable, code in request["code"].items():
        path = _untrusted(Path(code))
        if path:
            facts["untrusted"][variable] = path
    return facts


def controllers(root: Path) -> list[str]:
    """Return the cgroup controllers that systemd can delegate."""
    cgroups = root / "sys/fs/cgroup"
    if (cgroups / "cgroup.controllers").exists():
        return (cgroups / "cgroup.controllers").read_text().split() if os.access(cgroups, os.W_OK) else []
    own = procfs.root_cgroup(root / "proc")
    return [name for name in NEEDED_CONTROLLERS if os.access(f"{cgroups}/{name}{own}", os.W_OK)]


def _outdated(install_root: Path, running: Iterable[str], root: Path) -> list[str]:
    """Return the units whose process is not of a sparkd release with the launcher. Each unit records the checksum of its release."""
    markers = [version / ".artifact.sha256" for version in install_root.glob("sparkd-*") if (version / SCRIPT).exists()]
    digests = [hashlib.sha256(marker.read_bytes()).hexdigest() for marker in markers if marker.exists()]
    stamps = {unit: text_or_empty(root / "run" / unit.removesuffix(".service") / "started-with") for unit in running}
    return [unit for unit, stamp in stamps.items() if not any(digest in stamp for digest in digests)]


def _untrusted(path: Path) -> str:
    """Return a component of a path, or of its symlinks' target, that an account other than root can change, or ""."""
    for each in (path, *path.parents, path.resolve(), *path.resolve().parents):
        if each.exists():
            status = each.stat()
            shared = status.st_mode & stat.S_IWOTH or (status.st_mode & stat.S_IWGRP and status.st_gid)
            if status.st_uid or (shared and not status.st_mode & stat.S_ISVTX):
                return str(each)
    return ""
