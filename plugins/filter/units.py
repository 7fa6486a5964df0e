"""Filters that derive and quote the content of systemd units, sudoers files and ZooKeeper's configuration."""

from collections.abc import Mapping
from typing import Any

from ansible.template import accept_lazy_markers

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import quoting, unit_paths
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import java_text


@accept_lazy_markers  # type: ignore[untyped-decorator]
def unit_sandbox_settings(variables: Mapping[str, Any], service: str) -> dict[str, Any]:
    """Return the systemd sandbox and mount settings that a service needs for its configured paths.

    `variables` may contain undefined values. Such a value causes an error only if one of the service's paths uses it.
    """
    return dict(unit_paths.unit_sandbox_settings(variables, service))


def split_secret_jvm_options(options: Any, secret: bool = False) -> dict[str, Any]:
    """Return JVM options as words for a command line (``public``) or, if they contain a secret, as an argument file (``secret_file``)."""
    words = java_text.split_java_options(options)
    # A word that starts with "@" names a Java argument file. Argument files cannot be nested, so the word stays on the command line.
    public = [word for word in words if not secret or word.startswith("@")]
    return {"public": public, "secret_file": java_text.format_argument_file(word for word in words if word not in public)}


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {
            "java_properties": java_text.format_java_properties,
            "jvm_options": split_secret_jvm_options,
            "sudoers_account": quoting.quote_sudoers_account,
            "unit_command": quoting.quote_unit_command,
            "unit_environment": quoting.quote_unit_environment,
            "unit_paths": quoting.quote_unit_paths,
            "unit_sandbox": unit_sandbox_settings,
            "unit_script": quoting.quote_unit_script,
            "unit_value": quoting.escape_unit_value,
        }
