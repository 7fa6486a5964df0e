"""Render the templates in templates/drills. All values are escaped, truncated and stripped of control characters."""

from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import Any

from jinja2 import Environment, FileSystemLoader, StrictUndefined, Undefined
from markupsafe import Markup, escape

from ....module_utils import formatting as words
from . import text as report_text
from .timeline import format_pixels, truncate_text

TEMPLATES = Path(__file__).resolve().parents[4] / "templates" / "drills"
#: The default maximum length of a rendered value, in characters.
MOST = 400
#: The display names of the daemon implementations.
KINDS = {"sparkd": "sparkd", "apache": "Apache daemons"}


def escape_and_truncate(value: Any, most: int = MOST) -> Markup:
    """Return a value as escaped HTML, truncated to `most` characters."""
    return escape(words.replace_control_characters(truncate_text(str(value), most)))


def _sanitize_template_value(value: Any) -> Any:
    """Escape and truncate a value that a template prints. A Markup value is HTML that a template generated, and is left unchanged."""
    return value if isinstance(value, Markup | Undefined) else escape_and_truncate(value)


@cache
def _jinja_environment() -> Environment:
    environment = Environment(
        loader=FileSystemLoader(TEMPLATES),
        autoescape=True,
        undefined=StrictUndefined,
        finalize=_sanitize_template_value,
        keep_trailing_newline=True,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    filters: dict[str, Callable[..., Any]] = {
        "seconds": words.format_duration,
        "signed": words.format_time_offset,
        "figure": words.format_measurement,
        "number": words.to_float_or_none,
        "day": words.format_timestamp,
        "upto": escape_and_truncate,
        "px": format_pixels,
        "bound": report_text.format_threshold,
        "kind": lambda name: KINDS.get(name, name),
    }
    environment.filters |= filters
    return environment


def render_template(template: str, **values: Any) -> str:
    """Render a template with the given values."""
    return _jinja_environment().get_template(template).render(**values)


def render_macro(part: str, *values: Any) -> str:
    """Render one macro of parts.html with the given values."""
    return str(getattr(_jinja_environment().get_template("parts.html").module, part)(*values))
