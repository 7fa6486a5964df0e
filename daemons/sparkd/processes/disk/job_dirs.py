"""Give a job's account access to the worker's directories through POSIX ACLs, and delete a job's files as that account.

WORK_DIR/OWNER/NUMBER/           The logs. The account can read them, but cannot create or replace any name here.
WORK_DIR/OWNER/NUMBER/.uploads/  The uploaded files of a driver that is being prepared, named by their hashes.
WORK_DIR/OWNER/NUMBER/work/      The working directory. The account can write here and in its scratch directories.

The worker owns all these directories, so a job cannot open them to other accounts. The ACL is the only record of a directory's account.
Source of the attribute format: linux/posix_acl_xattr.h.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import pwd
import stat
import struct
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextvars import ContextVar
from pathlib import Path

from .. import launcher_client
from ..files import Layout
from ..runs import Unit
from ..shim import LauncherError
from . import trees

log = logging.getLogger(__name__)

WORK, UPLOADS = "work", ".uploads"
ENTER, READ, WRITE = 0o1, 0o5, 0o7
_ACCESS, _DEFAULT = "system.posix_acl_access", "system.posix_acl_default"
_VERSION, _ENTRY, _NO_ID = struct.pack("<I", 2), struct.Struct("<HHI"), 0xFFFFFFFF
_OWNER, _USER, _OWNING_GROUP, _GROUP, _MASK, _OTHER = (1 << bit for bit in range(6))
#: A job can suspend any process of its account, so a removal needs a timeout.
REMOVAL_S = 300.0
_spent_s: ContextVar[dict[str | int, float]] = ContextVar("spent_s")


def create_dir_with_acl(directory: Path, uid: int, access: int, group: int | None = None, inherit: bool = True) -> None:
    """Create a directory to which only the worker, the account `uid` and `group` have access. Raises OSError.

    With `inherit`, the access also applies to new files, and `group` can read them. Otherwise `group` can only enter the directory.
    """
    directory.mkdir(mode=0o700, exist_ok=True)
    groups = {} if group is None else {group: READ if inherit else ENTER}
    os.setxattr(directory, _ACCESS, _encode_acl({uid: access}, groups), follow_symlinks=False)
    if inherit:
        os.setxattr(directory, _DEFAULT, _encode_acl({uid: access, os.geteuid(): WRITE}, groups))


def _encode_acl(users: Mapping[int, int], groups: Mapping[int, int]) -> bytes:
    entries = [(_OWNER, WRITE, _NO_ID), *((_USER, users[uid], uid) for uid in sorted(users)), (_OWNING_GROUP, 0, _NO_ID)]
    entries += [*((_GROUP, access, gid) for gid, access in groups.items()), (_MASK, WRITE, _NO_ID), (_OTHER, 0, _NO_ID)]
    return _VERSION + b"".join(_ENTRY.pack(*entry) for entry in entries)


def make_old_job_dirs_private(layout: Layout) -> None:
    """Make the directories of processes that ran without separate users private. Raises OSError."""
    for path in layout.root.iterdir():
        with contextlib.suppress(FileNotFoundError):
            found = path.lstat()
            of_a_job = path.name.startswith(("app-", "driver-")) or (layout.runs_dir / path.name).exists()
            if of_a_job and stat.S_ISDIR(found.st_mode) and found.st_uid == os.geteuid() and find_uid_with_access(path, READ) is None:
                path.chmod(0o700)


def allow_traversal(root: Path) -> None:
    """Let all accounts pass through a directory of the worker, but not list it. Raises OSError."""
    found = root.stat()
    if found.st_uid == os.geteuid() and not found.st_mode & stat.S_IWOTH:  # A directory such as /tmp is not the worker's alone.
        root.chmod(0o711)


def find_uid_with_access(directory: Path, access: int) -> int | None:
    """Return the uid to which `create_dir_with_acl` gave this access to a directory, or None."""
    try:
        if directory.lstat().st_uid != os.geteuid():  # In a scratch root such as /tmp, a job can take the name of a removed directory.
            return None
        entries = _ENTRY.iter_unpack(os.getxattr(directory, _ACCESS, follow_symlinks=False)[len(_VERSION) :])
    except OSError:
        return None
    return next((uid for tag, given, uid in entries if (tag, given) == (_USER, access)), None)


def writable_dir_and_launcher_unit(launcher: str, logs: Path) -> tuple[Path, Unit | None]:
    """Return the directory that a process can write, and its account's unit or None for the worker's account. Raises KeyError."""
    if (uid := find_uid_with_access(logs / WORK, WRITE)) is None:
        return logs, None
    return logs / WORK, Unit(launcher, pwd.getpwuid(uid).pw_name)


@contextlib.contextmanager
def per_account_removal_timeout() -> Iterator[None]:
    """Limit all removals of each account to REMOVAL_S seconds in total, so that no account can keep a clean-up from reaching the others."""
    token = _spent_s.set({})
    try:
        yield
    finally:
        _spent_s.reset(token)


@contextlib.contextmanager
def _use_removal_time_budget(account: str | int) -> Iterator[float]:
    """Yield the timeout for a removal of an account's files, and count its duration. Raises TimeoutError if no time is left."""
    spent_s, started_s = _spent_s.get({}), time.monotonic()
    if spent_s.setdefault(account, 0.0) >= REMOVAL_S:
        raise TimeoutError
    try:
        yield REMOVAL_S - spent_s[account]
    finally:
        spent_s[account] += time.monotonic() - started_s


async def delete_as_account(launcher: str, account: str, paths: Sequence[str], conditions: Sequence[str]) -> bool:
    """Delete, as `account`, everything below the absolute `paths` that meets find(1)'s `conditions`.

    A failure is only logged. Return False if the launcher rejects the account.
    """
    # Jobs can leave read-only and private directories. The first pass repairs each of them, and its ACL mask, before it descends.
    repair = 'find "$0" -mindepth 1 -type d ! -perm -750 -exec chmod u+rwx,g+rx {} ";"; exec find "$0" "$@" -delete'
    accepted = True
    for path in paths:
        argv, environment = ("/bin/sh", "-c", repair, path, *conditions), {"PATH": "/usr/bin:/bin"}
        try:
            await launcher_client.run_in_dedicated_thread(trees.require_no_mount_points, Path(path))
            with _use_removal_time_budget(account) as left_s:
                code, output = await asyncio.wait_for(
                    launcher_client.run_command(Unit(launcher, account), argv, environment, Path("/")), left_s
                )
            why = output[-300:].decode(errors="replace") if code else ""
        except OSError as error:  # This includes TimeoutError.
            why, accepted = str(error) or "timed out", not isinstance(error, LauncherError) or error.host
        if why:
            log.warning("event=not_cleaned directory=%r account=%s why=%r", path, account, why)
    return accepted


def run_removal_command(unit: Unit, argv: Sequence[str]) -> None:
    """Run a command that deletes an account's files. Raises OSError if it fails. This blocks, so call it in a thread."""
    with _use_removal_time_budget(unit.account) as left_s:
        code, output = asyncio.run(asyncio.wait_for(launcher_client.run_command(unit, argv, {}, Path("/")), left_s))
    if code:
        raise OSError(f"the removal as {unit.account} failed with exit code {code}: {output[-300:].decode(errors='replace')}")


def delete_matching_files(launcher: str, directory: Path, pattern: str) -> None:
    """Delete the files with matching names below a subdirectory of a scratch directory, as their owner. Raises OSError, KeyError."""
    uid = find_uid_with_access(directory.parent, WRITE)
    if uid is not None:
        trees.require_no_mount_points(directory)
        run_removal_command(
            Unit(launcher, pwd.getpwuid(uid).pw_name), ("/usr/bin/find", str(directory), "-type", "f", "-name", pattern, "-delete")
        )


def delete_as_directory_account(launcher: str, directory: Path, entry: str, *conditions: str) -> bool:
    """Run `delete_as_account` on an entry of a job's directory.

    Return False if no account can do so. This blocks, so call it in a thread.
    """
    with contextlib.suppress(KeyError):
        if launcher and (uid := find_uid_with_access(directory, WRITE)) is not None:
            path, account = str(directory / entry), pwd.getpwuid(uid).pw_name
            return not os.path.lexists(path) or asyncio.run(delete_as_account(launcher, account, [path], conditions))
    return False


def remove_dir_if_account_owned(launcher: str, directory: Path) -> bool:
    """Remove a job's directory, whose contents the job's account deletes. Raises OSError. This blocks, so call it in a thread.

    Return whether the directory belonged to an account. The worker must not use shutil.rmtree on an account's files, because that
    function blocks forever if a directory becomes a FIFO.
    """
    if not launcher or (uid := find_uid_with_access(directory, WRITE)) is None:
        return False
    trees.require_no_mount_points(directory)
    if not delete_as_directory_account(launcher, directory, "", "-mindepth", "1"):
        # The user was removed, or a job made the command fail. The worker can still delete the files that inherited the default ACL.
        argv = ("/usr/bin/find", directory.absolute(), "-mindepth", "1", "-delete")
        with contextlib.suppress(subprocess.TimeoutExpired, TimeoutError), _use_removal_time_budget(uid) as left_s:
            subprocess.run(argv, stderr=subprocess.DEVNULL, timeout=left_s, check=False)
    directory.rmdir()
    return True
