"""Filters that make the functions in backup/restore_rules.py available to the role `restore`."""

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup import restore_rules


class FilterModule:
    """The filters of the role `restore`."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {
            "restore_failure": restore_rules.describe_task_failure,
            "restore_worker_action": restore_rules.select_worker_action,
            "restore_highest_epoch": restore_rules.highest_epoch,
            "restore_worker_report": restore_rules.worker_reset_report,
            "restore_driver_report": restore_rules.unknown_drivers_report,
            "restore_secrets_report": restore_rules.differing_secrets_report,
        }
