"""Health rules for the masters and their latchkeepers."""

from __future__ import annotations

import re

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.key_values import as_variables
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import last_backup, suspensions
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.messages import (
    access_error,
    log_command,
    start_advice,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.model import ClusterView, Findings, Host
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.network import MASTER

#: The systemd status text of a sparkd master that cannot write, such as "RECOVERING, not accepting requests: No space left on device".
#: The pattern also matches the wording of older releases, which may still be running.
STORE_ERROR = re.compile(r"(?:not accepting|takes no) requests: (?P<error>.*)")


def check_each_master(view: ClusterView, findings: Findings) -> None:
    """Record the masters that do not respond, cannot take over, or are still recovering."""
    store = "ZooKeeper" if view.cluster.recovery_mode == "ZOOKEEPER" else "the recovery directory"
    for host in view.members(MASTER):
        if host.probe is None:
            continue
        page = host.part("master")
        if "status" not in page:
            findings.problem(
                "master_down",
                host.name,
                f"the master on {host.name} does not respond ({host.describe_unit('spark-master.service')}){access_error(page)}",
                start_advice(host, "spark-master"),
            )
        elif page.get("not_ready") and not _is_leaderless(view):  # Otherwise the problem no_leader reports the same cause.
            findings.problem(
                "standby_not_ready",
                host.name,
                f"the standby on {host.name} cannot take over: {page['not_ready']}",
                f"check that {host.name} can reach {store}; check the log: {log_command(host, 'spark-master')}",
            )
        elif page["status"] not in ("ALIVE", "STANDBY"):
            _record_recovering(host, findings)


def _is_leaderless(view: ClusterView) -> bool:
    """Return whether no master is ALIVE. A master that --limit excludes may be the leader."""
    return view.covers(MASTER) and not view.masters_with_status("ALIVE")


def _record_recovering(host: Host, findings: Findings) -> None:
    message = f"the master on {host.name} is {host.part('master')['status']}"
    match = STORE_ERROR.search(str(host.units.get("spark-master.service", {}).get("says", "")))
    if match and match["error"]:
        message += f" and cannot write to the state store: {as_variables(match['error'])}"
        fix = "fix the cause, and the master resumes automatically"
    else:
        fix = "the master is waiting for workers and applications to reconnect; try again after spark_recovery_timeout_s"
    findings.problem("master_recovering", host.name, message, fix)


def check_one_leader(view: ClusterView, findings: Findings) -> None:
    """Record a cluster that has no master, several leaders or no leader."""
    masters = view.members(MASTER)
    alive = view.masters_with_status("ALIVE")
    if not masters and view.covers(MASTER):
        findings.problem("no_masters", "", "the inventory has no host in the group spark_masters", "add a host to the group spark_masters")
    elif len(alive) > 1:
        names = ", ".join(host.name for host in alive)
        findings.problem(
            "two_leaders",
            "",
            f"{len(alive)} masters are ALIVE: {names}",
            "kill the master that does not own the lowest latch in ZooKeeper, and it restarts as a standby: "
            "ansible HOST -b -a 'systemctl kill -s KILL spark-master'",
        )
    elif _is_leaderless(view):
        fix = "start a master: ansible-playbook playbooks/start.yml"
        if view.cluster.recovery_mode == "ZOOKEEPER" and any("status" in host.part("master") for host in masters):
            logs = log_command(None, "spark-master")
            fix = f"the masters need ZooKeeper to elect a leader; check the ensemble, then the masters' logs: {logs}"
        findings.problem("no_leader", "", "no master is ALIVE", fix)


def check_upload_copies(view: ClusterView, findings: Findings) -> None:
    """Warn if a leader without a standby rejects uploads. A single master, or masters that share a directory, need no second copy."""
    if view.leader is None or view.ready_standbys or not view.covers(MASTER):
        return
    masters = len(view.members(MASTER))
    if view.cluster.daemons == "sparkd" and view.cluster.recovery_mode == "ZOOKEEPER" and masters > 1:
        advice = ". With a third master, uploads continue after the loss of any one host" if masters == 2 else ""
        findings.warnings.append(f"no standby is ready, so submissions that upload files need sparkd submit --single-copy{advice}")


def check_latchkeepers(view: ClusterView, findings: Findings) -> None:
    """Record each master whose latchkeeper service is down.

    The latchkeeper deletes a dead master's ZooKeeper election node. Without it, a failover takes the full ZooKeeper session timeout.
    """
    for host in view.members(MASTER):
        unit = host.units.get("spark-latchkeeper.service")
        if not unit or unit["load"] != "loaded" or unit["active"] == "active":
            continue
        # The latchkeeper service stops together with its master, so skip hosts whose master is not running.
        if host.units.get("spark-master.service", {}).get("active") == "inactive":
            continue
        if unit.get("enabled") == "disabled":  # spark_master_fencing: false disables the unit.
            findings.notes.append(f"fencing is off on {host.name}: if its master dies as leader, failover waits for the session timeout")
        else:
            findings.problem(
                "latchkeeper_down",
                host.name,
                f"spark-latchkeeper on {host.name} is {unit['active']}, so a failover from this host would be slow",
                f"start the service: ansible-playbook playbooks/start.yml; check the log: {log_command(host, 'spark-latchkeeper')}",
            )


def check_last_backup(view: ClusterView, findings: Findings) -> None:
    """Warn if the last backup is overdue."""
    findings.warnings += last_backup.warnings(view.probes.values(), view.now_s)


def check_suspensions(view: ClusterView, findings: Findings) -> None:
    """Warn if the leader is suspended frequently."""
    findings.warnings += suspensions.warnings(view.probes, view.cluster.recovery_mode)
