"""The checks of an external ZooKeeper ensemble."""

import socket
import ssl
import threading
from contextlib import suppress
from pathlib import Path

import pytest
from support.certificates import Authority

from ansible_collections.spark_ha.standalone.plugins.modules.zookeeper_words import (
    ensemble_access_problem,
    probe_cons_command,
    probe_tls_handshake,
    tls_handshake_problem,
)
from sparkd.localcluster.spec import free_ports


def serve(answer: bytes) -> str:
    """Start a fake server that responds to one command, and return its endpoint."""
    listener = socket.create_server(("127.0.0.1", 0))

    def once() -> None:
        with listener, listener.accept()[0] as connection:
            connection.recv(4)
            connection.sendall(answer)

    threading.Thread(target=once, daemon=True).start()
    return f"127.0.0.1:{listener.getsockname()[1]}"


def test_a_server_that_rejects_cons_counts_as_reached() -> None:
    reached, why = probe_cons_command(serve(b"cons is not executed because it is not in the whitelist.\n"), 5)
    assert reached
    assert "4lw.commands.whitelist" in why


def test_a_server_that_allows_cons() -> None:
    connection = b" /127.0.0.1:40000[0](queued=0,recved=1,sent=0)\n\n"
    assert probe_cons_command(serve(connection), 5) == (True, "")


def test_no_server_is_reachable() -> None:
    (port,) = free_ports(1)
    reached, why = probe_cons_command(f"127.0.0.1:{port}", 5)
    assert not reached
    assert "no server is serving requests from this host" in ensemble_access_problem({"a:2181": (reached, why)}, sessions=True)


def test_an_unreachable_server_is_tolerated_but_one_that_rejects_cons_is_not() -> None:
    assert ensemble_access_problem({"a:2181": (False, "refused"), "b:2181": (True, "")}, sessions=True) == ""
    mute = {"a:2181": (True, "not in the whitelist"), "b:2181": (True, "")}
    assert "a:2181 does not allow the four-letter command cons" in ensemble_access_problem(mute, sessions=True)
    assert ensemble_access_problem(mute, sessions=False) == ""


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_tls_is_detected_without_a_client_certificate(tmp_path: Path, version: ssl.TLSVersion) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(Authority(tmp_path).issue("server"))
    context.verify_mode, context.maximum_version = ssl.CERT_REQUIRED, version
    listener = socket.create_server(("127.0.0.1", 0))

    def once() -> None:
        with listener, listener.accept()[0] as connection, suppress(OSError):
            context.wrap_socket(connection, server_side=True).close()

    threading.Thread(target=once, daemon=True).start()
    result = probe_tls_handshake(f"127.0.0.1:{listener.getsockname()[1]}", 30)
    assert result == (True, "")
    assert tls_handshake_problem({"a:2281": result, "b:2281": (False, "refused")}) == ""


def test_a_port_without_tls_is_reported_with_both_runs() -> None:
    server = serve(b"")
    problem = tls_handshake_problem({server: probe_tls_handshake(server, 30)})
    assert f"{server} does not use TLS" in problem and "zookeeper_tls: false" in problem and "secureClientPort" in problem
