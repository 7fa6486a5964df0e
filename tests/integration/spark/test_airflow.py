"""Airflow's real operators in the setups of docs/airflow.md, on an open and a secure cluster."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import airflow_tasks
import pytest
from cluster_helpers import standing_by
from interop_auth import SECRET
from pyspark_apps import environment, spark_home
from support.certificates import Authority
from support.polling import until

from sparkd.config.values import parse_token_key
from sparkd.http.security.auth import sign
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth, TlsFiles
from sparkd.up import LocalCluster, free_ports

pytestmark = pytest.mark.interop

ROTATION = {"spark.sparkd.log.maxBytes": "64k", "spark.sparkd.log.keep": "2"}
OUTAGE_S = 90

Setting = tuple[LocalCluster, dict[str, str]]


@pytest.fixture(scope="module", params=["open", "secure"])
def setting(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Setting]:
    """A cluster that requires REST tokens, as deployed clusters do, and the environment of its client."""
    directory, home = tmp_path_factory.mktemp("airflow"), spark_home(tmp_path_factory.mktemp("spark"))
    ca = Authority(directory) if request.param == "secure" else None
    auth = auth_properties(SparkAuth(SECRET, "gcm")) if ca else {}
    tls = TlsFiles(ca.file, ca.issue("daemon")) if ca else None
    shape = {"masters": 2, "workers": 1, "cores": 8, "memory_mb": 8192, "recovery": "filesystem", "tokens": True}
    daemons = {**os.environ, "SPARK_HOME": str(home)}
    with LocalCluster(directory / "cluster", environ=daemons, web_tls=tls, properties=auth | ROTATION, **shape) as cluster:
        token = directory / "token"
        token.touch(0o600)
        token.write_text(sign({"sub": "airflow", "role": "operator"}, parse_token_key(cluster.token_key_file.read_text().strip())))
        environ = environment(home, directory / "conf", auth)
        environ |= {"SPARKD_MASTERS": ",".join(f"{host}:{port}" for host, port in cluster.rest), "SPARKD_TOKEN_FILE": str(token)}
        environ |= {"SPARKD_CA_FILE": str(ca.file) if ca else "", "PATH": f"{Path(sys.executable).parent}:{home}/bin:{os.environ['PATH']}"}
        yield cluster, environ


@pytest.mark.parametrize("setup", airflow_tasks.SETUPS)
def test_tasks_succeed_fail_and_are_cancelled_through_a_leader_kill(setting: Setting, setup: str, tmp_path: Path) -> None:
    cluster, environ = setting
    leader = cluster.child(cluster.wait_alive(120))
    standing_by(cluster)
    command = [sys.executable, airflow_tasks.__file__, setup, f"--kill-leader=kill -KILL {leader.pid}", f"--proxy-port={free_ports(1)[0]}"]
    log = tmp_path / "log"
    with log.open("w") as output:
        code = subprocess.run(command, env=environ, cwd=tmp_path, stdout=output, stderr=output, check=False).returncode
    assert code == 0, log.read_text()[-20_000:]
    assert {row["submitted_by"] for row in cluster.client().drivers()} <= {"airflow"}


@pytest.mark.parametrize("setting", ["secure"], indirect=True)
def test_the_bash_recipe_needs_no_retry_after_an_outage_of_all_masters_and_a_gap_in_stdout(setting: Setting, tmp_path: Path) -> None:
    cluster, environ = setting
    earlier = {row["id"] for row in cluster.client().drivers()}
    command = [sys.executable, airflow_tasks.__file__, "follow", "--kill-leader=touch started; until test -e back; do sleep 0.2; done"]
    log = tmp_path / "log"
    with log.open("w") as output, subprocess.Popen(command, env=environ, cwd=tmp_path, stdout=output, stderr=output) as tasks:
        try:
            until(lambda: (tmp_path / "started").exists() or tasks.poll() is not None, 2 * airflow_tasks.TIMEOUT_S)
            assert tasks.poll() is None, log.read_text()[-20_000:]
            for master in cluster.ports.masters:
                cluster.kill(master.name, restart=False)
            time.sleep(OUTAGE_S)
            cluster.start()
        finally:
            (tmp_path / "back").touch()
    assert tasks.returncode == 0, log.read_text()[-20_000:]
    assert "a part of its stdout is missing" in log.read_text()
    assert [(row["attempt"], row["runs"]) for row in cluster.client().drivers() if row["id"] not in earlier] == [(1, 1)] * 3
