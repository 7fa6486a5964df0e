"""A pseudo-terminal whose screen a test can read."""

from __future__ import annotations

import contextlib
import os
import termios
from collections.abc import Iterator


class Terminal:
    """A program writes to the descriptor `device`."""

    def __init__(self, controller: int, device: int) -> None:
        self.device = device
        self._controller = controller
        self._output = b""

    def resize(self, columns: int) -> None:
        termios.tcsetwinsize(self.device, (24, columns))

    def screen(self) -> list[str]:
        """Return the visible lines. The last one has the cursor."""
        os.set_blocking(self._controller, False)
        with contextlib.suppress(BlockingIOError):
            while True:  # Linux delivers all pending output before a read fails.
                self._output += os.read(self._controller, 65536)
        return [line.rpartition("\r\x1b[K")[2] for line in self._output.decode(errors="replace").split("\r\n")]


@contextlib.contextmanager
def open_terminal(columns: int = 120) -> Iterator[Terminal]:
    controller, device = os.openpty()
    try:
        terminal = Terminal(controller, device)
        terminal.resize(columns)
        yield terminal
    finally:
        os.close(device)
        os.close(controller)
