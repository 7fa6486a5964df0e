"""Keep one idle shim (the parent process of a driver or executor) ready, so that a launch does not wait 50 ms for Python to start."""

from __future__ import annotations

import os
import select
import subprocess
import sys
import threading
from pathlib import Path

from . import shim

SCRIPT = Path(__file__).with_name("keeper.py")
RESPONSE_TIMEOUT_S = 30.0  # Timeout for a shim's startup response. A shim that is paused or blocked on disk I/O may never respond.


class ShimLauncher:
    """A launcher of shims, which are the parent processes of drivers and executors. Its methods are blocking and thread-safe.

    The launcher keeps one idle shim ready. When the worker exits, the idle shim reads EOF on stdin and also exits.
    """

    def __init__(self) -> None:
        """Create the launcher without an idle shim. `ensure_idle_shim` starts the idle shim."""
        self._lock = threading.Lock()
        self._waiting: subprocess.Popen[bytes] | None = None
        self._closed = False

    def ensure_idle_shim(self) -> None:
        """Start an idle shim if there is none. Errors are ignored here, because `start_shim` tries again and reports them."""
        with self._lock:
            if self._closed or (self._waiting is not None and self._waiting.poll() is None):
                return
            self._stop_idle_shim()
            try:
                self._waiting = _spawn_shim()
            except OSError:
                self._waiting = None

    def start_shim(self, spec: Path) -> str:
        """Pass the path of a spec.json to a shim (launcher process), and return its response: "started" or an error. Raises OSError.

        A shim may daemonize and then fail to respond in time. The result is then also "started", and the caller must check the shim's
        files for the real outcome.
        """
        with self._lock:
            process, self._waiting = self._waiting, None
        if process is not None and process.poll() is not None:
            _close_pipes_and_wait(process)
            process = None
        with process or _spawn_shim() as taken:
            assert taken.stdin is not None and taken.stdout is not None  # noqa: S101 for the type checker
            taken.stdin.write(os.fsencode(spec))
            taken.stdin.close()
            poller = select.poll()  # select() fails for descriptors above 1,023, which a busy worker has.
            poller.register(taken.stdout, select.POLLIN)
            if poller.poll(RESPONSE_TIMEOUT_S * 1000):
                return taken.stdout.read(4096).decode(errors="replace").strip()
            if taken.poll() is not None:
                return "started"
            taken.kill()
            return f"the shim did not start within {RESPONSE_TIMEOUT_S:g} s"

    def close(self) -> None:
        """Stop the idle shim."""
        with self._lock:
            self._closed = True
            self._stop_idle_shim()

    def _stop_idle_shim(self) -> None:
        if self._waiting is not None:
            _close_pipes_and_wait(self._waiting)
            self._waiting = None


def _spawn_shim() -> subprocess.Popen[bytes]:
    return subprocess.Popen(
        [sys.executable, "-I", "-S", SCRIPT, "-", shim.KNOWN_AS],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        bufsize=0,
        cwd="/",
        env={"LC_ALL": "C.UTF-8"},
        start_new_session=True,
    )


def _close_pipes_and_wait(process: subprocess.Popen[bytes]) -> None:
    for pipe in (process.stdin, process.stdout):
        if pipe is not None:
            pipe.close()
    process.wait()
