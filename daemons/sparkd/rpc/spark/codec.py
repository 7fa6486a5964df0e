"""Convert Spark's RPC messages between Java serialization streams and Python values.

Streams are untrusted and are validated. Each serialVersionUID must belong to a known Spark version, all Spark classes in a stream must
belong to the same version, and each field must have the expected type. Error messages name classes and fields but never values, because
the environment of an application or driver can contain secrets.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from ...shared.versions import numbers_of
from ..java import reader, writer
from ..java.graph import JavaObject, Limits, Node
from ..java.tags import printable_name
from ..suid.lines import SparkVersion, SparkVersions
from . import kinds, messages, scala
from .build import Builder
from .kinds import BOOL, DRIVER_STATE, ERROR, EXECUTOR_STATE, INT, NAME, REF, RESOURCES, TEXT, DecodeState, Kind, Shape, option, sequence
from .messages import AppDescription, DriverDesc, Message, MessageError, Unknown

__all__ = ["MessageError", "Unknown", "application", "decode", "description", "driver", "encode"]

#: With these limits, decoding a message takes under 0.1 s of event loop time and 20 MiB of memory. They are high enough for the largest
#: driver or application description that the master accepts, 256 KiB.
_LIMITS = Limits(size=1024 * 1024, objects=50_000, elements=250_000, supers=6)


def _shape(python: type[Any], **kinds_of: Kind) -> Shape:
    return Shape(python, python.java, **kinds_of)


_EXECUTOR_RESPONSE = _shape(messages.WorkerExecutorStateResponse, desc=kinds.EXECUTOR.kind(), resources=RESOURCES)
_DRIVER_RESPONSE = _shape(messages.WorkerDriverStateResponse, driver_id=NAME, resources=RESOURCES)
_ID = option(NAME)
_REASON = option(TEXT)

_SHAPES = (
    _shape(messages.CheckExistence, name=NAME),
    # worker to master
    _shape(
        messages.RegisterWorker,
        id=NAME,
        host=NAME,
        port=INT,
        worker=REF,
        cores=INT,
        memory=INT,
        worker_web_ui_url=NAME,
        master_address=kinds.ADDRESS,
        resources=RESOURCES,
    ),
    _shape(
        messages.ExecutorStateChanged,
        app_id=NAME,
        exec_id=INT,
        state=EXECUTOR_STATE,
        message=_REASON,
        exit_status=option(kinds.BOXED_INT),
    ),
    _shape(messages.DriverStateChanged, driver_id=NAME, state=DRIVER_STATE, exception=option(ERROR)),
    _EXECUTOR_RESPONSE,
    _DRIVER_RESPONSE,
    _shape(
        messages.WorkerSchedulerStateResponse,
        id=NAME,
        exec_responses=sequence(_EXECUTOR_RESPONSE.kind()),
        driver_responses=sequence(_DRIVER_RESPONSE.kind()),
    ),
    _shape(messages.WorkerLatestState, id=NAME, executors=sequence(kinds.EXECUTOR.kind()), driver_ids=sequence(NAME)),
    _shape(messages.Heartbeat, worker_id=NAME, worker=REF),
    _shape(messages.WorkerDecommissioning, id=NAME, worker_ref=REF),
    # master to worker
    _shape(messages.RegisteredWorker, master=REF, master_web_ui_url=NAME, master_address=kinds.ADDRESS, duplicate=BOOL),
    _shape(messages.RegisterWorkerFailed, message=TEXT),
    _shape(messages.MasterInStandby),
    _shape(messages.ReconnectWorker, master_url=NAME),
    _shape(
        messages.LaunchExecutor,
        master_url=NAME,
        app_id=NAME,
        exec_id=INT,
        rp_id=INT,
        app_desc=kinds.APPLICATION_GRAPH,
        cores=INT,
        memory=INT,
        resources=RESOURCES,
    ),
    _shape(messages.LaunchDriver, driver_id=NAME, driver_desc=kinds.DRIVER, resources=RESOURCES),
    _shape(messages.KillExecutor, master_url=NAME, app_id=NAME, exec_id=INT),
    _shape(messages.KillDriver, driver_id=NAME),
    _shape(messages.ApplicationFinished, id=NAME),
    _shape(messages.DecommissionWorker),
    _shape(messages.MasterChanged, master=REF, master_web_ui_url=NAME),
    # application to master
    _shape(messages.RegisterApplication, app_description=kinds.APPLICATION, driver=REF),
    _shape(messages.UnregisterApplication, app_id=NAME),
    _shape(messages.MasterChangeAcknowledged, app_id=NAME),
    _shape(messages.RequestExecutors, app_id=NAME, resource_profile_to_total_execs=kinds.TOTALS),
    _shape(messages.KillExecutors, app_id=NAME, executor_ids=sequence(NAME)),
    # master to application
    _shape(messages.RegisteredApplication, app_id=NAME, master=REF),
    _shape(messages.ExecutorAdded, id=INT, worker_id=NAME, host_port=NAME, cores=INT, memory=INT),
    _shape(
        messages.ExecutorUpdated,
        id=INT,
        state=EXECUTOR_STATE,
        message=_REASON,
        exit_status=option(kinds.BOXED_INT),
        worker_host=_ID,
    ),
    _shape(messages.ApplicationRemoved, message=TEXT),
    _shape(messages.WorkerRemoved, id=NAME, host=NAME, message=TEXT),
    _shape(messages.IsExecutorAlive, executor_id=NAME),
    _shape(messages.GetExecutorEndpointRef, executor_id=NAME),
    # spark-submit and master
    _shape(messages.RequestSubmitDriver, driver_description=kinds.DRIVER),
    _shape(messages.SubmitDriverResponse, master=REF, success=BOOL, driver_id=_ID, message=TEXT),
    _shape(messages.RequestKillDriver, driver_id=NAME),
    _shape(messages.KillDriverResponse, master=REF, driver_id=NAME, success=BOOL, message=TEXT),
    _shape(messages.RequestDriverStatus, driver_id=NAME),
    _shape(
        messages.DriverStatusResponse,
        found=BOOL,
        state=option(DRIVER_STATE),
        worker_id=_ID,
        worker_host_port=_ID,
        exception=option(ERROR),
    ),
    _shape(messages.RequestKillAllDrivers),
    _shape(messages.KillAllDriversResponse, master=REF, success=BOOL, message=TEXT),
    _shape(messages.RequestClearCompletedDriversAndApps),
    _shape(messages.RequestReadyz),
)
_FAILURE = messages.Failure.java
_BY_JAVA = {shape.java: shape for shape in _SHAPES}
_BY_PYTHON = {shape.python: shape for shape in _SHAPES}


def decode(
    stream: bytes, lines: SparkVersions, limits: Limits = _LIMITS
) -> tuple[Message | bool | int | str | Unknown | None, tuple[SparkVersion, ...]]:
    """Decode a Java serialization stream. Return the message and the Spark versions that could have written it.

    A stream that contains no Spark class matches all versions.

    Raises StreamError if the Java stream is invalid, and MessageError if its object is not a valid message.
    """
    node = reader.read(stream, limits)
    reading = DecodeState(lines)
    message = _read(reading, node)
    fits = reading.lines()
    if isinstance(message, messages.RegisterApplication) and len(fits) > 1:
        fits = _by_options(message.app_description.command.java_opts, fits)
    return message, fits


def encode(message: Message | messages.CheckLine | bool, line: SparkVersion) -> bytes:
    """Serialize a message for the given Spark version. Raises MessageError if that version does not have the message."""
    return writer.write(_write(_builder(line), message))


def application(payload: bytes, lines: SparkVersions) -> AppDescription:
    """Decode a serialized ApplicationDescription. Raises StreamError, MessageError.

    `payload` holds either the description itself, or a RegisterApplication or LaunchExecutor message that contains the description.
    """
    return description(_extract_description(payload, "appDescription", "appDesc"), lines)


def description(node: Node, lines: SparkVersions) -> AppDescription:
    """Decode an ApplicationDescription from its object graph, such as LaunchExecutor.app_desc. Raises MessageError."""
    read: AppDescription = kinds.APPLICATION.read(DecodeState(lines), node)
    return read


def driver(payload: bytes, lines: SparkVersions) -> DriverDesc:
    """Decode a serialized DriverDescription. Raises StreamError, MessageError.

    `payload` holds either the description itself, or a RequestSubmitDriver or LaunchDriver message that contains the description.
    """
    read: DriverDesc = kinds.DRIVER.read(DecodeState(lines), _extract_description(payload, "driverDescription", "driverDesc"))
    return read


def _extract_description(payload: bytes, *fields: str) -> Node:
    """Parse a serialized message and return the driver or application description that it contains. Raises StreamError.

    `fields` lists the possible names of the description's field. If the object has none of these fields, return the object itself.
    """
    node = reader.read(payload, _LIMITS)
    for field in fields:
        if isinstance(node, JavaObject) and node.name.startswith(messages.DEPLOY):
            node = node.get(field, node)
    return node


#: Maps an executor JVM option to the first Spark version that always adds it (org.apache.spark.launcher.JavaModuleOptions).
_OPTIONS_SINCE = {"--sun-misc-unsafe-memory-access=allow": (4, 2)}


def _by_options(options: Collection[str], fits: tuple[SparkVersion, ...]) -> tuple[SparkVersion, ...]:
    """Return the Spark versions in `fits` that match the executor JVM options, or all of `fits` if none matches.

    Spark 4.1 and 4.2 serialize a registration identically, but add different default options.
    """
    for given, since in _OPTIONS_SINCE.items():
        has = given in options
        fits = tuple(line for line in fits if (numbers_of(line.name) >= since) == has) or fits
    return fits


def _read(reading: DecodeState, node: Node) -> Any:
    if not isinstance(node, JavaObject):
        if node is None or type(node) is str:
            return node
        return Unknown(scala.kind(node))
    if node.name in scala.BOXES:
        return scala.unbox(node)
    name = scala.module(node) or node.name
    shape = _BY_JAVA.get(name)
    if shape is not None and node.name == name:
        return shape.read(reading, node)
    if shape is not None and name.endswith("$"):  # Scala 2.13 serializes a case object as a proxy that names its class.
        reading.narrow(node.get("moduleClass").desc)
        return shape.python()
    if name == _FAILURE:
        return messages.Failure(scala.exception(reading.instance(node, _FAILURE).get("e")))
    return Unknown(printable_name(name))


def _write(builder: Builder, message: Message | messages.CheckLine | bool) -> Node:
    if isinstance(message, bool):
        return builder.boolean(message)
    if isinstance(message, messages.Failure):
        return builder.new(_FAILURE, {"e": builder.exception(message.message)})
    if isinstance(message, messages.CheckLine):
        return builder.with_class(message.java, {"name": message.name}, message.telling)
    shape = _BY_PYTHON.get(type(message))
    if shape is None:
        raise MessageError(f"{type(message).__name__} is not a Spark RPC message")
    if shape.java.endswith("$"):
        return builder.module(shape.java)
    return shape.write(builder, message)


_builders: dict[SparkVersion, Builder] = {}


def _builder(line: SparkVersion) -> Builder:
    found = _builders.get(line)
    if found is None:
        found = _builders[line] = Builder(line)
    return found
