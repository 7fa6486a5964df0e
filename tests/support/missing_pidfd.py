"""Simulates the environments in which process file descriptors (pidfds) are unavailable."""

from __future__ import annotations

import errno
import os
import signal

import pytest

#: Each case lists the unavailable functions and their errno. None means that Python was built without the functions.
CASES: dict[str, tuple[tuple[str, ...], int | None]] = {
    "python-without-pidfd": (("pidfd_open", "pidfd_send_signal"), None),
    "python-without-send-signal": (("pidfd_send_signal",), None),
    "old-kernel": (("pidfd_open", "pidfd_send_signal"), errno.ENOSYS),
    "seccomp-denies-send-signal": (("pidfd_send_signal",), errno.EPERM),
}


def disable(monkeypatch: pytest.MonkeyPatch, case: str) -> None:
    """Remove the pidfd functions of a case, or make them fail."""
    names, number = CASES[case]

    def fail(*_: object) -> None:
        raise OSError(number, os.strerror(number or 0))

    for name in names:
        module = os if name == "pidfd_open" else signal
        if number is None:
            monkeypatch.delattr(module, name, raising=False)
        else:
            monkeypatch.setattr(module, name, fail, raising=False)
