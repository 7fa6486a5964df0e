"""Reject a change of the users that would miss a master, kill running work without consent, or use an unsuitable account."""

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils.formatting import format_name_list
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access import user_changes, user_files
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import host_facts, preflight_verdict_result


class ActionModule(HostAction):
    """See the documentation of the users_guard module."""

    def run_steps(self) -> None:
        """Validate this host's accounts, or the change as a whole."""
        if self._task.args.get("accounts"):
            self.run_module("spark_ha.standalone.spark_users", user_files.module_arguments_with_users(self.variables))
        else:
            self._validate_user_changes()

    def _validate_user_changes(self) -> None:
        """Compare the masters' users files with the new file."""
        variables, hostvars = self.variables, self.task_vars["hostvars"]
        masters, after = variables["cluster_masters"], variables["__sparkd_secrets"]["users"]
        before = [found.get("users", "") for found in variables["__sparkd_masters"]]
        if problem := variables["__sparkd_secrets"]["problem"]:
            raise ValueError(f"{problem} No user was changed.")
        user_changes.require_all_masters_for_change(
            before, after, [host for host in masters if host not in variables["ansible_play_hosts"]]
        )
        measured = [host_facts(hostvars.raw_get(host)) for host in masters]
        pages = [facts["master"] for facts in measured if facts]
        verdict = preflight_verdict_result(self.task_vars)
        switching = verdict is not None and verdict["switch"]
        work = user_changes.describe_revoked_users_work(user_changes.find_revoked_users(before, after, only_removed=switching), pages)
        if loss := f"{user_changes.describe_removal_of_all_users(before, after)} {work}".strip():
            if not (variables["accept_application_loss"] or self._task.check_mode):
                raise ValueError(f"{loss} No user was changed. To accept the loss, run again with -e accept_application_loss=true")
            Display().warning(loss)
        if warning := user_changes.unrevoked_connect_token_warning(before, after):
            Display().warning(warning)
        if absent := variables["cluster_absent"]:
            Display().warning(f"This run does not include {format_name_list(absent)}. Run site.yml there before a new user submits work.")
