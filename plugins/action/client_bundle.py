"""Write a client's settings and credentials on the controller."""

import base64
import shlex
import stat
import time
from collections.abc import Mapping
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path
from typing import Any

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.filter.endpoints import host_endpoint
from ansible_collections.spark_ha.standalone.plugins.filter.secret_history import find_master_with_current_secrets
from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import settings as connect_settings
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import connectors, job_defaults
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import CURRENT_DEFAULTS
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.config import adaptive_defaults
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.config import files as config_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.config.precedence import COPIED_FILE
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.processes.launching import python_site
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import writes_jar
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import names, pem, plan
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client import access, credentials, pythons, routes, settings, tokens
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access import user_registry, web_logins
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import maven
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import new_defaults
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import format_problems

TEMPLATES = ("README.md", "env.sh", "log4j2.properties", "spark-defaults.conf")
PROXY_UNIT = "sparkd-proxy.service"
#: This file identifies a directory as a bundle. It comes first, so that the next run accepts a partly written bundle.
MARKER = ".spark-ha-client"
PYTHON_CHECK, REQUIREMENTS = "check-python.py", "requirements.txt"
#: connect.sh selects this file's directory as SPARK_CONF_DIR, because the bundle's own spark-defaults.conf names a master.
CONNECT_ENV = "connect/spark-env.sh"
SITE_FILES = ("sparkd_pyspark.py", "sitecustomize.py")
FILES = (
    MARKER,
    ".gitignore",
    *TEMPLATES,
    COPIED_FILE,
    PROXY_UNIT,
    PYTHON_CHECK,
    REQUIREMENTS,
    *SITE_FILES,
    writes_jar.NAME,
    "token",
    "connect.sh",
    CONNECT_ENV,
    "connect.token",
    "connectors.sh",
    "connectors.conf",
    *credentials.FILES,
)


class ActionModule(HostAction):
    """See the documentation of the client_bundle module."""

    _requires_connection = False

    def run_steps(self) -> None:
        """Compute the files, and write those that differ."""
        self.mark_vault_values_as_secret("client_spark_defaults")
        name = str(self.variables["client_name"])
        if not web_logins.NAME.fullmatch(name):
            raise ValueError(f"client_name is '{name}'. Use only letters, digits and the characters _.@+-'|#")
        self._require_accepted_defaults()
        directory = Path(self.variables["client_dir"]).expanduser().resolve()
        try:
            if directory.exists() and not (directory / MARKER).exists() and any(directory.iterdir()):
                raise ValueError(f"client_dir ({directory}) contains other files. Choose a new or empty directory.")
            existing = {file: (directory / file).read_bytes() for file in FILES if (directory / file).is_file()}
            self._write_changed_files(directory, existing, self._build_bundle_files(name, existing))
        except OSError as error:
            raise ValueError(f"client_dir ({directory}) cannot be written: {error.strerror}. Choose another directory.") from None
        self.result["usage"] = (
            f"The bundle {'would be' if self._task.check_mode else 'is'} in {directory}. Keep it private, and see its README.md. "
            f"To use it on this machine, run: . {shlex.quote(str(directory / 'env.sh'))}"
        )

    def _require_accepted_defaults(self) -> None:
        """Raise ValueError if the bundle would get defaults that the deployed cluster does not have yet."""
        if self.variables["accept_new_defaults"]:
            return
        markers = self._task_result_field_by_master("defaults_marker", "content")
        if any(base64.b64decode(str(content)) == CURRENT_DEFAULTS.encode() for content in markers.values()):
            return
        configurations = self._task_result_field_by_master("configuration", "stat")
        masters = [host for host, status in configurations.items() if status["exists"]]
        if masters:
            problem = new_defaults.describe_missing_consent(masters)
            raise ValueError(make_commands_runnable(format_problems([problem], self.task_vars["groups"]["all"], "on the hosts")))

    def _build_bundle_files(self, name: str, existing: Mapping[str, bytes]) -> dict[str, bytes]:
        variables = self.variables
        secure, granted = variables["cluster_secure"], self._select_role_and_secrets(name)
        submits, variables.evaluated["client_role"] = granted.role != "viewer", granted.role
        files = {MARKER: b"", ".gitignore": b"*\n"}
        if variables["spark_daemons"] == "sparkd":
            current, key = existing.get("token", b"").decode("latin-1"), self._read_deployed_credential("secrets", "secrets", "rest")
            revocations = [{"content": content} for content in self._task_result_field_by_master("revocations", "content").values()]
            token = tokens.reuse_or_issue_token(current, key, {"sub": name, "role": granted.role}, revocations, time.time(), granted.user)
            files["token"] = f"{token}\n".encode()
        if secure:
            files |= self._build_certificate_files(name, existing, submits)
        python = self._deployed_python_environments() if submits else pythons.Pythons()
        packages = python.packages.get(python.default, {})
        inherited = self._deployed_submission_defaults() if submits else {}
        properties = settings.build_spark_properties(
            variables, granted.secret, "driver.p12" in files, python.environment, packages, granted.user is not None, inherited
        )
        templates = [*TEMPLATES, *([PROXY_UNIT] if "token" in files and submits else []), *([PYTHON_CHECK] if python.default else [])]
        if python.environment:
            files[REQUIREMENTS] = pythons.format_requirements_txt(python).encode()
        if submits and settings.can_include_writes_jar(variables):
            files[writes_jar.NAME] = Path(writes_jar.PATH).read_bytes()
        elif submits:
            Display().warning(settings.NO_WRITES_JAR)
        if writes_jar.NAME in files or adaptive_defaults.PROPERTY in properties:
            files |= {file: Path(python_site.__file__).with_name(file).read_bytes() for file in SITE_FILES}
        if variables["cluster_connect"] and (granted.connect if secure else submits):
            templates.append("connect.sh")
            files[CONNECT_ENV] = self.render_template("client/connect-env.sh.j2", files=list(files)).encode()
            files |= {"connect.token": f"{connect_settings.derive_client_token(granted.connect)}\n".encode()} if secure else {}
        if submits:
            connector_files, with_connectors = self._connector_files_and_properties(properties)
            files |= connector_files
            files[COPIED_FILE] = self.render_template(
                "client/copied-defaults.conf.j2", properties=settings.select_copied_cluster_defaults(variables, with_connectors)
            ).encode()
            notice = settings.describe_omitted_defaults(variables, properties)
            if notice:
                Display().warning(notice)
        computed = {"properties": properties, "files": [*files, *templates], "packages": packages}
        computed |= {"pythons": python.packages, "extra_launchers": python.extra_launchers}
        computed["spark_versions"] = [str(version) for version in (variables["spark_version"], *variables["spark_extra_versions"])]
        computed["hidden_warnings"] = job_defaults.HIDDEN_WARNINGS if adaptive_defaults.PROPERTY in properties else ""
        computed["connectors"] = connectors.connectors_for_version(variables)
        computed |= self._build_master_routes()
        if "driver.pem" in files:
            computed["driver_expiry"] = credentials.driver_certificate_expiry(files["driver.pem"], self._certificate_lifetime())
        return files | {template: self.render_template(f"client/{template}.j2", **computed).encode() for template in templates}

    def _deployed_submission_defaults(self) -> dict[str, str]:
        """Return the defaults that the deployed masters add to submissions."""
        contents = list(self._task_result_field_by_master("defaults", "content").values())
        return config_files.parse_properties(base64.b64decode(str(contents[0])).decode()) if contents else {}

    def _connector_files_and_properties(self, properties: Mapping[str, str]) -> tuple[dict[str, bytes], Mapping[str, str]]:
        """Return the files that give a client-mode driver the deployed connectors, and the properties that such a driver gets."""
        locks = [
            connectors.parse_lock(base64.b64decode(str(text)))
            for text in self._task_result_field_by_master("connectors", "content").values()
        ]
        if not (part := locks[0].get(str(self.variables["spark_version"])) if locks else None):
            return {}, properties
        self.mark_vault_values_as_secret(*{"spark_defaults"} & set(self.variables))
        urls = map(artifacts.strip_url_secrets, connectors.repository_urls(self.variables["spark_maven_repositories"], part["central"]))
        properties = settings.add_bundle_connector_properties(self.variables, properties, part["connectors"])
        jars = {path: sha256 for path, sha256 in part["jars"].items() if not maven.is_native_engine_jar(part, path)}
        files = {
            "connectors.sh": self.render_template("client/connectors.sh.j2", jars=jars, repositories=list(urls)).encode(),
            "connectors.conf": self.render_template("client/spark-defaults.conf.j2", properties=properties).encode(),
        }
        return files, properties

    def _build_master_routes(self) -> dict[str, Any]:
        variables, masters = self.variables, []
        route = variables["client_route"]
        if route != "direct" and variables["spark_daemons"] != "sparkd":
            raise ValueError(f"client_route is {route}, which requires sparkd. Set it to direct, and submit from the cluster's network.")
        if route == "public" and not variables["cluster_secure"]:
            Display().warning("client_route is public, but an open cluster does not encrypt the token. Use tunnel, or set cluster_secure.")
        if route != "public" and variables["client_addresses"]:
            Display().warning(f"client_addresses is ignored, because client_route is {route}. To use it, set client_route to public.")
        for host in variables["cluster_masters"]:
            given = self.task_vars["hostvars"][host]
            rest, web = (host_endpoint(host, given, port) for port in ("spark_rest_port", "spark_master_webui_port"))
            address, port, user = (
                str(given.get(f"ansible_{name}") or "") if route != "direct" else "" for name in ("host", "port", "user")
            )
            masters.append(routes.Master(host, rest, web, address or host, port, user))
        return dict(routes.build_master_routes(masters, route, variables["client_addresses"], variables["client_tunnel_port"]))

    def _select_role_and_secrets(self, name: str) -> access.Access:
        """Return the bundle's role and secrets. They depend on the deployed users, because the inventory may be outdated."""
        role, secure = self.variables["client_role"], self.variables["cluster_secure"]
        users = next(
            (found["users"] for found in self._task_result_field_by_master("secrets", "secrets").values() if found.get("users")), ""
        )
        if secure and user_registry.has_separate_users(users):
            return access.select_user_role_and_secrets(name, role, users)
        access.find_listed_user(name, users if secure else "")
        secret = self._read_deployed_credential("secrets", "secrets", "spark") if secure and role == "operator" else ""
        return access.Access(role, secret, secret)

    def _deployed_python_environments(self) -> pythons.Pythons:
        hosts = self._task_result_field_by_master("python", "target")
        masters = [self.task_vars["hostvars"][host]["__client_python"] for host, target in hosts.items() if target]
        return pythons.deployed_python_versions(masters, self.variables["cluster_packages_dir"])

    def _certificate_lifetime(self) -> plan.Lifetime:
        return plan.Lifetime(self.variables["certificates_validity_days"], self.variables["certificates_renew_days"])

    def _build_certificate_files(self, name: str, existing: Mapping[str, bytes], submits: bool) -> dict[str, bytes]:
        variables, now = self.variables, datetime.now(UTC)
        stored = [found.get("web", "") for found in self._task_result_field_by_master("authorities", "stored").values()]
        trusted = {
            host: texts["web"] for host, texts in self._task_result_field_by_master("authorities", "trusted").items() if texts.get("web")
        }
        if len(set(trusted.values())) > 1:
            raise ValueError(
                make_commands_runnable(f"The web CA differs between {', '.join(trusted)}. Run ansible-playbook site.yml first.")
            )
        supplied = str(variables["certificates_web_ca"] or "")
        web = credentials.select_web_ca(self._read_deployed_credential("authorities", "trusted", "web"), [*stored, supplied])
        files = {"ca.pem": pem.certificates_to_pem(web.certificates).encode()}
        if submits and web.key:
            request = plan.Request(
                host=name,
                names=names.parse_x509_names(variables["client_host_names"], "client_host_names"),
                optional_names=names.parse_x509_names(["localhost", "127.0.0.1"], ""),
                lifetime=self._certificate_lifetime(),
                now=now,
                store_password=variables["cluster_store_password"],
            )
            files |= credentials.build_driver_tls_files(existing, web, request)
        elif submits:
            Display().warning("certificates_web_ca has no private key, so the bundle has no key store and disables the drivers' web UIs.")
        if web.is_generated:
            masters = {host: found for host, found in self._task_result_field_by_master("certificate", "files").items() if found}
            if missing := [host for host in variables["cluster_masters"] if host not in masters]:
                Display().warning(f"browser-ca.pem is not valid for {', '.join(missing)}. Run the playbook again with all masters.")
            texts = [file["certificates"] for found in masters.values() for file in found.values()]
            if texts:
                files["browser-ca.pem"] = credentials.build_browser_ca_certificate(existing.get("browser-ca.pem", b""), web, texts, now)
        return files

    @cached_property
    def _masters_up_to_date_first(self) -> list[str]:
        """The masters of the play, starting with a master that has the current secrets. Raises ValueError."""
        hosts = self.variables["ansible_play_hosts"]
        results = {host: self.task_vars["hostvars"][host].get("__client_secrets", {}) for host in hosts}
        selected = find_master_with_current_secrets({host: result.get("secrets", {}) for host, result in results.items()})
        if selected["problem"]:
            raise ValueError(make_commands_runnable(f"No bundle was written. {selected['problem']}"))
        return sorted(hosts, key=lambda host: host != selected["host"])

    def _task_result_field_by_master(self, task: str, field: str) -> dict[str, Mapping[str, Any]]:
        """Return a field of a task's result for each master that responded."""
        results = {host: self.task_vars["hostvars"][host].get(f"__client_{task}", {}) for host in self._masters_up_to_date_first}
        return {host: result[field] for host, result in results.items() if field in result}

    def _read_deployed_credential(self, task: str, field: str, key: str) -> str:
        """Return a credential from the first master that has it. Raises ValueError."""
        results = self._task_result_field_by_master(task, field)
        if not results:
            raise ValueError("No master can be reached, so the cluster's credentials cannot be read. Check the ssh connections.")
        if value := next((found[key] for found in results.values() if found.get(key)), ""):
            return str(value)
        kind = "a secure" if self.variables["cluster_secure"] else "an open"
        raise ValueError(
            make_commands_runnable(
                f"The inventory describes {kind} cluster, but the masters lack its credentials. "
                "Correct cluster_secure, or deploy the cluster first with ansible-playbook site.yml"
            )
        )

    def _write_changed_files(self, directory: Path, existing: Mapping[str, bytes], wanted: Mapping[str, bytes]) -> None:
        changed = [name for name in FILES if existing.get(name) != wanted.get(name)]
        is_private = directory.is_dir() and stat.S_IMODE(directory.stat().st_mode) == 0o700
        self.result.update(changed=bool(changed) or not is_private, paths=[str(directory / name) for name in changed])
        if self._task.diff and changed:
            self.result["diff"] = {
                "prepared": "".join(f"{'write' if name in wanted else 'remove'} {directory / name}\n" for name in changed)
            }
        if self._task.check_mode:
            return
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        directory.chmod(0o700)
        for name in changed:
            if name in wanted:
                (directory / name).parent.mkdir(mode=0o700, exist_ok=True)
                atomic_files.write(directory / name, wanted[name], 0o600)
            else:
                (directory / name).unlink()
        connect_directory = (directory / CONNECT_ENV).parent
        if connect_directory.is_dir() and not any(connect_directory.iterdir()):
            connect_directory.rmdir()
