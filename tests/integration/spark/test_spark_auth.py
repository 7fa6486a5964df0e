"""Real Spark applications on a cluster with spark.authenticate. The default is AES-GCM."""

from __future__ import annotations

import base64
import contextlib
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from pyspark_apps import PROGRAM, Application, environment, spark_home
from spark_programs import MARGIN_S
from support import live_files
from support.polling import until

from sparkd.localcluster.spec import free_ports
from sparkd.rpc.spark.auth_settings import CIPHERS, SECRET_KEY, auth_properties
from sparkd.settings import SparkAuth
from sparkd.up import LocalCluster

SECRET, ROTATED = "only-for-this-test-7be1c94a03d5", "only-for-this-test-rotated-52f8"
SETTINGS = auth_properties(SparkAuth(SECRET))
CRYPTO = "spark.network.crypto.enabled"
ENDED = ("FINISHED", "FAILED", "ERROR")


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return spark_home(tmp_path_factory.mktemp("spark"))


@pytest.fixture
def settings(request: pytest.FixtureRequest) -> dict[str, str]:
    return auth_properties(getattr(request, "param", SparkAuth(SECRET)))


@pytest.fixture
def cluster(home: Path, settings: dict[str, str], tmp_path: Path) -> Iterator[LocalCluster]:
    environ = {**os.environ, "SPARK_HOME": str(home)}
    shape = {"masters": 1, "workers": 1, "cores": 2, "memory_mb": 1100, "recovery": "filesystem"}
    with LocalCluster(tmp_path / "cluster", properties=settings, environ=environ, **shape) as running:
        yield running


def exposed(cluster: LocalCluster, secret: str) -> list[Path]:
    """Return the command lines and the cluster's files that contain a secret, except configuration and running processes' private files."""
    private = ("spark-defaults.conf", "spec.json", "java.options")
    paths = [*Path("/proc").glob("[0-9]*/cmdline"), *(path for path in live_files.find(cluster.directory) if path.name not in private)]
    # The store holds payloads in Base64, where the secret can start at any of three offsets.
    forms = [secret.encode(), *(base64.b64encode(secret[offset : offset + 27].encode()) for offset in range(3))]
    found = []
    for path in paths:
        with contextlib.suppress(OSError):
            if path.is_file() and any(form in path.read_bytes() for form in forms):
                found.append(path)
    return found


@pytest.mark.parametrize(
    "settings",
    [
        pytest.param(SparkAuth(SECRET), id="gcm"),
        pytest.param(SparkAuth(SECRET, "ctr", 1), id="ctr-version-1", marks=pytest.mark.interop),
        pytest.param(SparkAuth(SECRET, "sasl"), id="sasl", marks=pytest.mark.interop),
    ],
    indirect=True,
)
def test_an_application_survives_a_master_restart(home: Path, settings: dict[str, str], cluster: LocalCluster, tmp_path: Path) -> None:
    """The restarted master has no connection to the driver, so it must authenticate as a client."""
    application = Application(home, tmp_path / "app", cluster.master_url, {"spark.cores.max": "1"}, defaults=settings)
    try:
        application.wait(MARGIN_S)
        assert application.do("words", timeout_s=MARGIN_S) == {"a": 600, "rose": 600, "is": 400}
        cluster.kill("master-1")
        until(lambda: "Master has changed" in application.log.read_text(), MARGIN_S, application.output)
        cluster.wait_alive()
        until(lambda: [row["state"] for row in cluster.client().applications()] == ["RUNNING"], MARGIN_S, application.output)
        assert application.do("total", timeout_s=MARGIN_S) == 499_500
        assert exposed(cluster, SECRET) == []
        assert application.stop() == 0
    finally:
        application.kill()


@pytest.mark.gate
def test_a_new_driver_on_the_port_of_an_unconfirmed_application_gets_its_own_id(home, settings, cluster, tmp_path):
    """The new driver receives the old application's MasterChanged. Executors cannot fetch blocks if its id differs from theirs."""
    conf = {"spark.cores.max": "1", "spark.driver.port": str(free_ports(1)[0])}
    with contextlib.ExitStack() as cleanup:
        old = Application(home, tmp_path / "old", cluster.master_url, conf, defaults=settings)
        cleanup.callback(old.kill)
        old_id = old.wait(MARGIN_S)
        cluster.kill("master-1", restart=False)
        old.kill()
        new = Application(home, tmp_path / "new", cluster.master_url, conf, defaults=settings)
        cleanup.callback(new.kill)
        until(lambda: "Failed to connect to master" in new.log.read_text(), MARGIN_S, new.output)
        cluster.start_one("master-1")

        new_id = new.wait(MARGIN_S)
        assert "Master has changed" in new.log.read_text()
        assert new.do("total", timeout_s=MARGIN_S) == 499_500
        assert {row["id"]: row["state"] for row in cluster.client().applications()} == {old_id: "FINISHED", new_id: "RUNNING"}
        assert new.stop() == 0


@pytest.mark.gate
def test_a_queued_driver_survives_a_rotation(home: Path, cluster: LocalCluster, tmp_path: Path) -> None:
    cluster.stop("worker-1")
    work_dir = tmp_path / "driver"
    work_dir.mkdir()
    (work_dir / "program.py").write_text(PROGRAM)
    (work_dir / "001-total.do").write_text('["total"]')
    jar = next((home / "jars").glob("spark-launcher_*.jar"))
    command = [str(home / "bin" / "spark-submit"), "--master", cluster.master_url, "--deploy-mode", "cluster", "--driver-memory", "512m"]
    command += ["--conf", "spark.executor.memory=512m", "--conf", "spark.master.rest.enabled=false"]
    command += ["--class", "org.apache.spark.deploy.PythonRunner", f"file:{jar}", str(work_dir / "program.py"), "", str(work_dir)]
    env = environment(home, work_dir / "conf", SETTINGS)
    done = subprocess.run(command, env=env, cwd=work_dir, capture_output=True, text=True, timeout=MARGIN_S, check=False)
    assert done.returncode == 0, done.stderr
    (driver,) = cluster.client().drivers()

    cluster.stop("master-1")
    for path in cluster.directory.glob("*/conf/spark-defaults.conf"):
        path.write_text(path.read_text().replace(SECRET, ROTATED))
    cluster.start()

    def logs() -> str:
        return "\n".join(path.read_text()[-3000:] for path in cluster.work_dir("worker-1").glob("*/*/stderr"))

    until(lambda: (work_dir / "001-total").exists() or cluster.client().driver(driver["id"])["state"] in ENDED, MARGIN_S, logs)
    assert (work_dir / "001-total").exists() and (work_dir / "001-total").read_text() == '{"result": 499500}', logs()
    assert exposed(cluster, ROTATED) == exposed(cluster, SECRET) == []
    (work_dir / "stop").touch()
    assert cluster.wait_driver(driver["id"], *ENDED, timeout_s=MARGIN_S)["state"] == "FINISHED", logs()


@pytest.mark.parametrize(
    ("wrong", "advice"),
    [
        pytest.param({SECRET_KEY: "wrong"}, "set spark.authenticate.secret to the cluster's current secret", id="secret"),
        pytest.param({"spark.network.crypto.cipher": CIPHERS["ctr"]}, CIPHERS["gcm"], id="cipher", marks=pytest.mark.interop),
        pytest.param({"spark.network.crypto.authEngineVersion": "1"}, "authEngineVersion=2", id="version", marks=pytest.mark.interop),
        pytest.param({"spark.authenticate": "false", CRYPTO: "false"}, "spark.authenticate=true", id="off", marks=pytest.mark.interop),
    ],
)
def test_a_misconfigured_client_learns_what_to_set(
    home: Path, cluster: LocalCluster, tmp_path: Path, wrong: dict[str, str], advice: str
) -> None:
    settings = SETTINGS | {"spark.network.crypto.saslFallback": "true"} | wrong
    application = Application(home, tmp_path / "app", cluster.master_url, defaults=settings)
    try:
        for log in (application.log, cluster.child("master-1").log):
            until(lambda log=log: advice in log.read_text(), MARGIN_S, application.output)
        assert cluster.client().applications() == []
    finally:
        application.kill()
