"""The REST client finds the leader, follows it through failovers, and never submits a driver twice."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import socket
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from client_harness import ResponseDropper, closed_port
from support.daemons.cli_masters import Masters
from support.daemons.http_fakes import WORKER, report
from support.fake_time import FakeTime
from support.polling import DEADLINE_S

from sparkd import cli
from sparkd.client import rest as module
from sparkd.client.rest import Client, ClientError, Refused, Token, addresses, connect, new_request_id, request, wait_until_ended
from sparkd.config.files import FileProblem
from sparkd.core.effects import Answer
from sparkd.core.events import WorkerRegistered
from sparkd.core.states import MasterStatus
from sparkd.errors import NotAlive
from sparkd.http.security.auth import BadToken, verify_token
from sparkd.rpc import control

COMMAND = {"kind": "command", "argv": ["true"]}


@pytest.mark.parametrize(("leader", "known"), [(0, True), (1, True), (1, False), (2, False)])
def test_the_leader_is_found_wherever_it_is(leader: int, known: bool) -> None:
    with Masters(3) as masters:
        masters.lead(leader, known)
        driver = Client([closed_port(), *masters.addresses], patience_s=DEADLINE_S).submit(COMMAND, "r1")
        assert driver.startswith("driver-")
        assert [len(daemon.submitted) for daemon in masters.daemons] == [int(index == leader) for index in range(3)]


def test_a_leader_that_is_not_in_the_list_is_followed() -> None:
    with Masters(2) as masters:
        masters.lead(1)
        assert Client(masters.addresses[:1], patience_s=DEADLINE_S).submit(COMMAND, "r1")
        assert masters[1].submitted


def test_apache_master_is_detected_before_the_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "DEAF_S", 0.1)
    monkeypatch.setattr(module, "CONNECT_TIMEOUT_S", 0.3)
    with socket.create_server(("127.0.0.1", 0)) as apache:
        client = Client([closed_port()], patience_s=60, rpc=[apache.getsockname()])
        with pytest.raises(ClientError, match="has a master that is not sparkd"):
            client.drivers()


@contextlib.contextmanager
def sparkd_rpc_port() -> Iterator[tuple[str, int]]:
    """Serve only the RPC port of a sparkd master, as a master does while it starts."""

    async def unused(_: control.Connection) -> None:
        raise AssertionError("the client does not have the cluster secret")

    loop = asyncio.new_event_loop()
    server = loop.run_until_complete(control.serve("127.0.0.1", 0, b"secret", unused))
    thread = threading.Thread(target=loop.run_forever, daemon=True)
    thread.start()
    try:
        yield ("127.0.0.1", server.port)
    finally:
        asyncio.run_coroutine_threadsafe(server.close(), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


def test_a_submission_waits_for_a_master_that_is_starting(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "DEAF_S", 0.0)
    request, refusals = module.request, iter(range(4))

    def starting(address: tuple[str, int], *arguments: Any) -> module.Answer:
        return request(address if next(refusals, None) is None else closed_port(), *arguments)

    monkeypatch.setattr(module, "request", starting)
    with Masters(1) as masters, sparkd_rpc_port() as rpc:
        assert Client(masters.addresses, patience_s=60, rpc=[rpc]).submit(COMMAND, "r1")


def test_a_sparkd_master_without_rest_is_reported_with_the_setting() -> None:
    with sparkd_rpc_port() as rpc, pytest.raises(ClientError, match=r"is a sparkd master.*spark\.master\.rest\.enabled"):
        Client([closed_port()], patience_s=0.2, rpc=[rpc]).drivers()


def test_client_waits_for_a_leader_and_reports_the_reason() -> None:
    messages: list[str] = []
    with Masters(2) as masters:
        masters.lead(None)

        def notice(text: str) -> None:
            messages.append(text)
            masters.lead(1, known=False)

        assert Client(masters.addresses, patience_s=60, notice=notice).submit(COMMAND, "r1")
    assert len(messages) == 1
    assert "STANDBY" in messages[0]


@pytest.fixture
def fake_client_time(monkeypatch: pytest.MonkeyPatch) -> None:
    """Count only the client's pauses towards its timeout, so that every master can respond before a short timeout expires."""
    monkeypatch.setattr("sparkd.client.rest.time", FakeTime())
    monkeypatch.setattr("sparkd.client.rest.request", lambda *arguments: request(*arguments[:5], DEADLINE_S, *arguments[6:]))


@pytest.mark.usefixtures("fake_client_time")
@pytest.mark.parametrize("reply", [b"HTTP/1.0 404 Not Found\r\n\r\n404: Not Found", b"Apache ZooKeeper\n"])
def test_wrong_port_is_reported(reply: bytes) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            with contextlib.suppress(OSError):
                while True:
                    connection, _ = listener.accept()
                    with connection:
                        connection.recv(4096)
                        connection.sendall(reply)

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        with pytest.raises(ClientError, match="this is not a master's REST port") as caught:
            Client([listener.getsockname(), closed_port()], patience_s=0.3).drivers()
        listener.shutdown(socket.SHUT_RDWR)
    thread.join(DEADLINE_S)
    assert ": Connection refused" in str(caught.value)


@pytest.mark.usefixtures("fake_client_time")
def test_timeout_message_lists_the_error_of_each_master() -> None:
    silent = closed_port()
    with Masters(1) as masters:
        masters.lead(None)
        with pytest.raises(ClientError, match=r"no leader responded within 0\.4 s") as caught:
            Client([silent, *masters.addresses], patience_s=0.4).drivers()
    assert "Current state is not alive: STANDBY" in str(caught.value)
    assert f"127.0.0.1:{silent[1]}: " in str(caught.value)
    assert "--masters" in str(caught.value)


def test_failed_write_is_retried_with_the_same_request_id() -> None:
    with Masters(1) as masters:
        masters[0].durable = False
        timer = threading.Timer(0.4, setattr, (masters[0], "durable", True))
        timer.start()
        driver = Client(masters.addresses, patience_s=DEADLINE_S).submit(COMMAND, "the-same")
        again = Client(masters.addresses, patience_s=DEADLINE_S).submit(COMMAND, "the-same")
        timer.join()
        assert driver == again
        assert {request_id for _, request_id in masters[0].submitted} == {"the-same"}


def test_lost_response_is_retried_with_the_same_request_id() -> None:
    dropper = ResponseDropper(2)
    try:
        assert Client([dropper.address], patience_s=DEADLINE_S).submit(COMMAND, "r7") == "driver-1"
    finally:
        dropper.close()
    assert [body["request_id"] for body in dropper.seen] == ["r7"] * 3


def test_unresponsive_master_is_skipped(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "FIRST_ANSWER_TIMEOUT_S", 0.3)
    with socket.create_server(("127.0.0.1", 0)) as silent, Masters(1) as masters:
        assert Client([silent.getsockname()[:2], *masters.addresses], patience_s=DEADLINE_S).submit(COMMAND, "r1")


def test_client_switches_to_the_new_leader() -> None:
    with Masters(2) as masters:
        client = Client(masters.addresses, patience_s=DEADLINE_S)
        client.submit(COMMAND, "r1")
        masters.lead(1)
        client.submit(COMMAND, "r2")
        assert [[request_id for _, request_id in daemon.submitted] for daemon in masters.daemons] == [["r1"], ["r2"]]


def test_rejected_request_is_not_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    requests = []

    def send(*arguments: Any) -> Any:
        requests.append(arguments)
        return request(*arguments[:5], DEADLINE_S, *arguments[6:])

    monkeypatch.setattr("sparkd.client.rest.request", send)
    with Masters(1) as masters:
        client = Client(masters.addresses, patience_s=DEADLINE_S)
        with pytest.raises(Refused, match=r"description\.argv: required when kind is command") as caught:
            client.submit({"kind": "command", "argv": []}, "r1")
        assert caught.value.status == 400
        with pytest.raises(Refused, match="Driver driver-9 was not found"):
            client.driver("driver-9")
        with pytest.raises(Refused):
            client.kill("../../state")
        assert len(requests) == 3


def test_full_queue_fails_the_submission_without_a_retry(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    message, attempts = "The queue is full.", []

    async def reject(*submission: Any) -> Answer:
        attempts.append(submission)
        return Answer(0, False, message, full=True)

    with Masters(2) as masters:
        monkeypatch.setattr(masters[0], "submit", reject)
        with pytest.raises(Refused) as caught:
            Client(masters.addresses, patience_s=DEADLINE_S).submit(COMMAND, "r1")
        assert (caught.value.status, str(caught.value), len(attempts)) == (429, message, 1)
        assert cli.run(["submit", "--masters", masters.text, "--", "true"]) == 1
        assert message in capsys.readouterr().err and len(attempts) == 2


@pytest.mark.parametrize("uncertain", [False, True])
def test_a_submission_that_may_be_stored_fails_with_its_request_id(uncertain: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    errors = [NotAlive(MasterStatus.STANDBY, None, uncertain)]

    async def fail(*_: Any) -> Answer:
        raise errors.pop() if errors else NotAlive(MasterStatus.STANDBY, None)

    with Masters(1) as masters:
        monkeypatch.setattr(masters[0], "submit", fail)
        monkeypatch.setattr("sparkd.client.rest.request", lambda *arguments: request(*arguments[:5], DEADLINE_S, *arguments[6:]))
        with pytest.raises(ClientError, match="no leader responded") as caught:
            Client(masters.addresses, patience_s=0.3).submit(COMMAND, "r1")
        assert ("--request-id r1" in str(caught.value)) is uncertain


def test_tokens() -> None:
    key = bytes(range(32))
    with Masters(1, open_to_all=False, token_key=key, allowed=()) as masters:
        with pytest.raises(Refused, match="--token-file or SPARKD_TOKEN_FILE") as caught:
            Client(masters.addresses, patience_s=DEADLINE_S).drivers()
        assert caught.value.status == 401
        assert Client(masters.addresses, Token(key=key), patience_s=DEADLINE_S).drivers() == []
        with pytest.raises(Refused):
            Client(masters.addresses, Token(key=bytes(32)), patience_s=DEADLINE_S).drivers()
        ready = Token(key=key).header()["Authorization"].removeprefix("Bearer ")
        assert Client(masters.addresses, Token(ready=ready), patience_s=DEADLINE_S).drivers() == []


def test_signed_token_expires() -> None:
    key = bytes(range(32))
    token = Token(key=key).header(now_s=1000.0)["Authorization"].removeprefix("Bearer ")
    verify_token(token, key, 1000.0 + module.TOKEN_LIFE_S - 1)
    with pytest.raises(BadToken):
        verify_token(token, key, 1000.0 + module.TOKEN_LIFE_S + 3600)


def test_a_token_file_holds_a_key_or_a_token(tmp_path: Path) -> None:
    path = tmp_path / "token"

    def write(text: str, mode: int = 0o600) -> None:
        path.write_text(text)
        path.chmod(mode)

    write("aaaaaaaa.bbbbbbbb.cccccccc\n")
    assert Token.read(path).header() == {"Authorization": "Bearer aaaaaaaa.bbbbbbbb.cccccccc"}
    write(base64.urlsafe_b64encode(bytes(40)).decode())
    verify_token(Token.read(path).header()["Authorization"].removeprefix("Bearer "), bytes(40), time.time())
    write("no key at all, this")
    with pytest.raises(FileProblem, match="neither a token"):
        Token.read(path)
    write("aaaaaaaa.bbbb bbb.cccccccc\n")
    with pytest.raises(FileProblem, match="not a valid token"):
        Token.read(path)
    write("aaaaaaaa.bbbbbbbb.cccccccc\n", 0o644)
    with pytest.raises(FileProblem, match="other users can read"):
        Token.read(path)


def test_precedence_of_master_address_sources(tmp_path: Path) -> None:
    (tmp_path / "spark-defaults.conf").write_text("spark.master spark://h1:7077,h2:7077\n")
    environ = {"SPARK_CONF_DIR": str(tmp_path)}
    assert connect("", environ).masters == (("h1", 6066), ("h2", 6066))
    assert connect("", {**environ, "SPARKD_MASTERS": "h3:1,h4"}).masters == (("h3", 1), ("h4", 6066))
    assert connect("h5", {**environ, "SPARKD_MASTERS": "h3:1"}).masters == (("h5", 6066),)
    assert connect("spark://h6:7077,[::1]:7078", {}).masters == (("h6", 6066), ("::1", 6066))
    assert connect("", {}).masters == (("127.0.0.1", 6066),)
    with pytest.raises(ClientError, match="--masters"):
        connect("h1:x", {})
    with pytest.raises(ClientError, match="SPARKD_MASTERS"):
        connect("", {"SPARKD_MASTERS": ","})
    with pytest.raises(ClientError, match="SPARKD_TOKEN_FILE"):
        connect("h1", {"SPARKD_TOKEN_FILE": str(tmp_path / "gone")})
    assert addresses("http://h1:6066/,h1:6066") == (("h1", 6066),)


def test_a_driver_is_followed_through_a_failover() -> None:
    messages: list[str] = []
    with Masters(2) as masters:
        masters[0].handle(WorkerRegistered(WORKER))
        client = Client(masters.addresses, patience_s=DEADLINE_S)
        driver = client.submit({**COMMAND, "memory_mb": 64}, "r1")
        pauses = 0

        def pause(_: float) -> None:
            nonlocal pauses
            pauses += 1
            if pauses == 1:
                masters.lead(None)
                masters[1].core = masters[0].core  # The next leader recovers the stored state.
                threading.Timer(0.3, masters.lead, (1,)).start()
            elif pauses == 2:
                masters[1].handle(report(driver, "FINISHED", 1, exit_code=0))

        row = wait_until_ended(client, driver, messages.append, sleep=pause)
    assert row["state"] == "FINISHED"
    assert (messages, pauses) == (["RUNNING", "FINISHED"], 2)


def test_request_ids_differ() -> None:
    assert len({new_request_id() for _ in range(100)}) == 100


@pytest.mark.usefixtures("fake_client_time")
def test_a_client_that_reaches_only_a_standby_names_the_leader() -> None:
    with Masters(2) as masters:
        masters.lead(1)
        standby, leader = masters.addresses
        with pytest.raises(ClientError, match=f"the leader is 127.0.0.1:{leader[1]}, which this client cannot reach") as caught:
            Client([standby], patience_s=1, routes={leader: closed_port()}).drivers()
    assert "state store" not in str(caught.value)
