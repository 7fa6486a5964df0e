"""The layout of a worker's files, and functions to write them durably.

WORK_DIR/OWNER/NUMBER/                 A process's working directory, as in Spark: stdout, stderr, rotated logs and fetched files.
CONTROL/lock                           Locked by the worker that uses the directory.
CONTROL/state.json                     The worker id, cluster id, highest accepted epoch, port and origin.
CONTROL/journal                        Starts, exits and kill requests (journal.py).
CONTROL/usage.json                     The measured usage of the running processes (sampling.py).
CONTROL/run/OWNER/NUMBER/launch.json   The submitted command, including secrets. It has mode 0600 and is removed at termination.
CONTROL/run/OWNER/NUMBER/RUN/          The control directory of one shim (shim.py). Only the last two runs are kept.

CONTROL has mode 0700. It is outside WORK_DIR, because users and cron jobs clean up WORK_DIR. See control_dir.py for its location.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import urllib.parse
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from ..core import codec
from ..core.values import Epoch, Json, ProcessRef
from .shim import RESERVED, write_json

JSON_LIMIT = 8 * 1024 * 1024  # bytes
NEXT_STATE = "state.json.tmp"


class WorkDirError(Exception):
    """The work directory cannot be used. The message explains how to fix the problem."""


def encode_directory_name(owner: str) -> str:
    """Encode an arbitrary id as a single path component that does not start with a dot."""
    name = urllib.parse.quote(owner, safe=" +=,@")
    return "%2E" + name[1:] if name.startswith(".") else name or "%"


def decode_directory_name(name: str) -> str:
    """Decode a name that `encode_directory_name` returned."""
    return "" if name == "%" else urllib.parse.unquote(name)


def is_open_file_at_path(fd: int, path: Path) -> bool:
    """Return whether the open file `fd` is the file that is currently at `path`."""
    try:
        return os.path.samestat(os.fstat(fd), path.stat())
    except OSError:
        return False


@dataclass(frozen=True, slots=True)
class Layout:
    """The paths of one worker. `root` is the work directory and `control` is the control directory (see control_dir.py)."""

    root: Path
    control: Path

    @property
    def runs_dir(self) -> Path:
        """The parent of all per-process control directories."""
        return self.control / "run"

    @property
    def journal_file(self) -> Path:
        """The journal file."""
        return self.control / "journal"

    @property
    def state_file(self) -> Path:
        """The file that stores the worker's State."""
        return self.control / "state.json"

    def process_work_dir(self, owner: str, number: int) -> Path:
        """Return the directory that a process runs in."""
        return self.root / encode_directory_name(owner) / str(number)

    def attempt_control_dir(self, ref: ProcessRef) -> Path:
        """Return the directory in which the worker keeps the launch.json and other state files of the process `ref`."""
        return self.runs_dir / encode_directory_name(ref.owner) / f"{ref.kind[0]}{ref.number}"

    def create_directories(self) -> None:
        """Create the work directory and the control directory. Raises OSError."""
        self.root.mkdir(mode=0o755, parents=True, exist_ok=True)
        for path in (self.control, self.runs_dir):
            path.mkdir(mode=0o700, exist_ok=True)

    def process_ref_from_dir(self, attempt: Path) -> ProcessRef:
        """Return the process that an attempt's control directory belongs to. Raises ValueError."""
        kind: Literal["driver", "executor"] = "driver" if attempt.name.startswith("d") else "executor"
        return ProcessRef(kind, decode_directory_name(attempt.parent.name), int(attempt.name[1:]))


class Lock:
    """An exclusive lock on a work directory. The kernel releases the lock when the worker dies."""

    def __init__(self, layout: Layout) -> None:
        """Take the lock. Raises WorkDirError."""
        self._layout = layout
        path = layout.control / "lock"
        try:
            self._fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        except OSError as error:
            raise WorkDirError(format_write_error(error, path)) from error
        try:
            fcntl.flock(self._fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            holder = os.pread(self._fd, 20, 0).decode(errors="replace").strip()
            os.close(self._fd)
            raise WorkDirError(
                f"another worker (pid {holder or 'unknown'}) uses the work directory {layout.root}; choose another one with --work-dir"
            ) from error
        try:
            os.ftruncate(self._fd, 0)
            os.pwrite(self._fd, f"{os.getpid()}\n".encode(), 0)
        except OSError:
            pass  # The pid is only informational, so a full disk must not prevent locking.

    def holds_lock_on_path(self, path: Path) -> bool:
        """Return whether `path` is the locked file, which may have been moved since it was locked."""
        return is_open_file_at_path(self._fd, path)

    def exists_on_disk(self) -> bool:
        """Return whether the lock file still exists."""
        return self.holds_lock_on_path(self._layout.control / "lock")

    def relock_if_deleted(self) -> None:
        """Recreate and lock the lock file if it was deleted. Raises WorkDirError if another worker locked it first."""
        if not self.exists_on_disk():
            fresh = Lock(self._layout)
            os.close(self._fd)
            self._fd = fresh._fd

    def release_lock(self) -> None:
        """Release the lock."""
        os.close(self._fd)


@dataclass(frozen=True, slots=True)
class Origin:
    """Where a worker last started. identity.py compares origins to detect a copied control directory."""

    host: str  # The name or address that the worker advertises.
    addresses: tuple[str, ...]  # The IP addresses of `host`.
    hostname: str  # The operating system's host name.
    boot_id: str
    inode: str  # The lock file's device and inode, which identify the directory until the next boot.
    inventory_name: str = ""


@dataclass(frozen=True, slots=True)
class State:
    """A worker's stored identity, and the highest epoch (leader election number) that the worker has accepted."""

    worker_id: str
    epoch: Epoch | None = None
    port: int = 0  # The port that the worker last listened on. It is reused if no port is configured.
    origin: Origin | None = None
    requires_login: bool = False  # The leader of `epoch` has logins, so the web UI also requires credentials while there is no leader.


def load_state(layout: Layout) -> State | None:
    """Return the stored state, or None for a new directory.

    Raises WorkDirError if the file is unreadable. The file holds the epoch (election number) of the newest known leader. Without that
    number, the worker could accept commands from a former leader.
    """
    try:
        return codec.decode(State, read_json(layout.state_file))
    except FileNotFoundError:
        return None
    except OSError as error:
        raise WorkDirError(f"{layout.state_file} cannot be read: {error.strerror}; check its owner, its mode and its disk") from error
    except ValueError as error:
        raise WorkDirError(
            f"{layout.state_file} is damaged ({error}); to discard the worker's cluster membership and process records, run: "
            f"sparkd reset-worker --work-dir {layout.root}"
        ) from error


def save_state(layout: Layout, state: State) -> None:
    """Store the state, atomically and durably. Raises OSError."""
    write_json(str(layout.control), layout.state_file.name, codec.encode(state), NEXT_STATE)
    reserve_state_file_space(layout)


def reserve_state_file_space(layout: Layout) -> None:
    """Reserve the disk space of the next `save_state`, because a worker with a full disk must still store a new leader's epoch."""
    with contextlib.suppress(OSError), (layout.control / NEXT_STATE).open("ab") as file:
        os.posix_fallocate(file.fileno(), 0, RESERVED)


def format_write_error(error: OSError, place: Path) -> str:
    """Format a write error. `place` is the path to report if the error has no file name."""
    return f"cannot write {error.filename or place}: {error.strerror}"


def read_json(path: Path) -> Json:
    """Return the contents of a JSON file. Raises OSError, ValueError."""
    with path.open("rb") as file:
        raw = file.read(JSON_LIMIT + 1)
    if len(raw) > JSON_LIMIT:
        raise ValueError(f"{path} is larger than {JSON_LIMIT} bytes")
    try:
        return json.loads(raw)
    except RecursionError as error:
        raise ValueError(f"{path} is nested too deeply") from error


def write_private_json(path: Path, value: Json) -> None:
    """Write a file that only this user can read (its directory is 0700), atomically and durably. Raises OSError."""
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    temporary = path.parent / (path.name + ".tmp")
    os.close(os.open(temporary, os.O_WRONLY | os.O_CREAT, 0o600))
    write_json(str(path.parent), path.name, value)
