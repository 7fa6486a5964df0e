"""Run the host_ownership module, and pass it the installation paths and accounts from the host's variables."""

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import claims
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import ForeignRequest
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import VACATED, HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.requirements import host_requirements
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import host_probe_result, inventory_validation_result


class ActionModule(HostAction):
    """See the documentation of the host_ownership module."""

    def run_steps(self) -> None:
        """Collect the paths and accounts that the requested `state` applies to, and run the module with them."""
        state = self._task.args.get("state")
        request = self._deployment_paths_and_accounts() if state == "claimed" else self._all_paths_and_accounts()
        result = self.run_module("spark_ha.standalone.host_ownership", {"request": request, **self._task.args})
        self.result.update(result)
        if self._task.check_mode and result.get("replaced"):
            self.result.setdefault("ansible_facts", {})[VACATED] = result["replaced"]

    def _deployment_paths_and_accounts(self) -> ForeignRequest:
        """Return the paths and accounts that this deployment will use. They are taken from the result of the preflight checks."""
        planned = inventory_validation_result(self.task_vars)
        request = host_requirements(planned, self.task_vars["inventory_hostname"])["foreign"]
        conflicts = host_probe_result(self.task_vars)["facts"]["foreign"]["conflicts"]
        skipped = [tag for tag in self.task_vars["ansible_skip_tags"] if tag.startswith(("spark", "zookeeper", "scala", "java"))]
        is_partial = skipped or "all" not in self.task_vars["ansible_run_tags"]
        if is_partial and request["replace"] and any(item["paths"] and not item["warning"] for item in conflicts):
            raise ValueError(
                "takeover_replace is set, but --tags or --skip-tags may skip the installation of the replacements. Run without tags."
            )
        return request

    def _all_paths_and_accounts(self) -> dict[str, Any]:
        """Return the paths and accounts of both Spark and ZooKeeper, regardless of the host's inventory groups.

        A host that was removed from a group may still have the files of that group's service.
        """

        def variable_as_if_secure_sparkd(name: str) -> Any:
            if name == "spark_daemons":
                return "sparkd"  # Always include sparkd's paths, because sparkd stays installed after a switch to Apache's daemons.
            if name == "cluster_secure":
                return True  # The masters' user and its directories may remain from a time when the cluster was secure.
            return None if name in ("spark_conf_files", "spark_user_home") else self.variables.get(name)

        return {
            "spark": claims.build_spark_claims(variable_as_if_secure_sparkd, claims.SPARK_UNITS),
            "zookeeper": claims.build_zookeeper_claims(variable_as_if_secure_sparkd),
        }
