"""Stop a playbook on an open cluster whose inventory does not set cluster_secure."""

from typing import Any

from ansible.errors import AnsibleConnectionFailure

from ansible_collections.spark_ha.standalone.plugins.module_utils.option_values import as_bool
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.security_probe import EXPIRY_FILE
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import Problem, format_problems
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status import security

#: This script succeeds if the host has a Spark service of this project, but not the certificate of a secure cluster.
OPEN_HOST_SCRIPT = f"""
test -e /etc/profile.d/spark-ha.sh || exit 1
grep -qsF /{security.PROTECTIONS["cluster_secure"]} {EXPIRY_FILE} && exit 1
for unit in {" ".join(security.SPARK_UNITS)}; do test -e /etc/systemd/system/$unit && exit 0; done
exit 1
"""


class ActionModule(DocumentedAction):
    """See the documentation of the security_guard module."""

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:  # noqa: ARG002
        """Fail with the user's choices if the host is open and the variable is not set."""
        if self._is_cluster_secure_explicit(variables) or not self._is_open_cluster_host():
            return {}
        daemons = self._templar.template(variables.get("spark_daemons", "sparkd"))
        problem = Problem((), "cluster_secure", "not set", security.OPEN_CLUSTER, f"{security.suggest_open_cluster_fix(daemons)}.")
        return {"failed": True, "msg": make_commands_runnable(format_problems([problem], [], "on the hosts"))}

    def _is_cluster_secure_explicit(self, variables: dict[str, Any]) -> bool:
        # hostvars contains neither the roles' defaults nor a play's variables, so a play's false needs its own test.
        in_inventory = "cluster_secure" in variables["hostvars"].raw_get(variables["inventory_hostname"])
        return in_inventory or not as_bool(self._templar.template(variables.get("cluster_secure", True)))

    def _is_open_cluster_host(self) -> bool:
        try:
            return bool(self._low_level_execute_command(OPEN_HOST_SCRIPT, sudoable=False)["rc"] == 0)
        except AnsibleConnectionFailure:
            return False  # The playbook's own tasks decide whether they can continue without this host.
