"""TLS to ZooKeeper without a server: kazoo's socket handling, the latch record, and the fence's imports."""

from __future__ import annotations

import json
import socket
import ssl
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support.certificates import Authority

from sparkd.coordination.api import Misconfigured
from sparkd.coordination.zookeeper import latch_record
from sparkd.coordination.zookeeper.kazoo_patches import Client
from sparkd.coordination.zookeeper.tls import load_zookeeper_tls_context
from sparkd.settings import RecoverySettings, TlsFiles
from sparkd.util.tls import client_context, server_context


@pytest.fixture
def sockets(tmp_path: Path) -> Iterator[tuple[ssl.SSLSocket, ssl.SSLSocket]]:
    """The client's and the server's end of a TLS connection."""
    ca = Authority(tmp_path)
    near, far = socket.socketpair()
    with ThreadPoolExecutor(1) as pool:
        accepted = pool.submit(server_context(ca.issue("server")).wrap_socket, far, server_side=True)
        with client_context(ca.file).wrap_socket(near, server_hostname="localhost") as client, accepted.result() as server:
            yield client, server


def test_select_reports_a_response_that_is_already_decrypted(sockets: tuple[ssl.SSLSocket, ssl.SSLSocket]) -> None:
    client, server = sockets
    handler = Client("127.0.0.1:1", 4.0).kazoo.handler
    server.sendall(b"onetwo")
    assert client.recv(3) == b"one"
    assert handler.select([client], [], [], 0)[0] == [client]
    assert client.recv(3) == b"two"
    assert handler.select([client], [], [], 0)[0] == []


def test_dropping_a_connection_does_not_turn_tls_off(sockets: tuple[ssl.SSLSocket, ssl.SSLSocket]) -> None:
    connection = Client("127.0.0.1:1", 4.0).connection
    connection._socket = sockets[0]
    assert connection.drop_server_connection()
    assert sockets[0].cipher() is not None
    # A TLS read would send an alert to the closed peer, which raises BrokenPipeError in newer Pythons.
    assert socket.socket.recv(sockets[1], 1) == b""


def test_a_missing_file_is_a_configuration_error(tmp_path: Path) -> None:
    with pytest.raises(Misconfigured, match=f"tls.caFile \\({tmp_path}/missing\\)"):
        load_zookeeper_tls_context(RecoverySettings(zookeeper_tls=TlsFiles(tmp_path / "missing")))


def record(tls: latch_record.TlsPaths | None) -> bytes:
    return latch_record.serialize_record(latch_record.LatchRecord.create_for_current_process(7, "/spark/a-latch-1", "127.0.0.1:1", tls))


@pytest.mark.parametrize("tls", [None, (None, None), (Path("/ca.pem"), None), (Path("/ca.pem"), Path("/key.pem"))])
def test_the_latch_record_keeps_the_tls_files(tls: latch_record.TlsPaths | None) -> None:
    assert latch_record.parse(record(tls)).tls == tls
    assert ("tls" in json.loads(record(tls))) == (tls is not None)


@pytest.mark.parametrize("tls", [None, "yes", {"ca_file": 5}])
def test_a_latch_record_with_invalid_tls_files_is_rejected(tls: object) -> None:
    with pytest.raises(latch_record.BadRecord):
        latch_record.parse(json.dumps(json.loads(record(None)) | {"tls": tls}).encode())


def test_the_fence_starts_without_cryptographic_libraries() -> None:
    program = "import sys, sparkd.cli, sparkd.commands.daemons, sparkd.fence; print(*sys.modules)"
    modules = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout.split()
    assert not {"ssl", "cryptography", "bcrypt"} & set(modules)
