"""Find the names that a master cannot resolve, and the running services that it cannot reach. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ..shared import tcp_probe
from ..shared.health import Problem
from .queries import Connection, MasterReport

FIREWALL_FIX = "allow all TCP connections between the cluster's hosts; ansible-playbook playbooks/status.yml prints the firewall rules"
NAMES_FIX = "run ansible-playbook site.yml, which repairs /etc/hosts, or correct that host's DNS"


def check_names(masters: Sequence[MasterReport]) -> Iterator[Problem]:
    """Yield a problem for each master that cannot resolve the name of a running host. DNS may omit a host that is down."""
    for master in masters:
        names = [one.host for one in master.connections if one.error == tcp_probe.UNRESOLVED and _host_is_up(one.host, masters)]
        if names:
            message = f"the master on {master.host} cannot resolve these names: {', '.join(dict.fromkeys(names))}"
            yield Problem("name_resolution", master.host, message, NAMES_FIX)


def blocked_connections(masters: Sequence[MasterReport]) -> list[tuple[str, Connection]]:
    """Return each failed connection to a running service, with the host of the master that made it."""
    blocked = []
    for master in masters:
        for connection in master.connections:
            if connection.error not in ("", tcp_probe.UNRESOLVED) and _should_accept(connection, masters):
                blocked.append((master.host, connection))
    return blocked


def check_ports(masters: Sequence[MasterReport]) -> Iterator[Problem]:
    """Yield one problem for all blocked connections."""
    blocked = blocked_connections(masters)
    ports: dict[tuple[str, str, str], set[int]] = {}
    for source, connection in blocked:
        ports.setdefault((source, connection.host, connection.error), set()).add(connection.port)
    pairs = []
    for (source, host, error), numbers in sorted(ports.items()):
        pairs.append(f"{source} -> {host}: {', '.join(map(str, sorted(numbers)))} ({error})")
    destinations = {connection.host for _, connection in blocked}
    if pairs:
        host = destinations.pop() if len(destinations) == 1 else ""
        yield Problem("port_blocked", host, f"a failover needs these blocked TCP connections: {'; '.join(pairs)}", FIREWALL_FIX)


def zookeeper_errors(host: str, masters: Sequence[MasterReport]) -> set[str]:
    """Return the masters' results for the client port of a ZooKeeper server. An empty string shows that the server is running."""
    return {connection.error for connection in _connections_to(host, masters) if connection.service == "zookeeper"}


def _connections_to(host: str, masters: Sequence[MasterReport]) -> Iterator[Connection]:
    """Yield all masters' probes of a host."""
    for master in masters:
        for connection in master.connections:
            if connection.host == host:
                yield connection


def _host_is_up(host: str, masters: Sequence[MasterReport]) -> bool:
    """Return whether a host's master has reported, or the host has responded to any master's probe."""
    errors = {connection.error for connection in _connections_to(host, masters)}
    return any(master.host == host for master in masters) or not errors.isdisjoint(("", tcp_probe.REFUSED))


def _should_accept(connection: Connection, masters: Sequence[MasterReport]) -> bool:
    """Return whether only the network explains a failed connection. A stopped service or a lost host is a problem of its own."""
    if connection.error != tcp_probe.REFUSED:
        return _host_is_up(connection.host, masters)
    if connection.service == "master":
        return any(f"{master.host}:{connection.port}" in _endpoints(master) for master in masters if master.host == connection.host)
    # The result of `srvr` can be some seconds old, so a current probe must also show that the server is running.
    return _is_serving(connection, masters) and "" in zookeeper_errors(connection.host, masters)


def _is_serving(connection: Connection, masters: Sequence[MasterReport]) -> bool:
    """Return whether a ZooKeeper server has finished its start, in which it opens its client port before its election port."""
    for master in masters:
        serving = master.metrics["zookeeper_serving"] if master.metrics else {}
        for server, is_serving in serving.items():
            host, _, port = server.rpartition(":")
            if is_serving and host == connection.host and (connection.service != "zookeeper" or port == str(connection.port)):
                return True
    return False


def _endpoints(master: MasterReport) -> set[str]:
    """Return the host:port of a master's RPC and REST servers."""
    rest_port = master.peers.get(master.url, master.address)[1]
    return {master.url.removeprefix("spark://"), f"{master.host}:{rest_port}"}
