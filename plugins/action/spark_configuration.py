"""Write Spark's directories, configuration, extra jars, commands and login profile."""

from __future__ import annotations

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
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access import user_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import maven
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import connectors, daemon_defaults, spark_security
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.spark_files import (
    secrets_warning,
    shared_directories_warning,
    spark_files,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import host_facts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import upload_directory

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

    def steps(self) -> None:
        """Compute all files on the controller, upload the jars that differ, and write everything else with one module call."""
        variables = self.variables
        self.mark_encrypted(*MAY_BE_ENCRYPTED)
        wanted = [*spark_extras.jars(variables["spark_extra_jars"]), *spark_extras.built_in_jars(variables)]
        jars = spark_extras.jar_paths(wanted, variables)
        is_forecast = self._task.check_mode and "__spark_connectors" not in self.task_vars  # Preflight predicts restarts without jars.
        lock = variables["__spark_connectors"]["lock"] if connectors.selected(variables) and not is_forecast else {}
        own = set(map(spark_extras.artifact, jars))  # An extra jar replaces a connector's jar of the same library.
        locked = spark_extras.jar_paths(list(maven.jars(lock, variables["spark_maven_repositories"])), variables) if lock else {}
        jars |= {path: jar for path, jar in locked.items() if spark_extras.artifact(path) not in own}
        conf_files = [self._with_content(file) for file in spark_extras.conf_files(variables["spark_conf_files"])]
        state = spark_extras.parse_state(
            self._checked_query(
                spark_extras.state_query(
                    variables["spark_conf_dir"], spark_extras.version_dirs(variables).values(), jars, variables["spark_install_root"]
                ),
                "Listing the extra jars and configuration files",
            )
        )
        only_new_jars = self._task.args.get("only_new_jars")
        files = [] if only_new_jars else spark_files(variables, self.render, self._event_logs_reachable(), state, conf_files, lock)
        sources, pruned = {path: self._local_copy(jar) for path, jar in jars.items()}, (variables["_spark_version_dir"], *state.never_main)
        digests = {path: sha256 for path, (_, sha256) in sources.items()}
        uploads, jar_entries = spark_extras.jar_entries(digests, state, () if only_new_jars else pruned)
        for path in uploads:
            if spark_extras.is_native_engine(path):  # The library comes first, so that an interrupted run repeats both uploads.
                self._upload_library(sources[path][0], spark_extras.library_path(path), state.machine)
            self._upload(sources[path][0], path)
        if only_new_jars:
            if uploads:
                self.put_files(jar_entries)
            return
        if kept := spark_extras.kept_jars(jars, state, pruned):
            Display().warning(
                f"A former spark_version keeps these jars while it is in spark_extra_versions: {', '.join(kept)}. "
                "To install them on new workers too, list them in spark_extra_jars with that version in `versions`."
            )
        self._ensure_users(files)
        watched = self._apache_digests()
        # host_files applies the entries in order, and one entry in `files` points the spark_home link to the new Spark version.
        # List the jars first, so that they are in place before that version becomes active.
        self.put_files([*jar_entries, *files])
        if watched.intersection(self.result.get("paths", ())):
            Display().warning(runnable(daemon_defaults.RESTART))
        if uploads:
            self.result["paths"] = [*uploads, *self.result.get("paths", [])]
        for warning in filter(None, (secrets_warning(variables, files), shared_directories_warning(variables))):
            Display().warning(warning)

    def _apache_digests(self) -> set[str]:
        """Return the existing digest files of spark_defaults if the host keeps running Apache's daemons."""
        facts = host_facts(self.task_vars)
        running = facts["daemons"] if facts else {}
        if self.variables["spark_daemons"] != "apache" or "apache" not in running.values():
            return set()
        return set(self.query(shlex.join(["find", *daemon_defaults.digest_files(self.variables)]))[1].splitlines())

    def _ensure_users(self, files: Sequence[Mapping[str, Any]]) -> None:
        """Create the users' accounts and private files, or withdraw them from a host that had separate users until this run."""
        facts = host_facts(self.task_vars)
        if spark_security.has_separate_users(self.variables):
            secret = self.variables["__sparkd_secrets"]["connect"]
            connect = secret and f"{probe.TOKEN_VARIABLE}={settings.token(secret)}\n"
            entry = next(entry for entry in files if entry["path"] == f"{self.variables['spark_conf_dir']}/spark-defaults.conf")
            defaults = entry.get("secret_content") or entry["content"]
            self.module("spark_ha.standalone.spark_users", user_files.arguments(self.variables, defaults, connect))
        elif facts and facts["security"] and facts["security"]["user_files"]:
            self.module("spark_ha.standalone.spark_users", user_files.locations(self.variables))

    def _checked_query(self, command: str, purpose: str) -> str:
        code, output = self.query(command)
        if code:
            raise ValueError(f"{purpose} failed with exit code {code}: {output.strip()}")
        return output

    def _event_logs_reachable(self) -> bool:
        if not self.variables["cluster_event_log_dir"] or not (marker := self.variables["cluster_event_log_mark"]):
            return True
        # `test` and a failing sudo both exit with code 1. Print a word instead, so that a missing file is not confused with a sudo error.
        output = self._checked_query(f"if test -e {shlex.quote(marker)}; then echo marker-exists; fi", f"Checking for {marker}")
        return "marker-exists" in output.split()

    def _find(self, variable: str, source: str) -> Path:
        """Find the file `source` on the controller. Search for a relative path in the inventory directory, then the playbook directory."""
        bases = [base for base in (self.task_vars.get("inventory_dir"), self._loader.get_basedir()) if base]
        candidates = list(dict.fromkeys(Path(base, Path(source).expanduser()) for base in bases))
        for candidate in candidates:
            if candidate.is_file():
                return candidate
        raise ValueError(f"{variable}: {source} is not a file on the controller. Correct the path, or create {candidates[0]}.")

    def _with_content(self, file: spark_extras.ConfFile) -> spark_extras.ConfFile:
        if not file.source:
            return file
        path = self._find("spark_conf_files", file.source)
        data, is_plain = self._loader._get_file_contents(str(path))
        try:
            content = data.decode()
        except UnicodeDecodeError:
            raise ValueError(f"spark_conf_files: {path} is not UTF-8 text. Convert the file, or distribute it in another way.") from None
        return dataclasses.replace(file, content=content, secret=True if file.secret is None and not is_plain else file.secret)

    def _local_copy(self, jar: spark_extras.Jar) -> tuple[Path, str]:
        try:
            if jar.is_url:
                bundle = self._templar.template(self.task_vars.get("cluster_bundle")) or ""
                return spark_extras.download(
                    jar, Path(self.variables["cluster_cache_dir"]).expanduser(), bundle and str(Path(bundle).expanduser())
                )
            return spark_extras.verified(jar, self._find("spark_extra_jars", jar.source))
        except (ArtifactError, OSError) as error:
            raise ValueError(f"spark_extra_jars: {error}") from None

    def _upload_library(self, jar: Path, dest: str, machine: str) -> None:
        with zipfile.ZipFile(jar) as archive, tempfile.TemporaryDirectory(dir=jar.parent) as directory:
            member = spark_extras.library_member(machine)
            if member not in archive.namelist():
                raise ValueError(f"spark_connectors: comet has no library for the architecture {machine}. Remove comet.")
            self._upload(Path(archive.extract(member, directory)), dest)

    def _upload(self, source: Path, dest: str) -> None:
        self.result["changed"] = True
        if self._task.diff:
            self.result.setdefault("diff", []).append({"prepared": f"upload {dest}\n"})
        if self._task.check_mode:
            return
        directory = upload_directory(self)
        copy = self._connection._shell.join_path(directory, posixpath.basename(dest))
        self._transfer_file(str(source), copy)
        self._fixup_perms2((directory, copy), execute=False)
        # Copy to a .part file and rename it. Overwriting the jar in place would corrupt it for running JVMs that have it open.
        parent, copy, part, target = map(shlex.quote, (posixpath.dirname(dest), copy, f"{dest}.part", dest))
        prepare = f"install -d -m 0755 {parent} && install -m 0644 {copy} {part} && sync --data {part}"
        self._checked_query(f"{prepare} && mv -f {part} {target} && sync --data {parent}", f"Installing {dest}")
