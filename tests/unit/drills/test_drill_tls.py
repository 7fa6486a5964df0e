"""The drill programs on a secure cluster."""

import argparse
import json
import pwd
import socket
import subprocess
import sys
import threading
from contextlib import ExitStack, closing
from pathlib import Path

import drill_drivers
import observer
import pytest
from drill_pages import Credentials, tls_context
from support.certificates import Authority
from support.drills.drill_servers import FILES, http, lines, tcp
from support.tls_servers import TOKEN, mutual_context, serve, write_access

from sparkd.util.tls import server_context

COUNTS = dict.fromkeys(("aliveworkers", "cores", "coresused", "memoryused"), 0)
LISTS: dict[str, list[str]] = {name: [] for name in ("workers", "activeapps", "activedrivers", "completeddrivers")}
PAGE = json.dumps({"status": "ALIVE", "epoch": 7, **COUNTS, **LISTS}).encode()


@pytest.fixture
def ca(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Authority:
    monkeypatch.setattr(observer, "TIMEOUT_S", 60.0)
    monkeypatch.setattr(observer, "WHOLE_S", 60.0)
    return Authority(tmp_path)


@pytest.fixture
def access(tmp_path: Path, ca: Authority) -> Path:
    return write_access(tmp_path / "access", ca)


def test_the_observer_keeps_its_connection_and_detects_a_stopped_master(ca: Authority, access: Path) -> None:
    with serve(PAGE, server_context(ca.issue("server")), needs_token=True) as master:
        session = observer.TlsSession("127.0.0.1", master.port, Credentials.load_credentials(ca.file, access / "token"))
        assert [observer.query_master("", 0, True, session)["epoch"] for _ in range(3)] == [7, 7, 7]
        assert len(master.connections) == 1
        master.disconnect()
        assert observer.query_master("", 0, True, session)["status"] == "ALIVE"
        master.disconnect()
    # The drill's checks treat only a refused connection as proof that a master is down.
    assert "ConnectionRefused" in observer.query_master("", 0, True, session)["error"]


def test_a_rejected_token_is_recorded_without_its_value(ca: Authority) -> None:
    with (
        serve(PAGE, server_context(ca.issue("server")), needs_token=True) as master,
        closing(observer.TlsSession("127.0.0.1", master.port, Credentials(tls_context(ca.file), "wrong"))) as session,
    ):
        assert observer.query_master("", 0, False, session) == {"status": None, "error": "ValueError: HTTP 401"}


def test_zookeeper_is_polled_with_a_client_certificate(ca: Authority, access: Path) -> None:
    with mutual_context(ca).wrap_socket(socket.create_server(("127.0.0.1", 0)), server_side=True) as server:

        def respond() -> None:
            with server.accept()[0] as connection:
                connection.sendall(b"Zxid: 0x1\nMode: leader\n" if connection.recv(4) == b"srvr" else b"")

        threading.Thread(target=respond, daemon=True).start()
        context = tls_context(ca.file, access / "zookeeper.pem")
        assert observer.query_zookeeper_server("127.0.0.1", server.getsockname()[1], context) == {"mode": "leader", "zxid": "0x1"}


def test_the_observer_reads_root_only_credentials_and_then_switches_user(other_users, ca: Authority, access: Path) -> None:
    access.chmod(0o700)
    with serve(PAGE, server_context(ca.issue("server")), needs_token=True) as master:
        other_users.directory.chmod(0o777)
        out = other_users.directory / "observer.jsonl"
        options = [f"--master=a={master.endpoint}", f"--web-access={access}", "--user=nobody", f"--out={out}"]
        with subprocess.Popen([sys.executable, str(FILES / "observer.py"), *options, "--seconds=60"]) as process:
            while process.poll() is None and len(master.authorizations) < 3:
                threading.Event().wait(0.05)
            process.terminate()
        assert out.stat().st_uid == pwd.getpwnam("nobody").pw_uid
        assert "ALIVE" in {line["status"] for line in lines(out, "master")} and TOKEN not in out.read_text()


#: Runs the observer. In place of the user switch, every later import is reported and fails.
WITHOUT_IMPORTS = """
import os, sys
sys.path.insert(0, sys.argv.pop(1))
import observer
class Unreadable:
    def find_spec(name, *_):
        os.write(2, f"import of {name}".encode())
        raise ImportError(name)
os.initgroups = os.setgid = lambda *_: None
os.setuid = lambda _: sys.meta_path.insert(0, Unreadable)
observer.main()
"""


@pytest.mark.parametrize(("tls", "encoding"), [(True, "utf-8"), (False, "utf-8"), (False, "utf-8-sig"), (False, "utf-16-le")])
def test_the_observer_imports_nothing_after_it_switches_user(ca: Authority, access: Path, tls: bool, encoding: str) -> None:
    out, page, mode = access / "observer.jsonl", PAGE.decode().encode(encoding), b"Mode: leader\n"
    out.touch()
    with ExitStack() as stack:
        if tls:
            master = stack.enter_context(serve(page, server_context(ca.issue("server")), needs_token=True)).port
        else:
            master = stack.enter_context(http(lambda *_: (200, page)))
        server = stack.enter_context(tcp(lambda _: mode, mutual_context(ca) if tls else None))
        options = [f"--master=a=127.0.0.1:{master}", f"--server=z=127.0.0.1:{server}", "--epochs", "--user=nobody", f"--out={out}"]
        options += [f"--web-access={access}", f"--zookeeper-access={access}"] if tls else []
        command = [sys.executable, "-I", "-S", "-c", WITHOUT_IMPORTS, str(FILES), *options, "--seconds=30"]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
            while process.poll() is None and not all(text in out.read_text() for text in ('"epoch":7', '"leader"')):
                threading.Event().wait(0.05)
            process.terminate()
            assert process.communicate()[1] == ""
    assert 7 in [line["epoch"] for line in lines(out, "master") if line["status"]]
    assert "leader" in [line["mode"] for line in lines(out, "server")]


def test_the_submitting_programs_use_tls_and_the_token(ca: Authority, access: Path, tmp_path: Path) -> None:
    (access / "token").chmod(0o600)
    parser = argparse.ArgumentParser()
    drill_drivers.add_cluster_options(parser)
    context = server_context(ca.issue("server"))
    with serve(PAGE, context, needs_token=True) as page, serve(b'{"drivers": [{"id": "d-1"}]}', context, needs_token=True) as rest:
        cluster = {"page": [f"a={page.endpoint}"], "rest": [f"a={rest.endpoint}"]}
        (tmp_path / "cluster.json").write_text(json.dumps({**cluster, "ca_file": str(ca.file), "token_file": str(access / "token")}))
        options = drill_drivers.fill_default_options(parser.parse_args([f"--cluster={tmp_path}/cluster.json"]))
        assert drill_drivers.make_status_client(options).query_all_masters()["a"].status == "ALIVE"
        assert drill_drivers.Sparkd(options).list_drivers() == [{"id": "d-1"}]
