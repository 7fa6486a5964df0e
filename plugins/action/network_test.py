"""Plan and evaluate the network test, and run its steps on the hosts."""

import json
from collections.abc import Iterator, Mapping
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import peers_with_variables
from ansible_collections.spark_ha.standalone.plugins.plugin_utils import status_connections
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import network, network_report
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.requirements import host_requirements
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.schema.results import measured_facts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import (
    host_probe_result,
    inventory_validation_result,
    preflight_verdict_result,
)


class ActionModule(DocumentedAction):
    """See the documentation of the network_test module. Large results are JSON strings, which Ansible copies faster."""

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Run one step."""
        step, host = args["step"], variables["inventory_hostname"]
        if step == "plan":
            return _plan_network_test({node.name: node for node in _collect_network_nodes(variables, args["repeat"])})
        if step == "evaluate":
            return _evaluate_network_test(variables)
        if step == "plan_status":
            return {"work": status_connections.plan_connection_tests(variables, args["failed_links"])}
        work = json.loads(variables["__status_plan" if step == "connect_status" else "__network_plan"]["work"]).get(host)
        if step == "record" and work:
            record = json.loads(variables["__network_evaluated"]["records"]).get(host)
            work = record and {"ip": work["ip"], "record": record}
        if not work:
            # Ansible's default callback would print a line for each skipped host before the status report.
            return {"changed": False} if step == "connect_status" else {"skipped": True}
        # ansible_python_interpreter may name a link that a later play creates.
        if python := variables["ansible_facts"].get("spark_ha_python"):
            variables = {**variables, "ansible_python_interpreter": python}
        try:
            return dict(self._execute_module("spark_ha.standalone.network_test", {"step": step, "work": work}, task_vars=variables))
        finally:
            self._remove_tmp_path(self._connection._shell.tmpdir)


def _collect_network_nodes(variables: Mapping[str, Any], repeat: bool) -> Iterator[network.Node]:
    hostvars, added = variables["hostvars"], set(variables["groups"].get("add_workers_new", ()))
    raw = {host: hostvars.raw_get(host) for host in variables["ansible_play_hosts"]}
    probed = measured_facts({host: host_probe_result(registered) for host, registered in raw.items()})
    if not probed:
        return
    first = next((host for host in probed if host in added), next(iter(probed)))
    verdict = preflight_verdict_result(raw[first])
    if not verdict:
        raise AnsibleActionFail("The hosts have not been validated. Run the role preflight before the network test.")
    for peer, _ in peers_with_variables(variables["groups"], hostvars, verdict["layout"]):
        name = peer["host"]
        need = host_requirements(inventory_validation_result(variables), name)["network"]
        # Preflight resolves the names only if they are in DNS instead of /etc/hosts.
        resolved = probed[first]["names"].get(peer["address"])
        ip = resolved[0] if resolved and peer["ip"] not in resolved else peer["ip"]
        record, new = None, False
        if facts := probed.get(name):
            record = facts["layout"]["network_test"]
            has_units = facts["security"]["services"] or facts["security"]["zookeeper_tls"] is not None
            installed = has_units or (facts["layout"]["has_spark"] and not {"control", "workers"}.intersection(need["kinds"]))
            new = (
                not installed
                or network.is_record_of_another_host(name, record)
                or (name in added and not record and not facts["layout"]["address"])
            )
            if repeat:
                record = ""
        present = bool(ip) and name in raw
        yield network.Node(name, ip, list(need["kinds"]), dict(need["ports"]), present, new, record, list(need["client_ports"]))


def _plan_network_test(nodes: network.Nodes) -> dict[str, Any]:
    tests = network.plan_network_tests(nodes)
    links = sorted({link for _, own in tests.values() for link in own})
    work: dict[str, dict[str, Any]] = {}
    for name in {*tests, *(host for link in links for host in link[:2])}:
        node = nodes[name]
        work[name] = {
            "ip": node.ip,
            "ports": [network.representative_port(ports) for ports in node.ports],
            # A deployed service may need its port at any time. For example, a ZooKeeper server binds a port when it becomes the leader.
            "listen": [network.representative_port(ports) for ports in node.ports if node.new or "-" in ports],
            "lifetime_s": 300 + 2 * len(nodes),
            "connect": [],
        }
    for link in links:
        work[link.source]["connect"].append(f"{nodes[link.destination].ip}:{network.representative_port(link.ports)}")
    return {"needed": bool(work), "work": json.dumps(work), "nodes": json.dumps([vars(node) for node in nodes.values()] if work else [])}


def _evaluate_network_test(variables: Mapping[str, Any]) -> dict[str, Any]:
    nodes = {node["name"]: network.Node(**node) for node in json.loads(variables["__network_plan"]["nodes"])}
    results: dict[str, dict[str, Any]] = {}
    for name in json.loads(variables["__network_plan"]["work"]):
        registered = variables["hostvars"].raw_get(name)
        steps = [registered.get(f"__network_{step}", {}).get("measured") for step in ("listen", "connect", "stop")]
        if all(steps):
            results[name] = {key: value for step in steps for key, value in step.items()}
    verdict = network_report.evaluate_network_test(nodes, results)
    if verdict.error:
        return {"failed": True, "msg": verdict.error}
    for warning in verdict.warnings:
        Display().warning(warning)
    return {"records": json.dumps(verdict.records)}
