"""Parsing valid and corrupt Java class files."""

from __future__ import annotations

import random
import struct

import pytest
from support.daemons.suid_classes import NAMES, STRING, class_file, compiled

from sparkd.rpc.suid import classfile
from sparkd.rpc.suid.classfile import ClassFileError, Member, parse

SMALL = class_file("a.B", fields=[("id", STRING)], suid=-5)


def test_compiled_class_is_parsed() -> None:
    cls = parse(compiled("Plain"))
    assert (cls.name, cls.superclass, cls.interfaces) == ("corpus.Plain", "corpus.Base", ("java.lang.Comparable", "java.lang.Runnable"))
    assert {"zebra": "Z", "bytes": "[B", "table": "[[J", "passing": "Ljava/lang/Object;"}.items() <= {
        field.name: field.descriptor for field in cls.fields
    }.items()
    assert [method.descriptor for method in cls.methods if method.name == "compareTo"] == ["(Lcorpus/Plain;)I", "(Ljava/lang/Object;)I"]


def test_nested_class_modifiers_come_from_the_inner_classes_attribute() -> None:
    assert parse(compiled("Plain$Inner")).modifiers & 0x000F == 0x000A  # The file's own flags omit private and static.
    assert parse(compiled("Plain")).modifiers & 0x000F == 0


def test_names_that_are_not_ascii() -> None:
    assert "łąka" in [field.name for field in parse(compiled("Base")).fields]


def test_minimal_generated_class_is_parsed() -> None:
    cls = parse(SMALL)
    assert cls.fields == (Member(0x0002, "id", STRING), Member(0x001A, "serialVersionUID", "J", -5)) and cls.methods == ()


def head(count: int, pool: bytes = b"") -> bytes:
    return struct.pack(">IHHH", 0xCAFEBABE, 0, 61, count) + pool


@pytest.mark.parametrize(
    ("data", "why"),
    [
        (b"", "truncated at byte 0"),
        (b"PK\x03\x04" + SMALL, "wrong magic"),
        (SMALL + b"\0", "1 unexpected bytes after the end"),
        (head(0), "truncated"),
        (head(2, b"\x02\0\0"), "unknown constant pool tag 2 at byte 10"),
        (head(2, b"\x01\xff\xff"), "truncated at byte 13"),
        (head(3, b"\x05" + bytes(8)) + struct.pack(">HH", 0x21, 2), "constant 2 does not have the expected tag 7"),
        (head(2, b"\x07\0\x01") + struct.pack(">HH", 0x21, 1), "constant 1 does not have the expected tag 1"),
        (head(2, b"\x07\0\x09") + struct.pack(">HH", 0x21, 1), "constant 9 does not have the expected tag 1"),
        (head(3, b"\x01\0\x02\xc3\x28\x07\0\x01") + struct.pack(">HH", 0x21, 2), "not modified UTF-8"),
        (head(3, b"\x01\0\x04\xf0\x9f\x98\x80\x07\0\x01") + struct.pack(">HH", 0x21, 2), "not modified UTF-8"),
        (SMALL.replace(b"a/B", b"a.B"), "not a valid class name"),
        (SMALL.replace(b"a/B", b"//B"), "not a valid class name"),
        (SMALL.replace(STRING.encode(), b"Q" * len(STRING)), "malformed field or method"),
        (SMALL.replace(b"\0\x02id", b"\0\x02i;"), "malformed field or method"),
        (SMALL.replace(struct.pack(">I", 2) + b"\0", struct.pack(">I", 3) + b"\0"), "malformed ConstantValue"),
        (SMALL[:-2] + b"\0\x01", "truncated"),
    ],
)
def test_invalid_class_file_is_rejected(data: bytes, why: str) -> None:
    with pytest.raises(ClassFileError, match=why):
        parse(data)


def test_inner_classes_of_a_wrong_length() -> None:
    data = compiled("Plain$Inner")
    at = data.index(struct.pack(">IH", 10, 1))  # The attribute length (a count plus one 8-byte entry) and the count.
    with pytest.raises(ClassFileError, match="malformed InnerClasses"):
        parse(data[:at] + struct.pack(">IH", 10, 2) + data[at + 6 :])


def test_a_file_over_the_limit_is_not_read(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(classfile, "SIZE_LIMIT", len(SMALL))
    parse(SMALL)
    with pytest.raises(ClassFileError, match="exceeds the limit"):
        parse(SMALL + b"\0")


@pytest.mark.parametrize("name", NAMES)
def test_every_truncated_class_file_is_rejected(name: str) -> None:
    data = compiled(name)
    for length in range(len(data)):
        with pytest.raises(ClassFileError):
            parse(data[:length])


def test_corrupt_bytes_raise_only_class_file_error() -> None:
    dice = random.Random(4)  # noqa: S311
    whole = refused = 0
    for _ in range(1500):
        data = bytearray(compiled(dice.choice(NAMES)))
        for _ in range(dice.randint(1, 4)):
            data[dice.randrange(len(data))] = dice.choice((0, 1, 2, 0x7F, 0x80, 0xFF, dice.randrange(256)))
        try:
            parse(bytes(data))
            whole += 1
        except ClassFileError:
            refused += 1
    assert refused > 100 and whole > 50
