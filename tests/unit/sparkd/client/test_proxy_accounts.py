"""`sparkd proxy` serves only its own account and the allowed accounts."""

from __future__ import annotations

import contextlib
import os
import pwd
import socket
import struct
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from client_harness import closed_port, create, proxy
from support.daemons.cli_masters import Masters
from support.polling import DEADLINE_S

from sparkd import cli
from sparkd.client import local_peers
from sparkd.up import free_ports

NOBODY = pwd.getpwnam("nobody").pw_uid
#: The listener's address and the address to which the client connects. A JVM connects as in the last case.
ADDRESSES = [("127.0.0.1", "127.0.0.1"), ("::1", "::1"), ("127.0.0.1", "::ffff:127.0.0.1")]
CLIENT = """\
import http.client, sys
connection = http.client.HTTPConnection(sys.argv[1], int(sys.argv[2]))
connection.request("GET", "/sparkd/v1/drivers", headers={"Host": "localhost"})
response = connection.getresponse()
print(response.status, response.read().decode())
"""


def listen(host: str) -> socket.socket:
    return socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET)


@pytest.fixture(params=ADDRESSES, ids=lambda hosts: hosts[1])
def hosts(request: pytest.FixtureRequest) -> tuple[str, str]:
    if ":" in request.param[1]:
        try:
            listen("::1").close()
        except OSError:
            pytest.skip("not applicable: this machine has no IPv6")
    return request.param


@contextlib.contextmanager
def proxy_command(masters: Masters, host: str, *options: str) -> Iterator[int]:
    """Run `sparkd proxy`, and yield its port."""
    (port,) = free_ports(1)
    address = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    command = [sys.executable, "-m", "sparkd.cli", "proxy", "--listen", address, "--masters", masters.text, *options]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
        try:
            assert process.stderr.readline().startswith("listening on")
            yield port
        finally:
            process.terminate()


def get(python: str, uid: int, host: str, port: int) -> str:
    """Return the status and the body of an account's request."""
    return subprocess.check_output([python, "-I", "-c", CLIENT, host, str(port)], user=uid, cwd="/", text=True, timeout=DEADLINE_S)


def test_by_default_another_account_is_rejected_by_name(other_users, hosts: tuple[str, str]) -> None:
    with Masters(1) as masters, proxy_command(masters, hosts[0]) as port:
        own, other = [get(other_users.python, uid, hosts[1], port) for uid in (0, NOBODY)]
    assert own.startswith("200")
    assert other.startswith("403") and "--allow-user nobody" in other


@pytest.mark.extra
@pytest.mark.parametrize(
    ("options", "expected"), [("--allow-user nobody --allow-user 61001", ["200", "200", "403"]), ("--allow-all-users", ["200"] * 3)]
)
def test_options_allow_other_accounts(other_users, options: str, expected: list[str]) -> None:
    with Masters(1) as masters, proxy_command(masters, "127.0.0.1", *options.split()) as port:
        assert [get(other_users.python, uid, "127.0.0.1", port)[:3] for uid in (NOBODY, 61001, 61002)] == expected


@pytest.mark.parametrize("reset", [False, True])
def test_a_peer_that_has_closed_its_socket_has_no_account(hosts: tuple[str, str], reset: bool) -> None:
    with (
        listen(hosts[0]) as server,
        socket.create_connection((hosts[1], server.getsockname()[1])) as client,
        server.accept()[0] as accepted,
    ):
        assert local_peers.peer_uid(accepted) == os.geteuid()
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", reset, 0))
        client.close()
        assert local_peers.peer_uid(accepted) is None


def test_an_unidentified_peer_submits_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(local_peers, "TABLES", ())
    with Masters(1) as masters, proxy(masters.addresses) as address:
        answer = create(address)
        assert (answer.status, len(masters[0].submitted)) == (403, 0)
    assert "--allow-all-users" in answer.body["message"]


def test_the_proxy_does_not_start_without_socket_tables_or_with_an_unknown_account(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    command = ["proxy", "--listen", "{}:{}".format(*closed_port()), "--masters", "{}:{}".format(*closed_port())]
    assert cli.run([*command, "--allow-user", "no-such-account"]) == 2
    assert "no account 'no-such-account'" in capsys.readouterr().err
    monkeypatch.setattr(local_peers, "TABLES", (tmp_path / "missing",))
    assert cli.run(command) == 2
    assert "--allow-all-users" in capsys.readouterr().err
