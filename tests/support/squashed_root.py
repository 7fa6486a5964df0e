"""Give root as little access to other users' files as it has on NFS with root_squash."""

from __future__ import annotations

import ctypes
import os
from collections.abc import Iterator
from contextlib import contextmanager
from unittest import mock

#: CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_DAC_READ_SEARCH, CAP_FOWNER and CAP_FSETID (linux/capability.h).
FILE_CAPABILITIES = 0b11111
CAPABILITY_VERSION = 0x20080522


def _enable_file_capabilities(enabled: bool) -> None:
    libc = ctypes.CDLL(None)
    header = (ctypes.c_uint32 * 2)(CAPABILITY_VERSION, 0)
    sets = (ctypes.c_uint32 * 6)()  # The first two words are the effective and the permitted set.
    assert libc.capget(header, sets) == 0
    sets[0] = sets[1] if enabled else sets[0] & ~FILE_CAPABILITIES
    assert libc.capset(header, sets) == 0


@contextmanager
def squash_root() -> Iterator[None]:
    """Disable this thread's capabilities for files. A child process of root has them again."""
    seteuid = os.seteuid

    def switch_user(uid: int) -> None:
        seteuid(uid)
        _enable_file_capabilities(False)  # The kernel enables all capabilities when the effective uid returns to 0.

    _enable_file_capabilities(False)
    try:
        with mock.patch.object(os, "seteuid", switch_user):
            yield
    finally:
        _enable_file_capabilities(True)
