"""Read the revocations and the login names of the backup that `-e @BACKUP` has loaded."""

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup.access import (
    extract_revocations_and_logins,
    is_open_cluster_backup,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction


class ActionModule(HostAction):
    """See the documentation of the backup_access module."""

    def run_steps(self) -> None:
        """Read the raw variables. The records contain users' text, which Jinja would evaluate."""
        self.result["access"] = extract_revocations_and_logins(self.task_vars)
        if self.result["access"] and self.variables["cluster_secure"] and is_open_cluster_backup(self.task_vars):
            raise ValueError(
                "The backup (-e @FILE) is from an open cluster, whose jobs could read its secrets. Restore it with cluster_secure: false. "
                "Then set cluster_secure: true, and run site.yml without the backup to replace the secrets."
            )
