"""Reads the text and TOML files of a project."""

from __future__ import annotations

import importlib.util
import re
import tomllib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from ...shared import text_files
from .errors import BuildError

#: PEP 723 defines the block of a script's inline metadata by a regular expression.
_SCRIPT_BLOCK = re.compile(r"(?m)^# /// script\n((?:#.*\n)+?)# ///$")


@dataclass(frozen=True)
class Table:
    """Typed access to a TOML table or a JSON object by dotted names. A value that is missing or has another type is empty."""

    content: Mapping[str, object]

    def get_value(self, name: str) -> object:
        """Return a value of any type, or None."""
        if name in self.content:  # The name of a package or a group can contain dots.
            return self.content[name]
        first, dot, rest = name.partition(".")
        return self.get_table(first).get_value(rest) if dot else None

    def has_key(self, name: str) -> bool:
        """Return whether a name has a value."""
        return self.get_value(name) is not None

    def get_string(self, name: str) -> str:
        """Return a string."""
        value = self.get_value(name)
        return value if isinstance(value, str) else ""

    def get_strings(self, name: str) -> tuple[str, ...]:
        """Return the strings of an array."""
        return tuple(item for item in self._get_array(name) if isinstance(item, str))

    def get_integers(self, name: str) -> tuple[int, ...]:
        """Return the integers of an array."""
        return tuple(item for item in self._get_array(name) if isinstance(item, int))

    def get_table(self, name: str) -> Table:
        """Return a table."""
        value = self.get_value(name)
        return Table(value if isinstance(value, dict) else {})

    def get_tables(self, name: str) -> tuple[Table, ...]:
        """Return the tables of an array."""
        return tuple(Table(item) for item in self._get_array(name) if isinstance(item, dict))

    def get_table_keys(self, name: str) -> tuple[str, ...]:
        """Return the keys of a table."""
        return tuple(self.get_table(name).content)

    def walk_strings(self) -> Iterator[str]:
        """Yield the strings of this table and of its nested tables."""
        for name, value in self.content.items():
            if isinstance(value, str):
                yield value
            yield from self.get_strings(name)
            for nested in (self.get_table(name), *self.get_tables(name)):
                yield from nested.walk_strings()

    def _get_array(self, name: str) -> list[object]:
        value = self.get_value(name)
        return value if isinstance(value, list) else []


def read_text(path: Path) -> str:
    """Return the text of a file, with Unix line ends. Raises BuildError if the file is too large or cannot be decoded."""
    try:
        return _read_python_source(path) if path.suffix == ".py" else text_files.read_text(path, text_files.GENERATED_LIMIT)
    except text_files.TextFileError as error:
        raise BuildError(str(error)) from None


def _read_python_source(path: Path) -> str:
    """Return the text of a Python file, in the encoding that the file declares. Raises TextFileError."""
    data = text_files.read_bytes(path, text_files.GENERATED_LIMIT)
    try:
        source = importlib.util.decode_source(data)
    except (SyntaxError, UnicodeDecodeError):
        raise text_files.EncodingError(path) from None
    if "\0" in source:
        raise text_files.EncodingError(path, source.partition("\0")[0])
    return source


def read_toml(path: Path) -> Table:
    """Return a TOML file or a script's inline metadata. A missing file is empty."""
    text = read_text(path) if path.is_file() else ""
    if path.suffix == ".py":
        block = _SCRIPT_BLOCK.search(text)
        lines = block[1].splitlines() if block else []
        text = "\n".join(line.removeprefix("#").removeprefix(" ") for line in lines)
    try:
        return Table(tomllib.loads(text))
    except tomllib.TOMLDecodeError as error:
        raise BuildError(f"{path} is not valid TOML: {error}. Correct the file.") from None
