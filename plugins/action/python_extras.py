"""Install and remove the interpreters of python_extra_versions."""

import json
import shlex
from pathlib import Path

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.sparkd_tree import MACHINES
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_extras import LINK, RETIRED, VARIABLE, ExtraPython
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_packages import PREFIX, Probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import validate_task_arguments
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import runtimes
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import Provisioner

#: Fails unless the interpreter has the version in its argument, and the modules that PySpark and the environments need.
_VALIDATE = """import sys
version = '%d.%d' % sys.version_info[:2] + sys.abiflags
if version != sys.argv[1]: sys.exit('it contains Python ' + version)
import ctypes, ssl, venv, zlib
"""


class ActionModule(HostAction):
    """See the documentation of the python_extras module."""

    def run_steps(self) -> None:
        """Run the requested step."""
        self.root = self.variables["cluster_packages_dir"]
        self.host = Provisioner(self, self.task_vars, self.result, self._task.check_mode)
        methods = {"install": self._install_extra_pythons, "prune": self._prune_extra_pythons}
        methods[validate_task_arguments(self)["step"]]()

    def _install_extra_pythons(self) -> None:
        probe = self.task_vars["__spark_environments"]
        machine = probe["target"].partition("-")[2]
        if machine not in MACHINES:
            raise ValueError(
                f"{VARIABLE} needs a host with Python on {' or '.join(MACHINES)}, but spark_python is {probe['target'] or 'missing'}. "
                f"Correct spark_python, or remove {VARIABLE}."
            )
        extras = python_extras.parse_entries(self.variables[VARIABLE])
        for extra in extras:
            self._install_python_version(extra, probe, machine)
        if self.result["changed"]:
            probe = self.run_module("spark_ha.standalone.python_environments", {"root": self.root})
        self.result["extras"] = {}
        for extra in extras:
            # Check mode has not installed a new version, but the next tasks must still plan its packages.
            installation = probe["extras"].get(extra.version, {"complete": [], "linked": [], "interpreters": [], "link": ""})
            self.result["extras"][extra.version] = {**installation, "target": f"{extra.version}-{machine}"}

    def _install_python_version(self, extra: ExtraPython, probe: Probe, machine: str) -> None:
        root = f"{self.root}/{extra.version}"
        installation = probe["extras"].get(extra.version, {})
        if probe["target"] == f"{extra.version}-{machine}":
            python = probe["executable"]
        else:
            python = self._ensure_interpreter_unpacked(extra, installation, machine)
        if installation.get("link") != python:
            self.result["changed"] = True
            if not self._task.check_mode:
                code, output = self.host.run_shell_command(runtimes.replace_symlink_command(python, f"{root}/{LINK}"))
                if code:
                    raise ValueError(f"Could not create the link {root}/{LINK}: {output.strip()}. Make {root} writable for root.")
        if installation.get("retired"):
            self._remove_path(f"{root}/{RETIRED}")

    def _ensure_interpreter_unpacked(self, extra: ExtraPython, installation: Probe, machine: str) -> str:
        """Unpack and check a version's archive unless it is in use already, and return the interpreter's path."""
        name = extra.directory_name(machine)
        directory = f"{self.root}/{extra.version}/{name}"
        python = f"{directory}/bin/python3"
        is_linked = installation.get("link") == python
        is_damaged = is_linked and not installation["target"]
        must_unpack = is_damaged or name not in installation.get("interpreters", ())
        if must_unpack or not is_linked:
            self.result["changed"] = True
            if self._task.check_mode:
                return python
            try:
                if must_unpack:
                    self._fetch_and_unpack_archive(extra, machine, directory)
                self._validate_interpreter(extra.version, directory)
            except ValueError as error:
                raise ValueError(
                    f"{VARIABLE}: the archive of Python {extra.version} cannot be used: {error}. To use another source, set the entry's "
                    f"keys archive and checksum to a tar archive of Python {extra.version} for Linux on {machine}. "
                    "See docs/software-sources.md."
                ) from None
            self.host.compile_standard_library(directory, extra.version, force=not must_unpack)
            self._run_command_or_fail(runtimes.flush_to_disk_command(directory), f"flush {directory} to disk")
        self.host.repair_python_ca_and_tz_paths(python, install_missing=True)
        return python

    def _fetch_and_unpack_archive(self, extra: ExtraPython, machine: str, directory: str) -> None:
        # The archives of different versions may have the same file name.
        cache = Path(self.variables["cluster_cache_dir"], extra.directory_name(machine))
        bundle = self.variables["cluster_bundle"] or ""
        archive, sha256 = self.host.fetch_archive(extra.archive_sources(machine), extra.archive_checksum(machine), cache, bundle)
        error = self.host.unpack_archive(archive, sha256, directory, "python3")
        if error:
            raise ValueError(error)

    def _validate_interpreter(self, version: str, directory: str) -> None:
        code, output = self.host.run_shell_command(shlex.join([f"{directory}/bin/python3", "-I", "-B", "-c", _VALIDATE, version]))
        if code:
            raise ValueError(output.strip().rpartition("\n")[2] or "its program does not run on this host")

    def _prune_extra_pythons(self) -> None:
        selection = self.task_vars["__spark_environments_kept"]
        listed = python_extras.listed_versions(self.variables[VARIABLE])
        for version, installation in self.task_vars["__spark_environment_users"]["extras"].items():
            root = f"{self.root}/{version}"
            if version in listed:
                environments = {"root": root, "prefix": PREFIX, "wanted": selection["keep"], "keep": 0, "variable": "spark_python_packages"}
                self.run_module("spark_ha.standalone.installed_versions", environments)
                for name in installation["unused_interpreters"]:
                    self._remove_path(f"{root}/{name}")
            elif version in selection["retired"]:
                self.ensure_host_files(
                    [{"path": f"{root}/{RETIRED}", "content": json.dumps(selection["retired"][version]), "mode": "0644"}]
                )
            else:
                self._remove_path(root)

    def _remove_path(self, path: str) -> None:
        self.result["changed"] = True
        if self._task.diff:
            self.result.setdefault("diff", []).append({"prepared": f"remove {path}\n"})
        if not self._task.check_mode:
            self._run_command_or_fail(runtimes.atomic_remove_command(path), f"remove {path}")

    def _run_command_or_fail(self, command: str, purpose: str) -> None:
        code, output = self.host.run_shell_command(command)
        if code:
            raise ValueError(f"{VARIABLE}: could not {purpose}: {output.strip()}. Check the host's disk, and run site.yml again.")
