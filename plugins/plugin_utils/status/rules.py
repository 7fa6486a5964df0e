"""Evaluate cluster health from each host's probe of its own services. No I/O.

A cluster is healthy if exactly one master is ALIVE, all other masters can take over, the leader lists every worker of the inventory as
ALIVE or drained, and every ZooKeeper server is serving with all followers in sync. Names must resolve correctly, ports must be reachable
from other hosts, and no host may have failed verification. Each deviation is reported as a problem with a code, a message and a fix.
Causes come first, and the symptoms that they explain are omitted.
A secure cluster must also have valid certificates and reject clients without credentials.
Hosts that --limit excludes are not evaluated.

To add a rule, write a function in the module of status/checks for its subject, and list it in ``RULES``. Add a new problem code to
docs/reference/status-json.md. If the rule needs new data from the hosts, collect it in the module cluster_probe.
The network's rules are in sparkd/shared/network_rules.py, and sparkd/shared/causes.py explains how a rule marks a cause or a symptom.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from ...module_utils.sparkd.shared.causes import sort_and_drop_explained_symptoms
from ...module_utils.sparkd.shared.network_rules import FailedConnection, FirewallFixBuilder
from .checks import auxiliary, deployment, hosts, masters, protection, restarts, workers, zookeeper
from .checks.hosts import NO_PYTHON, lacks_python
from .messages import format_worker_reset_command
from .model import Cluster, ClusterView, Findings, Host, Problem
from .report import SCHEMA, build_report

__all__ = ["NO_PYTHON", "RULES", "SCHEMA", "Cluster", "Host", "Problem", "evaluate_health", "format_worker_reset_command", "lacks_python"]

type Rule = Callable[[ClusterView, Findings], None]

#: The order of the rules does not affect the report.
RULES: tuple[Rule, ...] = (
    protection.check_security,
    hosts.check_network,
    restarts.check_restart_loops,
    masters.check_each_master,
    masters.check_one_leader,
    masters.check_standby_for_uploads,
    hosts.check_hosts_reachable,
    workers.check_each_worker,
    workers.check_workers_outside_inventory,
    workers.check_unknown_drivers,
    zookeeper.check_managed_ensemble,
    zookeeper.check_external_ensemble,
    masters.check_latchkeepers,
    auxiliary.check_auxiliary_services,
    auxiliary.check_event_logs,
    auxiliary.check_connect_servers,
    deployment.check_daemon_implementations,
    deployment.check_units_start_at_boot,
    deployment.check_last_verification,
    deployment.check_hosts_missed_changes,
    deployment.check_python_and_java_versions,
    deployment.check_extra_pythons,
    deployment.check_services_on_replaced_java,
    protection.check_outdated_secrets,
    protection.check_hosts_trust_same_cas,
    protection.check_missing_security_variable,
    deployment.check_class_archives,
    hosts.check_disks,
    deployment.check_pending_restarts,
    masters.check_overdue_backups,
    masters.check_leader_suspensions,
)


def evaluate_health(
    cluster: Cluster,
    inventory: Sequence[Host],
    now_s: float = 0.0,
    failed_connections: Sequence[FailedConnection] = (),
    build_firewall_fix: FirewallFixBuilder | None = None,
) -> dict[str, Any]:
    """Return the health report, with the state of each host and of the ensemble, all problems and the verdict.

    ``now_s`` is the Unix time against which the certificates are checked. The last two arguments are the results of the network test.
    """
    view = ClusterView(cluster, inventory, now_s, failed_connections, build_firewall_fix)
    findings = Findings()
    for rule in _select_applicable_rules(view):
        rule(view, findings)
    findings = Findings(sort_and_drop_explained_symptoms(findings.problems), sorted(findings.notes), sorted(findings.warnings))
    if protection.is_open_without_explicit_setting(view):  # The report must not show the URLs and the login of a secure cluster.
        view = replace(view, cluster=replace(cluster, secure=False))
    return build_report(view, findings)


def _select_applicable_rules(view: ClusterView) -> Sequence[Rule]:
    """Return the rules that apply. With the wrong credentials, the probes show only which hosts are reachable."""
    if protection.is_security_switch_unfinished(view):
        return (protection.check_unfinished_security_switch, hosts.check_hosts_reachable)
    if protection.has_wrong_credentials(view):
        return (protection.check_missing_security_variable, hosts.check_hosts_reachable)
    return RULES
