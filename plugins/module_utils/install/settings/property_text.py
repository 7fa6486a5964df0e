"""Convert YAML values to the text format of Spark's configuration files. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from .secret_keys import Secret

_LINES = re.compile(r",[ \t]*\n\s*")
_BLANKS = re.compile(r"\s*,\s*")
#: The properties and environment variables whose lists are not separated by commas, by separator.
_SEPARATORS = {
    ":": re.compile(r"(ClassPath|LibraryPath|PATH|\bR_LIBS\w*|\bLD_PRELOAD|\bjava\.(library|class)\.path|\.hive\.metastore\.jars)$"),
    " ": re.compile(r"(JavaOptions|_OPTS|_OPTIONS|_ARGS|[A-Z_]FLAGS)$"),
    "|": re.compile(r"\bredaction\.(\w+\.)?regex$"),
}
#: Matches a single -D option whose value contains unquoted whitespace, or a command such as -XX:OnOutOfMemoryError=kill -9 %p.
_OPTION_WITH_BLANK = re.compile(r"""-D[^\s"'=]+=[^\s"']*(\s+[^\s"'-][^\s"']*)+|-XX:On\w+=[^"']*\s[^\s"'-][^\s"']*""")


def separator_for_list_setting(name: str) -> str:
    """Return the text between the entries of a list in a property or an environment variable."""
    return next((found for found, names in _SEPARATORS.items() if names.search(name)), ",")


def to_property_text(value: Any, name: str = "") -> str:
    """Return a value as text, with booleans in lower case and lists joined as the setting `name` needs. A `Secret` stays a `Secret`."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, list | tuple):
        items, between = [to_property_text(item, name) for item in value if item is not None], separator_for_list_setting(name)
        words = [f"'{item}'" if between == " " and _OPTION_WITH_BLANK.fullmatch(item) else item for item in items]
        return _preserve_secret_type(between.join(words), *items)
    # Remove the line breaks of a multi-line YAML value: the final newline, and a newline after a comma in a list.
    return _preserve_secret_type(_LINES.sub(",", str(value).rstrip("\n")), value)


def _preserve_secret_type(result: str, *sources: object) -> str:
    """Return `result` as a `Secret` if any of `sources` is a `Secret`, and unchanged otherwise."""
    return Secret(result) if any(isinstance(source, Secret) for source in sources) else result


def flatten_properties(properties: Mapping[str, Any]) -> dict[str, str]:
    """Return the properties as text by name. Null values are omitted, and nested mappings are flattened into dotted names."""
    found: dict[str, str] = {}
    for name, value in properties.items():
        if isinstance(value, Mapping):
            found |= flatten_properties({f"{name}.{below}": nested for below, nested in value.items()})
        elif value is None:
            continue
        elif name == "spark.master" or str(name).startswith("spark.jars"):
            # Spark does not trim whitespace around the entries of these lists.
            found[str(name)] = _preserve_secret_type(_BLANKS.sub(",", to_property_text(value)), to_property_text(value))
        else:
            found[str(name)] = to_property_text(value, str(name))
    return found
