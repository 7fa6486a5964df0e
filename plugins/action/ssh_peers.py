"""Run the module ssh_peers, and rewrite the commands that its messages suggest, for example by adding this run's -i option."""

from typing import Any

from ansible.plugins.action import ActionBase
from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable


class ActionModule(ActionBase):  # type: ignore[misc]
    """The module ``ssh_peers`` documents the arguments and the result."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return the module's result, and show its notice as a warning."""
        result: dict[str, Any] = super().run(tmp, task_vars)
        result.update(self._execute_module(module_name="ssh_peers", module_args=self._task.args, task_vars=task_vars))
        if "msg" in result and make_commands_runnable(result["msg"]) != result["msg"]:
            result["msg"] = make_commands_runnable(result["msg"])
            # Remove the stored exception. It still contains the message from before the rewrite, and Ansible would print it.
            result.pop("exception", None)
        if result.get("notice"):
            Display().warning(make_commands_runnable(result["notice"]))
        return result
