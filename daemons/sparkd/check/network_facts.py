"""Convert the masters' probes to the facts that the network rules evaluate. No I/O."""

from __future__ import annotations

from collections.abc import Sequence

from ..shared import tcp_probe
from ..shared.network_rules import FailedConnection, HostFacts, Lookup, NetworkFacts
from .queries import Connection, MasterReport


def build_network_facts(masters: Sequence[MasterReport]) -> NetworkFacts:
    """Return the facts about the hosts that are up. A lost host is a problem of its own."""
    lookups: dict[str, dict[str, Lookup]] = {host: {} for host in _find_running_hosts(masters)}
    failed = []
    for master in masters:
        for connection in master.connections:
            if connection.error == tcp_probe.UNRESOLVED:
                lookups[master.host][connection.host.lower()] = Lookup(addresses=())
            elif connection.error and connection.host in lookups:
                failed.append(
                    FailedConnection(
                        source=master.host,
                        destination=connection.host,
                        ports=str(connection.port),
                        error=connection.error,
                        is_listening=_is_service_listening(connection, masters),
                        is_zookeeper=connection.service != "master",
                    )
                )
    return NetworkFacts([HostFacts(host, name=host, lookups=lookups[host]) for host in sorted(lookups)], failed)


def zookeeper_port_probe_results(host: str, masters: Sequence[MasterReport]) -> set[str]:
    """Return the masters' results for the client port of a ZooKeeper server. An empty string shows that the server is running."""
    errors: set[str] = set()
    for master in masters:
        errors.update(probe.error for probe in master.connections if probe.host == host and probe.service == "zookeeper")
    return errors


def _find_running_hosts(masters: Sequence[MasterReport]) -> set[str]:
    """Return the hosts whose master has reported, and the hosts that have responded to any master's probe."""
    hosts = {master.host for master in masters if master.host}
    for master in masters:
        hosts.update(connection.host for connection in master.connections if connection.error in ("", tcp_probe.REFUSED))
    return hosts


def _is_service_listening(connection: Connection, masters: Sequence[MasterReport]) -> bool:
    """Return whether the reports show that a connection's service is running."""
    if connection.service == "master":
        return any(
            f"{master.host}:{connection.port}" in _list_master_endpoints(master) for master in masters if master.host == connection.host
        )
    # The result of `srvr` can be some seconds old, so a current probe must also show that the server is running.
    return _is_zookeeper_serving(connection, masters) and "" in zookeeper_port_probe_results(connection.host, masters)


def _is_zookeeper_serving(connection: Connection, masters: Sequence[MasterReport]) -> bool:
    """Return whether a ZooKeeper server has finished its start, in which it opens its client port before its election port."""
    for master in masters:
        serving = master.metrics["zookeeper_serving"] if master.metrics else {}
        for server, is_serving in serving.items():
            host, _, port = server.rpartition(":")
            if is_serving and host == connection.host and (connection.service != "zookeeper" or port == str(connection.port)):
                return True
    return False


def _list_master_endpoints(master: MasterReport) -> set[str]:
    """Return the host:port of a master's RPC and REST servers."""
    rest_port = master.peers.get(master.url, master.address)[1]
    return {master.url.removeprefix("spark://"), f"{master.host}:{rest_port}"}
