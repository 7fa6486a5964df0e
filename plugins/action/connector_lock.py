"""Select the jars of spark_connectors, and download them to the controller."""

import base64
from pathlib import Path

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import connectors
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import maven


class ActionModule(HostAction):
    """See the documentation of the connector_lock module."""

    def run_steps(self) -> None:
        """Reuse the masters' lock or resolve the connectors, and return the lock."""
        variables = self.variables
        masters = [result for result in self.task_vars["__spark_locks"]["results"] if not result.get("unreachable")]
        previous = next((connectors.parse_lock(base64.b64decode(result["content"])) for result in masters if "content" in result), {})
        present = {*variables["ansible_play_hosts_all"], *self.task_vars["groups"].get("preflight_without_python", ())}
        deployed = connectors.parse_entries(entry for part in previous.values() for entry in part["connectors"])
        if deployed != connectors.required_connectors(variables) and not present >= set(variables["cluster_spark_hosts"]):
            raise ValueError(
                make_commands_runnable(
                    f"spark_connectors differs from the reachable masters' connectors ({', '.join(deployed) or 'none'}), and all hosts "
                    "need the same jars. First run ansible-playbook site.yml without --limit."
                )
            )
        cache = Path(variables["cluster_cache_dir"]).expanduser()
        bundle = self._templar.template(self.task_vars.get("cluster_bundle")) or ""
        try:
            self.result["lock"] = maven.resolve_connector_lock(variables, previous, bundle)
            for jar in maven.locked_jars(self.result["lock"], variables["spark_maven_repositories"]):
                spark_extras.download_jar(jar, cache, bundle)
        except (ArtifactError, OSError) as error:
            raise ValueError(f"spark_connectors: {error}") from None
        self.result["s3_locations"] = connectors.s3_locations(variables) if "s3" in connectors.connectors_for_version(variables) else {}
        self.result["s3_conditional_writes"] = connectors.s3_conditional_writes_mode(variables)
