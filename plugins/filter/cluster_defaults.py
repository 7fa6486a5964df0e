"""The filter that computes a role default from cluster_defaults."""

from __future__ import annotations

from typing import Any

from ansible.errors import AnsibleFilterError

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import recommended


def recommended_default(version: Any, name: str, fallback: Any, **variables: Any) -> Any:
    """Return the recommended value of the variable ``name``, or ``fallback``. ``variables`` has the values that its conditions read."""
    variables[recommended.VARIABLE] = version
    # Playbooks without preflight must not mistake a typo for an inventory without the variable.
    if recommended.version_of(variables) not in ("", *recommended.VERSIONS):
        raise AnsibleFilterError(
            f"{recommended.VARIABLE}: {version} is unknown. The known versions are: {', '.join(recommended.VERSIONS)}. "
            f"Set {recommended.NEWEST_LINE}, or use the release of spark-ha that has this version."
        )
    return recommended.select(recommended.VARIABLES, variables).get(name, fallback)


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"recommended_default": recommended_default}
