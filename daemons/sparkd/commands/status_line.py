"""A status line on stderr that coexists with a job's output and with other messages."""

from __future__ import annotations

import contextlib
import os
import stat
import sys
import unicodedata
from collections.abc import Iterator
from typing import Any, TextIO, cast

from .common import replace_control_characters

#: Moves the cursor to the first column, and erases the line.
ERASE = "\r\x1b[K"
#: The assumed width of a terminal that reports no size.
DEFAULT_COLUMNS = 80


def terminal_columns(stream: TextIO) -> int:
    """Return the width of a stream's terminal, or 0 if the stream is not a terminal that can erase a line."""
    if os.environ.get("TERM") == "dumb":
        return 0
    try:
        return os.get_terminal_size(stream.fileno()).columns or DEFAULT_COLUMNS
    except OSError:
        return 0


def _truncate_to_columns(text: str, columns: int) -> str:
    used = 0
    for index, letter in enumerate(text):
        used += 2 if unicodedata.east_asian_width(letter) in ("W", "F") else 1
        if used > columns:
            return text[:index]
    return text


def _is_pipe(stream: TextIO) -> bool:
    try:
        return stat.S_ISFIFO(os.fstat(stream.fileno()).st_mode)
    except OSError:
        return False


def _is_background_job(terminal: TextIO) -> bool:
    try:
        return os.tcgetpgrp(terminal.fileno()) != os.getpgrp()
    except OSError:  # Only the controlling terminal has job control.
        return False


class StatusLine:
    """Draws one line at the end of a terminal's output, and tracks whether the job's output has left a line unfinished."""

    def __init__(self) -> None:
        self._stderr = sys.stderr
        # A reader such as tee or less can write to the same terminal at any time, and an update would erase that output.
        self.on_terminal = terminal_columns(self._stderr) > 0 and not _is_pipe(sys.stdout)
        self.at_line_start = True
        self._drawn = ""
        self._stdout_is_stderr = False
        with contextlib.suppress(OSError):
            self._stdout_is_stderr = os.path.sameopenfile(sys.stdout.fileno(), self._stderr.fileno())

    @contextlib.contextmanager
    def erase_before_messages(self) -> Iterator[None]:
        """Erase the line before each message that a block prints to sys.stderr, and at the end of the block."""
        try:
            with contextlib.redirect_stderr(cast(TextIO, _MessageStream(self._stderr, self))):
                yield
        finally:
            self.erase()

    def erase_before_output(self, stream: str, data: bytes) -> None:
        """Prepare for `data`, which is about to be written to "stdout" or "stderr"."""
        if not data:
            return
        if stream == "stderr" or self._stdout_is_stderr:
            self.erase()
            self.at_line_start = data.endswith(b"\n")

    def draw(self, text: str) -> None:
        """Replace the line, unless that would overwrite the job's output or a shell's prompt."""
        if self.at_line_start:
            encodable = replace_control_characters(text).encode(self._stderr.encoding, "replace").decode(self._stderr.encoding)
            # A wrapped line cannot be erased, and the terminal needs two more columns to echo ^C.
            self._replace_line(_truncate_to_columns(encodable, terminal_columns(self._stderr) - 3))

    def erase(self) -> None:
        """Erase the line if it is visible. This takes no lock, so a signal handler may call it."""
        self._replace_line("")

    def _replace_line(self, text: str) -> None:
        if _is_background_job(self._stderr):
            self._drawn = ""  # The shell's prompt is now below the line.
            return
        if text == self._drawn:
            return
        self._drawn = text
        with contextlib.suppress(OSError):
            os.write(self._stderr.fileno(), f"{ERASE}{text}".encode(self._stderr.encoding))


class _MessageStream:
    """Wraps sys.stderr, because the REST client also prints messages there, for example during a failover."""

    def __init__(self, stream: TextIO, line: StatusLine) -> None:
        self._stream = stream
        self._line = line

    def write(self, text: str) -> int:
        self._line.erase_before_output("stderr", text.encode(errors="replace"))
        return self._stream.write(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)
