"""Format Java options and properties files."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Mapping
from typing import Any

from . import property_text
from .property_text import flatten_properties


def format_java_options(properties: Mapping[str, Any]) -> str:
    """Return ``-Dkey=value ...``, quoted as Spark's launcher reads it (CommandBuilderUtils.parseOptionString).

    The launcher handles quotes and backslashes like a shell, so shell quoting is correct for it. Booleans are written in lower case.
    """
    words = []
    for key, text in flatten_properties(properties).items():
        words.append(shlex.quote(f"-D{key}={text}"))
    return " ".join(words)


def format_property_argument_file(properties: Mapping[str, Any]) -> str:
    """Return a Java argument file (``@file``) with one quoted ``-Dkey=value`` per line. See "java Command-Line Argument Files"."""
    return format_argument_file(f"-D{key}={text}" for key, text in flatten_properties(properties).items())


def format_argument_file(options: Iterable[str]) -> str:
    """Return a Java argument file with one quoted option per line."""
    escapes = str.maketrans({"\\": "\\\\", '"': '\\"', "\n": "\\n", "\r": "\\r", "\t": "\\t"})
    return "".join(f'"{option.translate(escapes)}"\n' for option in options)


def split_java_options(options: Any) -> list[str]:
    """Split JVM options as a shell does, but without expansions. Raises ValueError for an unclosed quote."""
    if isinstance(options, list | tuple):
        return [str(option) for option in options]
    return shlex.split(str(options or "").replace("\\\n", " "))


def escape_property_value(value: Any) -> str:
    """Return a value as spark-defaults.conf (java.util.Properties) reads it: backslashes doubled, newlines escaped."""
    text: str = property_text.to_property_text(value)
    return text.replace("\\", "\\\\").replace("\n", "\\n").replace("\r", "\\r").replace("\t", "\\t")


def format_spark_properties(properties: Mapping[str, Any]) -> str:
    """Return the text of a properties file."""
    return "".join(f"{key} {escape_property_value(value)}\n" for key, value in flatten_properties(properties).items())


def format_java_properties(properties: Mapping[str, Any]) -> str:
    """Return ``key=value`` lines for java.util.Properties. The text is ASCII, because ZooKeeper reads zoo.cfg as ISO 8859-1."""

    def escape_text(text: str, special: str) -> str:
        text = re.sub(special, r"\\\g<0>", text).replace("\n", "\\n").replace("\r", "\\r").replace("\t", "\\t")
        # Java represents a character above U+FFFF as two UTF-16 code units.
        return re.sub(r"[^ -~]", lambda match: "\\u" + match[0].encode("utf-16-be").hex(" ", 2).replace(" ", "\\u"), text)

    in_key, in_value = r"[\\ =:#!]", r"\\|^ "
    return "".join(f"{escape_text(key, in_key)}={escape_text(text, in_value)}\n" for key, text in flatten_properties(properties).items())


def to_xmx_size(size: str) -> str:
    """Convert a memory size to the syntax of -Xmx, which has no trailing B, such as 1G for 1GB."""
    return str(size).removesuffix("b").removesuffix("B")
