"""Install the units and the settings of a Spark Connect server."""

from __future__ import annotations

import shlex
from pathlib import Path
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe, scratch, settings
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import spark_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import written
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.spark_secrets import with_redaction
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared.secret_keys import REDACTION_KEY
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction


class ActionModule(HostAction):
    """See the documentation of the connect_server module."""

    def steps(self) -> None:
        """Verify the distribution, and write the files."""
        # Check mode has not installed the new distribution. Preflight checks a distribution that is already installed.
        if not self._task.check_mode and self.query(f"ls {shlex.quote(self.variables['spark_home'])}/{settings.JAR}")[0]:
            raise ValueError(f"{settings.NO_JAR} Fix: {settings.NO_JAR_FIX}")
        if self.variables["cluster_secure"]:
            self._install_haproxy()
        self.put_files([*self._secure_files(), *self._server_files()])

    def _install_haproxy(self) -> None:
        """Install the package if it is missing. An HAProxy that was already installed keeps its own service."""
        if self.query("test -x /usr/sbin/haproxy")[0] == 0:
            return
        self.install_packages(["haproxy"])
        if not self._task.check_mode:
            # Debian starts the package's service, which has no use here.
            self.module("ansible.builtin.systemd_service", {"name": "haproxy.service", "state": "stopped", "enabled": False})

    def _server_files(self) -> list[dict[str, Any]]:
        variables = self.variables
        has_defaults = "spark_defaults" in variables  # This play does not load the defaults of the spark role.
        configured = written(variables["spark_defaults"] if has_defaults else {}) | written(variables["spark_connect_properties"])
        merged_file = variables["_spark_connect_merged"]
        scripts = scratch.scripts(variables["inventory_hostname"], variables["cluster_unit_variables"], configured, merged_file)
        unit = self.render(
            "systemd/spark-connect.service.j2",
            watchdog=[variables["cluster_python"], "-I", variables["_spark_connect_watchdog"], str(settings.server_port(variables))],
            server=settings.command(variables["spark_home"], merged_file),
            create_scratch=scripts.create,
            remove_scratch=scripts.remove,
        )
        self.mark_encrypted("spark_connect_properties")
        own = settings.properties(variables)
        if with_redaction(own)[REDACTION_KEY] != with_redaction({})[REDACTION_KEY]:
            # The server needs its own pattern, which replaces the pattern in spark-defaults.conf.
            if has_defaults:
                self.mark_encrypted("spark_defaults")
            own = with_redaction(own, written(variables["spark_defaults"]) if has_defaults else {})
        if variables["spark_separate_users"]:
            own["spark.authenticate.secret"] = variables["__sparkd_secrets"]["connect"]
        properties = spark_properties(own)
        owner = {"owner": variables["cluster_connect_user"], "group": variables["cluster_connect_group"]}
        return [
            {"path": variables["_spark_connect_work_dir"], "state": "directory", **owner, "mode": "0750"},
            {"path": variables["_spark_connect_watchdog"], "content": Path(probe.__file__).read_text(encoding="utf-8")},
            {"path": variables["_spark_connect_properties_file"], "secret_content": properties, "group": owner["group"], "mode": "0640"},
            {"path": variables["_spark_connect_unit_file"], "content": unit},
        ]

    def _secure_files(self) -> list[dict[str, Any]]:
        variables = self.variables
        if not variables["cluster_secure"]:
            return [{"path": path, "state": "absent"} for path in variables["_spark_connect_secure_files"]]
        secret = variables["__sparkd_secrets"]["connect" if variables["spark_separate_users"] else "spark"]
        token = f"{probe.TOKEN_VARIABLE}={settings.token(secret)}\n"
        proxy = self.render("connect/tls-proxy.cfg.j2")
        return [
            {
                "path": variables["cluster_connect_token_file"],
                "secret_content": token,
                "group": variables["cluster_connect_group" if variables["spark_separate_users"] else "spark_submit_group"],
                "mode": "0640",
            },
            {"path": variables["_spark_connect_proxy_file"], "content": proxy},
            {"path": variables["_spark_connect_proxy_unit_file"], "content": self.render("systemd/spark-connect-tls.service.j2")},
        ]
