"""Describes a decoded object graph in the same text format as JavaPeer.java."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import Any

from sparkd.rpc.java.graph import Block, ClassData, JavaArray, JavaClass, JavaEnum, JavaObject, Node

BOXES = {"B": "Byte", "C": "Character", "D": "Double", "F": "Float", "I": "Integer", "J": "Long", "S": "Short", "Z": "Boolean"}


def described(node: Node) -> str:
    """Return the text of Describer.describe. Supports only JavaPeer's classes, and graphs within Python's recursion limit."""
    return "".join(_described(node, {}))


def _described(node: Node, seen: dict[int, int]) -> Iterator[str]:
    if node is None:
        yield "null"
    elif isinstance(node, str):
        yield _quoted(node)
    elif isinstance(node, JavaEnum):
        yield f"{_declaring(node)}.{node.constant}"
    elif isinstance(node, JavaClass):
        yield f"class {node.desc.name}"
    elif node.desc.name.removeprefix("java.lang.") in BOXES.values():
        yield _boxed(node.desc.name.removeprefix("java.lang."), node.get_field("value"))
    elif id(node) in seen:
        yield f"#{seen[id(node)]}"
    else:
        seen[id(node)] = len(seen)
        yield from _whole(node, seen)


def _declaring(node: JavaEnum) -> str:
    above = node.desc.superclass
    return node.desc.name if above is None or above.name == "java.lang.Enum" else above.name


def _boxed(name: str, value: Any) -> str:
    if name in ("Float", "Double"):
        return f"{name}:{struct.pack('>d', value).hex().lstrip('0') or '0'}"
    return f"{name}:{str(value).lower()}"


def _whole(node: JavaArray | JavaObject, seen: dict[int, int]) -> Iterator[str]:
    name = node.desc.name
    if isinstance(node, JavaArray):
        yield f"{name}{{"
        values = struct.unpack(f"{len(node.values)}b", node.values) if isinstance(node.values, bytes) else node.values
        for value in values:
            yield from _value(name[1], value, seen)
            yield ","
    elif node.desc.interfaces:
        yield f"proxy {' '.join(node.desc.interfaces)}{{"
        yield from _described(node.get_field("h"), seen)
    else:
        yield f"{name}{{"
        written = node.data[-1].annotations
        if name == "java.util.Date":
            yield str(struct.unpack(">q", _block(written))[0])
        elif name in ("java.util.ArrayList", "java.util.LinkedList", "java.util.ArrayDeque"):
            for value in written[1:]:
                yield from _described(value, seen)
                yield ","
        elif name in ("java.util.HashMap", "java.util.LinkedHashMap"):
            entries = node.data[0].annotations[1:]
            for key, value in zip(entries[::2], entries[1::2], strict=True):
                yield from _described(key, seen)
                yield "="
                yield from _described(value, seen)
                yield ","
        else:
            for desc, data in zip(node.desc.class_hierarchy(), node.data, strict=True):
                codes = {field.name: field.code for field in desc.fields} | {"x": "I"}
                for field, value in sorted((data.values | _hidden(name, data)).items()):
                    yield f"{field}="
                    yield from _value(codes.get(field, "L"), value, seen)
                    yield ","
    yield "}"


def _hidden(name: str, data: ClassData) -> dict[str, Node]:
    """Return what JavaPeer's own writeObject and writeExternal methods wrote."""
    if not data.annotations:
        return {}
    first = _block(data.annotations)
    if name == "JavaPeer$Point":
        return {"x": struct.unpack(">i", first)[0], "tag": data.annotations[1]}
    assert data.annotations[1:] == ["between", Block(b"\x00\x04last")]
    assert struct.unpack(">i", first[:4])[0] * 2 == len(first) - 4
    return {"more": first[4:].decode("utf-16-be")}


def _block(annotations: list[Node | Block]) -> bytes:
    assert isinstance(annotations[0], Block)
    return annotations[0].data


def _value(code: str, value: Any, seen: dict[int, int]) -> Iterator[str]:
    if code in BOXES:
        yield _boxed(BOXES[code], value)
    else:
        yield from _described(value, seen)


def _quoted(text: str) -> str:
    raw = text.encode("utf-16-be", "surrogatepass")
    units = struct.unpack(f">{len(raw) // 2}H", raw)
    if len(units) > 1000:
        hashed = 0
        for unit in units:
            hashed = (31 * hashed + unit) & 0xFFFFFFFF
        return f'"{len(units)} {hashed - (1 << 32) if hashed >> 31 else hashed}"'
    return '"' + "".join(chr(unit) if 32 < unit < 127 else f"\\u{unit:04x}" for unit in units) + '"'
