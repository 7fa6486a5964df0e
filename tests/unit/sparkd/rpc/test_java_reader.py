"""The Java stream reader rejects malformed, truncated and oversized input with a StreamError that gives the offset."""

from __future__ import annotations

import re
import struct
import time
import tracemalloc
from collections.abc import Callable
from random import Random

import pytest
from support.daemons.java_graphs import FIXTURES, MAGIC

from sparkd.rpc.java import mutf
from sparkd.rpc.java.graph import Block, JavaArray, JavaClass, Limits, StreamError
from sparkd.rpc.java.reader import deserialize

NULL, END, OBJECT, ARRAY, CLASS, ENUM = b"\x70", b"\x78", b"\x73", b"\x75", b"\x76", b"\x7e"
STRING_TYPE = b"\x74" + struct.pack(">H", 18) + b"Ljava/lang/String;"


def utf(text: str) -> bytes:
    raw = mutf.encode(text)
    return struct.pack(">H", len(raw)) + raw


def ref(handle: int) -> bytes:
    return b"\x71" + struct.pack(">I", 0x7E0000 + handle)


def desc(name: str = "a.A", flags: int = 2, fields: bytes = b"", count: int = 0, after: bytes = END + NULL, suid: int = 1) -> bytes:
    return b"\x72" + utf(name) + struct.pack(">qBH", suid, flags, count) + fields + after


def objects(count: int) -> bytes:
    return ARRAY + desc("[Ljava.lang.Object;") + struct.pack(">i", count)


INT = b"I" + utf("x")
TEXT = b"L" + utf("s") + STRING_TYPE
PROXY = b"\x7d" + struct.pack(">I", 1) + utf("i.I") + END + NULL

MALFORMED = [
    ("nothing", b"", "ends in the middle of a value"),
    ("tag that no value has", b"\x6f", "at byte 4: expected a value, got tag 0x6F"),
    ("tag behind the last", b"\x7f", "expected a value, got tag 0x7F"),
    ("exception", b"\x7b", "TC_EXCEPTION"),
    ("block data at the top", b"\x77\x01a", "block data"),
    ("end of block data at the top", END, "block data"),
    ("reset only", b"\x79\x79", "ends in the middle"),
    ("reset within an object", OBJECT + desc(fields=TEXT, count=1) + b"\x79", "reset inside an object"),
    ("reset within annotations", OBJECT + desc(flags=3) + b"\x79", "reset inside an object"),
    ("reset at the end", NULL + b"\x79", "at byte 5: 1 unexpected bytes after the object"),
    ("two objects", NULL + NULL, "1 unexpected bytes after"),
    ("handle of nothing", ref(0), "at byte 4: handle 0 is not assigned"),
    ("handle before the first", b"\x71\x00\x00\x00\x00", "is not assigned"),
    ("field's type before the first", OBJECT + desc(fields=b"L" + utf("x") + b"\x71\0\0\0\0", count=1), "is not assigned yet"),
    ("class before the first", OBJECT + b"\x71\x00\x7d\xff\xff", "handle -1 is not assigned"),
    ("constant before the first", ENUM + desc(flags=0x12, suid=0) + b"\x71\x00\x7d\xff\xff", "handle -1 does not refer to a string"),
    ("null for a class", OBJECT + NULL, "expected a class descriptor, got null"),
    ("object of a string's class", objects(2) + b"\x74\x00\x00" + OBJECT + ref(2), "handle 2 does not refer to a complete class"),
    ("object of a handle that is not given", OBJECT + ref(7), "handle 7 is not assigned"),
    ("object of no class", OBJECT + b"\x74", "expected a class descriptor, got tag 0x74"),
    ("object of an enum's class", OBJECT + desc(flags=0x12, suid=0), "enum class used for an ordinary object: a.A"),
    ("enum of another class", ENUM + desc() + b"\x74\x00\x01A", "enum constant has the non-enum class a.A"),
    ("enum named by a number", ENUM + desc(flags=0x12, suid=0) + NULL, "expected a string, got tag 0x70"),
    ("enum named by an object", ENUM + desc(flags=0x12, suid=0) + ref(0), "handle 0 does not refer to a string"),
    ("enum with a serialVersionUID", ENUM + desc(flags=0x12), "the enum a.A has a serialVersionUID"),
    ("enum with fields", ENUM + desc(flags=0x12, suid=0, fields=INT, count=1), "the enum a.A"),
    ("class that is not serializable", OBJECT + desc(flags=0), "not serializable: a.A"),
    ("superclass that is not serializable", OBJECT + desc(after=END + desc("a.B", flags=0)), "not serializable: a.A"),
    ("externalizable and serializable", OBJECT + desc(flags=6), "both serializable and externalizable"),
    ("externalizable of old", OBJECT + desc(flags=4), "protocol version 1"),
    ("serializable under externalizable", OBJECT + desc(after=END + desc("a.B", flags=12)), "extends an externalizable"),
    ("class without a name", OBJECT + desc(""), "invalid class name of 0 characters"),
    ("class whose name no log can hold", OBJECT + desc("a\n"), "name of 2 characters: a\\n"),
    ("class with a long name", OBJECT + desc("n" * 513), "invalid class name of 513 characters"),
    ("proxy of no name", OBJECT + b"\x7d\0\0\0\x01\0\0", "invalid class name of 0 characters"),
    ("field of no type", OBJECT + desc(fields=b"V" + utf("x"), count=1), "type code 0x56"),
    ("field whose type is null", OBJECT + desc(fields=b"L" + utf("x") + NULL, count=1), "expected a string, got tag 0x70"),
    ("field whose type is a class", OBJECT + desc(fields=b"L" + utf("x") + ref(0), count=1), "a.A has an invalid type signature"),
    ("field whose type is not given", OBJECT + desc(fields=b"L" + utf("x") + ref(9), count=1), "handle 9 is not assigned"),
    ("field whose type is another", OBJECT + desc(fields=b"[" + utf("x") + STRING_TYPE, count=1), "a.A has an invalid type signature"),
    ("field whose type is empty", OBJECT + desc(fields=b"L" + utf("x") + b"\x74\x00\x00", count=1), "invalid type signature"),
    ("fields of one name", OBJECT + desc(fields=INT + INT, count=2), "two fields with the same name"),
    ("primitive field last", OBJECT + desc(fields=TEXT + INT, count=2), "primitive field after"),
    ("superclass of itself", OBJECT + desc(after=END + ref(0)), "handle 0 does not refer to a complete"),
    ("object of its class within that", OBJECT + desc(after=OBJECT + ref(0)), "handle 0 does not refer to a complete"),
    ("proxy of too many interfaces", OBJECT + b"\x7d\xff\xff\xff\xff", "interfaces, but the limit is"),
    ("array of an object's class", ARRAY + desc() + b"\0\0\0\0", "a.A is not an array class"),
    ("array of a proxy", ARRAY + PROXY + b"\0\0\0\0", "is not an array class"),
    ("array of nothing", ARRAY + desc("[") + b"\0\0\0\0", "is not an array class"),
    ("array of void", ARRAY + desc("[V") + b"\0\0\0\0", "is not an array class"),
    ("array of ints and more", ARRAY + desc("[II") + b"\0\0\0\0", "is not an array class"),
    ("array of negative length", ARRAY + desc("[I") + b"\xff\xff\xff\xff", "array length -1 is not"),
    ("array of 2^31 - 1", ARRAY + desc("[J") + b"\x7f\xff\xff\xff", "not between 0 and 1000000"),
    (
        "array longer than the stream",
        ARRAY + desc("[J") + b"\0\x0f\x42\x40" + b"\0" * 100,
        "array of 1000000 elements does not fit in the remaining 100 bytes",
    ),
    ("objects longer than the stream", objects(1000), "array of 1000 elements does not fit in the remaining 0 bytes"),
    ("string that is cut", b"\x74\x00\x05abc", "string ends at byte 12, but the stream has 10 bytes"),
    ("long string of 2^64 - 1", b"\x7c" + b"\xff" * 8, "but the stream has 13 bytes"),
    ("block of negative length", OBJECT + desc(flags=3) + b"\x7a\xff\xff\xff\xff", "data block ends at byte"),
    ("block longer than the stream", OBJECT + desc(flags=3) + b"\x7a\x7f\xff\xff\xff", "data block ends at byte"),
    ("block for a field", OBJECT + desc(fields=TEXT, count=1) + b"\x77\x01a", "block data"),
    ("end for a field", OBJECT + desc(fields=TEXT, count=1) + END, "block data"),
    ("lead byte alone", b"\x74\x00\x01\xc3", "not valid modified UTF-8"),
    ("four bytes of UTF-8", b"\x74\x00\x04\xf0\x9f\x98\x80", "not valid modified UTF-8"),
    ("overlong", b"\x74\x00\x02\xc1\x81", "not valid modified UTF-8"),
    ("name that is no text", OBJECT + b"\x72\x00\x01\xff", "not valid modified UTF-8"),
]


@pytest.mark.parametrize(("stream", "why"), [entry[1:] for entry in MALFORMED], ids=[entry[0] for entry in MALFORMED])
def test_malformed_stream_is_rejected(stream: bytes, why: str) -> None:
    with pytest.raises(StreamError, match=r"^at byte \d+.*: .*" + re.escape(why.partition(": ")[2] or why)) as caught:
        deserialize(MAGIC + stream)
    assert why in str(caught.value)


@pytest.mark.parametrize("stream", [b"", b"\xac\xed\x00", b"\xac\xed\x00\x04p", b"GET / HTTP/1.1", b'{"json": 1}'])
def test_missing_stream_header_is_rejected(stream: bytes) -> None:
    with pytest.raises(StreamError, match="at byte 0: not a Java serialization stream"):
        deserialize(stream)


@pytest.mark.parametrize("name", ["3.5.6/RegisterWorker", "4.0.1/RequestExecutors"])
def test_truncation_at_every_byte(name: str) -> None:
    whole = (FIXTURES / f"{name}.bin").read_bytes()
    for end in range(len(whole)):
        with pytest.raises(StreamError, match="at byte"):
            deserialize(whole[:end])
    with pytest.raises(StreamError, match=f"at byte {len(whole)}: 1 unexpected bytes after"):
        deserialize(whole + NULL)


def test_errors_contain_only_escaped_class_names() -> None:
    for name, flags in (("a\n\x1b[31m\u20ac" + "n" * 500, 2), ("a\u20ac" + "n" * 500, 0)):
        with pytest.raises(StreamError) as caught:
            deserialize(MAGIC + OBJECT + desc(name, flags=flags))
        text = str(caught.value)
        assert text.isascii() and text.isprintable() and len(text) < 250
        assert r"\u20acnnn" in text
    secret = OBJECT + desc(fields=TEXT, count=1) + b"\x74" + utf("password")
    with pytest.raises(StreamError) as caught:
        deserialize(MAGIC + secret + b"!")
    assert "password" not in str(caught.value)


# --- valid Java streams that Spark rarely writes


def test_unusual_valid_streams_are_accepted() -> None:
    assert deserialize(MAGIC + b"\x79\x79" + NULL) is None
    assert deserialize(MAGIC + b"\x7c" + struct.pack(">Q", 3) + b"abc") == "abc"
    assert isinstance(deserialize(MAGIC + CLASS + desc("int", flags=0)), JavaClass)
    assert deserialize(MAGIC + PROXY).interfaces == ("i.I",)


def test_externalizable_data_belongs_to_the_most_derived_class() -> None:
    stream = OBJECT + desc(flags=12, after=END + desc("a.B", flags=12)) + b"\x77\x00\x77\x01a\x7a\0\0\0\x01b" + NULL + b"\x77\x00" + END
    found = deserialize(MAGIC + stream)
    assert [data.annotations for data in found.data] == [[], [Block(b"ab"), None]]


def test_class_annotations_may_contain_objects_and_self_references() -> None:
    inner = OBJECT + desc("a.I", fields=TEXT, count=1) + b"\x74" + utf("v")
    lower = desc(fields=INT, count=1, after=inner + b"\x77\x01z" + ref(0) + END + ref(1))
    found = deserialize(MAGIC + OBJECT + lower + ref(4) + b"\0\0\0\x07")
    assert (found.get_field("s"), found.get_field("x")) == ("v", 7)
    inside, block, itself = found.desc.annotations
    assert (inside.desc, block, itself) == (found.desc.superclass, Block(b"z"), found.desc)


def test_floats_and_chars() -> None:
    stream = ARRAY + desc("[F") + struct.pack(">i3f", 3, 1.5, float("inf"), -0.0)
    assert deserialize(MAGIC + stream).values == [1.5, float("inf"), 0.0]
    assert deserialize(MAGIC + ARRAY + desc("[C") + b"\0\0\0\x02\xd8\x00\x00A").values == [0xD800, 65]
    assert deserialize(MAGIC + ARRAY + desc("[Z") + b"\0\0\0\x02\x02\x00").values == [True, False]
    assert deserialize(MAGIC + ARRAY + desc("[B") + b"\0\0\0\x02\xff\x00").values == b"\xff\x00"


@pytest.mark.parametrize(
    ("raw", "text"),
    [
        (b"\xc0\x80", "\x00"),
        (b"\x00", "\x00"),
        (b"\xed\xa0\xbd\xed\xb8\x80", "\U0001f600"),
        (b"\xed\xa0\xbd", "\ud83d"),
        (b"\xed\xb8\x80\xed\xa0\xbd", "\ude00\ud83d"),
        (b"\xef\xbf\xbf", "\uffff"),
        (b"\xed\x9f\xbf", "\ud7ff"),
    ],
)
def test_modified_utf8(raw: bytes, text: str) -> None:
    assert mutf.decode(raw) == text
    assert mutf.decode(mutf.encode(text)) == text


# --- resource exhaustion

WIDE = b"".join(b"I" + utf(f"f{at}") for at in range(900))


def supers(count: int, flags: int = 2) -> bytes:
    """Return a class descriptor with `count` superclasses."""
    return b"".join(desc(f"a.S{at}", flags, after=END) for at in range(count)) + desc(after=END + NULL)


FEW = Limits(objects=20_000, array=100_000, elements=200_000, depth=1_000)  # The default limits take 1 s to reach.

BOMBS: list[tuple[str, Callable[[], bytes], str]] = [
    ("descriptors in annotations", lambda: b"".join(desc(f"a{at}", after=b"") for at in range(2_000)), "nested deeper than 1000"),
    ("handles", lambda: objects(99_999) + b"\x74\0\0" * 99_999, "more than 20000 handles"),
    ("elements", lambda: objects(3) + (ARRAY + ref(0) + struct.pack(">i", 99_000) + NULL * 99_000) * 3, "more than 200000 elements"),
    ("nulls in annotations", lambda: OBJECT + desc(flags=3) + NULL * 300_000, "more than 200000 elements"),
    ("references in annotations", lambda: OBJECT + desc(flags=3) + ref(0) * 300_000, "more than 200000 elements"),
    ("empty blocks", lambda: OBJECT + desc(flags=3) + b"\x77\x00" * 210_000, "more than 200000 elements"),
    ("superclasses", lambda: OBJECT + supers(101), "more than 100 superclasses"),
    (
        "superclasses of one with some",
        lambda: objects(2) + OBJECT + supers(99) + OBJECT + desc(after=END + desc(after=END + ref(2))),
        "more than 100 superc",
    ),
    (
        "objects of many superclasses",
        lambda: objects(15_000) + OBJECT + supers(99) + (OBJECT + ref(2)) * 14_999,
        "more than 200000 elements",
    ),
    (
        "many classes of those",
        lambda: objects(9_000) + OBJECT + supers(98) + (OBJECT + desc(after=END + ref(2))) * 8_999,
        "more than 200000 elements",
    ),
    ("surrogates", lambda: b"\x7c" + struct.pack(">Q", 330_000) + b"\xed\xa0\xbd" * 110_000, "more than 200000 elements"),
    ("fields", lambda: OBJECT + desc(fields=WIDE + WIDE, count=1800), "1800 fields, but the limit is 1000"),
    ("fields of many", lambda: objects(900) + desc(fields=WIDE, count=900) * 230, "more than 200000 elements"),
]


@pytest.fixture(scope="module")
def plain_cpu_s():
    """Return the CPU time needed to read a plain stream that is just under the element limit."""
    stream = MAGIC + objects(2) + (objects(95_000) + b"\x70" * 95_000) * 2
    began = time.thread_time()
    deserialize(stream, FEW)
    return time.thread_time() - began


@pytest.mark.parametrize(("make", "why"), [entry[1:] for entry in BOMBS], ids=[entry[0] for entry in BOMBS])
def test_resource_exhaustion_streams_are_rejected_quickly(make: Callable[[], bytes], why: str, plain_cpu_s: float) -> None:
    stream = MAGIC + make()
    began = time.thread_time()
    with pytest.raises(StreamError, match=why):
        deserialize(stream, FEW)
    assert time.thread_time() - began < 40 * plain_cpu_s  # Quadratic behavior would take minutes.


def test_nested_a_million_deep() -> None:
    with pytest.raises(StreamError, match="nested deeper than 10000"):
        deserialize(MAGIC + objects(1) + (ARRAY + ref(0) + b"\0\0\0\x01") * 1_000_000)


def test_oversized_stream_is_rejected() -> None:
    with pytest.raises(StreamError, match="exceeds the limit of 10"):
        deserialize(MAGIC + NULL * 7, Limits(size=10))


def test_memory_is_a_small_multiple_of_the_stream() -> None:
    stream = MAGIC + objects(4_000) + (OBJECT + desc(fields=TEXT, count=1) + NULL) + (OBJECT + ref(2) + NULL) * 3_999
    tracemalloc.start()
    try:
        found = deserialize(stream)
        assert isinstance(found, JavaArray)
        assert tracemalloc.get_traced_memory()[1] < 100 * len(stream)
    finally:
        tracemalloc.stop()


def test_adjacent_blocks_are_merged() -> None:
    found = deserialize(MAGIC + OBJECT + desc(flags=3) + b"\x77\x01a" * 50_000 + END)
    assert found.data[0].annotations == [Block(b"a" * 50_000)]


def test_random_bytes_after_the_header() -> None:
    random = Random(7)  # noqa: S311
    for _ in range(300):
        stream = MAGIC + random.choice((OBJECT, ARRAY, ENUM, CLASS, b"")) + random.randbytes(random.randint(0, 200))
        try:
            deserialize(stream)
        except StreamError:
            continue
