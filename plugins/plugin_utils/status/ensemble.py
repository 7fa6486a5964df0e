"""Derive the state of the ZooKeeper ensemble from the hosts' probe results."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from .model import ZOOKEEPER, ClusterView, Host


@dataclass(frozen=True)
class Ensemble:
    """The state and the probe response of each server, by host name or, in an external ensemble, by endpoint."""

    states: Mapping[str, str]
    responses: Mapping[str, Mapping[str, Any]]

    @property
    def server_count(self) -> int:
        """The number of servers."""
        return len(self.states)

    @property
    def quorum_size(self) -> int:
        """The number of servers that a quorum needs."""
        return self.server_count // 2 + 1

    @property
    def serving_count(self) -> int:
        """The number of servers that serve requests."""
        return sum(state in ("leader", "follower", "standalone", "observer") for state in self.states.values())

    @property
    def leaders(self) -> list[str]:
        """The servers that claim to be the leader."""
        return [name for name, state in self.states.items() if state in ("leader", "standalone")]

    @property
    def leader(self) -> str | None:
        """The leader, or None unless there is exactly one."""
        return self.leaders[0] if len(self.leaders) == 1 else None

    @property
    def synced_followers(self) -> int | None:
        """The leader's count of synchronized followers, or None if it is unknown."""
        return self.responses[self.leader].get("synced_followers") if self.leader else None

    @property
    def has_quorum(self) -> bool:
        """Whether a majority of the servers is serving under a leader."""
        # If no probed server is the leader, an unreachable ("lost") host may be. Followers serve requests only while there is a leader.
        return self.serving_count >= self.quorum_size and (bool(self.leaders) or "lost" in self.states.values())


def build_managed_ensemble(view: ClusterView) -> Ensemble | None:
    """Return the inventory's ensemble, or None if there is none or --limit excludes one of its servers."""
    members = view.hosts_in_group(ZOOKEEPER)
    if not members or not view.is_entire_group_within_limit(ZOOKEEPER):
        return None
    return Ensemble(
        states={host.name: describe_server_state(host) for host in members},
        responses={host.name: host.probe_section("zookeeper") for host in members},
    )


def build_external_ensemble(view: ClusterView) -> Ensemble | None:
    """Return the external ensemble, or None if no server allows the four-letter command srvr."""
    responses = [response for probe in view.probe_results.values() for response in probe.get("external") or []]
    if not any(response["serving"] or response["allowed"] for response in responses):
        return None
    by_endpoint: dict[str, Mapping[str, Any]] = {}
    for response in responses:  # Every master probes the ensemble, and the first reachable master's result counts.
        by_endpoint.setdefault(response["endpoint"], response)
    states = {endpoint: str(response.get("mode", "down")) for endpoint, response in by_endpoint.items()}
    return Ensemble(states, by_endpoint)


def describe_server_state(host: Host) -> str:
    """Return the mode of a host's ZooKeeper server, or "down", or "lost" if the host is unreachable."""
    if host.probe is None:
        return "lost"
    response = host.probe_section("zookeeper")
    return str(response["mode"]) if response.get("serving") else "down"
