"""Find or install Python on a host and create a symlink to it. With state=absent, remove the symlinks and the unpacked runtimes."""

import shlex
from collections.abc import Sequence

from ansible.errors import AnsibleConnectionFailure

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import validate_task_arguments
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import runtimes
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software.survey import ROOT
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import DISCOVERED, Provisioner


class ActionModule(HostAction):
    """See the documentation of the python_runtime module."""

    def run_steps(self) -> None:
        """Bring the host into the requested state."""
        arguments = validate_task_arguments(self, root={"default": ROOT})
        host = Provisioner(self, self.task_vars, self.result, self._task.check_mode, reuse=arguments["state"] == "present")
        host.root = arguments["root"]
        if arguments["state"] == "absent":
            self._remove_runtimes(host)
            return
        wanted = runtimes.runtime_requirements(self.variables.get, self.variables["cluster_spark_lines"], host.root)
        if arguments["state"] == "usable":
            try:
                self._ensure_python_for_modules(host, wanted, arguments["needed_for"])
            except AnsibleConnectionFailure as error:  # This is the first task of destroy.yml that needs every host.
                remedy = (
                    "Nothing was removed. Repair the host, or remove the cluster from the other hosts with "
                    f"--limit '!{self.task_vars['inventory_hostname']}'. For several hosts, write '!a:!b'."
                )
                self.result.update(unreachable=True, msg=f"{str(error).strip()}\n{remedy}")
            return
        python = host.find_or_install_runtime("python", wanted)
        host.update_runtime_symlink("python", python)
        host.install_packages(["tar", "gzip"])
        if python.startswith(f"{host.root}/python-") and python in host.host_survey["pythons"]:
            host.repair_python_ca_and_tz_paths(python)
        if self._task.check_mode and python not in host.host_survey["pythons"]:
            # Check mode has installed nothing, so the remaining tasks need a Python that the host already has.
            python = host.plan_runtime("python", wanted).expected_path
        self.result["ansible_facts"] = {"spark_ha_python": python, DISCOVERED: python}
        java_home = (
            self.task_vars["ansible_facts"].get("spark_ha_java_home")
            or runtimes.plan_java_installation(host.host_survey, wanted).expected_path
        )
        if java_home:
            # The `java` role normally sets this fact, but --tags may skip that role. Other roles still need the fact to write JAVA_HOME.
            self.result["ansible_facts"]["spark_ha_java_home"] = java_home

    def _ensure_python_for_modules(self, host: Provisioner, wanted: runtimes.Request, paths: Sequence[str]) -> None:
        """Find a Python that can run Ansible modules.

        If there is none, install Python only if the host has files of this project that must be removed.
        """
        python = runtimes.find_python_for_ansible_modules(host.host_survey, host.configured_interpreter())
        if not python and host.run_shell_command(" || ".join(shlex.join(["test", "-e", path]) for path in [host.root, *paths]))[0] == 0:
            installed = host.find_or_install_runtime("python", wanted)
            python = "" if self._task.check_mode else installed
        self.result.update(usable=bool(python), ansible_facts={DISCOVERED: python} if python else {})

    def _remove_runtimes(self, host: Provisioner) -> None:
        code, output = host.run_shell_command(runtimes.remove_runtimes_command(host.root, check_mode=self._task.check_mode))
        if code:
            raise ValueError(f"Could not remove the files in {host.root}: {output.strip()}")
        paths = [line.removeprefix("spark-ha|") for line in output.splitlines() if line.startswith("spark-ha|")]
        self.result.update(changed=bool(paths), paths=paths)
