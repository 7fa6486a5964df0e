"""A lookup that returns a play's host pattern, and fails if the groups are empty. Ansible itself would skip such a play silently."""

from __future__ import annotations

import platform
from typing import Any

from ansible import context, release
from ansible.errors import AnsibleError, AnsibleLookupError
from ansible.plugins.lookup import LookupBase

from ..plugin_utils import ansible_version
from ..plugin_utils.commands import ROOT

DOCUMENTATION = r"""
name: required_hosts
short_description: Host pattern of the cluster's groups, or an error if they have no hosts
description:
  - Ansible skips a play that matches no host and exits with 0. Use this lookup as C(hosts) of a playbook's first play to fail instead.
  - Also rejects an unsupported ansible-core, and C(--start-at-task), which would skip the playbook's safety checks.
options:
  _terms:
    description: Names of groups. The default is all groups of the cluster.
    type: list
    elements: str
  resumable:
    description: Accept C(--start-at-task).
    type: bool
    default: false
  allow_empty:
    description: Accept groups without hosts.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Back up the cluster
  hosts: "{{ lookup('spark_ha.standalone.required_hosts', 'spark_masters') }}"
"""

RETURN = r"""
_raw:
  description: One host pattern that matches the groups.
  type: list
  elements: str
"""


class LookupModule(LookupBase):  # type: ignore[misc]
    """Checks the inventory while Ansible evaluates a play's ``hosts`` keyword.

    Ansible evaluates that keyword even if the inventory is empty. Unlike a task, the check cannot be skipped by --limit or --tags.
    """

    def run(self, terms: list[str], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[str]:
        """Return the host pattern. Raise AnsibleError if the groups are empty, or if --start-at-task is used without `resumable`."""
        problem = ansible_version.unsupported_version_error(release.__version__, platform.python_version(), str(ROOT / "requirements.txt"))
        if problem:
            raise AnsibleLookupError(problem)
        # An old Ansible may run on a Python that cannot import the preflight rules, so they are imported after the check.
        from ..plugin_utils.preflight.model import KNOWN_GROUPS

        self.set_options(direct=kwargs)
        wanted = terms or KNOWN_GROUPS
        groups = (variables or {})["groups"]
        # --syntax-check (which linters use), --list-tasks and --list-tags need no inventory, so empty groups are accepted with them.
        runs_tasks = not any(context.CLIARGS.get(option) for option in ("syntax", "listtasks", "listtags"))
        if runs_tasks and not self.get_option("allow_empty") and not any(groups.get(group) for group in wanted):
            raise AnsibleError(_no_hosts_error(wanted, groups))
        if context.CLIARGS.get("start_at_task") and not self.get_option("resumable"):
            raise AnsibleError(
                "--start-at-task is not supported, because later tasks depend on the checks and results of earlier ones. "
                "Run the whole playbook again, or select a part of it with --tags."
            )
        return [":".join(wanted)]


def _no_hosts_error(wanted: list[str] | tuple[str, ...], groups: dict[str, list[str]]) -> str:
    from ..module_utils.formatting import format_name_list
    from ..plugin_utils.preflight.model import Inventory
    from ..plugin_utils.preflight.rules import check_misspelled_groups

    inventory = Inventory(groups=groups, values={}, given={}, specs={}, lines={})
    hints = "".join(f" Found the {problem.variable}: {problem.fix.partition('?')[0]}?" for problem in check_misspelled_groups(inventory))
    where = f"the group {wanted[0]}" if len(wanted) == 1 else f"any of the groups {format_name_list(wanted)}"
    master = "There is no master. " if "spark_masters" in wanted else ""
    return f"{master}The inventory has no host in {where}. Add the hosts, or select another inventory with -i.{hints}"
