"""Apply the desired state of a list of directories, files and links, each atomically.

A role passes all its paths in one call, because the overhead of a single Ansible task exceeds the time needed to write all the files.
Root makes every change through a descriptor, because a directory's owner could replace a checked name with a symlink.
"""

from __future__ import annotations

import grp
import os
import pwd
import re
import secrets
import stat
import struct
import subprocess
from collections.abc import Collection, Mapping, Sequence
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from .. import atomic_files
from ..ownership.record import HEADER, Record
from ..system_directories import is_system_directory
from ..untrusted_files import LIMIT, UntrustedError, open_directory, open_without_following_links, remove_path, require_root_owned_symlink
from .shared_directories import SharedDirectory, SharedDirectoryError, ensure_shared_directory

_ACL = "system.posix_acl_access"


class PlanError(Exception):
    """A path could not be changed to its desired state. The message gives the cause and the fix."""


@dataclass(frozen=True, slots=True)
class Wanted:
    """The desired state of one path."""

    path: Path
    state: str = "file"
    content: str | None = None
    secret: bool = False
    target: str = ""
    owner: str = "root"
    group: str = "root"
    mode: int | None = None
    validate: str = ""
    keep: bool = False
    shared: bool = False
    readers: tuple[str, ...] = ()


@dataclass(slots=True)
class Outcome:
    """The changes that a run made, or would make in check mode.

    ``rewritten`` has the paths whose content changed. A path that ends in / includes everything below it.
    """

    changed: list[str] = field(default_factory=list)
    rewritten: list[str] = field(default_factory=list)
    diff: list[dict[str, str]] = field(default_factory=list)


def parse_entry(entry: Mapping[str, Any]) -> Wanted:
    """Validate and convert one entry of the module's arguments. Raises PlanError if the entry is invalid."""
    path, state = Path(entry["path"]), entry.get("state") or "file"
    secret = entry.get("secret_content") is not None
    content = entry.get("secret_content") if secret else entry.get("content")
    if not path.is_absolute():
        raise PlanError(f"{path} is not an absolute path.")
    if state == "file" and content is None:
        raise PlanError(f"{path} has the state file, but neither content nor secret_content is given.")
    if state == "link" and not entry.get("target"):
        raise PlanError(f"{path} has the state link, but no target is given.")
    if entry.get("shared") and state != "directory":
        raise PlanError(f"{path} has the state {state}, but only a directory can be shared.")
    mode = entry.get("mode")
    try:
        bits = int(str(mode), 8) if mode not in (None, "") else {"file": 0o644, "directory": 0o755}.get(state)
    except ValueError as error:
        raise PlanError(f"{path}: mode '{mode}' is not octal; write it as a string like '0644'.") from error
    return Wanted(
        path=path,
        state=state,
        content=content,
        secret=secret,
        target=entry.get("target") or "",
        owner=entry.get("owner") or "root",
        group=entry.get("group") or "root",
        mode=bits,
        validate=entry.get("validate") or "",
        keep=bool(entry.get("keep")),
        shared=bool(entry.get("shared")),
        readers=tuple(entry.get("readers") or ()),
    )


def _resolve_uid_and_gid(wanted: Wanted, check: bool) -> tuple[int, int]:
    """Return the uid and gid of a path's owner and group.

    In check mode, the account may be missing because the task that creates it changed nothing. The result is then (-1, -1).
    """
    try:
        uid = pwd.getpwnam(wanted.owner).pw_uid
        gid = grp.getgrnam(wanted.group).gr_gid
    except KeyError as error:
        if check:
            return -1, -1
        raise PlanError(f"{wanted.path}: {error.args[0]}") from error
    return uid, gid


def _build_posix_acl(mode: int, gids: Collection[int]) -> bytes:
    """Return the POSIX ACL that gives more groups the owning group's permissions (linux/posix_acl_xattr.h)."""
    owner, group, others, no_id = mode >> 6 & 7, mode >> 3 & 7, mode & 7, 0xFFFFFFFF
    named = [(0x08, group, gid) for gid in sorted(set(gids))]
    entries = [(0x01, owner, no_id), (0x04, group, no_id), *named, (0x10, group, no_id), (0x20, others, no_id)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries)


def grant_group_access(descriptor: int, mode: int, gids: Collection[int], check: bool = False) -> bool:
    """Give more groups the owning group's access to an open file, and return whether the ACL differed. Raises OSError."""
    with suppress(OSError):
        if os.getxattr(descriptor, _ACL) == _build_posix_acl(mode, gids):
            return False
    if not check:
        os.setxattr(descriptor, _ACL, _build_posix_acl(mode, gids))
    return True


def _ensure_owner_and_mode(descriptor: int, wanted: Wanted, check: bool) -> bool:
    """Correct the owner and the mode of an open file or directory, and return whether either differed."""
    uid, gid = _resolve_uid_and_gid(wanted, check)
    now = os.fstat(descriptor)
    wrong_owner = uid >= 0 and (now.st_uid, now.st_gid) != (uid, gid)
    wrong_mode = wanted.mode is not None and stat.S_IMODE(now.st_mode) != wanted.mode
    if not check and (wrong_owner or wrong_mode):
        # fchown and fchmod reject the O_PATH descriptor of a directory.
        with open_without_following_links(".", os.O_RDONLY, descriptor) if stat.S_ISDIR(now.st_mode) else nullcontext(descriptor) as target:
            if wrong_owner:
                os.fchown(target, uid, gid)
            if wanted.mode is not None:
                os.fchmod(target, wanted.mode)  # This must follow fchown, which clears the set-id bits.
    gids = [_resolve_uid_and_gid(replace(wanted, group=group), check)[1] for group in wanted.readers]
    return -1 in gids or (bool(gids) and grant_group_access(descriptor, wanted.mode or 0, gids, check)) or wrong_owner or wrong_mode


def _reject_untrusted_symlinks(wanted: Wanted) -> None:
    """Report an untrusted symlink even if the path needs no change. Raises PlanError."""
    components = [*reversed(wanted.path.parents), *([wanted.path] if wanted.state == "directory" else [])]
    try:
        for component in filter(os.path.islink, components):  # Path.is_symlink raises if root is denied.
            require_root_owned_symlink(component, str(component.readlink()), component.lstat().st_uid)
    except UntrustedError as error:
        raise PlanError(f"{wanted.path}: {error}") from error


def _run_validation_command(command: str, candidate: Path, path: Path, secret: bool) -> None:
    words = [word.replace("%s", str(candidate)) for word in command.split()]
    try:
        done = subprocess.run(words, capture_output=True, text=True, check=False, timeout=30)
    except OSError as error:
        raise PlanError(f"{path} was not written: the validation command '{command}' cannot run ({error}).") from error
    if done.returncode:
        reason = (done.stderr or done.stdout).strip()
        if secret:
            line = re.match(rf"{re.escape(str(candidate))}: (line \d+):", reason)
            reason = f"{line[1] if line else 'a line'} is invalid. The message is not shown, because it may quote a secret."
        raise PlanError(f"{path} was not written: '{command}' rejected the content: {reason}")


def _ensure_file(wanted: Wanted, check: bool) -> tuple[bool, str]:
    path, content = wanted.path, (wanted.content or "")
    if path.is_dir() and not path.is_symlink():
        raise PlanError(f"{path} is a directory, but must be a file. Move or remove the directory.")
    before = ""
    with open_directory(path.parent) as parent:
        if path.is_file() and not path.is_symlink():
            # O_NONBLOCK prevents a hang if the file has just been replaced with a FIFO.
            with open_without_following_links(path.name, os.O_RDONLY | os.O_NONBLOCK, parent) as old:
                with open(old, encoding="utf-8", errors="replace", closefd=False) as stream:
                    before = stream.read(len(content) + LIMIT)
                if before == content:
                    return _ensure_owner_and_mode(old, wanted, check), before
        if not check:
            _write_file_atomically(wanted, parent)
    return True, before


def _write_file_atomically(wanted: Wanted, parent: int) -> None:
    """Replace a file in the open directory ``parent`` atomically."""
    path = wanted.path
    candidate = f".{path.name}.{secrets.token_hex(4)}"
    with open_without_following_links(candidate, os.O_WRONLY | os.O_CREAT | os.O_EXCL, parent) as new:
        try:
            with open(new, "w", encoding="utf-8", closefd=False) as stream:
                stream.write(wanted.content or "")
            if wanted.validate:
                _run_validation_command(wanted.validate, path.with_name(candidate), path, wanted.secret)
            _ensure_owner_and_mode(new, wanted, check=False)
            os.fsync(new)
            os.replace(candidate, path.name, src_dir_fd=parent, dst_dir_fd=parent)
        finally:
            with suppress(FileNotFoundError):
                os.unlink(candidate, dir_fd=parent)


def _ensure_directory(wanted: Wanted, check: bool) -> tuple[bool, str]:
    path = wanted.path
    if path.is_dir():
        if wanted.keep or is_system_directory(path):
            return False, "directory\n"
        with open_directory(path) as directory:
            return _ensure_owner_and_mode(directory, wanted, check), "directory\n"
    if path.exists():
        raise PlanError(f"{path} exists but is not a directory. Move or remove it.")
    if not check:
        with open_directory(path, create=True) as directory:
            _ensure_owner_and_mode(directory, wanted, check)
    return True, "absent\n"


def _ensure_shared_directory(wanted: Wanted, check: bool) -> tuple[bool, str]:
    uid, gid = _resolve_uid_and_gid(wanted, check)
    if uid < 0:
        # In check mode, the owner may not exist yet. Only root can then test the directory.
        exists = os.path.isdir(wanted.path)  # noqa: PTH112 - Path.is_dir raises if root is denied
        return not exists, "absent\n"
    directory = SharedDirectory(wanted.path, pwd.getpwnam(wanted.owner), gid, wanted.mode or 0, wanted.keep)
    try:
        changed, existed = ensure_shared_directory(directory, check)
    except SharedDirectoryError as error:
        raise PlanError(str(error)) from error
    except OSError as error:
        raise PlanError(f"{wanted.path}: {error}") from error
    return changed, "directory\n" if existed else "absent\n"


def _ensure_symlink(wanted: Wanted, check: bool) -> tuple[bool, str]:
    path = wanted.path
    if path.is_symlink() and str(path.readlink()) == wanted.target:
        return False, ""
    if wanted.keep and path.is_file() and not path.is_symlink():
        return False, ""
    if path.is_dir() and not path.is_symlink():
        raise PlanError(f"{path} is a directory, but must be a link to {wanted.target}. Move or remove the directory.")
    before = f"link {path.readlink()}\n" if path.is_symlink() else "file\n" if path.exists() else "absent\n"
    if not check:
        fresh = f".{path.name}.{secrets.token_hex(4)}"
        with open_directory(path.parent) as parent:
            os.symlink(wanted.target, fresh, dir_fd=parent)
            os.replace(fresh, path.name, src_dir_fd=parent, dst_dir_fd=parent)
    return True, before


def _ensure_absent(wanted: Wanted, check: bool) -> tuple[bool, str]:
    path = wanted.path
    if not (path.exists() or path.is_symlink()):
        return False, ""
    if not check:
        remove_path(path)
    return True, "present\n"


_STATES = {"file": _ensure_file, "directory": _ensure_directory, "link": _ensure_symlink, "absent": _ensure_absent}


def _ensure_path_state(wanted: Wanted, check: bool) -> tuple[bool, str]:
    """Apply one path's state. An OSError gets the full path, because a call with dir_fd reports only one component."""
    try:
        changed, before = _STATES[wanted.state](wanted, check)
        if changed and not check:
            atomic_files.sync_directory(wanted.path.parent)
        return changed, before
    except UntrustedError as error:
        raise PlanError(f"{wanted.path}: {error}") from error
    except OSError as error:
        error.filename = str(wanted.path)
        raise


def _would_replace_unmanaged_file(wanted: Wanted, ownership: Record) -> bool:
    """Return whether an entry would replace or remove a configuration file that this project did not write."""
    path = wanted.path
    if (
        wanted.state == "directory"
        or str(path) in ownership.owned
        or not ownership.is_in_tracked_directory(path)
        or not os.path.lexists(path)
    ):
        return False
    if path.is_symlink() or not path.is_file():
        return not (path.is_symlink() and str(path.readlink()) == wanted.target)
    text = path.read_text(encoding="utf-8", errors="replace")
    return HEADER not in text.lower() and (wanted.state != "file" or text != wanted.content)


def _record_ownership(wanted: Wanted, ownership: Record) -> None:
    """Record a configuration file as written or as removed."""
    if wanted.state == "absent":
        ownership.owned -= {
            path for path in ownership.owned if ownership.is_in_tracked_directory(Path(path)) and Path(path).is_relative_to(wanted.path)
        }
    elif ownership.is_in_tracked_directory(wanted.path):
        ownership.owned.add(str(wanted.path))


def _is_private_file(path: Path) -> bool:
    """Return whether a file is hidden from other users, which means that it may contain a secret."""
    return path.is_file() and not path.stat().st_mode & stat.S_IROTH and path.parent.name != "sudoers.d" and path.name != "myid"


def apply_plan(plan: Sequence[Wanted], check: bool, ownership: Record | None = None, vacated: Collection[str] = ()) -> Outcome:
    """Apply each path's desired state in order. In check mode, only report the changes. Raises PlanError, OSError.

    Files that are written to the configuration directories are recorded in ``ownership``. ``vacated`` is used only in check mode. It lists
    the paths that an earlier task would have moved away in a real run.
    """
    ownership = ownership or Record()
    gone = set(map(Path, vacated if check else ()))
    os.umask(0o022)  # New parent directories must not inherit a stricter umask from the host.
    outcome = Outcome()
    for wanted in plan:
        is_vacated = not gone.isdisjoint((wanted.path, *wanted.path.parents))
        if not is_vacated:
            _reject_untrusted_symlinks(wanted)
        was_private = not wanted.shared and _is_private_file(wanted.path)
        if wanted.shared and not is_vacated:
            changed, before = _ensure_shared_directory(wanted, check)
        elif is_vacated or (check and wanted.state != "absent" and not wanted.path.parent.is_dir()):
            # This branch is reached only in check mode, in which earlier steps did not create the parent directory or move the old file
            # away. The path cannot be compared with its desired state, so assume that it would be created.
            changed, before = wanted.state != "absent", ""
        elif not _would_replace_unmanaged_file(wanted, ownership):
            changed, before = _ensure_path_state(wanted, check)
            _record_ownership(wanted, ownership)
        elif wanted.state == "absent":
            continue
        else:
            raise PlanError(f"{wanted.path} was not created by this project and would be overwritten. Move the file away and run again.")
        if changed:
            outcome.changed.append(str(wanted.path))
            after = wanted.content or "" if wanted.state == "file" else f"{wanted.state} {wanted.target}".strip() + "\n"
            if before != after and wanted.state != "directory":
                outcome.rewritten += [str(wanted.path)] if wanted.state == "file" else [str(wanted.path), f"{wanted.path}/"]
            if wanted.secret:
                before, after = "(secret)\n", "(secret, not shown)\n"
            elif before == after:
                attributes = f"{wanted.owner}:{wanted.group} {wanted.mode or 0:04o}\n"
                before, after = "(other owner or mode)\n", attributes
            elif was_private:
                before = "(secret)\n"
            header = str(wanted.path)
            outcome.diff.append({"before_header": header, "after_header": header, "before": before, "after": after})
    return outcome
