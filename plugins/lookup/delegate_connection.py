"""The lookup that selects the connection plugin of the host to which a loop item is delegated."""

from typing import Any

from ansible._internal._task import TaskContext  # No public API gives a connection variable the name of the delegated host.
from ansible.plugins.lookup import LookupBase

DOCUMENTATION = r"""
name: delegate_connection
short_description: Return the connection plugin of the host to which the task is delegated
description:
  - Returns C(ansible_connection) of the play or of the delegated host, or else the connection keyword or command-line option.
  - In a loop, ansible-core uses the previous item's connection plugin for each host that has no C(ansible_connection). After an item for
    a local host, the remaining items would therefore run on the controller. To prevent this, set the task variable
    C(ansible_connection) to this lookup.
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Read the uptime of each master
  ansible.builtin.command: uptime
  delegate_to: "{{ item }}"
  loop: "{{ groups['spark_masters'] }}"
  vars:
    ansible_connection: "{{ lookup('spark_ha.standalone.delegate_connection') }}"
"""

RETURN = r"""
_raw:
  description: The name of the connection plugin.
  type: str
"""


class LookupModule(LookupBase):  # type: ignore[misc]
    """See DOCUMENTATION."""

    def run(self, _terms: list[str], variables: Any = None, **_options: Any) -> list[str]:
        """Return a list with the name of one connection plugin."""
        task = TaskContext.current().task
        play = task.get_play()
        if "ansible_connection" in play.vars:
            return [self._templar.template(play.vars["ansible_connection"])]
        host_variables = variables["hostvars"][task.delegate_to]
        return [host_variables.get("ansible_connection", play.connection)]
