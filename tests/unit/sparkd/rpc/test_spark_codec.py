"""Spark messages round-trip in every Spark version, and invalid messages raise only MessageError."""

from __future__ import annotations

import dataclasses
import typing

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.daemons.spark_messages import ALL, ANY, APPLICATION, CLASSES, COMMAND, DRIVER, MASTER, NEW, differences, nodes
from support.random_budget import scale_to_budget

from sparkd.rpc.java import reader, writer
from sparkd.rpc.java.graph import ClassData, ClassDesc, Field, JavaArray, JavaObject, Node, StreamError
from sparkd.rpc.spark import codec, messages, scala
from sparkd.rpc.spark.build import Builder
from sparkd.rpc.spark.codec import (
    MessageError,
    Unknown,
    decode,
    decode_app_description,
    decode_app_description_graph,
    decode_driver_description,
    encode,
)
from sparkd.rpc.spark.kinds import DecodeState
from sparkd.rpc.spark.messages import LaunchDriver, LaunchExecutor, Message, Profile, RegisterApplication, RequestSubmitDriver
from sparkd.rpc.suid.lines import SparkVersion, SparkVersions

LINES = SparkVersions()
NEWEST = LINES.newest_version
OLDEST = LINES.find_version_by_name("3.5") or LINES.newest_version
SECRET = "hunter2-hunter2"


def has(line: SparkVersion, message: object) -> bool:
    return line.name not in ("3.4", "3.5") or not isinstance(message, NEW)


@pytest.mark.parametrize("line", LINES.all_versions(), ids=lambda line: line.name)
def test_every_message_round_trips(line: SparkVersion) -> None:
    for message in ALL:
        if has(line, message):
            back, fits = decode(encode(message, line), LINES)
            assert back == message
            assert line in fits or isinstance(message, RegisterApplication)  # Spark 4.2 is detected from the JVM options.


def test_samples_cover_every_message_type() -> None:
    tried = {type(message) for message in ALL} | {LaunchExecutor}
    assert tried - {bool} == set(typing.get_args(Message))
    assert {shape.python for shape in codec._SHAPES} | {messages.Failure} == set(typing.get_args(Message))
    for shape in codec._SHAPES:
        assert [name for name, _, _ in shape._fields] == [one.name for one in dataclasses.fields(shape.python)], shape.python


@given(ANY, st.sampled_from(LINES.all_versions()))
@settings(max_examples=scale_to_budget(100), deadline=None)
def test_generated_messages_round_trip(message: Message, line: SparkVersion) -> None:
    if has(line, message):
        back, fits = decode(encode(message, line), LINES)
        assert back == message
        assert line in fits or isinstance(message, RegisterApplication)


def test_encoding_fails_if_the_version_lacks_the_message() -> None:
    for kind in NEW:
        message = next(one for one in ALL if isinstance(one, kind))
        with pytest.raises(MessageError, match=r"Spark 3\.5 has no .*" + kind.__name__):
            encode(message, OLDEST)


# --- forwarded descriptions


@pytest.mark.parametrize("line", LINES.all_versions(), ids=lambda line: line.name)
def test_descriptions_pass_through(line: SparkVersion) -> None:
    stream = encode(RegisterApplication(APPLICATION, MASTER), line)
    read = decode_app_description(stream, LINES)
    assert read == APPLICATION
    assert read.opaque is not None
    order = encode(LaunchExecutor("spark://h:1", "app-1", 1, 0, read.opaque, 2, 512), line)
    again, _ = decode(order, LINES)
    assert isinstance(again, LaunchExecutor)
    assert decode_app_description_graph(again.app_desc, LINES) == APPLICATION == decode_app_description(order, LINES)
    assert differences(again.app_desc, read.opaque) == []

    submitted = encode(RequestSubmitDriver(DRIVER), line)
    found = decode_driver_description(submitted, LINES)
    assert found == DRIVER
    assert found.opaque is not None
    launch = encode(LaunchDriver("driver-1", found), line)
    passed = decode_driver_description(launch, LINES)
    assert passed == DRIVER
    assert differences(passed.opaque, found.opaque) == []


def test_description_cannot_be_sent_to_another_version() -> None:
    read = decode_app_description(encode(RegisterApplication(APPLICATION, MASTER), OLDEST), LINES)
    assert read.opaque is not None
    with pytest.raises(MessageError, match=r"cannot send .* from a different Spark version to Spark 4"):
        encode(LaunchExecutor("u", "a", 1, 0, read.opaque, 2, 512), NEWEST)
    other = decode_driver_description(encode(RequestSubmitDriver(DRIVER), NEWEST), LINES)
    with pytest.raises(MessageError, match=r"from a different Spark version to Spark 3\.5"):
        encode(LaunchDriver("d", other), OLDEST)
    with pytest.raises(MessageError, match=r"expected .*ApplicationDescription, got"):
        encode(LaunchExecutor("u", "a", 1, 0, other.opaque, 2, 512), NEWEST)  # type: ignore[arg-type]


def test_nested_classes_are_checked_for_version_mismatch() -> None:
    """ApplicationDescription is the same class in Spark 4.0 and 4.3, but its ResourceProfile differs."""
    java = "org.apache.spark.deploy.ApplicationDescription"
    older = LINES.find_version_by_name("4.0")
    assert older
    assert older.class_metadata(java).suid == NEWEST.class_metadata(java).suid
    read = decode_app_description(encode(RegisterApplication(APPLICATION, MASTER), older), LINES)
    assert read.opaque
    with pytest.raises(MessageError, match=r"ResourceProfile from a different Spark version to Spark 4\.3"):
        encode(LaunchExecutor("u", "a", 1, 0, read.opaque, 2, 512), NEWEST)


def test_encoding_does_not_modify_shared_nodes() -> None:
    first = [encode(message, NEWEST) for message in ALL]
    assert [encode(message, NEWEST) for message in ALL] == first


def test_jvm_options_distinguish_versions_with_identical_classes() -> None:
    """Spark 4.1 and 4.2 have the same serialVersionUIDs, but 4.2 passes one more JVM option to executors."""
    for name, options in (("4.1", ("-Dx=y",)), ("4.2", ("-Dx=y", "--sun-misc-unsafe-memory-access=allow"))):
        line = LINES.find_version_by_name(name)
        assert line
        described = dataclasses.replace(APPLICATION, command=dataclasses.replace(COMMAND, java_opts=options))
        _, fits = decode(encode(RegisterApplication(described, MASTER), line), LINES)
        assert [one.name for one in fits] == [name]
    assert [one.name for one in decode(encode(RegisterApplication(APPLICATION, MASTER), NEWEST), LINES)[1]] == ["4.3"]


# --- resource profiles


def test_built_in_resources_are_not_custom() -> None:
    amounts = {"memoryOverhead": 1, "pyspark.memory": 2, "offHeap": 3, "gpu": 4}
    request = messages.RequestExecutors("a", ((Profile(1, 2, None, amounts), 5),))
    back, _ = decode(encode(request, NEWEST), LINES)
    custom = {"gpu": amounts.pop("gpu")}
    assert back == messages.RequestExecutors("a", ((Profile(1, 2, None, custom, amounts), 5),))


# --- input that Spark never sends


def test_unknown_classes() -> None:
    desc = ClassDesc("org.example.Thing$", 1, 2)
    assert decode(writer.serialize(JavaObject(desc, [ClassData()])), LINES) == (Unknown("org.example.Thing$"), LINES.all_versions())
    assert decode(writer.serialize("text"), LINES)[0] == "text"
    assert decode(writer.serialize(None), LINES)[0] is None
    assert isinstance(decode(writer.serialize(JavaArray(ClassDesc("[B", 1, 2), b"x")), LINES)[0], Unknown)
    builder = Builder(NEWEST)
    assert decode(writer.serialize(builder.java_integer(-7)), LINES)[0] == -7
    assert isinstance(decode(writer.serialize(builder.new_java_object(messages.DEPLOY + "DecommissionWorkers", {})), LINES)[0], Unknown)
    proxy = builder.scala_singleton(messages.DEPLOY + "RegisterWorker")  # RegisterWorker is not a singleton.
    assert isinstance(decode(writer.serialize(proxy), LINES)[0], Unknown)


def test_class_names_cannot_inject_log_lines() -> None:
    desc = ClassDesc("a\nb" + "x" * 1000, 1, 2)
    found = codec._graph_to_message(DecodeState(LINES), JavaObject(desc, [ClassData()]))
    assert isinstance(found, Unknown)
    assert found.java_name.startswith("a\\nbxx")
    assert len(found.java_name) <= 100
    with pytest.raises(MessageError, match=r"not a supported Map class") as caught:
        scala.read_map_entries(JavaObject(desc, [ClassData()]), scala.Budget())
    assert "\n" not in str(caught.value)


def test_unknown_spark_version_is_rejected() -> None:
    root = reader.deserialize(encode(messages.KillDriver("d"), NEWEST))
    root.desc.suid += 1
    with pytest.raises(MessageError, match=rf"unknown Spark version: .*KillDriver has serialVersionUID {root.desc.suid}"):
        decode(writer.serialize(root), LINES)


def test_classes_from_two_versions_are_rejected() -> None:
    root = reader.deserialize(encode(messages.Heartbeat("w", MASTER), NEWEST))
    root.data[-1].values["worker"] = reader.deserialize(encode(messages.Heartbeat("w", MASTER), OLDEST)).get_field("worker")
    with pytest.raises(MessageError, match="from a different Spark version than the rest"):
        decode(writer.serialize(root), LINES)


def test_invalid_java_stream_is_rejected() -> None:
    for data in (b"", b"\xac\xed\x00\x05", b"GET / HTTP/1.1", b"\xac\xed\x00\x05\x73"):
        with pytest.raises(StreamError):
            decode(data, LINES)


def test_fields_left_out_have_defaults_and_unknown_ones_are_ignored() -> None:
    desc = LINES.newest_version.class_metadata(messages.DEPLOY + "ExecutorAdded")
    some = ClassDesc(desc.name, desc.suid, desc.flags, (Field("I", "cores"), Field("L", "news", "Ljava/lang/Object;")))
    back, _ = decode(writer.serialize(JavaObject(some, [ClassData({"cores": 3, "news": None})])), LINES)
    assert back == messages.ExecutorAdded(0, "", "", 3, 0)


STRANGE: tuple[Node, ...] = (
    None,
    True,
    -1,
    1 << 40,
    1.5,
    "text",
    "x" * (1 << 20),
    JavaArray(ClassDesc("[Ljava.lang.Object;", 1, 2), ["x", 1, None]),
    JavaArray(ClassDesc("[B", 1, 2), b"xyz"),
    JavaObject(ClassDesc("org.example.Thing", 1, 2), [ClassData({"value": 1})]),
    Builder(NEWEST).scala_list(["x", None, 1]),
    Builder(NEWEST).scala_map([(None, None), (1, 2), ("x", "y"), ("a", 1), ("b", None)]),
    Builder(NEWEST).scala_option("x", True),
    Builder(NEWEST).java_integer(3),
)


def test_wrong_values_in_any_field() -> None:
    """Put each kind of value in each field of each message. Decoding must succeed or raise MessageError."""
    refused = 0
    for message in ALL:
        root = reader.deserialize(encode(message, NEWEST))
        for node in nodes(root):
            for part in node.data:
                for name, value in list(part.values.items()):
                    for strange in STRANGE:
                        part.values[name] = strange
                        refused += refuses(root)
                    part.values[name] = value
                for at, value in enumerate(list(part.annotations)):
                    for strange in STRANGE[:6]:
                        part.annotations[at] = strange
                        refused += refuses(root)
                    part.annotations[at] = value
        assert not refuses(root)
    assert refused > 1000


def refuses(root: Node) -> bool:
    try:
        codec._graph_to_message(DecodeState(LINES), root)
    except MessageError as error:
        assert "xxxx" not in str(error)
        return True
    return False


def test_shared_nodes_count_against_the_budget() -> None:
    """A stream of a few hundred kilobytes can describe 100,000 executors that share one map with 100,000 entries."""
    builder = Builder(NEWEST)
    shared = builder.new_java_object(
        "org.apache.spark.resource.ResourceInformation", {"addresses": builder.java_string_array(["0"] * 50_000)}
    )
    answer = builder.new_java_object(
        messages.DEPLOY + "WorkerDriverStateResponse", {"driverId": "d", "resources": builder.scala_map([("gpu", shared)])}
    )
    many = builder.scala_list([answer] * 50_000)
    root = builder.new_java_object(messages.DEPLOY + "WorkerSchedulerStateResponse", {"id": "w", "driverResponses": many})
    with pytest.raises(MessageError, match="too many elements"):
        codec._graph_to_message(DecodeState(LINES), root)


def test_lone_surrogates_are_replaced() -> None:
    root = reader.deserialize(encode(messages.KillDriver("d"), NEWEST))
    root.data[-1].values["driverId"] = "a\ud800b"
    assert codec._graph_to_message(DecodeState(LINES), root) == messages.KillDriver("a?b")


def test_secrets_are_never_shown() -> None:
    secret = dataclasses.replace(COMMAND, environment={"PASSWORD": SECRET}, java_opts=(f"-Dpassword={SECRET}",))
    shown = dataclasses.replace(APPLICATION, command=secret)
    read = decode_app_description(encode(RegisterApplication(shown, MASTER), NEWEST), LINES)
    assert read.command.environment == {"PASSWORD": SECRET}
    assert SECRET not in repr(read)
    root = reader.deserialize(encode(RequestSubmitDriver(dataclasses.replace(DRIVER, command=secret)), NEWEST))
    for node in nodes(root):
        for part in node.data:
            for name, value in list(part.values.items()):
                for strange in (SECRET, JavaObject(ClassDesc("a.B", 1, 2), [ClassData({"x": SECRET})])):
                    part.values[name] = strange
                    try:
                        codec._graph_to_message(DecodeState(LINES), root)
                    except MessageError as error:
                        assert SECRET not in str(error)
                    part.values[name] = value


def test_strategies_cover_every_message_type() -> None:
    assert set(CLASSES) | {LaunchExecutor} == set(typing.get_args(Message))
