"""The Java stream writer matches Java's output for blocks, strings and descriptors, and rejects invalid graphs."""

from __future__ import annotations

from typing import Any

import pytest

from sparkd.rpc.java.graph import (
    SC_WRITE_METHOD,
    Block,
    ClassData,
    ClassDesc,
    Field,
    JavaArray,
    JavaClass,
    JavaEnum,
    JavaObject,
    StreamError,
)
from sparkd.rpc.java.reader import deserialize
from sparkd.rpc.java.writer import serialize

OBJECT = "Ljava/lang/Object;"
OBJECTS = ClassDesc("[Ljava.lang.Object;", 1, 2)


def one(code: str, value: Any, flags: int = 2) -> JavaObject:
    """Return an object with one field."""
    field = Field(code, "x", OBJECT if code == "L" else "")
    return JavaObject(ClassDesc("a.A", 1, flags, (field,)), [ClassData({"x": value})])


def body(node: Any) -> bytes:
    return serialize(node)[4:]


def test_output_matches_the_specification_example() -> None:
    """The expected bytes are Java's output for one of the two LinkedItem objects in section 6.4.2 of the specification."""
    desc = ClassDesc("List", 0x69C88A157EB8C9CA, 2, (Field("I", "value"), Field("L", "next", "LList;")))
    second = JavaObject(desc, [ClassData({"value": 19, "next": None})])
    first = JavaObject(desc, [ClassData({"value": 17, "next": second})])
    expected = "73720004 4c697374 69c88a15 7eb8c9ca 0200 0249 0005 76616c75 654c 0004 6e657874 7400 064c4c69 73743b 7870 00000011"
    expected += "7371 007e0000 00000013 70"
    assert body(first).hex() == expected.replace(" ", "")


def test_block_data_is_split_like_java() -> None:
    node = one("I", 1, 2 | SC_WRITE_METHOD)
    node.data[0].annotations = [Block(b"a" * 200), Block(b"b" * 55)]
    assert b"\x77\xff" + b"a" * 200 + b"b" * 55 + b"\x78" in serialize(node)
    node.data[0].annotations = [Block(b"a" * 256)]
    assert b"\x7a\x00\x00\x01\x00" + b"a" * 256 + b"\x78" in serialize(node)
    node.data[0].annotations = [Block(b"a" * 1025)]
    assert b"\x7a\x00\x00\x04\x00" + b"a" * 1024 + b"\x77\x01a\x78" in serialize(node)
    node.data[0].annotations = [Block(b""), None, Block(b"")]
    assert serialize(node).endswith(b"\x00\x00\x00\x01\x70\x78")


def test_strings() -> None:
    assert body("a\x00\u20ac\U0001f600") == b"\x74\x00\x0ca\xc0\x80\xe2\x82\xac\xed\xa0\xbd\xed\xb8\x80"
    assert body("x" * 65535)[:3] == b"\x74\xff\xff"
    assert body("\x00" * 32768)[:9] == b"\x7c" + (65536).to_bytes(8, "big")
    assert body(JavaArray(OBJECTS, ["", "", "a", "a"])).endswith(b"\x74\x00\x00\x71\x00\x7e\x00\x02\x74\x00\x01a\x71\x00\x7e\x00\x03")


def test_an_enum_constant_is_a_new_string_as_in_java() -> None:
    desc = ClassDesc("e.E", 0, 0x12, superclass=ClassDesc("java.lang.Enum", 0, 0x12))
    stream = body(JavaArray(OBJECTS, ["ONE", JavaEnum(desc, "ONE"), "ONE"]))
    assert stream.count(b"\x74\x00\x03ONE") == 2
    assert stream.endswith(b"\x74\x00\x03ONE\x71\x00\x7e\x00\x06")  # Java refers to the newest copy of the string.


def test_embedded_graph_shares_descriptors() -> None:
    stream = serialize(one("L", None))
    graft, again = deserialize(stream), deserialize(stream)
    whole = JavaArray(OBJECTS, [graft, again])
    assert serialize(whole).count(b"a.A") == 1
    again.desc.fields = (Field("L", "x", "Ljava/lang/String;"),)
    assert serialize(whole).count(b"a.A") == 2
    again.desc.fields, again.desc.superclass = graft.desc.fields, ClassDesc("a.B", 1, 2)
    again.data.insert(0, ClassData())
    assert serialize(whole).count(b"a.A") == 2


CYCLE = ClassDesc("a.Cycle", 1, 2)
CYCLE.superclass = CYCLE
DEEP: ClassDesc | None = None
for _ in range(102):
    DEEP = ClassDesc("a.Deep", 1, 2, superclass=DEEP)
assert DEEP is not None

WRONG = [
    (one("I", 2**31), "out of range"),
    (one("I", "text"), "out of range"),
    (one("F", 1e300), "out of range"),
    (one("C", -1), "out of range"),
    (one("L", 5), "expected a Java object, got int"),
    (one("L", True), "expected a Java object, got bool"),
    (one("L", Block(b"")), "expected a Java object, got Block"),
    (JavaObject(one("I", 1).desc, [ClassData()]), "a.A object: a value is missing"),
    (JavaObject(one("I", 1).desc, []), "data for 0 classes, expected 1"),
    (JavaObject(one("I", 1).desc, [ClassData({"x": 1}, [None])]), "annotations, but its class does not write"),
    (JavaObject(ClassDesc("a.A", 1, 2, (Field("L", "x", OBJECT), Field("I", "y")))), "primitive field must not follow"),
    (JavaObject(ClassDesc("a.A", 2**63, 2)), "serialVersionUID"),
    (JavaObject(ClassDesc("n" * 65536, 1, 2)), "name of 65536 bytes"),
    (JavaArray(ClassDesc("[B", 1, 2), [1]), "elements of the wrong type"),
    (JavaArray(ClassDesc("[I", 1, 2), b"1"), "elements of the wrong type"),
    (JavaArray(ClassDesc("[S", 1, 2), [40000]), "out of range"),
    (JavaArray(ClassDesc("a.A", 1, 2), [None]), "a.A is not an array class"),
    (JavaObject(CYCLE), "superclasses"),
    (JavaObject(DEEP), "superclasses"),
    (5, "expected a Java object, got int"),
    (b"bytes", "expected a Java object, got bytes"),
]


@pytest.mark.parametrize(("node", "why"), WRONG, ids=[why for _, why in WRONG])
def test_invalid_graph_is_rejected(node: Any, why: str) -> None:
    with pytest.raises(StreamError, match=why):
        serialize(node)


def test_reader_accepts_unusual_writer_output() -> None:
    for node in (JavaClass(ClassDesc("int", 0, 0)), JavaArray(ClassDesc("[Z", 1, 2), [True, False]), ClassDesc("a.A", -1, 2), None, ""):
        assert serialize(deserialize(serialize(node))) == serialize(node)
