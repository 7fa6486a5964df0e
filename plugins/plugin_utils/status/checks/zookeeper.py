"""Health rules for the ZooKeeper ensemble."""

from collections.abc import Collection, Mapping
from typing import Any

from ....module_utils import service_definitions
from ....module_utils.sparkd.shared import causes, health
from .. import faults
from ..ensemble import Ensemble, build_external_ensemble, build_managed_ensemble
from ..messages import format_log_command, suggest_fix_for_down_service
from ..model import ZOOKEEPER, ClusterView, Findings


def check_managed_ensemble(view: ClusterView, findings: Findings) -> None:
    """Record the inventory's servers that are not serving. Also check the quorum, unless --limit excludes a server."""
    if view.cluster.external:
        return
    for host in view.hosts_in_group(ZOOKEEPER):
        response = host.probe_section("zookeeper")
        if host.probe is not None and not response.get("serving"):
            unit = host.describe_unit("zookeeper.service")
            problem = health.zookeeper_down_problem(
                host.name, f"({unit}): {_extract_error_reason(response)}", suggest_fix_for_down_service(host, "zookeeper")
            )
            # Another server's failure does not explain a server that refuses connections.
            other_faults = faults.faults_explaining_quorum_wait(view) if response.get("looking") else {causes.ZOOKEEPER_BLOCKED}
            findings.problems.append(
                problem.as_symptom_of(faults.faults_explaining_service_outage(host, service_definitions.ZOOKEEPER, *other_faults))
            )
    ensemble = build_managed_ensemble(view)
    if ensemble:
        _check_quorum(ensemble, findings, _suggest_quorum_fix(view), faults.faults_explaining_zookeeper_absence(view))


def _suggest_quorum_fix(view: ClusterView) -> str:
    servers = view.hosts_in_group(ZOOKEEPER)
    if any(host.probe is not None and not host.is_unit_running("zookeeper.service") for host in servers):
        return "start the missing servers: ansible-playbook playbooks/start.yml"
    if any(host.probe is None for host in servers):
        return "start or reconnect the unreachable hosts"
    return f"all servers are running; if they elect no leader within a minute, check the log: {format_log_command(servers[0], 'zookeeper')}"


def check_external_ensemble(view: ClusterView, findings: Findings) -> None:
    """Check the servers and the quorum of an external ensemble, provided that it allows the four-letter command srvr."""
    if not view.cluster.external:
        return
    ensemble = build_external_ensemble(view)
    if ensemble is None:
        findings.notes.append(
            "the external ensemble was not checked because it does not allow srvr (add srvr to its 4lw.commands.whitelist)"
        )
        return
    fix = "contact the ensemble's administrator"
    for endpoint, response in ensemble.responses.items():
        if not response["serving"]:
            message = f"the external ZooKeeper server {endpoint} is not serving requests: {_extract_error_reason(response)}"
            findings.add_problem("zookeeper_down", "", message, fix)
    _check_quorum(ensemble, findings, fix, explained_by=())


def _check_quorum(ensemble: Ensemble, findings: Findings, no_quorum_fix: str, explained_by: Collection[str]) -> None:
    """Record a lost quorum, several leaders, or followers that are not in sync."""
    leaders = ensemble.leaders
    synced = ensemble.synced_followers
    if not ensemble.has_quorum:
        findings.add_problem(
            "zookeeper_no_quorum",
            "",
            f"the ensemble has no quorum: {ensemble.serving_count} of {ensemble.server_count} servers are serving, "
            f"and {ensemble.quorum_size} are required",
            no_quorum_fix,
            explained_by,
        )
    elif len(leaders) > 1:
        findings.add_problem(
            "zookeeper_split",
            "",
            f"{len(leaders)} ZooKeeper servers claim to be the leader: {', '.join(leaders)}",
            "compare the server.N lines in /etc/zookeeper/zoo.cfg on these hosts; ansible-playbook site.yml makes them identical",
        )
    elif synced is not None and ensemble.serving_count == ensemble.server_count and synced < ensemble.server_count - 1:
        findings.add_problem(
            "zookeeper_unsynced",
            leaders[0],
            f"{synced} of {ensemble.server_count - 1} followers are in sync with the ensemble's leader {leaders[0]}",
            "wait until the other followers have caught up, then check the status again",
            explained_by,
        )


def _extract_error_reason(response: Mapping[str, Any]) -> str:
    """Return the cause of a failed query without the endpoint and the command, which the caller's message already has."""
    return str(response.get("error") or "not queried").rpartition("command srvr: ")[2]
