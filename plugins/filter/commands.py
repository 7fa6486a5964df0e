"""The filters that depend on the controller: its inventory, its installation, its command line and its directories."""

from __future__ import annotations

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.key_values import as_variables
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.controller import writable


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"as_variables": as_variables, "runnable": runnable, "writable": writable}
