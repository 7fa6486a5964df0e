"""The input and the output of the health rules."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from ...module_utils import service_definitions
from ...module_utils.sparkd.shared.health import Findings as Findings
from ...module_utils.sparkd.shared.health import Problem as Problem
from ...module_utils.sparkd.shared.network_rules import FailedConnection, FirewallFixBuilder

MASTER = service_definitions.MASTER.group
WORKER = service_definitions.WORKER.group
ZOOKEEPER = service_definitions.ZOOKEEPER.group


@dataclass(frozen=True)
class Host:
    """An inventory host with its groups and its probe result. If the probe failed, ``probe`` is None and ``error`` has the reason.

    ``address`` is the name under which the leader lists the host's worker. ``asked`` is false if --limit excludes the host.
    ``unset`` has the variables of security.PROTECTIONS that the run does not set for the host.
    ``cluster_ip`` and ``ssh_address`` are the inventory's cluster_ip and ansible_host.
    """

    name: str
    groups: frozenset[str]
    probe: Mapping[str, Any] | None = None
    error: str = ""
    address: str = ""
    asked: bool = True
    unset: frozenset[str] = frozenset()
    cluster_ip: str = ""
    ssh_address: str = ""

    def probe_section(self, name: str) -> Mapping[str, Any]:
        """Return one part of the probe result, or an empty mapping if the host is unreachable or was not probed."""
        return (self.probe or {}).get(name) or {}

    @property
    def unit_states(self) -> Mapping[str, Any]:
        """The state of each systemd unit, by name."""
        return self.probe_section("units")

    def is_unit_installed(self, name: str) -> bool:
        """Return whether the host has a unit."""
        return name in self.unit_states and self.unit_states[name]["load"] != "not-found"

    def is_unit_running(self, name: str) -> bool:
        """Return whether a unit runs, or systemd is starting it."""
        unit = self.unit_states.get(name, {})
        return unit.get("active") in ("active", "activating") or bool(unit.get("restarting"))

    def describe_unit(self, name: str) -> str:
        """Return a human-readable description of a unit's state."""
        unit = self.unit_states.get(name)
        if not unit:
            return f"{name}: state unknown"
        if unit["load"] == "not-found":
            return f"{name} is not installed"
        return f"{name} is {unit['active']} ({unit['sub']})"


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
class ClusterView:
    """The inventory with its probe results, and the facts that several rules derive from them. ``now_s`` is the Unix time."""

    cluster: Cluster
    inventory: Sequence[Host]
    now_s: float
    failed_connections: Sequence[FailedConnection] = ()
    build_firewall_fix: FirewallFixBuilder | None = None

    @cached_property
    def hosts_within_limit(self) -> list[Host]:
        """The hosts to evaluate, which are all hosts that --limit does not exclude."""
        return [host for host in self.inventory if host.asked]

    @cached_property
    def probe_results(self) -> dict[str, Mapping[str, Any]]:
        """The probe result of each reachable host, by name."""
        return {host.name: host.probe for host in self.hosts_within_limit if host.probe}

    def hosts_in_group(self, group: str) -> list[Host]:
        """Return the hosts to evaluate in an inventory group."""
        return [host for host in self.hosts_within_limit if group in host.groups]

    def is_entire_group_within_limit(self, group: str) -> bool:
        """Return whether --limit excludes no host of an inventory group."""
        return all(host.asked for host in self.inventory if group in host.groups)

    def masters_with_status(self, status: str) -> list[Host]:
        """Return the hosts whose master reports a status, such as ALIVE."""
        return [host for host in self.hosts_in_group(MASTER) if host.probe_section("master").get("status") == status]

    @cached_property
    def leader(self) -> Host | None:
        """The host of the ALIVE master, or None unless there is exactly one."""
        alive = self.masters_with_status("ALIVE")
        return alive[0] if len(alive) == 1 else None

    @property
    def ready_standbys(self) -> list[Host]:
        """The hosts whose master can take over."""
        return [host for host in self.masters_with_status("STANDBY") if not host.probe_section("master").get("not_ready")]

    @property
    def leader_state(self) -> Mapping[str, Any]:
        """The leader's response, or an empty mapping if there is no leader."""
        return self.leader.probe_section("master") if self.leader else {}

    @cached_property
    def workers_listed_by_leader(self) -> dict[str, Mapping[str, Any]]:
        """The workers that the leader lists in any state, by id."""
        return {worker["id"]: worker for worker in self.leader_state.get("workers", [])}

    @cached_property
    def alive_workers(self) -> dict[str, Mapping[str, Any]]:
        """The workers that the leader lists as ALIVE, by id."""
        return {worker["id"]: worker for worker in self.leader_state.get("workers", []) if worker["state"] == "ALIVE"}

    def find_worker_in_leader_list(self, host: Host) -> Mapping[str, Any]:
        """Return the leader's entry for the worker that runs on a host, or an empty mapping."""
        return self.workers_listed_by_leader.get(host.probe_section("worker").get("id", ""), {})

    def hosts_with_outdated_secret(self, secret: str) -> list[str]:
        """Return the names of the hosts that missed a change of one of sparkd's secrets."""
        if self.cluster.daemons != "sparkd":
            return []
        versions = {
            host.name: host.probe_section("secret_versions")[secret]
            for host in self.hosts_within_limit
            if secret in host.probe_section("secret_versions")
        }
        newest = max(versions.values(), default=0)
        return [name for name, version in versions.items() if version < newest]

    def is_in_maintenance(self, host: Host) -> bool:
        """Return whether a host's worker is drained. An unreachable host counts only if it runs no other service."""
        if "id" in host.probe_section("worker"):
            return bool(self.find_worker_in_leader_list(host).get("drained"))
        if host.probe is None and host.groups != {WORKER}:
            return False
        # A worker that was stopped for maintenance reports no id, so it is matched by its host.
        return any(
            worker.get("drained") and worker["host"] in (host.name, host.address) for worker in self.workers_listed_by_leader.values()
        )
