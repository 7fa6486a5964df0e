"""Health rules for causes that make several services appear to be down, and the omission of those symptoms."""

from __future__ import annotations

import dataclasses
import re

from ansible_collections.spark_ha.standalone.plugins.module_utils import service_definitions as catalogue
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.key_values import as_variables
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import network_facts as network
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.ensemble import managed_ensemble
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.messages import abbreviate, log_command
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.model import Cause, ClusterView, Findings, Host, Problem
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.network_facts import MASTER, ZOOKEEPER

#: Maps the code of each symptom on a host to its unit. No cause explains a unit that is stopped.
SYMPTOM_UNITS = {
    **{f"{service.name}_down": service.unit for service in catalogue.SERVICES.values()},
    "standby_not_ready": catalogue.MASTER.unit,
    "master_recovering": catalogue.MASTER.unit,
    "worker_missing": catalogue.WORKER.unit,
    "connect_not_ready": catalogue.SERVICES["connect"].unit,
}
#: The symptoms that a lost quorum causes on every host, and those that it causes in the whole cluster.
_WITHOUT_QUORUM = ("zookeeper_down", "standby_not_ready", "master_recovering", "zookeeper_no_quorum", "no_leader")
#: The first matching pattern selects the fix for a unit's error. ZooKeeper also cannot load intact data if it has no access or space.
_PROCEDURES = (
    (r"Permission denied|AccessDenied|Read-only file system", "correct the owner and the mode of that path, or its mount"),
    (r"No space left", "free disk space on that host"),
    (r"Unable to load database", 'follow "One ZooKeeper server has damaged data" in docs/reference/recovery.md'),
    (r"state\.json is damaged", 'follow "A worker\'s state file is damaged" in docs/reference/recovery.md'),
    (r"(?i)cannot assign requested address|an address of this host", 'follow "After an unplanned change" in docs/hosts.md'),
)


def check_names(view: ClusterView, findings: Findings) -> None:
    """Record names that resolve wrongly, and ports that other hosts need but that are bound to loopback."""
    hosts = {host.name: host for host in view.inventory if host.probe and host.probe.get("network")}
    nodes = {name: _node(view, host) for name, host in hosts.items()}
    problems = [Problem(*fields) for fields in network.problems(list(nodes.values()), [host.groups for host in view.inventory])]
    for problem in problems:
        host = hosts[problem.host]
        if problem.code == "name_resolution" and network.has_wrong_own_name(nodes[host.name]):
            # The services cannot bind to that name, and the status cannot query them by it.
            symptoms = {(code, host.name) for code in SYMPTOM_UNITS}
            symptoms |= {("no_leader", "")} if MASTER in host.groups and "status" not in host.part("master") else set()
            findings.cause(Cause(problem, frozenset(symptoms), affects_zookeeper=ZOOKEEPER in host.groups))
        else:
            findings.problems.append(problem)
    findings.warnings += network.warnings(list(nodes.values()))
    slow = [node.host for node in nodes.values() if None in node.network["names"].values()]
    if slow:
        findings.warnings.append(f"name lookups timed out on {abbreviate(slow)}; check the DNS servers, or increase status_timeout_s")


def _node(view: ClusterView, host: Host) -> network.Node:
    probe = host.probe or {}
    ports = dict(probe["ports"])
    # A worker may choose a random port at startup. Take the port from the leader's list, or else from the end of the worker id.
    worker_id = host.part("worker").get("id", "")
    port = str(view.listed_worker(host).get("port") or worker_id.rpartition("-")[2])
    if port.isdigit():
        ports["worker"] = int(port)
    return network.Node(host.name, host.groups, probe["address"], ports, probe["network"], host.cluster_ip, host.ssh_address)


def check_connections(view: ClusterView, findings: Findings) -> None:
    """Record the blocked connections. With a wrong name or listener, the test may have used a wrong address, so it is not reported."""
    blockage = view.blockage
    if blockage is None or any(problem.code in ("name_resolution", "loopback_listener") for problem in findings.problems):
        return
    if not blockage.breaks_failover:
        findings.warnings.append(f"{blockage.message}\n{blockage.fix}")
        return
    symptoms = {("worker_missing", host) for host in blockage.sources}
    if blockage.affects_zookeeper:
        symptoms |= {(code, host.name) for code in _WITHOUT_QUORUM for host in view.hosts} | {("no_leader", "")}
    problem = Problem("port_blocked", blockage.host, blockage.message, blockage.fix)
    findings.cause(Cause(problem, frozenset(symptoms), blockage.affects_zookeeper))


def check_restarts(view: ClusterView, findings: Findings) -> None:
    """Record the services that fail at every start, with their errors."""
    for service in catalogue.SERVICES.values():
        for host in view.members(service.group):
            unit = host.units.get(service.unit, {})
            if not unit.get("restarting") or _responds(host, service):
                continue
            error = as_variables(unit.get("error", ""))
            message = f"the {service.title} on {host.name} keeps restarting ({unit['restarts']} restarts){': ' if error else ''}{error}"
            log = f"check the log: {log_command(host, service.unit.removesuffix('.service'))}"
            procedure = next((fix for pattern, fix in _PROCEDURES if re.search(pattern, error)), "fix the cause, and the service starts")
            problem = Problem(f"{service.name}_down", host.name, message, f"{procedure}; {log}")
            symptoms = {(code, host.name) for code, name in SYMPTOM_UNITS.items() if name == service.unit}
            if service is catalogue.MASTER and not view.masters_with_status("STANDBY"):
                symptoms.add(("no_leader", ""))
            findings.cause(Cause(problem, frozenset(symptoms), affects_zookeeper=service is catalogue.ZOOKEEPER))


def _responds(host: Host, service: catalogue.Service) -> bool:
    """Return whether a service has started. A ZooKeeper server without a quorum has started, although it does not serve."""
    if service is catalogue.ZOOKEEPER:
        return bool(host.part("zookeeper").get("serving") or host.part("zookeeper").get("looking"))
    if service.name in ("master", "worker", "connect"):
        return bool(host.part(service.name)) and not host.part(service.name)["error"]
    return str(host.part("ports").get(service.name)) in host.part("network").get("listeners", {})


def omit_symptoms(view: ClusterView, findings: Findings) -> None:
    """Remove each problem that an earlier cause explains. The cause then says that the cluster has no leader, if that is certain."""
    causes = {id(cause.problem): cause for cause in findings.causes}
    hosts = {host.name: host for host in view.hosts}
    ensemble = managed_ensemble(view)
    explained: dict[tuple[str, str], int] = {}
    kept: list[Problem] = []
    for problem in findings.problems:
        cause = causes.get(id(problem))
        position = explained.get((problem.code, problem.host))
        if position is None or not _is_running(hosts.get(problem.host), problem.code):
            kept.append(problem)
        elif problem.code == "no_leader" and not _may_have_leader(view):
            kept[position] = dataclasses.replace(kept[position], message=f"{kept[position].message}; the cluster has no leader")
        if cause is None or kept[-1] is not problem:
            continue
        symptoms = set(cause.symptoms)
        if cause.affects_zookeeper:
            symptoms |= {("zookeeper_unsynced", name) for name in hosts}
        if cause.affects_zookeeper and ensemble and not ensemble.has_quorum:
            # A server that refuses connections has a cause of its own.
            waiting = [name for name, host in hosts.items() if ZOOKEEPER not in host.groups or host.part("zookeeper").get("looking")]
            symptoms |= {(code, name) for code in _WITHOUT_QUORUM for name in ("", *waiting)}
        for symptom in symptoms:
            explained.setdefault(symptom, len(kept) - 1)
    findings.problems = kept


def _is_running(host: Host | None, code: str) -> bool:
    """Return whether the unit of a symptom is running or restarting. A symptom of the whole cluster has no unit."""
    return host is None or code not in SYMPTOM_UNITS or host.is_running(SYMPTOM_UNITS[code])


def _may_have_leader(view: ClusterView) -> bool:
    """Return whether a running master could not be queried."""
    for host in view.members(MASTER):
        unit = host.units.get(catalogue.MASTER.unit, {})
        is_down = unit.get("active") in ("inactive", "failed") or unit.get("restarting")
        if not is_down and "status" not in host.part("master"):
            return True
    return False
