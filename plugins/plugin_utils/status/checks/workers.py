"""Health rules for the workers."""

import re
from collections.abc import Mapping
from typing import Any

from ....module_utils import service_definitions
from ....module_utils.sparkd.shared import causes, health
from ....module_utils.sparkd.shared.health import abbreviate_list
from ...install.settings.key_values import replace_keys_with_variables
from .. import faults
from ..messages import format_access_error, format_log_command, format_worker_reset_command, suggest_fix_for_down_service
from ..model import WORKER, ClusterView, Findings, Host

#: Matches the systemd status text of a sparkd worker that rejects the leader because their cluster ids differ.
OTHER_CLUSTER = re.compile(r"is the leader of cluster (?P<leader>\S+), but this worker belongs to (?:cluster )?(?P<worker>\S+)")


def check_each_worker(view: ClusterView, findings: Findings) -> None:
    """Record the workers that are drained, do not respond, are not registered, or are excluded from scheduling."""
    for host in view.hosts_in_group(WORKER):
        worker = host.probe_section("worker")
        if view.is_in_maintenance(host):
            _add_maintenance_note(host, findings)
        elif host.probe is None:
            continue  # The rule for unreachable hosts reports this host.
        elif "id" not in worker:
            details = f"({host.describe_unit('spark-worker.service')}){format_access_error(worker)}"
            problem = health.worker_down_problem(host.name, details, suggest_fix_for_down_service(host, "spark-worker"))
            findings.problems.append(problem.as_symptom_of(faults.faults_explaining_service_outage(host, service_definitions.WORKER)))
        elif worker["id"] in view.alive_workers:
            _check_scheduling_exclusion(host, view.alive_workers[worker["id"]], findings)
        elif view.leader:
            _record_unregistered_worker(view, host, view.leader, findings)


def _add_maintenance_note(host: Host, findings: Findings) -> None:
    cores_used = host.probe_section("worker").get("cores_used")
    usage = f", {cores_used} of its cores are still in use" if cores_used else ""
    resume = f"ansible-playbook playbooks/drain.yml -e drain={host.name} -e drain_undo=true"
    findings.notes.append(f"the worker on {host.name} is out for maintenance{usage}; to resume it, run {resume}")


def _check_scheduling_exclusion(host: Host, listed: Mapping[str, Any], findings: Findings) -> None:
    """Record a worker that is excluded from scheduling. ``listed`` is the leader's entry for the worker."""
    reason = listed.get("set_aside")
    if not reason:
        return
    if "scratch directory" in reason and (host.probe or {}).get("missing_disks"):
        findings.warnings.append(f"the worker on {host.name} gets no work, because it has no scratch disk")
    else:
        findings.problems.append(
            health.worker_excluded_problem(host.name, replace_keys_with_variables(reason), format_log_command(host, "spark-worker"))
        )


def _record_unregistered_worker(view: ClusterView, host: Host, leader: Host, findings: Findings) -> None:
    """Record why the leader does not list a running worker as ALIVE."""
    if other := OTHER_CLUSTER.search(host.unit_states.get("spark-worker.service", {}).get("says", "")):
        findings.add_problem(
            "worker_other_cluster",
            host.name,
            f"the worker on {host.name} belongs to cluster {other['worker']} and rejects the leader of cluster {other['leader']}",
            f"the worker cannot register until the cluster ids match. If the store lost cluster {other['worker']}, restore a backup: "
            "ansible-playbook playbooks/restore.yml -e restore_from=FILE. Otherwise reset the worker, which kills its drivers and "
            f"executors: {format_worker_reset_command(host.name, view.cluster.spark_user, view.cluster.work_dir)}",
        )
    elif view.find_worker_in_leader_list(host).get("state") == "DECOMMISSIONED":
        findings.problems.append(
            health.worker_decommissioned_problem(host.name, f"ansible {host.name} -b -a 'systemctl restart spark-worker'")
        )
    else:
        findings.add_problem(
            "worker_missing",
            host.name,
            f"the worker on {host.name} is running, but the leader {leader.name} does not list it as ALIVE",
            "the worker retries its registration within 15 s; "
            f"if it stays missing, check the log: {format_log_command(host, 'spark-worker')}",
            explained_by=faults.faults_explaining_service_outage(
                host, service_definitions.WORKER, causes.blocked_connection_fault_id(host.name)
            ),
        )


def check_workers_outside_inventory(view: ClusterView, findings: Findings) -> None:
    """Note the ALIVE workers that run on no inventory host. This rule needs a probe result from every worker host."""
    hosts = view.hosts_in_group(WORKER)
    if not view.is_entire_group_within_limit(WORKER) or any(host.probe is None for host in hosts):
        return
    running_ids = {host.probe_section("worker").get("id", "") for host in hosts}
    for worker_id in view.alive_workers:
        if worker_id not in running_ids:
            findings.notes.append(f"the leader lists a worker that is not in the inventory or is no longer running: {worker_id}")


def check_unknown_drivers(view: ClusterView, findings: Findings) -> None:
    """Warn about UNKNOWN drivers, which keep that state until their worker returns or an operator acts."""
    driver_ids = [driver["id"] for driver in view.leader_state.get("drivers", []) if driver["state"] == "UNKNOWN"]
    if driver_ids:
        findings.warnings.append(
            f"these drivers are UNKNOWN, because no worker reports them: {abbreviate_list(driver_ids)}; "
            'if their host is lost or was reinstalled, follow "Give up a lost attempt" in docs/streams.md'
        )
