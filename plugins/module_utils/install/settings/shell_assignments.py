"""Find the variable assignments in shell text, such as spark_environment_lines. No I/O, and no command is run."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Iterator
from typing import Any

#: Matches a shell comment, or an assignment as name, "+" and quoted value.
_STATEMENT = re.compile(r"""(?<![^\s;&|(])(?:#.*|([A-Za-z_]\w*)(\+?)=((?:"(?:\\.|[^"\\])*"|'[^']*'|\$\{[^}"']*\}|\\.|[^\s;&|"'\\])*))""")


def to_lines(value: Any) -> list[str]:
    """Return the entries of a list, or the lines of a block of text."""
    lines = value.splitlines() if isinstance(value, str) else value if isinstance(value, list) else []
    # An entry that refers to a variable of a role that is not loaded is undefined, and converting it to text would fail.
    return [line for line in lines if isinstance(line, str)]


def find_all_assignments(lines: Iterable[str]) -> Iterator[tuple[str, bool, str]]:
    """Yield (name, appends, unexpanded value) for every assignment, even after a condition or another command."""
    for name, append, word in _STATEMENT.findall("\n".join(lines).replace("\\\n", "")):
        if name:
            yield name, bool(append), " ".join(shlex.split(word))


def find_leading_assignments(line: str) -> Iterator[tuple[str, str | None]]:
    """Yield (name, value) for each NAME=value that no command other than `export` precedes in an entry of `to_lines`.

    The value is None if it contains an expansion or continues on the next line.
    """
    end = 0
    for match in _STATEMENT.finditer(line):
        commands = re.split(r"[;\n]|&&", line[end : match.start()].replace("\\\n", ""))
        if not all(re.fullmatch(r"(export(\s+\w+)*)?", command.strip()) for command in commands):
            return
        end = match.end()
        if not match[1]:
            continue
        is_literal = not re.search(r"[$`\n]", match[3]) and not line.startswith(("'", '"', "\\"), end)
        if not match[2]:
            yield match[1], " ".join(shlex.split(match[3])) if is_literal else None
        if match[3].count("(") > match[3].count(")") or match[3].count("`") % 2:
            return  # The next words are part of a command substitution.
