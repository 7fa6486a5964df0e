"""What zookeeper_state reads from a host's files, and what zookeeper_set_aside moves."""

import asyncio
import json
import socket
import ssl
from pathlib import Path

import pytest
from support.certificates import Authority

from ansible_collections.spark_ha.standalone.plugins.modules import zookeeper_set_aside, zookeeper_state


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(zookeeper_state, "query_unit_properties", lambda unit: {"LoadState": "loaded", "ActiveState": "active"})
    (tmp_path / "data" / "version-2").mkdir(parents=True)
    return tmp_path


def look(host: Path, **more: object) -> dict[str, object]:
    params = {
        "data_dir": str(host / "data"),
        "config": str(host / "zoo.cfg"),
        "running_config": str(host / "running.cfg"),
        "move_drop_in": str(host / "move.conf"),
        "unit": "zookeeper.service",
        "addresses": [],
        "log_dir": "",
        "name": "",
        **more,
    }
    return zookeeper_state.collect_server_state(params)


def test_an_empty_host(host: Path) -> None:
    seen = look(host)
    assert (seen["myid"], seen["has_data"], seen["servers"], seen["old_data_dir"]) == (0, False, {}, "")


def test_the_running_configuration_takes_precedence_over_the_file_on_disk(host: Path) -> None:
    (host / "zoo.cfg").write_text(f"dataDir={host}/data\nserver.1=a:2888:3888\nserver.2=b:2888:3888\n")
    (host / "running.cfg").write_text(f"dataDir={host}/data\nserver.1=a:2888:3888\n")
    (host / "data" / "version-2" / "snapshot.0").touch()
    (host / "data" / "myid").write_text("1\n")
    seen = look(host)
    assert (seen["myid"], seen["has_data"], seen["servers"]) == (1, True, {"1": "a:2888:3888"})


@pytest.mark.parametrize("text", ["one", "0", "256", "²"])
def test_an_invalid_myid_is_reported(host: Path, text: str) -> None:
    (host / "data" / "myid").write_text(text)
    with pytest.raises(zookeeper_state.StateError, match="is not a server id"):
        look(host)


def test_data_in_the_former_directory(host: Path) -> None:
    (host / "zoo.cfg").write_text(f"dataDir={host}/data\n")
    (host / "data" / "version-2" / "log.1").touch()
    assert look(host, data_dir=str(host / "new"))["old_data_dir"] == str(host / "data")


def write_log(directory: Path) -> None:
    (directory / "version-2").mkdir(parents=True, exist_ok=True)
    (directory / "version-2" / "log.1").touch()


def test_a_move_is_needed_even_if_the_server_has_no_log_yet(host: Path) -> None:
    (host / "zoo.cfg").write_text(f"dataDir={host}/data\n")
    assert look(host)["former_log_dirs"] == []
    state = look(host, log_dir=f"{host}/logs")
    assert (state["former_log_dirs"], state["logs_in_place"]) == ([f"{host}/data"], False)


def test_the_only_directory_with_logs_is_reported(host: Path) -> None:
    (host / "zoo.cfg").write_text(f"dataDir={host}/data\n")
    write_log(host / "data")
    assert look(host)["old_log_dir"] == ""
    assert look(host, log_dir=f"{host}/logs")["old_log_dir"] == f"{host}/data"


def test_a_new_host_needs_no_move(host: Path) -> None:
    assert look(host, log_dir=f"{host}/logs")["former_log_dirs"] == []


def test_other_logs_in_the_new_directory_are_reported(host: Path) -> None:
    (host / "zoo.cfg").write_text(f"dataDir={host}/data\n")
    write_log(host / "logs")
    assert look(host, log_dir=f"{host}/logs")["occupied_log_dir"] == ""  # The operator has moved the logs.
    write_log(host / "data")
    assert look(host, log_dir=f"{host}/logs")["occupied_log_dir"] == f"{host}/logs"


def test_logs_that_were_copied_with_the_data_directory_need_no_move(host: Path) -> None:
    (host / "zoo.cfg").write_text(f"dataDir={host}/data\n")
    write_log(host / "data")
    write_log(host / "new")
    state = look(host, data_dir=f"{host}/new")
    assert (state["former_log_dirs"], state["occupied_log_dir"]) == ([], "")


@pytest.mark.parametrize(("target", "sources"), [("logs", ["data"]), ("data", ["logs"]), ("third", ["data", "logs"])])
def test_an_unfinished_move_keeps_all_its_directories(host: Path, target: str, sources: list[str]) -> None:
    (host / "zoo.cfg").write_text(f"dataDir={host}/data\ndataLogDir={host}/logs\n")
    (host / "move.conf").write_text("X-LogDirectories=" + json.dumps([f"{host}/data", f"{host}/logs"]))
    write_log(host / "data")
    write_log(host / "logs")
    state = look(host, log_dir=f"{host}/{target}")
    assert state["former_log_dirs"] == [f"{host}/{name}" for name in sources]
    assert not state["occupied_log_dir"] and not state["logs_in_place"]


def test_a_member_now_listed_by_its_address_is_not_a_former_member(host: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(zookeeper_state, "resolve_ipv4_addresses", lambda name: {"one": {"10.0.0.1"}}.get(name, {name}))
    monkeypatch.setattr(zookeeper_state, "is_election_port_open", lambda line: True)
    (host / "running.cfg").write_text("server.1=one:2888:3888\nserver.2=10.0.0.2:2888:3888\n")
    assert look(host, addresses=["10.0.0.1"])["strangers"] == ["10.0.0.2"]


def test_a_foreign_unit_is_not_managed(host: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    unit = host / "zookeeper.service"
    states = {"LoadState": "loaded", "ActiveState": "active", "FragmentPath": str(unit)}
    monkeypatch.setattr(zookeeper_state, "query_unit_properties", lambda _: states)
    unit.write_text("[Service]\nExecStart=/usr/share/zookeeper/bin/zkServer.sh start-foreground\n")
    assert not look(host)["ours"]
    unit.write_text("[Service]\nExecStartPre=/bin/sh -c 'sha256sum /etc/zookeeper/zoo.cfg > /run/zookeeper/started-with'\n")
    assert look(host)["ours"]
    states["FragmentPath"] = ""
    assert not look(host)["ours"]


def test_only_responding_former_members_are_reported(host: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        (host / "zoo.cfg").write_text(f"server.1=me:1:2\nserver.2=127.0.0.1:1:{port}\nserver.3=localhost:1:1\n")
        assert look(host, addresses=["me"])["strangers"] == ["127.0.0.1"]
        assert look(host, addresses=["me", "127.0.0.1"])["strangers"] == []


def test_archiving_preserves_all_data(host: Path) -> None:
    (host / "data" / "version-2" / "log.1").write_text("x")
    (host / "data" / "myid").write_text("1")
    directories = [str(host / "data"), str(host / "none")]
    assert zookeeper_set_aside.archive_server_data(directories, check_mode=True)["changed"]
    assert (host / "data" / "myid").exists()
    (kept,) = zookeeper_set_aside.archive_server_data(directories, check_mode=False)["kept"]
    assert (Path(kept) / "version-2" / "log.1").read_text() == "x"
    assert (Path(kept) / "myid").read_text() == "1"
    assert not zookeeper_set_aside.archive_server_data(directories, check_mode=False)["changed"]


def test_data_is_found_in_a_former_directory_with_a_space(host: Path) -> None:
    (host / "old é" / "version-2").mkdir(parents=True)
    (host / "old é" / "version-2" / "snapshot.0").touch()
    (host / "zoo.cfg").write_text(f"dataDir={host}/old \\u00e9\n")
    assert look(host)["old_data_dir"] == f"{host}/old é"


@pytest.mark.parametrize(("days", "renewed", "expired"), [(-0.01, True, True), (-0.01, False, False), (1, True, False)])
async def test_an_expired_peer_certificate_is_reported_after_its_renewal(
    host: Path, monkeypatch: pytest.MonkeyPatch, days: float, renewed: bool, expired: bool
) -> None:
    authority, context = Authority(host), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(authority.issue("server", days=days))
    monkeypatch.setattr(zookeeper_state, "find_client_tls_files", lambda: (authority.file, None))
    monkeypatch.setattr(zookeeper_state, "has_outdated_config", lambda _: True)
    monkeypatch.setattr(zookeeper_state, "read_certificate_expiries", lambda: [{"not_after": 2**40 if renewed else 0}])
    async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0, ssl=context) as server:
        (host / "data/myid").write_text("1")
        (host / "zoo.cfg").write_text(f"server.1=127.0.0.1:2888:{server.sockets[0].getsockname()[1]}\n")
        assert (await asyncio.to_thread(look, host))["expired"] == expired
