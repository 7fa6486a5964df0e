"""A host that runs no jobs accepts no ssh key that jobs can read."""

from collections.abc import Collection

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import ssh_peers_json
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import logins, ssh_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.ssh_files import Peer

WITH_JOBS = ["both", "worker", "connect"]
WITHOUT_JOBS = ["master", "client", "history"]
HOSTS = [*WITHOUT_JOBS, *WITH_JOBS]
GROUPS = {
    "all": HOSTS,
    "spark_masters": ["master", "both"],
    "spark_workers": ["both", "worker"],
    "spark_connect": ["connect"],
    "spark_clients": ["client"],
    "spark_history": ["history"],
}


def cluster(full_mesh: bool = False, in_run: Collection[str] = HOSTS, **keys: str) -> list[Peer]:
    results = {host: {"public_key": f"ssh-ed25519 {keys.get(host, host)}", "sources": ["192.0.2.1"]} for host in in_run}
    hostvars = {host: {"key": results.get(host)} for host in HOSTS}
    return ssh_files.parse_peers(ssh_peers_json(GROUPS, hostvars, in_run, "key", None, full_mesh))


def rejected_logins(peers: list[Peer]) -> set[tuple[str, str]]:
    return {(client.host, server.host) for client in peers for server in peers if not ssh_files.accepts_client_key(server, client)}


def test_only_the_logins_from_hosts_with_jobs_to_other_hosts_are_rejected() -> None:
    assert rejected_logins(cluster()) == {(client, server) for client in WITH_JOBS for server in WITHOUT_JOBS}
    assert rejected_logins(cluster(full_mesh=True)) == set()


def test_earlier_keys_are_removed_even_if_their_hosts_are_not_in_the_run() -> None:
    before = "ssh-ed25519 OWN operator\n" + ssh_files.render_authorized_keys("", cluster(full_mesh=True))
    after = ssh_files.render_authorized_keys(before, ssh_files.peers_with_accepted_keys(cluster(in_run=["master"]), "master"))
    assert ssh_files.hosts_in_managed_block(after) == set(WITHOUT_JOBS)
    assert "ssh-ed25519 OWN operator\n" in after


def test_a_host_with_a_workers_key_counts_as_a_host_with_jobs() -> None:
    expected = {(client, server) for client in (*WITH_JOBS, "history") for server in ("master", "client")}
    peers = cluster(history="worker")
    assert rejected_logins(ssh_files.mark_peers_sharing_exposed_key(peers)) == expected
    limited = cluster(in_run=["history"], history="worker")
    assert rejected_logins(ssh_files.mark_peers_sharing_exposed_key(limited, ssh_files.render_authorized_keys("", peers))) == expected


def test_unknown_keys_do_not_count_as_shared() -> None:
    assert rejected_logins(ssh_files.mark_peers_sharing_exposed_key(cluster(in_run=[]))) == rejected_logins(cluster())


def test_the_verification_tries_only_accepted_logins_even_after_an_earlier_failure() -> None:
    pending = logins.Pending(changed=frozenset(HOSTS), failed=frozenset({"master"}))
    targets = {host: {login.host for login in logins.select_test_logins(cluster(), host, pending)} for host in HOSTS}
    assert targets["master"] == set(HOSTS)
    assert targets["both"] == set(WITH_JOBS)
    assert targets["connect"] == {"connect", "both"}
