"""Install or remove the launcher, which starts each driver and executor in a systemd unit."""

from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.claims import UNIT_DIRECTORY
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install import launcher

ABSENT = {"state": "absent"}


class ActionModule(HostAction):
    """See the documentation of the job_launcher module."""

    def run_steps(self) -> None:
        """Query the host once, and change only what differs."""
        variables, unit = self.variables, launcher.SOCKET_UNIT
        wanted, user, group = bool(variables["cluster_has_launcher"]), str(variables["spark_user"]), str(variables["spark_jobs_group"])
        state = launcher.parse_state(self.run_read_only_command(launcher.state_probe_command(group))[1])
        if wanted and state.members is None:
            self.run_module("ansible.builtin.group", {"name": group, "system": True})
        if command := launcher.group_membership_command(state, user, group, wanted and not variables["spark_separate_users"]):
            self._run_unless_check_mode(*command)
        if not wanted and (state.enabled or state.active):
            self._run_unless_check_mode("systemctl", "disable", "--now", unit)
        self.ensure_host_files(
            [
                {"path": f"{UNIT_DIRECTORY}/{name}"}
                | (
                    {"content": self.render_template(f"systemd/{name}.j2", socket=launcher.SOCKET, script=launcher.SCRIPT)}
                    if exists
                    else ABSENT
                )
                for name, exists in launcher.desired_unit_files(state, wanted).items()
            ]
        )
        if self.result["paths"]:
            self._run_unless_check_mode("systemctl", "daemon-reload")
        if wanted and not state.enabled:
            self._run_unless_check_mode("systemctl", "enable", unit)
        if wanted and (not state.active or f"{UNIT_DIRECTORY}/{unit}" in self.result["paths"]):
            self._run_unless_check_mode("systemctl", "restart", unit)  # Running jobs keep their connections.

    def _run_unless_check_mode(self, *argv: str) -> None:
        self.result["changed"] = True
        if not self._task.check_mode:
            self.run_module("ansible.builtin.command", {"argv": list(argv)})
