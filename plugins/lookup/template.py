"""A lookup that renders a file of the directory templates."""

from typing import Any

from ansible.plugins.lookup import LookupBase

from ..plugin_utils.templates import render_template_file

DOCUMENTATION = r"""
name: template
short_description: Render a file of the collection's directory templates
description:
  - Unlike P(ansible.builtin.template#lookup), this lookup does not copy all variables, which takes longer than the rendering.
  - This lookup is internal to the collection's roles.
options:
  _terms:
    description: The template's path, relative to the directory C(templates).
    required: true
  computed:
    description: A mapping that the template reads from the variable C(computed).
    type: dict
author: spark-ha contributors (!UNKNOWN)
"""


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **options: Any) -> list[str]:
        """Return the text of each template."""
        return [render_template_file(self._templar, name, {**variables, "computed": options.get("computed", {})}) for name in terms]
