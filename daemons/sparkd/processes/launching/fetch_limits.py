"""The limits and the exception type shared by all fetch methods."""

from __future__ import annotations

import threading
import time


class FetchError(Exception):
    """A resource could not be fetched. The message gives the resource and the reason, and never includes a URL's password."""


class TransientFetchError(FetchError):
    """A download failed for a reason that may pass, such as an unavailable server."""


class FetchLimits:
    """The size limit (bytes), timeouts (seconds) and cancellation flag of one fetch."""

    def __init__(self, size: int, total_s: float, silence_s: float, stop: threading.Event) -> None:
        """Start the overall timeout."""
        self.size, self.left = size, size
        self.until, self.silence_s = time.monotonic() + total_s, silence_s
        self.stop = stop

    def count_bytes_and_check_limits(self, count: int) -> None:
        """Count received bytes. Raises FetchError (without the resource name) if a limit is exceeded or the fetch is cancelled."""
        self.left -= count
        if self.left < 0:
            raise FetchError(f"the file is larger than {self.size} bytes")
        if time.monotonic() > self.until:
            raise FetchError("the download timed out")
        if self.stop.is_set():
            raise FetchError("the download was cancelled")
