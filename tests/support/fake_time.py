"""A clock for tests of polling loops, which does not depend on the machine's load."""

import time

from support.polling import NEVER_S


class FakeTime:
    """Replaces the `time` module in one tested module. The clock advances only when that module sleeps."""

    def __init__(self) -> None:
        self._start_s = time.monotonic()
        self.slept_s = 0.0

    def monotonic(self) -> float:
        """Return the current time in seconds."""
        return self._start_s + self.slept_s

    def sleep(self, seconds: float) -> None:
        """Advance the clock without waiting."""
        self.slept_s += seconds
        assert self.slept_s < NEVER_S, "the loop has no time limit"
