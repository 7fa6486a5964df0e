"""Tests the Java serialization reader against a real ObjectOutputStream, and the writer against a real ObjectInputStream."""

from __future__ import annotations

import os
import shutil
import struct
import subprocess
from pathlib import Path
from random import Random

import pytest
from helper_files import HELPERS
from java_described import described

from sparkd.rpc.java.graph import Block, ClassData, ClassDesc, Field, JavaArray, JavaClass, JavaEnum, JavaObject, Node
from sparkd.rpc.java.reader import deserialize
from sparkd.rpc.java.writer import serialize

SOURCE = HELPERS / "JavaPeer.java"

NUMBER = ClassDesc("java.lang.Number", -8742448824652078965, 2)
INTEGER = ClassDesc("java.lang.Integer", 1360826667806852920, 2, (Field("I", "value"),), NUMBER)
LONG = ClassDesc("java.lang.Long", 4290774380558885855, 2, (Field("J", "value"),), NUMBER)
DOUBLE = ClassDesc("java.lang.Double", -9172774392245257468, 2, (Field("D", "value"),), NUMBER)
BOOLEAN = ClassDesc("java.lang.Boolean", -3665804199014368530, 2, (Field("Z", "value"),))
CHARACTER = ClassDesc("java.lang.Character", 3786198910865385080, 2, (Field("C", "value"),))
OBJECTS = ClassDesc("[Ljava.lang.Object;", -8012369246846506644, 2)
LIST = ClassDesc("java.util.ArrayList", 8683452581122892189, 3, (Field("I", "size"),))
MAP = ClassDesc("java.util.HashMap", 362498820763181265, 3, (Field("F", "loadFactor"), Field("I", "threshold")))
LINKED = ClassDesc("java.util.LinkedHashMap", 3801124242820219131, 2, (Field("Z", "accessOrder"),), MAP)
UNIT = ClassDesc("java.util.concurrent.TimeUnit", 0, 0x12, superclass=ClassDesc("java.lang.Enum", 0, 0x12))
TEXT = "Ljava/lang/String;"
BASE = ClassDesc("JavaPeer$Base", 11, 2, (Field("I", "number"), Field("L", "text", TEXT)))
HANDLER = ClassDesc("JavaPeer$Handler", 14, 2, (Field("L", "name", TEXT),))
INVOCATION = Field("L", "h", "Ljava/lang/reflect/InvocationHandler;")
PROXY = ClassDesc("java.lang.reflect.Proxy", -2222568056686623797, 2, (INVOCATION,))


def java(mode: str, folder: Path) -> None:
    """Run the peer over the streams of a folder."""
    home = os.environ.get("JAVA_HOME")
    program = str(Path(home) / "bin" / "java") if home else shutil.which("java")
    if program is None or not (Path(program).resolve().parent / "javac").exists():
        pytest.skip("no JDK: the peer is compiled when it is run")
    command = [program, "-Xmx256m", "-XX:TieredStopAtLevel=1", str(SOURCE), mode, str(folder)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr


def boxed(desc: ClassDesc, value: object) -> JavaObject:
    return JavaObject(desc, [ClassData() for _ in desc.class_hierarchy()[1:]] + [ClassData({"value": value})])


def listed(values: list[Node]) -> JavaObject:
    return JavaObject(LIST, [ClassData({"size": len(values)}, [Block(struct.pack(">i", len(values))), *values])])


def mapped(entries: dict[str, Node]) -> JavaObject:
    """Return a LinkedHashMap with the capacity that HashMap.readObject gives it."""
    capacity = 16
    while capacity < int(len(entries) / 0.75 + 1):
        capacity *= 2
    flat = [part for entry in entries.items() for part in entry]
    values = {"loadFactor": 0.75, "threshold": int(capacity * 0.75) if entries else 0}
    return JavaObject(
        LINKED, [ClassData(values, [Block(struct.pack(">ii", capacity, len(entries))), *flat]), ClassData({"accessOrder": False})]
    )


def graphs() -> dict[str, Node]:
    """Return object graphs that are built in Python instead of being read from a stream."""
    cycle = JavaArray(OBJECTS, [])
    inner = listed([cycle, None, "a"])
    cycle.values = [cycle, inner, inner, JavaArray(OBJECTS, [])]
    texts = ["", "\x00", "\U0001f600\u20ac\ud800", "x" * 65535, "x" * 65536, "\U00010000" * 20_000, "\x00" * 70_000]
    proxy = ClassDesc("", 0, 2, superclass=PROXY, interfaces=("java.lang.Runnable", "java.io.Closeable"))
    deep: Node = None
    for _ in range(300):  # Java's own reader recurses
        deep = JavaArray(OBJECTS, [deep])
    days = JavaEnum(UNIT, "DAYS")
    ints = ClassDesc("[I", 5600894804908749477, 2)
    named: dict[str, Node] = {
        "strings": JavaArray(OBJECTS, [*texts, *texts]),
        "cycle": cycle,
        "boxes": listed([boxed(INTEGER, -5), boxed(LONG, 2**62), boxed(DOUBLE, 0.1), boxed(BOOLEAN, True), boxed(CHARACTER, 0xD800)]),
        "map": mapped({f"key{at}": boxed(INTEGER, at) for at in range(50)}),
        "empty": mapped({}),
        "ints": JavaArray(ClassDesc("[[I", 1727100010502261052, 2), [JavaArray(ints, [1, -(2**31)]), JavaArray(ints, []), None]),
        "bytes": JavaArray(ClassDesc("[B", -5984413125824719648, 2), bytes(range(256))),
        "enums": JavaArray(OBJECTS, ["a", JavaEnum(UNIT, "SECONDS"), days, days, "a"]),
        "class": JavaClass(ClassDesc("java.lang.Runnable", 0, 0)),
        "proxy": JavaObject(proxy, [ClassData({"h": JavaObject(HANDLER, [ClassData({"name": "mine"})])}), ClassData()]),
        "deep": deep,
        "date": JavaObject(ClassDesc("java.util.Date", 7523967970034938905, 3), [ClassData({}, [Block(struct.pack(">q", -1))])]),
        "point": JavaObject(ClassDesc("JavaPeer$Point", 13, 12), [ClassData({}, [Block(struct.pack(">i", 9)), "tag"])]),
    }
    return named


def random_collections(random: Random) -> Node:
    """Return lists, maps and arrays that point at each other."""
    made: list[JavaObject | JavaArray] = [
        random.choice((listed([]), mapped({}), JavaArray(OBJECTS, []))) for _ in range(random.randint(1, 12))
    ]
    leaves: list[Node] = [None, "text", "\u00fc\U0001f680", boxed(INTEGER, random.getrandbits(31)), JavaEnum(UNIT, "HOURS")]
    for node in made:
        values = [random.choice([*leaves, *made]) for _ in range(random.choice((0, 1, 5, 20)))]
        if isinstance(node, JavaArray):
            node.values = values
        else:
            node.data = listed(values).data if node.desc is LIST else mapped({f"k{at}": value for at, value in enumerate(values)}).data
    return JavaArray(OBJECTS, list(made))


@pytest.fixture(scope="module")
def javas(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with streams that Java wrote and Java's description of each stream."""
    folder = tmp_path_factory.mktemp("javas")
    java("write", folder)
    return folder


def test_java_streams_are_read_and_rewritten_identically(javas: Path) -> None:
    streams = sorted(javas.glob("*.bin"))
    assert len(streams) == 15
    for path in streams:
        graph = deserialize(path.read_bytes())
        if path.stem == "throwable":
            assert (graph.class_name, graph.get_field("detailMessage")) == ("java.lang.IllegalStateException", "outer")
            assert graph.get_field("cause").get_field("detailMessage") == "inner"
            assert graph.get_field("stackTrace").values[0].get_field("methodName") == "main"
        else:
            assert described(graph) == path.with_suffix(".txt").read_text("ascii"), path.stem
        assert (serialize(graph) == path.read_bytes()) == (path.stem != "equal"), path.stem  # equal strings: see the writer


def test_java_reads_and_rewrites_our_streams_identically(javas: Path, tmp_path: Path) -> None:
    mine = graphs() | {f"random{seed}": random_collections(Random(seed)) for seed in range(60)}  # noqa: S311
    for name, graph in mine.items():
        (tmp_path / f"{name}.bin").write_bytes(serialize(graph))
    equal = deserialize((javas / "equal.bin").read_bytes())
    (tmp_path / "equal.bin").write_bytes(serialize(equal))
    less = JavaObject(ClassDesc("JavaPeer$Base", 11, 2, (Field("L", "text", TEXT),)), [ClassData({"text": "given"})])
    (tmp_path / "less.bin").write_bytes(serialize(less))
    turned = ClassDesc("JavaPeer$Base", 11, 2, (Field("L", "text", TEXT),), ClassDesc("java.util.ArrayList", 1, 3))
    (tmp_path / "wrong.bin").write_bytes(serialize(JavaObject(turned, [ClassData({}, [None]), ClassData({"text": None})])))

    java("read", tmp_path)

    for name, graph in mine.items():
        assert (tmp_path / f"{name}.txt").read_text("ascii") == described(graph), name
        assert (tmp_path / f"{name}.again").read_bytes() == serialize(graph), name
    assert (tmp_path / "equal.txt").read_text("ascii") == described(equal)
    assert (tmp_path / "less.txt").read_text("ascii") == 'JavaPeer$Base{number=Integer:0,text="given",}'
    assert "InvalidClassException" in (tmp_path / "wrong.txt").read_text("ascii")
