"""Write Spark's directories, configuration, extra jars, commands and login profile."""

import dataclasses
import posixpath
import shlex
import tempfile
import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe, settings
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import connectors
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access import user_files
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import maven
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import daemon_defaults, spark_security
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.spark_files import (
    build_file_entries,
    exposed_job_files_warning,
    unreadable_secrets_warning,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import host_facts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import prepare_upload_directory

#: Variables that may contain values encrypted with Ansible Vault. Such values are treated as secrets in the generated files.
MAY_BE_ENCRYPTED = (
    "spark_defaults",
    "spark_daemon_properties",
    "spark_environment",
    "spark_environment_lines",
    "spark_rest_filters",
    "spark_conf_files",
)


class ActionModule(HostAction):
    """See the documentation of the spark_configuration module."""

    def run_steps(self) -> None:
        """Compute all files on the controller, upload the jars that differ, and write everything else with one module call."""
        variables = self.variables
        self.mark_vault_values_as_secret(*MAY_BE_ENCRYPTED)
        wanted = [*spark_extras.parse_extra_jars(variables["spark_extra_jars"]), *spark_extras.built_in_jars(variables)]
        jars = spark_extras.jars_by_install_path(wanted, variables)
        is_forecast = self._task.check_mode and "__spark_connectors" not in self.task_vars  # Preflight predicts restarts without jars.
        lock = variables["__spark_connectors"]["lock"] if connectors.required_connectors(variables) and not is_forecast else {}
        own = set(map(spark_extras.strip_jar_version, jars))  # An extra jar replaces a connector's jar of the same library.
        locked = (
            spark_extras.jars_by_install_path(list(maven.locked_jars(lock, variables["spark_maven_repositories"])), variables)
            if lock
            else {}
        )
        jars |= {path: jar for path, jar in locked.items() if spark_extras.strip_jar_version(path) not in own}
        conf_files = [self._load_conf_file_content(file) for file in spark_extras.parse_conf_files(variables["spark_conf_files"])]
        state = spark_extras.parse_state(
            self._run_command_or_fail(
                spark_extras.state_probe_command(
                    variables["spark_conf_dir"], spark_extras.spark_version_dirs(variables).values(), jars, variables["spark_install_root"]
                ),
                "Listing the extra jars and configuration files",
            )
        )
        only_new_jars = self._task.args.get("only_new_jars")
        files = (
            []
            if only_new_jars
            else build_file_entries(variables, self.render_template, self._is_event_log_dir_reachable(), state, conf_files, lock)
        )
        sources, pruned = (
            {path: self._fetch_jar_to_controller(jar) for path, jar in jars.items()},
            (variables["_spark_version_dir"], *state.never_main),
        )
        digests = {path: sha256 for path, (_, sha256) in sources.items()}
        uploads, jar_entries = spark_extras.plan_jar_changes(digests, state, () if only_new_jars else pruned)
        for path in uploads:
            if spark_extras.is_native_engine_jar(path):  # The library comes first, so that an interrupted run repeats both uploads.
                self._upload_native_library(sources[path][0], spark_extras.native_library_path(path), state.machine)
            self._upload_file(sources[path][0], path)
        if only_new_jars:
            if uploads:
                self.ensure_host_files(jar_entries)
            return
        if kept := spark_extras.select_unlisted_jars_to_keep(jars, state, pruned):
            Display().warning(
                f"A former spark_version keeps these jars while it is in spark_extra_versions: {', '.join(kept)}. "
                "To install them on new workers too, list them in spark_extra_jars with that version in `versions`."
            )
        self._sync_per_user_accounts_and_files(files)
        watched = self._existing_settings_digest_files()
        # host_files applies the entries in order, and one entry in `files` points the spark_home link to the new Spark version.
        # List the jars first, so that they are in place before that version becomes active.
        self.ensure_host_files([*jar_entries, *files])
        if watched.intersection(self.result.get("paths", ())):
            Display().warning(make_commands_runnable(daemon_defaults.RESTART))
        if uploads:
            self.result["paths"] = [*uploads, *self.result.get("paths", [])]
        for warning in filter(None, (unreadable_secrets_warning(variables, files), exposed_job_files_warning(variables))):
            Display().warning(warning)

    def _existing_settings_digest_files(self) -> set[str]:
        """Return the existing digest files of spark_defaults if the host keeps running Apache's daemons."""
        facts = host_facts(self.task_vars)
        running = facts["daemons"] if facts else {}
        if self.variables["spark_daemons"] != "apache" or "apache" not in running.values():
            return set()
        return set(self.run_read_only_command(shlex.join(["find", *daemon_defaults.settings_digest_files(self.variables)]))[1].splitlines())

    def _sync_per_user_accounts_and_files(self, files: Sequence[Mapping[str, Any]]) -> None:
        """Create the users' accounts and private files, or withdraw them from a host that had separate users until this run."""
        facts = host_facts(self.task_vars)
        if spark_security.has_separate_users(self.variables):
            secret = self.variables["__sparkd_secrets"]["connect"]
            connect = secret and f"{probe.TOKEN_VARIABLE}={settings.derive_client_token(secret)}\n"
            entry = next(entry for entry in files if entry["path"] == f"{self.variables['spark_conf_dir']}/spark-defaults.conf")
            defaults = entry.get("secret_content") or entry["content"]
            self.run_module("spark_ha.standalone.spark_users", user_files.module_arguments_with_users(self.variables, defaults, connect))
        elif facts and facts["security"] and facts["security"]["user_files"]:
            self.run_module("spark_ha.standalone.spark_users", user_files.module_arguments_without_users(self.variables))

    def _run_command_or_fail(self, command: str, purpose: str) -> str:
        code, output = self.run_read_only_command(command)
        if code:
            raise ValueError(f"{purpose} failed with exit code {code}: {output.strip()}")
        return output

    def _is_event_log_dir_reachable(self) -> bool:
        if not self.variables["cluster_event_log_dir"] or not (marker := self.variables["cluster_event_log_mark"]):
            return True
        as_root = shlex.join(["test", "-e", marker])
        # NFS may map root to nobody. In check mode, the Spark user may not exist yet.
        as_user = f"PATH=$PATH:/usr/sbin runuser -u {shlex.quote(self.variables['spark_user'])} -- {as_root}"
        # `test` and a failing sudo both exit with code 1. Print a word instead, so that a missing file is not confused with a sudo error.
        output = self._run_command_or_fail(f"if {as_root} || {as_user}; then echo marker-exists; fi", f"Checking for {marker}")
        return "marker-exists" in output.split()

    def _find_controller_file(self, variable: str, source: str) -> Path:
        """Find the file `source` on the controller. Search for a relative path in the inventory directory, then the playbook directory."""
        bases = [base for base in (self.task_vars.get("inventory_dir"), self._loader.get_basedir()) if base]
        candidates = list(dict.fromkeys(Path(base, Path(source).expanduser()) for base in bases))
        for candidate in candidates:
            if candidate.is_file():
                return candidate
        raise ValueError(f"{variable}: {source} is not a file on the controller. Correct the path, or create {candidates[0]}.")

    def _load_conf_file_content(self, file: spark_extras.ConfFile) -> spark_extras.ConfFile:
        if not file.source:
            return file
        path = self._find_controller_file("spark_conf_files", file.source)
        data, is_plain = self._loader._get_file_contents(str(path))
        try:
            content = data.decode()
        except UnicodeDecodeError:
            raise ValueError(f"spark_conf_files: {path} is not UTF-8 text. Convert the file, or distribute it in another way.") from None
        return dataclasses.replace(file, content=content, secret=True if file.secret is None and not is_plain else file.secret)

    def _fetch_jar_to_controller(self, jar: spark_extras.Jar) -> tuple[Path, str]:
        try:
            if jar.is_url:
                bundle = self._templar.template(self.task_vars.get("cluster_bundle")) or ""
                return spark_extras.download_jar(
                    jar, Path(self.variables["cluster_cache_dir"]).expanduser(), bundle and str(Path(bundle).expanduser())
                )
            return spark_extras.verify_local_jar(jar, self._find_controller_file("spark_extra_jars", jar.source))
        except (ArtifactError, OSError) as error:
            raise ValueError(f"spark_extra_jars: {error}") from None

    def _upload_native_library(self, jar: Path, dest: str, machine: str) -> None:
        with zipfile.ZipFile(jar) as archive, tempfile.TemporaryDirectory(dir=jar.parent) as directory:
            member = spark_extras.native_library_path_in_jar(machine)
            if member not in archive.namelist():
                raise ValueError(f"spark_connectors: comet has no library for the architecture {machine}. Remove comet.")
            self._upload_file(Path(archive.extract(member, directory)), dest)

    def _upload_file(self, source: Path, dest: str) -> None:
        self.result["changed"] = True
        if self._task.diff:
            self.result.setdefault("diff", []).append({"prepared": f"upload {dest}\n"})
        if self._task.check_mode:
            return
        directory = prepare_upload_directory(self)
        copy = self._connection._shell.join_path(directory, posixpath.basename(dest))
        self._transfer_file(str(source), copy)
        self._fixup_perms2((directory, copy), execute=False)
        # Copy to a .part file and rename it. Overwriting the jar in place would corrupt it for running JVMs that have it open.
        parent, copy, part, target = map(shlex.quote, (posixpath.dirname(dest), copy, f"{dest}.part", dest))
        prepare = f"install -d -m 0755 {parent} && install -m 0644 {copy} {part} && sync --data {part}"
        self._run_command_or_fail(f"{prepare} && mv -f {part} {target} && sync --data {parent}", f"Installing {dest}")
