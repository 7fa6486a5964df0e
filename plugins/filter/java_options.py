"""Filters that format Java options and Spark properties."""

from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import (
    escape_property_value,
    format_java_options,
    format_property_argument_file,
    format_spark_properties,
    to_xmx_size,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {
            "heap": to_xmx_size,
            "java_argument_file": format_property_argument_file,
            "java_options": format_java_options,
            "property_line": escape_property_value,
            "spark_properties": format_spark_properties,
            "written": flatten_properties,
        }
