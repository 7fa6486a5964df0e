"""The lookup that reports whether variables contain a secret."""

from typing import Any

from ansible.plugins.lookup import LookupBase

from ..module_utils.install.settings.secret_keys import is_secret
from ..plugin_utils.origins import wrap_vault_values

DOCUMENTATION = r"""
name: has_secret
short_description: Report whether variables contain a secret
description:
  - Returns true if a setting in one of the variables is a secret, because of its name, its value, or encryption with Ansible Vault.
options:
  _terms:
    description: The names of the variables.
    required: true
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Choose the mode of zoo.cfg
  ansible.builtin.set_fact:
    mode: "{{ '0640' if lookup('spark_ha.standalone.has_secret', 'zookeeper_properties') else '0644' }}"
"""

RETURN = r"""
_raw:
  description: Whether any of the variables contains a secret.
  type: bool
"""


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, terms: list[str], variables: Any = None, **_options: Any) -> list[bool]:
        """Return a list with one boolean, which is true if any of the variables named in `terms` contains a secret."""
        values = ((name, self._templar.template(variables[name])) for name in terms)
        return [any(is_secret(name, wrap_vault_values(name, value, variables, self._loader)) for name, value in values)]
