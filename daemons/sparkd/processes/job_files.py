"""Reads the files in a driver's working directory for `sparkd fetch`.

The worker runs this file as a script under the job's account, so it imports only the standard library:

  job_files.py DIRECTORY              lists the paths that the driver has created or changed
  job_files.py DIRECTORY PATH OFFSET  writes a tar archive of PATH, without its first OFFSET bytes

The output starts with a line of JSON: {status, error}, {new, changed, more}, or the archive's {size, version}. The same version always
gives the same bytes, so a client can resume a transfer.
"""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import itertools
import json
import os
import re
import stat
import sys
import tarfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import IO, Any

#: The working directory of a driver with uploads, and the record of the files with which a driver started.
JOB, STAGED = "job", ".staged.json"
#: An absolute link with this name marks a directory that has lost files. Clients of all releases skip such a link with a warning, and
#: do not replace local files with the incomplete directory.
INCOMPLETE = ".unchanged-uploads-were-deleted"
CHUNK = 256 * 1024
#: Maximum number of new paths, and of changed paths, in a listing.
LISTED = 20
#: Seconds that a request waits for the cleanup of a directory. This is less than the client's RELAY_TIMEOUT_S.
CLEANUP_WAIT_S = 10.0
#: Matches the worker's own names in the directory of a driver without uploads.
_WORKERS = re.compile(r"std(out|err)(\..*)?|local|\..*")
_PART = re.compile(r"(.+?)(/[^/=]+=[^/]*)*/(part-[^/]*|_SUCCESS)")
_END = bytes(2 * tarfile.BLOCKSIZE)


def _walk_tree(path: Path, skip: Callable[[Path], object] = lambda _: False) -> Iterator[tuple[Path, os.stat_result]]:
    """Yield a path and everything below it in a fixed order, without following links."""
    pending = [path]
    while pending:
        path = pending.pop()
        yield path, (found := path.lstat())
        if stat.S_ISDIR(found.st_mode):
            pending += sorted((each for each in path.iterdir() if not skip(each)), reverse=True)


def size_and_mtime(found: os.stat_result) -> list[int]:
    """Return a file's size and modification time, or [] for a directory."""
    return [] if stat.S_ISDIR(found.st_mode) else [found.st_size, found.st_mtime_ns]


def has_changed_since(found: os.stat_result, recorded_ns: int) -> bool:
    """Return whether a file has changed after a time.

    `mv` and `cp -p` can replace a file without changing its size and modification time, but no program can restore the change time.
    """
    return found.st_ctime_ns > recorded_ns


def _stat_job_files(directory: Path, root: Path) -> Iterator[tuple[str, os.stat_result]]:
    for path, found in _walk_tree(
        root, lambda each: each.name == "__pycache__" or (each.parent == directory and _WORKERS.fullmatch(each.name))
    ):
        yield str(path.relative_to(root)), found


def list_sizes_and_mtimes(directory: Path, root: Path) -> Iterator[tuple[str, list[int]]]:
    """Yield each name below `root` with its state."""
    for name, found in _stat_job_files(directory, root):
        yield name, size_and_mtime(found)


def unchanged_files(directory: Path) -> set[str]:
    """Return the names of the staged files that the driver has not changed. Raises OSError."""
    root, staged = read_staged_file_manifest(directory)
    if not any(staged.values()):
        return set()
    staged_ns = (directory / STAGED).stat().st_mtime_ns
    unchanged = set()
    for name, found in _stat_job_files(directory, root):
        if staged.get(name) and size_and_mtime(found) == staged[name] and not has_changed_since(found, staged_ns):
            unchanged.add(name)
    return unchanged


def record_staged_files(directory: Path, root: Path) -> None:
    """Record the files in the working directory `root`, unless an earlier run of the driver has a record. Raises OSError."""
    if not (directory / STAGED).exists():
        (directory / STAGED).write_text(json.dumps([str(root.relative_to(directory)), dict(list_sizes_and_mtimes(directory, root))]))


def read_staged_file_manifest(directory: Path, name: str = "") -> tuple[Path, dict[str, list[int]]]:
    """Return the working directory and its recorded files. Plain commands have no record.

    Stored by 0.3.0 or earlier: the directories of all drivers, without a record.
    """
    try:
        root, files = json.loads((directory / STAGED).read_bytes())
    except (FileNotFoundError, ValueError):
        root, files = "" if (directory / name).exists() else JOB, {".": []}
    return directory / JOB if root == JOB else directory, files


def _collapse_paths_to_parents(paths: set[Path]) -> Iterator[str]:
    """Yield a few paths for each top-level name. They are as deep as possible, because fetching a path replaces all its local files."""
    outermost = sorted(path.parts for path in paths if paths.isdisjoint(path.parents))
    for _, group in itertools.groupby(outermost, lambda parts: parts[0]):
        found = set(group)
        while len(found) > LISTED // 4:
            depth = max(map(len, found)) - 1
            found = {parts[:depth] for parts in found}
        yield from sorted(map("/".join, found))


def list_all_changes(directory: Path) -> tuple[list[str], list[str]]:
    """Return the new paths, and the changed or deleted files. Spark's part files count as their whole data set. Raises OSError."""
    root, before = read_staged_file_manifest(directory)
    unchanged = unchanged_files(directory)
    new = set()
    changed = {name for name, state in before.items() if state and name not in unchanged and not name.endswith(INCOMPLETE)}
    for name, state in list_sizes_and_mtimes(directory, root):
        if state and name not in unchanged and not name.endswith(INCOMPLETE) and ((part := _PART.fullmatch(name)) or name not in before):
            new.add(Path(part[1] if part else name))
    return list(_collapse_paths_to_parents(new)), sorted(name for name in changed if new.isdisjoint(Path(name).parents))


def summarize_changes(directory: Path) -> dict[str, Any]:
    """Return the start of both lists of `list_all_changes`. Raises OSError."""
    listed = list_all_changes(directory)
    return {"new": listed[0][:LISTED], "changed": listed[1][:LISTED], "more": max(map(len, listed)) > LISTED}


def _archive_members(root: Path, top: Path, digest: hashlib._Hash) -> Iterator[tuple[bytes, Path, int]]:
    """Yield the header, source and size of each archive member, and add its state to `digest`. `top` itself is named "."."""
    for path, found in _walk_tree(top):
        member = tarfile.TarInfo(str(path.relative_to(top)))
        if stat.S_ISLNK(found.st_mode) and (real := Path(os.path.realpath(path))).is_relative_to(root) and real.is_file():
            path, found = real, real.lstat()
        member.mode, member.mtime = found.st_mode & 0o777, int(found.st_mtime)
        if stat.S_ISREG(found.st_mode):
            member.size = found.st_size
        elif stat.S_ISLNK(found.st_mode):
            member.type, member.linkname = tarfile.SYMTYPE, str(path.readlink())
        else:
            member.type = tarfile.DIRTYPE if stat.S_ISDIR(found.st_mode) else tarfile.FIFOTYPE
        digest.update((header := member.tobuf()) + b"%d %d" % (found.st_ino, found.st_mtime_ns))
        yield header, path, member.size


def _archive_size_and_version(root: Path, top: Path) -> dict[str, Any]:
    """Return the size and the version of an archive. Raises OSError."""
    digest, total = hashlib.sha256(), len(_END)
    for header, path, size in _archive_members(root, top, digest):
        if size and not os.access(path, os.R_OK):
            raise PermissionError(0, "Permission denied", str(path))
        total += len(header) + size + -size % tarfile.BLOCKSIZE
    return {"size": total, "version": digest.hexdigest()}


def _copy_file_range(root: Path, path: Path, begin: int, end: int, out: IO[bytes]) -> None:
    # A running job can replace the file or a parent with a link or a FIFO.
    with os.fdopen(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb") as file:
        if not Path(f"/proc/self/fd/{file.fileno()}").readlink().is_relative_to(root):
            raise PermissionError(path)
        file.seek(begin)
        for at in range(begin, end, CHUNK):
            if out.write(file.read(wanted := min(CHUNK, end - at))) != wanted:
                raise EOFError(path)


def _write_archive(root: Path, top: Path, skip: int, summary: dict[str, Any], out: IO[bytes]) -> None:
    """Write an archive. Its end is withheld if a file has changed, so that the client cannot mistake it for complete."""
    left = summary["size"] - len(_END)
    for header, path, size in _archive_members(root, top, hashlib.sha256()):
        padding = bytes(-size % tarfile.BLOCKSIZE)
        if (left := left - len(header) - size - len(padding)) < 0:
            return
        out.write(header[skip:])
        if (skip := max(0, skip - len(header))) < size:
            _copy_file_range(root, path, skip, size, out)
        out.write(padding[max(0, skip - size) :])
        skip = max(0, skip - size - len(padding))
    if _archive_size_and_version(root, top) == summary:
        out.write(_END[skip:])


class _CleanupRunning(Exception):
    """The cleanup of a directory did not end within CLEANUP_WAIT_S."""


def _acquire_shared_lock(record: IO[bytes]) -> None:
    """Take a shared lock on STAGED. Raises _CleanupRunning, OSError."""
    deadline_s = time.monotonic() + CLEANUP_WAIT_S
    while time.monotonic() < deadline_s:
        with contextlib.suppress(BlockingIOError):
            fcntl.flock(record, fcntl.LOCK_SH | fcntl.LOCK_NB)
            return
        time.sleep(0.05)
    raise _CleanupRunning


@contextlib.contextmanager
def _hold_lock_against_cleanup(directory: Path) -> Iterator[None]:
    """Wait until staged_files.py is not deleting files, and delay its start until the end of the block. Raises _CleanupRunning."""
    with contextlib.ExitStack() as stack:
        with contextlib.suppress(OSError):
            _acquire_shared_lock(stack.enter_context((directory / STAGED).open("rb")))
        yield


def write_listing_or_archive(out: IO[bytes], given: str, name: str = "", offset: str = "0") -> None:
    """Write the script's output."""
    root = directory = Path(os.path.realpath(given))
    try:
        root = read_staged_file_manifest(directory, name)[0]
        top = Path(os.path.realpath(root / name))
        if top.is_relative_to(root):
            with _hold_lock_against_cleanup(directory):
                head = _archive_size_and_version(root, top) if name else summarize_changes(directory)
        else:
            head = {"status": 422, "error": f"{name} leads out of the job's directory."}
    except _CleanupRunning:
        # After this status, a client repeats its request for as long as the cleanup takes.
        head = {"status": 429, "error": "The worker is still deleting the job's unchanged uploads."}
    except OSError as error:
        status = 404 if isinstance(error, FileNotFoundError) else 422
        head = {"status": status, "error": f"{os.path.relpath(error.filename or root, root)} in the job's directory: {error.strerror}."}
    out.write(json.dumps(head).encode() + b"\n")
    if "size" in head:
        _write_archive(root, top, int(offset), head, out)


if __name__ == "__main__":
    write_listing_or_archive(sys.stdout.buffer, *sys.argv[1:])
