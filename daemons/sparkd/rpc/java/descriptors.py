"""Parser for class descriptors. They make up most of a message's bytes, and they define the layout of the object data that follows."""

from __future__ import annotations

import struct
from functools import lru_cache
from typing import Any, Final

from . import mutf
from .graph import (
    SC_BLOCK_DATA,
    SC_ENUM,
    SC_EXTERNALIZABLE,
    SC_SERIALIZABLE,
    SC_WRITE_METHOD,
    ClassDesc,
    Field,
    Limits,
    StreamError,
)
from .tags import (
    BASE_HANDLE,
    SC_EITHER,
    SIZES,
    STRUCT_CODES,
    TC_CLASSDESC,
    TC_ENDBLOCKDATA,
    TC_LONGSTRING,
    TC_NULL,
    TC_PROXYCLASSDESC,
    TC_REFERENCE,
    TC_STRING,
    printable_name,
)

_SHORT = struct.Struct(">H").unpack_from
_INT = struct.Struct(">I").unpack_from
_LONG = struct.Struct(">Q").unpack_from
_HEAD = struct.Struct(">qBH")  # serialVersionUID, flags, number of fields
_CODES: Final = {ord(code): code for code in "BCDFIJSZL["}
ARRAY_CODES: Final = frozenset(_CODES.values())
_PRIMITIVE: Final = frozenset(ord(code) for code in SIZES)
# Maximum entries in the cache of parsed fields. All streams share the cache, because messages of one type repeat the same fields.
_KNOWN_FIELDS: Final = 4096
_KNOWN_NAME: Final = 64  # Longer field names (in bytes) are not cached, which keeps the cache under 2 MiB.

NAME_LIMIT: Final = 512  # Maximum characters in a class name. Compilers truncate names at 255 because of file system limits.

#: The cost of parsing each kind of element, in proportion to the time and memory needed. A stream is rejected when its total cost exceeds
#: Limits.elements.
PART_COST: Final = 8  # Per class in an object's class hierarchy.
FIELD_COST: Final = 8  # Per field in a class descriptor.
DESC_COST: Final = 16
BLOCK_COST: Final = 4
SURROGATE_COST: Final = 2

_fields: dict[tuple[int, bytes, str], Field] = {}


def _compile_struct(codes: str) -> struct.Struct:
    return _compile_struct_cached(codes) if len(codes) <= 32 else struct.Struct(">" + codes)


@lru_cache(maxsize=1024)
def _compile_struct_cached(codes: str) -> struct.Struct:
    return struct.Struct(">" + codes)


class Part:
    """The precomputed data layout of one class in an object's class hierarchy."""

    __slots__ = ("annotated", "count", "objects", "packed", "primitive")

    def __init__(self, desc: ClassDesc, silent: bool = False) -> None:
        """Compute the layout.

        `silent` is true for a superclass of an Externalizable class. Java writes no data for such a superclass.
        """
        external = silent or desc.flags & SC_EXTERNALIZABLE
        # The specification allows no fields in an externalizable class, and Java ignores any that are present.
        fields = () if external else desc.fields
        codes = "".join([STRUCT_CODES[entry.code] for entry in fields if entry.code in STRUCT_CODES])
        self.packed = _compile_struct(codes) if codes else None
        self.primitive = tuple([entry.name for entry in fields[: len(codes)]])
        self.objects = tuple([entry.name for entry in fields[len(codes) :]])
        self.count = len(self.objects)
        self.annotated = not silent and bool(desc.flags & (SC_EXTERNALIZABLE | SC_WRITE_METHOD))


class Plan:
    """The precomputed layout for reading objects of a fully parsed class descriptor."""

    __slots__ = ("_part", "_parts", "_silent", "cost", "depth", "desc", "external", "refused", "superplan")

    def __init__(self, desc: ClassDesc, superplan: Plan | None) -> None:
        """Create the plan for `desc`. `superplan` is the plan of its superclass."""
        self.desc = desc
        self.superplan = superplan
        self.depth: int = 1 if superplan is None else superplan.depth + 1
        self.external = bool(desc.flags & SC_EXTERNALIZABLE)
        self.refused = self._invalid_class_reason()  #: Why objects of this class are invalid, or "" if they are valid.
        self.cost = 0  #: The amount that one object deducts from the stream's parsing budget (Limits.elements). Set by parts().
        self._part: Part | None = None
        self._silent: Part | None = None
        self._parts: list[Part] | None = None

    def _invalid_class_reason(self) -> str:
        flags = self.desc.flags
        if flags & SC_ENUM:
            return "enum class used for an ordinary object"
        if not flags & SC_EITHER:
            return "object's class is not serializable"
        if self.external and not flags & SC_BLOCK_DATA:
            return "externalizable object uses the unsupported protocol version 1"
        above = self.superplan
        if above is None:
            return ""
        if above.external and not self.external:
            return "serializable class extends an externalizable class"
        return "" if self.external else above.refused

    def hierarchy_layouts(self) -> list[Part]:
        """Return the data layout of each class in the hierarchy, topmost superclass first.

        The layouts are built on first use. This avoids the work for classes that have no instance in the stream.
        """
        if self._parts is None:
            chain = [self._class_layout(silent=False)]
            above = self.superplan
            while above is not None:
                chain.append(above._class_layout(silent=self.external))
                above = above.superplan
            chain.reverse()
            self._parts = chain
            self.cost = sum(PART_COST + len(part.primitive) + part.count for part in chain)
        return self._parts

    def _class_layout(self, silent: bool) -> Part:
        if silent:
            if self._silent is None:
                self._silent = Part(self.desc, silent=True)
            return self._silent
        if self._part is None:
            self._part = Part(self.desc)
        return self._part


class Descriptors:
    """Parser for the class descriptors of one stream. `at` is the current byte offset, which error messages report."""

    def __init__(self, data: bytes, limits: Limits, handles: list[Any]) -> None:
        """Create a parser. `handles` is the stream's handle table, which is shared with the object reader."""
        self.at = 0
        self.budget = limits.elements
        self.plans: dict[ClassDesc, Plan] = {}  # The object layout of each descriptor. A descriptor is added only after it is fully parsed.
        self._data, self._limits, self._handles = data, limits, handles

    def read_descriptor_chain(self, at: int, pending: list[ClassDesc]) -> Plan | None:
        """Read a class descriptor and its superclasses at offset `at`, and return the object layout (Plan) of the most derived class.

        `pending` collects the descriptors whose superclass has not been read yet.

        Return None if the descriptor `pending[-1]` has annotations. The caller must then read them, starting at `self.at`, and call this
        method again with the offset that follows them.
        """
        data, handles, self.at = self._data, self._handles, at
        superplan: Plan | None = None
        while True:
            tag = data[at]
            if tag == TC_CLASSDESC:
                at = self._read_class_descriptor(at, pending)
            elif tag == TC_REFERENCE:
                handle = _INT(data, at + 1)[0] - BASE_HANDLE
                if not 0 <= handle < len(handles):
                    raise StreamError(f"at byte {at}: handle {handle} is not assigned yet")
                desc = handles[handle]
                superplan = self.plans.get(desc) if type(desc) is ClassDesc else None
                if superplan is None:
                    raise StreamError(f"at byte {at}: handle {handle} does not refer to a complete class descriptor")
                at += 5
                break
            elif tag == TC_NULL:
                if not pending:
                    raise StreamError(f"at byte {at}: expected a class descriptor, got null")
                at += 1
                break
            elif tag == TC_PROXYCLASSDESC:
                at = self._read_proxy_descriptor(at, pending)
            else:
                raise StreamError(f"at byte {at}: expected a class descriptor, got tag 0x{tag:02X}")
            if len(pending) > self._limits.supers:
                raise StreamError(f"at byte {at}: class has more than {self._limits.supers} superclasses")
            self.at = at
            if data[at] != TC_ENDBLOCKDATA:
                return None
            at += 1
        if superplan is not None and superplan.depth + len(pending) > self._limits.supers + 1:
            raise StreamError(f"at byte {at}: class has more than {self._limits.supers} superclasses")
        while pending:
            desc = pending.pop()
            if superplan is not None:
                desc.superclass = superplan.desc
            self.plans[desc] = superplan = Plan(desc, superplan)
        self.at = at
        return superplan

    def _read_class_descriptor(self, at: int, pending: list[ClassDesc]) -> int:
        """Read a class's name, serialVersionUID, flags and fields, and return the offset of its annotations."""
        data, handles, limits = self._data, self._handles, self._limits
        self.at = at
        begin = at + 3
        name_length: int = _SHORT(data, at + 1)[0]
        at = begin + name_length
        name = self._read_class_name(begin, at)
        suid, flags, count = _HEAD.unpack_from(data, at)
        if flags & SC_EITHER == SC_EITHER:
            raise StreamError(f"at byte {at}: {printable_name(name)} is both serializable and externalizable")
        if flags & SC_ENUM and (suid or count):
            raise StreamError(f"at byte {at}: the enum {printable_name(name)} has a serialVersionUID or fields")
        if count > limits.fields:
            raise StreamError(f"at byte {at}: {printable_name(name)} has {count} fields, but the limit is {limits.fields}")
        self.budget -= DESC_COST + FIELD_COST * count
        if self.budget < 0:
            raise StreamError(f"at byte {at}: stream has more than {limits.elements} elements")
        desc = ClassDesc(name, suid, flags)
        if len(handles) >= limits.objects:
            raise StreamError(f"at byte {at}: stream has more than {limits.objects} handles")
        handles.append(desc)
        pending.append(desc)
        at += 11
        if not count:
            return at
        known = _fields
        fields = []
        objects = False
        for _ in range(count):
            code = data[at]
            begin = at + 3
            self.at = at
            at = begin + _SHORT(data, at + 1)[0]
            raw = data[begin:at]
            if code in _PRIMITIVE:
                signature = ""
                if objects:
                    raise StreamError(f"at byte {begin}: {printable_name(name)} has a primitive field after an object field")
            elif code == 0x4C or code == 0x5B:
                objects = True
                if data[at] == TC_REFERENCE:
                    handle = _INT(data, at + 1)[0] - BASE_HANDLE
                    if not 0 <= handle < len(handles):
                        raise StreamError(f"at byte {at}: handle {handle} is not assigned yet")
                    signature = handles[handle]
                    at += 5
                else:
                    signature, at = self.read_string(at)
                if type(signature) is not str or ord(signature[:1] or "?") != code:
                    raise StreamError(f"at byte {at}: a field of {printable_name(name)} has an invalid type signature")
            else:
                raise StreamError(f"at byte {self.at}: a field of {printable_name(name)} has the invalid type code 0x{code:02X}")
            entry = known.get((code, raw, signature))
            if entry is None:
                entry = Field(_CODES[code], self._decode_utf(begin, begin + len(raw)), signature)
                if len(raw) <= _KNOWN_NAME and len(signature) <= 2 * _KNOWN_NAME:
                    if len(known) >= _KNOWN_FIELDS:
                        known.clear()
                    known[code, raw, signature] = entry
            fields.append(entry)
        if len({entry.name for entry in fields}) != count:
            raise StreamError(f"at byte {at}: {printable_name(name)} has two fields with the same name")
        desc.fields = tuple(fields)
        return at

    def _read_proxy_descriptor(self, at: int, pending: list[ClassDesc]) -> int:
        """Read the interfaces of a dynamic proxy class, and return the offset of its annotations."""
        data, handles, limits = self._data, self._handles, self._limits
        self.at = at
        count = _INT(data, at + 1)[0]
        if count > limits.fields:
            raise StreamError(f"at byte {at}: proxy class has {count} interfaces, but the limit is {limits.fields}")
        self.budget -= DESC_COST + FIELD_COST * count
        if self.budget < 0:
            raise StreamError(f"at byte {at}: stream has more than {limits.elements} elements")
        desc = ClassDesc("", 0, SC_SERIALIZABLE)
        if len(handles) >= limits.objects:
            raise StreamError(f"at byte {at}: stream has more than {limits.objects} handles")
        handles.append(desc)
        pending.append(desc)
        at += 5
        names = []
        for _ in range(count):
            begin = at + 2
            at = begin + _SHORT(data, at)[0]
            names.append(self._read_class_name(begin, at))
        desc.interfaces = tuple(names)
        return at

    def read_string(self, at: int) -> tuple[str, int]:
        """Read a string that is not a back-reference, and return it with the offset that follows it."""
        data, handles = self._data, self._handles
        self.at = at
        tag = data[at]
        if tag == TC_STRING:
            begin = at + 3
            end = begin + _SHORT(data, at + 1)[0]
        elif tag == TC_LONGSTRING:
            begin = at + 9
            end = begin + _LONG(data, at + 1)[0]
        else:
            raise StreamError(f"at byte {at}: expected a string, got tag 0x{tag:02X}")
        text = self._decode_utf(begin, end)
        if len(handles) >= self._limits.objects:
            raise StreamError(f"at byte {at}: stream has more than {self._limits.objects} handles")
        handles.append(text)
        return text, end

    def _read_class_name(self, begin: int, end: int) -> str:
        """Read a class name. Class names are logged, so empty, overlong and unprintable names are rejected."""
        name = self._decode_utf(begin, end)
        if not 0 < len(name) <= NAME_LIMIT or not name.isprintable():
            raise StreamError(f"at byte {begin}: invalid class name of {len(name)} characters: {printable_name(name)}")
        return name

    def _decode_utf(self, begin: int, end: int) -> str:
        if end > len(self._data):
            raise StreamError(f"at byte {begin}: string ends at byte {end}, but the stream has {len(self._data)} bytes")
        raw = self._data[begin:end]
        if not raw.isascii():
            self.budget -= SURROGATE_COST * raw.count(b"\xed")
            if self.budget < 0:
                raise StreamError(f"at byte {begin}: stream has more than {self._limits.elements} elements")
        try:
            return mutf.decode(raw)
        except ValueError:
            raise StreamError(f"at byte {begin}: string is not valid modified UTF-8") from None
