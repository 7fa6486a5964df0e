"""Reading Scala collections recorded from real JVMs (capture_rpc.py), and rejecting malformed collections."""

from __future__ import annotations

import base64
import json
from pathlib import Path

import pytest

from sparkd.rpc.java import reader, writer
from sparkd.rpc.java.graph import Block, ClassData, ClassDesc, JavaArray, JavaClass, JavaEnum, JavaObject, Node
from sparkd.rpc.spark import scala
from sparkd.rpc.spark.build import Builder
from sparkd.rpc.spark.messages import MessageError
from sparkd.rpc.suid.lines import SparkVersion, SparkVersions

FIXTURES = Path(__file__).parents[1] / "fixtures" / "spark-rpc"
LINES = SparkVersions()
RECORDED = {
    f"{name}-{version}": base64.b64decode(stream)
    for version in ("2.12", "2.13")
    for name, stream in json.loads((FIXTURES / f"scala-{version}.json").read_text()).items()
}
BUILDERS = [Builder(line) for line in LINES.all_versions()]


def test_recorded_collections() -> None:
    """Names are kind-class-size. The kinds: seq (numbers from 0), from40 (from 40), text (numbers as strings), map (k0 -> 0)."""
    assert len(RECORDED) > 80
    for name, stream in RECORDED.items():
        kind, _, size, _ = name.split("-")
        node = reader.deserialize(stream)
        count = range(int(size))
        if kind == "map":
            found = {scala.read_string(key): scala.read_integer(value) for key, value in scala.read_map_entries(node, scala.Budget())}
            assert found == {f"k{n}": n for n in count}, name
        elif kind == "text":
            assert [scala.read_string(one) for one in scala.read_sequence(node, scala.Budget())] == [str(n) for n in count], name
        else:
            first = int(kind.removeprefix("from").removeprefix("seq") or 0)
            assert [scala.read_integer(one) for one in scala.read_sequence(node, scala.Budget())] == [first + n for n in count], name


@pytest.mark.parametrize("builder", BUILDERS, ids=lambda one: one.line.name)
def test_built_collections_can_be_read(builder: Builder) -> None:
    for size in (0, 1, 2, 3, 4, 5, 40):
        numbers = [builder.java_integer(n) for n in range(size)]
        back = reader.deserialize(writer.serialize(builder.scala_list(numbers)))
        assert [scala.read_integer(one) for one in scala.read_sequence(back, scala.Budget())] == list(range(size))
        back = reader.deserialize(writer.serialize(builder.scala_map([(str(n), one) for n, one in enumerate(numbers)])))
        assert {key: scala.read_integer(one) for key, one in scala.read_map_entries(back, scala.Budget())} == {
            str(n): n for n in range(size)
        }
    assert scala.read_option(reader.deserialize(writer.serialize(builder.scala_option(None, False)))) is None
    assert scala.read_option(reader.deserialize(writer.serialize(builder.scala_option("x", True)))) == "x"
    assert scala.read_duration_s(reader.deserialize(writer.serialize(builder.scala_duration(120)))) == 120.0
    assert scala.read_boolean(reader.deserialize(writer.serialize(builder.java_boolean(True)))) is True
    module = "org.apache.spark.deploy.ExecutorState$"
    assert scala.read_enum_id(reader.deserialize(writer.serialize(builder.scala_enum_value(module, 5))), module) == 5
    assert scala.singleton_class_name(reader.deserialize(writer.serialize(builder.scala_singleton(module)))) == module
    assert scala.read_exception_message(reader.deserialize(writer.serialize(builder.java_exception("boom")))) == "boom"


def test_built_collections_match_recordings() -> None:
    """Lists and maps have exactly the form that Scala writes."""
    from support.daemons.spark_messages import differences

    for version, line in (("2.12", LINES.all_versions()[0]), ("2.13", LINES.newest_version)):
        builder = Builder(line)
        for size in (0, 1, 5):
            recorded = reader.deserialize(RECORDED[f"seq-immutable.List-{size}-{version}"])
            assert differences(builder.scala_list([builder.java_integer(n) for n in range(size)]), recorded) == []
        for size in (0, 1, 2, 3, 4):
            recorded = reader.deserialize(RECORDED[f"map-immutable.Map-{size}-{version}"])
            assert differences(builder.scala_map([(f"k{n}", builder.java_integer(n)) for n in range(size)]), recorded) == []
        recorded = reader.deserialize(RECORDED[f"map-immutable.Map-5-{version}"])
        order = [(key, scala.read_integer(value)) for key, value in scala.read_map_entries(recorded, scala.Budget())]
        assert differences(builder.scala_map([(key, builder.java_integer(value)) for key, value in order]), recorded) == []


def test_null_is_read_as_the_default_value() -> None:
    assert (scala.read_string(None), scala.read_integer(None), scala.read_boolean(None), scala.read_option(None)) == ("", 0, False, None)
    assert list(scala.read_sequence(None, scala.Budget())) == list(scala.read_map_entries(None, scala.Budget())) == []


def thing(name: str, **values: Node) -> JavaObject:
    return JavaObject(ClassDesc(name, 1, 2), [ClassData(dict(values))])


def noted(name: str, *annotations: Node) -> JavaObject:
    return JavaObject(ClassDesc(name, 1, 3), [ClassData({}, list(annotations))])


def block(*numbers: int) -> Block:
    return Block(b"".join(number.to_bytes(4, "big", signed=True) for number in numbers))


OBJECTS = ClassDesc("[Ljava.lang.Object;", 1, 2)
END = noted(scala.LIST_END)


def deep_wrappers() -> JavaObject:
    node = noted("java.util.ArrayList", block(0))
    for _ in range(100_000):
        node = thing("scala.collection.convert.Wrappers$JListWrapper", underlying=node)
    return node


def endless() -> JavaObject:
    cell = thing("scala.collection.immutable.$colon$colon", head=1)
    cell.data[0].values["next"] = cell
    return cell


BROKEN: dict[str, Node] = {
    "a number": 3,
    "an unknown class": thing("org.example.Things"),
    "an unknown one of Scala's": thing("scala.collection.immutable.RedBlackTree", count=3),
    "a List without its end": noted(scala.LIST_PROXY, 1, 2),
    "an empty List without its end": noted(scala.LIST_PROXY),
    "bytes in a List": noted(scala.LIST_PROXY, block(1), END),
    "a proxy without its size": noted(scala.DEFAULT_PROXY, 1),
    "a proxy with half a size": noted(scala.DEFAULT_PROXY, Block(b"\0\0"), 1),
    "a proxy of another size": noted(scala.DEFAULT_PROXY, block(2), 1),
    "a proxy without its end": noted(scala.DEFAULT_PROXY, block(-1), 1),
    "an array shorter than it says": thing("scala.collection.mutable.ArrayBuffer", size0=3, array=JavaArray(OBJECTS, [1])),
    "an array of negative size": thing("scala.collection.mutable.ArrayBuffer", size0=-1, array=JavaArray(OBJECTS, [1])),
    "an array that is none": thing("scala.collection.mutable.ArrayBuffer", size0=1, array="text"),
    "a Vector of a billion": thing("scala.collection.immutable.Vector", startIndex=0, endIndex=1 << 30, focus=0),
    "a Vector backwards": thing("scala.collection.immutable.Vector", startIndex=4, endIndex=1, focus=0),
    "a Vector without its array": thing("scala.collection.immutable.Vector", startIndex=0, endIndex=1, focus=0),
    "a Vector with a wild focus": thing("scala.collection.immutable.Vector", startIndex=0, endIndex=1, focus=-1),
    "a Range of a billion": thing("scala.collection.immutable.Range", start=0, end=1 << 30, step=1),
    "a Range that stands still": thing("scala.collection.immutable.Range", start=0, end=1, step=0),
    "a List that never ends": endless(),
    "wrappers in wrappers": deep_wrappers(),
    "a proxy of no class": thing(scala.MODULE_PROXY, moduleClass="scala.None$"),
    "a proxy of another class": thing(scala.MODULE_PROXY, moduleClass=JavaClass(ClassDesc("scala.None$", 1, 2))),
}


@pytest.mark.parametrize("name", BROKEN)
def test_broken_sequences(name: str) -> None:
    with pytest.raises(MessageError):
        scala.read_sequence(BROKEN[name], scala.Budget())


BROKEN_MAPS: dict[str, Node] = {
    "a string": "text",
    "a List": noted(scala.LIST_PROXY, END),
    "of five": thing(scala.SMALL_MAP + "5", key1=1),
    "without its size": noted(scala.HASH_MAP_PROXY, "k", 1),
    "of another size": noted(scala.HASH_MAP_PROXY, block(2), "k", 1),
    "with half an entry": noted(scala.HASH_MAP_PROXY, block(1), "k"),
    "with a short head": noted("scala.collection.mutable.HashMap", block(750), "k", 1),
    "of no tuples": noted(scala.DEFAULT_PROXY, block(1), "k"),
}


@pytest.mark.parametrize("name", BROKEN_MAPS)
def test_broken_maps(name: str) -> None:
    with pytest.raises(MessageError):
        list(scala.read_map_entries(BROKEN_MAPS[name], scala.Budget()))


def test_unknown_collections_are_named() -> None:
    with pytest.raises(MessageError, match=r"scala\.collection\.immutable\.TreeMap is not a supported Map"):
        scala.read_map_entries(thing("scala.collection.immutable.TreeMap"), scala.Budget())
    with pytest.raises(MessageError, match=r"scala\.collection\.immutable\.Queue is not a supported Seq"):
        scala.read_sequence(thing("scala.collection.immutable.Queue"), scala.Budget())


def test_value_of_another_enumeration_is_rejected(line: SparkVersion = LINES.newest_version) -> None:
    node = Builder(line).scala_enum_value("org.apache.spark.deploy.ExecutorState$", 1)
    with pytest.raises(MessageError, match=r"expected a value of .*DriverState\$, got a value of .*ExecutorState\$"):
        scala.read_enum_id(node, "org.apache.spark.deploy.master.DriverState$")
    with pytest.raises(MessageError):
        scala.read_enum_id("RUNNING", "org.apache.spark.deploy.ExecutorState$")


def test_numbers_are_type_checked() -> None:
    for wrong in (True, 1.0, "1", 1 << 31, -(1 << 31) - 1, thing("java.lang.Integer", value=True), thing("java.lang.Integer")):
        with pytest.raises(MessageError):
            scala.read_integer(wrong)
    assert scala.read_integer(thing("java.lang.Long", value=1 << 40), 64) == 1 << 40
    for wrong in (1, "true", thing("java.lang.Boolean", value=1)):
        with pytest.raises(MessageError):
            scala.read_boolean(wrong)
    with pytest.raises(MessageError):
        scala.read_duration_s(thing("scala.concurrent.duration.FiniteDuration", length=1, unit=JavaEnum(OBJECTS, "YEARS")))


def test_exceptions() -> None:
    throwable = ClassDesc("java.lang.Throwable", 1, 3)
    refused = JavaObject(ClassDesc("java.io.IOException", 1, 2, (), throwable), [ClassData({"detailMessage": "no"}), ClassData()])
    assert scala.read_exception_message(refused) == "java.io.IOException: no"
    refused.data[0].values["detailMessage"] = None
    assert scala.read_exception_message(refused) == "java.io.IOException"
    with pytest.raises(MessageError):
        scala.read_exception_message(thing("java.lang.String"))
