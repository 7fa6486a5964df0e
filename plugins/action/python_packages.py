"""Plan, install, activate and select the environments of spark_python_packages."""

import dataclasses
import shlex
from pathlib import Path

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect.settings import application_name
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree import MACHINES, PYTHONS, Target, TreeError
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_extras, python_packages
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_packages import Probe, environment_name
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import validate_task_arguments
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import python_lock


class ActionModule(HostAction):
    """See the documentation of the python_packages module."""

    def run_steps(self) -> None:
        """Run the requested step."""
        self.root = self.variables["cluster_packages_dir"]
        self.extra_versions = python_extras.listed_versions(self.variables["python_extra_versions"])
        methods = {
            "plan": self._plan_and_build_environments,
            "install": self._install_all_environments,
            "activate": self._write_python_launchers,
            "select": self._select_environments_to_keep,
        }
        try:
            methods[validate_task_arguments(self)["step"]]()
        except (TreeError, OSError) as error:
            raise ValueError(f"spark_python_packages: {error}") from None

    def _environment_probes_by_host(self, registered: str) -> dict[str, Probe]:
        """Return the result of python_environments for each host of the play that ran the module."""
        results = {host: self.task_vars["hostvars"].raw_get(host).get(registered, {}) for host in self.variables["ansible_play_hosts"]}
        return {host: result for host, result in results.items() if "installed" in result}

    def _extra_python_states(self, host: str) -> dict[str, Probe]:
        """Return the state of each of python_extra_versions on a host, after the installation of its interpreter."""
        return dict(self.task_vars["hostvars"].raw_get(host)["__spark_extra_pythons"]["extras"]) if self.extra_versions else {}

    def _master_environment_probes(self, probes: dict[str, Probe]) -> list[Probe]:
        """Return the results of python_environments for the reachable masters, including those that this run omits."""
        omitted = [result for result in self.task_vars["__spark_other_masters"].get("results", ()) if "locks" in result]
        return omitted + [probes[host] for host in self.variables["cluster_masters"] if host in probes]

    def _plan_and_build_environments(self) -> None:
        variables, probes = self.variables, self._environment_probes_by_host("__spark_environments")
        present = {*variables["ansible_play_hosts_all"], *self.task_vars["groups"].get("preflight_without_python", ())}
        # A driver's environment must exist on every worker, so only a run with all hosts may change or remove environments.
        is_whole = present >= set(variables["cluster_spark_hosts"])
        wanted = python_lock.parse_requirements(variables["spark_python_packages"])
        current = self._build_environment_archives(wanted, probes, is_whole) if wanted else ""
        has_obsolete = any(
            self._has_obsolete_installations(probe, self._extra_python_states(host), current) for host, probe in probes.items()
        )
        self.result.update(current=current, prune=is_whole and has_obsolete)
        self._warn_about_removed_versions(probes)

    def _has_obsolete_installations(self, probe: Probe, extras: dict[str, Probe], current: str) -> bool:
        """Return whether a host has an old environment, an old interpreter or a removed version."""
        return (
            any(set(python["installed"]) - {current} for python in (probe, *probe["extras"].values()))
            or any(set(extra["interpreters"]) - set(Path(extra["link"]).parts) for extra in extras.values())
            or not probe["extras"].keys() <= extras.keys()
        )

    def _warn_about_removed_versions(self, probes: dict[str, Probe]) -> None:
        """Warn about new hosts that cannot get a removed version, because the inventory no longer has its source."""
        deployed = [master for master in self._master_environment_probes(probes) if master["activated"]]
        on_masters = {version for master in deployed for version in master["extras"]}
        new_hosts = [host for host, probe in probes.items() if not probe["activated"]]
        for version in sorted(on_masters - set(self.extra_versions)) if new_hosts else ():
            Display().warning(
                f"Jobs that still use Python {version} will fail on {', '.join(new_hosts)}. "
                "If there are such jobs, add the version to python_extra_versions again."
            )

    def _select_package_lock(self, wanted: list[str], targets: list[Target], masters: list[Probe], bundle: str, is_whole: bool) -> str:
        """Return the lock that this run installs."""
        previous, _ = python_packages.deployed_locks(masters)
        if is_whole:
            deployed = set()
            for master in masters:
                deployed |= {version for version, extra in master["extras"].items() if extra["current"] == environment_name(previous)}
            return python_lock.resolve_requirements_lock(
                wanted, targets, previous, bundle, has_new_target=not deployed.issuperset(self.extra_versions)
            )
        fix = make_commands_runnable("Run ansible-playbook site.yml without --limit.")
        for version in self.extra_versions:
            if previous and not python_lock.covers_python_version(previous, version):
                raise ValueError(f"python_extra_versions adds {version}, for which spark_python_packages must be resolved again. {fix}")
        if not previous.startswith(python_packages.lock_header_line(wanted)):
            Display().warning(f"The change of spark_python_packages is not applied, because this run omits some hosts. {fix}")
        return previous

    def _build_environment_archives(self, wanted: list[str], probes: dict[str, Probe], is_whole: bool) -> str:
        """Select the lock, build the archives that hosts lack, and return the current environment's name."""
        defaults = [(self._parse_target_platform(host, probe), probe) for host, probe in probes.items()]
        extras = [
            (self._parse_target_platform(host, extra), extra) for host in probes for extra in self._extra_python_states(host).values()
        ]
        targets = [target for target, _ in defaults + extras]
        cache = Path(self.variables["cluster_cache_dir"]).expanduser().absolute()
        bundle = self._templar.template(self.task_vars.get("cluster_bundle")) or ""
        masters = self._master_environment_probes(probes)
        if not masters:
            raise ValueError("No master can be reached, so the lock of spark_python_packages cannot be read. Check the ssh connections.")
        previous, locks = python_packages.deployed_locks(masters)
        lock = self._select_package_lock(wanted, targets, masters, bundle, is_whole)
        current = environment_name(lock) if lock else ""
        archives = self.result["archives"] = {str(target): {} for target in targets}
        # Running applications may start executors on a new worker, so every host also gets the old environments that the masters keep.
        for name, text in (locks | ({current: lock} if lock else {})).items():
            versions = self.extra_versions if name == current else python_extras.versions_with_environment(name, masters)
            pythons = defaults + [(target, extra) for target, extra in extras if target.python in versions]
            for target in {target for target, python in pythons if name not in python["complete"]}:
                try:
                    archives[str(target)][name] = python_lock.build_package_archive(text, target, cache, bundle)
                except (ArtifactError, TreeError) as error:
                    if name == current:
                        raise
                    Display().warning(f"Applications that still use {self.root}/{name} will fail on new {target} hosts: {error}")
        if lock != previous:
            before, after = (python_lock.locked_versions(text, targets[0]) for text in (previous, lock))
            self.result.update(changed=True, diff={"before": before, "after": after})
        return current

    def _parse_target_platform(self, host: str, probe: Probe) -> Target:
        try:
            return dataclasses.replace(Target.parse_target(probe["target"]), patch=probe.get("patch", 0))
        except TreeError:
            raise ValueError(
                f"spark_python_packages needs Python {', '.join(PYTHONS)} on {' or '.join(MACHINES)}, but spark_python on {host} is "
                f"{probe['target'] or 'missing'}. Remove spark_python, or set it to the path of a supported Python."
            ) from None

    def _install_all_environments(self) -> None:
        self._install_environments_for_python(self.root, self.variables["_spark_base_python"], self.task_vars["__spark_environments"])
        for version, extra in self._extra_python_states(self.task_vars["inventory_hostname"]).items():
            self._install_environments_for_python(f"{self.root}/{version}", f"{self.root}/{version}/{python_extras.LINK}", extra)

    def _install_environments_for_python(self, root: str, python: str, probe: Probe) -> None:
        for name, archive in self.task_vars["__spark_packages"]["archives"][probe["target"]].items():
            if name in probe["complete"]:
                continue
            # An update of the interpreter must not replace the packages, which running jobs are reading.
            if name not in probe["linked"]:
                self.install_archive(archive, f"{root}/{name}")
            self.run_module("spark_ha.standalone.python_environments", {"root": root, "python": python, "finish": name})
            self.result["changed"] = True

    def _write_python_launchers(self) -> None:
        current = self.task_vars["__spark_packages"]["current"]
        scripts = {
            self.root: python_packages.build_launcher_script(
                f"{self.root}/{current}/bin/python3" if current else self.variables["spark_python"]
            )
        }
        for version in self.extra_versions:
            root = f"{self.root}/{version}"
            scripts[root] = python_packages.build_launcher_script(
                f"{root}/{current}/bin/python3" if current else f"{root}/{python_extras.LINK}", root
            )
        files = []
        for root, script in scripts.items():
            files.append({"path": root, "state": "directory", "mode": "0755"})
            files.append({"path": f"{root}/{python_packages.LAUNCHER}", "content": script, "mode": "0755"})
        self.ensure_host_files(files)
        if not self._task.check_mode:
            self._warn_about_missing_distutils()

    def _warn_about_missing_distutils(self) -> None:
        """Warn about each Python that lacks distutils for Spark 3.5. The import is tested, because some interpreters include setuptools."""
        launchers = {version: python_extras.launcher_path(self.root, version) for version in self.extra_versions}
        default = self.task_vars["__spark_environments"]["target"].partition("-")[0]
        launchers[default] = f"{self.root}/{python_packages.LAUNCHER}"
        spark_versions = [self.variables["spark_version"], *self.variables["_spark_extra_versions"]]
        for version, launcher in launchers.items():
            command = shlex.join([launcher, "-I", "-B", "-c", "import distutils.version"])
            if python_packages.needs_setuptools(version, spark_versions) and self._low_level_execute_command(command)["rc"]:
                Display().warning(
                    f"Python {version} lacks distutils, which Spark 3.5 needs for pandas UDFs and toPandas. "
                    "Add setuptools to spark_python_packages, or to the dependencies of each affected project."
                )

    def _select_environments_to_keep(self) -> None:
        probes, current = self._environment_probes_by_host("__spark_environment_users"), self.task_vars["__spark_packages"]["current"]
        services = [application_name(host) for host in probes]
        self._retain_removed_pythons_in_use(probes, services)
        probes = {host: python_extras.probe_with_extra_environments(probe, self.extra_versions) for host, probe in probes.items()}
        # Check mode has not written the launcher, so all running applications started before the change.
        probes = {host: probe if probe["current"] == current else {**probe, "activated": float("inf")} for host, probe in probes.items()}
        old = {name for probe in probes.values() for name in probe["installed"]} - {current}
        needed = python_packages.find_old_environments_in_use(probes, old, services)
        for name, reason in sorted(needed.items()):
            self._warn_about_deferred_removal(name, reason)
        self.result["keep"] = [f"{self.root}/{name}" for name in (current, *needed) if name]

    def _retain_removed_pythons_in_use(self, probes: dict[str, Probe], services: list[str]) -> None:
        installed = {version for probe in probes.values() for version in probe["extras"]}
        self.result["retired"] = {}
        for version in sorted(installed - set(self.extra_versions)):
            retention = python_extras.find_retention_reason(version, probes, services)
            if retention:
                self._warn_about_deferred_removal(version, retention.reason)
                self.result["retired"][version] = retention.jobs

    def _warn_about_deferred_removal(self, name: str, reason: str) -> None:
        Display().warning(f"{self.root}/{name} is kept, because {reason}. A later run of site.yml removes it.")
