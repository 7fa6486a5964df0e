"""Run the host_files module and, in check mode, record the files that it would rewrite."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction


class ActionModule(HostAction):
    """See the documentation of the host_files module."""

    def run_steps(self) -> None:
        """Run the module."""
        self.result.update(self.run_module("spark_ha.standalone.host_files", self._task.args))
