"""Transfer a stopped master's state between spark_user and the masters' own user.

Files are read as their old owner and written as their new owner, so that a symlink cannot redirect an access by root.
"""

from __future__ import annotations

import contextlib
import grp
import json
import os
import pwd
import shlex
import shutil
import stat
from collections.abc import Generator, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from .. import untrusted_files
from ..mounts import locate_on_file_server
from .shared_directories import is_closed_to_root

#: The record of the state store location. It is written last, so its presence shows that a directory has the complete state.
PLACE_FILE = "sparkd-place.json"
DIRECTORIES = ("sparkd", "recovery-sparkd", "record-backups")
ZOOKEEPER_SECRET_KEY = "spark.sparkd.zookeeper.secretFile"  # noqa: S105 - This is the name of a property.


class TransferError(Exception):
    """The state cannot be transferred. The message gives the cause and the fix."""


@dataclass(frozen=True)
class Layout:
    """The account and the directories of a master in an open or in a secure cluster."""

    user: str
    group: str
    state_dir: Path
    secrets_dir: Path


def needs_state_move(source: Layout, target: Layout, to_secure: bool, unit: str) -> bool:
    """Return whether `source` has the current state. `unit` is the text of the installed unit, or empty."""
    if not to_secure:
        return (source.state_dir / PLACE_FILE).exists()
    # Submitted code can create files in spark_user's directory at any time. They count only if the master last ran as that user.
    return (
        (f"User={source.user}" in unit.splitlines() if unit else _has_state_of_uninstalled_master(source, target))
        and not (target.state_dir / PLACE_FILE).exists()
        and any((source.state_dir / name).exists() for name in (*DIRECTORIES, PLACE_FILE))
    )


def _has_state_of_uninstalled_master(source: Layout, target: Layout) -> bool:
    """Return whether `source` has the state of a master whose unit was removed. Only site.yml creates a place file that root owns."""
    place = source.state_dir / PLACE_FILE
    # A mounted directory may hold the current state of other masters, which old state must not replace.
    shared = any((target.state_dir / name).is_mount() for name in DIRECTORIES)
    return not shared and place.is_file() and not place.is_symlink() and place.lstat().st_uid == 0


def new_paths_of_state_directories(source: Layout, target: Layout, recovery_directory: str) -> dict[Path, Path]:
    """Return the new path of each state directory. A recovery directory that the inventory still names stays in place."""
    return {source.state_dir / name: target.state_dir / name for name in DIRECTORIES if source.state_dir / name != Path(recovery_directory)}


def rewrite_store_location(text: str, target: Layout, moved: Mapping[Path, Path]) -> str:
    """Return the record of the state store location with the new paths, so that the transfer does not count as a new store."""
    place, paths = json.loads(text), {str(old): str(new) for old, new in moved.items()}

    def translate_path(value: object) -> object:
        return paths.get(os.path.normpath(value), value) if isinstance(value, str) and value else value

    mode, _, location = place["identity"].partition(" ")
    properties = {key: translate_path(value) for key, value in place["properties"].items()}
    if ZOOKEEPER_SECRET_KEY in properties:
        properties[ZOOKEEPER_SECRET_KEY] = str(target.secrets_dir / "zookeeper.secret")
    return json.dumps({"identity": f"{mode} {translate_path(location)}", "properties": properties}, indent=4, sort_keys=True) + "\n"


def move_state(source: Layout, target: Layout, recovery_directory: str) -> None:
    """Copy the state, and then remove the original. An interrupted call can be repeated. Raises TransferError, OSError."""
    moved = {old: new for old, new in new_paths_of_state_directories(source, target, recovery_directory).items() if old.exists()}
    for old in moved:
        if old.is_symlink() or old.is_mount():
            raise TransferError(
                f"{old} is a mount point or a symlink, so it cannot move to {target.state_dir}. Mount the recovery directory outside "
                f"{source.state_dir}, and set spark_recovery_directory to that path."
            )
    old_place, new_place = source.state_dir / PLACE_FILE, target.state_dir / PLACE_FILE
    with _switch_effective_user(source):
        contents = {new: list(_list_tree_entries(old)) for old, new in moved.items()}
        place = untrusted_files.read_bytes(old_place).decode(errors="replace") if old_place.exists() else ""
    try:
        place = place and rewrite_store_location(place, target, new_paths_of_state_directories(source, target, recovery_directory))
    except (ValueError, KeyError, TypeError, AttributeError):
        raise TransferError(f"{old_place} is damaged. Remove the file and run the playbook again.") from None
    with _switch_effective_user(target):
        for directory in contents:
            _ensure_empty_directory(directory)
    for old, new in moved.items():
        for name, mode in contents[new]:
            _copy_between_users(old / name, new / name, mode, source, target)
    with _switch_effective_user(target):
        os.sync()
        if place:
            candidate = new_place.with_suffix(".new")
            candidate.write_text(place, encoding="utf-8")
            candidate.replace(new_place)
            os.sync()
    with _switch_effective_user(source):
        old_place.unlink(missing_ok=True)
        for old in moved:
            shutil.rmtree(old)


def change_file_owners(directory: str, source: Layout, target: Layout, check: bool) -> bool:
    """Give the old user's files in a recovery directory to the new user, and return whether there were any. Raises TransferError."""
    try:
        old_uid = pwd.getpwnam(source.user).pw_uid
    except KeyError:
        return False
    if is_closed_to_root(Path(directory)):
        needs_change = _has_files_of_another_user(Path(directory), old_uid, target)
        if needs_change and not check:
            raise _build_chown_error(directory, old_uid, target)
        return needs_change
    changed = False
    for _, directories, files, descriptor in _walk_directory(Path(directory)) if Path(directory).is_dir() else ():
        for name in (".", *directories, *files):
            if os.stat(name, dir_fd=descriptor, follow_symlinks=False).st_uid != old_uid:
                continue
            if check:
                return True
            uid, gid = _resolve_uid_and_gid(target)
            try:
                os.chown(name, uid, gid, dir_fd=descriptor, follow_symlinks=False)
            except PermissionError:
                raise _build_chown_error(directory, old_uid, target) from None
            changed = True
    return changed


def _has_files_of_another_user(directory: Path, uid: int, reader: Layout) -> bool:
    """Return whether a directory is closed to the account of ``reader``, or has a file that ``uid`` owns."""
    try:
        with _switch_effective_user(reader), contextlib.closing(_walk_directory(directory)) as walk:
            for _, directories, files, descriptor in walk:
                for name in (".", *directories, *files):
                    with contextlib.suppress(FileNotFoundError):  # A running master on another host replaces its files.
                        if os.stat(name, dir_fd=descriptor, follow_symlinks=False).st_uid == uid:
                            return True
    except FileNotFoundError:
        return False  # In check mode, the directory may not exist yet.
    except (PermissionError, TransferError):
        return True  # In check mode, the account may not exist yet.
    return False


def _build_chown_error(directory: str, old_uid: int, target: Layout) -> TransferError:
    uid, gid = _resolve_uid_and_gid(target)
    server = locate_on_file_server(Path(directory))
    return TransferError(
        f"Root cannot give the files in {directory} to {target.user}, as on NFS with root_squash. "
        f"{server.instruction}: chown -R --from={old_uid} {uid}:{gid} {shlex.quote(server.path)}/"
    )


def _walk_directory(directory: Path) -> Generator[tuple[str, list[str], list[str], int]]:
    with untrusted_files.open_directory(directory) as descriptor:
        yield from os.fwalk(dir_fd=descriptor)


def remove_secure_master_directories(secure: Layout, opened: Layout, check: bool) -> bool:
    """Remove the secure master's directories after a switch to an open cluster, and return whether they existed."""
    exists = any((secure.secrets_dir / name).exists() for name in ("cluster.secret", "rest.keys"))
    if not exists or check:
        return exists
    # A run with --tags may not have written the open cluster's secrets yet.
    if not all((opened.secrets_dir / name).exists() for name in ("cluster.secret", "zookeeper.secret", "rest.key")):
        return False
    # The module sparkd_secrets prefers this directory as long as it contains cluster.secret.
    (secure.secrets_dir / "cluster.secret").unlink(missing_ok=True)
    shutil.rmtree(secure.secrets_dir)
    for directory in (*(secure.state_dir / name for name in DIRECTORIES), secure.state_dir):
        with contextlib.suppress(OSError):  # A directory that is not empty stays.
            directory.rmdir()
    return True


def _resolve_uid_and_gid(layout: Layout) -> tuple[int, int]:
    try:
        return pwd.getpwnam(layout.user).pw_uid, grp.getgrnam(layout.group).gr_gid
    except KeyError:
        raise TransferError(f"The user {layout.user} or the group {layout.group} does not exist. Run site.yml without --tags.") from None


@contextlib.contextmanager
def _switch_effective_user(layout: Layout) -> Iterator[None]:
    uid, gid = _resolve_uid_and_gid(layout)
    own_gid, own_groups = os.getegid(), os.getgroups()
    os.setgroups(os.getgrouplist(layout.user, gid))
    os.setegid(gid)
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(own_gid)
        os.setgroups(own_groups)


def _list_tree_entries(root: Path, below: Path = Path()) -> Iterator[tuple[Path, int]]:
    """Yield the relative path and the mode of each directory and regular file, parents first."""
    for path in sorted((root / below).iterdir()):
        mode = path.lstat().st_mode
        if stat.S_ISDIR(mode) or stat.S_ISREG(mode):
            yield below / path.name, mode
        if stat.S_ISDIR(mode):
            yield from _list_tree_entries(root, below / path.name)


def _ensure_empty_directory(root: Path) -> None:
    root.mkdir(mode=0o750, exist_ok=True)
    for stale in root.iterdir():
        shutil.rmtree(stale) if stale.is_dir() and not stale.is_symlink() else stale.unlink()


def _copy_between_users(old: Path, new: Path, mode: int, source: Layout, target: Layout) -> None:
    """Copy one entry, reading as the old user and writing as the new user. Uploaded job files do not fit in memory."""
    with _switch_effective_user(source):
        content = untrusted_files.open_file(old) if stat.S_ISREG(mode) else None
    with content or contextlib.nullcontext(), _switch_effective_user(target):
        if content is None:
            new.mkdir()
        else:
            with new.open("wb") as file:
                shutil.copyfileobj(content, file)
        new.chmod(mode & 0o750)
