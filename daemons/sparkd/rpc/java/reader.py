"""Parse a Java Object Serialization stream (protocol version 2) into an object graph.

The parser follows chapter 6 of the Java Object Serialization Specification, and java.io.ObjectInputStream where the specification is
ambiguous. No class is loaded and no code is run. The input is untrusted, so each limit is checked before memory is allocated, and nesting
uses an explicit stack. Every step consumes input and counts against a limit, so time and memory are linear in the stream size.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Iterator
from typing import Any, Final, TypeAlias, cast

from .descriptors import ARRAY_CODES, BLOCK_COST, Descriptors, Plan
from .graph import SC_ENUM, Block, ClassData, ClassDesc, JavaArray, JavaClass, JavaEnum, JavaObject, Limits, Node, StreamError
from .tags import (
    BASE_HANDLE,
    MAGIC,
    SIZES,
    STRUCT_CODES,
    TC_ARRAY,
    TC_BLOCKDATA,
    TC_BLOCKDATALONG,
    TC_CLASS,
    TC_CLASSDESC,
    TC_ENDBLOCKDATA,
    TC_ENUM,
    TC_EXCEPTION,
    TC_LONGSTRING,
    TC_NULL,
    TC_OBJECT,
    TC_PROXYCLASSDESC,
    TC_REFERENCE,
    TC_RESET,
    TC_STRING,
    printable_name,
)

_SHORT = struct.Struct(">H").unpack_from
_INT = struct.Struct(">I").unpack_from
_SIGNED = struct.Struct(">i").unpack_from
_DEFAULT: Final = Limits()

_OF_CLASS: Final = frozenset((TC_OBJECT, TC_ARRAY, TC_ENUM, TC_CLASS))
_DESCRIPTORS: Final = frozenset((TC_CLASSDESC, TC_PROXYCLASSDESC))
_BLOCKS: Final = frozenset((TC_BLOCKDATA, TC_BLOCKDATALONG))

#: A generator that reads one nesting level. Instead of recursing, it yields the generator of a nested level, which
#: `_Reader.read_root_object` runs to its end. A level must not keep its nested level in a variable, because Python would free such a chain
#: of generators recursively.
_Level: TypeAlias = Iterator["_Level"]


def deserialize(data: bytes, limits: Limits = _DEFAULT) -> Node:
    """Parse a stream that holds one object. Raises StreamError if it is malformed, truncated, over a limit, or has trailing bytes."""
    if len(data) > limits.size:
        raise StreamError(f"stream size of {len(data)} bytes exceeds the limit of {limits.size}")
    if data[:4] != MAGIC:
        raise StreamError("at byte 0: not a Java serialization stream (protocol version 2)")
    return _Reader(data, limits).read_root_object()


class _Reader:
    """Parser state for one stream."""

    def __init__(self, data: bytes, limits: Limits) -> None:
        self._data = data
        self._limits = limits
        self._at = len(MAGIC)  # The offset of the next byte to read.
        self._handles: list[Any] = []
        self._descriptors = Descriptors(data, limits, self._handles)

    def read_root_object(self) -> Node:
        """Read the stream's only object."""
        root: list[Node] = []
        try:
            self._skip_stream_reset_tags()
            stack = [self._read_values(root, 1)]
            while stack:
                nested = next(stack[-1], None)
                if nested is None:
                    stack.pop()
                elif len(stack) > self._limits.depth:
                    raise StreamError(f"at byte {self._at}: objects are nested deeper than {self._limits.depth} levels")
                else:
                    stack.append(nested)
        except (IndexError, struct.error):  # A read went past the end. Catching that is cheaper than a bounds check per read.
            at = max(self._at, self._descriptors.at)
            raise StreamError(f"at byte {at} or shortly after: the stream ends in the middle of a value") from None
        if self._at != len(self._data):
            raise StreamError(f"at byte {self._at}: {len(self._data) - self._at} unexpected bytes after the object")
        return root[0]

    def _skip_stream_reset_tags(self) -> None:
        """Skip the resets before the first object, which have no effect."""
        if self._data[self._at] == TC_RESET:
            self._at = len(self._data) - len(self._data[self._at :].lstrip(bytes([TC_RESET])))

    def _count_against_parse_limit(self, cost: int, at: int) -> None:
        """Count parsing work against Limits.elements. `at` is the offset for the error message."""
        self._descriptors.budget -= cost
        if self._descriptors.budget < 0:
            raise StreamError(f"at byte {at}: stream has more than {self._limits.elements} elements")

    # --- values that can contain other values ---------------------------------------------------------------------------

    def _read_values(self, target: list[Node], count: int) -> _Level:
        """Append `count` values to `target`. Their array or object has already been charged for them."""
        data = self._data
        for _ in range(count):
            tag = data[self._at]
            if tag in _LEAF_READERS:
                target.append(_LEAF_READERS[tag](self))
            else:
                yield from self._read_value_with_descriptor(tag, target)

    def _read_annotations(self, target: list[Node]) -> _Level:
        """Append values and data blocks to `target`, up to the end tag. Their number is unknown in advance, so each is charged."""
        while (tag := self._data[self._at]) != TC_ENDBLOCKDATA:
            if tag in _LEAF_READERS:
                target.append(_LEAF_READERS[tag](self))
                self._count_against_parse_limit(1, self._at)
            elif tag in _BLOCKS:
                block, self._at = self._read_blocks(self._at)
                if block:
                    target.append(Block(block))
            else:
                yield from self._read_value_with_descriptor(tag, target, is_annotation=True)
        self._at += 1

    def _read_value_with_descriptor(self, tag: int, target: list[Node], is_annotation: bool = False) -> _Level:
        """Append a value that starts with a class descriptor to `target`, and then read the value's contents."""
        if tag in _OF_CLASS:
            self._at += 1
        elif tag not in _DESCRIPTORS:
            raise StreamError(_describe_unexpected_tag(self._at, tag))
        pending: list[ClassDesc] = []
        while (plan := self._descriptors.read_descriptor_chain(self._at, pending)) is None:
            self._at = self._descriptors.at
            yield self._read_annotations(pending[-1].annotations)
        descriptor_at = self._at
        self._at = self._descriptors.at
        value, unread_elements = self._create_value(tag, plan, descriptor_at)
        target.append(value)
        if is_annotation:
            self._count_against_parse_limit(1, self._at)
        if type(value) is JavaObject:
            yield self._read_object_data(value, plan)
        elif unread_elements and type(value) is JavaArray:
            yield self._read_values(cast("list[Node]", value.values), unread_elements)

    def _read_object_data(self, instance: JavaObject, plan: Plan) -> _Level:
        """Read the primitive fields, the object fields and the annotations of each class in an object's hierarchy."""
        for part in plan.hierarchy_layouts():
            entry = ClassData({}, [])
            instance.data.append(entry)
            if part.packed is not None:
                entry.values.update(zip(part.primitive, part.packed.unpack_from(self._data, self._at), strict=True))
                self._at += part.packed.size
            if part.count:
                values: list[Node] = []
                yield from self._read_values(values, part.count)
                entry.values.update(zip(part.objects, values, strict=True))
            if part.annotated:
                yield from self._read_annotations(entry.annotations)

    # --- steps without nesting ------------------------------------------------------------------------------------------

    def _create_value(self, tag: int, plan: Plan, descriptor_at: int) -> tuple[Node, int]:
        """Create the value that follows a class descriptor. Also return the number of array elements that remain to be read."""
        if tag in _DESCRIPTORS:
            return plan.desc, 0
        if len(self._handles) >= self._limits.objects:
            raise StreamError(f"at byte {self._at}: stream has more than {self._limits.objects} handles")
        value: Node
        unread_elements = 0
        if tag == TC_OBJECT:
            if plan.refused:
                raise StreamError(f"at byte {descriptor_at}: {plan.refused}: {printable_name(plan.desc.name)}")
            plan.hierarchy_layouts()  # This computes `plan.cost`.
            self._count_against_parse_limit(plan.cost, self._at)
            value = JavaObject(plan.desc, [])
            self._handles.append(value)
        elif tag == TC_ARRAY:
            value, self._at, unread_elements = self._read_array(self._at, plan.desc)
        elif tag == TC_ENUM:
            value, self._at = self._read_enum(self._at, plan.desc)
        else:
            value = JavaClass(plan.desc)
            self._handles.append(value)
        return value, unread_elements

    def _read_null(self) -> None:
        self._at += 1

    def _read_reference(self) -> Node:
        handle = _INT(self._data, self._at + 1)[0] - BASE_HANDLE
        if not 0 <= handle < len(self._handles):
            raise StreamError(f"at byte {self._at}: handle {handle} is not assigned yet")
        self._at += 5
        value: Node = self._handles[handle]
        return value

    def _read_short_string(self) -> str:
        """Read a TC_STRING, with a fast path for valid ASCII."""
        data = self._data
        at = self._at
        end = at + 3 + _SHORT(data, at + 1)[0]
        raw = data[at + 3 : end]
        if end > len(data) or not raw.isascii() or len(self._handles) >= self._limits.objects:
            return self._read_string()
        text = raw.decode("ascii")
        self._handles.append(text)
        self._at = end
        return text

    def _read_string(self) -> str:
        text, self._at = self._descriptors.read_string(self._at)
        return text

    def _read_array(self, at: int, desc: ClassDesc) -> tuple[JavaArray, int, int]:
        """Read an array's length and primitive elements. Return the array, the next offset and the number of object elements to read."""
        data = self._data
        limits = self._limits
        code = desc.name[1:2]
        if desc.name[:1] != "[" or code not in ARRAY_CODES or (code in SIZES and len(desc.name) != 2):
            raise StreamError(f"at byte {at}: {printable_name(desc.name)} is not an array class")
        count = _SIGNED(data, at)[0]
        at += 4
        if not 0 <= count <= limits.array:
            raise StreamError(f"at byte {at - 4}: array length {count} is not between 0 and {limits.array}")
        self._count_against_parse_limit(count, at)
        end = at + count * SIZES.get(code, 1)
        if end > len(data):
            raise StreamError(f"at byte {at}: array of {count} elements does not fit in the remaining {len(data) - at} bytes")
        values: bytes | list[Node] = []
        if code == "B":
            values = data[at:end]
        elif code in SIZES:
            values = list(struct.unpack_from(f">{count}{STRUCT_CODES[code]}", data, at))
        else:
            end = at
        array = JavaArray(desc, values)
        self._handles.append(array)
        return array, end, 0 if code in SIZES else count

    def _read_enum(self, at: int, desc: ClassDesc) -> tuple[JavaEnum, int]:
        data, handles = self._data, self._handles
        if not desc.flags & SC_ENUM:
            raise StreamError(f"at byte {at}: enum constant has the non-enum class {printable_name(desc.name)}")
        constant = JavaEnum(desc, "")
        handles.append(constant)
        if data[at] == TC_REFERENCE:  # The specification allows a back-reference here, although Java never writes one.
            handle = _INT(data, at + 1)[0] - BASE_HANDLE
            if not 0 <= handle < len(handles) or type(handles[handle]) is not str:
                raise StreamError(f"at byte {at}: handle {handle} does not refer to a string")
            constant.constant = handles[handle]
            return constant, at + 5
        constant.constant, at = self._descriptors.read_string(at)
        return constant, at

    def _read_blocks(self, at: int) -> tuple[bytes, int]:
        """Read consecutive data blocks, and return their joined bytes and the next offset."""
        data, size, descriptors = self._data, len(self._data), self._descriptors
        found = bytearray()
        while True:
            tag = data[at]
            if tag == TC_BLOCKDATA:
                begin = at + 2
                end = begin + data[at + 1]
            elif tag == TC_BLOCKDATALONG:
                begin = at + 5
                end = begin + _SIGNED(data, at + 1)[0]
            else:
                return bytes(found), at
            if not begin <= end <= size:
                raise StreamError(f"at byte {at}: data block ends at byte {end}, but the stream has {size} bytes")
            self._count_against_parse_limit(BLOCK_COST, at)
            found += data[begin:end]
            descriptors.at = at = end


#: The reader of each value that has no class descriptor and contains no other values, by tag.
_LEAF_READERS: Final[dict[int, Callable[[_Reader], Node]]] = {
    TC_NULL: _Reader._read_null,
    TC_REFERENCE: _Reader._read_reference,
    TC_STRING: _Reader._read_short_string,
    TC_LONGSTRING: _Reader._read_string,
}


def _describe_unexpected_tag(at: int, tag: int) -> str:
    if tag == TC_EXCEPTION:
        return f"at byte {at}: the sender failed while writing this stream (TC_EXCEPTION)"
    if tag == TC_RESET:
        return f"at byte {at}: unexpected stream reset inside an object"
    if tag in (TC_BLOCKDATA, TC_BLOCKDATALONG, TC_ENDBLOCKDATA):
        return f"at byte {at}: expected a value, got block data (0x{tag:02X})"
    return f"at byte {at}: expected a value, got tag 0x{tag:02X}"
