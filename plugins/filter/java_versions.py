"""The filters that select a Java version and its packaged JAVA_HOME."""

from collections.abc import Iterable, Mapping
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software.platforms import select_platform


def compatible_java_versions(
    offered: Iterable[int], spark_versions: Iterable[object], minor_versions: Mapping[str, Mapping[str, Any]]
) -> list[int]:
    """Return the offered Java versions that run all the given Spark versions, in ascending order."""
    supported = [minor_versions[".".join(str(version).split(".")[:2])]["java"] for version in spark_versions]
    return sorted(set(offered).intersection(*supported))


def packaged_java_home(versions: Iterable[int], distribution: str, release: object, machine: str) -> str:
    """Return JAVA_HOME of the distribution's preferred package among the given Java versions, or an empty string."""
    wanted = {str(version) for version in versions}
    return next((java.path for java in select_platform(distribution, str(release), machine).javas if java.version in wanted), "")


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"java_versions": compatible_java_versions, "packaged_java_home": packaged_java_home}
