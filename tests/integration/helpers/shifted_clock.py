"""A wall clock for real daemons that a test can shift, with libfaketime."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.polling import is_running


class ShiftedClock:
    """The clock of each process that has the environment `variables`. Monotonic clocks stay unchanged."""

    def __init__(self, library: Path, file: Path) -> None:
        self._file = file
        self.variables = {
            "LD_PRELOAD": str(library),
            "FAKETIME_TIMESTAMP_FILE": str(file),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
        }
        self.set_offset("+0")

    def set_offset(self, offset: str) -> None:
        """Set the difference from the real time, such as +3d. No process reads a partly written file."""
        staged = self._file.with_suffix(".new")
        staged.write_text(offset)
        staged.replace(self._file)


@contextlib.contextmanager
def shifted_clock(directory: Path) -> Iterator[ShiftedClock]:
    """Yield a clock, or skip the test. Afterwards, remove the shared memory that libfaketime leaves when a process is killed."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    if library is None:
        pytest.skip("no libfaketime (Debian: libfaketime)")
    earlier = set(Path("/dev/shm").glob("*faketime_*"))
    try:
        yield ShiftedClock(library, directory / "clock-offset")
    finally:
        for path in set(Path("/dev/shm").glob("*faketime_*")) - earlier:
            if not is_running(int(path.name.rpartition("_")[2])):  # The names end with the process's PID.
                path.unlink(missing_ok=True)
