"""The filter that describes the entries of python_extra_versions."""

from collections.abc import Iterable
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_builds, python_extras


def describe_extra_pythons(entries: Iterable[object], root: str) -> list[dict[str, str]]:
    """Return each entry's version, the path of its launcher, and a text that changes with its archive."""
    return [
        {
            "version": extra.version,
            "launcher": python_extras.launcher_path(root, extra.version),
            "build": extra.checksum or python_builds.RELEASE,
        }
        for extra in python_extras.parse_entries(entries)
    ]


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"extra_pythons": describe_extra_pythons}
