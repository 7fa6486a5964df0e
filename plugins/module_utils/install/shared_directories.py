"""Create and correct a directory on storage that several hosts may share.

By default, an NFS server maps root to an unprivileged user (root_squash). If root is denied, each step therefore runs as the directory's
owner. If the owner is denied too, the error has the command to run on the server.
"""

from __future__ import annotations

import os
import pwd
import secrets
import shlex
import stat
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

from .. import atomic_files
from ..mounts import locate_on_file_server
from ..system_directories import is_system_directory
from ..untrusted_files import UntrustedError, open_directory, open_without_following_links, switch_effective_user

#: The uids to which NFS servers map root by default: -2 as a 16-bit and as a 32-bit number.
SQUASHED_UIDS = (65534, 4294967294)


class SharedDirectoryError(Exception):
    """A directory could not be created or corrected. The message gives the cause and the fix."""


@dataclass(frozen=True)
class SharedDirectory:
    """The desired state of a directory. With ``keep``, an existing directory keeps its owner and mode."""

    path: Path
    owner: pwd.struct_passwd
    gid: int
    mode: int
    keep: bool


def ensure_shared_directory(wanted: SharedDirectory, check: bool) -> tuple[bool, bool]:
    """Create or correct a directory, and return whether it changed and whether it existed. Raises SharedDirectoryError, OSError."""
    found = _stat_as_root_or_owner(wanted)
    if found is None:
        if not check:
            _create(wanted)
        return True, False
    if not stat.S_ISDIR(found.st_mode):
        raise SharedDirectoryError(f"{wanted.path} exists but is not a directory. Move or remove it.")
    if not _needs_correction(wanted, found):
        return False, True
    if not check:
        _correct(wanted, found)
    return True, True


def is_closed_to_root(directory: Path) -> bool:
    """Return whether root may not enter a directory or one of its parents."""
    try:
        os.stat(f"{directory}/.")  # noqa: PTH116 - Path would drop the dot
    except OSError as error:
        return isinstance(error, PermissionError)
    return False


def _stat_as_root_or_owner(wanted: SharedDirectory) -> os.stat_result | None:
    """Return the status of the directory, or None if it is missing."""
    for account in (None, wanted.owner):
        try:
            with switch_effective_user(account):
                return wanted.path.stat()
        except FileNotFoundError:
            return None
        except PermissionError:
            continue
    with switch_effective_user(wanted.owner):
        closed = _nearest_visible_parent(wanted.path)
    server = locate_on_file_server(closed)
    raise SharedDirectoryError(
        f"Neither root nor {_describe_owner(wanted)} can enter {closed}, which contains {wanted.path}. "
        f"{server.instruction}: chmod o+x {shlex.quote(server.path)}"
    )


def _needs_correction(wanted: SharedDirectory, found: os.stat_result) -> bool:
    if is_system_directory(wanted.path):
        return False
    if wanted.keep:
        return _was_left_by_squashed_root(wanted, found)
    return (found.st_uid, found.st_gid, stat.S_IMODE(found.st_mode)) != (wanted.owner.pw_uid, wanted.gid, wanted.mode)


def _was_left_by_squashed_root(wanted: SharedDirectory, found: os.stat_result) -> bool:
    """Return whether a squashed root owns the directory, and the intended owner cannot write to it."""
    if found.st_uid not in SQUASHED_UIDS:
        return False
    with switch_effective_user(wanted.owner):
        return not os.access(wanted.path, os.W_OK | os.X_OK, effective_ids=True)


def _create(wanted: SharedDirectory) -> None:
    """Create the directory and its missing parents. After a failure, none of them remains."""
    account = None if _root_can_give_away_directories(wanted) else wanted.owner
    with switch_effective_user(account):
        missing = [path for path in (wanted.path, *wanted.path.parents) if not os.path.lexists(path)]
    try:
        with switch_effective_user(account), open_directory(wanted.path, create=True):
            atomic_files.sync_directory(wanted.path.parent)
        _set_owner_and_mode(wanted, account)
    except UntrustedError:
        raise
    except PermissionError:
        with switch_effective_user(account):
            _remove_empty_directories(missing)
        raise SharedDirectoryError(
            f"Neither root nor {_describe_owner(wanted)} can create {wanted.path} on this host, as on NFS with root_squash. "
            f"{_describe_fix_on_server(wanted)}"
        ) from None


def _root_can_give_away_directories(wanted: SharedDirectory) -> bool:
    """Return whether root can create a directory at this location and change its owner.

    The test uses a temporary name, so that neither another host nor a later run finds the real directory with the wrong owner.
    """
    name = f".spark-ha-test-{secrets.token_hex(4)}"
    try:
        with open_directory(_nearest_visible_parent(wanted.path)) as parent:
            os.mkdir(name, 0o700, dir_fd=parent)
            try:
                os.chown(name, wanted.owner.pw_uid, wanted.gid, dir_fd=parent, follow_symlinks=False)
            finally:
                os.rmdir(name, dir_fd=parent)
    except UntrustedError:
        raise
    except PermissionError:
        return False
    return True


def _correct(wanted: SharedDirectory, found: os.stat_result) -> None:
    for account in (None, wanted.owner):
        try:
            _set_owner_and_mode(wanted, account)
        except UntrustedError:
            raise
        except PermissionError:
            continue
        return
    raise SharedDirectoryError(
        f"{wanted.path} has the uid {found.st_uid}, the gid {found.st_gid} and the mode {stat.S_IMODE(found.st_mode):04o}, but must belong "
        f"to {_describe_owner(wanted)}. Root cannot change that on this host, as on NFS with root_squash. {_describe_fix_on_server(wanted)}"
    )


def _set_owner_and_mode(wanted: SharedDirectory, account: pwd.struct_passwd | None) -> None:
    """Set the directory's owner, group and mode as an account, or as root if the account is None."""
    with ExitStack() as stack:
        with switch_effective_user(account), open_directory(wanted.path) as directory:
            # fchown and fchmod reject the O_PATH descriptor of a directory.
            descriptor = stack.enter_context(open_without_following_links(".", os.O_RDONLY, directory))
        # An NFS server with manage-gids ignores the client's supplementary groups, but accepts its primary group.
        with switch_effective_user(account and _with_primary_group(account, wanted.gid)):
            os.fchown(descriptor, wanted.owner.pw_uid, wanted.gid)
            os.fchmod(descriptor, wanted.mode)  # This must follow fchown, which clears the set-id bits.


def _with_primary_group(account: pwd.struct_passwd, gid: int) -> pwd.struct_passwd:
    return pwd.struct_passwd((account.pw_name, "", account.pw_uid, gid, "", account.pw_dir, account.pw_shell))


def _remove_empty_directories(directories: list[Path]) -> None:
    for directory in directories:
        with suppress(OSError), open_directory(directory.parent) as parent:
            os.rmdir(directory.name, dir_fd=parent)


def _nearest_visible_parent(path: Path) -> Path:
    return next(parent for parent in path.parents if os.path.lexists(parent))


def _describe_fix_on_server(wanted: SharedDirectory) -> str:
    """Return the instruction that creates or corrects the directory. The ids are numbers, because the server may lack the accounts."""
    server = locate_on_file_server(wanted.path)
    return f"{server.instruction}: install -d -o {wanted.owner.pw_uid} -g {wanted.gid} -m {wanted.mode:04o} {shlex.quote(server.path)}"


def _describe_owner(wanted: SharedDirectory) -> str:
    return f"{wanted.owner.pw_name} (uid {wanted.owner.pw_uid})"
