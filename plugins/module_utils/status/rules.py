"""Evaluate cluster health from each host's probe of its own services. No I/O.

A cluster is healthy if exactly one master is ALIVE, all other masters can take over, the leader lists every worker of the inventory as
ALIVE or drained, and every ZooKeeper server is serving with all followers in sync. Names must resolve correctly, ports must be reachable
from other hosts, and no host may have failed verification. Each deviation is reported as a problem with a code, a message and a fix.
A secure cluster must also have valid certificates and reject clients without credentials.
Hosts that --limit excludes are not evaluated. The report is plain data in the format that ``SCHEMA`` names.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.catalogue import AUXILIARY, SERVICE_GROUPS, Service, restart_effect
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.key_values import as_variables
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.runtimes import MIXED_VERSION_EFFECTS
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import last_backup, network, security, suspensions
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files import forget_host_key

SCHEMA = "spark-ha/status/1"
MASTER, WORKER, ZOOKEEPER = network.MASTER, network.WORKER, network.ZOOKEEPER
#: Matches the systemd status text of a sparkd worker that rejects the leader because their cluster ids differ.
#: OTHER_CLUSTER and STORE_ERROR also match the wording of older releases, which may still be running.
OTHER_CLUSTER = re.compile(r"(?:leads|is the leader of) cluster (?P<leader>\S+), but this worker belongs to (?:cluster )?(?P<worker>\S+)")
#: The systemd status text of a sparkd master that cannot write, such as "RECOVERING, not accepting requests: No space left on device".
STORE_ERROR = re.compile(r"(?:not accepting|takes no) requests: (?P<error>.*)")
#: The output of a module that ran without a Python, or with a Python that is too old.
OLD_PYTHON = re.compile(r"interpreter .* was not found|requires Python|SyntaxError|ImportError|TypeError: (?:unsupported operand|'type')")
#: Matches a probe's error that TLS or the probe's credentials caused.
ACCESS_ERROR = re.compile(r"SSL\w*Error|HTTP 40[13]|run site\.yml")
NO_PYTHON = "it has no Python 3.11 or later"
#: The values of UnitFileState with which a unit does not start at boot.
NOT_AT_BOOT = ("disabled", "enabled-runtime", "masked")


@dataclass(frozen=True)
class Host:
    """An inventory host with its groups and its probe result. If the probe failed, ``probe`` is None and ``error`` has the reason.

    ``address`` is the name under which the leader lists the host's worker. ``asked`` is false if --limit excludes the host.
    ``unset`` has the variables of security.PROTECTIONS that the run does not set for the host.
    """

    name: str
    groups: frozenset[str]
    probe: Mapping[str, Any] | None = None
    error: str = ""
    address: str = ""
    asked: bool = True
    unset: frozenset[str] = frozenset()


@dataclass(frozen=True)
class Cluster:
    """The cluster's settings from the inventory. ``external`` is the number of servers in an external ZooKeeper ensemble.

    ``password_file`` is the file on the masters with the generated password of the user admin, or empty if the inventory defines the users.
    ``new_credentials`` is true if this playbook run has changed settings or credentials that clients need.
    """

    name: str
    daemons: str
    spark_version: str
    recovery_mode: str
    master_url: str
    external: int = 0
    history_url: str = ""
    event_log_dir: str = ""
    spark_user: str = "spark"
    work_dir: str = "/var/lib/spark/work"
    secure: bool = False
    ca_file: str = ""
    password_file: str = ""
    zookeeper_tls: bool = False
    new_credentials: bool = False


@dataclass(frozen=True)
class Problem:
    """A health problem and its fix. ``host`` is empty if the problem concerns the complete cluster."""

    code: str
    host: str
    message: str
    fix: str


@dataclass
class _Findings:
    problems: list[Problem] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)

    def problem(self, code: str, host: str, message: str, fix: str) -> None:
        self.problems.append(Problem(code, host, message, fix))


def _log(host: Host | None, unit: str) -> str:
    """Return the Ansible command that shows a unit's log on one host, or on all masters if ``host`` is None."""
    return f"ansible {host.name if host else MASTER} -b -a 'journalctl -u {unit} -n 100 --no-pager'"


def _start(host: Host, unit: str) -> str:
    """Return the fix for a service that does not respond, which depends on whether its unit is running."""
    log = f"check the log: {_log(host, unit)}"
    if _units(host).get(f"{unit}.service", {}).get("active") in ("active", "activating"):
        return f"the service is running, so wait a minute and try again; if it still does not respond, {log}"
    return f"start the service: ansible-playbook playbooks/start.yml; {log}"


def reset_command(host: str, user: str, work_dir: str) -> str:
    """Return the command that resets a host's worker. Stopping the worker kills its drivers and executors."""
    reset = shlex.quote(f"sparkd reset-worker --work-dir {shlex.quote(work_dir)}")
    script = f"systemctl stop spark-worker && su - {user} -c {reset} && systemctl start spark-worker"
    quoted = re.sub(r'["$`\\]', r"\\\g<0>", script)
    return f'ansible {host} -b -m shell -a "{quoted}"'


def lacks_python(response: Mapping[str, Any]) -> bool:
    """Return whether the result of a failed probe shows that the host has no usable Python."""
    output = " ".join(str(response.get(key, "")) for key in ("msg", "module_stdout", "module_stderr"))
    return not response.get("unreachable") and (response.get("rc") == 127 or bool(OLD_PYTHON.search(output)))


def judge(cluster: Cluster, inventory: Sequence[Host], now_s: float = 0.0) -> dict[str, Any]:
    """Return the health report, with the state of each host and of the ensemble, all problems and the verdict.

    ``now_s`` is the Unix time against which the certificates are checked.
    """
    found = _Findings()
    hosts = [host for host in inventory if host.asked]
    probes = {host.name: host.probe for host in hosts if host.probe}
    # An expired certificate makes services appear to be down, so it is reported first.
    _check_security(cluster, probes, now_s, found)
    # The groups in which --limit excludes at least one host.
    partial = frozenset[str]().union(*(host.groups for host in inventory if not host.asked))
    masters = [host for host in hosts if MASTER in host.groups]
    leader = _check_masters(cluster, masters, MASTER not in partial, found)
    standbys = [host.name for host in masters if (own := _part(host, "master")).get("status") == "STANDBY" and not own.get("not_ready")]
    if leader and not standbys and MASTER not in partial:
        _warn_of_single_copy(cluster, len(masters), found)
    listed = {worker["id"]: worker for worker in _part(leader, "master").get("workers", [])}
    away = _away(hosts, listed.values())
    _check_hosts([host for host in hosts if host.name not in away], found)
    workers = _check_workers(cluster, [host for host in hosts if WORKER in host.groups], leader, away, WORKER not in partial, found)
    ensemble = _check_ensemble(cluster, hosts, ZOOKEEPER not in partial, found)
    _check_latchkeepers(hosts, found)
    for service in AUXILIARY:
        _check_service(hosts, found, service)
        if service.name == "history":
            _check_event_logs(cluster, hosts, found)
    _check_connect(hosts, found)
    _check_implementations(cluster, hosts, found)
    _check_network(inventory, listed, found)
    _check_enabled(hosts, found)
    _check_verification(hosts, found)
    _check_versions(probes, found)
    _check_replaced_java(probes, found)
    _check_forgotten(cluster, hosts, found)
    _check_unfinished(probes, found)
    found.warnings += last_backup.warnings(probes.values(), now_s)
    found.warnings += suspensions.warnings(probes, cluster.recovery_mode)
    page = _part(leader, "master") if leader else {}
    login = _login(cluster, [leader] if leader else masters)
    proxy_url = page.get("web_url", "") if cluster.secure else None
    report: dict[str, Any] = {
        "schema": SCHEMA,
        "cluster": cluster.name,
        "daemons": cluster.daemons,
        "spark_version": cluster.spark_version,
        "recovery_mode": cluster.recovery_mode,
        "master_url": cluster.master_url,
        "secure": cluster.secure,
        "login": login,
        "certificates": security.certificates(probes) if cluster.secure else [],
        "healthy": not found.problems,
        "leader": leader.name if leader else None,
        "standbys": standbys,
        "cores": page.get("cores", 0),
        "cores_used": page.get("cores_used", 0),
        "memory_mb": page.get("memory_mb", 0),
        "memory_used_mb": page.get("memory_used_mb", 0),
        "apps": [{"id": app["id"], "name": app["name"], "state": app["state"]} for app in page.get("apps", [])],
        "drivers": [{"id": driver["id"], "state": driver["state"]} for driver in page.get("drivers", [])],
        "driver_count": page.get("driver_count", len(page.get("drivers", []))),
        "workers": workers,
        "ensemble": ensemble,
        "hosts": [_host_entry(host, listed, host.name in workers["drained"], cluster.history_url, proxy_url) for host in hosts],
        "left_out": [host.name for host in inventory if not host.asked],
        "problems": [asdict(problem) for problem in found.problems],
        "notes": found.notes,
        "warnings": found.warnings,
    }
    report["verdict"] = _verdict(report, len(masters))
    return report


def _part(host: Host | None, part: str) -> Mapping[str, Any]:
    """Return one part of a host's probe result, or an empty mapping if the host is unreachable or was not probed."""
    probe = host.probe if host and host.probe else {}
    return probe.get(part) or {}


def _check_security(cluster: Cluster, probes: Mapping[str, Mapping[str, Any]], now_s: float, found: _Findings) -> None:
    """Record expiring certificates and unprotected services, or the hosts that are still secure although the inventory is not."""
    if cluster.secure:
        for problem in security.problems(probes, now_s):
            found.problem(*problem)
        found.warnings += security.expiry_warnings(probes, now_s)
        found.warnings += security.rotation_warnings(probes, cluster.recovery_mode == "ZOOKEEPER" and not cluster.zookeeper_tls)
        if cluster.new_credentials:
            found.warnings.append(
                "the security settings have changed. Write the client bundles again with ansible-playbook playbooks/client.yml, and "
                "Prometheus's credentials with ansible-playbook playbooks/monitoring.yml"
            )
    elif secured := [name for name, probe in probes.items() if probe.get("certificates")]:
        found.warnings.append(
            f"cluster_secure is false, but there are certificates on {_some(secured)}, so services that require TLS may appear to be down. "
            "Set cluster_secure: true, or run site.yml to turn security off"
        )


def _check_forgotten(cluster: Cluster, hosts: Sequence[Host], found: _Findings) -> None:
    """Record a security variable that the run lacks. Probes without credentials fail, so their findings are removed."""
    deployed = ((security.protections(host.probe.get("certificates", ())), host.unset) for host in hosts if host.probe)
    names = (security.forgotten(protections, unset, cluster.secure) for protections, unset in deployed)
    if name := next(filter(None, names), ""):
        if not cluster.secure:
            found.problems[:] = [problem for problem in found.problems if problem.code == "host_lost"]
            found.warnings.clear()
        message = f"{name} is not set, but the cluster was deployed with {name}: true"
        found.problems.insert(0, Problem("variable_missing", "", message, security.SET_EXPLICITLY.format(name)))


def _check_unfinished(probes: Mapping[str, Mapping[str, Any]], found: _Findings) -> None:
    """Record the changes that an interrupted run has left. An unfinished switch replaces the findings that it causes."""
    if any(probe.get("switching") for probe in probes.values()):
        found.problems[:] = [problem for problem in found.problems if problem.code == "host_lost"]
        found.warnings.clear()
        fix = "unless site.yml is still running, run it again: ansible-playbook site.yml. Repeat the -e options of the interrupted run"
        found.problems.insert(0, Problem("switch_unfinished", "", "a change of the security settings is unfinished", fix))
        return
    if stale := [name for name, probe in probes.items() if probe.get("stale_archive")]:
        found.warnings.append(
            f"jobs start more slowly on {_some(stale)}, because Java or Spark's jars have changed since the class data archive was built. "
            "Run ansible-playbook site.yml"
        )
    if disks := [f"{point} on {name}" for name, probe in probes.items() for point in probe.get("missing_disks", ())]:
        found.warnings.append(f"these disks are not mounted: {_some(disks)}. Mount them, and run ansible-playbook site.yml")
    outdated = _hosts_by_unit(probes, "outdated")
    if outdated:
        listing = "; ".join(f"{unit} on {_some(names)}" for unit, names in outdated.items())
        found.warnings.append(f"restarts are pending, because the configuration has changed: {listing}. Run ansible-playbook site.yml")


def _login(cluster: Cluster, masters: Sequence[Host]) -> dict[str, Any] | None:
    """Return how to log in to the first reachable master of ``masters``, or None on an open cluster or without such a master."""
    host = next((host for host in masters if _part(host, "master")), None)
    if not cluster.secure or host is None:
        return None
    return {
        "url": _part(host, "master")["web_url"],
        "host": host.name,
        "user": "admin" if cluster.password_file else None,
        "password_file": cluster.password_file or None,
        "ca_file": cluster.ca_file,
    }


def _access_error(page: Mapping[str, Any]) -> str:
    """Return a suffix for a message with the probe's error, if TLS or the credentials caused that error."""
    error = str(page.get("error") or "")
    return f": {error}" if ACCESS_ERROR.search(error) else ""


def _check_hosts(hosts: Sequence[Host], found: _Findings) -> None:
    for host in hosts:
        if host.probe is None and host.error == NO_PYTHON:
            found.problem("host_lost", host.name, f"{host.name} is not deployed: {NO_PYTHON}", "run ansible-playbook site.yml")
        elif host.probe is None:
            forget = forget_host_key(host.error)
            reason = ": its ssh host key has changed" if forget else f": {host.error[:200]}" if host.error else ""
            ping = f"check that the host is up: ansible {host.name} -m ansible.builtin.ping"
            fix = f"if the host was reinstalled, run: {forget}" if forget else ping
            found.problem("host_lost", host.name, f"{host.name} is unreachable{reason}", fix)


def _away(hosts: Sequence[Host], listed: Iterable[Mapping[str, Any]]) -> frozenset[str]:
    """Return the unreachable hosts that are assumed to be down for maintenance. Such a host runs only a worker, which was drained."""
    drained = _drained_addresses(listed)
    return frozenset(host.name for host in hosts if host.probe is None and host.groups == {WORKER} and drained & {host.name, host.address})


def _drained_addresses(listed: Iterable[Mapping[str, Any]]) -> set[str]:
    return {worker["host"] for worker in listed if worker.get("drained")}


def _check_masters(cluster: Cluster, masters: Sequence[Host], complete: bool, found: _Findings) -> Host | None:
    """Record the masters' problems, and return the leader if there is exactly one. ``complete`` is true if all masters were probed."""
    if not masters and not complete:
        return None
    if not masters:
        found.problem("no_masters", "", "the inventory has no host in the group spark_masters", "add a host to the group spark_masters")
        return None
    alive = [host for host in masters if _part(host, "master").get("status") == "ALIVE"]
    for host in masters:
        page = _part(host, "master")
        if host.probe is None:
            continue
        if "status" not in page:
            found.problem(
                "master_down",
                host.name,
                f"the master on {host.name} does not respond ({_unit(host, 'spark-master.service')}){_access_error(page)}",
                _start(host, "spark-master"),
            )
        elif page.get("not_ready") and (alive or not complete):  # Otherwise the problem no_leader reports the same cause.
            found.problem(
                "standby_not_ready",
                host.name,
                f"the standby on {host.name} cannot take over: {page['not_ready']}",
                f"check that {host.name} can reach {'ZooKeeper' if cluster.recovery_mode == 'ZOOKEEPER' else 'the recovery directory'}; "
                f"check the log: {_log(host, 'spark-master')}",
            )
        elif page["status"] not in ("ALIVE", "STANDBY"):
            match = STORE_ERROR.search(str(_units(host).get("spark-master.service", {}).get("says", "")))
            trouble = as_variables(match["error"]) if match else ""
            found.problem(
                "master_recovering",
                host.name,
                f"the master on {host.name} is {page['status']}{' and cannot write to the state store: ' if trouble else ''}{trouble}",
                "fix the cause, and the master resumes automatically"
                if trouble
                else "the master is waiting for workers and applications to reconnect; try again after spark_recovery_timeout_s",
            )
    if len(alive) > 1:
        names = ", ".join(host.name for host in alive)
        found.problem(
            "two_leaders",
            "",
            f"{len(alive)} masters are ALIVE: {names}",
            "kill the master that does not own the lowest latch in ZooKeeper, and it restarts as a standby: "
            "ansible HOST -b -a 'systemctl kill -s KILL spark-master'",
        )
    elif not alive and complete:
        fix = "start a master: ansible-playbook playbooks/start.yml"
        if cluster.recovery_mode == "ZOOKEEPER" and any("status" in _part(host, "master") for host in masters):
            fix = f"the masters need ZooKeeper to elect a leader; check the ensemble, then the masters' logs: {_log(None, 'spark-master')}"
        found.problem("no_leader", "", "no master is ALIVE", fix)
    return alive[0] if len(alive) == 1 else None


def _warn_of_single_copy(cluster: Cluster, masters: int, found: _Findings) -> None:
    """Warn if a leader without a standby rejects uploads. A single master, or masters that share a directory, need no second copy."""
    if cluster.daemons == "sparkd" and cluster.recovery_mode == "ZOOKEEPER" and masters > 1:
        advice = ". With a third master, uploads continue after the loss of any one host" if masters == 2 else ""
        found.warnings.append(f"no standby is ready, so submissions that upload files need sparkd submit --single-copy{advice}")


def _check_workers(
    cluster: Cluster, workers: Sequence[Host], leader: Host | None, away: frozenset[str], complete: bool, found: _Findings
) -> dict[str, Any]:
    """Record the workers that do not respond or that the leader does not list as ALIVE, and return the worker counts.

    ``away`` has the hosts that are shut down for maintenance. ``complete`` is true if all workers were probed.
    """
    page = _part(leader, "master")
    listed = {worker["id"]: worker for worker in page.get("workers", []) if worker["state"] == "ALIVE"}
    drained = {worker["id"] for worker in page.get("workers", []) if worker.get("drained")}
    places = _drained_addresses(page.get("workers", []))
    missing, out = [], []
    known: set[str] = set()
    for host in workers:
        own = _part(host, "worker")
        known.add(own.get("id", ""))
        # A worker that was stopped for maintenance reports no id, so it is matched by its host.
        stopped = host.probe is not None and "id" not in own and places & {host.name, host.address}
        if host.name in away or own.get("id") in drained or stopped:
            out.append(host.name)
            left = f", {own['cores_used']} of its cores are still in use" if own.get("cores_used") else ""
            back = f"ansible-playbook playbooks/drain.yml -e drain={host.name} -e drain_undo=true"
            found.notes.append(f"the worker on {host.name} is out for maintenance{left}; to resume it, run {back}")
            continue
        if "id" in own and (leader is None or own["id"] in listed):
            why = listed.get(own["id"], {}).get("set_aside")
            if why and "scratch directory" in why and (host.probe or {}).get("missing_disks"):
                found.warnings.append(f"the worker on {host.name} gets no work, because it has no scratch disk")
            elif why:
                found.problem(
                    "worker_set_aside",
                    host.name,
                    f"the worker on {host.name} is excluded from scheduling: {as_variables(why)}",
                    "fix the cause. The worker gets new work within 5 minutes, or immediately after `systemctl restart spark-worker`, "
                    "which does not affect running drivers or executors; "
                    f"check the log: {_log(host, 'spark-worker')}",
                )
            continue
        missing.append(host.name)
        if host.probe is None:
            continue  # The host was already reported as unreachable.
        if "id" not in own:
            found.problem(
                "worker_down",
                host.name,
                f"the worker on {host.name} does not respond ({_unit(host, 'spark-worker.service')}){_access_error(own)}",
                _start(host, "spark-worker"),
            )
        elif other := OTHER_CLUSTER.search(_units(host).get("spark-worker.service", {}).get("says", "")):
            found.problem(
                "worker_other_cluster",
                host.name,
                f"the worker on {host.name} belongs to cluster {other['worker']} and rejects the leader of cluster {other['leader']}",
                f"the worker cannot register until the cluster ids match. If the store lost cluster {other['worker']}, restore a backup: "
                "ansible-playbook playbooks/restore.yml -e restore_from=FILE. Otherwise reset the worker, which kills its drivers and "
                f"executors: {reset_command(host.name, cluster.spark_user, cluster.work_dir)}",
            )
        elif any((worker["id"], worker["state"]) == (own["id"], "DECOMMISSIONED") for worker in page.get("workers", [])):
            found.problem(
                "worker_decommissioned",
                host.name,
                f"the worker on {host.name} is decommissioned and accepts no new work",
                "when its executors and drivers have finished, restart the worker: "
                f"ansible {host.name} -b -a 'systemctl restart spark-worker' (or reboot the host)",
            )
        else:
            if leader is None:
                raise AssertionError("an earlier branch handles a cluster without a leader")
            found.problem(
                "worker_missing",
                host.name,
                f"the worker on {host.name} is running, but the leader {leader.name} does not list it as ALIVE",
                f"the worker retries its registration within 15 s; if it stays missing, check the log: {_log(host, 'spark-worker')}",
            )
    counts = {"expected": len(workers), "alive": len(listed), "missing": missing, "drained": out}
    if not complete:
        return {**counts, "alive": len(workers) - len(missing) - len(out)}
    if any(host.probe is None for host in workers):
        return counts
    unexpected = [worker for worker_id, worker in listed.items() if worker_id not in known]
    for worker in unexpected:
        found.notes.append(f"the leader lists a worker that is not in the inventory or is no longer running: {worker['id']}")
    return counts


def _check_ensemble(cluster: Cluster, hosts: Sequence[Host], complete: bool, found: _Findings) -> dict[str, Any] | None:
    """Record failed servers, a lost quorum and unsynchronized followers. Return the ensemble's state, or None without an ensemble.

    `complete` is false if --limit excludes some servers. The probed servers are then checked individually, and the result is None.
    """
    if cluster.external:
        return _check_external(cluster, hosts, found)
    members = [host for host in hosts if ZOOKEEPER in host.groups]
    if not members:
        return None
    states = {host.name: _zookeeper_state(host) for host in members}
    for host in members:
        if host.probe is not None and not _part(host, "zookeeper").get("serving"):
            why = _reason(_part(host, "zookeeper"))
            found.problem(
                "zookeeper_down",
                host.name,
                f"the ZooKeeper server on {host.name} is not serving requests ({_unit(host, 'zookeeper.service')}): {why}",
                _start(host, "zookeeper"),
            )
    return _ensemble(states, {host.name: _part(host, "zookeeper") for host in members}, found) if complete else None


def _check_external(cluster: Cluster, hosts: Sequence[Host], found: _Findings) -> dict[str, Any]:
    """Evaluate an external ensemble, provided that it allows the four-letter command srvr."""
    answers = [answer for host in hosts if host.probe for answer in host.probe.get("external") or []]
    if not any(answer["serving"] or answer["allowed"] for answer in answers):
        found.notes.append("the external ensemble was not checked because it does not allow srvr (add srvr to its 4lw.commands.whitelist)")
        unknown = dict.fromkeys(("serving", "quorum", "leader", "synced_followers"))
        return {"external": True, "checked": False, "members": cluster.external, **unknown, "states": {}}
    by_endpoint: dict[str, Mapping[str, Any]] = {}
    for answer in answers:  # Every master probes the ensemble, and the first reachable master's result counts.
        by_endpoint.setdefault(answer["endpoint"], answer)
    states = {endpoint: str(answer.get("mode", "down")) for endpoint, answer in by_endpoint.items()}
    for endpoint, answer in by_endpoint.items():
        if not answer["serving"]:
            message = f"the external ZooKeeper server {endpoint} is not serving requests: {_reason(answer)}"
            found.problem("zookeeper_down", "", message, "contact the ensemble's administrator")
    return {**_ensemble(states, by_endpoint, found, "contact the ensemble's administrator"), "external": True}


def _reason(answer: Mapping[str, Any]) -> str:
    """Return the cause of a failed query without the endpoint and the command, which the caller's message already has."""
    return str(answer.get("error") or "not queried").rpartition("command srvr: ")[2]


def _zookeeper_state(host: Host) -> str:
    if host.probe is None:
        return "lost"
    answer = _part(host, "zookeeper")
    return str(answer["mode"]) if answer.get("serving") else "down"


def _ensemble(
    states: Mapping[str, str],
    answers: Mapping[str, Mapping[str, Any]],
    found: _Findings,
    fix: str = "start the missing servers: ansible-playbook playbooks/start.yml",
) -> dict[str, Any]:
    size, quorum = len(states), len(states) // 2 + 1
    serving = sum(state in ("leader", "follower", "standalone", "observer") for state in states.values())
    leaders = [name for name, state in states.items() if state in ("leader", "standalone")]
    synced = answers[leaders[0]].get("synced_followers") if len(leaders) == 1 else None
    # If no probed server is the leader, an unreachable ("lost") host may be. Followers serve requests only while there is a leader.
    has_quorum = serving >= quorum and (bool(leaders) or "lost" in states.values())
    if not has_quorum:
        found.problem(
            "zookeeper_no_quorum",
            "",
            f"the ensemble has no quorum: {serving} of {size} servers are serving, and {quorum} are required",
            fix,
        )
    elif len(leaders) > 1:
        found.problem(
            "zookeeper_split",
            "",
            f"{len(leaders)} ZooKeeper servers claim to be the leader: {', '.join(leaders)}",
            "compare the server.N lines in /etc/zookeeper/zoo.cfg on these hosts; ansible-playbook site.yml makes them identical",
        )
    elif synced is not None and serving == size and synced < size - 1:
        found.problem(
            "zookeeper_unsynced",
            leaders[0],
            f"{synced} of {size - 1} followers are in sync with the ensemble's leader {leaders[0]}",
            "wait until the other followers have caught up, then check the status again",
        )
    return {
        "external": False,
        "checked": True,
        "members": size,
        "serving": serving,
        "quorum": has_quorum,
        "leader": leaders[0] if len(leaders) == 1 else None,
        "synced_followers": synced,
        "states": dict(states),
    }


def _check_latchkeepers(hosts: Sequence[Host], found: _Findings) -> None:
    """Record each master whose latchkeeper service is down.

    The latchkeeper deletes a dead master's ZooKeeper election node. Without it, a failover takes the full ZooKeeper session timeout.
    """
    for host in hosts:
        unit = _units(host).get("spark-latchkeeper.service")
        if not unit or unit["load"] != "loaded" or unit["active"] == "active" or MASTER not in host.groups:
            continue
        # The latchkeeper service stops together with its master, so skip hosts whose master is not running.
        if _units(host).get("spark-master.service", {}).get("active") == "inactive":
            continue
        if unit.get("enabled") == "disabled":  # spark_master_fencing: false disables the unit.
            found.notes.append(f"fencing is off on {host.name}: if its master dies as leader, failover waits for the session timeout")
        else:
            found.problem(
                "latchkeeper_down",
                host.name,
                f"spark-latchkeeper on {host.name} is {unit['active']}, so a failover from this host would be slow",
                f"start the service: ansible-playbook playbooks/start.yml; check the log: {_log(host, 'spark-latchkeeper')}",
            )


def _check_service(hosts: Sequence[Host], found: _Findings, service: Service) -> None:
    """Record the hosts on which a service's main unit is not active."""
    what = "external shuffle service" if service.name == "shuffle" else service.title
    for host in hosts:
        unit = _units(host).get(service.unit)
        if unit and unit["active"] != "active":
            message = f"the {what} on {host.name} is not running ({_unit(host, service.unit)})"
            fix = f"start the service: ansible-playbook playbooks/start.yml; check the log: {_log(host, service.unit.partition('.')[0])}"
            found.problem(f"{service.name}_down", host.name, message, fix)


def _check_event_logs(cluster: Cluster, hosts: Sequence[Host], found: _Findings) -> None:
    """Record the hosts on which applications cannot write event logs."""
    for host in hosts:
        place = _part(host, "event_log")
        if not place or place["here"] == place["on"]:
            if place and not place["here"]:
                found.notes.append(
                    f"event logs are off on {host.name}: {cluster.event_log_dir} is not mounted there; mount it, then run site.yml"
                )
        elif place["here"]:
            found.notes.append(
                f"event logs are off on {host.name} although {cluster.event_log_dir} is mounted; run site.yml to enable them"
            )
        else:
            found.problem(
                "event_logs_lost",
                host.name,
                f"applications cannot start on {host.name} because the event log directory {cluster.event_log_dir} is not mounted",
                "mount the directory, or run site.yml to disable event logs on this host",
            )


def _check_connect(hosts: Sequence[Host], found: _Findings) -> None:
    """Record the Connect servers that cannot open a session, or that do not require the token of a secure cluster."""
    for host in hosts:
        server, units = _part(host, "connect"), _units(host)
        if units.get("spark-connect.service", {}).get("active") != "active":
            continue
        if units.get("spark-connect-tls.service", {}).get("active", "active") != "active":
            message = f"the Connect server's TLS proxy on {host.name} is not running ({_unit(host, 'spark-connect-tls.service')})"
            fix = f"run: ansible {host.name} -b -a 'systemctl start spark-connect-tls'; check the log: {_log(host, 'spark-connect-tls')}"
            found.problem("connect_not_ready", host.name, message, fix)
        elif server.get("error"):
            message = f"the Connect server on {host.name} cannot open a session: {server['error']}"
            found.problem("connect_not_ready", host.name, message, _start(host, "spark-connect"))
        elif server.get("open"):
            message = f"cluster_secure is true, but the Connect server on {host.name} accepts unauthenticated requests"
            found.problem("not_secure", host.name, message, "run ansible-playbook site.yml")


def _check_implementations(cluster: Cluster, hosts: Sequence[Host], found: _Findings) -> None:
    """Record masters and workers of the wrong daemon implementation, which cannot be part of this cluster."""
    for host in hosts:
        for name, unit in _units(host).items():
            kind = unit.get("daemons") or cluster.daemons
            if kind != cluster.daemons:
                found.problem(
                    "other_daemons",
                    host.name,
                    f"{name} on {host.name} runs the {kind} daemon, but spark_daemons is {cluster.daemons}",
                    "run ansible-playbook site.yml to replace the daemon",
                )


def _check_network(inventory: Sequence[Host], listed: Mapping[str, Mapping[str, Any]], found: _Findings) -> None:
    """Record names that resolve wrongly, and ports that other hosts need but that are bound to loopback.

    ``listed`` has the leader's workers by id.
    """
    nodes = []
    for host in inventory:
        if host.probe and host.probe.get("network"):
            ports = dict(host.probe["ports"])
            # A worker may choose a random port at startup. Take the port from the leader's list, or else from the end of the worker id.
            worker_id = _part(host, "worker").get("id", "")
            port = str(listed.get(worker_id, {}).get("port") or worker_id.rpartition("-")[2])
            if port.isdigit():
                ports["worker"] = int(port)
            nodes.append(network.Node(host.name, host.groups, host.probe["address"], ports, host.probe["network"]))
    for problem in network.problems(nodes, [host.groups for host in inventory]):
        found.problem(*problem)
    if slow := [node.host for node in nodes if None in node.network["names"].values()]:
        found.warnings.append(f"name lookups timed out on {_some(slow)}; check the DNS servers, or increase status_timeout_s")


def _check_enabled(hosts: Sequence[Host], found: _Findings) -> None:
    """Record the running services that would not start after a reboot. spark-latchkeeper is exempt, because the master starts it."""
    for host in hosts:
        for name, unit in _units(host).items():
            if name != "spark-latchkeeper.service" and unit["active"] == "active" and unit.get("enabled") in NOT_AT_BOOT:
                message = f"{name} on {host.name} is {unit['enabled']}, so it will not start after a reboot"
                found.problem("unit_disabled", host.name, message, "run ansible-playbook site.yml to enable the unit")


def _check_verification(hosts: Sequence[Host], found: _Findings) -> None:
    """Record the hosts whose last verification by site.yml failed."""
    for host in hosts:
        if problems := (host.probe or {}).get("verification"):
            fix = f"{' '.join(problems)}\n    Then verify the host again: ansible-playbook site.yml --tags verify_run"
            found.problem("verification_failed", host.name, f"the last verification of {host.name} failed", fix)


def _check_versions(probes: Mapping[str, Mapping[str, Any]], found: _Findings) -> None:
    """Warn if hosts have different versions of Python or Java.

    This does not make the cluster unhealthy, because operating systems are upgraded host by host.
    """
    for runtime, effect in MIXED_VERSION_EFFECTS.items():
        versions: dict[str, list[str]] = {}
        for name, probe in probes.items():
            if probe.get(runtime):
                versions.setdefault(probe[runtime], []).append(name)
        if len(versions) > 1:
            listing = "; ".join(f"{version} on {_some(names)}" for version, names in sorted(versions.items()))
            found.warnings.append(
                f"the hosts have different {runtime.capitalize()} versions ({listing}). {effect} "
                f"Set {runtime}_version, or finish the operating system upgrade"
            )


def _check_replaced_java(probes: Mapping[str, Mapping[str, Any]], found: _Findings) -> None:
    """Warn about each service that started before its Java was updated."""
    for unit, names in _hosts_by_unit(probes, "replaced_java").items():
        sentences = (
            f"{unit} on {_some(names)} still runs a Java that has been replaced.",
            restart_effect(unit),
            "To restart the service, run ansible-playbook site.yml",
        )
        found.warnings.append(" ".join(filter(None, sentences)))


def _hosts_by_unit(probes: Mapping[str, Mapping[str, Any]], key: str) -> dict[str, list[str]]:
    """Return the hosts whose probe lists each unit under `key`."""
    hosts: dict[str, list[str]] = {}
    for name, probe in probes.items():
        for unit in probe.get(key, ()):
            hosts.setdefault(unit, []).append(name)
    return hosts


def _some(names: Sequence[str]) -> str:
    """Return the first host names of a list that may be long."""
    return ", ".join(names[:5]) + (f" and {len(names) - 5} more" if len(names) > 5 else "")


def _units(host: Host) -> Mapping[str, Any]:
    return (host.probe or {}).get("units") or {}


def _unit(host: Host, name: str) -> str:
    """Return a human-readable description of a unit's state."""
    unit = _units(host).get(name)
    if not unit:
        return f"{name}: state unknown"
    if unit["load"] == "not-found":
        return f"{name} is not installed"
    return f"{name} is {unit['active']} ({unit['sub']})"


def _host_entry(host: Host, listed: Mapping[str, Mapping[str, Any]], away: bool, history_url: str, proxy_url: str | None) -> dict[str, Any]:
    """Return a host's report entry. ``listed`` has the leader's workers by id, and ``away`` is true if the host's worker is drained.

    On a secure cluster, browsers reach workers and the history server only through the leader. ``proxy_url`` is then the leader's URL, or
    empty if there is no leader. It is None on an open cluster.
    """
    roles = list(_roles(host, listed, away, history_url))
    if proxy_url is not None:
        worker_id = _part(host, "worker").get("id")
        paths = {"worker": f"/proxy/{worker_id}/" if worker_id else "", "history": "/history-server/"}
        for role in roles:
            if role["role"] in paths:
                role["url"] = proxy_url + paths[role["role"]] if proxy_url and paths[role["role"]] else None
    return {"name": host.name, "reachable": host.probe is not None, "roles": roles}


def _roles(host: Host, listed: Mapping[str, Mapping[str, Any]], away: bool, history_url: str) -> Iterator[dict[str, Any]]:
    lost = host.probe is None
    if ZOOKEEPER in host.groups:
        yield {"role": "zookeeper", "state": _zookeeper_state(host), "url": _part(host, "zookeeper").get("endpoint")}
    if MASTER in host.groups:
        page = _part(host, "master")
        yield {"role": "master", "state": "lost" if lost else page.get("status", "down"), "url": page.get("web_url")}
    if WORKER in host.groups:
        page = _part(host, "worker")
        yield {
            "role": "worker",
            "state": "drained" if away else "lost" if lost else _worker_state(page, listed.get(page.get("id", ""), {})),
            "url": page.get("web_url"),
            **{key: page.get(key) for key in ("cores", "cores_used", "memory_mb", "memory_used_mb", "executors")},
        }
    for service in AUXILIARY:
        if service.group in host.groups - {WORKER}:
            up, url = _units(host).get(service.unit, {}).get("active") == "active", history_url if service.name == "history" else None
            if service.name == "connect":
                server = _part(host, "connect")
                up, url = bool(server) and not server["error"], server.get("url")
            yield {"role": service.name, "state": "lost" if lost else "up" if up else "down", "url": url or None}
    if host.groups.isdisjoint(SERVICE_GROUPS):
        yield {"role": "client", "state": "lost" if lost else "up", "url": None}


def _worker_state(page: Mapping[str, Any], listed: Mapping[str, Any]) -> str:
    """Return the state of a worker on a reachable host."""
    if "id" not in page:
        return "down"
    return "drained" if listed.get("drained") else "set aside" if listed.get("set_aside") else "up"


def _verdict(report: Mapping[str, Any], masters: int) -> str:
    """Return the one-line summary of the report."""
    if report["problems"]:
        problems = report["problems"]
        more = f" (and {len(problems) - 3} more)" if len(problems) > 3 else ""
        return "NOT HEALTHY: " + "; ".join(problem["message"] for problem in problems[:3]) + more
    if report["left_out"]:
        return f"HEALTHY: {', '.join(host['name'] for host in report['hosts'])}; --limit excludes {', '.join(report['left_out'])}"
    parts = [f"{report['leader']} leads", f"{len(report['standbys'])} of {masters - 1} standbys ready"]
    if masters == 1:
        parts[1] = "no standby"
    parts.append(f"{report['workers']['alive']} of {report['workers']['expected']} workers")
    if report["workers"]["drained"]:
        parts.append(f"out for maintenance: {', '.join(report['workers']['drained'])}")
    ensemble = report["ensemble"]
    if ensemble:
        parts.append(f"ensemble {ensemble['serving']} of {ensemble['members']}" if ensemble["checked"] else "ensemble not checked")
    return "HEALTHY: " + ", ".join(parts)
