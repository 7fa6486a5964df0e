"""Graphs survive a round trip through the Java stream writer and reader, and recorded Spark messages are rewritten unchanged."""

from __future__ import annotations

import base64
import copy
import json
from pathlib import Path
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.daemons.java_graphs import FIXTURES, difference, random_graph, recorded
from support.random_budget import scale_to_budget

from sparkd.rpc.java.graph import Block, ClassData, ClassDesc, Field, JavaArray, JavaObject, Limits
from sparkd.rpc.java.reader import deserialize
from sparkd.rpc.java.writer import serialize

#: These recordings contain equal but distinct strings, which Java writes twice and our writer writes once (see java/writer.py).
EQUAL_STRINGS = {"RegisterApplication", "RegisterWorker"}


def named(path: Path) -> str:
    return f"{path.parent.name}-{path.stem}"


def test_recorded_messages_exist() -> None:
    assert len([path for path in recorded() if path.parent.name in ("3.5.6", "4.0.1")]) == 20


@pytest.mark.parametrize("path", recorded(), ids=named)
def test_recorded_messages_round_trip(path: Path) -> None:
    stream = path.read_bytes()
    graph = deserialize(stream)
    written = serialize(graph)
    assert difference(graph, deserialize(written)) is None
    assert written == serialize(deserialize(written))
    assert written == stream or len(written) < len(stream)
    if path.parent.name in ("3.5.6", "4.0.1"):
        assert (written == stream) == (path.stem not in EQUAL_STRINGS)


@pytest.mark.parametrize("path", sorted(FIXTURES.glob("scala-*.json")), ids=lambda path: path.stem)
def test_scala_collections_round_trip_unchanged(path: Path) -> None:
    """These classes define writeObject, so they exercise blocks, elements and end markers."""
    streams = {name: base64.b64decode(raw) for name, raw in json.loads(path.read_text()).items()}
    assert len(streams) > 40
    assert [name for name, stream in streams.items() if serialize(deserialize(stream)) != stream] == []


@settings(deadline=None, max_examples=scale_to_budget(150))
@given(st.randoms(use_true_random=False), st.integers(1, 30))
def test_random_graphs_round_trip(random: Random, nodes: int) -> None:
    graph = random_graph(random, nodes)
    written = serialize(graph)
    again = deserialize(written)
    assert difference(graph, again) is None
    assert serialize(again) == written


def test_shared_nodes_stay_shared() -> None:
    desc = ClassDesc("a.Pair", 1, 2, (Field("L", "one", "Ljava/lang/Object;"), Field("L", "two", "Ljava/lang/Object;")))
    pair = deserialize(serialize(_pair(desc)))
    assert pair.get_field("one") is pair.get_field("two") is not pair
    assert pair.get_field("one").get_field("one") is pair


def _pair(desc: ClassDesc) -> JavaObject:
    outer, inner = JavaObject(desc), JavaObject(desc)
    outer.data = [ClassData({"one": inner, "two": inner})]
    inner.data = [ClassData({"one": outer, "two": None})]
    return outer


def test_deep_graphs_do_not_hit_the_recursion_limit() -> None:
    desc = ClassDesc("[Ljava.lang.Object;", -8012369246846506644, 2)
    graph = JavaArray(desc, [])
    for _ in range(30_000):
        graph = JavaArray(desc, [graph])
    stream = serialize(graph)
    assert difference(graph, deserialize(stream, Limits(depth=40_000))) is None


@pytest.mark.parametrize(
    "change",
    [
        lambda graph: graph.data[0].values.update(driver=None),
        lambda graph: setattr(graph.desc, "suid", 5),
        lambda graph: graph.data[0].values["appDescription"].data[0].values.update(name="other"),
        lambda graph: graph.data[0].values["driver"].data[1].annotations.append(Block(b"x")),
        lambda graph: graph.data[0].values["driver"].data.pop(),
        lambda graph: graph.data[0].values.update(appDescription=graph.data[0].values["driver"]),
        lambda graph: graph.data[0].values["driver"].data[1].values.update(endpointAddress=copy.deepcopy(graph)),
    ],
)
def test_graph_comparison_detects_differences(change: object) -> None:
    """The tests above depend on this helper."""
    stream = (FIXTURES / "3.5.6" / "RegisterApplication.bin").read_bytes()
    one, other = deserialize(stream), deserialize(stream)
    assert difference(one, other) is None
    change(other)  # type: ignore[operator]
    assert difference(one, other) is not None
    assert difference(other, one) is not None


def test_graph_comparison_detects_different_sharing() -> None:
    desc = ClassDesc("[Ljava.lang.Object;", 1, 2)
    inner, twin = JavaArray(desc, []), JavaArray(desc, [])
    one, two = JavaArray(desc, [inner, inner]), JavaArray(desc, [inner, twin])
    assert difference(one, two) is not None
    assert difference(two, one) is not None
