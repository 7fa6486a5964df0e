"""Compute from a class file what Java's ObjectStreamClass reports: serialVersionUID, flags, serializable fields and superclass.

Source: Java Object Serialization Specification, section 4.6; java.io.ObjectStreamClass.computeDefaultSUID.
"""

from __future__ import annotations

import hashlib
import struct
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from ..java import mutf
from ..java.graph import SC_BLOCK_DATA, SC_ENUM, SC_EXTERNALIZABLE, SC_SERIALIZABLE, SC_WRITE_METHOD, Field
from .classfile import (
    ACC_ABSTRACT,
    ACC_FINAL,
    ACC_INTERFACE,
    ACC_PRIVATE,
    ACC_PUBLIC,
    ACC_STATIC,
    ACC_TRANSIENT,
    ClassFile,
    Member,
)

#: Maximum number of direct and indirect supertypes of one class.
SUPERTYPES_LIMIT = 1_000

_CLASS_MASK = ACC_PUBLIC | ACC_FINAL | ACC_INTERFACE | ACC_ABSTRACT
_FIELD_MASK = 0x00DF  # public private protected static final volatile transient
_METHOD_MASK = 0x0D3F  # public private protected static final synchronized native abstract strictfp


@dataclass(frozen=True, slots=True)
class ClassInfo:
    """The serialization metadata of a class. `suid` is the signed serialVersionUID. `superclass` is set only if it is serializable."""

    name: str
    suid: int
    flags: int
    superclass: str | None
    fields: tuple[Field, ...]


class Unresolved(ValueError):
    """A descriptor cannot be computed, because a supertype is missing or a value is only known at run time."""


#: A function that looks up a class by its dotted name.
Find = Callable[[str], ClassFile | None]


@dataclass(frozen=True)
class Platform:
    """The JDK's types, which are not in any jar. `others` lists the non-serializable types, plus Serializable and Externalizable."""

    classes: Mapping[str, ClassInfo]
    others: frozenset[str]


def compute_class_info(cls: ClassFile, find: Find, platform: Platform) -> ClassInfo | None:
    """Return a class's descriptor data, or None if the class is not serializable. Raises Unresolved."""
    traits = _inherited_serialization_flags(cls, find, platform)
    if not traits & (SC_SERIALIZABLE | SC_EXTERNALIZABLE):
        return None
    above = None
    if cls.superclass is not None and not cls.modifiers & ACC_INTERFACE:
        if cls.superclass in platform.classes:
            above = cls.superclass
        elif cls.superclass not in platform.others:
            parent = find(cls.superclass)
            above = cls.superclass if parent and _inherited_serialization_flags(parent, find, platform) else None
    if traits & SC_ENUM:
        return ClassInfo(cls.name, 0, SC_SERIALIZABLE | SC_ENUM, above, ())
    is_record = cls.superclass == "java.lang.Record"
    declared = declared_suid(cls)
    suid = declared if declared is not None else 0 if is_record else compute_default_suid(cls)
    if traits & SC_EXTERNALIZABLE:
        return ClassInfo(cls.name, suid, SC_EXTERNALIZABLE | SC_BLOCK_DATA, above, ())
    flags = SC_SERIALIZABLE | (SC_WRITE_METHOD if not is_record and _has_write_object_method(cls) else 0)
    return ClassInfo(cls.name, suid, flags, above, () if cls.modifiers & ACC_INTERFACE else _serializable_fields(cls))


def compute_default_suid(cls: ClassFile) -> int:
    """Return the default serialVersionUID: the first 8 bytes (little-endian) of a SHA-1 over the name, interfaces and members."""
    methods = [member for member in cls.methods if not member.name.startswith("<")]
    modifiers = cls.modifiers & _CLASS_MASK
    # Compilers differ in whether they mark an interface as abstract. Java therefore sets the flag only if the interface has methods.
    if modifiers & ACC_INTERFACE:
        modifiers = modifiers | ACC_ABSTRACT if methods else modifiers & ~ACC_ABSTRACT
    out = bytearray(_encode_utf(cls.name) + struct.pack(">i", modifiers))
    for name in sorted(cls.interfaces, key=_java_string_sort_key):
        out += _encode_utf(name)
    for field in sorted(cls.fields, key=lambda field: _java_string_sort_key(field.name)):
        access = field.access & _FIELD_MASK
        if not access & ACC_PRIVATE or not access & (ACC_STATIC | ACC_TRANSIENT):
            out += _encode_class_member(field.name, access, field.descriptor)
    if any(member.name == "<clinit>" for member in cls.methods):
        out += _encode_class_member("<clinit>", ACC_STATIC, "()V")
    constructors = [member for member in cls.methods if member.name == "<init>"]
    for method in sorted(constructors, key=_method_sort_key) + sorted(methods, key=_method_sort_key):
        access = method.access & _METHOD_MASK
        if not access & ACC_PRIVATE:
            out += _encode_class_member(method.name, access, method.descriptor.replace("/", "."))
    digest = hashlib.sha1(bytes(out), usedforsecurity=False).digest()
    return int.from_bytes(digest[:8], "little", signed=True)


def declared_suid(cls: ClassFile) -> int | None:
    """Return the serialVersionUID that a class declares, or None. Raises Unresolved if the value is computed at run time."""
    for field in cls.fields:
        if field.name == "serialVersionUID" and field.descriptor == "J" and field.access & ACC_STATIC and field.access & ACC_FINAL:
            if field.constant is None:
                raise Unresolved(f"{cls.name}: serialVersionUID is not a compile-time constant")
            return field.constant
    return None


def _serializable_fields(cls: ClassFile) -> tuple[Field, ...]:
    """Return the serializable fields in descriptor order: primitives first, then by name (ObjectStreamField.compareTo)."""
    found = []
    for field in cls.fields:
        if field.name == "serialPersistentFields" and field.descriptor == "[Ljava/io/ObjectStreamField;" and field.access & ACC_PRIVATE:
            raise Unresolved(f"{cls.name}: the serialized fields are only known at run time (serialPersistentFields)")
        if not field.access & (ACC_STATIC | ACC_TRANSIENT):
            code = field.descriptor[0]
            found.append(Field(code, field.name, field.descriptor if code in "L[" else ""))
    return tuple(sorted(found, key=lambda field: (field.code in "L[", _java_string_sort_key(field.name))))


def _has_write_object_method(cls: ClassFile) -> bool:
    wanted = ("writeObject", "(Ljava/io/ObjectOutputStream;)V")
    return any((m.name, m.descriptor) == wanted and m.access & (ACC_PRIVATE | ACC_STATIC) == ACC_PRIVATE for m in cls.methods)


def _inherited_serialization_flags(cls: ClassFile, find: Find, platform: Platform) -> int:
    """Return which of SC_SERIALIZABLE, SC_EXTERNALIZABLE and SC_ENUM a class inherits. This terminates even on a cyclic hierarchy."""
    found = 0
    seen = {cls.name}
    waiting = [cls]
    while waiting:
        current = waiting.pop()
        names = list(current.interfaces)
        if current.superclass is not None:
            names.append(current.superclass)
        for name in names:
            if name in seen:
                continue
            seen.add(name)
            if len(seen) > SUPERTYPES_LIMIT:
                raise Unresolved(f"{cls.name}: more than {SUPERTYPES_LIMIT} supertypes")
            if name == "java.io.Serializable":
                found |= SC_SERIALIZABLE
            elif name == "java.io.Externalizable":
                found |= SC_SERIALIZABLE | SC_EXTERNALIZABLE
            elif known := platform.classes.get(name):
                externalizable = known.flags & SC_EXTERNALIZABLE
                found |= SC_SERIALIZABLE | externalizable | (known.flags & SC_ENUM)
            elif name not in platform.others:
                above = find(name)
                if above is None:
                    raise Unresolved(f"{cls.name}: cannot find the supertype {name}")
                waiting.append(above)
    return found


def _encode_utf(text: str) -> bytes:
    """Encode a name from a class file as modified UTF-8 with a two-byte length prefix."""
    raw = mutf.encode(text)
    return struct.pack(">H", len(raw)) + raw


def _encode_class_member(name: str, access: int, descriptor: str) -> bytes:
    return _encode_utf(name) + struct.pack(">i", access) + _encode_utf(descriptor)


def _java_string_sort_key(text: str) -> bytes:
    """Return a sort key that orders strings like Java's String.compareTo, by UTF-16 code units."""
    return text.encode("utf-16-be", "surrogatepass")


def _method_sort_key(method: Member) -> tuple[bytes, bytes]:
    return _java_string_sort_key(method.name), _java_string_sort_key(method.descriptor)
