"""Small streams that would be expensive to decode, because they refer to one object or string many times."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest
from support.daemons.counted_steps import steps

from sparkd.rpc.java import reader, writer
from sparkd.rpc.java.graph import SC_SERIALIZABLE, ClassData, ClassDesc, Field, JavaObject, StreamError
from sparkd.rpc.spark import codec, scala
from sparkd.rpc.spark import messages as sm
from sparkd.rpc.spark.build import Builder
from sparkd.rpc.suid.lines import SparkVersions

LINES = SparkVersions()
LINE = LINES.newest_version
BUILD = Builder(LINE)
WORKER = sm.WorkerLatestState("w", (sm.ExecutorDesc("a", 1, 0, 1, 1, "RUNNING"),), ())
DRIVER = sm.RequestSubmitDriver(sm.DriverDesc("j", 1, 1, False, sm.Command("M", ("a",))))
TOTALS = sm.RequestExecutors("a", ((sm.Profile(0, 1, 1), 1),))


def graph(message: sm.Message) -> JavaObject:
    return reader.deserialize(codec.encode(message, LINE))  # type: ignore[no-any-return]


def put(node: JavaObject, name: str, value: Any) -> None:
    next(part for part in node.data if name in part.values).values[name] = value


def many_executors() -> JavaObject:
    root = graph(WORKER)
    (one,) = scala.read_sequence(root.get_field("executors"), scala.Budget())
    put(root, "executors", BUILD.scala_list([one] * 120_000))
    return root


def many_profiles() -> JavaObject:
    root = graph(TOTALS)
    pairs = list(scala.read_map_entries(root.get_field("resourceProfileToTotalExecs"), scala.Budget()))
    put(root, "resourceProfileToTotalExecs", BUILD.scala_map(pairs * 20_000))
    return root


def long_text(text: str) -> Callable[[], JavaObject]:
    def make() -> JavaObject:
        root = graph(DRIVER)
        put(root.get_field("driverDescription").get_field("command"), "arguments", BUILD.scala_list([text] * 20_000))
        return root

    return make


@pytest.mark.parametrize("make", [many_executors, many_profiles, long_text("é" * 20_000), long_text("a" * 60_000)])
def test_each_reference_counts_against_the_budget(make: Callable[[], JavaObject]) -> None:
    """Without the budget, these would block the event loop for 0.5 s to minutes, or expand to gigabytes of text."""
    stream = writer.serialize(make())
    assert len(stream) < 700_000
    with pytest.raises(sm.MessageError, match="too m"):
        codec.decode(stream, LINES)


def test_shared_object_is_decoded_once() -> None:
    root = graph(WORKER)
    (one,) = scala.read_sequence(root.get_field("executors"), scala.Budget())
    put(root, "executors", BUILD.scala_list([one] * 10_000))
    read, _ = codec.decode(writer.serialize(root), LINES)
    assert isinstance(read, sm.WorkerLatestState) and len(read.executors) == 10_000 and len(set(map(id, read.executors))) == 1


def test_missing_field_lookup_is_fast_in_an_object_with_many_fields() -> None:
    def cost(count: int) -> int:
        fields = tuple(Field("I", f"x{n}") for n in range(count))
        desc: ClassDesc | None = None
        for level in range(15):
            desc = ClassDesc(f"C{level}", 1, SC_SERIALIZABLE, fields, desc)
        assert desc is not None
        root = reader.deserialize(writer.serialize(_filled(JavaObject(desc, []))))
        assert root.get_field("amount", 7) == 7  # The first lookup scans all fields and caches the result.
        return steps(lambda: root.get_field("amount", 7))

    assert cost(900) == cost(1)
    mangled = ClassDesc(
        "D", 1, SC_SERIALIZABLE, (Field("I", "a$b$$amount"),), ClassDesc("E", 1, SC_SERIALIZABLE, (Field("I", "c$$amount"),))
    )
    below = _filled(JavaObject(mangled, []))
    below.data[1].values["a$b$$amount"] = 3
    assert below.get_field("amount") == 3


def _filled(node: JavaObject) -> JavaObject:
    node.data = [ClassData(dict.fromkeys((one.name for one in desc.fields), 0)) for desc in node.desc.class_hierarchy()]
    return node


def test_a_message_over_a_mebibyte_is_not_read() -> None:
    stream = codec.encode(sm.UnregisterApplication("x"), LINE)
    with pytest.raises(StreamError, match="exceeds the limit of 1048576"):
        codec.decode(stream + bytes(1024 * 1024), LINES)


def test_a_large_cluster_and_a_large_application_are_read() -> None:
    reported = tuple(sm.ExecutorDesc(f"app-20260101000000-{n:04d}", n, 0, 4, 4096, "RUNNING") for n in range(2_000))
    state = sm.WorkerLatestState("worker", reported, tuple(f"driver-{n}" for n in range(200)))
    assert codec.decode(codec.encode(state, LINE), LINES)[0] == state
    command = sm.Command(
        "M", ("a",), {f"NAME_{n}": "value" * 4 for n in range(1_000)}, (), (), tuple(f"-Da.b.c{n}=1" for n in range(4_000))
    )
    asked = sm.RequestSubmitDriver(sm.DriverDesc("j", 1, 1, False, command))
    stream = codec.encode(asked, LINE)
    assert codec.decode(stream, LINES)[0] == asked and len(stream) < 256 * 1024
    totals = sm.RequestExecutors("a", tuple((sm.Profile(n, 1, 1), n) for n in range(1_000)))
    assert codec.decode(codec.encode(totals, LINE), LINES)[0] == totals
    killed = sm.KillExecutors("a", tuple(str(n) for n in range(20_000)))
    assert codec.decode(codec.encode(killed, LINE), LINES)[0] == killed
