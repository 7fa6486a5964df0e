"""Install the distribution packages that are missing, or upgrade all packages."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import validate_task_arguments
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import CACHE_VALID_S, Provisioner


class ActionModule(HostAction):
    """See the documentation of the host_packages module."""

    def run_steps(self) -> None:
        """Install or upgrade the packages."""
        arguments = validate_task_arguments(self, cache_valid_time={"default": CACHE_VALID_S})
        host = Provisioner(self, self.task_vars, self.result, self._task.check_mode)
        host.install_packages(arguments["name"], arguments["cache_valid_time"])
        if arguments["upgrade"]:
            host.upgrade_packages()
