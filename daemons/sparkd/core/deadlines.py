"""A priority queue that holds at most one deadline per key."""

from __future__ import annotations

import heapq
from typing import Generic, TypeVar

K = TypeVar("K", bound=tuple[object, ...])


class Deadlines(Generic[K]):
    """Deadlines in seconds on a single clock. Replaced and dropped entries stay in the heap until they reach its top."""

    def __init__(self) -> None:
        self._due: dict[K, float] = {}
        self._heap: list[tuple[float, K]] = []

    def set_deadline(self, key: K, due_s: float) -> None:
        """Set the key's deadline, replacing any previous deadline."""
        self._due[key] = due_s
        heapq.heappush(self._heap, (due_s, key))

    def cancel_deadline(self, key: K) -> None:
        """Remove the key's deadline, if it has one."""
        self._due.pop(key, None)

    def get_deadline(self, key: K) -> float | None:
        """Return the key's deadline, or None."""
        return self._due.get(key)

    def earliest_deadline(self) -> float | None:
        """Return the earliest deadline, or None if the queue is empty."""
        while self._heap and self._due.get(self._heap[0][1]) != self._heap[0][0]:
            heapq.heappop(self._heap)
        return self._heap[0][0] if self._heap else None

    def pop_expired_key(self, now_s: float) -> K | None:
        """Remove and return a key whose deadline has passed, or return None if no deadline has passed."""
        first = self.earliest_deadline()
        if first is None or first > now_s:
            return None
        key = heapq.heappop(self._heap)[1]
        del self._due[key]
        return key
