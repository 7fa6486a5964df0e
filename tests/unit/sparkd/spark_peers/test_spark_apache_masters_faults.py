"""Unauthenticated clients on the ports of a worker and its shims."""

from __future__ import annotations

import contextlib
import io
import os
import select
import socket
from types import SimpleNamespace
from typing import Any

import pytest
from apache_master_fakes import Master, Worker, masters, worker
from support.daemons.counted_steps import steps
from support.daemons.spark_peers import HOST, line_of
from support.polling import DEADLINE_S

from sparkd.processes import verifier
from sparkd.rpc import messages as wire
from sparkd.rpc.spark import messages as sm
from sparkd.spark_peers import apache_masters


async def test_number_of_unconfigured_masters_is_limited(ending: contextlib.AsyncExitStack) -> None:
    """The worker would otherwise connect to each of them every few seconds, indefinitely."""
    leads, intruder = await masters(ending, Master(), Master("standby"))
    side = await worker(ending, Worker(leads))
    await side.accepted()
    for port in range(1, 3 * apache_masters.LEARNED):
        peer = await intruder.env.connect_to_peer(sm.Address(HOST, side.info.port), line_of("4.3"))
        peer.send("Worker", sm.MasterChanged(sm.Ref("Master", sm.Address("192.0.2.1", port)), ""))
        assert await peer.send_request("endpoint-verifier", sm.CheckExistence("Worker")) is True
        if port % 2:
            peer.close()
    assert len(side.side.links) <= 1 + apache_masters.LEARNED and len(side.of(wire.Leading)) > 1


@pytest.mark.parametrize("family", [socket.AF_INET, socket.AF_INET6])
def test_owner_of_a_loopback_connection_is_identified(family: socket.AddressFamily) -> None:
    shim = verifier.Verifier()
    with socket.socket(family) as client:  # Java uses IPv6 sockets, even for IPv4 addresses.
        port = shim.listener.getsockname()[1]
        try:
            client.connect(("127.0.0.1" if family is socket.AF_INET else "::ffff:127.0.0.1", port))
        except OSError:
            assert family is socket.AF_INET6, "no loopback"
            return  # This host does not support IPv6.
        select.select([shim.listener], [], [], DEADLINE_S)
        peer, _ = shim.listener.accept()
        assert verifier.find_peer_uid(peer) == os.getuid()
        peer.close()
    shim.listener.close()


def test_other_users_cannot_use_up_shim_connections(monkeypatch: pytest.MonkeyPatch) -> None:
    shim, poll = verifier.Verifier(), select.poll()
    address = shim.listener.getsockname()
    user = [os.getuid() + 1]
    monkeypatch.setattr(verifier, "find_peer_uid", lambda _: user[0])
    intruders = []
    for _ in range(verifier.PEERS + 1):
        intruders.append(socket.create_connection(address))
        shim.handle_readable_socket(shim.listener.fileno(), poll)
    assert not shim.peers and intruders[0].recv(1) == b""
    for user[0] in (os.getuid(), -1):
        intruders.append(socket.create_connection(address))
        shim.handle_readable_socket(shim.listener.fileno(), poll)
    assert len(shim.peers) == 2
    for one in (*intruders, *shim.peers.values(), shim.listener):
        one.close()


def test_connection_owner_is_found_in_one_pass(monkeypatch: pytest.MonkeyPatch) -> None:
    """The connection table is faked, because the test cannot control how many connections the host has."""
    peer: Any = SimpleNamespace(getpeername=lambda: ("127.0.0.1", 0xABCD), getsockname=lambda: ("127.0.0.1", 0x1234))
    line = " 0: 0100007F:{} 0100007F:1234 01 00000000:00000000 00:00000000 00000000 {} 0 1 1 0 20 4 0 10 -1\n"

    def cost(others: int) -> int:
        table = "sl local_address rem_address st\n" + line.format("ABCE", 1) * others + line.format("ABCD", 4711)
        monkeypatch.setattr(verifier, "open", lambda *_, **__: io.StringIO(table), raising=False)
        found: list[int] = []
        work = steps(lambda: found.append(verifier.find_peer_uid(peer)))
        assert found == [4711]
        return work

    assert cost(10_000) < 11 * cost(1_000)
