"""Back up and replace foreign files, and update the ownership record."""

from __future__ import annotations

import os
import posixpath
import subprocess
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from .. import atomic_files, untrusted_files
from . import leftovers, record
from .host import Host
from .survey import Conflict, Survey

BACKUPS = f"{record.DIRECTORY}/backup"
#: The name of the backup directory for data on a different file system than BACKUPS. It is created at that file system's mount point,
#: because moving the data to BACKUPS could fill the disk.
LOCAL_BACKUPS = ".spark-ha-backup"
#: Unit files and init scripts in these directories belong to OS packages and are not removed. This project's unit overrides them.
PACKAGED = ("/usr/lib/", "/lib/", "/etc/init.d/", "/etc/rc.d/")

Run = Callable[[Sequence[str]], None]


class TakeoverError(Exception):
    """A command failed."""


def run_command(command: Sequence[str]) -> None:
    """Run a command. Raises TakeoverError, OSError."""
    done = subprocess.run(command, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL)
    if done.returncode:
        raise TakeoverError(f"'{' '.join(command)}' failed: {(done.stderr or done.stdout).strip()}")


def replaceable_conflicts(survey: Survey) -> list[Conflict]:
    """Return the conflicts that takeover_replace resolves.

    Drop-ins for this project's own units are excluded, because an administrator added them on purpose.
    """
    return [item for item in survey.conflicts if item.paths and not item.obstacle and not (item.kind == "drop-in" and item.warning)]


def replace_foreign_files(survey: Survey, stamp: str, systemctl: Run = run_command) -> dict[str, str]:
    """Stop the foreign units, move the foreign files away, and return the backup of each path. Raises TakeoverError, OSError."""
    host, conflicts = survey.host, replaceable_conflicts(survey)
    backups: dict[str, str] = {}
    # Back up the unit files first. Disabling a unit deletes its aliases, and stopping a transient unit deletes its file.
    for item in conflicts:
        for path in item.paths if item.kind == "unit" else ():
            backups[path] = _copy_to_backup(host, path, stamp)
        if item.kind == "profile":
            backups[item.path] = _back_up_login_profile(survey, item.path, stamp)
    units = [_stop_and_disable_unit(host, item, systemctl) for item in conflicts if item.kind == "unit"]
    if why := leftovers.wait_for_processes_to_exit(host, units, [item.path for item in conflicts if item.kind in ("data", "installation")]):
        raise TakeoverError(why)
    for item in conflicts:
        if item.kind == "profile":
            with (
                untrusted_files.switch_effective_user(survey.login_profile_owner(item.path)),
                untrusted_files.open_file(host.path_under_root(item.path), "r+b", fixed_links=True) as profile,
            ):
                profile.truncate(profile.write(survey.rewritten[item.path].encode("utf-8", "surrogateescape")))
            continue
        for path in filter(host.path_exists, item.paths):
            if item.kind != "unit":
                backups[path] = _move_to_backup(host, path, stamp, item.kind in ("data", "installation"))
            elif path.endswith(".conf") or not path.startswith(PACKAGED):
                host.path_under_root(path).unlink()
    if any(item.kind in ("unit", "drop-in") for item in conflicts):
        systemctl(["systemctl", "daemon-reload"])
    return backups


def prune_ownership_record(host: Host, request: Mapping[str, Any], check: bool) -> bool:
    """Remove all entries from the ownership record except accounts and the request's existing data directories.

    An empty request deletes the record. Return whether the record changed. Raises OSError.
    """
    file = host.path_under_root(record.FILE)
    stored = record.load(file)
    data = {claim["path"] for component in request.values() for claim in component["claims"] if claim["kind"] in ("data", "recovery")}
    owned = {name for name in stored.owned if request and (not name.startswith("/") or (name in data and host.path_exists(name)))}
    kept = record.Record(owned, {path for path in stored.preserved if host.path_exists(path)})
    if not file.exists() or (kept == stored and owned):
        return False
    if not check and owned:
        record.save(kept, file)
    elif not check:
        file.unlink()
        with suppress(OSError):  # The directory may contain backups.
            file.parent.rmdir()
    return True


def _stop_and_disable_unit(host: Host, conflict: Conflict, systemctl: Run) -> str:
    """Stop and disable a unit, and return its name. For an alias, act on its target, which would otherwise start at the next boot."""
    target = posixpath.basename(host.symlink_target(conflict.paths[0]))
    unit = target if target.endswith(".service") else conflict.path
    systemctl(["systemctl", "daemon-reload"])
    try:
        systemctl(["systemctl", "stop", "--", unit])
    except TakeoverError as error:
        if "not loaded" not in str(error):
            raise
    # Masked, transient and generated units cannot be disabled.
    for verb in ("disable", "reset-failed"):
        with suppress(TakeoverError):
            systemctl(["systemctl", verb, "--", unit])
    return unit


def _prepare_backup_path(directory: Path, path: str, stamp: str) -> Path:
    """Create the parent directories of a backup. Only root can read backups, because they may contain secrets."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    destination = directory / stamp / path.lstrip("/")
    destination.parent.mkdir(parents=True, exist_ok=True)
    return destination


def _copy_to_backup(host: Host, path: str, stamp: str) -> str:
    destination = _prepare_backup_path(host.path_under_root(BACKUPS), path, stamp)
    if not os.path.lexists(destination):
        run_command(["cp", "--archive", "--no-target-directory", "--", str(host.path_under_root(path)), str(destination)])
        atomic_files.sync_tree(destination.parent)  # A power cut must not lose both the original and its copy.
    return str(destination)


def _back_up_login_profile(survey: Survey, path: str, stamp: str) -> str:
    if not (user := survey.login_profile_owner(path)):
        return _copy_to_backup(survey.host, survey.host.real_path(path), stamp)
    with untrusted_files.switch_effective_user(user):
        content, mode = untrusted_files.read_bytes(survey.host.path_under_root(path)), survey.host.owner_and_mode(path)[1]
    destination = _prepare_backup_path(survey.host.path_under_root(BACKUPS), path, stamp)
    atomic_files.write(destination, content, durable=True)
    destination.chmod(mode & 0o777)
    os.chown(destination, user.pw_uid, user.pw_gid)
    return str(destination)


def _move_to_backup(host: Host, path: str, stamp: str, may_be_large: bool) -> str:
    source, directory = host.path_under_root(path), host.path_under_root(BACKUPS)
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    parent = source.parent.resolve()
    if may_be_large and parent.stat().st_dev != directory.stat().st_dev:
        directory = next(folder for folder in (parent, *parent.parents) if folder.is_mount()) / LOCAL_BACKUPS
    destination = _prepare_backup_path(directory, path, stamp)
    if source.is_mount() and not source.is_symlink():
        raise TakeoverError(f"{path} is a mount point. Unmount it, or configure another directory.")
    run_command(["mv", "--no-target-directory", "--", str(source), str(destination)])
    return str(destination)
