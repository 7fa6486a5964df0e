"""Serialize an object graph as a Java Object Serialization stream (protocol version 2). This is the inverse of reader.py.

The output is identical to that of java.io.ObjectOutputStream, with one exception. Java writes equal but distinct strings twice, whereas
this writer emits a back-reference for the second. A Java reader can detect the difference only by comparing the strings with `==`.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

from . import mutf
from .descriptors import ARRAY_CODES, Part
from .graph import (
    SC_EXTERNALIZABLE,
    Block,
    ClassDesc,
    JavaArray,
    JavaClass,
    JavaEnum,
    JavaObject,
    Limits,
    Node,
    StreamError,
)
from .tags import (
    BASE_HANDLE,
    MAGIC,
    STRUCT_CODES,
    TC_ARRAY,
    TC_BLOCKDATA,
    TC_BLOCKDATALONG,
    TC_CLASS,
    TC_CLASSDESC,
    TC_ENDBLOCKDATA,
    TC_ENUM,
    TC_LONGSTRING,
    TC_NULL,
    TC_OBJECT,
    TC_PROXYCLASSDESC,
    TC_REFERENCE,
    TC_STRING,
    printable_name,
)

_BLOCK: Final = 1024  # Size of ObjectOutputStream's block data buffer in bytes.
_SUPERS: Final = Limits().supers
_SHORT = struct.Struct(">H").pack
_REFERENCE = struct.Struct(">BI").pack
_HEAD = struct.Struct(">qBH").pack


def serialize(node: Node) -> bytes:
    """Serialize one object. Raises StreamError if a value is missing, out of range or of the wrong type."""
    return _Writer().write_root_object(node)


class _Writer:
    """Writer state for one stream.

    To avoid recursion, the methods that write an object are generators that yield its nested values. `write` keeps a stack of generators.
    """

    def __init__(self) -> None:
        self._out = bytearray(MAGIC)
        self._handle_count = 0
        self._handles: dict[int, int] = {}  # Keyed by id(), which is safe because the graph outlives the writer.
        self._strings: dict[str, int] = {}
        self._descs: dict[tuple[str, int, tuple[str, ...]], ClassDesc] = {}  # The first descriptor seen per name and serialVersionUID.
        self._parts: dict[ClassDesc, list[Part]] = {}

    def write_root_object(self, node: Node) -> bytes:
        out, strings, handles = self._out, self._strings, self._handles
        stack: list[Iterator[Node]] = [iter((node,))]
        while stack:
            for value in stack[-1]:
                if value is None:
                    out.append(TC_NULL)
                elif type(value) is str:
                    handle = strings.get(value)
                    if handle is None:
                        self._write_string(value)
                    else:
                        out += _REFERENCE(TC_REFERENCE, handle)
                else:
                    handle = handles.get(id(value))
                    if handle is not None:
                        out += _REFERENCE(TC_REFERENCE, handle)
                        continue
                    writer = _WRITERS.get(type(value))
                    if writer is None:
                        raise StreamError(f"expected a Java object, got {type(value).__name__}")
                    stack.append(writer(self, value))
                    break
            else:
                stack.pop()
        return bytes(out)

    def _assign_handle(self, value: object) -> None:
        self._handles[id(value)] = BASE_HANDLE + self._handle_count
        self._handle_count += 1

    def _write_string(self, text: str) -> None:
        """Write a string in full, never as a back-reference. Java always writes enum constant names this way."""
        raw = mutf.encode(text)
        self._out += struct.pack(">BH", TC_STRING, len(raw)) if len(raw) <= 0xFFFF else struct.pack(">BQ", TC_LONGSTRING, len(raw))
        self._out += raw
        self._strings[text] = BASE_HANDLE + self._handle_count
        self._handle_count += 1

    def _encode_utf(self, text: str) -> bytes:
        raw = mutf.encode(text)
        if len(raw) > 0xFFFF:
            raise StreamError(f"name of {len(raw)} bytes is too long: {printable_name(text)}")
        return _SHORT(len(raw)) + raw

    def _write_class_descriptor(self, lowest: ClassDesc | None) -> Iterator[Node]:
        """Write a class descriptor, followed by the descriptors of its superclasses.

        If one of these descriptors is already in the stream, write a back-reference to it and stop.
        """
        out, desc = self._out, lowest
        while desc is not None:
            handle = self._handles.get(id(desc))
            if handle is None:
                key = (desc.name, desc.suid, desc.interfaces)
                first = self._descs.setdefault(key, desc)
                if first is not desc and _are_descriptors_equal(first, desc):
                    handle = self._handles[id(desc)] = self._handles[id(first)]
            if handle is not None:
                out += _REFERENCE(TC_REFERENCE, handle)
                return
            if desc.interfaces or not desc.name:
                out += struct.pack(">BI", TC_PROXYCLASSDESC, len(desc.interfaces))
                self._assign_handle(desc)
                for name in desc.interfaces:
                    out += self._encode_utf(name)
            else:
                out.append(TC_CLASSDESC)
                out += self._encode_utf(desc.name)
                self._assign_handle(desc)
                self._write_field_descriptors(desc)
            if desc.annotations:
                yield from self._write_annotations(desc.annotations)
            out.append(TC_ENDBLOCKDATA)
            desc = desc.superclass
        out.append(TC_NULL)

    def _write_field_descriptors(self, desc: ClassDesc) -> None:
        out = self._out
        try:
            out += _HEAD(desc.suid, desc.flags, len(desc.fields))
        except struct.error:
            raise StreamError(f"{printable_name(desc.name)}: serialVersionUID, flags or the number of fields are out of range") from None
        objects = False
        for field in desc.fields:
            out += field.code.encode("ascii")
            out += self._encode_utf(field.name)
            if field.code in STRUCT_CODES:
                if objects:
                    raise StreamError(f"{printable_name(desc.name)}: a primitive field must not follow an object field")
                continue
            objects = True
            handle = self._strings.get(field.signature)
            if handle is None:
                self._write_string(field.signature)
            else:
                out += _REFERENCE(TC_REFERENCE, handle)

    def _write_object(self, value: JavaObject) -> Iterator[Node]:
        desc, out = value.desc, self._out
        out.append(TC_OBJECT)
        yield from self._write_class_descriptor(desc)
        self._assign_handle(value)
        parts = self._parts.get(desc)
        if parts is None:
            parts = self._parts[desc] = _hierarchy_layouts(desc)
        if len(value.data) != len(parts):
            raise StreamError(f"{printable_name(desc.name)} object has data for {len(value.data)} classes, expected {len(parts)}")
        for part, data in zip(parts, value.data, strict=True):
            values = data.values
            try:
                if part.packed is not None:
                    out += part.packed.pack(*[values[name] for name in part.primitive])
                if part.count:
                    yield from [values[name] for name in part.objects]
            except (KeyError, struct.error, OverflowError) as error:
                raise StreamError(
                    f"{printable_name(desc.name)} object: a value is missing or out of range: {printable_name(str(error))}"
                ) from None
            if part.annotated:
                yield from self._write_annotations(data.annotations)
                out.append(TC_ENDBLOCKDATA)
            elif data.annotations:
                raise StreamError(f"{printable_name(desc.name)} object has annotations, but its class does not write any")

    def _write_array(self, value: JavaArray) -> Iterator[Node]:
        desc, values, out = value.desc, value.values, self._out
        code = desc.name[1:2]
        if desc.name[:1] != "[" or code not in ARRAY_CODES:
            raise StreamError(f"{printable_name(desc.name)} is not an array class")
        out.append(TC_ARRAY)
        yield from self._write_class_descriptor(desc)
        self._assign_handle(value)
        out += struct.pack(">I", len(values))
        if isinstance(values, bytes) != (code == "B"):
            raise StreamError(f"array {printable_name(desc.name)} has elements of the wrong type")
        if isinstance(values, bytes):
            out += values
        elif code in STRUCT_CODES:
            try:
                out += struct.pack(f">{len(values)}{STRUCT_CODES[code]}", *values)
            except (struct.error, OverflowError):
                raise StreamError(f"array {printable_name(desc.name)} has an element that is out of range") from None
        else:
            yield from values

    def _write_enum(self, value: JavaEnum) -> Iterator[Node]:
        self._out.append(TC_ENUM)
        yield from self._write_class_descriptor(value.desc)
        self._assign_handle(value)
        self._write_string(value.constant)

    def _write_class(self, value: JavaClass) -> Iterator[Node]:
        self._out.append(TC_CLASS)
        yield from self._write_class_descriptor(value.desc)
        self._assign_handle(value)

    def _write_annotations(self, found: Iterable[Node | Block]) -> Iterator[Node]:
        """Write annotations, splitting raw bytes into blocks of the same size as Java does."""
        block: list[bytes] = []
        for entry in found:
            if isinstance(entry, Block):
                block.append(entry.data)
                continue
            if block:
                self._write_block_data(b"".join(block))
                block = []
            yield entry
        self._write_block_data(b"".join(block))

    def _write_block_data(self, data: bytes) -> None:
        for begin in range(0, len(data), _BLOCK):
            piece = data[begin : begin + _BLOCK]
            size = len(piece)
            self._out += struct.pack(">BB", TC_BLOCKDATA, size) if size <= 0xFF else struct.pack(">BI", TC_BLOCKDATALONG, size)
            self._out += piece


_WRITERS: Final[dict[type, Callable[[_Writer, Any], Iterator[Node]]]] = {
    JavaObject: _Writer._write_object,
    JavaArray: _Writer._write_array,
    JavaEnum: _Writer._write_enum,
    JavaClass: _Writer._write_class,
    ClassDesc: _Writer._write_class_descriptor,
}


def _hierarchy_layouts(desc: ClassDesc) -> list[Part]:
    chain = [desc]
    while chain[-1].superclass is not None:
        chain.append(chain[-1].superclass)
        if len(chain) > _SUPERS + 1:
            raise StreamError(f"{printable_name(desc.name)} has more than {_SUPERS} superclasses")
    silent = bool(desc.flags & SC_EXTERNALIZABLE)
    return [Part(above, silent and above is not desc) for above in reversed(chain)]


def _are_descriptors_equal(one: ClassDesc | None, other: ClassDesc | None) -> bool:
    """Return whether two class descriptors have the same contents, including their superclasses.

    Comparing identity is not enough. A forwarded object graph comes from another stream, and has its own descriptors for the same classes.
    """
    for _ in range(_SUPERS + 1):
        if one is other:
            return True
        if one is None or other is None or one.annotations or other.annotations:
            return False
        if (one.name, one.suid, one.flags, one.fields, one.interfaces) != (
            other.name,
            other.suid,
            other.flags,
            other.fields,
            other.interfaces,
        ):
            return False
        one, other = one.superclass, other.superclass
    return one is other
