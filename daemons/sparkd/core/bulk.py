"""Progress of the `killall` and `clear` requests.

Both requests are processed in small batches. One large batch would block the event loop, and the leader could then fail to confirm its
leadership with ZooKeeper in time.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field

from .effects import Answer


@dataclass(slots=True)
class BulkRequests:
    """The driver and application ids that unfinished `killall` and `clear` requests still have to process.

    Concurrent requests share these queues, and all of them are answered when the queues are empty.
    """

    answers: list[Answer] = field(default_factory=list)
    to_kill: deque[str] = field(default_factory=deque)
    killed_by: str = ""
    old_drivers: deque[str] = field(default_factory=deque)
    old_applications: deque[str] = field(default_factory=deque)

    @property
    def has_pending_requests(self) -> bool:
        """Whether a request has not been answered yet."""
        return bool(self.answers)

    def pop_responses_if_done(self) -> list[Answer]:
        """Return and clear the pending responses if all ids have been processed. Otherwise return an empty list."""
        if self.to_kill or self.old_drivers or self.old_applications:
            return []
        answers, self.answers = self.answers, []
        return answers


def pop_id_batch(ids: deque[str], count: int) -> list[str]:
    """Remove and return up to `count` ids from the front."""
    return [ids.popleft() for _ in range(min(count, len(ids)))]
