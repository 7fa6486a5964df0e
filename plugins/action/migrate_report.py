"""Report the result of a migration on the controller: the time without a leader, and any remaining manual step."""

from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail

from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import HistoryError, parse_poll_history
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.migrate_rules import (
    format_migration_summary,
    measure_longest_leader_gap,
)


class ActionModule(DocumentedAction):
    """The module ``migrate_report`` documents the arguments and the result."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:  # noqa: ARG002
        """Display the summary and return the measurements."""
        try:
            found = measure_longest_leader_gap(parse_poll_history(args["observed"].splitlines(), args["masters"]), args["workers"])
        except HistoryError as error:
            raise AnsibleActionFail(f"The observer's output cannot be parsed: {error}") from error
        line = make_commands_runnable(
            format_migration_summary(args["cluster"], args["kind"], args["inventory_says"], found, args["workers"])
        )
        self._display.display(line, color=constants.COLOR_OK)
        return {"without_leader_s": found.seconds, "workers_back_s": found.workers_back_s, "summary": line}
