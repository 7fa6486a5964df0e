"""Gather a host's names and IP addresses as facts, even if the host has no usable Python yet."""

from typing import Any

from ansible.plugins.action import ActionBase

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import survey


class ActionModule(ActionBase):  # type: ignore[misc]
    """See the documentation of the address_facts module."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Gather the facts with Ansible's `setup` module. If that module fails, gather them with a shell command instead."""
        super().run(tmp, task_vars)
        arguments = {"gather_subset": ["!all", "min", "network"]}
        result: dict[str, Any] = self._execute_module(module_name="ansible.legacy.setup", module_args=arguments, task_vars=task_vars)
        self._remove_tmp_path(self._connection._shell.tmpdir)
        if result.get("failed"):
            facts = survey.parse_address_facts(self._low_level_execute_command(survey.ADDRESS_COMMAND, sudoable=False)["stdout"])
            if "ansible_hostname" in facts:
                return {"changed": False, "ansible_facts": facts}
        return result
