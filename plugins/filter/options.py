"""The filter that converts a variable to its declared type."""

from typing import Any

from ansible.errors import AnsibleFilterError

from ansible_collections.spark_ha.standalone.plugins.module_utils import option_values


def convert_to_declared_type(value: Any, kind: str, name: str) -> Any:
    """Convert the value of the variable ``name`` to the type ``kind``. Raise AnsibleFilterError if that is not possible.

    ``-e name=false`` and INI inventories produce strings, and Jinja treats the string "false" as true.
    """
    found = option_values.convert_to_type(value, kind)
    if found is None:
        wanted = option_values.KINDS[kind]
        raise AnsibleFilterError(f"{name}: {str(value)!r} is not {wanted}. Set {name} to {wanted}.")
    return found


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {"typed": convert_to_declared_type}
