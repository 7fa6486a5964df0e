"""Render the templates in templates/drills. All values are escaped, truncated and stripped of control characters."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

from jinja2 import Environment, FileSystemLoader, StrictUndefined, Undefined
from markupsafe import Markup, escape

from ansible_collections.spark_ha.standalone.plugins.module_utils import formatting as words
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports import text as report_text
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.reports.timeline import cut, px

TEMPLATES = Path(__file__).resolve().parents[4] / "templates" / "drills"
#: The default maximum length of a rendered value, in characters.
MOST = 400
#: The display names of the daemon implementations.
KINDS = {"sparkd": "sparkd", "apache": "Apache daemons"}


def upto(value: Any, most: int = MOST) -> Markup:
    """Return a value as escaped HTML, truncated to `most` characters."""
    return escape(words.printable(cut(str(value), most)))


def _shown(value: Any) -> Any:
    """Escape and truncate a value that a template prints. A Markup value is HTML that a template generated, and is left unchanged."""
    return value if isinstance(value, Markup | Undefined) else upto(value)


@cache
def _templates() -> Environment:
    environment = Environment(
        loader=FileSystemLoader(TEMPLATES),
        autoescape=True,
        undefined=StrictUndefined,
        finalize=_shown,
        keep_trailing_newline=True,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    filters: dict[str, Callable[..., Any]] = {
        "seconds": words.seconds,
        "signed": words.signed,
        "figure": words.figure,
        "number": words.number,
        "day": words.day,
        "upto": upto,
        "px": px,
        "bound": report_text.bound,
        "kind": lambda name: KINDS.get(name, name),
    }
    environment.filters |= filters
    return environment


def fill(template: str, **values: Any) -> str:
    """Render a template with the given values."""
    return _templates().get_template(template).render(**values)


def markup(part: str, *values: Any) -> str:
    """Render one macro of parts.html with the given values."""
    return str(getattr(_templates().get_template("parts.html").module, part)(*values))
