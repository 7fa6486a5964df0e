"""The messages of Spark's standalone protocol, as frozen dataclasses. Field names are the Java names in snake case.

An Option maps to its value or None, a Seq or List to a tuple, and a Map to a dict. An Enumeration value (ExecutorState, DriverState) maps
to its name, and a case object to a class without fields. Ref is an RpcEndpointRef. Opaque is a Java graph that is forwarded unchanged.
Source: org.apache.spark.deploy.DeployMessages, org.apache.spark.rpc.netty; the same fields in Spark 3.4, 3.5 and 4.x.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from .payloads import Address as Address
from .payloads import AppDescription as AppDescription
from .payloads import Command as Command
from .payloads import DriverDesc as DriverDesc
from .payloads import ExecutorDesc as ExecutorDesc
from .payloads import Opaque as Opaque
from .payloads import Profile as Profile
from .payloads import Ref as Ref

DEPLOY = "org.apache.spark.deploy.DeployMessages$"


class MessageError(ValueError):
    """A message is invalid, or does not exist in the target Spark version. The error text never contains field values."""


@dataclass(frozen=True, slots=True)
class Unknown:
    """An object that is not a supported message. `java_name` is its Java class name."""

    java_name: str


# --- any endpoint


@dataclass(frozen=True, slots=True)
class CheckExistence:
    """A request to Spark's endpoint-verifier. The response is true if the named endpoint exists."""

    java: ClassVar[str] = "org.apache.spark.rpc.netty.RpcEndpointVerifier$CheckExistence"
    name: str


@dataclass(frozen=True, slots=True)
class CheckLine:
    """A CheckExistence request that detects the receiver's Spark version.

    The request embeds the Java class named by `telling`, whose serialVersionUID differs between Spark versions. If the receiver runs a
    different Spark version, it returns an error. The error includes the receiver's serialVersionUID, which identifies the version.
    """

    java: ClassVar[str] = CheckExistence.java
    telling: ClassVar[str] = "org.apache.spark.SparkException"
    name: str


@dataclass(frozen=True, slots=True)
class Failure:
    """The response from an endpoint that threw an exception. `message` is the exception's message."""

    java: ClassVar[str] = "org.apache.spark.rpc.netty.RpcFailure"
    message: str


# --- worker to master


@dataclass(frozen=True, slots=True)
class RegisterWorker:
    java: ClassVar[str] = DEPLOY + "RegisterWorker"
    id: str
    host: str
    port: int
    worker: Ref
    cores: int
    memory: int
    worker_web_ui_url: str
    master_address: Address
    resources: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # Maps a resource name to its addresses.


@dataclass(frozen=True, slots=True)
class ExecutorStateChanged:
    """A worker's report of an executor's new state. It is sent as a request, and the master responds with a bool."""

    java: ClassVar[str] = DEPLOY + "ExecutorStateChanged"
    app_id: str
    exec_id: int
    state: str
    message: str | None = None
    exit_status: int | None = None


@dataclass(frozen=True, slots=True)
class DriverStateChanged:
    """A worker's report of a driver's new state. `exception` is the exception's text."""

    java: ClassVar[str] = DEPLOY + "DriverStateChanged"
    driver_id: str
    state: str
    exception: str | None = None


@dataclass(frozen=True, slots=True)
class WorkerExecutorStateResponse:
    java: ClassVar[str] = DEPLOY + "WorkerExecutorStateResponse"
    desc: ExecutorDesc
    resources: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class WorkerDriverStateResponse:
    java: ClassVar[str] = DEPLOY + "WorkerDriverStateResponse"
    driver_id: str
    resources: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class WorkerSchedulerStateResponse:
    """A worker's list of its executors and drivers, sent in response to MasterChanged."""

    java: ClassVar[str] = DEPLOY + "WorkerSchedulerStateResponse"
    id: str
    exec_responses: tuple[WorkerExecutorStateResponse, ...] = ()
    driver_responses: tuple[WorkerDriverStateResponse, ...] = ()


@dataclass(frozen=True, slots=True)
class WorkerLatestState:
    """A worker's list of its executors and drivers, sent after it receives RegisteredWorker."""

    java: ClassVar[str] = DEPLOY + "WorkerLatestState"
    id: str
    executors: tuple[ExecutorDesc, ...] = ()
    driver_ids: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Heartbeat:
    java: ClassVar[str] = DEPLOY + "Heartbeat"
    worker_id: str
    worker: Ref


@dataclass(frozen=True, slots=True)
class WorkerDecommissioning:
    """A worker's report that it is being decommissioned. Exists in Spark 3.5 and 4.x."""

    java: ClassVar[str] = DEPLOY + "WorkerDecommissioning"
    id: str
    worker_ref: Ref


# --- master to worker


@dataclass(frozen=True, slots=True)
class RegisteredWorker:
    java: ClassVar[str] = DEPLOY + "RegisteredWorker"
    master: Ref
    master_web_ui_url: str
    master_address: Address
    duplicate: bool = False


@dataclass(frozen=True, slots=True)
class RegisterWorkerFailed:
    java: ClassVar[str] = DEPLOY + "RegisterWorkerFailed"
    message: str


@dataclass(frozen=True, slots=True)
class MasterInStandby:
    java: ClassVar[str] = DEPLOY + "MasterInStandby$"


@dataclass(frozen=True, slots=True)
class ReconnectWorker:
    java: ClassVar[str] = DEPLOY + "ReconnectWorker"
    master_url: str


@dataclass(frozen=True, slots=True)
class LaunchExecutor:
    """Starts an executor. `app_desc` is the raw ApplicationDescription graph, which must match the receiver's Spark version."""

    java: ClassVar[str] = DEPLOY + "LaunchExecutor"
    master_url: str
    app_id: str
    exec_id: int
    rp_id: int
    app_desc: Opaque = field(repr=False, compare=False)
    cores: int
    memory: int
    resources: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class LaunchDriver:
    """Starts a driver. If `driver_desc.opaque` holds the Java objects that spark-submit sent, they are forwarded unchanged."""

    java: ClassVar[str] = DEPLOY + "LaunchDriver"
    driver_id: str
    driver_desc: DriverDesc
    resources: Mapping[str, tuple[str, ...]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class KillExecutor:
    java: ClassVar[str] = DEPLOY + "KillExecutor"
    master_url: str
    app_id: str
    exec_id: int


@dataclass(frozen=True, slots=True)
class KillDriver:
    java: ClassVar[str] = DEPLOY + "KillDriver"
    driver_id: str


@dataclass(frozen=True, slots=True)
class ApplicationFinished:
    java: ClassVar[str] = DEPLOY + "ApplicationFinished"
    id: str


@dataclass(frozen=True, slots=True)
class DecommissionWorker:
    java: ClassVar[str] = DEPLOY + "DecommissionWorker$"


# --- master to worker and to application


@dataclass(frozen=True, slots=True)
class MasterChanged:
    java: ClassVar[str] = DEPLOY + "MasterChanged"
    master: Ref
    master_web_ui_url: str


# --- application to master


@dataclass(frozen=True, slots=True)
class RegisterApplication:
    java: ClassVar[str] = DEPLOY + "RegisterApplication"
    app_description: AppDescription
    driver: Ref


@dataclass(frozen=True, slots=True)
class UnregisterApplication:
    java: ClassVar[str] = DEPLOY + "UnregisterApplication"
    app_id: str


@dataclass(frozen=True, slots=True)
class MasterChangeAcknowledged:
    java: ClassVar[str] = DEPLOY + "MasterChangeAcknowledged"
    app_id: str


@dataclass(frozen=True, slots=True)
class RequestExecutors:
    """Sets how many executors an application wants for each resource profile. The response is a bool.

    On the wire, the (profile, total) pairs are a Scala Map.
    """

    java: ClassVar[str] = DEPLOY + "RequestExecutors"
    app_id: str
    resource_profile_to_total_execs: tuple[tuple[Profile, int], ...]


@dataclass(frozen=True, slots=True)
class KillExecutors:
    """An application's request to kill some of its executors. The response is a bool."""

    java: ClassVar[str] = DEPLOY + "KillExecutors"
    app_id: str
    executor_ids: tuple[str, ...]


# --- master to application


@dataclass(frozen=True, slots=True)
class RegisteredApplication:
    java: ClassVar[str] = DEPLOY + "RegisteredApplication"
    app_id: str
    master: Ref


@dataclass(frozen=True, slots=True)
class ExecutorAdded:
    java: ClassVar[str] = DEPLOY + "ExecutorAdded"
    id: int
    worker_id: str
    host_port: str
    cores: int
    memory: int


@dataclass(frozen=True, slots=True)
class ExecutorUpdated:
    java: ClassVar[str] = DEPLOY + "ExecutorUpdated"
    id: int
    state: str
    message: str | None = None
    exit_status: int | None = None
    worker_host: str | None = None


@dataclass(frozen=True, slots=True)
class ApplicationRemoved:
    java: ClassVar[str] = DEPLOY + "ApplicationRemoved"
    message: str


@dataclass(frozen=True, slots=True)
class WorkerRemoved:
    java: ClassVar[str] = DEPLOY + "WorkerRemoved"
    id: str
    host: str
    message: str


@dataclass(frozen=True, slots=True)
class IsExecutorAlive:
    """A request to a driver's scheduler. The response is true if the executor has registered and can still get tasks."""

    java: ClassVar[str] = "org.apache.spark.scheduler.cluster.CoarseGrainedClusterMessages$IsExecutorAlive"
    executor_id: str


@dataclass(frozen=True, slots=True)
class GetExecutorEndpointRef:
    """A request to a driver's block manager master. The response is Scala's None unless the executor's block manager is registered."""

    java: ClassVar[str] = "org.apache.spark.storage.BlockManagerMessages$GetExecutorEndpointRef"
    executor_id: str


# --- spark-submit in cluster mode, which sends each request to every master


@dataclass(frozen=True, slots=True)
class RequestSubmitDriver:
    java: ClassVar[str] = DEPLOY + "RequestSubmitDriver"
    driver_description: DriverDesc


@dataclass(frozen=True, slots=True)
class SubmitDriverResponse:
    java: ClassVar[str] = DEPLOY + "SubmitDriverResponse"
    master: Ref
    success: bool
    driver_id: str | None
    message: str


@dataclass(frozen=True, slots=True)
class RequestKillDriver:
    java: ClassVar[str] = DEPLOY + "RequestKillDriver"
    driver_id: str


@dataclass(frozen=True, slots=True)
class KillDriverResponse:
    java: ClassVar[str] = DEPLOY + "KillDriverResponse"
    master: Ref
    driver_id: str
    success: bool
    message: str


@dataclass(frozen=True, slots=True)
class RequestDriverStatus:
    java: ClassVar[str] = DEPLOY + "RequestDriverStatus"
    driver_id: str


@dataclass(frozen=True, slots=True)
class DriverStatusResponse:
    """The response to RequestDriverStatus. From a standby, the `exception` text starts with "Current state is not alive"."""

    java: ClassVar[str] = DEPLOY + "DriverStatusResponse"
    found: bool
    state: str | None = None
    worker_id: str | None = None
    worker_host_port: str | None = None
    exception: str | None = None


@dataclass(frozen=True, slots=True)
class RequestKillAllDrivers:
    """A request to kill all drivers. Exists only in Spark 4.x."""

    java: ClassVar[str] = DEPLOY + "RequestKillAllDrivers$"


@dataclass(frozen=True, slots=True)
class KillAllDriversResponse:
    """The response to RequestKillAllDrivers. Exists only in Spark 4.x."""

    java: ClassVar[str] = DEPLOY + "KillAllDriversResponse"
    master: Ref
    success: bool
    message: str


@dataclass(frozen=True, slots=True)
class RequestClearCompletedDriversAndApps:
    """A request to remove completed drivers and applications. The response is a bool. Exists only in Spark 4.x."""

    java: ClassVar[str] = DEPLOY + "RequestClearCompletedDriversAndApps$"


@dataclass(frozen=True, slots=True)
class RequestReadyz:
    """A readiness check. The response is true unless the master is a standby. Exists only in Spark 4.x."""

    java: ClassVar[str] = DEPLOY + "RequestReadyz$"


Message = (
    CheckExistence
    | Failure
    | RegisterWorker
    | ExecutorStateChanged
    | DriverStateChanged
    | WorkerExecutorStateResponse
    | WorkerDriverStateResponse
    | WorkerSchedulerStateResponse
    | WorkerLatestState
    | Heartbeat
    | WorkerDecommissioning
    | RegisteredWorker
    | RegisterWorkerFailed
    | MasterInStandby
    | ReconnectWorker
    | LaunchExecutor
    | LaunchDriver
    | KillExecutor
    | KillDriver
    | ApplicationFinished
    | DecommissionWorker
    | MasterChanged
    | RegisterApplication
    | UnregisterApplication
    | MasterChangeAcknowledged
    | RequestExecutors
    | KillExecutors
    | RegisteredApplication
    | ExecutorAdded
    | ExecutorUpdated
    | ApplicationRemoved
    | WorkerRemoved
    | IsExecutorAlive
    | GetExecutorEndpointRef
    | RequestSubmitDriver
    | SubmitDriverResponse
    | RequestKillDriver
    | KillDriverResponse
    | RequestDriverStatus
    | DriverStatusResponse
    | RequestKillAllDrivers
    | KillAllDriversResponse
    | RequestClearCompletedDriversAndApps
    | RequestReadyz
)
