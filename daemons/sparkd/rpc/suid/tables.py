"""Read and write the JSON class tables, both bundled and cached. A corrupt cached table raises TableError and is never used in part.

{"line": "4.3", "release": "4.3.0", "scala": "2.13", "jars": {file name: SHA-256}, "absent": [class names],
 "classes": {class name: [serialVersionUID, flags, superclass or null, {field name: descriptor}]}}
The JDK table has only "classes" and "others", which lists the types that are not serializable.
"""

from __future__ import annotations

import functools
import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from importlib import resources
from typing import Any

from ..java.graph import Field
from .compute import ClassInfo, Platform

#: The Spark minor versions that have a bundled table, newest last.
SHIPPED = ("3.4", "3.5", "4.0", "4.1", "4.2", "4.3")

#: Maximum number of superclasses per class. Java has no such limit. The value matches Limits.supers in rpc/java.
SUPERCLASSES_LIMIT = 100

_PRIMITIVES = frozenset("BCDFIJSZ")
_RELEASE = re.compile(r"[0-9]{1,4}\.[0-9]{1,4}[0-9A-Za-z.+_-]{0,60}")


class TableError(ValueError):
    """A class table is invalid. The message says which part is wrong."""


class Classes(Mapping[str, ClassInfo]):
    """Maps class names to ClassInfo objects, which are created from the table's rows on demand."""

    def __init__(self, rows: Mapping[str, Any]) -> None:
        self._rows = rows
        self._made: dict[str, ClassInfo] = {}

    def __getitem__(self, name: str) -> ClassInfo:
        """Return the metadata of a class. Raises KeyError if the table does not have it."""
        made = self._made.get(name)
        if made is None:
            made = self._made[name] = _row_to_class_info(name, self._rows[name])
        return made

    def __contains__(self, name: object) -> bool:
        """Return whether the table has the class."""
        return name in self._rows

    def suids_by_class(self) -> dict[str, int]:
        """Return a mapping from class name to serialVersionUID, without creating ClassInfo objects."""
        return {name: row[0] for name, row in self._rows.items()}

    def __iter__(self) -> Iterator[str]:
        """Iterate over the class names."""
        return iter(self._rows)

    def __len__(self) -> int:
        """Return the number of classes."""
        return len(self._rows)


@dataclass(frozen=True)
class Table:
    """The class table of one Spark release. `jars` maps the name of each source jar to its SHA-256."""

    line: str
    release: str
    scala: str
    jars: Mapping[str, str]
    absent: frozenset[str]
    classes: Mapping[str, ClassInfo]

    def has_same_classes(self, other: Table) -> bool:
        """Return whether both tables have identical classes."""
        return dict(self.classes) == dict(other.classes)


def serialize_table(table: Table) -> str:
    """Serialize a table as JSON with one sorted line per class, so that the diff for a new release is readable."""
    head = {"line": table.line, "release": table.release, "scala": table.scala, "jars": dict(sorted(table.jars.items()))}
    return _format_table_json(head | {"absent": sorted(table.absent)}, table.classes.values())


def serialize_jdk_table(platform: Platform) -> str:
    """Serialize the JDK table as JSON."""
    return _format_table_json({"others": sorted(platform.others)}, platform.classes.values())


def parse_table(text: str | bytes) -> Table:
    """Parse a table and validate every row. Raises TableError."""
    raw = _parse_json(text)
    table = _build_table(raw)
    for name, row in raw["classes"].items():
        _validate_row(name, row)
    validate_class_hierarchy(table)
    return table


def validate_class_hierarchy(table: Table) -> None:
    """Raise TableError if a superclass is missing, or if a class hierarchy is cyclic or too deep."""
    for name in table.classes:
        above: str | None = name
        for _ in range(SUPERCLASSES_LIMIT):
            if above is None or above in load_jdk_table().classes:
                break
            if above not in table.classes:
                raise TableError(f"{name[:200]}: a superclass is missing from the table")
            above = table.classes[above].superclass
        else:
            raise TableError(f"{name[:200]}: too many superclasses")


@functools.cache
def load_bundled_table(line: str) -> Table:
    """Return the bundled table of a Spark minor version."""
    return _build_table(_parse_json(_read_bundled_file(line)))


@functools.cache
def load_jdk_table() -> Platform:
    """Return the bundled JDK table."""
    raw = _parse_json(_read_bundled_file("jdk"))
    return Platform(Classes(raw["classes"]), frozenset(raw["others"]))


def _read_bundled_file(name: str) -> bytes:
    return (resources.files(__package__) / "tables" / f"{name}.json").read_bytes()


def _parse_json(text: str | bytes) -> dict[str, Any]:
    try:
        raw = json.loads(text)
    except (ValueError, RecursionError):
        raise TableError("class table is not JSON") from None
    if not isinstance(raw, dict) or not isinstance(raw.get("classes"), dict):
        raise TableError('class table has no valid "classes" field')
    return raw


def _build_table(raw: dict[str, Any]) -> Table:
    head = [raw.get(key) for key in ("line", "release", "scala")]
    jars, absent = raw.get("jars"), raw.get("absent")
    if not all(isinstance(text, str) and _RELEASE.fullmatch(text) for text in head):
        raise TableError('class table has no valid "line", "release" or "scala" field')
    if not isinstance(jars, dict) or not all(isinstance(digest, str) for digest in jars.values()):
        raise TableError('class table has no valid "jars" field')
    if not isinstance(absent, list) or not all(isinstance(name, str) for name in absent):
        raise TableError('class table has no valid "absent" field')
    line, release, scala = map(str, head)
    return Table(line, release, scala, jars, frozenset(absent), Classes(raw["classes"]))


def _row_to_class_info(name: str, row: Any) -> ClassInfo:
    suid, flags, superclass, descriptors = row
    fields = (Field(kind, field, "") if kind in _PRIMITIVES else Field(kind[0], field, kind) for field, kind in descriptors.items())
    return ClassInfo(name, suid, flags, superclass, tuple(fields))


def _validate_row(name: str, row: Any) -> None:
    match row:
        case [int(suid), int(flags), None | str(), dict(fields)] if -(2**63) <= suid < 2**63 and 0 <= flags < 256:
            if all(isinstance(kind, str) and (kind in _PRIMITIVES or kind[:1] in ("L", "[")) for kind in fields.values()):
                return
    raise TableError(f"class table has a malformed row for {name[:200]}")


def _format_table_json(head: Mapping[str, object], infos: Iterable[ClassInfo]) -> str:
    rows = []
    for info in sorted(infos, key=lambda info: info.name):
        fields = {field.name: field.signature or field.code for field in info.fields}
        row = [info.suid, info.flags, info.superclass, fields]
        rows.append(f"  {json.dumps(info.name)}: {json.dumps(row)}")
    parts = [f"{json.dumps(key)}: {json.dumps(value)}" for key, value in head.items()]
    return "{\n" + ",\n".join(parts) + ',\n"classes": {\n' + ",\n".join(rows) + "\n}}\n"
