"""Delete the files that sparkd and Spark put into a terminated process's directory, and keep the files that its program wrote or changed.

This code runs under the job's account, because the job controls these records:
  job_files.STAGED  The files with which a driver started.
  FETCHED           "SIZE MTIME_MS CTIME_MS PATH" for each downloaded file. FetchedFiles.java writes an executor's record.
                    Stored by 0.6.0 or earlier: entries without CTIME_MS.
  FETCHING          The paths that a starting executor downloads. The executor deletes this record before its first task.
  SCRATCH           The scratch directories that only one executor uses.
Each entry of FETCHED, FETCHING and SCRATCH ends with a zero byte. An interrupted deletion can be repeated.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import re
import stat
from collections.abc import Collection, Iterable
from pathlib import Path

from .. import job_files, result_sync
from ..job_files import INCOMPLETE
from . import trees, working_files

FETCHED = ".sparkd-fetched"
FETCHING = ".sparkd-fetching"
SCRATCH = ".sparkd-scratch"
#: This file exists in a driver's directory if unchanged files were deleted.
STRIPPED = ".sparkd-stripped"
#: A top-level directory with results keeps its unchanged files, such as .gitkeep or a README, if they use at most this many bytes.
SMALL_BYTES = 256 << 10
#: The directories into which Spark unpacks the project and its packages on an executor.
PROJECT = "__project__"
PACKAGES = "__packages__"
_UUID = r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_SPARK_SCRATCH = re.compile(rf"(spark|blockmgr)-{_UUID}")


def record_fetched_files(directory: Path, paths: Iterable[Path]) -> None:
    """Record files that were downloaded into a driver's directory. Raises OSError."""
    for path in paths:
        with (directory / FETCHED).open("ab") as record:
            entry, _ = _format_fetched_entries(directory, path, path.lstat())
            record.write(os.fsencode(entry) + b"\0")


def remove(kind: str, directory: str, *paths: str) -> None:
    """Delete a process's leftovers. Raises OSError, RecursionError, ValueError.

    `kind` is "driver", "executor" or "unstarted". `paths` are a driver's outputs, or the scratch directories of an executor's application.
    """
    real = Path(os.path.realpath(directory))
    trees.require_no_mount_points(real)
    if kind == "driver":
        _remove_driver_leftovers(real, paths)
    elif kind == "executor":
        for working in filter(trees.is_directory, (real, real / job_files.JOB)):
            _remove_executor_scratch(working, paths)
            _remove_executor_leftovers(working)
    else:
        for path in real.iterdir():
            trees.remove_tree(path)


def _remove_driver_leftovers(directory: Path, outputs: Collection[str]) -> None:
    # Stored by 0.5.0 or earlier: scratch files in this directory, which was the driver's SPARK_LOCAL_DIRS.
    for path in _subdirectories(directory / "local"):
        if _SPARK_SCRATCH.fullmatch(path.name):
            trees.remove_tree(path)
    record = directory / job_files.STAGED
    if record.is_file() and not record.is_symlink():
        with record.open("r+b") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # A concurrent listing would report the deleted files as changes.
            _remove_unchanged_staged_files(directory, outputs)


def _remove_unchanged_staged_files(directory: Path, outputs: Collection[str]) -> None:
    """Delete a driver's unchanged files, and remove them from its record."""
    root, staged = job_files.read_staged_file_manifest(directory)
    if not trees.is_directory(root):
        return
    staged_ns = (directory / job_files.STAGED).stat().st_mtime_ns
    unchanged = _unchanged_fetched_files(directory) | {root / name for name in job_files.unchanged_files(directory)}
    new, changed = job_files.list_all_changes(directory)
    # A restart downloads the program again, which is not a change by the program.
    changed = [name for name in changed if root / name not in unchanged]
    results = {root / name for name in (*new, *changed, *outputs)}
    unneeded = _exclude_result_files(unchanged, results | _result_dirs_to_keep_intact(root, (*new, *changed), unchanged))
    if not unneeded:
        return
    with contextlib.suppress(OSError):  # A full disk must not prevent the deletion.
        (directory / STRIPPED).touch(exist_ok=False)
    kept = {name: state for name, state in staged.items() if state and root / name not in unneeded}
    for link in _delete_and_mark_dirs_incomplete(unneeded, directory, root):
        kept[str(link.relative_to(root))] = job_files.size_and_mtime(link.lstat())
    replacement = directory / f"{job_files.STAGED}.tmp"
    replacement.unlink(missing_ok=True)
    replacement.write_text(json.dumps([str(root.relative_to(directory)), kept]))
    os.utime(replacement, ns=(staged_ns, staged_ns))
    # After a power cut, an empty record would hide the results, and the old record would list the deleted files as changes.
    result_sync.sync_path(str(replacement))
    replacement.replace(directory / job_files.STAGED)
    result_sync.sync_path(str(directory))


def _result_dirs_to_keep_intact(root: Path, results: Collection[str], unchanged: Collection[Path]) -> set[Path]:
    """Return the top-level directories that contain results, and whose unchanged files use at most SMALL_BYTES."""
    small = set()
    for top in {root / name.partition("/")[0] for name in results}:
        if sum(found.st_size for path, found in trees.walk_tree(top) if path in unchanged) <= SMALL_BYTES:
            small.add(top)
    return small


def _delete_and_mark_dirs_incomplete(files: Collection[Path], directory: Path, root: Path) -> list[Path]:
    """Delete a driver's files, and return the INCOMPLETE links of the directories that remain.

    The links are created first. Otherwise, after an interruption, a fetch could replace the user's files with an incomplete directory.
    """
    links = [parent / INCOMPLETE for parent in _make_parents_writable(files, {directory, root}) if parent.is_relative_to(root)]
    for link in links:
        with contextlib.suppress(FileExistsError):
            link.symlink_to(os.devnull)
    _delete_files(files, roots={directory, root})
    for link in links:
        if list(link.parent.iterdir()) == [link]:
            link.unlink()
            link.parent.rmdir()
    return list(filter(Path.is_symlink, links))


def _exclude_result_files(files: set[Path], results: set[Path]) -> set[Path]:
    """Return the files that a client does not need to fetch `results` completely. A link in a result arrives as a copy of its target."""
    targets = {Path(os.path.realpath(result)) for result in results} - results
    for result in results:
        targets.update(Path(os.path.realpath(path)) for path, found in trees.walk_tree(result) if stat.S_ISLNK(found.st_mode))
    if targets:  # The path to a target can contain further links.
        files = {path for path in files if not path.is_symlink()}
    needed = results | targets
    return {path for path in files if path.name != INCOMPLETE and needed.isdisjoint((path, *path.parents))}


def _remove_executor_leftovers(working: Path) -> None:
    fetching = {working / name for name in _read_record_entries(working / FETCHING)}
    for path in fetching.intersection(working.iterdir()):
        if not working_files.is_kept_after_cleanup(path):
            trees.remove_tree(path)
    # Spark unpacks the archives again for each isolated session.
    sessions = [path for path in _subdirectories(working) if re.fullmatch(_UUID, path.name)]
    for parent in (working, *sessions):
        trees.remove_tree(parent / PACKAGES)
    links = [path for path in working.iterdir() if path.is_symlink() and path.readlink() == Path(PROJECT, path.name)]
    has_record = bool(_read_record_entries(working / FETCHED))
    _delete_files(_unchanged_fetched_files(working) if has_record else _unchanged_project_files(working, links), roots={working})
    if has_record or links:
        # The record can be large. It keeps one empty entry, so that a repetition does not treat the executor as having no record.
        (working / FETCHED).unlink(missing_ok=True)
        (working / FETCHED).write_bytes(b"\0")
    for link in links:
        if not link.exists():
            link.unlink()


def _unchanged_project_files(working: Path, links: Collection[Path]) -> set[Path]:
    """Return the project's unchanged files for an executor without the record FETCHED.

    Stored by 0.5.0 or earlier: executor directories without that record.
    ProjectFiles.java creates `links` after Spark has unpacked the project, and before any task starts.
    """
    linked_ns = min((link.lstat().st_mtime_ns for link in links), default=0)
    entries = trees.walk_tree(working / PROJECT)
    return {path for path, found in entries if stat.S_ISREG(found.st_mode) and not job_files.has_changed_since(found, linked_ns)}


def _remove_executor_scratch(working: Path, application_scratch: Collection[str]) -> None:
    parents = {Path(os.path.realpath(path)) for path in application_scratch}
    for path in map(Path, _read_record_entries(working / SCRATCH)):
        if path.parent in parents and _SPARK_SCRATCH.fullmatch(path.name):
            with contextlib.suppress(FileNotFoundError):  # The worker may be removing the scratch of the whole application.
                trees.remove_tree(path)


def _unchanged_fetched_files(directory: Path) -> set[Path]:
    """Return the files that match their entry in FETCHED. No path of the record is opened, because it could lead through a link."""
    recorded = set(_read_record_entries(directory / FETCHED))
    if not recorded:
        return set()
    recorded_ns = (directory / FETCHED).lstat().st_mtime_ns
    unchanged = set()
    for path, found in trees.walk_tree(directory):
        if stat.S_ISDIR(found.st_mode) or job_files.has_changed_since(found, recorded_ns):
            continue
        # The record's time advances with each download, so only an entry's own change time reveals a change between two downloads.
        if not recorded.isdisjoint(_format_fetched_entries(directory, path, found)):
            unchanged.add(path)
    return unchanged


def _format_fetched_entries(directory: Path, path: Path, found: os.stat_result) -> tuple[str, str]:
    """Return a file's entry in FETCHED with and without CTIME_MS. Stored by 0.6.0 or earlier: the second form."""
    state = f"{found.st_size} {found.st_mtime_ns // 1_000_000}"
    name = f"./{path.relative_to(directory)}"
    return f"{state} {found.st_ctime_ns // 1_000_000} {name}", f"{state} {name}"


def _read_record_entries(path: Path) -> list[str]:
    """Return a record's complete entries."""
    if path.is_symlink() or not path.is_file():
        return []
    return os.fsdecode(path.read_bytes()).split("\0")[:-1]


def _subdirectories(directory: Path) -> list[Path]:
    return list(filter(trees.is_directory, directory.iterdir())) if trees.is_directory(directory) else []


def _make_parents_writable(files: Collection[Path], roots: Collection[Path]) -> list[Path]:
    """Make the files' parent directories below `roots` writable, and return them. A directory precedes its own parent."""
    parents: set[Path] = set()
    for path in files:
        for parent in path.parents:
            if parent in roots or parent in parents:
                break
            parents.add(parent)
    for parent in parents:
        if not os.access(parent, os.W_OK):  # An archive can contain read-only directories.
            parent.chmod(parent.stat().st_mode | stat.S_IWUSR)
    return sorted(parents, reverse=True)


def _delete_files(files: Collection[Path], roots: Collection[Path]) -> None:
    """Delete files, their bytecode, and the directories below `roots` that become empty."""
    parents = _make_parents_writable(files, roots)
    for path in files:
        path.unlink(missing_ok=True)
    for parent in (*parents, *roots):
        _delete_bytecode(parent, files)
    for parent in parents:
        with contextlib.suppress(OSError):
            parent.rmdir()


def _delete_bytecode(directory: Path, sources: Collection[Path]) -> None:
    cache = directory / "__pycache__"
    if not trees.is_directory(cache):
        return
    with contextlib.suppress(OSError):
        for path in cache.glob("*.pyc"):
            if directory / f"{path.name.partition('.')[0]}.py" in sources:
                path.unlink()
        cache.rmdir()
