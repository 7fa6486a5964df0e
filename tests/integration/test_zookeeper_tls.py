"""A real ensemble with the role's zoo.cfg, scripts and certificates."""

from __future__ import annotations

import dataclasses
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import jinja2
import pytest
import yaml
from ensemble import Ensemble
from inventories import PLAIN

from ansible_collections.spark_ha.standalone.plugins.module_utils.certificates import authority, layout, names, plan
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_java_properties
from latchkeeper import zk
from probes import fourletter

ROOT = Path(__file__).resolve().parents[2]
#: A child of /zookeeper on every server. Tests match only the name, because another thread of zkCli can print in the middle of a list.
BUILTIN_NODE = "quota"


def write_certificates(directory: Path) -> None:
    now = datetime.now(UTC)
    files = [
        layout.File(str(directory / name), "zookeeper", True, purpose)
        for name, purpose in (
            ("zookeeper-ca.pem", None),
            ("zookeeper.pem", layout.PROBE_ZOOKEEPER),
            ("server.pem", layout.ZOOKEEPER_SERVER),
        )
    ]
    request = plan.Request("zk", names.parse_x509_names(["localhost", "127.0.0.1"], "names"), plan.Lifetime(30, 10), now, "")
    request = dataclasses.replace(request, local_names=names.parse_x509_names(["own-name"], "names"))
    for entry in plan.plan_certificate_files(
        files, {}, {"zookeeper": authority.generate_ca("test", now)}, request, str(directory / "expiry.json")
    ).entries:
        Path(entry.path).write_bytes(entry.content)


@pytest.fixture(scope="module")
def access(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    directory = tmp_path_factory.mktemp("access")
    write_certificates(directory)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(fourletter, "ACCESS_DIR", directory)
        yield directory


@pytest.fixture(scope="module")
def secure(zookeeper_jars: Path, access: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ensemble]:
    environment = jinja2.Environment(loader=jinja2.FileSystemLoader(ROOT / "templates/zookeeper"), trim_blocks=True)  # noqa: S701
    environment.filters |= {"spark_ha.standalone.java_properties": format_java_properties, "quote": lambda text: shlex.quote(str(text))}
    ensemble = Ensemble(zookeeper_jars, tmp_path_factory.mktemp("secure"), size=2)
    variables: dict[str, Any] = {}
    for role in ("cluster", "zookeeper"):
        variables |= yaml.safe_load((ROOT / "roles" / role / "defaults/main.yml").read_text())
    variables |= {
        **PLAIN,
        **{"zookeeper_tls": True, "zookeeper_client_address": "127.0.0.1", "zookeeper_init_limit": 60, "zookeeper_sync_limit": 30},
        **{"cluster_zookeeper_ca": access / "zookeeper-ca.pem", "cluster_zookeeper_server_key": access / "server.pem"},
        **{"cluster_access_dir": access, "cluster_python": sys.executable, "_zookeeper_classpath": f"{zookeeper_jars}/*"},
        "cluster_java_home": os.environ.get("JAVA_HOME") or Path(shutil.which("java") or "").resolve().parents[1],
        "_zookeeper_servers": {server.myid: server.line.partition("=")[2] for server in ensemble.servers},
    }
    for server in ensemble.servers:
        variables |= {"zookeeper_data_dir": str(server.directory / "data"), "zookeeper_client_port": server.client_port}
        for name in ("zoo.cfg", "zkCli.sh", "zkServer.sh"):
            (server.directory / name).write_text(environment.get_template(f"{name}.j2").render(**variables, cluster_option=variables))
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
    write_certificates(tmp_path)
    shutil.copy(access / "zookeeper-ca.pem", tmp_path)
    with pytest.raises(fourletter.FourLetterError):
        fourletter.query_srvr(*secure.hosts[0], 5)


def test_probes_with_a_certificate_also_reach_a_server_without_tls(access: Path, zookeeper: Ensemble) -> None:
    assert not fourletter.can_connect_with_tls(*zookeeper.hosts[0], 30)
    assert fourletter.query_srvr(*zookeeper.hosts[0], 30).mode == "standalone"
