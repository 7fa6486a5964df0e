"""Find running shims (the parent processes of drivers and executors) by scanning /proc, and restore their deleted files.

Each shim keeps its `lock` file open, and /proc lists that file even after it is deleted. A worker can therefore always find the shim.
This module then recreates the shim's directory and its started.json. It also recreates `lock`, as a symlink to the open file in /proc.
The worker needs these files to monitor the process and to get its exit status.
"""

from __future__ import annotations

import logging
import os
import re
import time
from collections.abc import Iterator
from pathlib import Path

from . import shim
from .control_dir import ASIDE, SUFFIX
from .files import Layout, read_json

log = logging.getLogger(__name__)

LOCK = re.compile(r"(?P<control>/.+)/run/(?P<run>[^/]+/[de]\d+/[^/]+)/lock(?P<deleted> \(deleted\))?", re.DOTALL)


def restore_live_shim_files(layout: Layout) -> frozenset[Path]:
    """Restore the deleted control files of all running drivers and executors, and return their directories. Raises OSError."""
    found = set()
    for run, (pid, held) in _find_live_shims(layout).items():
        control = layout.runs_dir / run
        found.add(control.parent)
        if not _is_same_file(control / "lock", held) or not ((control / "started.json").exists() or _is_shim_still_starting(control, pid)):
            _recreate_shim_files(control, pid, held)
    return frozenset(found)


def restore_files_if_shim_alive(control: Path) -> bool:
    """Return whether the shim (the parent process of a driver or executor) that uses this directory is alive.

    If so, restore its files, which may just have been deleted. Raises OSError.
    """
    lock = os.path.join(os.path.realpath(control), "lock")  # noqa: PTH118 compared with a string from /proc
    for pid in _find_shim_pids(control.parent):
        for held, leads_to in _list_open_files(pid):
            if leads_to in (lock, f"{lock} (deleted)"):
                if not _is_same_file(control / "lock", held):
                    _recreate_shim_files(control, pid, held)
                return True
    return False


def restore_files_if_moved_shim_alive(layout: Layout, control: Path) -> bool:
    """Return whether the shim (the parent of a driver or executor) for the directory `control` is alive, and restore its files if so.

    Unlike `restore_files_if_shim_alive`, this also finds a shim that was started before the worker's state directory was moved. Raises
    OSError.
    """
    living = _find_live_shims(layout).get(str(control.relative_to(layout.runs_dir)))
    if living is not None and not _is_same_file(control / "lock", living[1]):
        _recreate_shim_files(control, *living)
    return living is not None


def _is_shim_still_starting(control: Path, pid: int) -> bool:
    """Return whether the shim (launcher process) `pid` has yet to execute its driver or executor command.

    Until then, a missing started.json is normal and must not be restored.
    """
    if not (control / "spec.json").exists():
        return False
    try:
        if os.path.realpath(f"/proc/{pid}/fd/1") == os.devnull:  # The shim has reported the start. With the launcher, it has no child.
            return False
        return Path(f"/proc/{_rebuild_started_json(pid)['pid']}/cmdline").read_bytes() in (b"", Path(f"/proc/{pid}/cmdline").read_bytes())
    except OSError:  # The shim has not forked its child yet.
        return True


def _recreate_shim_files(control: Path, pid: int, held: str) -> None:
    """Recreate the directory `control` of the running shim `pid`, with its lock and started.json files.

    `held` is the /proc path of the lock file that the shim still has open.
    """
    lock, started = control / "lock", control / "started.json"
    control.mkdir(mode=0o700, parents=True, exist_ok=True)
    if not _is_same_file(lock, held):
        lock.unlink(missing_ok=True)
        lock.symlink_to(held)
    if not started.exists():
        shim.write_json(str(control), started.name, _rebuild_started_json(pid))
    log.warning("event=run_mended control=%s shim=%d why=the run's files were deleted or moved", control, pid)


def _list_open_files(pid: int) -> Iterator[tuple[str, str]]:
    """Yield (/proc/PID/fd/N, target path) for each open file of a process."""
    for fd in _list_directory(f"/proc/{pid}/fd"):
        held = f"/proc/{pid}/fd/{fd}"
        try:
            yield held, os.readlink(held)  # noqa: PTH115 the target may end in " (deleted)", so it is not a real path
        except OSError:
            continue


def _find_live_shims(layout: Layout) -> dict[str, tuple[int, str]]:
    """Map OWNER/NUMBER/RUN to the pid and open lock file of each live shim that belongs to this work directory."""
    found: dict[str, tuple[int, str]] = {}
    for pid in _find_shim_pids(layout.control.parent):
        for held, leads_to in _list_open_files(pid):
            match = LOCK.fullmatch(leads_to)
            if match and _belongs_to_this_worker(layout, match):
                found.setdefault(match["run"], (pid, held))
    return found


def _belongs_to_this_worker(layout: Layout, lock: re.Match[str]) -> bool:
    """Return whether a shim's lock belongs to this worker, based on the lock's path or on the work directory in spec.json."""
    old = os.path.join(os.path.realpath(layout.root), SUFFIX)  # noqa: PTH118 compared with a string from /proc
    places = (os.path.realpath(layout.control), old)
    if any(lock["control"] == place or lock["control"].startswith(place + ASIDE) for place in places):
        return True
    owner, number, _ = lock["run"].split("/")
    try:
        spec = read_json(Path(lock["control"], "run", lock["run"], "spec.json"))
        return bool(spec["directory"] == str(layout.root / owner / number[1:]))
    except (OSError, ValueError, KeyError, TypeError):
        return False


def _find_shim_pids(near: Path) -> list[int]:
    """Return the pids of all shims (the parent processes of drivers and executors), oldest first.

    Shims in other containers are skipped. They are recognized by the path `near`, which is a different directory in their file system.
    A shim's newly forked child looks like a shim until it calls exec. The order ensures that callers find the real shim first.
    """
    found = []
    for name in _list_directory("/proc"):
        if name.isdigit():
            try:
                called = Path(f"/proc/{name}/cmdline").read_bytes()
                if shim.KNOWN_AS.encode() in called and _is_same_file(near, f"/proc/{name}/root{near}"):
                    found.append((shim.process_start_time(int(name)), int(name)))
            except (OSError, IndexError):
                continue
    return [pid for _, pid in sorted(found)]


def _list_directory(directory: str) -> list[str]:
    try:
        return os.listdir(directory)  # noqa: PTH208 only the names are needed
    except OSError:  # The process has exited or belongs to another user.
        return []


def _is_same_file(path: Path, other: str) -> bool:
    try:
        return os.path.samestat(path.stat(), os.stat(other))  # noqa: PTH116
    except OSError:
        return False


def _rebuild_started_json(keeper_pid: int) -> dict[str, object]:
    """Rebuild the contents of a lost started.json from /proc.

    `keeper_pid` is the shim, which is the parent of a driver or executor. Its oldest child is taken as that driver or executor.
    If the child has just exited, the result has the pid -1.
    """
    children = []
    for name in _list_directory("/proc"):
        if name.isdigit():
            try:
                fields = shim.read_proc_stat_fields(int(name))
            except OSError:
                continue
            if int(fields[1]) == keeper_pid and int(fields[3]) == int(name):  # The command is a child of the shim and a session leader.
                children.append((int(fields[19]), int(name)))
    keeper_start = shim.process_start_time(keeper_pid)
    start, pid = min(children, default=(keeper_start, -1))
    age_s = time.clock_gettime(time.CLOCK_BOOTTIME) - start / os.sysconf("SC_CLK_TCK")
    return {
        "pid": pid,
        "start": start,
        "boot_id": shim.boot_id(),
        "keeper_pid": keeper_pid,
        "keeper_start": keeper_start,
        "started_ms": int((time.time() - age_s) * 1000),
    }
