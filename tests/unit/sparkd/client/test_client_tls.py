"""The REST client, `sparkd proxy` and `sparkd token` work with masters that use TLS and roles."""

from __future__ import annotations

import base64
import dataclasses
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from client_harness import create, proxy
from support.daemons.cli_masters import Masters
from support.daemons.secure_web import KEY, SecureWeb, basic
from support.polling import DEADLINE_S

from sparkd import cli
from sparkd.client import connections, logs
from sparkd.client.rest import ClientError, connect, request
from sparkd.http.security import access
from sparkd.http.security.auth import Authenticator, BadToken, Identity, Role, verify_token
from sparkd.settings import RestSettings, TlsFiles
from sparkd.util.tls import client_context

COMMAND = {"kind": "command", "argv": ["true"]}


@pytest.fixture
def secure(tmp_path: Path) -> SecureWeb:
    return SecureWeb(tmp_path)


@pytest.fixture
def masters(secure: SecureWeb) -> Iterator[Masters]:
    with Masters(2, open_to_all=False, token_key=KEY, tls=TlsFiles(secure.ca.file, secure.master_key)) as found:
        yield found


@pytest.fixture
def environ(secure: SecureWeb, tmp_path: Path) -> dict[str, str]:
    key_file = tmp_path / "rest.key"
    key_file.touch(0o600)
    key_file.write_bytes(base64.urlsafe_b64encode(KEY))
    return {"SPARKD_CA_FILE": str(secure.ca.file), "SPARKD_TOKEN_FILE": str(key_file)}


@pytest.mark.parametrize("scheme", ["https://", "", "spark://"])
def test_ca_file_turns_on_tls(environ: dict[str, str], scheme: str) -> None:
    assert connect(f"{scheme}h1:7077", environ).tls is not None
    assert connect("http://h1", environ).tls is None


def test_client_follows_the_leader_and_reuses_its_connection(masters: Masters, environ: dict[str, str]) -> None:
    masters.lead(1)
    masters[0].led_by = dataclasses.replace(masters[0].led_by, rest=f"https://127.0.0.1:{masters.addresses[1][1]}")
    client = connect(f"https://127.0.0.1:{masters.addresses[0][1]}", environ)
    assert len({client.submit(COMMAND, f"r{number}") for number in range(5)}) == 5
    assert client.tls.context.session_stats()["connect"] == 2  # One handshake with the standby, and one with the leader.
    masters.run(masters.running[1].close())
    masters.lead(0)
    assert client.submit(COMMAND, "after the failover") and masters[0].submitted


def test_errors_name_the_setting(masters: Masters, environ: dict[str, str], secure: SecureWeb) -> None:
    address = f"127.0.0.1:{masters.addresses[0][1]}"
    with Masters(1) as plain:
        for text, given, message in (
            (f"https://{address}", {}, "^127.*certificate was rejected.*SPARKD_CA_FILE"),
            (address, {}, "requires TLS.*SPARKD_CA_FILE"),
            (address, {"SPARKD_CA_FILE": str(secure.ca.file)}, "SPARKD_TOKEN_FILE"),
            (address, {"SPARKD_CA_FILE": str(secure.users)}, "SPARKD_CA_FILE.*no PEM certificate"),
            (f"https://{address},http://{address}", environ, "mix http:// and https://"),
            (plain.text, environ, "^127.*does not use TLS"),
        ):
            with pytest.raises(ClientError, match=message):
                connect(text, given).drivers()


def test_credentials_are_not_sent_without_tls_to_a_secure_master(
    secure: SecureWeb, environ: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    received: list[str | None] = []
    require_tls = access.require_tls_middleware

    def recording(*arguments: Any, **options: Any) -> Any:
        inner = require_tls(*arguments, **options)

        @web.middleware
        async def middleware(request: web.Request, handler: Any) -> web.StreamResponse:
            received.append(request.headers.get("Authorization"))
            return await inner(request, handler)

        return middleware

    monkeypatch.setattr(access, "require_tls_middleware", recording)
    monkeypatch.setattr(connections, "_plain_until", {}, raising=False)
    with Masters(1, open_to_all=False, token_key=KEY, tls=TlsFiles(secure.ca.file, secure.master_key)) as masters:
        assert cli.run(["list", "--masters", masters.text, "--token-file", environ["SPARKD_TOKEN_FILE"]]) == 1
        assert "SPARKD_CA_FILE" in capsys.readouterr().err
        client = connect(f"http://{masters.text}", environ)
        with pytest.raises(ClientError, match="requires TLS"):
            logs.read_chunk(client, logs.Process("driver-1"), "stdout")
        client.each("/leader")
        assert request(masters.addresses[0], "GET", "/", headers=basic("otto")).status == 400
        with proxy(masters.addresses) as address:
            assert "requires TLS" in create(address).body["message"]
    assert set(received) == {None}


def test_proxy_forwards_over_tls(masters: Masters, secure: SecureWeb) -> None:
    masters.lead(1)
    with proxy(masters.addresses, tls=secure.context()) as address:
        assert create(address).body["success"] is True
    with proxy(masters.addresses, tls=client_context(None)) as address:
        assert "SPARKD_CA_FILE" in create(address).body["message"]


def test_viewer_token_can_list_but_not_kill(
    masters: Masters, environ: dict[str, str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert cli.run(["token", "--subject", "grafana", "--lifetime", "1h", "--key-file", environ["SPARKD_TOKEN_FILE"]]) == 0
    token, token_file = capsys.readouterr().out, tmp_path / "token"
    token_file.touch(0o600)
    token_file.write_text(token)
    gate = Authenticator(RestSettings(token_key=KEY))
    assert gate.identify_client("", {"Authorization": f"Bearer {token.strip()}"}) == Identity("grafana", Role.VIEWER)
    with pytest.raises(BadToken, match="expired"):
        verify_token(token.strip(), KEY, 1e11)
    options = ["--masters", masters.text, "--ca-file", environ["SPARKD_CA_FILE"], "--token-file", str(token_file)]
    assert cli.run(["list", *options]) == 0
    assert cli.run(["kill", "driver-1", *options]) == 1
    assert "grafana has the role viewer.): pass an operator's token" in capsys.readouterr().err
    assert cli.run(["token", "--subject", "a", "--key-file", str(token_file)]) == 2
    assert "does not contain a signing key" in capsys.readouterr().err


def test_leader_pid_uses_the_credentials_in_cluster_json(
    masters: Masters, environ: dict[str, str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    masters.lead(1)
    listed = [{"rest": f"https://{host}:{port}", "pid": pid} for pid, (host, port) in enumerate(masters.addresses, 100)]
    path = tmp_path / "cluster.json"
    path.write_text(json.dumps({"masters": listed, "token_key_file": environ["SPARKD_TOKEN_FILE"], "ca_file": environ["SPARKD_CA_FILE"]}))
    assert cli.run(["state", "--leader-pid", str(path)]) == 0
    assert capsys.readouterr().out == "101\n"


def test_a_route_changes_the_address_but_not_the_verified_name(secure: SecureWeb, environ: dict[str, str]) -> None:
    files = TlsFiles(secure.ca.file, secure.ca.issue("named", ["m1.invalid"]))
    with Masters(1, open_to_all=False, token_key=KEY, tls=files) as masters:
        environ["SPARKD_CONNECT_TO"] = f"m1.invalid:6066={masters.text}, m2.invalid={masters.text}"
        client, wrong = (connect(name, environ, patience_s=DEADLINE_S) for name in ("m1.invalid", "m2.invalid"))
        assert client.submit(COMMAND, "r1")
        with pytest.raises(ClientError, match="mismatch"):
            wrong.drivers()
        for each, status in ((client, 200), (wrong, 502)):
            with proxy(each.masters, token=each.token, tls=each.tls.context, routes=each.routes) as address:
                assert create(address).status == status
        assert len(masters[0].submitted) == 2
    with pytest.raises(ClientError, match="SPARKD_CONNECT_TO: 'm1' is not valid"):
        connect("m1", {"SPARKD_CONNECT_TO": "m1"})
