"""Run commands on a host with a timeout and an output limit."""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
import tempfile
from collections.abc import Callable
from typing import IO, Any

from .rollback import FaultError

#: The default timeout of a command, in seconds.
COMMAND_S = 60
#: The maximum number of bytes kept from the end of a command's output.
OUTPUT_BYTES = 64 * 1024


def run(*command: str, timeout_s: float = COMMAND_S) -> str:
    """Run a command and return the end of its standard output. Raise FaultError if it fails.

    The function does not wait for background processes that the command starts. It buffers the output in memory instead of a file on
    disk, because a drill may have filled the disk.
    """
    with _open_memory_file("out") as out, _open_memory_file("err") as err:
        try:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=err, start_new_session=True, cwd="/")
        except OSError as error:
            raise FaultError(f"{shlex.join(command)}: {error.strerror or error}") from None
        try:
            code = process.wait(timeout_s)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            raise FaultError(f"{shlex.join(command)} timed out after {timeout_s:g} s") from None
        texts = [read_last_bytes(file, OUTPUT_BYTES).decode("utf-8", "replace") for file in (out, err)]
    if code:
        lines = [text for text in (texts[1] or texts[0]).splitlines() if text.strip()]
        raise FaultError(f"{shlex.join(command)} exited with {code}: {' / '.join(lines[-3:])[:500] or 'no message'}")
    return texts[0]


def _open_memory_file(name: str) -> IO[bytes]:
    """Open an anonymous file that needs no disk space, if the host supports that."""
    try:
        return os.fdopen(os.memfd_create(name), "w+b")
    except (AttributeError, OSError):  # Some Python builds, such as conda-forge's, have no memfd_create.
        shared_memory = "/dev/shm"  # noqa: S108 - TemporaryFile creates a private file.
        return tempfile.TemporaryFile(dir=shared_memory if os.access(shared_memory, os.W_OK) else None)


def read_last_bytes(file: Any, limit: int) -> bytes:
    """Return the end of a file."""
    size = file.seek(0, os.SEEK_END)
    file.seek(max(0, size - limit))
    return bytes(file.read(limit))


def call_ignoring_errors(action: Callable[[], object]) -> None:
    """Call `action` and ignore FaultError and OSError.

    Use this only if the caller verifies the result afterwards, or is already reporting another error.
    """
    try:
        action()
    except (FaultError, OSError):
        return
