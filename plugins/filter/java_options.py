"""Filters that format Java options and Spark properties."""

from __future__ import annotations

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import (
    heap,
    java_argument_file,
    java_options,
    property_line,
    spark_properties,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import written


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {
            "heap": heap,
            "java_argument_file": java_argument_file,
            "java_options": java_options,
            "property_line": property_line,
            "spark_properties": spark_properties,
            "written": written,
        }
