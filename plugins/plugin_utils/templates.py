"""Render the files of the directory templates."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible.template import Templar, trust_as_template


def render_template_file(templar: Templar, name: str, variables: Mapping[str, Any]) -> str:
    """Return the text of a template. `name` is relative to the variable cluster_templates."""
    source = Path(templar.template(variables["cluster_templates"]), name).read_text(encoding="utf-8")
    # A copy of the templar would have to find each of the collection's filters again, which takes milliseconds per filter.
    original, templar.available_variables = templar.available_variables, variables
    try:
        return str(templar.template(trust_as_template(source), escape_backslashes=False))
    finally:
        templar.available_variables = original
