"""The states of all entities, with Spark's names.

Source: org.apache.spark.deploy.master.{RecoveryState, WorkerState, ApplicationState, DriverState}, org.apache.spark.deploy.ExecutorState.
"""

from __future__ import annotations

from enum import StrEnum


class MasterStatus(StrEnum):
    """A master's status, as shown by the web UI and all APIs."""

    STANDBY = "STANDBY"
    RECOVERING = "RECOVERING"
    COMPLETING_RECOVERY = "COMPLETING_RECOVERY"  # Kept for compatibility with Spark; sparkd recovers entities one by one.
    ALIVE = "ALIVE"


class WorkerState(StrEnum):
    """A worker's state. UNKNOWN means disconnected or not yet registered with this leader, and is never stored."""

    ALIVE = "ALIVE"
    DEAD = "DEAD"
    DECOMMISSIONED = "DECOMMISSIONED"
    UNKNOWN = "UNKNOWN"


class ApplicationState(StrEnum):
    """An application's state. UNKNOWN means that its driver has not responded to this leader yet, and is never stored."""

    WAITING = "WAITING"
    RUNNING = "RUNNING"
    FINISHED = "FINISHED"
    FAILED = "FAILED"
    KILLED = "KILLED"
    UNKNOWN = "UNKNOWN"

    @property
    def is_final(self) -> bool:
        """Whether this is a terminal state."""
        return self in (ApplicationState.FINISHED, ApplicationState.FAILED, ApplicationState.KILLED)


class DriverState(StrEnum):
    """A driver's state. A driver can be launched several times under the same id, and each launch is called an attempt.

    SUBMITTED: queued. RUNNING: an attempt was assigned to a worker. RELAUNCHING: the attempt was lost and the next attempt is queued.
    UNKNOWN: its worker is not responding, and only a report from that worker or an operator can resolve the state.
    """

    SUBMITTED = "SUBMITTED"
    RUNNING = "RUNNING"
    RELAUNCHING = "RELAUNCHING"
    UNKNOWN = "UNKNOWN"
    FINISHED = "FINISHED"
    KILLED = "KILLED"
    FAILED = "FAILED"
    ERROR = "ERROR"

    @property
    def is_final(self) -> bool:
        """Whether this is a terminal state."""
        return self in (DriverState.FINISHED, DriverState.KILLED, DriverState.FAILED, DriverState.ERROR)

    @property
    def is_queued(self) -> bool:
        """Whether the driver is waiting to be assigned to a worker."""
        return self in (DriverState.SUBMITTED, DriverState.RELAUNCHING)


class ExecutorState(StrEnum):
    """An executor's state, as in Spark. An executor is LAUNCHING until its worker reports RUNNING."""

    LAUNCHING = "LAUNCHING"
    RUNNING = "RUNNING"
    KILLED = "KILLED"
    FAILED = "FAILED"
    LOST = "LOST"
    EXITED = "EXITED"
    DECOMMISSIONED = "DECOMMISSIONED"

    @property
    def is_final(self) -> bool:
        """Whether this is a terminal state (ExecutorState.isFinished). A DECOMMISSIONED executor is still running."""
        return self in (ExecutorState.KILLED, ExecutorState.FAILED, ExecutorState.LOST, ExecutorState.EXITED)
