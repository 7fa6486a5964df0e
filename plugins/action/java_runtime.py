"""Find or install a JRE, or validate the JRE in java_home."""

import shlex

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.host_action import HostAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software import java, runtimes
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import Provisioner


class ActionModule(HostAction):
    """See the documentation of the java_runtime module."""

    def run_steps(self) -> None:
        """Provide or validate the JRE."""
        if home := self.variables["java_home"]:
            java.validate_java_home(self.variables, *self._run_java_version_test(home))
            return
        host = Provisioner(self, self.task_vars, self.result, self._task.check_mode)
        wanted = runtimes.runtime_requirements(self.variables.get, self.variables["cluster_spark_lines"])
        cache_valid_s = self.variables["java_apt_cache_valid_s"]
        home = host.find_or_install_runtime("java", wanted, cache_valid_s)
        if home != host.host_survey["java_link"] and home in host.host_survey["javas"]:
            code, output = self._run_java_version_test(home)
            if code and (names := [package.name for package in host.plan_runtime("java", wanted).packages if package.path == home]):
                # Java does not run. Install its package again, because an earlier installation may have been interrupted.
                host.install_packages(names, cache_valid_s)
                code, output = (0, "") if self._task.check_mode else self._run_java_version_test(home)
            if code:
                raise ValueError(
                    f"An unprivileged user cannot run {home}/bin/java: {output.strip()[-300:]}. Repair this JRE, or set java_home."
                )
        host.update_runtime_symlink("java", home)
        self.result["ansible_facts"] = {"spark_ha_java_home": home}

    def _run_java_version_test(self, home: str) -> tuple[int, str]:
        # Run Java as the user "nobody". The daemons do not run as root, so a JRE that only root can execute must fail this test.
        command = ["runuser", "-u", "nobody", "--", f"{home}/bin/java", "-XshowSettings:properties", "-version"]
        return self.run_read_only_command(f"cd / && PATH=$PATH:/usr/sbin {shlex.join(command)}")
