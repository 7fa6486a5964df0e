"""Assign server ids, plan membership changes and evaluate the health of a ZooKeeper ensemble. No I/O.

The role `zookeeper` uses these rules through the filters in plugins/filter/zookeeper.py. For example:

    evaluate_ensemble_health({"h1": {"state": "leader", "synced_followers": 2, ...}, "h2": {"state": "follower"}, "h3": {"state": "down"}})
    -> {"quorum": True, "leader": "h1", "followers": ["h2"], "lost": ["h3"], "synced": 2, "healthy": False, "why": "h1 leads, but ..."}

The states are the results of the module zookeeper_health. The caller may omit the state of an unreachable server only if `members`
names that server.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ..formatting import format_name_list

MIN_ID, MAX_ID = 1, 255  # The server id is the top byte of a session id (org.apache.zookeeper.server.quorum.QuorumPeer).
SERVING = ("leader", "standalone", "follower", "observer", "read-only")


class RuleError(ValueError):
    """An invalid or unsafe configuration. The message names the variable or host, the value and the fix."""


def parse_servers(zoo_cfg: str) -> dict[int, str]:
    """Return "host:peer_port:election_port" by server id from a zoo.cfg. A trailing role or client port is dropped."""
    servers = {}
    for line in zoo_cfg.splitlines():
        match = re.fullmatch(r"\s*server\.(\d+)\s*=\s*(\S+)\s*", line)
        if match:
            servers[int(match[1])] = ":".join(match[2].split(";")[0].split(":")[:3])
    return servers


def is_valid_server_id(number: int) -> bool:
    """Return whether a number is a valid server id."""
    return MIN_ID <= number <= MAX_ID


def parse_myid(text: str) -> int | None:
    """Return the server id in the text of a myid file, or None if the text is not a valid id."""
    return int(text) if re.fullmatch(r"0*[0-9]{1,3}", text.strip()) and is_valid_server_id(int(text)) else None


def conflicts_with_stored_id(wanted: int | None, stored: int | None) -> bool:
    """Return whether zookeeper_myid contradicts the id in the host's myid file."""
    return bool(wanted and stored and wanted != stored)


def find_duplicate_ids(ids: Mapping[str, int]) -> dict[int, list[str]]:
    """Return the hosts of each server id that several hosts have."""
    owners: dict[int, list[str]] = {}
    for host, number in ids.items():
        owners.setdefault(number, []).append(host)
    return {number: hosts for number, hosts in owners.items() if len(hosts) > 1}


def assign_ids(
    members: Sequence[str],
    explicit: Mapping[str, int] | None = None,
    persisted: Mapping[str, int] | None = None,
    known: Mapping[str, int] | None = None,
    unseen: Iterable[str] = (),
) -> dict[str, int]:
    """Return the server id of every member by host.

    A host's id is the first that exists of: the id on its disk (`persisted`), its zookeeper_myid (`explicit`), its id in the running
    ensemble (`known`, which may include former members), and the lowest unused number in the order of `members`. Adding, removing or
    reordering hosts therefore never changes an id.

    Raises RuleError if an id is out of range, is used twice or differs from the id on disk, or if the id of a host in `unseen` (not
    reached in this run) is unknown.
    """
    explicit, persisted, known = explicit or {}, persisted or {}, known or {}
    ids: dict[str, int] = {}
    for host in members:
        wanted, kept = explicit.get(host), persisted.get(host)
        if wanted is not None and not is_valid_server_id(wanted):
            raise RuleError(f"zookeeper_myid={wanted} of {host}: a server id must be between {MIN_ID} and {MAX_ID}.")
        if conflicts_with_stored_id(wanted, kept):
            raise RuleError(
                f"zookeeper_myid={wanted} of {host} differs from the id {kept} in its myid file. If the id changed, the server's votes "
                f"would count twice. Set zookeeper_myid: {kept}, or remove the variable to keep the stored id."
            )
        number = kept if kept is not None else wanted if wanted is not None else known.get(host)
        if number is not None:
            ids[host] = number
    for number, hosts in find_duplicate_ids(ids).items():
        free = lowest_free_id({*ids.values(), *known.values()})
        raise RuleError(
            f"zookeeper_myid: {format_name_list(hosts)} have the same server id {number} (from the inventory or myid). Give the host that "
            f"joined last another id (zookeeper_myid: {free} is free), and remove its myid file and data."
        )
    lost = [host for host in members if host not in ids and host in set(unseen)]
    if lost:
        raise RuleError(
            f"The server id of {format_name_list(lost)} is unknown, because the host was not reached in this run and no other "
            "member lists it. Run without --limit once the host is reachable, or set its zookeeper_myid."
        )
    taken = {*ids.values(), *known.values()}
    for host in members:
        if host not in ids:
            ids[host] = lowest_free_id(taken)
            taken.add(ids[host])
    return {host: ids[host] for host in members}


def lowest_free_id(taken: Iterable[int]) -> int:
    """Return the lowest unused server id. Raises RuleError if there is none."""
    used = set(taken)
    for number in range(MIN_ID, MAX_ID + 1):
        if number not in used:
            return number
    raise RuleError(f"zookeeper_myid: all server ids from {MIN_ID} to {MAX_ID} are taken.")


def plan_membership_change(servers: Mapping[int, str], members: Mapping[str, Mapping[str, Any]]) -> dict[str, Any]:
    """Return a start order that moves an ensemble to a new server list without losing data.

    servers: the new list, as "host:peer:election" by id. members: for each reachable host, its new id and the result of the module
    zookeeper_state (has_data, running, moved, servers, strangers, old_data_dir, former_log_dirs, occupied_log_dir).

    The result has these keys:
      switch: the server list or its addresses change while servers are running. All servers must then stop and start together, because
        the old and the new list could form disjoint majorities (from 3 to 5 servers: two of three, and three of five).
      old: the hosts that have data. They start first.
      first: the empty hosts that are needed for a majority. They start next. Starting no more than these ensures that a quorum
        includes all old servers and cannot consist of empty ones.
      rest: the remaining empty hosts, which join the existing quorum.
      why: a human-readable explanation.

    Raises RuleError if the change could overwrite or abandon data.
    """
    _reject_unsafe_directory_changes(members)
    old = [host for host, seen in members.items() if seen.get("has_data")]
    fresh = [host for host in members if host not in old]
    if not old:
        return {"switch": False, "old": [], "first": fresh, "rest": [], "why": "a new ensemble"}
    _reject_non_member_servers(old, members)
    first = fresh[: max(0, _majority_size(len(servers)) - len(old))]
    switch = any(_runs_with_outdated_membership(members[host], servers) for host in old)
    former_servers = _previous_server_entries(old, members)
    missing = _unreached_servers(former_servers, servers, members)
    if missing and (first or (switch and len(old) < _majority_size(len(former_servers)))):
        raise RuleError(
            f"The ensemble member {format_name_list(missing)} is unreachable, and changing the membership without it could lose data. "
            "Make it reachable first."
        )
    why = f"{format_name_list(old)} hold{'s' if len(old) == 1 else ''} the data"
    return {"switch": switch, "old": old, "first": first, "rest": fresh[len(first) :], "why": why}


def _majority_size(size: int) -> int:
    return size // 2 + 1


def _reject_unsafe_directory_changes(members: Mapping[str, Mapping[str, Any]]) -> None:
    """Raise RuleError if a member's data is still in a previous directory, or if its transaction logs cannot move."""
    for host, seen in members.items():
        if seen.get("old_data_dir"):
            raise RuleError(
                f"zookeeper_data_dir of {host} has changed, but its data is still in {seen['old_data_dir']}. Stop ZooKeeper on that host "
                "and move version-2 and myid to the new directory, or revert zookeeper_data_dir."
            )
        if seen.get("occupied_log_dir"):
            raise RuleError(
                f"zookeeper_data_log_dir of {host} has changed, but {seen['occupied_log_dir']} already contains transaction logs. "
                f"The server's current logs are in {format_name_list(seen['former_log_dirs'])}. "
                f"Move {seen['occupied_log_dir']}/version-2/log.* away, or choose another directory."
            )


def _reject_non_member_servers(old: Sequence[str], members: Mapping[str, Mapping[str, Any]]) -> None:
    """Raise RuleError if a removed server still runs, or if a host has the data of another ensemble."""
    strangers = sorted({line for host in old for line in members[host].get("strangers") or []})
    if strangers:
        raise RuleError(
            f"{format_name_list(strangers)} is no longer in the group zookeeper but still runs as an ensemble member, "
            "so it could help elect a "
            "second leader. Stop ZooKeeper on that host (systemctl disable --now zookeeper), or add the host to the group again."
        )
    aliens = [host for host in old if _has_other_ensemble_data(host, old, members)]
    if aliens:
        raise RuleError(
            f"{format_name_list(aliens)} has ZooKeeper data but is not in the other members' server lists. If it joined, it could "
            "overwrite their data. Move version-2 and myid out of its zookeeper_data_dir and run again."
        )


def _runs_with_outdated_membership(member: Mapping[str, Any], servers: Mapping[int, str]) -> bool:
    """Return whether a running server has an outdated server list, or an outdated address that restarted servers could not reach."""
    return bool(member.get("running") and (member.get("moved") or _server_entries_by_id(member) != dict(servers)))


def _previous_server_entries(old: Sequence[str], members: Mapping[str, Mapping[str, Any]]) -> set[str]:
    """Return every entry in the server lists of the hosts that have data."""
    return {line for host in old for line in _server_entries_by_id(members[host]).values()}


def _unreached_servers(former_servers: set[str], servers: Mapping[int, str], members: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """Return the servers that stay in the ensemble, but whose hosts were not reached."""
    reached = {servers.get(int(member["id"])) for member in members.values()}
    return sorted(former_servers.intersection(servers.values()) - reached)


def _server_entries_by_id(seen: Mapping[str, Any]) -> dict[int, str]:
    return {int(number): line for number, line in (seen.get("servers") or {}).items()}


def _has_other_ensemble_data(host: str, old: Sequence[str], members: Mapping[str, Mapping[str, Any]]) -> bool:
    """Return whether a host's data seems to belong to another ensemble.

    That is the case if at least half of the other hosts with data omit this host from their server lists. If any of those hosts are
    running, only the running ones are counted.
    """
    others = [members[other] for other in old if other != host and _server_entries_by_id(members[other])]
    others = [seen for seen in others if seen.get("running")] or others
    naming = sum(1 for seen in others if int(members[host]["id"]) in _server_entries_by_id(seen))
    return bool(others) and naming <= len(others) - naming


@dataclass(frozen=True)
class _Ensemble:
    """The result of zookeeper_health for every member, by host."""

    states: Mapping[str, Mapping[str, Any]]

    def hosts_in_states(self, *states: str) -> list[str]:
        return [host for host, result in self.states.items() if result.get("state") in states]

    @property
    def member_count(self) -> int:
        return len(self.states)

    @property
    def leader_hosts(self) -> list[str]:
        return self.hosts_in_states("leader", "standalone")

    @property
    def sole_leader(self) -> str:
        """The leader, or an empty string unless there is exactly one."""
        return self.leader_hosts[0] if len(self.leader_hosts) == 1 else ""

    @property
    def follower_hosts(self) -> list[str]:
        return self.hosts_in_states("follower")

    @property
    def non_serving_hosts(self) -> list[str]:
        return [host for host, result in self.states.items() if result.get("state") not in SERVING]

    @property
    def unexpectedly_standalone_hosts(self) -> list[str]:
        """The hosts that run standalone although the ensemble has other members."""
        return self.hosts_in_states("standalone") if self.member_count > 1 else []

    @property
    def synced_follower_count(self) -> int:
        return int(self.states[self.sole_leader].get("synced_followers") or 0) if self.sole_leader else 0

    @property
    def has_quorum(self) -> bool:
        return (
            bool(self.sole_leader)
            and 1 + len(self.follower_hosts) >= _majority_size(self.member_count)
            and not self.unexpectedly_standalone_hosts
        )

    def describe_problem(self) -> str:
        """Return the most serious problem, or an empty string."""
        if not self.states:
            return "the ensemble has no members"
        if self.unexpectedly_standalone_hosts:
            names = format_name_list(self.unexpectedly_standalone_hosts)
            return f"{names} runs standalone, although the ensemble has {self.member_count} members, so its data is not replicated"
        if len(self.leader_hosts) > 1:
            return f"{format_name_list(self.leader_hosts)} are all leaders, so the servers form separate ensembles"
        if not self.leader_hosts:
            cause = f": {self._describe_non_serving_hosts()}" if self.non_serving_hosts else ", an election is under way"
            return f"none of the {self.member_count} members is the leader{cause}"
        if self.non_serving_hosts:
            needed = "" if self.has_quorum else f"; {_majority_size(self.member_count)} are needed"
            return (
                f"{self.sole_leader} leads, but {len(self.non_serving_hosts)} of {self.member_count} members are not serving: "
                f"{self._describe_non_serving_hosts()}{needed}"
            )
        if self.synced_follower_count < len(self.follower_hosts):
            return f"{self.sole_leader} leads, but only {self.synced_follower_count} of {len(self.follower_hosts)} followers are in sync"
        return ""

    def describe_roles(self) -> str:
        if self.member_count == 1:
            return f"{self.sole_leader} is the only server"
        return (
            f"{self.sole_leader} leads, {format_name_list(self.follower_hosts)} in sync"
            if self.follower_hosts
            else f"{self.sole_leader} leads"
        )

    def _describe_non_serving_hosts(self) -> str:
        descriptions = []
        for host in self.non_serving_hosts:
            result = self.states[host]
            reason = f" ({result['why']})" if result.get("why") else ""
            descriptions.append(f"{host} is {result.get('state') or 'down'}{reason}")
        return "; ".join(descriptions)


def evaluate_ensemble_health(states: Mapping[str, Mapping[str, Any]], members: Sequence[str] | None = None) -> dict[str, Any]:
    """Evaluate an ensemble's health from the state of each member.

    states: the result of zookeeper_health (state, synced_followers, epoch, why) by host. members: all expected hosts, by default the
    keys of `states`. A member without a state counts as lost.

    The result has quorum (bool), leader (a host or ""), followers, lost (hosts), synced (the leader's count of synchronized followers),
    size, healthy (a quorum with one leader, no lost member and all followers in sync) and why (a human-readable explanation).
    """
    hosts = list(members if members is not None else states)
    ensemble = _Ensemble({host: states.get(host) or {"state": "down", "why": "it was not reached"} for host in hosts})
    problem = ensemble.describe_problem()
    return {
        "quorum": ensemble.has_quorum,
        "leader": ensemble.sole_leader,
        "followers": ensemble.follower_hosts,
        "lost": ensemble.non_serving_hosts,
        "synced": ensemble.synced_follower_count,
        "size": ensemble.member_count,
        "healthy": ensemble.has_quorum and not problem,
        "why": problem or ensemble.describe_roles(),
    }
