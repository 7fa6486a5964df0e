"""Report the applications that would lose executors when a new configuration restarts Apache's workers."""

from typing import Any

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import applications as preflight_applications
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import model as preflight_model
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import probe_results_by_host

display = Display()


class ActionModule(DocumentedAction):
    """Fail the play if an application is affected, unless the user accepts the loss. Use it with ``run_once``."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Return a failure that names the affected applications, if there are any."""
        result: dict[str, Any] = {}
        probes = {host: probe for host, probe in probe_results_by_host(variables).items() if "facts" in probe}
        reasons = {host: worker["reason"] for host, worker in args["workers"].items() if worker.get("needs_restart")}
        for item in preflight_applications.check_worker_restart_impact(reasons, probes, args["accept_application_loss"]):
            if item.warning:
                display.warning(make_commands_runnable(f"{item.problem} Fix: {item.fix}"))
            else:
                result |= {
                    "failed": True,
                    "msg": make_commands_runnable(preflight_model.format_problems([item], list(probes), "on the hosts")),
                }
        return result
