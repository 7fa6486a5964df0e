"""Evaluate the probes of all hosts on the controller, print a table or JSON, and fail if the cluster is unhealthy."""

import json
import time
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail, AnsibleError
from ansible.utils.color import stringc

from ansible_collections.spark_ha.standalone.plugins.module_utils.option_values import as_bool
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files import condense_ssh_output
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import status_connections
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import reachability
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import KNOWN_GROUPS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import host_probe_result
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import (
    NO_PYTHON,
    Cluster,
    Host,
    evaluate_health,
    lacks_python,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.security import PROTECTIONS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.text import render_report

PAUSE_S = 2.0


class ActionModule(DocumentedAction):
    """The module of the same name documents the arguments."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Return the report; ``again`` is true if the role should probe the hosts again."""
        cluster = Cluster(**args["cluster"])
        # A play can also set these variables, and hostvars does not contain a play's variables.
        enabled = {name: bool(as_bool(self._templar.template(variables.get(name)))) for name in PROTECTIONS}
        defaults = {"cluster_secure": True, "spark_separate_users": False, "zookeeper_tls": cluster.secure}
        at_default = [name for name in PROTECTIONS if enabled[name] == defaults[name]]
        hosts, skipped = _collect_host_probes(variables, KNOWN_GROUPS[1:] if cluster.external else KNOWN_GROUPS, at_default)
        network_test = status_connections.evaluate_connection_tests(variables, args["failed_links"])
        health = evaluate_health(cluster, hosts, time.time(), network_test.connections, network_test.build_firewall_fix)
        report = make_commands_runnable(health)
        report["skipped_workers"] = skipped
        # `skipped` lists the workers that were unreachable at the start of this playbook run. They cannot rejoin the run, and Ansible
        # already exits with an error for them. If only these workers have problems, this task neither waits nor fails.
        settled = {problem["host"] for problem in report["problems"]} <= set(skipped)
        report["time"] = datetime.now(UTC).isoformat(timespec="milliseconds")
        started = args["started"] or time.time()
        result: dict[str, Any] = {"report": report, "started": started, "again": False, "failed_links": network_test.failed}
        if network_test.failed and not args["failed_links"]:
            self._display.display("Some connections between the hosts failed. Testing them again.", stderr=True)
            time.sleep(PAUSE_S)
            return {**result, "again": True}
        if not settled and time.time() - started < args["wait_s"]:
            self._display.display(f"Waiting for the cluster: {report['verdict']}", stderr=True)
            time.sleep(PAUSE_S)
            return {**result, "again": True}
        self._output_report(report, args["format"], args["file"], result)
        if not settled and args["must_be_healthy"]:
            # Ansible prints the whole result of a failed task. Leave the report out of the result, or the user would see it twice.
            document = {key: result[key] for key in result.keys() & {"stdout_document"}}
            return {"failed": True, "msg": report["verdict"], **document}
        return result

    def _output_report(self, report: Mapping[str, Any], how: str, file: str, result: dict[str, Any]) -> None:
        document = json.dumps(report, indent=2, sort_keys=False)
        if file:
            try:
                Path(file).expanduser().write_text(document + "\n", encoding="utf-8")
            except OSError as error:
                message = f"status_file is {file!r}, which cannot be written: {error.strerror}; choose a file in an existing directory"
                raise AnsibleActionFail(message) from error
        if how == "json":
            if any(name.rpartition(".")[2] == "json_on_stdout" for name in constants.CALLBACKS_ENABLED):
                result["stdout_document"] = document
            else:
                self._display.display(document)
        elif how == "table":
            text, _newline, verdict = make_commands_runnable(render_report(report)).rpartition("\n")
            lines = [text, stringc(verdict, constants.COLOR_OK if report["healthy"] else constants.COLOR_ERROR)]
            if report["skipped_workers"]:
                lines.append(stringc(reachability.describe_skipped_workers(report["skipped_workers"]), constants.COLOR_ERROR))
            # Print all lines in one call. If stdout is piped to `head` and `head` has exited, a second call would make Ansible hang.
            self._display.display("\n".join(lines))
            result["table_shown"] = True  # The callback concise repeats the verdict at the end of the run.


def _collect_host_probes(variables: Mapping[str, Any], wanted: Sequence[str], at_default: Sequence[str]) -> tuple[list[Host], list[str]]:
    """Return all hosts of the `wanted` groups with their probe results, and the names of the skipped workers.

    A worker is skipped if the preflight checks could not reach it. Unreachable hosts are also included in the first list.
    `at_default` has the security variables that have their default value in this run.
    """
    members = {group: set(variables["groups"].get(group, [])) for group in wanted}
    in_run = set(variables["ansible_play_hosts_all"])
    hosts, skipped = [], []
    for name in variables["groups"].get("all", []):
        groups = frozenset(group for group in wanted if name in members[group])
        if not groups:
            continue
        known = variables["hostvars"][name]
        registered = variables["hostvars"].raw_get(name)
        response = registered.get("__status_probe") or {}
        if host_probe_result(registered).get("dropped"):
            response = dict(host_probe_result(registered))
            skipped.append(name)
        if response.get("probe") is not None and not response.get("unreachable"):
            unset = frozenset(variable for variable in at_default if variable not in registered)
            address, cluster_ip, ssh_address = (
                _host_variable_or_empty(known, key) for key in ("cluster_address", "cluster_ip", "ansible_host")
            )
            hosts.append(
                Host(name, groups, response["probe"], address=address, unset=unset, cluster_ip=cluster_ip, ssh_address=ssh_address)
            )
        else:
            error = NO_PYTHON if lacks_python(response) else condense_ssh_output(str(response.get("msg", "")))[:400]
            hosts.append(
                Host(
                    name,
                    groups,
                    None,
                    error,
                    _host_variable_or_empty(known, "cluster_address"),
                    name in in_run,
                    ssh_address=_host_variable_or_empty(known, "ansible_host"),
                )
            )
    return hosts, skipped


def _host_variable_or_empty(known: Mapping[str, Any], name: str) -> str:
    """Return a host's variable, or an empty string if it is not set or depends on facts that were not gathered."""
    try:
        return str(known.get(name) or "")
    except AnsibleError:
        return ""
