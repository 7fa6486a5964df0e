"""Probe one host for the role preflight.

A failure does not fail the task. It is returned in the result, so that ``preflight_verdict`` can report all hosts' problems together.

There is one exception: an unreachable host that runs only a worker is reported to Ansible as unreachable. Ansible then omits the host
from later plays and exits with a non-zero code.

The probe module needs Python 3.11. A shell script therefore inspects the host first. If Python is missing and the script finds no other
problem, this action installs Python.
"""

import time
from typing import Any, cast

from ansible.errors import AnsibleConnectionFailure, AnsibleError
from ansible.plugins.action import ActionBase

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import SystemSurvey
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import ProbeArguments, Requirements
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files import condense_ssh_output
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.software.survey import PYTHON_LINK
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import system
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.reachability import is_worker_only_host
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.requirements import (
    build_host_probe_arguments,
    host_requirements,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.schema.results import HostResult
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import inventory_validation_result
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import DISCOVERED, Provisioner


class ActionModule(ActionBase):  # type: ignore[misc]
    """Run the module ``preflight_host``, or only test the connection."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> HostResult:
        """Probe the host and return a HostResult."""
        result: HostResult = super().run(tmp, task_vars)
        result["changed"] = False
        variables = task_vars or {}
        options = dict(self._task.args)
        connect_only = options.pop("connect_only", False)
        security_only = options.pop("security_only", False)
        required = None
        if options.pop("from_inventory", False):
            host = self._task.delegate_to or variables["inventory_hostname"]
            required = host_requirements(inventory_validation_result(variables), host)
            arguments = build_host_probe_arguments(required)
            if required:
                arguments["layout"] = {**required["layout"], "host": host}
        else:
            arguments = cast(ProbeArguments, options)
        try:
            if not required:
                result |= self._test_connection() if connect_only else self._run_probe_module(arguments, variables)
            elif security_only:
                result |= self._probe_host_outside_run(required, arguments, variables)
            else:
                variables = self._ensure_python_and_probe(required, arguments, variables, result)
                if required["external"] and "facts" in result:
                    result |= self._check_external_ensemble(required, variables)
        except (AnsibleError, ValueError) as error:
            result |= {"unreached": isinstance(error, AnsibleConnectionFailure), "trouble": _shorten_to_one_line(str(error))}
        if self._task.delegate_to:
            result.pop("ansible_facts", None)  # Ansible would assign these facts to the original host.
        elif result.get("unreached") and is_worker_only_host(variables["group_names"]):
            return {"changed": False, "unreachable": True, "dropped": True, "msg": result["trouble"]}
        return result

    def _test_connection(self) -> HostResult:
        self._low_level_execute_command("true", sudoable=False)
        return {}

    def _probe_host_outside_run(self, required: Requirements, arguments: ProbeArguments, variables: dict[str, Any]) -> HostResult:
        """Return what other hosts must match, from a host that this run does not deploy."""
        compared = ProbeArguments(
            security=arguments["security"],
            layout=arguments["layout"],
            accounts=arguments["accounts"],
            java_home=arguments["java_home"],
            units=arguments["units"],
        )
        result = self._run_probe_module(compared, variables)
        if "facts" in result:
            host = Provisioner(self, variables, cast(dict[str, Any], result), check_mode=True, reuse=False)
            host.pythons = [required["spark_python"]]
            result["survey"] = cast(SystemSurvey, host.host_survey)
        return result

    def _ensure_python_and_probe(
        self, required: Requirements, arguments: ProbeArguments, variables: dict[str, Any], result: HostResult
    ) -> dict[str, Any]:
        """Inspect the host with a shell script, install Python if necessary, and run the module.

        Return the task variables, extended with the Python interpreter that later modules must use.
        """
        # This task always has `check_mode: false`. Only the variable ansible_check_mode shows whether the user passed --check.
        check_mode, wanted = bool(variables.get("ansible_check_mode")), required["runtimes"]
        host = Provisioner(self, variables, cast(dict[str, Any], result), check_mode, reuse=False)
        host.pythons, host.labelled = [required["spark_python"]], list(required["labelled"].values())
        interpreter = host.configured_interpreter()
        result["survey"] = cast(SystemSurvey, host.host_survey)
        result["interpreter"] = interpreter
        errors = [item.variable for item in system.check_host("", required, result["survey"], interpreter) if not item.warning]
        python = host.plan_runtime("python", wanted).found
        if "ansible_python_interpreter" in errors or (errors and not python):
            return variables
        if not python:
            try:
                if host.host_survey["uid"] != "0":
                    raise ValueError("Installing Python requires root privileges. Allow ansible_user to use sudo.")
                python = host.find_or_install_runtime("python", wanted)
            except ValueError as error:
                result["python_failed"] = True
                result["trouble"] = str(error)
                return variables
            result["survey"] = cast(SystemSurvey, host.host_survey)
            result["python_pending"] = check_mode
            if check_mode:
                return variables
        facts = {DISCOVERED: python, "spark_ha_python": python, "spark_ha_java_home": host.plan_runtime("java", wanted).expected_path}
        variables = {**variables, "ansible_facts": {**variables.get("ansible_facts", {}), **facts}}
        # PYTHON_LINK is a symlink to the selected Python, and it is created only after the preflight checks have passed.
        # Until then, replace PYTHON_LINK with the path of the Python itself.
        if interpreter == PYTHON_LINK:
            variables["ansible_python_interpreter"] = python
        if arguments["sparkd_python"] == PYTHON_LINK:
            arguments = {**arguments, "sparkd_python": python}
        result |= self._run_probe_module(
            {**arguments, "storage": system.add_python_target_to_request(arguments["storage"], python)}, variables
        )
        if "facts" in result:
            result["facts"]["storage"] = system.storage_facts_with_python_link(result["facts"]["storage"], python)
        result["ansible_facts"] = {**result.get("ansible_facts", {}), **facts}
        return variables

    def _run_probe_module(self, arguments: ProbeArguments, variables: dict[str, Any]) -> HostResult:
        before = time.time()
        response = self._execute_module(module_name="preflight_host", module_args=arguments, task_vars=variables)
        if "facts" in response:
            return {"between": [before, time.time()], "facts": response["facts"], "ansible_facts": response.get("ansible_facts", {})}
        output = response.get("module_stderr") or response.get("module_stdout") or ""
        message = str(response.get("msg") or output or "the module returned no result")
        return {
            "unreached": bool(response.get("unreachable")),
            "trouble": _shorten_to_one_line(message if output in message else f"{message} {output}"),
        }

    def _check_external_ensemble(self, required: Requirements, variables: dict[str, Any]) -> HostResult:
        arguments = {"connect": required["external"], "sessions": required["sessions"]}
        response = self._execute_module(module_name="spark_ha.standalone.zookeeper_words", module_args=arguments, task_vars=variables)
        return {"external_error": str(response.get("msg")).removeprefix("zookeeper_external: ")} if response.get("failed") else {}


def _shorten_to_one_line(text: str) -> str:
    """Return a message as one line of at most 400 characters."""
    line: str = condense_ssh_output(text)
    return line if len(line) <= 400 else f"{line[:397]}..."
