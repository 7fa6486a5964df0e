"""Workers supply their own security settings when they launch drivers, executors and the shuffle service."""

from __future__ import annotations

import asyncio
import shlex
import socket
from dataclasses import replace
from pathlib import Path

import pytest
from support.daemons import spark_homes
from support.daemons.gateway_harness import BACKEND, LINES, described, submission
from support.daemons.http_fakes import FakeMaster
from support.daemons.worker_harness import until

from sparkd.config import files as config_files
from sparkd.core.values import ApplicationDescription, DriverDescription, ProcessRef, ProcessReport
from sparkd.http import rest
from sparkd.processes import shuffle_service
from sparkd.processes.active_process import ActiveProcess
from sparkd.processes.disk import shuffle_files
from sparkd.processes.files import Layout
from sparkd.processes.launching.launch import LaunchError
from sparkd.processes.prepare import Preparer
from sparkd.processes.runs import Run, ShimSpec
from sparkd.processes.shuffle_service import ShuffleService
from sparkd.rpc.spark import codec, frames
from sparkd.rpc.spark import messages as sm
from sparkd.rpc.spark.handshake import ServerHandshake, authenticate
from sparkd.settings import ShuffleSettings, SparkAuth, WorkerSettings
from sparkd.spark_peers.descriptions import from_spark_driver_description

AUTH = SparkAuth("the current secret", "ctr")
CURRENT = {
    "spark.authenticate": "true",
    "spark.authenticate.secret": AUTH.secret,
    "spark.network.crypto.enabled": "true",
    "spark.network.crypto.cipher": "AES/CTR/NoPadding",
    "spark.network.crypto.authEngineVersion": "2",
    "spark.network.crypto.saslFallback": "false",
}
HOST = {
    "spark.ssl.ui.enabled": "true",
    "spark.ssl.ui.keyStore": "/host.p12",
    "spark.ssl.ui.keyStorePassword": "pw",
    "spark.ui.port": "4100",
    "spark.ui.reverseProxy": "true",
}
STALE = {
    "spark.authenticate": "true",
    "spark.authenticate.secret": "old",
    "spark.network.crypto.cipher": "AES/GCM/NoPadding",
    "spark.ssl.ui.keyStore": "/laptop.p12",
    "spark.ssl.ui.trustStore": "/laptop-ca.p12",
    "spark.driver.port": "5000",
    "spark.ui.reverseProxy": "true",
}
DRIVER, EXECUTOR = ProcessRef("driver", "driver-1", 1), ProcessRef("executor", "app-1", 0)


def prepared(tmp_path: Path, process: ActiveProcess, auth: SparkAuth | None, defaults: dict[str, str]) -> tuple[ShimSpec, Path]:
    """Return a process's launch spec and its private directory."""
    home = spark_homes.spark_home(tmp_path / "spark", "4.3")
    (tmp_path / "spark-defaults.conf").write_text("".join(f"{key} {value}\n" for key, value in defaults.items()))
    environment = {"SPARK_CONF_DIR": str(tmp_path)}
    settings = WorkerSettings("w", (("m", 7077),), spark_home=home, environment=environment, environment_is_whole=True, spark_auth=auth)
    layout = Layout(tmp_path / "work", tmp_path / "control")
    layout.create_directories()
    layout.attempt_control_dir(process.ref).mkdir(parents=True)
    spec = asyncio.run(Preparer(settings, layout).prepare_shim_spec(process))
    assert not any(AUTH.secret in word for word in spec.argv)
    return spec, layout.attempt_control_dir(process.ref)


def jvm_properties(spec: ShimSpec) -> dict[str, str]:
    words = [word for given in spec.argv for word in (shlex.split(Path(given[1:]).read_text()) if given.startswith("@") else [given])]
    return dict(word[2:].split("=", 1) for word in words if word.startswith("-D"))


def launched(tmp_path: Path, kind: str, submitted: dict[str, str], auth: SparkAuth | None, defaults: dict[str, str]) -> dict[str, str]:
    """Return the security properties that a driver starts with."""
    program = tmp_path / "program"
    program.touch()
    options = tuple(f"-D{key}={value}" for key, value in submitted.items())
    if kind == "rpc":
        sent = submission().driver_description
        sent = replace(sent, jar_url=str(program), command=replace(sent.command, java_opts=options))
        description = from_spark_driver_description(sent, "4.3", codec.encode(sm.RequestSubmitDriver(sent), LINES.newest_version))
    elif kind == "jvm":
        description = DriverDescription("jvm", main_class="Main", properties=submitted, java_options=options)
    else:
        description = DriverDescription("python", resource=str(program), properties=submitted)
    spec, private = prepared(tmp_path, ActiveProcess(ProcessReport(DRIVER, "LAUNCHING", 1, 512), description), auth, defaults)
    assert kind == "python" or spec.authenticated == (auth is not None)
    found = config_files.parse_properties((private / "spark.properties").read_text()) if kind == "python" else jvm_properties(spec)
    return {key: value for key, value in found.items() if key in CURRENT | HOST | STALE}


KINDS = pytest.mark.parametrize("kind", ["rpc", "jvm", "python"])


@KINDS
@pytest.mark.parametrize("submitted", [{}, STALE], ids=["before the switch", "before a rotation"])
def test_a_secure_host_decides_the_security_settings(tmp_path: Path, kind: str, submitted: dict[str, str]) -> None:
    assert launched(tmp_path, kind, submitted, AUTH, HOST) == CURRENT | HOST


@KINDS
def test_an_open_host_removes_the_settings_of_a_secure_cluster(tmp_path: Path, kind: str, caplog: pytest.LogCaptureFixture) -> None:
    assert launched(tmp_path, kind, STALE, None, {}) == {}
    assert "event=driver_security_removed driver=driver-1" in caplog.text


@KINDS
def test_an_open_host_keeps_a_users_own_settings(tmp_path: Path, kind: str) -> None:
    assert launched(tmp_path, kind, HOST, None, {"spark.ui.port": "1"}) == HOST


def test_a_secure_host_without_port_ranges_and_ui_tls_keeps_the_submitted_settings(tmp_path: Path) -> None:
    assert launched(tmp_path, "jvm", STALE, AUTH, {}) == STALE | CURRENT


def test_a_raw_rest_submission_gets_the_hosts_ui_tls_and_port_ranges(tmp_path: Path) -> None:
    (tmp_path / "app.jar").touch()
    body = {
        "action": "CreateSubmissionRequest",
        "clientSparkVersion": "4.3.0",
        "appResource": str(tmp_path / "app.jar"),
        "mainClass": "Main",
        "appArgs": [],
        "environmentVariables": {"SPARK_CONF_DIR": "/laptop"},
        "sparkProperties": {"spark.app.name": "raw", "spark.driver.extraJavaOptions": "-Dspark.ssl.ui.enabled=false -Dspark.ui.port=1"},
    }
    description = rest.to_driver_description(rest.Submission(body), FakeMaster(), {})
    host = HOST | {"spark.driver.port": "4200", "spark.blockManager.port": "4300", "spark.port.maxRetries": "31"}
    spec, _ = prepared(tmp_path, ActiveProcess(ProcessReport(DRIVER, "LAUNCHING", 1, 512), description), AUTH, host)
    assert (CURRENT | host).items() <= jvm_properties(spec).items()


def authenticating_executor() -> ActiveProcess:
    command = replace(BACKEND, java_opts=("-Dspark.authenticate=true",), environment={"_SPARK_AUTH_SECRET": ""})
    message = sm.RegisterApplication(replace(described(), command=command), sm.Ref("AppClient", sm.Address("d", 1)))
    application = ApplicationDescription("a", payload=codec.encode(message, LINES.newest_version))
    return ActiveProcess(ProcessReport(EXECUTOR, "LAUNCHING", 1, 512), application=application)


def test_an_executor_gets_the_secret_in_its_environment(tmp_path: Path) -> None:
    spec, _ = prepared(tmp_path, authenticating_executor(), AUTH, {})
    assert spec.environment["_SPARK_AUTH_SECRET"] == AUTH.secret and spec.authenticated


def test_an_open_worker_cannot_run_an_authenticating_executor(tmp_path: Path) -> None:
    with pytest.raises(LaunchError, match="this worker has no secret"):
        prepared(tmp_path, authenticating_executor(), None, {})


async def test_the_shim_of_an_authenticating_process_refuses_connections(tmp_path: Path) -> None:
    argv = ("/bin/sh", "-c", "echo $1 > url.tmp; mv url.tmp url; exec sleep 1000", "sh", "{{WORKER_URL}}")
    run = Run(tmp_path / "1-1")
    spec = ShimSpec(argv, {"PATH": "/usr/bin:/bin"}, tmp_path, 1 << 20, 1, 1.0, worker_url=True, authenticated=True)
    assert await run.start(spec) is None and await run.read_exit_or_start_monitoring() is None
    try:
        await until((tmp_path / "url").exists)
        address = ("127.0.0.1", int((tmp_path / "url").read_text().rpartition(":")[2]))
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(address)
        with pytest.raises(OSError, match="in use"):
            socket.create_server(address)
    finally:
        run.terminate()
        assert (await run.wait_for_exit()).killed


def test_the_shuffle_service_is_queried_with_the_applications_id() -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        first = await reader.read(4096)
        assert b"app-1" in first
        server = ServerHandshake(AUTH)
        await authenticate(server, reader, writer, first)
        assert server.cipher is not None
        answer = b"\x0b\0\0\0\x01\0\0\0\x017" + b"\0\0\0\x01\0\0\0\x01" + b"\0\0\0\x01\0\0\0\x02/d"
        writer.write(server.cipher.encrypt(frames.encode_response_frame(1, answer)))
        writer.close()

    async def main() -> tuple[str, ...]:
        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
            return await shuffle_files.query_executor_directories(server.sockets[0].getsockname()[1], "app-1", 7, AUTH)

    assert asyncio.run(main()) == ("/d",)


def test_an_adopted_shuffle_service_is_replaced_after_a_rotation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    home, java = spark_homes.spark_home(tmp_path / "spark", "4.3"), tmp_path / "bin" / "java"
    java.parent.mkdir()
    java.write_text("#!/bin/sh\nexec /bin/sleep 1000\n")
    java.chmod(0o755)
    layout = Layout(tmp_path / "work", tmp_path / "control")
    layout.create_directories()

    async def not_listening(_: int) -> bool:
        return False

    monkeypatch.setattr(shuffle_service, "is_service_listening", not_listening)
    monkeypatch.setattr(shuffle_service, "START_S", 0.0)

    async def main() -> list[int]:
        runs = []
        try:
            for auth in (SparkAuth("old"), SparkAuth("old"), AUTH):
                service = ShuffleService(ShuffleSettings(auth=auth), layout)
                await service.adopt_running_service()
                await service.ensure_running(str(home), {"JAVA_HOME": str(tmp_path)}, ("/a",))
                await service.stop_monitoring()
                runs.append(max(service._list_run_numbers()))
        finally:
            await service.stop()
        return runs

    assert asyncio.run(main()) == [1, 1, 2]
    spec = Run(layout.control / "shuffle" / "2").read_shim_spec()
    assert spec is not None and CURRENT.items() <= jvm_properties(spec).items() and AUTH.secret not in " ".join(spec.argv)
