"""The filters that depend on the controller: its inventory, its installation, its command line and its directories."""

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.controller import require_writable_directory
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.key_values import replace_keys_with_variables


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"as_variables": replace_keys_with_variables, "runnable": make_commands_runnable, "writable": require_writable_directory}
