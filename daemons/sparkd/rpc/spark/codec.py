"""Convert Spark's RPC messages between Java serialization streams and Python values.

Streams are untrusted and are validated. Each serialVersionUID must belong to a known Spark version, all Spark classes in a stream must
belong to the same version, and each field must have the expected type. Error messages name classes and fields but never values, because
the environment of an application or driver can contain secrets.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from ...shared.versions import parse_version
from ..java import reader, writer
from ..java.graph import JavaObject, Limits, Node
from ..java.tags import printable_name
from ..suid.lines import SparkVersion, SparkVersions
from . import kinds, messages, scala
from .build import Builder
from .kinds import (
    BOOL,
    DRIVER_STATE,
    ERROR,
    EXECUTOR_STATE,
    INT,
    NAME,
    REF,
    RESOURCES,
    TEXT,
    DecodeState,
    Kind,
    Shape,
    option_converter,
    sequence_converter,
)
from .messages import AppDescription, DriverDesc, Message, MessageError, Unknown

__all__ = [
    "MessageError",
    "Unknown",
    "decode",
    "decode_app_description",
    "decode_app_description_graph",
    "decode_driver_description",
    "encode",
]

#: With these limits, decoding a message takes under 0.1 s of event loop time and 20 MiB of memory. They are high enough for the largest
#: driver or application description that the master accepts, 256 KiB.
_LIMITS = Limits(size=1024 * 1024, objects=50_000, elements=250_000, supers=6)


def _build_message_converter(python: type[Any], **kinds_of: Kind) -> Shape:
    return Shape(python, python.java, **kinds_of)


_EXECUTOR_RESPONSE = _build_message_converter(
    messages.WorkerExecutorStateResponse, desc=kinds.EXECUTOR.field_converter(), resources=RESOURCES
)
_DRIVER_RESPONSE = _build_message_converter(messages.WorkerDriverStateResponse, driver_id=NAME, resources=RESOURCES)
_ID = option_converter(NAME)
_REASON = option_converter(TEXT)

_SHAPES = (
    _build_message_converter(messages.CheckExistence, name=NAME),
    # worker to master
    _build_message_converter(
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
    _build_message_converter(
        messages.ExecutorStateChanged,
        app_id=NAME,
        exec_id=INT,
        state=EXECUTOR_STATE,
        message=_REASON,
        exit_status=option_converter(kinds.BOXED_INT),
    ),
    _build_message_converter(messages.DriverStateChanged, driver_id=NAME, state=DRIVER_STATE, exception=option_converter(ERROR)),
    _EXECUTOR_RESPONSE,
    _DRIVER_RESPONSE,
    _build_message_converter(
        messages.WorkerSchedulerStateResponse,
        id=NAME,
        exec_responses=sequence_converter(_EXECUTOR_RESPONSE.field_converter()),
        driver_responses=sequence_converter(_DRIVER_RESPONSE.field_converter()),
    ),
    _build_message_converter(
        messages.WorkerLatestState,
        id=NAME,
        executors=sequence_converter(kinds.EXECUTOR.field_converter()),
        driver_ids=sequence_converter(NAME),
    ),
    _build_message_converter(messages.Heartbeat, worker_id=NAME, worker=REF),
    _build_message_converter(messages.WorkerDecommissioning, id=NAME, worker_ref=REF),
    # master to worker
    _build_message_converter(messages.RegisteredWorker, master=REF, master_web_ui_url=NAME, master_address=kinds.ADDRESS, duplicate=BOOL),
    _build_message_converter(messages.RegisterWorkerFailed, message=TEXT),
    _build_message_converter(messages.MasterInStandby),
    _build_message_converter(messages.ReconnectWorker, master_url=NAME),
    _build_message_converter(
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
    _build_message_converter(messages.LaunchDriver, driver_id=NAME, driver_desc=kinds.DRIVER, resources=RESOURCES),
    _build_message_converter(messages.KillExecutor, master_url=NAME, app_id=NAME, exec_id=INT),
    _build_message_converter(messages.KillDriver, driver_id=NAME),
    _build_message_converter(messages.ApplicationFinished, id=NAME),
    _build_message_converter(messages.DecommissionWorker),
    _build_message_converter(messages.MasterChanged, master=REF, master_web_ui_url=NAME),
    # application to master
    _build_message_converter(messages.RegisterApplication, app_description=kinds.APPLICATION, driver=REF),
    _build_message_converter(messages.UnregisterApplication, app_id=NAME),
    _build_message_converter(messages.MasterChangeAcknowledged, app_id=NAME),
    _build_message_converter(messages.RequestExecutors, app_id=NAME, resource_profile_to_total_execs=kinds.TOTALS),
    _build_message_converter(messages.KillExecutors, app_id=NAME, executor_ids=sequence_converter(NAME)),
    # master to application
    _build_message_converter(messages.RegisteredApplication, app_id=NAME, master=REF),
    _build_message_converter(messages.ExecutorAdded, id=INT, worker_id=NAME, host_port=NAME, cores=INT, memory=INT),
    _build_message_converter(
        messages.ExecutorUpdated,
        id=INT,
        state=EXECUTOR_STATE,
        message=_REASON,
        exit_status=option_converter(kinds.BOXED_INT),
        worker_host=_ID,
    ),
    _build_message_converter(messages.ApplicationRemoved, message=TEXT),
    _build_message_converter(messages.WorkerRemoved, id=NAME, host=NAME, message=TEXT),
    _build_message_converter(messages.IsExecutorAlive, executor_id=NAME),
    _build_message_converter(messages.GetExecutorEndpointRef, executor_id=NAME),
    # spark-submit and master
    _build_message_converter(messages.RequestSubmitDriver, driver_description=kinds.DRIVER),
    _build_message_converter(messages.SubmitDriverResponse, master=REF, success=BOOL, driver_id=_ID, message=TEXT),
    _build_message_converter(messages.RequestKillDriver, driver_id=NAME),
    _build_message_converter(messages.KillDriverResponse, master=REF, driver_id=NAME, success=BOOL, message=TEXT),
    _build_message_converter(messages.RequestDriverStatus, driver_id=NAME),
    _build_message_converter(
        messages.DriverStatusResponse,
        found=BOOL,
        state=option_converter(DRIVER_STATE),
        worker_id=_ID,
        worker_host_port=_ID,
        exception=option_converter(ERROR),
    ),
    _build_message_converter(messages.RequestKillAllDrivers),
    _build_message_converter(messages.KillAllDriversResponse, master=REF, success=BOOL, message=TEXT),
    _build_message_converter(messages.RequestClearCompletedDriversAndApps),
    _build_message_converter(messages.RequestReadyz),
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
    node = reader.deserialize(stream, limits)
    reading = DecodeState(lines)
    message = _graph_to_message(reading, node)
    fits = reading.matching_spark_versions()
    if isinstance(message, messages.RegisterApplication) and len(fits) > 1:
        fits = _filter_versions_by_jvm_options(message.app_description.command.java_opts, fits)
    return message, fits


def encode(message: Message | messages.CheckLine | bool, line: SparkVersion) -> bytes:
    """Serialize a message for the given Spark version. Raises MessageError if that version does not have the message."""
    return writer.serialize(_message_to_graph(_builder_for_version(line), message))


def decode_app_description(payload: bytes, lines: SparkVersions) -> AppDescription:
    """Decode a serialized ApplicationDescription. Raises StreamError, MessageError.

    `payload` holds either the description itself, or a RegisterApplication or LaunchExecutor message that contains the description.
    """
    return decode_app_description_graph(_extract_description(payload, "appDescription", "appDesc"), lines)


def decode_app_description_graph(node: Node, lines: SparkVersions) -> AppDescription:
    """Decode an ApplicationDescription from its object graph, such as LaunchExecutor.app_desc. Raises MessageError."""
    read: AppDescription = kinds.APPLICATION.read(DecodeState(lines), node)
    return read


def decode_driver_description(payload: bytes, lines: SparkVersions) -> DriverDesc:
    """Decode a serialized DriverDescription. Raises StreamError, MessageError.

    `payload` holds either the description itself, or a RequestSubmitDriver or LaunchDriver message that contains the description.
    """
    read: DriverDesc = kinds.DRIVER.read(DecodeState(lines), _extract_description(payload, "driverDescription", "driverDesc"))
    return read


def _extract_description(payload: bytes, *fields: str) -> Node:
    """Parse a serialized message and return the driver or application description that it contains. Raises StreamError.

    `fields` lists the possible names of the description's field. If the object has none of these fields, return the object itself.
    """
    node = reader.deserialize(payload, _LIMITS)
    for field in fields:
        if isinstance(node, JavaObject) and node.class_name.startswith(messages.DEPLOY):
            node = node.get_field(field, node)
    return node


#: Maps an executor JVM option to the first Spark version that always adds it (org.apache.spark.launcher.JavaModuleOptions).
_OPTIONS_SINCE = {"--sun-misc-unsafe-memory-access=allow": (4, 2)}


def _filter_versions_by_jvm_options(options: Collection[str], fits: tuple[SparkVersion, ...]) -> tuple[SparkVersion, ...]:
    """Return the Spark versions in `fits` that match the executor JVM options, or all of `fits` if none matches.

    Spark 4.1 and 4.2 serialize a registration identically, but add different default options.
    """
    for given, since in _OPTIONS_SINCE.items():
        has = given in options
        fits = tuple(line for line in fits if (parse_version(line.name) >= since) == has) or fits
    return fits


def _graph_to_message(reading: DecodeState, node: Node) -> Any:
    if not isinstance(node, JavaObject):
        if node is None or type(node) is str:
            return node
        return Unknown(scala.describe_node_type(node))
    if node.class_name in scala.BOXES:
        return scala.unbox_primitive(node)
    name = scala.singleton_class_name(node) or node.class_name
    shape = _BY_JAVA.get(name)
    if shape is not None and node.class_name == name:
        return shape.read_object(reading, node)
    if shape is not None and name.endswith("$"):  # Scala 2.13 serializes a case object as a proxy that names its class.
        reading.narrow_spark_versions(node.get_field("moduleClass").desc)
        return shape.python()
    if name == _FAILURE:
        return messages.Failure(scala.read_exception_message(reading.require_instance_of(node, _FAILURE).get_field("e")))
    return Unknown(printable_name(name))


def _message_to_graph(builder: Builder, message: Message | messages.CheckLine | bool) -> Node:
    if isinstance(message, bool):
        return builder.java_boolean(message)
    if isinstance(message, messages.Failure):
        return builder.new_java_object(_FAILURE, {"e": builder.java_exception(message.message)})
    if isinstance(message, messages.CheckLine):
        return builder.new_version_probe_object(message.java, {"name": message.name}, message.telling)
    shape = _BY_PYTHON.get(type(message))
    if shape is None:
        raise MessageError(f"{type(message).__name__} is not a Spark RPC message")
    if shape.java.endswith("$"):
        return builder.scala_singleton(shape.java)
    return shape.write_object(builder, message)


_builders: dict[SparkVersion, Builder] = {}


def _builder_for_version(line: SparkVersion) -> Builder:
    found = _builders.get(line)
    if found is None:
        found = _builders[line] = Builder(line)
    return found
