"""Find the warehouse's tables that a catalog lacks, and write the statements that register them. All I/O goes through `Storage`."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass
from typing import Protocol
from urllib.parse import unquote

#: Spark accepts only these names for a database or a table, and stores them in lower case.
_NAME = re.compile(r"[a-z0-9_]+")
#: Maps the suffix of a data file to its format. A compression suffix can precede or follow it.
_FORMATS = {"parquet": "parquet", "orc": "orc", "avro": "avro", "json": "json", "csv": "csv", "txt": "text"}
#: These formats also store Parquet files, whose outdated versions only their logs exclude.
_LOG_DIRECTORIES = {"_delta_log": "delta", ".hoodie": "hudi"}
#: Spark cannot infer the columns of these formats reliably.
_TEXT_FORMATS = ("json", "csv")
_UNKNOWN_FORMAT = "FORMAT"
#: The limit for nested partitions ends the search in a directory that links to itself.
_MAX_DEPTH = 20


@dataclass(frozen=True)
class Entry:
    """A file or a directory."""

    name: str
    is_directory: bool


class Storage(Protocol):
    """The file system of a warehouse. Both methods raise OSError."""

    def list_directory(self, path: str) -> Iterable[Entry]:
        """Return the entries of a directory."""

    def is_directory(self, path: str) -> bool:
        """Return whether a path exists and is a directory."""


@dataclass(frozen=True)
class Layout:
    """The format of a table's files, and whether the catalog must list its partitions."""

    format: str
    is_partitioned: bool = False


def registration_statements(storage: Storage, warehouse: str, registered: Callable[[str], Collection[str]]) -> list[str]:
    """Return the SQL statements that register the missing tables. `registered` returns the names of a database's tables."""
    statements = []
    for database, directory in _list_databases(storage, warehouse.rstrip("/")):
        try:
            names = set(_list_subdirectories(storage, directory)).difference(registered(database))
        except OSError as error:
            statements.append(f"-- {directory} cannot be read ({error.strerror or error}), so its tables are not listed.")
            continue
        lines = []
        for name in sorted(filter(_NAME.fullmatch, names)):
            lines += _statements_to_register_table(storage, f"`{database}`.`{name}`", f"{directory}/{name}")
        if lines and database != "default":
            statements.append(f"CREATE DATABASE IF NOT EXISTS `{database}`;")
        statements += lines
    return statements


def is_same_location(recorded: str, warehouse: str) -> bool:
    """Return whether a location that the catalog has recorded is spark_warehouse_dir."""
    return re.sub(r"^file:(//)?", "", unquote(recorded)).rstrip("/") == warehouse.rstrip("/")


def _list_databases(storage: Storage, warehouse: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the directory of each database."""
    if not storage.is_directory(warehouse):
        return
    yield "default", warehouse
    for name in sorted(_list_subdirectories(storage, warehouse)):
        if name.endswith(".db") and _NAME.fullmatch(name.removesuffix(".db")):
            yield name.removesuffix(".db"), f"{warehouse}/{name}"


def _list_subdirectories(storage: Storage, path: str) -> list[str]:
    return [entry.name for entry in storage.list_directory(path) if entry.is_directory]


def _statements_to_register_table(storage: Storage, table: str, path: str) -> list[str]:
    try:
        layout = _detect_table_layout(storage, path)
    except OSError:
        layout = Layout(_UNKNOWN_FORMAT)
    if layout is None:
        return []
    location = path.replace("\\", "\\\\").replace("'", "\\'")
    lines = [f"CREATE TABLE {table} USING {layout.format} LOCATION '{location}';"]
    if layout.is_partitioned:
        lines.append(f"MSCK REPAIR TABLE {table};")
    if layout.format == _UNKNOWN_FORMAT:
        lines.insert(0, f"-- The format of {table} is unknown. Replace {_UNKNOWN_FORMAT}.")
    elif layout.format in _TEXT_FORMATS:
        lines.insert(0, f"-- Add the columns and the options with which {table} was created.")
    elif layout.is_partitioned:
        lines.insert(0, f"-- Add the columns and PARTITIONED BY of {table}. Otherwise the partition value '007' becomes the number 7.")
    return lines


def _detect_table_layout(storage: Storage, path: str) -> Layout | None:
    """Return a table's layout, or None for a directory that has no data or that belongs to Iceberg's own catalog."""
    for directory, table_format in _LOG_DIRECTORIES.items():
        if storage.is_directory(f"{path}/{directory}"):
            return Layout(table_format)
    if storage.is_directory(f"{path}/metadata"):
        return None
    return _detect_layout_from_files(storage, path, depth=0)


def _detect_layout_from_files(storage: Storage, path: str, depth: int) -> Layout | None:
    """Return the layout of the first data file in a table or a partition."""
    for entry in storage.list_directory(path):
        if entry.is_directory and "=" in entry.name and depth < _MAX_DEPTH:
            layout = _detect_layout_from_files(storage, f"{path}/{entry.name}", depth + 1)
            if layout:
                return layout
        elif not entry.is_directory and not entry.name.startswith((".", "_")):
            formats = (_FORMATS[suffix] for suffix in entry.name.split(".")[1:] if suffix in _FORMATS)
            return Layout(next(formats, _UNKNOWN_FORMAT), is_partitioned=depth > 0)
    return None
