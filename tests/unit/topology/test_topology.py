"""The filters that compute the topology, and the selection of ssh logins."""

import json
from collections import Counter
from dataclasses import replace
from typing import Any

import pytest
from jinja2 import StrictUndefined

from ansible_collections.spark_ha.standalone.plugins.filter import cluster_peers, endpoints
from ansible_collections.spark_ha.standalone.plugins.filter.java_versions import compatible_java_versions
from ansible_collections.spark_ha.standalone.plugins.filter.new_workers import new_workers_problem
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import etc_hosts, logins, ssh_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.logins import Pending
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files import Peer

GROUPS = {"all": ["z", "m", "w1", "w2", "other"], "zookeeper": ["z"], "spark_masters": ["m"], "spark_workers": ["w2", "w1"]}


class Hostvars(dict[str, Any]):
    """Host variables that count how often each host is read."""

    def __init__(self, **overrides: dict[str, Any]) -> None:
        super().__init__({host: {"ansible_host": f"192.0.2.{n}", **overrides.get(host, {})} for n, host in enumerate(GROUPS["all"], 1)})
        self.reads: Counter[str] = Counter()

    def __getitem__(self, host: str) -> Any:
        self.reads[host] += 1
        return super().__getitem__(host)


def test_the_topology_reads_each_cluster_host_once_and_its_users_read_none() -> None:
    hostvars = Hostvars(m={"spark_master_port": "7078"}, w1={"cluster_address": "w1.example"})
    topology = cluster_peers.cluster_topology(GROUPS, hostvars)
    assert cluster_peers.worker_lines(GROUPS, hostvars, topology) == "w2\nw1.example\n"
    assert endpoints.host_endpoints(["m"], hostvars, "spark_master_port", topology=topology) == ["m:7078"]
    assert endpoints.host_endpoints(["z"], hostvars, "zookeeper_client_port", topology=topology) == ["z:2181"]
    assert hostvars.reads == dict.fromkeys(["z", "m", "w1", "w2"], 1)


def test_hosts_that_the_topology_lacks_are_computed() -> None:
    hostvars = Hostvars()
    topology = cluster_peers.cluster_topology(GROUPS, hostvars)
    grown = {**GROUPS, "spark_workers": ["w2", "w1", "other"]}
    assert cluster_peers.worker_lines(grown, hostvars, topology) == cluster_peers.worker_lines(grown, hostvars, {}) == "w2\nw1\nother\n"
    assert endpoints.host_endpoints(["m", "other"], hostvars, "spark_master_port", topology=topology) == ["m:7077", "other:7077"]


@pytest.mark.parametrize("variable", ["cluster_address", "cluster_ip"])
def test_an_absent_worker_whose_address_is_a_fact_keeps_its_line_in_etc_hosts(variable: str) -> None:
    def render(text: str, value: object) -> str:
        topology = cluster_peers.cluster_topology(GROUPS, Hostvars(w1={variable: value}))
        return str(etc_hosts.render_hosts_file(text, *etc_hosts.build_entries_and_own_names(json.loads(topology["peers"]), "m", ["m"])))

    before = render("", "198.51.100.7")
    assert "198.51.100.7 w1\n" in before
    assert render(before, StrictUndefined()) == before


@pytest.mark.parametrize(("system", "names"), [("vm7", ("m", "vm7")), ("M", ("m",)), ("localhost", ("m",)), ("", ("m",))])
def test_only_the_own_line_gets_the_system_host_name(system: str, names: tuple[str, ...]) -> None:
    peers = json.loads(cluster_peers.cluster_topology(GROUPS, Hostvars())["peers"])
    entries, _ = etc_hosts.build_entries_and_own_names(peers, "m", [system])
    assert [entry.names for entry in entries] == [("z",), names, ("w1",), ("w2",)]


def test_ssh_peers_are_the_spark_hosts() -> None:
    hostvars = Hostvars(m={"key": {"public_key": "ssh-ed25519 U"}, "ansible_facts": {"ssh_host_key_ed25519_public": "H"}})
    assert ssh_files.parse_peers(cluster_peers.ssh_peers_json(GROUPS, hostvars, ["m", "w1"], "key")) == [
        Peer("m", ("m", "192.0.2.2"), 22, "ssh-ed25519 U", ("ssh-ed25519 H",), "m", master=True),
        Peer("w1", ("w1", "192.0.2.3"), 22, "", (), "w1"),
        Peer("w2", ("w2", "192.0.2.4"), 22, "", (), "w2", in_run=False),
    ]


def test_the_first_login_selects_only_cluster_hosts_with_a_password() -> None:
    password = {"ssh_trust_first_login_password": 0}
    assert cluster_peers.first_login_hosts(GROUPS, Hostvars(w1=password, other=password)) == ["w1"]
    assert cluster_peers.first_login_hosts(GROUPS, Hostvars()) == cluster_peers.first_login_hosts(GROUPS, {}) == ["!all"]


def cluster(size: int, absent: tuple[str, ...] = ()) -> list[Peer]:
    """Return the hosts h0, h1, ..., of which the first two are masters."""
    return [
        Peer(f"h{n}", (f"h{n}",), 22, f"ssh-ed25519 U{n}", (f"ssh-ed25519 H{n}",), f"h{n}", master=n < 2, in_run=f"h{n}" not in absent)
        for n in range(size)
    ]


def targets(peers: list[Peer], me: str, pending: Pending) -> list[str]:
    return [login.name for login in logins.select_test_logins(peers, me, pending)]


def test_a_first_deployment_needs_at_most_five_logins_per_host() -> None:
    peers = cluster(200)
    everything = Pending(frozenset(peer.host for peer in peers))
    pairs = [(peer.host, name) for peer in peers for name in targets(peers, peer.host, everything)]
    assert len(pairs) <= 5 * len(peers)
    assert {name for host, name in pairs if host == "h1"} == {"localhost", *everything.changed}
    assert targets(peers, "h199", everything) == ["localhost", "h199", "h0"]


def test_existing_hosts_spread_their_logins_over_the_new_hosts() -> None:
    peers = cluster(60)
    pending = Pending(frozenset(peer.host for peer in peers[30:]))
    chosen = [name for peer in peers[2:30] for name in targets(peers, peer.host, pending) if name in pending.changed]
    assert len(set(chosen)) == len(chosen) == 28


def test_after_a_host_is_added_the_others_log_in_to_it() -> None:
    before, after = (ssh_files.render_authorized_keys("", cluster(size)) for size in (5, 6))
    pending = Pending(frozenset(ssh_files.hosts_with_changed_lines(before, after)))
    assert [targets(cluster(6), me, pending) for me in ("h0", "h3")] == [["localhost", "h0", "h5"], ["localhost", "h3", "h5"]]
    assert ssh_files.hosts_with_changed_lines(after, before) == set()


def test_a_failed_login_is_repeated_until_it_succeeds() -> None:
    pending = logins.logins_to_retry(cluster(6), Pending(frozenset({"h5"})), ["h5"])
    assert pending is not None
    pending = logins.parse_pending_logins(replace(pending, changed=frozenset({"h4"})).to_json(), cluster(6))
    assert targets(cluster(6), "h3", pending) == ["localhost", "h3", "h4", "h5"]
    assert targets(cluster(6, absent=("h5",)), "h3", pending) == ["localhost", "h3", "h4"]
    assert logins.logins_to_retry(cluster(6, absent=("h5",)), pending, []) == Pending(failed=frozenset({"h5"}))
    assert logins.logins_to_retry(cluster(6), pending, []) is None
    assert logins.logins_to_retry(cluster(5), pending, []) is None


@pytest.mark.parametrize("text", ["{", "[]", "{}", '{"changed": 1, "failed": []}'])
def test_a_corrupt_marker_file_counts_as_a_change_of_every_peer(text: str) -> None:
    assert logins.parse_pending_logins(text, cluster(2)) == Pending(frozenset({"h0", "h1"}))


@pytest.mark.parametrize(
    ("absent", "authorized", "unknown", "isolated"),
    [
        (("h0", "h1", "h2"), {"h3"}, ["h0", "h1", "h2"], True),
        (("h0", "h1", "h2"), {"h0", "h1", "h2", "h3"}, [], False),
        (("h1", "h2"), {"h0", "h3"}, ["h1", "h2"], False),
        (("h2",), {"h0", "h1", "h3"}, ["h2"], False),
        ((), set(), [], False),
    ],
)
def test_peers_without_exchanged_keys(absent: tuple[str, ...], authorized: set[str], unknown: list[str], isolated: bool) -> None:
    peers = cluster(4, absent)
    assert logins.peers_without_key_exchange(peers, authorized) == unknown
    assert logins.is_isolated_from_masters(peers, unknown) == isolated


def test_the_message_names_the_playbook_and_a_few_hosts() -> None:
    message = logins.describe_missing_key_exchange([f"h{n}" for n in range(200)], "new")
    assert "h4 and 195 more" in message
    assert "playbooks/add_workers.yml -e new_workers=new." in message


def test_an_absent_peer_keeps_its_names_in_the_client_configuration() -> None:
    present = Peer("w", ("w", "198.51.100.7"), 2222, "ssh-ed25519 U", ("ssh-ed25519 H",))
    before = ssh_files.render_client_config("", [present])
    assert ssh_files.render_client_config(before, [Peer("w", ("w",), 2222, "", ())]) == before


@pytest.mark.parametrize(
    ("names", "in_run", "expected"),
    [
        (["w1", "w2"], ["m", "w1", "w2"], ""),
        ([], ["m", "w1"], "new_workers is empty"),
        (["w1", "all"], ["m", "w1"], "spark_workers does not contain all"),
        (["m"], ["m", "w1"], "spark_masters also contains m"),
        (["w1"], ["w1"], "without --limit"),
        (["w1"], ["m"], "without --limit"),
    ],
)
def test_validation_of_new_workers(names: list[str], in_run: list[str], expected: str) -> None:
    problem = new_workers_problem(names, {**GROUPS, "spark_workers": ["m", "w1", "w2"]}, in_run)
    assert expected in problem
    assert bool(problem) == bool(expected)


def test_java_must_run_every_spark_version() -> None:
    minor_versions = {"3.5": {"java": [17]}, "4.3": {"java": [17, 21]}}
    assert compatible_java_versions([25, 21, 17], ["4.3.0"], minor_versions) == [17, 21]
    assert compatible_java_versions([21, 17], ["4.3.0", "3.5.9"], minor_versions) == [17]
    assert compatible_java_versions([21], ["3.5.9"], minor_versions) == []
