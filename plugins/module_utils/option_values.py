"""Convert inventory values to booleans, numbers, lists and mappings. No I/O.

YAML values have types, but `-e key=value` and INI inventories produce text. Everything that Ansible's own types accept is accepted.
"""

from __future__ import annotations

import ast
import contextlib
import json
import math
from collections.abc import Callable, Mapping
from decimal import Decimal, InvalidOperation
from typing import Any

#: The prefix of the variables that override a drill's thresholds. No argument specification declares them.
DRILL_OVERRIDES = "drill_max_"
TRUE = ("yes", "on", "1", "1.0", "true", "t", "y")
FALSE = ("no", "off", "0", "0.0", "false", "f", "n")

#: The description of each type for error messages.
KINDS = {"bool": "true or false", "int": "a whole number", "float": "a number", "list": "a list", "dict": "a mapping of names to values"}


def as_bool(value: Any) -> bool | None:
    """Return a bool for what Ansible's type ``bool`` accepts, else None."""
    word = str(value).strip().lower()
    return True if word in TRUE else False if word in FALSE else None


def as_int(value: Any) -> int | None:
    """Return an int for what Ansible's type ``int`` accepts, else None."""
    if isinstance(value, bool) or value is None:
        return None
    try:
        number = Decimal(str(value).strip())
    except InvalidOperation:
        return None
    # Converting a value such as 1e999999999 would exhaust the memory.
    if not number.is_finite() or number.adjusted() > 18 or number != number.to_integral_value():
        return None
    return int(number)


def as_float(value: Any) -> float | None:
    """Return a number for what Ansible's type ``float`` accepts, else None."""
    if isinstance(value, bool) or value is None:
        return None
    try:
        number = float(value)
    except (TypeError, ValueError, OverflowError):
        return None
    return number if math.isfinite(number) else None


def as_list(value: Any) -> list[Any] | None:
    """Return the non-empty, stripped entries of a list or of text such as ``a,b``, ``["a", "b"]`` or ``[a,b]``; otherwise None."""
    if isinstance(value, Mapping):
        return None
    text = value.strip() if isinstance(value, str) else ""
    if text.startswith("[") and text.endswith("]"):
        # Ansible strips the quotes from a value on an INI host line. If the text is therefore not a valid literal, split it at commas.
        parsed = _parse_json_or_python_literal(text)
        value = parsed if isinstance(parsed, list) else [entry.strip().strip("'\"") for entry in text[1:-1].split(",")]
    elif text.startswith("[") and "]" not in text:
        return None  # This is a truncated list: Ansible cuts `-e name=["a", "b"]` at the space.
    entries = value if isinstance(value, list | tuple | set) else str(value if value is not None else "").split(",")
    stripped = [entry.strip() if isinstance(entry, str) else entry for entry in entries]
    return [entry for entry in stripped if entry not in ("", None)]


def as_dict(value: Any) -> dict[str, Any] | None:
    """Convert a mapping, or its JSON or Python text, to a dict. Return {} for an empty value, and None for any other value."""
    if value is None or value == "":
        return {}
    if isinstance(value, str) and value.lstrip().startswith("{"):
        value = _parse_json_or_python_literal(value.strip())
    return dict(value) if isinstance(value, Mapping) else None


def _parse_json_or_python_literal(text: str) -> Any:
    """Return the value of text in JSON or Python syntax, or None."""
    with contextlib.suppress(ValueError):
        return json.loads(text)
    with contextlib.suppress(ValueError, SyntaxError, TypeError):
        return ast.literal_eval(text)
    return None


def convert_to_type(value: Any, kind: str) -> Any:
    """Convert a value to ``kind``, which is a key of KINDS. Return None if that is impossible."""
    convert: Callable[[Any], Any] = {"bool": as_bool, "int": as_int, "float": as_float, "list": as_list, "dict": as_dict}[kind]
    return convert(value)
