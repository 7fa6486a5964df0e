"""Health rules for the masters and their latchkeepers."""

import re

from ....module_utils import service_definitions
from ....module_utils.sparkd.shared import causes, health
from ....module_utils.status import suspensions
from ...install.settings.key_values import replace_keys_with_variables
from .. import faults
from ..messages import format_access_error, format_log_command, suggest_fix_for_down_service
from ..model import MASTER, ClusterView, Findings, Host, Problem

#: The systemd status text of a sparkd master that cannot write, such as "RECOVERING, not accepting requests: No space left on device".
STORE_ERROR = re.compile(r"not accepting requests: (?P<error>.*)")


def check_each_master(view: ClusterView, findings: Findings) -> None:
    """Record the masters that do not respond, cannot take over, or are still recovering."""
    for host in view.hosts_in_group(MASTER):
        if host.probe is None:
            continue
        page = host.probe_section("master")
        if "status" not in page:
            findings.problems.append(_unresponsive_master_problem(view, host))
        elif page.get("not_ready") and not _is_leaderless(view):  # Otherwise the problem no_leader reports the same cause.
            findings.problems.append(_unready_standby_problem(view, host))
        elif page["status"] not in ("ALIVE", "STANDBY"):
            findings.problems.append(_recovering_master_problem(host).as_symptom_of(_faults_explaining_unready_master(view, host)))


def _unresponsive_master_problem(view: ClusterView, host: Host) -> Problem:
    error = format_access_error(host.probe_section("master"))
    if "HTTP 403" in error and host.name in view.hosts_with_outdated_secret("rest"):
        # A retired key has signed the token with which the host queries its own master.
        message = f"the master on {host.name} missed a change of the signing key, and rejects all tokens"
        return Problem("master_down", host.name, message, "run ansible-playbook site.yml")
    details = f"({host.describe_unit('spark-master.service')}){error}"
    problem = health.master_down_problem(host.name, details, suggest_fix_for_down_service(host, "spark-master"))
    return problem.as_symptom_of(faults.faults_explaining_service_outage(host, service_definitions.MASTER))


def _unready_standby_problem(view: ClusterView, host: Host) -> Problem:
    if host.name in view.hosts_with_outdated_secret("cluster"):
        return health.retired_secret_problem(host.name)
    reason = host.probe_section("master")["not_ready"]
    problem = health.standby_not_ready_problem(host.name, reason, view.cluster.recovery_mode, format_log_command(host, "spark-master"))
    return problem.as_symptom_of(_faults_explaining_unready_master(view, host))


def _faults_explaining_unready_master(view: ClusterView, host: Host) -> set[str]:
    """Return the faults that keep a master out of the election. ZooKeeper's faults count only if there is no leader."""
    zookeeper_faults = set() if view.masters_with_status("ALIVE") else faults.faults_explaining_quorum_wait(view)
    return faults.faults_explaining_service_outage(host, service_definitions.MASTER, *zookeeper_faults)


def _is_leaderless(view: ClusterView) -> bool:
    """Return whether no master is ALIVE. A master that --limit excludes may be the leader."""
    return view.is_entire_group_within_limit(MASTER) and not view.masters_with_status("ALIVE")


def _recovering_master_problem(host: Host) -> Problem:
    status = host.probe_section("master")["status"]
    match = STORE_ERROR.search(str(host.unit_states.get("spark-master.service", {}).get("says", "")))
    if match and match["error"]:
        return health.store_error_problem(host.name, status, replace_keys_with_variables(match["error"]))
    fix = "the master is waiting for workers and applications to reconnect; try again after spark_recovery_timeout_s"
    return Problem("master_recovering", host.name, f"the master on {host.name} is {status}", fix)


def check_one_leader(view: ClusterView, findings: Findings) -> None:
    """Record a cluster that has no master, several leaders or no leader."""
    masters = view.hosts_in_group(MASTER)
    alive = view.masters_with_status("ALIVE")
    if not masters and view.is_entire_group_within_limit(MASTER):
        findings.add_problem(
            "no_masters", "", "the inventory has no host in the group spark_masters", "add a host to the group spark_masters"
        )
    elif len(alive) > 1:
        findings.problems.append(health.multiple_leaders_problem([host.name for host in alive]))
    elif _is_leaderless(view):
        logs = format_log_command(None, "spark-master")
        fix = "start a master: ansible-playbook playbooks/start.yml"
        if all(host.is_unit_running("spark-master.service") for host in masters):
            fix = f"the masters are running, so check their logs: {logs}"
        if view.cluster.recovery_mode == "ZOOKEEPER" and any("status" in host.probe_section("master") for host in masters):
            fix = f"the masters need ZooKeeper to elect a leader; check the ensemble, then the masters' logs: {logs}"
        consequence = "" if _may_have_unreachable_leader(view) else "the cluster has no leader"
        findings.problems.append(health.no_leader_problem(fix).as_symptom_of(_faults_explaining_no_leader(view), consequence))


def _faults_explaining_no_leader(view: ClusterView) -> set[str]:
    """Return the faults that explain why no master reports ALIVE."""
    explained_by = faults.faults_explaining_quorum_wait(view)
    for host in view.hosts_in_group(MASTER):
        if "status" not in host.probe_section("master"):
            explained_by.add(causes.wrong_own_address_fault_id(host.name))
        if not view.masters_with_status("STANDBY"):  # A standby should have replaced a master that keeps restarting.
            explained_by.add(causes.restart_loop_fault_id(host.name, service_definitions.MASTER.main_unit))
    return explained_by


def _may_have_unreachable_leader(view: ClusterView) -> bool:
    """Return whether a running master could not be queried."""
    for host in view.hosts_in_group(MASTER):
        unit = host.unit_states.get(service_definitions.MASTER.main_unit, {})
        is_down = unit.get("active") in ("inactive", "failed") or unit.get("restarting")
        if not is_down and "status" not in host.probe_section("master"):
            return True
    return False


def check_standby_for_uploads(view: ClusterView, findings: Findings) -> None:
    """Warn if a leader without a standby rejects uploads. A single master, or masters that share a directory, need no second copy."""
    if view.leader is None or view.ready_standbys or not view.is_entire_group_within_limit(MASTER):
        return
    masters = len(view.hosts_in_group(MASTER))
    if view.cluster.daemons == "sparkd" and view.cluster.recovery_mode == "ZOOKEEPER" and masters > 1:
        advice = ". With a third master, uploads continue after the loss of any one host" if masters == 2 else ""
        findings.warnings.append(f"no standby is ready, so submissions that upload files need sparkd submit --single-copy{advice}")


def check_latchkeepers(view: ClusterView, findings: Findings) -> None:
    """Record each master whose latchkeeper service is down.

    The latchkeeper deletes a dead master's ZooKeeper election node. Without it, a failover takes the full ZooKeeper session timeout.
    """
    for host in view.hosts_in_group(MASTER):
        unit = host.unit_states.get("spark-latchkeeper.service")
        if not unit or unit["load"] != "loaded" or unit["active"] == "active":
            continue
        # The latchkeeper service stops together with its master, so skip hosts whose master is not running.
        if host.unit_states.get("spark-master.service", {}).get("active") == "inactive":
            continue
        if unit.get("enabled") == "disabled":  # spark_master_fencing: false disables the unit.
            findings.notes.append(f"fencing is off on {host.name}: if its master dies as leader, failover waits for the session timeout")
        else:
            findings.add_problem(
                "latchkeeper_down",
                host.name,
                f"spark-latchkeeper on {host.name} is {unit['active']}, so a failover from this host would be slow",
                f"start the service: ansible-playbook playbooks/start.yml; check the log: {format_log_command(host, 'spark-latchkeeper')}",
            )


def check_overdue_backups(view: ClusterView, findings: Findings) -> None:
    """Warn if the last run of backup.yml, or a master's daily backup, is overdue."""
    findings.warnings += map(
        str, health.old_backup_problems([probe.get("last_backup") for probe in view.probe_results.values()], view.now_s)
    )
    for name, probe in view.probe_results.items():
        findings.warnings += map(str, health.overdue_daily_backup_problems(name, probe.get("daily_backup")))


def check_leader_suspensions(view: ClusterView, findings: Findings) -> None:
    """Warn if the leader is suspended frequently."""
    findings.warnings += suspensions.find_suspension_warnings(view.probe_results, view.cluster.recovery_mode)
