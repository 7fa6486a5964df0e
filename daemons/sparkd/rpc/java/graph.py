"""Python representation of the object graph in a Java serialization stream. This module is independent of Spark and Scala.

null, strings and primitives map to None, str, bool, int and float (a char maps to the int value of its UTF-16 code unit). Everything else
maps to one of the classes below. Objects are compared by identity, because graphs may be cyclic. Equal strings may be merged.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

#: Node = None | bool | int | float | str | ClassDesc | JavaObject | JavaArray | JavaEnum | JavaClass
Node = Any

SC_WRITE_METHOD = 0x01  # The class defines writeObject, so annotations follow its fields until TC_ENDBLOCKDATA.
SC_SERIALIZABLE = 0x02
SC_EXTERNALIZABLE = 0x04
SC_BLOCK_DATA = 0x08
SC_ENUM = 0x10


class StreamError(ValueError):
    """The Java stream is invalid or exceeds a limit. The message gives the byte offset and the reason, but never a field's value."""


@dataclass(frozen=True, slots=True)
class Limits:
    """Limits for one stream. Exceeding any of them raises StreamError. Memory use stays within a small multiple of `size`."""

    size: int = 16 * 1024 * 1024  # Maximum stream size in bytes.
    objects: int = 200_000  # Maximum number of handles (class descriptors, objects, strings, arrays, enums and classes).
    depth: int = 10_000  # Maximum nesting depth. The reader does not recurse, so Python's recursion limit does not apply.
    array: int = 1_000_000  # Maximum length of one array.
    # Limit on the total parsing work. Each array element, field, annotation and data block adds a cost to the total. The default
    # corresponds to about 1 s of parsing.
    elements: int = 2_000_000
    fields: int = 1_000  # Maximum number of fields per class.
    supers: int = 100  # Maximum number of superclasses per class.


@dataclass(frozen=True, slots=True)
class Field:
    """A field of a class descriptor. `code` is one of B C D F I J S Z L [. Only L and [ have a `signature`, like "Ljava/lang/String;"."""

    code: str
    name: str
    signature: str = ""


@dataclass(slots=True, eq=False, repr=False)
class ClassDesc:
    """A class descriptor. `suid` is the signed serialVersionUID. A dynamic proxy class has `interfaces` and an empty `name`."""

    name: str
    suid: int
    flags: int
    fields: tuple[Field, ...] = ()
    superclass: ClassDesc | None = None
    interfaces: tuple[str, ...] = ()
    annotations: list[Node] = field(default_factory=list)
    _plain: dict[str, tuple[int, str]] | None = None

    def __repr__(self) -> str:
        """Show only the name and serialVersionUID, because the full contents may be cyclic."""
        return f"<{self.name or self.interfaces} {self.suid}>"

    def class_hierarchy(self) -> list[ClassDesc]:
        """Return the class hierarchy from the topmost superclass to this class. An object's data is serialized in this order."""
        found, desc = [], self
        while desc is not None:
            found.append(desc)
            desc = desc.superclass  # type: ignore[assignment]
        return found[::-1]

    def find_mangled_field(self, name: str) -> tuple[int, str] | None:
        """Find a field whose name the Scala compiler has mangled from `name` to "...$$name".

        Return the index in chain() of the class that declares the field, and the mangled name. If several classes match, the most derived
        class is used. The lookup table is cached, because a stream can refer 100,000 times to an object with thousands of fields.
        """
        if self._plain is None:
            places = enumerate(self.class_hierarchy())
            self._plain = {one.name.rpartition("$$")[2]: (at, one.name) for at, desc in places for one in desc.fields if "$$" in one.name}
        return self._plain.get(name)


@dataclass(frozen=True, slots=True)
class Block:
    """Raw bytes that writeObject wrote between objects (TC_BLOCKDATA, TC_BLOCKDATALONG). Adjacent blocks are merged."""

    data: bytes


@dataclass(slots=True, eq=False, repr=False)
class ClassData:
    """An object's data for one class in its hierarchy. Only classes with SC_WRITE_METHOD or SC_EXTERNALIZABLE have `annotations`."""

    values: dict[str, Node] = field(default_factory=dict)
    annotations: list[Node | Block] = field(default_factory=list)

    def __repr__(self) -> str:
        """Show the field names and the number of annotations."""
        return f"<values of {', '.join(self.values)}, {len(self.annotations)} annotations>"


@dataclass(slots=True, eq=False, repr=False)
class JavaObject:
    """A Java object. `data` has one entry per class in desc.chain(), in the same order."""

    desc: ClassDesc
    data: list[ClassData] = field(default_factory=list)

    def __repr__(self) -> str:
        """Show only the class name, because the graph may be cyclic."""
        return f"<object {self.desc.name or self.desc.interfaces}>"

    @property
    def class_name(self) -> str:
        """The name of the object's class."""
        return self.desc.name

    def get_field(self, name: str, default: Node = None) -> Node:
        """Return a field's value from the most derived class that has it. "key1" also matches the Scala-mangled name "a$b$$key1"."""
        for part in reversed(self.data):
            if name in part.values:
                return part.values[name]
        found = self.desc.find_mangled_field(name)
        return default if found is None or found[0] >= len(self.data) else self.data[found[0]].values.get(found[1], default)


@dataclass(slots=True, eq=False, repr=False)
class JavaArray:
    """A Java array. `values` is a bytes object for a byte array ("[B"), and a list otherwise."""

    desc: ClassDesc
    values: bytes | list[Node]

    def __repr__(self) -> str:
        """Show the class name and the length."""
        return f"<array {self.desc.name} of {len(self.values)}>"


@dataclass(slots=True, eq=False)
class JavaEnum:
    """A constant of a Java enum."""

    desc: ClassDesc
    constant: str


@dataclass(slots=True, eq=False)
class JavaClass:
    """A java.lang.Class."""

    desc: ClassDesc
