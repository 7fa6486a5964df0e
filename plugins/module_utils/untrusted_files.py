"""Open, read and remove paths that a job can change.

A job can replace any name in a directory of the Spark user with a symlink, a FIFO or a huge file, even between a check and its use.
These functions therefore open one component at a time, and make every check on the descriptor.
"""

from __future__ import annotations

import errno
import os
import pwd
import shutil
import stat
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any, BinaryIO, cast

#: The default size limit of a file, in bytes.
LIMIT = 1 << 20
#: Linux follows at most this number of symlinks in one path.
_MAX_LINKS = 40


class UntrustedError(PermissionError):
    """Another user could have created or redirected the path in ``filename``."""

    def __init__(self, path: Path, reason: str) -> None:
        super().__init__(errno.EACCES, reason, str(path))

    def __str__(self) -> str:
        """Return the path and the reason."""
        return f"{self.filename} {self.strerror}"


def subprocess_user_arguments(owner: pwd.struct_passwd) -> dict[str, Any]:
    """Return the arguments of `subprocess.run` with which root runs a command as a user. Other callers get no arguments."""
    if os.geteuid() != 0:
        return {}
    return {"user": owner.pw_uid, "group": owner.pw_gid, "extra_groups": os.getgrouplist(owner.pw_name, owner.pw_gid)}


@contextmanager
def switch_effective_user(owner: pwd.struct_passwd | None) -> Iterator[None]:
    """Temporarily switch from root to a user's uid and groups. Every access to a home directory needs this.

    Root cannot enter a private home on NFS with root_squash. In addition, the user's symlinks then cannot expose root's files.
    """
    if owner is None or os.geteuid() != 0:
        yield
        return
    groups, group = os.getgroups(), os.getegid()
    os.setgroups(os.getgrouplist(owner.pw_name, owner.pw_gid))
    os.setegid(owner.pw_gid)
    os.seteuid(owner.pw_uid)
    try:
        yield
    finally:
        os.seteuid(0)
        os.setegid(group)
        os.setgroups(groups)


def has_trusted_owner(status: os.stat_result) -> bool:
    """Return whether root, or the user that runs this code, owns a file."""
    return status.st_uid in (0, os.geteuid())


def require_root_owned_symlink(link: Path, target: str, uid: int) -> None:
    """Raise UntrustedError if root would follow another user's symlink."""
    if os.geteuid() == 0 and uid != 0:
        fix = f"If the link is correct, run chown -h root {link}. Otherwise remove it."
        raise UntrustedError(link, f"is a link to {target} owned by uid {uid}, so root does not follow it. {fix}")


@contextmanager
def open_without_following_links(name: str, flags: int, parent: int | None) -> Iterator[int]:
    """Open an entry of a directory without following a symlink."""
    descriptor = os.open(name, flags | os.O_NOFOLLOW, 0o600, dir_fd=parent)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


@contextmanager
def open_directory(path: Path, create: bool = False, create_targets: bool = False) -> Iterator[int]:
    """Open a directory. Root follows only the symlinks that root owns, with which an administrator may have moved a directory.

    O_PATH needs no read permission, which root may lack on NFS. ``create`` creates missing directories, and ``create_targets``
    creates the missing target of a symlink.
    """
    pending = [(name, create) for name in path.parts]
    reached, parent, links = Path(), None, 0
    with ExitStack() as stack:
        while pending:
            name, may_create = pending.pop(0)
            if may_create and not os.path.lexists(reached / name):
                with suppress(FileExistsError):
                    os.mkdir(name, 0o755, dir_fd=parent)
            entry = stack.enter_context(open_without_following_links(name, os.O_PATH, parent))
            found = os.fstat(entry)
            if not stat.S_ISLNK(found.st_mode):
                reached, parent = reached / name, entry
                continue
            target, links = os.readlink("", dir_fd=entry), links + 1
            require_root_owned_symlink(reached / name, target, found.st_uid)
            if links > _MAX_LINKS:
                raise OSError(errno.ELOOP, os.strerror(errno.ELOOP))
            pending[:0] = [(part, create_targets) for part in Path(target).parts]
        yield stack.enter_context(open_without_following_links(".", os.O_PATH, parent))


def open_file(path: Path, mode: str = "rb", root_only: bool = False, fixed_links: bool = False) -> BinaryIO:
    """Open an existing regular file in a binary mode, without blocking. The caller must limit how much it reads. Raises OSError.

    With ``root_only``, root must own the file and its directory. With ``fixed_links``, the file may be a symlink that no other user can
    have created or renamed.
    """
    for _ in range(_MAX_LINKS):
        with open_directory(path.parent) as parent:
            directory = os.fstat(parent)
            if root_only and not has_trusted_owner(directory):
                raise UntrustedError(path.parent, "does not belong to root")
            found = os.stat(path.name, dir_fd=parent, follow_symlinks=False)
            is_fixed = has_trusted_owner(found) and has_trusted_owner(directory) and not directory.st_mode & (stat.S_IWGRP | stat.S_IWOTH)
            if stat.S_ISLNK(found.st_mode) and fixed_links and is_fixed:
                path = path.parent / os.readlink(path.name, dir_fd=parent)
                continue
            _require_regular_file(path, found, root_only)
            with open_without_following_links(
                path.name, (os.O_RDONLY if mode == "rb" else os.O_RDWR) | os.O_NONBLOCK, parent
            ) as descriptor:
                _require_regular_file(path, os.fstat(descriptor), root_only)  # The name may have been replaced since the first check.
                return cast("BinaryIO", os.fdopen(os.dup(descriptor), mode))
    raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), str(path))


def _require_regular_file(path: Path, found: os.stat_result, root_only: bool) -> None:
    if not stat.S_ISREG(found.st_mode):
        raise UntrustedError(path, "is not a regular file")
    if root_only and not has_trusted_owner(found):
        raise UntrustedError(path, "does not belong to root")


def read_bytes(path: Path, limit: int = LIMIT) -> bytes:
    """Return the content of a regular file of at most ``limit`` bytes. Raises OSError."""
    with open_file(path, fixed_links=True) as file:
        size = os.fstat(file.fileno()).st_size
        if size > limit:
            raise UntrustedError(path, f"is larger than {limit} bytes")
        return file.read(size)


def read_text_or_empty(path: Path | str, errors: str = "replace") -> str:
    """Return the text of a regular file, or an empty string if `read_bytes` fails."""
    try:
        return read_bytes(Path(path)).decode("utf-8", errors)
    except OSError:
        return ""


def remove_path(path: Path) -> None:
    """Remove a file, a symlink, or a directory with its content. Raises OSError."""
    with open_directory(path.parent) as parent:
        if stat.S_ISDIR(os.stat(path.name, dir_fd=parent, follow_symlinks=False).st_mode):
            shutil.rmtree(path.name, dir_fd=parent)
        else:
            os.unlink(path.name, dir_fd=parent)
