"""Download the software that an inventory needs, and write it to an offline bundle."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.plugins.action import ActionBase
from ansible.template import Templar

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree import Target, TreeError
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import connectors
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_extras
from ansible_collections.spark_ha.standalone.plugins.modules.spark_artifact import prepare_spark_archives
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.controller import require_writable_directory
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import DOWNLOAD_TIMEOUT_S, HostVariables
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import maven, python_lock
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads.bundle_writer import (
    CONTROLLER_PYTHONS,
    BundleWriter,
    parse_platforms,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software.scala import Scala
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import KNOWN_GROUPS

ROOT = Path(__file__).resolve().parent.parent.parent


class InventoryVariables(HostVariables):
    """A host's variables, evaluated from the inventory alone, without facts."""

    def __getitem__(self, name: str) -> Any:
        """Return the value of a variable. Raises ValueError if it cannot be evaluated."""
        try:
            return super().__getitem__(name)
        except AnsibleError as error:
            raise ValueError(
                f"{name} of {self._raw['inventory_hostname']} cannot be evaluated: {artifacts.redact_url_credentials(error.message)}. "
                "playbooks/bundle.yml gathers no facts. If the value depends on facts, set it by group or by host instead."
            ) from None


class Contents:
    """Downloads the software that each host's variables select, and adds it to the bundle."""

    def __init__(self, writer: BundleWriter, cache: Path, hosts: Sequence[Target]) -> None:
        self._writer, self._cache = writer, cache
        self._hosts = hosts
        self._fetched: set[tuple[str, ...]] = set()
        self.sparks: dict[str, dict[str, Any]] = {}
        self.local_files: set[str] = set()
        self.packages: list[str] = []
        self.package_targets = set(hosts)

    def add_host_downloads(self, variables: Mapping[str, Any]) -> None:
        """Add the downloads of one host. Raises ArtifactError, ValueError, OSError."""
        groups, version = set(variables["group_names"]), str(variables["spark_version"])
        self._add_spark_archive(variables, version, variables["spark_source"], variables["spark_checksum"])
        if "zookeeper" in groups and variables["zookeeper_source"] == "archive":
            urls = [mirror.rstrip("/") + variables["_zookeeper_tarball"] for mirror in variables["zookeeper_mirrors"]]
            if not urls:
                raise ValueError("zookeeper_source is archive and zookeeper_mirrors is empty. Add https://archive.apache.org/dist")
            self._download_into_bundle(urls, variables["zookeeper_checksum"], ".sha512")
        for name in ("python_archive", "java_archive"):
            if "://" in (source := str(variables[name] or "")):
                self._download_into_bundle([source], variables[f"{name}_checksum"])
            elif source:
                self.local_files.add(source)
        if groups & set(KNOWN_GROUPS) != {"zookeeper"}:
            self._add_spark_host_downloads(variables, version)

    def _add_spark_host_downloads(self, variables: Mapping[str, Any], version: str) -> None:
        self.packages = python_lock.parse_requirements(variables["spark_python_packages"])
        for python in python_extras.parse_entries(variables["python_extra_versions"]):
            self._add_python_archives(python)
        for extra in map(str, variables["_spark_extra_versions"]):
            self._add_spark_archive(variables, extra, variables["_spark_extra_source"], variables["spark_extra_checksums"].get(extra))
        if variables["scala_source"] == "archive":
            names = ("scala_version", "scala_urls", "scala_checksum", "cluster_scala_line", "spark_version")
            scala = Scala({**{name: variables[name] for name in names}, "spark_artifact": self.sparks[version]})
            self._download_into_bundle(scala.archive_urls(), variables["scala_checksum"])
        jars = spark_extras.parse_extra_jars(variables["spark_extra_jars"])
        if connectors.required_connectors(variables) and self._record_download_if_new(connectors.LOCK):
            earlier = self._writer.directory / connectors.LOCK
            lock = maven.resolve_connector_lock(variables, connectors.parse_lock(earlier.read_bytes()) if earlier.is_file() else {})
            self._writer.add_text_file(connectors.LOCK, connectors.format_lock(lock))
            jars += maven.locked_jars(lock, variables["spark_maven_repositories"])
        for jar in jars:
            if not jar.is_url:
                self.local_files.add(jar.source)
            elif self._record_download_if_new(jar.source, str(jar.checksum)):
                self._writer.add_download(jar.source, *spark_extras.download_jar(jar, self._cache))

    def _add_python_archives(self, python: python_extras.ExtraPython) -> None:
        # A host whose own Python has this version needs no archive.
        for machine in sorted({host.machine for host in self._hosts if host.python != python.version}):
            self.package_targets.add(Target(python.version, machine))
            sources = python.archive_sources(machine)
            if "://" in sources[0]:
                self._download_into_bundle(sources, python.archive_checksum(machine), subdirectory=python.directory_name(machine))
            else:
                self.local_files.add(sources[0])

    def _add_spark_archive(self, variables: Mapping[str, Any], version: str, source: str, checksum: str | None) -> None:
        if version not in self.sparks:
            request = {
                "version": version,
                "source": source,
                "checksum": checksum or variables["_spark_checksums"].get(source, {}).get(version, ""),
                "mirrors": variables["spark_mirrors"],
                "path": str(Path(path).expanduser()) if (path := variables["spark_local_file"]) else None,
                "cache_dir": self._cache,
                "timeout": DOWNLOAD_TIMEOUT_S,
            }
            self.sparks[version] = prepare_spark_archives(request, check_mode=False)
            self._writer.add_spark_archive(Path(self.sparks[version]["spark"]["path"]))

    def _download_into_bundle(self, urls: list[str], checksum: str, suffix: str = "", subdirectory: str = "") -> None:
        if self._record_download_if_new(*urls, checksum):
            _, path, sha256 = artifacts.fetch_into_cache(self._cache / subdirectory, urls, checksum, suffix)
            self._writer.add_download(urls[0], path, sha256)

    def _record_download_if_new(self, *key: str) -> bool:
        new = key not in self._fetched
        self._fetched.add(key)
        return new


class ActionModule(ActionBase):  # type: ignore[misc]
    """See the documentation of the bundle_write module."""

    _requires_connection = False

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Write the bundle and return a summary."""
        result: dict[str, Any] = super().run(tmp, task_vars)
        try:
            return {**result, **self._write_bundle(task_vars or {})}
        except (artifacts.ArtifactError, TreeError, ValueError, OSError) as error:
            return {**result, "failed": True, "msg": str(error).replace(artifacts.OFFLINE_HINT, "This playbook needs network access.")}

    def _write_bundle(self, task_vars: dict[str, Any]) -> dict[str, Any]:
        defaults, internal = self._load_role_variables("*/defaults/**/*.yml"), self._load_role_variables("*/vars/**/*.yml")

        def variables_with_role_defaults(given: Mapping[str, Any]) -> InventoryVariables:
            variables = {**defaults, **internal, **given, "hostvars": task_vars["hostvars"]}
            return InventoryVariables(Templar(loader=self._loader, variables=variables), variables)

        options = variables_with_role_defaults(task_vars)
        directory, cache = (Path(options[name]).expanduser().resolve() for name in ("bundle_dir", "cluster_cache_dir"))
        hosts = parse_platforms("bundle_host_platforms", options["bundle_host_platforms"])
        controllers = parse_platforms("bundle_controller_platforms", options["bundle_controller_platforms"], CONTROLLER_PYTHONS)
        if self._task.check_mode:
            return {"changed": True, "path": str(directory), "msg": f"would write a bundle to {directory}"}
        writer = BundleWriter(Path(require_writable_directory(str(directory), "bundle_dir")))
        contents = Contents(writer, cache, hosts)
        for given in _raw_variables_of_cluster_hosts(task_vars):
            contents.add_host_downloads(variables_with_role_defaults(given))
        lock = (ROOT / "daemons/sparkd/requirements.lock").read_text(encoding="utf-8")
        writer.add_wheels(cache, lock, {options["_spark_master_wheel"]: options["_spark_master_wheel_sha256"]}, hosts, controllers)
        if contents.packages:
            try:
                writer.add_python_packages(cache, contents.packages, sorted(contents.package_targets, key=str))
            except artifacts.ArtifactError as error:
                raise ValueError(f"{error} If the hosts do not need that platform, omit it from bundle_host_platforms.") from None
        lines = [
            f"The bundle is in {directory} ({writer.write_manifest_and_prune() / 1e6:.0f} MB, Spark {', '.join(contents.sparks)}).",
            "Copy it to the controller and set cluster_bundle to its path. Its README explains how to install Ansible there.",
        ]
        if contents.local_files:
            lines.append(f"Also copy these local files, which the bundle does not contain: {', '.join(sorted(contents.local_files))}")
        return {"changed": writer.changed, "path": str(directory), "msg": "\n".join(lines)}

    def _load_role_variables(self, pattern: str) -> dict[str, Any]:
        """Read the roles' variable files that match `pattern`, and return the variables without templating them.

        The files are read directly because importing the roles could contact the hosts to gather facts.
        """
        found: dict[str, Any] = {}
        for path in sorted((ROOT / "roles").glob(pattern)):
            if "main" in (path.stem, path.parent.name):
                found.update(self._loader.load_from_file(str(path), trusted_as_template=True) or {})
        return found


def _raw_variables_of_cluster_hosts(task_vars: Mapping[str, Any]) -> Iterator[Mapping[str, Any]]:
    """Yield the untemplated variables of each cluster host, masters first. Hosts that --limit excludes are included."""
    groups = sorted(KNOWN_GROUPS, key=lambda group: (group == "zookeeper", group != "spark_masters"))
    for host in dict.fromkeys(host for group in groups for host in task_vars["groups"].get(group, ())):
        yield task_vars["hostvars"].raw_get(host)
