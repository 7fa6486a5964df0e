"""Install an archive from the controller's cache on a host."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import validate_task_arguments
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction

ARCHIVE = {key: {"type": "str", "required": True} for key in ("name", "path", "sha256")}


class ActionModule(HostAction):
    """See the documentation of the artifact_install module."""

    def run_steps(self) -> None:
        """Transfer and unpack the archive, unless it is already installed."""
        arguments = validate_task_arguments(self, archive={"options": ARCHIVE})
        self.install_archive(arguments["archive"], arguments["dest"], arguments["mirror"], strip_components=arguments["strip_components"])
