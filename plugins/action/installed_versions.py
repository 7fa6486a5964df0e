"""Remove old installed versions of a program. A version is kept if another host may be using it through a shared file system."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import host_facts

MODULE = "spark_ha.standalone.installed_versions"


class ActionModule(HostAction):
    """See the documentation of the installed_versions module."""

    def run_steps(self) -> None:
        """Run the module. Other hosts' variables are read only if this host has a version to remove."""
        arguments = dict(self._task.args)
        if arguments.pop("shared", False):
            result = self.run_module(MODULE, {**arguments, "dry_run": True})
            if not result["removed"]:
                self.result.update(result)
                return
            hostvars, own = self.task_vars["hostvars"], self.task_vars["inventory_hostname"]
            others = {host: host_facts(hostvars[host]) for host in self.task_vars["ansible_play_hosts"] if host != own}
            arguments["elsewhere"] = {host: list(facts["spark_users"]) if facts else [] for host, facts in others.items()}
        self.result.update(self.run_module(MODULE, arguments))
