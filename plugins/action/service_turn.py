"""Run the module service_turn, which starts, restarts or stops a systemd unit.

In check mode, also pass the list of files that earlier tasks would have changed. The module uses the list to predict restarts.
Report the reason and the effect of a restart. If a step of the role `service` ends the run, add the pending steps to the error.
"""

from typing import Any

from ansible.errors import AnsibleConnectionFailure
from ansible.plugins.action import ActionBase

from ansible_collections.spark_ha.standalone.plugins.module_utils.service_definitions import describe_restart_effect
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.lock.watcher import confirm_lock_is_held
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.plan import describe_pending_steps


class ActionModule(ActionBase):  # type: ignore[misc]
    """The module service_turn documents the arguments and the result."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return the module's result."""
        result: dict[str, Any] = super().run(tmp, task_vars)
        arguments = dict(self._task.args)
        if self._task.check_mode:
            arguments["forecast"] = list((task_vars or {}).get("ansible_facts", {}).get("spark_ha_forecast", []))
        confirm_lock_is_held()
        try:
            result.update(self._execute_module(module_name="service_turn", module_args=arguments, task_vars=task_vars))
        except AnsibleConnectionFailure as error:
            result |= {"unreachable": True, "msg": f"The host is unreachable: {str(error).strip()}"}
        if result.get("restarted"):
            result["msg"] = f"{result['reason']}. {describe_restart_effect(arguments['unit'])}".strip()
        if result.pop("service_failed", False) and arguments.get("repair"):
            host = (task_vars or {})["inventory_hostname"]
            result["msg"] += (
                f"\nThe run stops here, before it restarts a healthy member. Repair {host} and run the playbook again. To proceed without "
                f"{host}, add --limit '!{host}', and also -e service_accept_outage=true if that loses the quorum or the last master."
            )
        number = (task_vars or {}).get("_service_step_number")
        if (result.get("failed") or result.get("unreachable")) and number is not None and self._task.any_errors_fatal:
            titles = [step["title"] for step in (task_vars or {})["__service_plan"]["steps"]]
            result["msg"] = f"{result.get('msg', '')}\n{make_commands_runnable(describe_pending_steps(titles, number))}"
        return result
