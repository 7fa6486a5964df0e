"""Every TLS client accepts a CA from plain `openssl req -x509`, although Python 3.13's default context rejects it."""

import socket
import ssl
from pathlib import Path
from typing import Any

import pytest
from support.certificates import Authority
from support.project import ROOT
from support.tls_servers import mutual_context, serve, write_access

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe
from probes import fourletter
from sparkd.util.tls import client_context, server_context


@pytest.fixture
def ca(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Authority:
    """A plain CA. The default context is as strict as in Python 3.13."""
    create = ssl.create_default_context

    def strict(*arguments: Any, **options: Any) -> ssl.SSLContext:
        context = create(*arguments, **options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", strict)
    return Authority(tmp_path, plain=True)


def connect(context: ssl.SSLContext, port: int, name: str = "localhost") -> None:
    with socket.create_connection(("127.0.0.1", port), 60) as connection:
        context.wrap_socket(connection, server_hostname=name).close()


def test_sparkd_accepts_the_ca_and_still_verifies_the_server(ca: Authority, tmp_path: Path) -> None:
    with serve(b"", server_context(ca.issue("server"))) as served:
        connect(client_context(ca.file), served.port)
        for context, name, reason in (
            (ssl.create_default_context(cafile=ca.file), "localhost", "key usage"),
            (client_context(ca.file), "other", "Hostname mismatch"),
            (client_context(Authority(tmp_path, "other").file), "localhost", "certificate verify failed"),
        ):
            with pytest.raises(ssl.SSLCertVerificationError, match=reason):
                connect(context, served.port, name)


def test_the_zookeeper_probe_accepts_the_ca(ca: Authority, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fourletter, "ACCESS_DIR", write_access(tmp_path / "access", ca))
    with serve(b"", mutual_context(ca)) as served:
        assert fourletter.can_connect_with_tls("127.0.0.1", served.port, 60)


def test_the_connect_probe_accepts_the_ca(ca: Authority, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(probe, "_call_grpc_method", lambda *_: None)
    with serve(b"", server_context(ca.issue("server"))) as served:
        assert probe.find_readiness_problem("127.0.0.1", served.port, str(ca.file), timeout_s=60) == ""


def test_only_one_module_uses_the_default_context() -> None:
    """This also covers the scripts that run only on the hosts."""
    folders = ("daemons", "molecule", "plugins", "roles", "templates")
    files = [path for folder in folders for pattern in ("*.py", "*.j2") for path in (ROOT / folder).rglob(pattern)]
    assert {path.resolve() for path in files if "create_default_context" in path.read_text()} == {ROOT / "daemons/sparkd/util/tls.py"}
