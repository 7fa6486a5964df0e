"""The network test's steps on a host: temporary listeners, TCP probes and the detection of a firewall program."""

from __future__ import annotations

import contextlib
import errno
import os
import select
import socket
import subprocess
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ...sparkd.shared import tcp_probe

RECORD = "/opt/spark-ha/network-test"
#: A connection to this Unix socket stops the listeners.
CONTROL = "/run/spark-ha-network-test.sock"
TIMEOUT_S = 5.0


def is_own_non_loopback_address(name: str) -> bool:
    """Return whether a name or an address resolves to an address of this host, other than loopback."""
    addresses = tcp_probe.resolve_in_family(name, socket.AF_INET)
    return bool(addresses) and not tcp_probe.is_loopback(addresses[0]) and tcp_probe.can_bind_address(addresses[0])


def start_test_listeners(address: str, ports: Sequence[int], lifetime_s: float, control: str = CONTROL) -> None:
    """Start a background process that listens on the free ports until `stop_test_listeners` is called or its lifetime ends.

    Raises OSError.
    """
    stop_test_listeners(control)
    Path(control).unlink(missing_ok=True)
    with contextlib.ExitStack() as stack:
        stopper = stack.enter_context(socket.socket(socket.AF_UNIX))
        stopper.bind(control)
        Path(control).chmod(0o600)
        stopper.listen()
        servers = []
        for port in ports:
            with contextlib.suppress(OSError):  # The process that uses the port accepts the probes instead.
                servers.append(stack.enter_context(_create_listening_socket(address, port)))
        if child := os.fork():
            os.waitpid(child, 0)
            return
        try:
            os.setsid()
            # ssh waits until the module's output is closed.
            for descriptor in range(3):
                os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
            if not os.fork():
                _accept_until_stopped(servers, stopper, time.monotonic() + lifetime_s)
        finally:
            os._exit(0)


def _create_listening_socket(address: str, port: int) -> socket.socket:
    try:
        return socket.create_server((address, port), backlog=1024)
    except OSError as error:
        if error.errno != errno.EADDRNOTAVAIL:
            raise
        return socket.create_server(("", port), backlog=1024)  # The peers reach this host through NAT.


def _accept_until_stopped(servers: Sequence[socket.socket], stopper: socket.socket, deadline: float) -> None:
    ready: list[socket.socket] = []
    while stopper not in ready and (left := deadline - time.monotonic()) > 0:
        for server in ready:
            with contextlib.suppress(OSError):
                server.setblocking(False)
                server.accept()[0].close()
        ready = select.select([stopper, *servers], [], [], left)[0]
    for server in servers:
        server.close()
    Path(stopper.getsockname()).unlink()
    if stopper in ready:
        stopper.accept()[0].close()


def stop_test_listeners(control: str = CONTROL) -> bool:
    """Stop the listeners and wait until their ports are free. Return whether they were still running."""
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(30)
            connection.connect(control)
            return not connection.recv(1)
    except OSError:
        return False


def probe_tcp_endpoints(endpoints: Sequence[str]) -> dict[str, str]:
    """Open a TCP connection to each ``address:port``, and return the errors."""

    def probe_endpoint(endpoint: str) -> str:
        address, _, port = endpoint.rpartition(":")
        return tcp_probe.probe_port(address, int(port), TIMEOUT_S)

    with ThreadPoolExecutor(max_workers=128) as pool:
        return {endpoint: error for endpoint, error in zip(endpoints, pool.map(probe_endpoint, endpoints), strict=True) if error}


def detect_firewall(address: str) -> str:
    """Return "ufw", "firewalld ZONE" or "". ZONE is the zone of the address's interface, and is omitted if the interface has none."""

    def command_output(*command: str) -> str:
        environment = {"LC_ALL": "C", "PATH": f"{os.environ.get('PATH', os.defpath)}:/usr/sbin:/sbin"}
        try:
            return subprocess.run(command, capture_output=True, text=True, timeout=30, check=True, env=environment).stdout.strip()
        except (OSError, subprocess.SubprocessError):
            return ""

    if command_output("firewall-cmd", "--state"):
        interfaces = command_output("ip", "-o", "address", "show", "to", address).split()[1:2]
        return " ".join(["firewalld", *(command_output("firewall-cmd", f"--get-zone-of-interface={name}") for name in interfaces)]).strip()
    return "ufw" if command_output("ufw", "status").startswith("Status: active") else ""
