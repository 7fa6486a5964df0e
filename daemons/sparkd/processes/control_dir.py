"""Locate, create and move a worker's control directory, which holds its id and journal.

WORK.sparkd       The default. It lies next to the work directory WORK, so that emptying or removing WORK loses no worker state.
STATE/sparkd/ID   The fallback if WORK's parent is not writable. STATE is XDG_STATE_HOME or ~/.local/state. ID consists of WORK's name and a
                  digest of the machine id and the path.
DIR/ID            Used if spark.sparkd.worker.stateDir is set to DIR.
WORK/.sparkd      A symlink to the control directory. Stored by 0.1.0 or earlier: the directory itself. Processes that such a release
                  started still write their exit status through this path.

An existing control directory is reused. It is moved only if it is inside WORK, or if spark.sparkd.worker.stateDir names another location.
"""

from __future__ import annotations

import contextlib
import ctypes
import errno
import glob
import hashlib
import logging
import os
import shutil
import time
from pathlib import Path

from .files import Layout, Lock, WorkDirError

log = logging.getLogger(__name__)

KEY = "spark.sparkd.worker.stateDir"
SUFFIX = ".sparkd"
ASIDE = "~"  # Separates the name of a superseded control directory from the timestamp appended to it.
RENAME_EXCHANGE = 2  # linux/fs.h
AT_FDCWD = -100


def find_worker_directories(work_dir: Path, state_dir: Path | None = None) -> Layout:
    """Return a worker's paths without changing anything. If no control directory exists yet, use the preferred location."""
    present = _find_existing_dirs(work_dir, state_dir) or _candidate_paths(work_dir, state_dir)
    return Layout(work_dir.absolute(), present[0])


def create_and_lock(work_dir: Path, state_dir: Path | None = None) -> tuple[Layout, Lock]:
    """Create and lock a work directory, and create or move its control directory. Raises WorkDirError."""
    root = work_dir.absolute()
    try:
        root.mkdir(mode=0o755, parents=True, exist_ok=True)
        present = _find_existing_dirs(root, state_dir)
        if not present:
            layout = Layout(root, _create_or_move_dir(None, root, state_dir))
            lock = Lock(layout)
        else:
            layout, lock = _lock_and_relocate(root, present, state_dir)
        recreate_work_dir_and_symlink(layout)
    except OSError as error:
        raise WorkDirError(f"cannot use the work directory {root}: {error.strerror} ({error.filename})") from error
    # The work directory `root` may be a symlink, which a user may later replace with a real directory. The worker would then search
    # for its state in ROOT.sparkd. Make that path a link to the current control directory.
    if root.is_symlink():
        with contextlib.suppress(OSError):
            _sibling_control_dir(root).symlink_to(layout.control)
    return layout, lock


def archive_control_dir(layout: Layout) -> Path:
    """Rename the control directory so that no worker uses it again, and return the new path. Raises OSError."""
    kept = layout.control.with_name(f"{layout.control.name}.forgotten-{_timestamp()}")
    layout.control.rename(kept)
    for path in (layout.root / SUFFIX, _sibling_control_dir(layout.root), _sibling_control_dir(_resolve_symlinks(layout.root))):
        if path.is_symlink() and not path.exists():
            path.unlink()
    return kept


def list_archived_control_dirs(layout: Layout) -> list[Layout]:
    """Return a layout for each control directory that `archive_control_dir` has renamed."""
    layouts = []
    for path in sorted(layout.control.parent.glob(f"{glob.escape(layout.control.name)}.forgotten-*")):
        with contextlib.suppress(OSError):
            if path.lstat().st_uid == os.geteuid():  # In a directory such as /tmp, any account can create this name.
                layouts.append(Layout(layout.root, path))
    return layouts


def recreate_work_dir_and_symlink(layout: Layout) -> None:
    """Recreate the work directory and its .sparkd symlink if they are missing. Raises OSError."""
    layout.root.mkdir(mode=0o755, parents=True, exist_ok=True)
    old = layout.root / SUFFIX
    if (
        layout.control == _resolve_symlinks(layout.root) / SUFFIX
    ):  # No link is needed if the control directory is still inside the work directory.
        return
    if old.is_symlink() and old.readlink() != layout.control:  # A link that points elsewhere was copied from another work directory.
        old.unlink()
    if not old.is_symlink():
        with contextlib.suppress(FileExistsError):
            old.symlink_to(layout.control)


def _lock_and_relocate(root: Path, present: tuple[Path, ...], state_dir: Path | None) -> tuple[Layout, Lock]:
    """Lock an existing control directory, then move it if necessary.

    The lock is taken first, so the directory is never moved while another worker uses it.
    """
    lock = Lock(Layout(root, present[0]))
    try:
        for other in present[1:]:
            _rename_outdated_dir(Layout(root, other))
        first = _candidate_paths(root, state_dir)[0]
        stays = present[0] == _resolve_symlinks(first.parent) / first.name if state_dir else present[0] != _resolve_symlinks(root) / SUFFIX
        try:
            layout = Layout(root, present[0] if stays else _create_or_move_dir(present[0], root, state_dir))
        except WorkDirError as error:
            if state_dir:
                raise
            log.warning("event=control_directory_not_moved directory=%s why=%s", present[0], error)
            layout = Layout(root, present[0])  # The old location still has the state of running processes.
        layout.create_directories()
    except BaseException:
        lock.release_lock()
        raise
    if not lock.holds_lock_on_path(layout.control / "lock"):  # The directory was copied to another file system, so it has a new lock file.
        lock.release_lock()
        lock = Lock(layout)
    return layout, lock


def _resolve_symlinks(path: Path) -> Path:
    return Path(os.path.realpath(path))  # Path.resolve raises on a symlink loop, which an interrupted move can leave behind.


def _sibling_control_dir(root: Path) -> Path:
    return root.parent / (root.name + SUFFIX)


def _candidate_paths(work_dir: Path, state_dir: Path | None) -> tuple[Path, ...]:
    """Return the possible paths of the control directory, in the order of preference."""
    name = _work_dir_id(work_dir)
    state = Path(os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state"))  # noqa: PTH111 Path raises if there is no home
    own = (state_dir.absolute() / name,) if state_dir else ()
    return (*own, _sibling_control_dir(_resolve_symlinks(work_dir)), *((state / "sparkd" / name,) if state.is_absolute() else ()))


def _work_dir_id(work_dir: Path) -> str:
    real = _resolve_symlinks(work_dir)
    return f"{real.name}-{hashlib.sha256(_read_machine_id() + os.fsencode(real)).hexdigest()[:16]}"


def _read_machine_id() -> bytes:
    """Return the machine id, which distinguishes hosts that share a home directory. It is empty in most containers."""
    try:
        return Path("/etc/machine-id").read_bytes().strip()
    except OSError:
        return b""


def _find_existing_dirs(work_dir: Path, state_dir: Path | None) -> tuple[Path, ...]:
    """Return the existing control directories of a work directory, most recently used first. Normally there is at most one."""
    places = _candidate_paths(work_dir, state_dir)
    old = _resolve_symlinks(work_dir) / SUFFIX
    expected = {old, *(_resolve_symlinks(place) for place in places)}
    found: dict[Path, float] = {}
    for path in (old, _sibling_control_dir(work_dir.absolute()), *places):
        with contextlib.suppress(OSError):
            real = _resolve_symlinks(path)
            if path == old and real not in expected and real.name != _work_dir_id(work_dir):
                continue  # The link was copied from another work directory and points to that worker's state.
            files = [file for file in (real / "journal", real / "state.json", real / "run") if file.exists()]
            if (files or real == old) and real.is_dir() and _has_trusted_owner(path, work_dir):
                found[real] = max((file.stat().st_mtime for file in files), default=0.0)
    return tuple(sorted(found, key=lambda path: -found[path]))


def _has_trusted_owner(path: Path, work_dir: Path) -> bool:
    """Return whether the current user or the work directory's owner owns `path`. Raises OSError.

    In a world-writable parent directory, another user could have created the path.
    """
    owner = path.lstat().st_uid
    return owner == os.geteuid() or (work_dir.exists() and owner == work_dir.stat().st_uid)


def _create_or_move_dir(old: Path | None, root: Path, state_dir: Path | None) -> Path:
    """Move `old` to the first usable location, or create a new control directory there if `old` is None. Raises WorkDirError."""
    problems = []
    for new in _candidate_paths(root, state_dir)[: 1 if state_dir else None]:
        try:
            new.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            if new.is_symlink() and not new.exists():
                new.unlink()
            if old is not None:
                _move_and_leave_symlink(old, new)
                log.info("event=control_directory_moved old=%s new=%s", old, new)
            Layout(root, new).create_directories()
            if _has_trusted_owner(new, root):
                return new
            problems.append(f"{new}: owned by another user")
        except OSError as error:
            problems.append(f"{new}: {error.strerror}")
    raise WorkDirError(
        f"cannot create a control directory for the work directory {root} ({'; '.join(problems)}): set {KEY} to a writable directory"
    )


def _rename_outdated_dir(layout: Layout) -> None:
    """Rename an outdated control directory so that the worker no longer uses it.

    Drivers and executors may still have files open there. orphan_scan.py finds these processes later by scanning /proc.
    """
    lock = Lock(layout)
    retired = _outdated_dir_path(layout.control)
    try:
        layout.control.rename(retired)
    finally:
        lock.release_lock()
    log.warning("event=control_directory_set_aside directory=%s why=another control directory was used more recently", retired)


def _outdated_dir_path(path: Path) -> Path:
    return path.with_name(f"{path.name}{ASIDE}{_timestamp()}")


def _timestamp() -> str:
    return time.strftime("%Y%m%d%H%M%S")


def _move_and_leave_symlink(old: Path, new: Path) -> None:
    """Move a directory and leave a symlink in its place. Raises OSError.

    Each driver and executor has a parent process (shim) that writes the exit status into this directory. If the path is missing at that
    time, the exit status is lost. The directory and the symlink are therefore swapped atomically.
    """
    # `new` may already be a symlink that running processes use to write their exit status. It must become a link to itself, which the
    # swap below moves to `old`. Replace it atomically: a writer retries after ELOOP (symlink loop), but gives up after ENOENT.
    if new.is_symlink():
        loop = new.with_name(new.name + ASIDE)
        loop.symlink_to(new)
        loop.replace(new)
    else:
        if new.is_dir():
            new.rmdir()  # This fails unless the directory is empty.
        new.symlink_to(new)
    try:
        _swap_dir_and_symlink(old, new)
    except OSError as error:
        new.unlink()
        if error.errno != errno.EXDEV:
            raise
        _move_across_file_systems(old, new)


def _move_across_file_systems(old: Path, new: Path) -> None:
    """Move a directory to another file system.

    Running processes hold locks on files in the directory, and the copied files are not locked. orphan_scan.py later replaces each copied
    lock file with a link to the original, which is still open. Raises OSError.
    """
    partial, retired = new.with_name(f"{new.name}{ASIDE}"), _outdated_dir_path(old)
    shutil.rmtree(partial, ignore_errors=True)
    shutil.copytree(old, partial, symlinks=True)
    partial.rename(new)
    retired.symlink_to(new)
    try:
        _swap_dir_and_symlink(old, retired)
    except OSError:
        retired.unlink()
        shutil.rmtree(new, ignore_errors=True)
        raise
    for late in retired.glob("run/*/*/*/exit.json"):  # Shims may have written exit files during the copy.
        target = new / late.relative_to(retired)
        if not target.exists():
            shutil.copy2(late, target)
    shutil.rmtree(retired, ignore_errors=True)


def _swap_dir_and_symlink(directory: Path, name: Path) -> None:
    """Swap a directory and a symlink on the same file system, atomically if possible. Raises OSError."""
    libc = ctypes.CDLL(None, use_errno=True)
    with contextlib.suppress(AttributeError):
        if libc.renameat2(AT_FDCWD, os.fsencode(directory), AT_FDCWD, os.fsencode(name), RENAME_EXCHANGE) == 0:
            return
        number = ctypes.get_errno()
        if number not in (errno.EINVAL, errno.ENOSYS):
            raise OSError(number, os.strerror(number), str(directory))
    target = name.readlink()  # RENAME_EXCHANGE is not supported here, so swap in separate steps.
    name.unlink()
    directory.rename(name)
    directory.symlink_to(target)
