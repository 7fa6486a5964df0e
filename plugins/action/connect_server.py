"""Install the units and the settings of a Spark Connect server."""

import shlex
from pathlib import Path
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe, settings
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_spark_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.spark_secrets import add_redaction_pattern
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.secret_keys import REDACTION_KEY
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.connect import scratch
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction


class ActionModule(HostAction):
    """See the documentation of the connect_server module."""

    def run_steps(self) -> None:
        """Verify the distribution, and write the files."""
        # Check mode has not installed the new distribution. Preflight checks a distribution that is already installed.
        if not self._task.check_mode and self.run_read_only_command(f"ls {shlex.quote(self.variables['spark_home'])}/{settings.JAR}")[0]:
            raise ValueError(f"{settings.NO_JAR} Fix: {settings.NO_JAR_FIX}")
        if self.variables["cluster_secure"]:
            self._install_haproxy()
        self.ensure_host_files([*self._token_and_tls_file_entries(), *self._server_file_entries()])

    def _install_haproxy(self) -> None:
        """Install the package if it is missing. An HAProxy that was already installed keeps its own service."""
        if self.run_read_only_command("test -x /usr/sbin/haproxy")[0] == 0:
            return
        self.install_packages(["haproxy"])
        if not self._task.check_mode:
            # Debian starts the package's service, which has no use here.
            self.run_module("ansible.builtin.systemd_service", {"name": "haproxy.service", "state": "stopped", "enabled": False})

    def _server_file_entries(self) -> list[dict[str, Any]]:
        variables = self.variables
        has_defaults = "spark_defaults" in variables  # This play does not load the defaults of the spark role.
        configured = flatten_properties(variables["spark_defaults"] if has_defaults else {}) | flatten_properties(
            variables["spark_connect_properties"]
        )
        merged_file = variables["_spark_connect_merged"]
        scripts = scratch.build_scratch_dir_scripts(
            variables["inventory_hostname"], variables["cluster_unit_variables"], configured, merged_file
        )
        unit = self.render_template(
            "systemd/spark-connect.service.j2",
            watchdog=[variables["cluster_python"], "-I", variables["_spark_connect_watchdog"], str(settings.server_port(variables))],
            server=settings.server_command(variables["spark_home"], merged_file),
            create_scratch=scripts.create,
            remove_scratch=scripts.remove,
        )
        self.mark_vault_values_as_secret("spark_connect_properties")
        own = settings.server_properties(variables)
        if add_redaction_pattern(own)[REDACTION_KEY] != add_redaction_pattern({})[REDACTION_KEY]:
            # The server needs its own pattern, which replaces the pattern in spark-defaults.conf.
            if has_defaults:
                self.mark_vault_values_as_secret("spark_defaults")
            own = add_redaction_pattern(own, flatten_properties(variables["spark_defaults"]) if has_defaults else {})
        if variables["spark_separate_users"]:
            own["spark.authenticate.secret"] = variables["__sparkd_secrets"]["connect"]
        properties = format_spark_properties(own)
        owner = {"owner": variables["cluster_connect_user"], "group": variables["cluster_connect_group"]}
        return [
            {"path": variables["_spark_connect_work_dir"], "state": "directory", **owner, "mode": "0750"},
            {"path": variables["_spark_connect_watchdog"], "content": Path(probe.__file__).read_text(encoding="utf-8")},
            {"path": variables["_spark_connect_properties_file"], "secret_content": properties, "group": owner["group"], "mode": "0640"},
            {"path": variables["_spark_connect_unit_file"], "content": unit},
        ]

    def _token_and_tls_file_entries(self) -> list[dict[str, Any]]:
        variables = self.variables
        if not variables["cluster_secure"]:
            return [{"path": path, "state": "absent"} for path in variables["_spark_connect_secure_files"]]
        secret = variables["__sparkd_secrets"]["connect" if variables["spark_separate_users"] else "spark"]
        token = f"{probe.TOKEN_VARIABLE}={settings.derive_client_token(secret)}\n"
        proxy = self.render_template("connect/tls-proxy.cfg.j2")
        return [
            {
                "path": variables["cluster_connect_token_file"],
                "secret_content": token,
                "group": variables["cluster_connect_group" if variables["spark_separate_users"] else "spark_submit_group"],
                "mode": "0640",
            },
            {"path": variables["_spark_connect_proxy_file"], "content": proxy},
            {"path": variables["_spark_connect_proxy_unit_file"], "content": self.render_template("systemd/spark-connect-tls.service.j2")},
        ]
