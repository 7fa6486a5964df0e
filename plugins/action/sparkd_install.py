"""Install sparkd from its archive, compile it and activate it."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction


class ActionModule(HostAction):
    """See the documentation of the sparkd_install module."""

    def run_steps(self) -> None:
        """Run the module, and upload the archive if the module needs it."""
        arguments = dict(self._task.args)
        self.install_archive(arguments.pop("archive"), arguments.pop("dest"), module="sparkd_install", **arguments)
