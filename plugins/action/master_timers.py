"""Install or remove a master's timers for the daily backup and the heartbeat."""

import posixpath

from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.claims import UNIT_DIRECTORY
from ansible_collections.spark_ha.standalone.plugins.module_utils.service_definitions import HEARTBEAT_TIMER, Timer, host_timers
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install import timers


class ActionModule(HostAction):
    """See the documentation of the master_timers module."""

    def run_steps(self) -> None:
        """Query the host once, and change only what differs."""
        wanted = host_timers(self.variables["group_names"], self.variables.get)
        state = timers.parse_state(
            self.run_read_only_command(timers.state_probe_command(UNIT_DIRECTORY, self.variables["cluster_backup_dir"]))[1]
        )
        if not wanted and not state.installed:
            return
        obsolete = timers.obsolete_units(state, wanted)
        if obsolete:
            self._run_systemctl(["disable", "--now", *obsolete])
        removed = [{"path": f"{UNIT_DIRECTORY}/{unit}", "state": "absent"} for unit in obsolete]
        # In this order, an interrupted run never leaves the URL on a host without units.
        self.ensure_host_files([*self._unit_file_entries(wanted), *self._heartbeat_url_file_entries(wanted), *removed])
        if self.result["paths"]:
            self._run_systemctl(["daemon-reload"])
        for command in timers.enable_and_start_commands(state, wanted):
            self._run_systemctl(command)

    def _unit_file_entries(self, wanted: list[Timer]) -> list[dict[str, str]]:
        units = [unit for timer in wanted for unit in timer.timer_and_service_units]
        return [{"path": f"{UNIT_DIRECTORY}/{unit}", "content": self.render_template(f"systemd/{unit}.j2")} for unit in units]

    def _heartbeat_url_file_entries(self, wanted: list[Timer]) -> list[dict[str, str]]:
        path = self.variables["cluster_heartbeat_url_file"]
        directory = posixpath.dirname(path)
        if HEARTBEAT_TIMER not in wanted:
            return [{"path": directory, "state": "absent"}]
        cluster_url = (self.variables["monitoring_heartbeat_url"] or "").strip()
        schedule_urls = self.variables["monitoring_schedule_heartbeats"] or {}
        lines = "".join(f"{name} {url.strip()}\n" for name, url in schedule_urls.items())
        schedules_file = {"secret_content": lines, "mode": "0600"} if lines else {"state": "absent"}
        return [
            {"path": directory, "state": "directory", "mode": "0700"},
            {"path": path, "secret_content": f"{cluster_url}\n", "mode": "0600"},
            {"path": f"{directory}/schedules", **schedules_file},
        ]

    def _run_systemctl(self, command: timers.Command) -> None:
        self.result["changed"] = True
        if not self._task.check_mode:
            self.run_module("ansible.builtin.command", {"argv": ["systemctl", *command]})
