"""A lookup that returns the Java properties in a daemon's systemd unit."""

from typing import Any

from ansible.plugins.lookup import LookupBase

from ..plugin_utils.host_action import HostVariables
from ..plugin_utils.install.settings.spark_config import systemd_unit_properties

DOCUMENTATION = r"""
name: unit_options
short_description: Java properties in the systemd unit of a master or a worker
description: Returns a mapping that is computed from the host's variables. This lookup is internal to the collection's roles.
options:
  _terms:
    description: The daemon, C(master) or C(worker).
author: spark-ha contributors (!UNKNOWN)
"""


class LookupModule(LookupBase):  # type: ignore[misc]
    """Evaluates only the variables that the daemon needs."""

    def run(self, terms: list[str], variables: dict[str, Any] | None = None, **_options: Any) -> list[dict[str, Any]]:
        """Return the properties of each daemon."""
        return [systemd_unit_properties(HostVariables(self._templar, variables or {}), daemon) for daemon in terms]
