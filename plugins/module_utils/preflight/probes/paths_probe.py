"""Inspect the configured directories on a host. Changes nothing."""

from __future__ import annotations

import contextlib
import errno
import grp
import json
import os
import pwd
import re
import stat
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, cast

from ...install.unit_paths import RECOVERY_MARKER, RECOVERY_MOUNT_KEY, is_within_directories
from ...mounts import configured_mount_points, disks_for_mount_point, find_path_file_system, mounted_file_systems, read_system_file
from ..schema.facts import PathLocation, RecoveryState, StorageFacts
from ..schema.request import AccountPaths, StorageRequest

#: The uid and gid of "nobody". Access tests use them for an account that the roles have not created yet.
NOBODY = 65534
TIMEOUT_S = 30


def probe_storage_paths(
    request: StorageRequest, etc: Path = Path("/etc"), mountinfo: Path = Path("/proc/self/mountinfo"), sysfs: Path = Path("/sys")
) -> StorageFacts:
    """Return each path's target and file system, the directories that an account cannot use, and the recovery directory's state."""
    if not request:
        return StorageFacts(paths={}, denied={}, unwritable={})
    accounts = request["accounts"]
    uses = [use for account in accounts for use in account["uses"]]
    real = {use["path"]: os.path.realpath(use["path"]) for use in uses}
    # Accessing PATH/. triggers any automount. This must happen before the mount table is read.
    for target in real.values():
        os.path.exists(f"{target}/.")  # noqa: PTH110 - Path would drop the dot
    mounts = mounted_file_systems(mountinfo)
    expected = configured_mount_points(etc)
    found: StorageFacts = {
        "paths": {path: cast(PathLocation, find_path_file_system(target, mounts, expected)) for path, target in real.items()},
        "denied": {account["user"]: _find_inaccessible_directories(account, real) for account in accounts},
        "unwritable": {account["user"]: _find_unwritable_paths(account) for account in accounts},
    }
    if paths := [use["path"] for use in uses if use.get("acls")]:
        found["without_acls"] = [path for path in paths if not _supports_acls(Path(real[path]))]
    if request.get("zookeeper_log"):
        found["disks"] = _find_disks_by_path([request["zookeeper_log"], *request["scratch"]], found["paths"], mountinfo, sysfs)
    directory = request["recovery"]
    if directory:
        owner = _find_account_for_path(directory, accounts)
        found["recovery"] = read_recovery_directory_state(directory, owner["user"], owner["group"])
        # Detect a missing mount of the recovery directory. A manual mount is not in /etc/fstab, so also expect the mount point that
        # the previous deployment recorded in the master's unit file.
        unit = etc / "systemd/system/spark-master.service"
        recorded = _read_recorded_mounts(unit, request["forget_mount"])
        recovery = cast(PathLocation, find_path_file_system(real[directory], mounts, recorded | expected))
        recovery["only_recorded"] = recovery["expected_by"] == str(unit)
        found["paths"][directory] = recovery
    return found


def _find_disks_by_path(paths: Sequence[str], locations: Mapping[str, PathLocation], mountinfo: Path, sysfs: Path) -> dict[str, list[str]]:
    """Return the disks of each path whose file system is mounted."""
    return {path: disks_for_mount_point(locations[path]["mount"], mountinfo, sysfs) for path in paths if not locations[path]["unmounted"]}


def _find_account_for_path(path: str, accounts: Sequence[AccountPaths]) -> AccountPaths:
    return next(account for account in accounts if any(use["path"] == path for use in account["uses"]))


def _read_recorded_mounts(unit: Path, ignored: str) -> dict[str, str]:
    """Return the mount points that a unit file records, in the form of `configured_mount_points`."""
    points = re.findall(rf"(?m)^{RECOVERY_MOUNT_KEY}=(.+)", read_system_file(unit))
    return {point: str(unit) for point in points if point != ignored}


def run_as_user(user: str, group: str, command: Sequence[str], stand_in: int = NOBODY) -> subprocess.CompletedProcess[str]:
    """Run a command as a service's user and group. With ACLs or on NFS, a test as root would not show whether the service has access.

    The uid ``stand_in`` is used if the account does not exist yet.
    """
    credentials: dict[str, Any] = {}
    if os.geteuid() == 0:
        credentials = {"user": stand_in, "group": NOBODY, "extra_groups": []}
        with contextlib.suppress(KeyError):
            credentials["group"] = grp.getgrnam(group).gr_gid
        with contextlib.suppress(KeyError):
            credentials |= {"user": pwd.getpwnam(user).pw_uid, "extra_groups": os.getgrouplist(user, credentials["group"])}
    try:
        return subprocess.run(
            command, capture_output=True, text=True, errors="replace", check=False, timeout=TIMEOUT_S, cwd="/", **credentials
        )
    except subprocess.TimeoutExpired:
        return subprocess.CompletedProcess(command, 1, "", f"the file system did not respond within {TIMEOUT_S} s")


def read_recovery_directory_state(directory: str, user: str, group: str) -> RecoveryState:
    """Return whether a recovery directory has the marker file, and the id of the sparkd cluster in it."""
    owner = _owner_uid(directory)  # A new master must be able to inspect the directory before its account exists.
    # Listing the directory makes an NFS client discard its cached lookups.
    names = run_as_user(user, group, ["ls", "-A", "--", f"{directory}/"], owner).stdout.splitlines()
    cluster = ""
    if "cluster" in names:
        with contextlib.suppress(ValueError, TypeError, KeyError):
            cluster = str(json.loads(run_as_user(user, group, ["cat", "--", f"{directory}/cluster"], owner).stdout)["cluster_id"])
    return {"path": directory, "marked": RECOVERY_MARKER in names, "cluster": cluster}


def _supports_acls(path: Path) -> bool:
    """Return whether the file system that has or will have a directory supports POSIX ACLs."""
    try:
        os.getxattr(path, "system.posix_acl_access")
    except OSError as error:
        return _supports_acls(path.parent) if error.errno == errno.ENOENT else error.errno != errno.EOPNOTSUPP
    return True


def _owner_uid(path: str) -> int:
    try:
        return Path(path).stat().st_uid
    except OSError:
        return NOBODY


def _can_enter_directory(account: AccountPaths, directory: str) -> bool:
    # The service account may not exist yet, so choose a substitute uid for the test. On a shared file system, an owner without a local
    # account is probably the service account of another host, so use the owner's uid. If the owner is a local user, use "nobody".
    stand_in = _owner_uid(directory)
    with contextlib.suppress(KeyError):
        pwd.getpwuid(stand_in)
        stand_in = NOBODY
    return not run_as_user(account["user"], account["group"], ["test", "-x", directory], stand_in).returncode


def _restricted_directories_on_path(path: str) -> Iterator[str]:
    """Yield the existing directories on a path that not every user can enter, outermost first."""
    for directory in (*reversed(Path(path).parents), Path(path)):
        with contextlib.suppress(OSError):
            mode = directory.stat().st_mode
            if stat.S_ISDIR(mode) and not mode & stat.S_IXOTH:
                yield os.path.realpath(directory)


def _find_inaccessible_directories(account: AccountPaths, real: Mapping[str, str]) -> dict[str, str]:
    """Map each path to the first directory on it that the account cannot enter.

    Directories that the roles manage are skipped, because the roles correct their permissions.
    """
    managed = {real[use["path"]] for use in account["uses"] if use.get("managed")}
    closed = {
        use["path"]: [directory for path in (use["path"], real[use["path"]]) for directory in _restricted_directories_on_path(path)]
        for use in account["uses"]
    }
    candidates = {
        directory for directories in closed.values() for directory in directories if not is_within_directories(directory, managed)
    }
    denied = {directory for directory in candidates if not _can_enter_directory(account, directory)}
    return {path: first for path, directories in closed.items() if (first := next(filter(denied.__contains__, directories), ""))}


def _find_unwritable_paths(account: AccountPaths) -> list[str]:
    managed = {use["path"] for use in account["uses"] if use.get("managed")}
    paths = [use["path"] for use in account["uses"] if use.get("must_exist") and use["path"] not in managed]
    return [path for path in paths if run_as_user(account["user"], account["group"], ["test", "-w", path]).returncode]
