"""A real ensemble with the role's zoo.cfg, scripts and certificates."""

from __future__ import annotations

import dataclasses
import os
import shlex
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import jinja2
import pytest
import yaml
from ensemble import START_TIMEOUT_S, Ensemble, Server, connect
from support.inventories import PLAIN
from zookeeper_release import VERSION, fetch_release_jars

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_java_properties
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import authority, layout, names, plan
from latchkeeper import zk
from probes import fourletter

ROOT = Path(__file__).resolve().parents[2]
#: A child of /zookeeper on every server. Tests match only the name, because another thread of zkCli can print in the middle of a list.
BUILTIN_NODE = "quota"
#: A connection to one of these addresses comes from 127.0.0.1, as if each host had a second interface or were behind NAT.
ADDRESSES = ("127.0.0.2", "127.0.0.3", "127.0.0.4")
HOST_NAMES = ("zk1.test", "zk2.test", "zk3.test")


def write_certificates(directory: Path, ca: authority.Authority, hosts: Sequence[str] = ("localhost", "127.0.0.1")) -> None:
    now = datetime.now(UTC)
    files = [
        layout.File(str(directory / name), "zookeeper", True, purpose)
        for name, purpose in (
            ("zookeeper-ca.pem", None),
            ("zookeeper.pem", layout.PROBE_ZOOKEEPER),
            ("server.pem", layout.ZOOKEEPER_SERVER),
        )
    ]
    request = plan.Request("zk", names.parse_x509_names(hosts, "names"), plan.Lifetime(30, 10), now, "")
    request = dataclasses.replace(request, local_names=names.parse_x509_names(["own-name"], "names"))
    for entry in plan.plan_certificate_files(files, {}, {"zookeeper": ca}, request, str(directory / "expiry.json")).entries:
        Path(entry.path).write_bytes(entry.content)


def write_role_files(ensemble: Ensemble, server: Server, certificates: Path, **changes: Any) -> None:
    """Render the role's zoo.cfg and scripts into a server's directory."""
    environment = jinja2.Environment(loader=jinja2.FileSystemLoader(ROOT / "templates/zookeeper"), trim_blocks=True)  # noqa: S701
    environment.filters |= {"spark_ha.standalone.java_properties": format_java_properties, "quote": lambda text: shlex.quote(str(text))}
    variables: dict[str, Any] = {}
    for role in ("cluster", "zookeeper"):
        variables |= yaml.safe_load((ROOT / "roles" / role / "defaults/main.yml").read_text())
    variables |= {
        **PLAIN,
        **{"zookeeper_tls": True, "zookeeper_client_address": "127.0.0.1", "zookeeper_init_limit": 60, "zookeeper_sync_limit": 30},
        **{"cluster_zookeeper_ca": certificates / "zookeeper-ca.pem", "cluster_zookeeper_server_key": certificates / "server.pem"},
        **{"cluster_access_dir": certificates, "cluster_python": sys.executable, "_zookeeper_classpath": f"{server.jars}/*"},
        **{"zookeeper_data_dir": str(server.directory / "data"), "zookeeper_client_port": server.client_port},
        "cluster_java_home": os.environ.get("JAVA_HOME") or Path(shutil.which("java") or "").resolve().parents[1],
        "_zookeeper_servers": {member.myid: member.line.partition("=")[2] for member in ensemble.servers},
        **changes,
    }
    for name in ("zoo.cfg", "zkCli.sh", "zkServer.sh"):
        (server.directory / name).write_text(environment.get_template(f"{name}.j2").render(**variables, cluster_option=variables))


@pytest.fixture(scope="module")
def ca() -> authority.Authority:
    return authority.generate_ca("test", datetime.now(UTC))


@pytest.fixture(scope="module")
def access(ca: authority.Authority, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    directory = tmp_path_factory.mktemp("access")
    write_certificates(directory, ca)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(fourletter, "ACCESS_DIR", directory)
        yield directory


@pytest.fixture(scope="module", params=["spark", pytest.param("archive", marks=pytest.mark.gate)])
def secure(
    request: pytest.FixtureRequest, zookeeper_jars: Path, access: Path, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Ensemble]:
    jars = zookeeper_jars if request.param == "spark" else fetch_release_jars()
    ensemble = Ensemble(jars, tmp_path_factory.mktemp("secure"), size=2)
    for server in ensemble.servers:
        write_role_files(ensemble, server, access)
    with ensemble:
        yield ensemble


def test_probes_use_tls(secure: Ensemble, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(zk, "ASK_S", 30)
    monkeypatch.setattr(zk, "SESSION_S", 60)
    assert fourletter.can_connect_with_tls(*secure.hosts[0], 30)
    assert {fourletter.query_mntr(*host, 30).server_state for host in secure.hosts} == {"leader", "follower"}
    with zk.Election(secure.connect, "/spark", 60) as election:
        assert election.latches(30) == []


@pytest.mark.parametrize(
    "script", [("zkServer.sh", "status", "Mode: "), ("zkCli.sh", "ls /zookeeper", BUILTIN_NODE)], ids=lambda case: case[0]
)
def test_scripts_use_tls(secure: Ensemble, script: tuple[str, str, str]) -> None:
    name, arguments, expected = script
    done = subprocess.run(["bash", secure.servers[0].directory / name, *arguments.split()], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and expected in done.stdout, done.stdout + done.stderr


@pytest.mark.parametrize(("name", "explicit"), [("own-name", True), ("not-in-the-certificate", False)])
def test_zkcli_connects_to_an_address_that_resolves_to_a_name(secure: Ensemble, tmp_path: Path, name: str, explicit: bool) -> None:
    (tmp_path / "hosts").write_text(f"127.0.0.1 {name}\n")
    server = secure.servers[0]
    options = ["-server", f"127.0.0.1:{server.client_port}"] if explicit else []
    command = ["bash", server.directory / "zkCli.sh", *options, "ls", "/zookeeper"]
    environment = os.environ | {"CLIENT_JVMFLAGS": f"-Djdk.net.hosts.file={tmp_path}/hosts"}
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment)
    assert BUILTIN_NODE in done.stdout, done.stdout + done.stderr


def test_clients_without_a_valid_certificate_get_no_data(
    secure: Ensemble, access: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(fourletter, "ACCESS_DIR", tmp_path)
    with pytest.raises(fourletter.FourLetterError):
        fourletter.query_srvr(*secure.hosts[0], 1)
    write_certificates(tmp_path, authority.generate_ca("another", datetime.now(UTC)))
    shutil.copy(access / "zookeeper-ca.pem", tmp_path)
    with pytest.raises(fourletter.FourLetterError):
        fourletter.query_srvr(*secure.hosts[0], 5)


def test_probes_with_a_certificate_also_reach_a_server_without_tls(access: Path, zookeeper: Ensemble) -> None:
    assert not fourletter.can_connect_with_tls(*zookeeper.hosts[0], 30)
    assert fourletter.query_srvr(*zookeeper.hosts[0], 30).mode == "standalone"


def build_ensemble(
    jars: Path, directory: Path, ca: authority.Authority, hosts: Sequence[str], certified: Sequence[str], **changes: Any
) -> Ensemble:
    """Return servers whose cluster_address is in `hosts`. Each certificate has the corresponding entry of `certified`."""
    hosts_file = directory / "hosts"
    hosts_file.write_text("".join(f"{address} {name}\n" for address, name in zip(ADDRESSES, HOST_NAMES, strict=True)))
    ensemble = Ensemble(jars, directory, size=len(hosts))
    for server, host in zip(ensemble.servers, hosts, strict=True):
        server.peer_host = host
        server.java_options = (f"-Djdk.net.hosts.file={hosts_file}",)
    for server, name in zip(ensemble.servers, certified, strict=True):
        write_certificates(server.directory, ca, [name])
        write_role_files(ensemble, server, server.directory, zookeeper_session_timeout_max_ms=120_000, **changes)
    return ensemble


@pytest.mark.gate
@pytest.mark.parametrize("hosts", [HOST_NAMES, ADDRESSES], ids=["names", "addresses"])
def test_a_rolling_upgrade_to_the_archive_keeps_the_data_and_the_sessions(
    zookeeper_jars: Path, ca: authority.Authority, access: Path, tmp_path: Path, hosts: Sequence[str]
) -> None:
    """Each certificate has only the server's cluster_address, which is all that a ready-made certificate must have."""
    newer_jars = fetch_release_jars()
    identity = str(access / "zookeeper.pem")
    tls = {"use_ssl": True, "ca": str(access / "zookeeper-ca.pem"), "certfile": identity, "keyfile": identity}
    with build_ensemble(zookeeper_jars, tmp_path, ca, hosts, hosts) as ensemble, connect(ensemble.connect, **tls) as client:
        client.create("/latch", ephemeral=True)
        client.create("/record", b"kept")
        for server in (*ensemble.followers(), ensemble.leader()):
            server.stop()
            server.jars = newer_jars
            server.start()
            ensemble.wait_for_quorum(members=3)
            client.retry(client.set, "/latch", str(server.myid).encode())
        assert {fourletter.query_srvr(*host, 60).version for host in ensemble.hosts} == {VERSION}
        assert client.retry(client.get, "/record")[0] == b"kept"


@pytest.mark.gate
@pytest.mark.parametrize(
    ("certified", "properties", "error"),
    [
        (["other.test", "other.test"], {}, "No subject alternative DNS name matching zk"),
        (HOST_NAMES[:2], {"ssl.quorum.clientHostnameVerification": True}, "Received fatal alert: certificate_unknown"),
    ],
    ids=["server name", "source address"],
)
def test_the_archive_rejects_a_peer_whose_certificate_does_not_match(
    ca: authority.Authority, access: Path, tmp_path: Path, certified: Sequence[str], properties: dict[str, bool], error: str
) -> None:
    ensemble = build_ensemble(fetch_release_jars(), tmp_path, ca, HOST_NAMES[:2], certified, zookeeper_properties=properties)
    deadline = time.monotonic() + START_TIMEOUT_S
    try:
        ensemble.start()
        while not any(error in server.log.read_text() for server in ensemble.servers):
            assert "leader" not in ensemble.modes().values()
            assert time.monotonic() < deadline
            time.sleep(0.2)
    finally:
        ensemble.kill()
