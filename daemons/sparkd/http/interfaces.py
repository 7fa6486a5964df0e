"""Interfaces through which the web UI and the APIs access a daemon. The master and the worker implement them, and tests use fakes.

The methods always return current values. For example, each `status()` call checks whether the leader's time-limited lease has expired. A
leader whose process was paused for a long time therefore reports STANDBY in its first response.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Protocol, TypeVar

from ..coordination.api import MasterAddress, SetAside
from ..core.effects import Answer
from ..core.events import Event
from ..core.revocations import Revocation
from ..core.schedule_records import Schedule
from ..core.states import MasterStatus
from ..core.values import DriverDescription, Epoch, ProcessReport
from ..errors import NotAlive as NotAlive  # Re-exported for callers of these interfaces.
from ..errors import NotDurable as NotDurable
from ..processes.logs import LogSlice as LogSlice
from ..settings import MasterSettings, WorkerSettings

if TYPE_CHECKING:
    from ..core.cluster import Cluster
    from ..schedules.backfills import Accepted, Request
    from ..schedules.problems import FileCopies
    from ..schedules.status import Change, Range, Status

T = TypeVar("T")


class ClusterSource(Protocol):
    """A daemon that exposes cluster state."""

    # Returns the cluster state, which callers must not modify. Returns None on a standby, and on a leader whose lease has expired.
    def cluster(self) -> Cluster | None: ...
    async def wait_until_stored(self) -> bool: ...  # Waits until the current cluster state is stored. Returns False if leadership is lost.


async def build_and_wait_for_commit(daemon: ClusterSource, make: Callable[[], T]) -> T:
    """Call `make` to build a response, wait until the cluster state is saved in the state store, and return the response.

    Without the wait, a client could see a change that is then lost in a failover. If the master loses leadership during the wait, `make`
    is called again. `make` must be synchronous, so that the state cannot change between the call and the start of the wait.
    """
    while True:
        leads = daemon.cluster() is not None
        answer = make()
        if not leads or await daemon.wait_until_stored():
            return answer


class SchedulesInterface(Protocol):
    """The operations on schedules. master/schedule_runner.py documents them."""

    file_copies: FileCopies

    def status(self, name: str) -> Status: ...
    def describe_ledger(self, name: str) -> tuple[Range, ...]: ...
    def validate(self, requested: Schedule) -> str: ...
    async def deploy(self, requested: Schedule, dry_run: bool = False) -> Change: ...
    async def pause(self, name: str) -> Status: ...
    async def resume(self, name: str, by_operator: bool, rewind: bool) -> Change: ...
    async def delete(self, name: str) -> None: ...
    async def cancel_queued_runs(self, name: str, request: str) -> tuple[Status, int]: ...
    async def dismiss_failures(self, name: str, time: str) -> Status: ...
    async def send_test_notification(self, name: str) -> str: ...
    async def request_manual_runs(self, name: str, request: Request) -> Accepted: ...


class MasterInterface(ClusterSource, Protocol):
    """The master operations that the web UI and the APIs use."""

    settings: MasterSettings

    @property
    def schedules(self) -> SchedulesInterface: ...
    def status(self) -> MasterStatus: ...
    def address(self) -> MasterAddress: ...
    def leader(self) -> MasterAddress | None: ...
    def epoch(self) -> Epoch | None: ...
    def status_since_ms(self) -> int: ...  # Unix time of the last status change.
    def masters(self) -> Sequence[MasterAddress]: ...  # All masters in the election, leader first.
    def quarantined_records(self) -> Sequence[SetAside]: ...
    def coordination_status(self) -> Mapping[str, object]: ...  # The result of Engine.describe().
    def metric_values(self) -> Mapping[str, float]: ...  # The daemon's counters and gauges, by metric name without the sparkd_ prefix.
    def check_submission(self, description: DriverDescription) -> Answer: ...  # Raises NotAlive.
    def job_defaults(self) -> Mapping[str, str] | None: ...  # Raises NotAlive or FileProblem.
    def revocations(self) -> Mapping[str, Revocation]: ...
    def key_expiry_s(self, key_id: str) -> float: ...
    def has_missed_key_rotation(self) -> bool: ...
    def secret_rotation_report(self) -> Mapping[str, object]: ...  # The progress of a rotation of the cluster secret.
    def state_version(self) -> int: ...  # Increases with every change that is visible in the web UI, and triggers live updates.
    async def wait_for_change(self, since: int, timeout_s: float) -> int: ...
    def post_event(self, event: Event) -> None: ...  # Applies an event without waiting for the store. A standby drops the event.

    # These methods return once the change is durable. They raise NotAlive or NotDurable.
    async def submit(self, description: DriverDescription, request_id: str = "") -> Answer: ...
    async def kill_driver(self, driver_id: str, give_up: bool = False, repeat_writes: bool = False) -> Answer: ...
    async def give_up_lost_attempts(self, driver_id: str) -> Answer: ...
    async def kill_all(self) -> Answer: ...
    async def clear_completed(self) -> Answer: ...
    async def kill_application(self, app_id: str) -> Answer: ...
    async def decommission(self, hosts: Sequence[str]) -> Answer: ...
    async def revoke(self, revocation: Revocation) -> None: ...


class WorkerInterface(Protocol):
    """The worker operations that the web UI uses."""

    settings: WorkerSettings

    def worker_id(self) -> str: ...
    def state(self) -> str: ...  # ALIVE, DECOMMISSIONED, or DISCONNECTED while no leader has accepted it
    def address(self) -> tuple[str, int]: ...
    def leader(self) -> MasterAddress | None: ...
    def epoch(self) -> Epoch | None: ...
    def requires_login(self) -> bool: ...
    def running_processes(self) -> Sequence[ProcessReport]: ...
    def finished_processes(self) -> Sequence[ProcessReport]: ...
    def used_cores_and_memory(self) -> tuple[int, int]: ...  # Cores and MiB of memory in use.
    def journal_backlog(self) -> int: ...
    def operator_warnings(
        self,
    ) -> Sequence[str]: ...  # Warnings for operators, such as a cluster id mismatch, a full disk or unreachable masters.
    def metric_values(self) -> Mapping[str, float]: ...
    def job_name_and_command(
        self, owner: str
    ) -> Mapping[str, str]: ...  # Display name and command line. It never includes the environment.
    def read_log(
        self, owner: str, number: int, name: str, offset: int | None, length: int
    ) -> LogSlice: ...  # Raises KeyError, OSError or ValueError.
    def read_output(
        self, owner: str, number: int, name: str, offset: int | None, length: int
    ) -> LogSlice: ...  # Like read_log, but log rotation does not change the offsets.
    def state_version(self) -> int: ...
    async def wait_for_change(self, since: int, timeout_s: float) -> int: ...
