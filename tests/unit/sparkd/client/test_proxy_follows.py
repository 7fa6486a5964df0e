"""The proxy adds the token, follows the leader, and never repeats a request that may have taken effect."""

from __future__ import annotations

import json
import socket
import threading
from typing import Any

import pytest
from client_harness import CREATE, KEY, ResponseDropper, closed_port, create, proxy
from support.daemons.cli_masters import Masters
from support.polling import DEADLINE_S

from sparkd import cli
from sparkd.client.proxy import BODY_LIMIT, Proxy
from sparkd.client.rest import request


def test_proxy_adds_the_token() -> None:
    with Masters(1, open_to_all=False, token_key=KEY, allowed=()) as masters:
        assert request(masters.addresses[0], "GET", "/sparkd/v1/drivers").status == 401
        with proxy(masters.addresses) as address:
            answer = create(address, {"Authorization": "Bearer something of the client's own"})
            assert (answer.status, answer.body["success"]) == (200, True)
            status = request(address, "GET", f"/v1/submissions/status/{answer.body['submissionId']}")
            assert status.body["driverState"] == "SUBMITTED"


def test_only_local_host_names_are_forwarded() -> None:
    local = ["127.0.0.1:6066", "[::1]:6066", "LOCALHOST.", "laptop:6066", "host.docker.internal:6066"]
    foreign = ["pages.example:6066", "localhost.pages.example", "127.0.0.1.pages.example.", "[broken"]
    with Masters(1) as masters, proxy(masters.addresses) as address:
        found = {host: request(address, "GET", "/sparkd/v1/drivers", headers={"Host": host}).status for host in local + foreign}
    assert found == dict.fromkeys(local, 200) | dict.fromkeys(foreign, 403)


@pytest.mark.parametrize("known", [True, False])
def test_the_leader_is_followed(known: bool) -> None:
    with Masters(2, open_to_all=False, token_key=KEY, allowed=()) as masters, proxy([closed_port(), *masters.addresses]) as address:
        masters.lead(1, known)
        assert create(address).body["success"] is True
        masters.lead(0, known)
        assert create(address).body["success"] is True
        assert [len(daemon.submitted) for daemon in masters.daemons] == [1, 1]


def test_request_waits_for_a_leader() -> None:
    with Masters(2, open_to_all=False, token_key=KEY, allowed=()) as masters, proxy(masters.addresses, 20.0) as address:
        masters.lead(None)
        threading.Timer(0.5, masters.lead, (1,)).start()
        assert create(address).body["success"] is True
        assert len(masters[1].submitted) == 1


def test_last_response_is_forwarded_after_the_timeout() -> None:
    with Masters(1) as masters:
        masters.lead(None)
        with proxy(masters.addresses, 0.3) as address:
            answer = create(address)
            assert answer.body["success"] is False
            assert "Current state is not alive: STANDBY" in answer.body["message"]
    with proxy([closed_port()], 0.3) as address:
        answer = create(address)
        assert answer.status == 502
        assert answer.body["action"] == "ErrorResponse"


def test_submission_is_not_retried_after_a_lost_response() -> None:
    dropper = ResponseDropper(1)
    try:
        with proxy([dropper.address], 5.0) as address:
            answer = create(address)
            assert answer.status == 502
            assert "may have taken effect" in answer.body["message"]
            assert len(dropper.seen) == 1
    finally:
        dropper.close()


def test_status_without_a_leader_does_not_look_like_an_unknown_driver() -> None:
    with Masters(1) as masters, proxy(masters.addresses, 0.3) as address:
        masters.lead(None)
        answer = request(address, "GET", "/v1/submissions/status/driver-1")
    assert (answer.status, answer.body["action"], "submissionId" in answer.body) == (503, "ErrorResponse", False)


@pytest.mark.parametrize(("method", "path"), [("GET", "/sparkd/v1/drivers"), ("POST", "/v1/submissions/kill/driver-1")])
def test_idempotent_request_is_retried_after_a_lost_response(method: str, path: str) -> None:
    dropper = ResponseDropper(2)
    try:
        with proxy([dropper.address], 5.0) as address:
            assert request(address, method, path).status == 200
            assert len(dropper.seen) == 3
    finally:
        dropper.close()


@pytest.mark.parametrize("headers", [{"Origin": "http://evil.example"}, {"Sec-Fetch-Site": "cross-site"}, {"Origin": "null"}])
def test_browser_requests_are_rejected(headers: dict[str, str]) -> None:
    with Masters(1) as masters, proxy(masters.addresses) as address:
        assert create(address, headers).status == 403
        assert not masters[0].submitted


def test_oversized_body_is_rejected() -> None:
    with Masters(1) as masters, proxy(masters.addresses) as address:
        answer = request(address, "POST", "/v1/submissions/create", {"x": "y" * BODY_LIMIT})
        assert answer.status == 413
        assert not masters[0].submitted


def test_it_listens_on_loopback_only(capsys: pytest.CaptureFixture[str]) -> None:
    for listen in ("0.0.0.0:6066", "192.168.7.1:6066", "nonsense:x"):
        assert cli.run(["proxy", "--listen", listen, "--masters", "h1:6066"]) == 2
        assert "loopback" in capsys.readouterr().err
    assert cli.run(["proxy", "--listen", "127.0.0.1:6066", "--masters", "127.0.0.1:6066"]) == 2
    assert "would forward to itself" in capsys.readouterr().err
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port: Any = taken.getsockname()[1]
        assert cli.run(["proxy", "--listen", f"127.0.0.1:{port}", "--masters", "h1:6066"]) == 1
        assert json.dumps(capsys.readouterr().err).count("\\n") == 1


def test_unlimited_retries_end_when_the_client_disconnects(monkeypatch: pytest.MonkeyPatch) -> None:
    handle, ended = Proxy._authorize_and_forward, threading.Event()

    async def observed(self: Proxy, incoming: Any) -> Any:
        try:
            return await handle(self, incoming)
        finally:
            ended.set()

    monkeypatch.setattr(Proxy, "_authorize_and_forward", observed)
    with proxy([closed_port()], patience_s=float("inf")) as address:
        with pytest.raises(TimeoutError):
            request(address, "POST", "/v1/submissions/create", CREATE, timeout_s=0.5)
        assert ended.wait(DEADLINE_S)
