"""Test the fence against faulty and unresponsive fake servers. test_coordination_zookeeper.py tests it against real ZooKeeper."""

from __future__ import annotations

import contextlib
import os
import socket
import struct
import time
from collections.abc import Iterator

import pytest
from scripted_zookeeper import SESSION, Server, answer, stat, usual
from support.fake_time import FakeTime
from support.polling import DEADLINE_S

from sparkd import fence
from sparkd.coordination.zookeeper import latch_record, minimal_client
from sparkd.localcluster.spec import free_ports


@contextlib.contextmanager
def serving(*servers: Server) -> Iterator[latch_record.LatchRecord]:
    """Yield the latch record of a dead process that points to these servers."""
    hosts = ",".join(f"127.0.0.1:{server.port}" for server in servers)
    yield latch_record.LatchRecord(session=SESSION, latch="/a/b", zookeeper=hosts, pid=os.getpid(), start=1, boot="x")
    for server in servers:
        server.close()


def delete(record: latch_record.LatchRecord, limit_s: float = DEADLINE_S, secret: str = "") -> str:
    """Run the fence's delete step and return its result."""
    return fence._delete_latch(record, secret, time.monotonic() + limit_s)[0]


def test_the_fence_authenticates_checks_deletes_and_closes_in_order() -> None:
    server = Server(usual)
    with serving(server) as record:
        assert delete(record, secret="s") == "fenced"
        end = time.monotonic() + DEADLINE_S
        while minimal_client._CLOSE not in server.asked and time.monotonic() < end:
            time.sleep(0.005)
    assert server.asked == [minimal_client._AUTH, minimal_client._EXISTS, minimal_client._DELETE, minimal_client._CLOSE]


@pytest.mark.parametrize("session", [-2, 0x7FFFFFFFFFFFFFFF])
def test_a_node_of_another_session_is_not_deleted(session: int) -> None:
    server = Server(lambda operation, xid: [answer(xid, 0, stat(session))])
    with serving(server) as record:
        assert delete(record) == "already gone"
    assert minimal_client._DELETE not in server.asked


def test_a_missing_node_is_already_gone() -> None:
    """The node may disappear before the ownership check, or between that check and the delete."""
    for when in (minimal_client._EXISTS, minimal_client._DELETE):
        server = Server(lambda operation, xid, when=when: [answer(xid, -101)] if operation == when else usual(operation, xid))  # type: ignore[misc]
        with serving(server) as record:
            assert delete(record) == "already gone"


@pytest.mark.parametrize("error", [-102, -115])
def test_a_wrong_secret_is_reported_as_denied(error: int) -> None:
    server = Server(lambda operation, xid: [answer(xid, error)] if operation == minimal_client._DELETE else usual(operation, xid))
    with serving(server) as record:
        assert delete(record) == "denied"


def test_a_delete_with_a_lost_response_is_reported_as_fenced() -> None:
    """The first server applies the delete and disconnects. The second server then reports that the node is missing."""
    done: list[int] = []

    def respond(operation: int, xid: int) -> list[bytes] | None:
        if operation == minimal_client._DELETE:
            done.append(xid)
            return None
        return [answer(xid, -101)] if done else usual(operation, xid)

    with serving(Server(respond), Server(respond)) as record:
        assert delete(record) == "fenced"
    assert len(done) == 1


@pytest.mark.parametrize(
    "bad",
    [
        Server(usual, first=struct.pack(">iiqi16s", 0, 0, 0, 16, bytes(16))),  # The server rejects the session.
        Server(usual, first=b"short"),
        Server(lambda operation, xid: None),
        Server(lambda operation, xid: [b"x"]),
        Server(lambda operation, xid: [answer(xid, 0, b"too short for a Stat")]),
        Server(lambda operation, xid: [answer(xid, -4)]),
        Server(lambda operation, xid: [answer(xid, 0, bytes(100_000))]),
    ],
)
def test_a_faulty_server_is_skipped(bad: Server) -> None:
    with serving(bad, Server(usual)) as record:
        assert delete(record) == "fenced"


def test_an_unresponsive_server_is_skipped() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent, serving(Server(usual)) as record:
        record.zookeeper += f",127.0.0.1:{silent.getsockname()[1]}"
        assert delete(record) == "fenced"


def test_the_fence_gives_up_at_its_time_limit_without_a_server(monkeypatch: pytest.MonkeyPatch) -> None:
    (port,) = free_ports(1)
    record = latch_record.LatchRecord(session=1, latch="/a", zookeeper=f"127.0.0.1:{port}", pid=1, start=1, boot="x")
    clock = FakeTime()
    monkeypatch.setattr(fence, "time", clock)
    assert fence._delete_latch(record, "", clock.monotonic() + 0.3)[0] == "given up"
    assert clock.slept_s == pytest.approx(0.3, abs=0.1)


def test_connect_strings_support_default_ports_and_ipv6() -> None:
    assert sorted(minimal_client.shuffled_server_addresses("a:1, b,[::1]:3,[::2]")) == [("::1", 3), ("::2", 2181), ("a", 1), ("b", 2181)]
