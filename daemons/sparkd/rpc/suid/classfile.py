"""Parser for Java class files (JVM specification, chapter 4), used to compute serialVersionUIDs. The input is untrusted and never run.

Time and memory stay within a small multiple of the file size, because every table entry consumes input bytes.
"""

from __future__ import annotations

import re
import struct
from dataclasses import dataclass

from ..java import mutf

#: Maximum size of a class file in bytes. The largest class in spark-core 4.3 is 0.2 MiB.
SIZE_LIMIT = 4 * 1024 * 1024

ACC_PUBLIC = 0x0001
ACC_PRIVATE = 0x0002
ACC_STATIC = 0x0008
ACC_FINAL = 0x0010
ACC_TRANSIENT = 0x0080
ACC_INTERFACE = 0x0200
ACC_ABSTRACT = 0x0400

_UTF8, _LONG, _DOUBLE, _CLASS = 1, 5, 6, 7
#: Maps each constant pool tag, except _UTF8, to the number of bytes that follow it (JVM specification, table 4.4-A).
_WIDTHS = {3: 4, 4: 4, 5: 8, 6: 8, 7: 2, 8: 2, 9: 4, 10: 4, 11: 4, 12: 4, 15: 3, 16: 2, 17: 4, 18: 4, 19: 2, 20: 2}
_NAME = re.compile(r"[^.;\[/]+")
_CLASS_NAME = re.compile(r"[^.;\[/]+(?:/[^.;\[/]+)*")
_FIELD = r"\[{0,255}(?:[BCDFIJSZ]|L[^.;\[/]+(?:/[^.;\[/]+)*;)"
_FIELD_TYPE = re.compile(_FIELD)
_METHOD_TYPE = re.compile(rf"\((?:{_FIELD})*\)(?:V|{_FIELD})")


class ClassFileError(ValueError):
    """The class file is invalid or too large. The message gives the reason and the byte offset."""


@dataclass(frozen=True, slots=True)
class Member:
    """A field or a method. `descriptor` uses slashes, as in the file. `constant` is the ConstantValue of a long field."""

    access: int
    name: str
    descriptor: str
    constant: int | None = None


@dataclass(frozen=True, slots=True)
class ClassFile:
    """A parsed class file. Class names use dots as separators.

    `modifiers` is what Java's Class.getModifiers() returns. For an inner class, the value comes from the InnerClasses attribute.
    """

    name: str
    modifiers: int
    superclass: str | None
    interfaces: tuple[str, ...]
    fields: tuple[Member, ...]
    methods: tuple[Member, ...]


def parse(data: bytes) -> ClassFile:
    """Parse a class file. Raises ClassFileError."""
    if len(data) > SIZE_LIMIT:
        raise ClassFileError(f"class file size of {len(data)} bytes exceeds the limit of {SIZE_LIMIT}")
    return _Parser(data).parse()


class _Parser:
    def __init__(self, data: bytes) -> None:
        self.data = data
        self.at = 0
        self.pool: list[tuple[int, int]] = [(0, 0)]  # The tag and content offset of each constant pool entry.

    def parse(self) -> ClassFile:
        if self.read_uint32() != 0xCAFEBABE:
            raise ClassFileError("not a class file: wrong magic number")
        self.skip_bytes(4)  # The class file version is not needed.
        self.read_constant_pool()
        access = self.read_uint16()
        internal = self.read_class_name(self.read_uint16())
        above = self.read_uint16()
        superclass = self.read_class_name(above) if above else None
        interfaces = [self.read_class_name(self.read_uint16()) for _ in range(self.read_uint16())]
        fields = self.read_fields_or_methods(_FIELD_TYPE)
        methods = self.read_fields_or_methods(_METHOD_TYPE)
        inner = self.read_inner_class_modifiers(internal)
        if self.at != len(self.data):
            raise ClassFileError(f"{len(self.data) - self.at} unexpected bytes after the end of the class at byte {self.at}")
        return ClassFile(
            name=internal.replace("/", "."),
            modifiers=access if inner is None else inner,
            superclass=superclass.replace("/", ".") if superclass else None,
            interfaces=tuple(name.replace("/", ".") for name in interfaces),
            fields=fields,
            methods=methods,
        )

    # --- numbers

    def skip_bytes(self, count: int) -> int:
        """Advance by `count` bytes, and return the previous offset."""
        begin = self.at
        if count > len(self.data) - begin:
            raise ClassFileError(f"class file is truncated at byte {begin}: expected {count} more bytes")
        self.at = begin + count
        return begin

    def read_uint16(self) -> int:
        return int.from_bytes(self.data[self.skip_bytes(2) : self.at], "big")

    def read_uint32(self) -> int:
        return int.from_bytes(self.data[self.skip_bytes(4) : self.at], "big")

    # --- constants

    def read_constant_pool(self) -> None:
        count = self.read_uint16()
        while len(self.pool) < count:
            tag = self.data[self.skip_bytes(1)]
            if tag == _UTF8:
                self.pool.append((tag, self.at))
                self.skip_bytes(self.read_uint16())
            elif width := _WIDTHS.get(tag):
                self.pool.append((tag, self.skip_bytes(width)))
                if tag in (_LONG, _DOUBLE):
                    self.pool.append((0, 0))  # A long or a double occupies two pool entries.
            else:
                raise ClassFileError(f"unknown constant pool tag {tag} at byte {self.at - 1}")

    def constant_pool_offset(self, index: int, tag: int) -> int:
        """Return the offset of a constant pool entry, after checking that it has the given tag."""
        if index >= len(self.pool) or self.pool[index][0] != tag:
            raise ClassFileError(f"constant {index} does not have the expected tag {tag} (referenced before byte {self.at})")
        return self.pool[index][1]

    def read_utf8_constant(self, index: int) -> str:
        offset = self.constant_pool_offset(index, _UTF8)
        length = int.from_bytes(self.data[offset : offset + 2], "big")
        raw = self.data[offset + 2 : offset + 2 + length]
        try:
            return mutf.decode(raw)
        except ValueError:
            raise ClassFileError(f"constant {index} is not modified UTF-8") from None

    def read_class_name(self, index: int) -> str:
        offset = self.constant_pool_offset(index, _CLASS)
        name = self.read_utf8_constant(int.from_bytes(self.data[offset : offset + 2], "big"))
        if not _CLASS_NAME.fullmatch(name):
            raise ClassFileError(f"constant {index} is not a valid class name")
        return name

    # --- tables

    def read_fields_or_methods(self, kind: re.Pattern[str]) -> tuple[Member, ...]:
        found = []
        for _ in range(self.read_uint16()):
            access, name, descriptor = (
                self.read_uint16(),
                self.read_utf8_constant(self.read_uint16()),
                self.read_utf8_constant(self.read_uint16()),
            )
            if not _NAME.fullmatch(name) or not kind.fullmatch(descriptor):
                raise ClassFileError(f"malformed field or method before byte {self.at}")
            constant = None
            for attribute, begin, length in self.read_attribute_table():
                if attribute == "ConstantValue" and descriptor == "J":
                    if length != 2:
                        raise ClassFileError(f"malformed ConstantValue at byte {begin}")
                    offset = self.constant_pool_offset(int.from_bytes(self.data[begin : begin + 2], "big"), _LONG)
                    (constant,) = struct.unpack_from(">q", self.data, offset)
            found.append(Member(access, name, descriptor, constant))
        return tuple(found)

    def read_attribute_table(self) -> list[tuple[str, int, int]]:
        """Skip an attribute table, and return the name, offset and length of each attribute."""
        found = []
        for _ in range(self.read_uint16()):
            name, length = self.read_utf8_constant(self.read_uint16()), self.read_uint32()
            found.append((name, self.skip_bytes(length), length))
        return found

    def read_inner_class_modifiers(self, internal: str) -> int | None:
        """Return this class's modifiers from the InnerClasses attribute, or None if it is not an inner class.

        The access flags in the class file header are not enough, because they omit private, protected and static.
        """
        found = None
        for name, begin, length in self.read_attribute_table():
            if name != "InnerClasses":
                continue
            if length < 2 or length != 2 + 8 * int.from_bytes(self.data[begin : begin + 2], "big"):
                raise ClassFileError(f"malformed InnerClasses at byte {begin}")
            for entry in range(begin + 2, begin + length, 8):
                inner, _, _, access = struct.unpack_from(">4H", self.data, entry)
                if self.read_class_name(inner) == internal:
                    found = access
        return found
