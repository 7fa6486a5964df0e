"""The errors with which a master rejects a request, for example because it is not the leader or cannot store the request."""

from __future__ import annotations

from .coordination.api import MasterAddress
from .core.states import MasterStatus


class NotAlive(Exception):
    """The master is not the leader. `leader` is the last known leader. The message is Spark's "Current state is not alive: STANDBY".

    uncertain: this master accepted the request before it lost leadership, so the request may have been stored. A retry is then safe only if
    it carries the same request id, which lets the next leader detect the duplicate.
    """

    def __init__(self, status: MasterStatus, leader: MasterAddress | None, uncertain: bool = False) -> None:
        super().__init__(f"Current state is not alive: {status}")
        self.status = status
        self.leader = leader
        self.uncertain = uncertain


class NotDurable(Exception):
    """The request could not be stored; the text says why. The client can retry with the same request id.

    uncertain: the write had already begun, so the request may be stored despite the error.
    """

    uncertain = False


def interrupted_request_advice(error: NotAlive | NotDurable) -> str:
    """Return advice to append to the error of a kill or clear request that may have taken effect. Return "" if it had no effect."""
    return " The request was interrupted and may have taken effect in part or in full. Repeat it." if error.uncertain else ""


class ScheduleError(Exception):
    """A request about a schedule was rejected. `status` is the HTTP status code."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status

    @classmethod
    def schedule_not_found(cls, name: str) -> ScheduleError:
        """Return the error for a schedule that does not exist, or that the client may not see."""
        return cls(404, f"The schedule {name[:80]} was not found. `sparkd list schedules` shows the names.")
