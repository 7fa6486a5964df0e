"""Helpers for the Java serialization tests: random object graphs and graph comparison."""

from __future__ import annotations

import struct
from pathlib import Path
from random import Random
from typing import Any

from sparkd.rpc.java.graph import (
    SC_BLOCK_DATA,
    SC_ENUM,
    SC_EXTERNALIZABLE,
    SC_SERIALIZABLE,
    SC_WRITE_METHOD,
    Block,
    ClassData,
    ClassDesc,
    Field,
    JavaArray,
    JavaClass,
    JavaEnum,
    JavaObject,
    Node,
)
from support.project import ROOT

FIXTURES = ROOT / "tests/unit/sparkd/fixtures/spark-rpc"
MAGIC = b"\xac\xed\x00\x05"

ENUM = ClassDesc("java.lang.Enum", 0, SC_SERIALIZABLE | SC_ENUM)
PROXY = ClassDesc(
    "java.lang.reflect.Proxy", -2222568056686623797, SC_SERIALIZABLE, (Field("L", "h", "Ljava/lang/reflect/InvocationHandler;"),)
)

_PRIMITIVES = "BCDFIJSZ"
_TEXTS = (
    "",
    "a",
    "name",
    "a\x00b",
    "ü",
    "\u20ac",
    "\U0001f600",
    "\ud800",
    "x\udc00y",
    "Ljava/lang/String;",
    "plain " * 20,
    "\U00010000" * 70,
)


def recorded() -> list[Path]:
    """Return the files of messages recorded from real Spark processes."""
    return sorted(FIXTURES.glob("*/*.bin"))


# --- random graphs


def random_graph(random: Random, most: int = 12) -> Node:
    """Return a graph of up to `most` nodes with arbitrary references, including to themselves and to class descriptors."""
    return _Maker(random, most).root()


class _Maker:
    def __init__(self, random: Random, most: int) -> None:
        self._random = random
        self._descs: list[ClassDesc] = []
        for _ in range(random.randint(1, 5)):
            self._descs.append(self._desc())
        self._nodes: list[Node] = [self._empty() for _ in range(random.randint(1, most))]

    def root(self) -> Node:
        for node in self._nodes:
            self._fill(node)
        for desc in self._descs:
            if self._random.random() < 0.15:  # Simulate data written by annotateClass.
                desc.annotations = self._annotations(classes=False)
        return self._nodes[0] if self._random.random() < 0.95 else self._value()

    def _desc(self) -> ClassDesc:
        random = self._random
        kind = random.randint(0, 9)
        name = f"a.b.C{len(self._descs)}{random.choice(('', '$', 'ü'))}"
        if kind == 0:
            return ClassDesc(name, 0, SC_SERIALIZABLE | SC_ENUM, superclass=ENUM)
        if kind == 1:
            return ClassDesc(
                "[" * random.randint(1, 3) + random.choice((*_PRIMITIVES, "Ljava.lang.Object;")), random.getrandbits(63), SC_SERIALIZABLE
            )
        if kind == 2:
            return ClassDesc("", 0, SC_SERIALIZABLE, superclass=PROXY, interfaces=tuple(f"i.I{at}" for at in range(random.randint(0, 3))))
        if kind == 3:
            return ClassDesc(name, random.getrandbits(64) - (1 << 63), SC_EXTERNALIZABLE | SC_BLOCK_DATA)
        fields = [Field(random.choice(_PRIMITIVES), f"p{at}") for at in range(random.randint(0, 3))]
        for at in range(random.randint(0, 3)):
            signature = random.choice(("Ljava/lang/String;", "Ljava/lang/Object;", "[I"))
            fields.append(Field(signature[0], f"o{at}", signature))
        above = [desc for desc in self._descs if desc.name.startswith("a.") and not desc.flags & (SC_ENUM | SC_EXTERNALIZABLE)]
        flags = SC_SERIALIZABLE | random.choice((0, SC_WRITE_METHOD))
        return ClassDesc(name, random.getrandbits(64) - (1 << 63), flags, tuple(fields), random.choice([None, *above]))

    def _empty(self) -> Node:
        desc = self._random.choice(self._descs)
        if self._random.random() < 0.1:
            return JavaClass(desc)
        if desc.flags & SC_ENUM:
            return JavaEnum(desc, self._random.choice(_TEXTS))
        return JavaArray(desc, []) if desc.name.startswith("[") else JavaObject(desc)

    def _fill(self, node: Node) -> None:
        random = self._random
        if isinstance(node, JavaArray):
            code, count = node.desc.name[1], random.choice((0, 1, 3, 40))
            if code == "B":
                node.values = random.randbytes(count)
            else:
                node.values = [self._primitive(code) if code in _PRIMITIVES else self._value() for _ in range(count)]
        elif isinstance(node, JavaObject):
            external = node.desc.flags & SC_EXTERNALIZABLE
            for desc in node.desc.class_hierarchy():
                data = ClassData()
                for field in () if external else desc.fields:
                    data.values[field.name] = self._primitive(field.code) if field.code in _PRIMITIVES else self._value()
                if desc.flags & (SC_EXTERNALIZABLE | SC_WRITE_METHOD):
                    data.annotations = self._annotations()
                node.data.append(data)

    def _annotations(self, classes: bool = True) -> list[Node | Block]:
        random = self._random
        found: list[Node | Block] = []
        for _ in range(random.randint(0, 4)):
            if random.random() < 0.5:
                found.append(Block(random.randbytes(random.choice((0, 1, 4, 255, 256, 1024, 1025, 3000)))))
            else:  # An object inside a descriptor cannot use that descriptor's class, which is still incomplete.
                found.append(self._value() if classes else random.choice((None, *_TEXTS)))
        return found

    def _primitive(self, code: str) -> Any:
        random = self._random
        if code == "Z":
            return random.random() < 0.5
        if code == "C":
            return random.choice((0, 65, 0xD800, 0xFFFF))
        if code in "DF":
            value = random.choice((0.0, -0.0, 1.5, float("inf"), float("nan"), random.uniform(-1e6, 1e6)))
            return struct.unpack(">f", struct.pack(">f", value))[0] if code == "F" else value
        bits = {"B": 8, "S": 16, "I": 32, "J": 64}[code]
        return random.choice((0, 1, -1, (1 << bits - 1) - 1, -1 << bits - 1, random.getrandbits(bits) - (1 << bits - 1)))

    def _value(self) -> Node:
        kind = self._random.randint(0, 9)
        if kind < 2:
            return None
        if kind < 5:
            return self._random.choice(_TEXTS)
        return self._random.choice(self._descs if kind == 5 else self._nodes)


# --- graph comparison


_Path = tuple[Any, str]  # The parent's path and the last step. A string path would grow with the depth.


def difference(one: Node, other: Node) -> str | None:
    """Return where two graphs differ, or None if they are isomorphic. Descriptors and strings compare by value, the rest by identity."""
    there: dict[int, Any] = {}
    back: dict[int, Any] = {}
    todo: list[tuple[_Path, Any, Any]] = [((None, "root"), one, other)]
    while todo:
        path, a, b = todo.pop()
        why = _leaves(a, b)
        if why is None and not isinstance(a, (bool, int, float, str, bytes, Block, type(None))):
            known, output = there.get(id(a)), isinstance(a, ClassDesc)
            if known is b and (output or back.get(id(b)) is a):
                continue
            if known is not None or (id(b) in back and not output):
                why = "shared on one side only"
            else:
                there[id(a)], back[id(b)] = b, a
                why = _parts(path, a, b, todo)
        if why is not None:
            return f"{_text(path)}: {why}"
    return None


def _leaves(a: Any, b: Any) -> str | None:
    same = True
    if type(a) is not type(b):
        return f"{type(a).__name__}, {type(b).__name__}"
    if isinstance(a, float):
        same = struct.pack(">d", a) == struct.pack(">d", b)
    elif isinstance(a, str):
        same = a.encode("utf-16", "surrogatepass") == b.encode("utf-16", "surrogatepass")
    elif isinstance(a, (bool, int, bytes, Block)):
        same = a == b
    return None if same else f"{a!r:.60}, {b!r:.60}"


def _parts(path: _Path, a: Any, b: Any, todo: list[tuple[_Path, Any, Any]]) -> str | None:
    """Queue the children of two nodes of the same type for comparison."""
    if isinstance(a, ClassDesc):
        if (a.name, a.suid, a.flags, a.fields, a.interfaces) != (b.name, b.suid, b.flags, b.fields, b.interfaces):
            return f"descriptors {a!r}, {b!r}"
        todo.append(((path, "superclass"), a.superclass, b.superclass))
        return _lists(path, joined(a.annotations), joined(b.annotations), todo)
    todo.append(((path, "desc"), a.desc, b.desc))
    if isinstance(a, JavaEnum):
        todo.append(((path, "constant"), a.constant, b.constant))
    elif isinstance(a, JavaArray):
        if isinstance(a.values, bytes) or isinstance(b.values, bytes):
            return None if a.values == b.values else "other bytes"
        return _lists(path, a.values, b.values, todo)
    elif isinstance(a, JavaObject):
        if len(a.data) != len(b.data):
            return f"data of {len(a.data)} and {len(b.data)} classes"
        for mine, its in zip(a.data, b.data, strict=True):
            if list(mine.values) != list(its.values):
                return f"fields {list(mine.values)}, {list(its.values)}"
            for name, value in mine.values.items():
                todo.append(((path, name), value, its.values[name]))
            why = _lists(path, joined(mine.annotations), joined(its.annotations), todo)
            if why:
                return why
    return None


def _lists(path: _Path, a: list[Any], b: list[Any], todo: list[tuple[_Path, Any, Any]]) -> str | None:
    if len(a) != len(b):
        return f"{len(a)} and {len(b)} entries"
    todo.extend(((path, str(at)), *pair) for at, pair in enumerate(zip(a, b, strict=True)))
    return None


def _text(path: _Path) -> str:
    steps: list[str] = []
    here: Any = path
    while here is not None:
        here, step = here
        steps.append(step)
    return ".".join(reversed(steps[:20]))


def joined(found: list[Any]) -> list[Any]:
    """Return annotations as they appear in a stream, with adjacent blocks merged and empty blocks removed."""
    whole: list[Any] = []
    for entry in found:
        if isinstance(entry, Block):
            if not entry.data:
                continue
            if whole and isinstance(whole[-1], Block):
                entry = Block(whole.pop().data + entry.data)
        whole.append(entry)
    return whole
