"""The /json/ reader uses the host's credentials, and also reads daemons that still use plain HTTP."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest
from support.certificates import Authority
from support.tls_servers import TOKEN, mutual_context, serve, write_access

from probes import pages
from sparkd.util.tls import server_context

MASTER = b'{"url": "spark://h1:7077", "status": "ALIVE"}'


@pytest.fixture
def ca(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Authority:
    """A CA whose credentials are installed on this host."""
    authority = Authority(tmp_path)
    monkeypatch.setattr(pages, "ACCESS_DIR", write_access(tmp_path / "access", authority))
    return authority


def test_a_master_gets_the_token(ca: Authority) -> None:
    with serve(MASTER, server_context(ca.issue("server")), needs_token=True) as master:
        assert pages.read_master(master.endpoint, 30).status == "ALIVE"


def test_a_worker_gets_the_client_certificate_but_no_token(ca: Authority) -> None:
    with serve(b'{"id": "worker-1"}', mutual_context(ca)) as worker:
        assert pages.fetch_worker_status(worker.endpoint, 30).id == "worker-1"
    assert worker.authorizations == [None]


@pytest.mark.usefixtures("ca")
def test_a_plain_master_is_read_without_the_token() -> None:
    with serve(MASTER) as master:
        assert pages.read_master(master.endpoint, 30).status == "ALIVE"
    assert master.authorizations == [None]


def test_a_host_without_credentials_opens_one_connection(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pages, "ACCESS_DIR", tmp_path / "missing")
    with serve(MASTER) as master:
        pages.read_master(master.endpoint, 30)
    assert len(master.connections) == 1


@pytest.mark.parametrize("defect", ["other CA", "other name", "expired"])
def test_a_server_with_an_invalid_certificate_gets_no_request(ca: Authority, tmp_path: Path, defect: str) -> None:
    key = {
        "other CA": Authority(tmp_path, "other").issue("a"),
        "other name": ca.issue("b", ["other.example"]),
        "expired": ca.issue("c", days=-1),
    }[defect]
    with serve(MASTER, server_context(key)) as master, pytest.raises(pages.PageError, match=r"https://.*CERTIFICATE_VERIFY_FAILED"):
        pages.read_master(master.endpoint, 30)
    assert not master.authorizations


@pytest.mark.parametrize("token", ["other.token.value", f"{TOKEN}\nsecond line"])
def test_the_error_for_a_bad_token_names_the_fix_but_not_the_token(ca: Authority, token: str) -> None:
    (pages.ACCESS_DIR / "token").write_text(token)
    with (
        serve(MASTER, server_context(ca.issue("server")), needs_token=True) as master,
        pytest.raises(pages.PageError, match=r"run site\.yml") as error,
    ):
        pages.read_master(master.endpoint, 30)
    assert token.split()[0] not in str(error.value)


@pytest.mark.usefixtures("ca")
def test_an_unanswered_handshake_is_a_timeout() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server, pytest.raises(pages.PageTimeoutError):
        pages.fetch_body(f"127.0.0.1:{server.getsockname()[1]}", timeout_s=0.2)
