"""A filter that translates the scheduling variables to options of a sparkd master."""

from __future__ import annotations

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.queues import queue_options


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"queue_options": queue_options}
