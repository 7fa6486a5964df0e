"""Preflight rule for unquoted inventory values that YAML or INI parsing changes, such as 3.10 becoming 3.1. No I/O."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from ...module_utils.install.settings.property_text import flatten_properties, to_property_text
from ...module_utils.install.settings.secret_keys import is_secret
from .model import NOT_SHOWN, Problem

_LEADING_ZERO = re.compile(r"[-+]?0[\d_]+")
#: Matches a decimal number whose spelling may change in parsing while its value does not, such as 0.60, +5 or 1_000.
_DECIMAL = re.compile(r"[-+]?(?:0|[1-9][\d_]*)?(?:\.[\d_]*)?(?:[eE][-+]?\d+)?")
#: Matches the names of numeric settings. For these settings, a changed spelling such as 0.6 for 0.60 is harmless.
_QUANTITY = re.compile(r"(?i)(?:fraction|ratio|multiplier|quantile|factor|amount|threshold|rate|percent|size|bytes|rows|records)\w*$")
_SWITCH = re.compile(r"(?i)enable|disable")
#: In these variables, a YAML boolean is not written to a file as text. For example, the roles read false as the log level "off".
_INTERPRETED = ("spark_conf_files", "spark_loggers")


@dataclass(frozen=True)
class Literal:
    """An unquoted value: its variable and keys, its location, its source text, and the text that would be written.

    ``referenced`` means that a template uses the value. ``ini`` means that it is in an INI inventory.
    """

    path: tuple[str, ...]
    location: str
    typed: str
    parsed: str
    referenced: bool = False
    encrypted: bool = False
    ini: bool = False

    @property
    def is_boolean(self) -> bool:
        """Whether the value was parsed as a boolean."""
        return self.parsed in ("true", "false")


def check_unquoted_value(variable: str, kind: str, result: Any, literal: Literal) -> Iterator[Problem]:
    """Report an unquoted value that YAML or INI parsing changes, such as 3.10 becoming 3.1.

    ``result`` is the variable's templated value, and ``kind`` is its type.

    The caller fills in the hosts of the problem.
    """
    if literal.typed.lower() == literal.parsed.lower() or kind == "bool" or (variable in _INTERPRETED and literal.is_boolean):
        return
    settings = _settings_containing_literal(variable, result, literal)
    if not settings:
        return
    if kind in ("int", "float"):
        yield from _check_octal_number(literal, settings)
    else:
        yield from _check_text_changed_by_parsing(literal, settings, kind)


def _settings_containing_literal(variable: str, result: Any, literal: Literal) -> dict[str, str]:
    """Return the name and the final text of each setting that contains the value."""
    if not literal.referenced:
        return {".".join(literal.path[1:]) or variable: literal.parsed}
    # A template uses this value, but may transform or discard it. Report only the settings whose final text contains the parsed
    # value. A boolean may be just a condition in the template, so it is reported only if it is the setting's entire value.
    settings = flatten_properties(result) if isinstance(result, Mapping) else {variable: to_property_text(result)}
    if literal.is_boolean:
        return {name: value for name, value in settings.items() if literal.parsed == value}
    return {name: value for name, value in settings.items() if literal.parsed in value}


def _check_octal_number(literal: Literal, settings: Mapping[str, str]) -> Iterator[Problem]:
    if _LEADING_ZERO.fullmatch(literal.typed) and int(literal.typed.replace("_", "")) != int(literal.parsed):
        yield _unquoted_value_problem(
            literal, _must_mask_value(literal, settings), "remove the leading zero, which makes the number octal.", warning=False
        )


def _check_text_changed_by_parsing(literal: Literal, settings: Mapping[str, str], kind: str) -> Iterator[Problem]:
    changes_secret = any(is_secret(name, literal.typed) for name in settings)
    if not changes_secret and all(_keeps_meaning_when_parsed(name, literal) for name in settings):
        return
    is_part_of_secret = literal.referenced and any(is_secret(name, value) for name, value in settings.items())
    secret = _must_mask_value(literal, settings) or is_part_of_secret
    same_meaning = literal.is_boolean or bool(_DECIMAL.fullmatch(literal.typed))
    changes_version = any("version" in name.lower() for name in settings)
    warning = same_meaning and kind == "dict" and not changes_secret and not changes_version
    yield _unquoted_value_problem(literal, secret, _quoting_advice(literal, secret), warning=warning)


def _must_mask_value(literal: Literal, settings: Mapping[str, str]) -> bool:
    return literal.encrypted or any(is_secret(name, literal.typed) for name in (*settings, ".".join(literal.path)))


def _keeps_meaning_when_parsed(name: str, literal: Literal) -> bool:
    """Return whether the parsed value means the same as the text that the user typed, such as true for yes, or 0.6 for 0.60."""
    if literal.is_boolean:
        of_spark = name.startswith("spark.") and "Env." not in name
        return bool(_SWITCH.search(name)) or (of_spark and literal.typed in ("yes", "no", "Yes", "No"))
    return bool(_DECIMAL.fullmatch(literal.typed) and _QUANTITY.search(name))


def _quoting_advice(literal: Literal, secret: bool) -> str:
    quoted = '"..."' if secret else f'"{literal.typed}"'
    host_line = f" (on a host's line: '{quoted}')" if literal.ini else ""
    return f"put the value in quotes: {quoted}{host_line}." + ("" if secret else f" If you mean {literal.parsed}, write that.")


def _unquoted_value_problem(literal: Literal, secret: bool, fix: str, *, warning: bool) -> Problem:
    result = "different text" if secret else literal.parsed
    problem = f"Ansible converts this unquoted value in {literal.location}, so {result} would be written."
    return Problem((), ", ".join(literal.path), NOT_SHOWN if secret else literal.typed, problem, fix, warning)
