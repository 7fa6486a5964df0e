"""Read the revocations and the login names of the backup that `-e @BACKUP` has loaded."""

from __future__ import annotations

from ansible_collections.spark_ha.standalone.plugins.module_utils.backup.access import in_backup, is_of_open_cluster
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction


class ActionModule(HostAction):
    """See the documentation of the backup_access module."""

    def steps(self) -> None:
        """Read the raw variables. The records contain users' text, which Jinja would evaluate."""
        self.result["access"] = in_backup(self.task_vars)
        if self.result["access"] and self.variables["cluster_secure"] and is_of_open_cluster(self.task_vars):
            raise ValueError(
                "The backup (-e @FILE) is from an open cluster, whose jobs could read its secrets. Restore it with cluster_secure: false. "
                "Then set cluster_secure: true, and run site.yml without the backup to replace the secrets."
            )
