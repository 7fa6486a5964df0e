"""`sparkd check` with real daemons and ZooKeeper, on open and secure clusters."""

from __future__ import annotations

import contextlib
import io
import json
import os
import re
import time
from pathlib import Path

import pytest
from spark_programs import MARGIN_S
from support.certificates import Authority
from support.daemons import fake_launcher

from sparkd import cli
from sparkd.config.users import format_user_line
from sparkd.config.values import parse_token_key
from sparkd.core.ownership import Role, User
from sparkd.rpc.spark.auth_settings import auth_properties
from sparkd.settings import SparkAuth, TlsFiles
from sparkd.shared import health
from sparkd.up import LocalCluster
from sparkd.util.jws import sign

pytestmark = pytest.mark.lease

PROPERTIES = {"spark.sparkd.uploads.minFreeSpace": "1m", "spark.sparkd.zookeeper.sessionTimeout": "30s"}
#: Each check scrapes all daemons. Continuous checks would slow down the concurrent tests, whose leases are short.
CHECK_INTERVAL_S = 0.5


@pytest.fixture(autouse=True)
def ignore_this_machines_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(health, "MIN_FREE_FRACTION", 0)


def masters_option(cluster: LocalCluster) -> str:
    return "--masters=" + ",".join(master["rest"] for master in cluster.describe()["masters"])


def expect(cluster: LocalCluster, codes: list[str], *options: str, text: str = "") -> str:
    """Repeat the check until it reports exactly these problem codes and mentions `text`. Return the output."""
    deadline_s = time.monotonic() + MARGIN_S
    while True:
        with contextlib.redirect_stdout(io.StringIO()) as stdout:
            exit_code = cli.run(["check", "--json", "--patience=0", masters_option(cluster), *options])
        output = stdout.getvalue()
        problems = json.loads(output)["problems"]
        assert exit_code == (1 if problems else 0)
        if [problem["code"] for problem in problems] == codes and text in output:
            return output
        assert time.monotonic() < deadline_s, output
        time.sleep(CHECK_INTERVAL_S)


def list_workers(cluster: LocalCluster, hosts: str) -> None:
    for master in cluster.ports.masters:
        (cluster.directory / master.name / "conf/workers").write_text(f"# Saved on Windows\r\n{hosts}\r\n", encoding="utf-8-sig")


def test_a_lost_worker_is_a_problem_until_it_is_removed(tmp_path: Path) -> None:
    properties = PROPERTIES | {"spark.worker.timeout": "4s", "spark.dead.worker.persistence": "0"}
    with LocalCluster(tmp_path, masters=2, workers=1, recovery="filesystem", properties=properties) as cluster:
        list_workers(cluster, "127.0.0.1")
        expect(cluster, [])
        for host, port in cluster.rest:  # A standby's address alone also leads to the leader.
            expect(cluster, [], f"--masters={host}:{port},localhost:{port}")
        cluster.kill("worker-1", restart=False)
        expect(cluster, ["worker_missing"], text="127.0.0.1 is in conf/workers")
        cluster.kill(cluster.wait_alive(MARGIN_S, workers=0), restart=False)
        expect(cluster, ["master_down", "worker_missing"])
        list_workers(cluster, "")
        expect(cluster, ["master_down"])


def test_disks_a_crash_loop_and_a_drain_in_mode_none(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with LocalCluster(tmp_path, masters=1, workers=1, recovery="none", properties=PROPERTIES) as cluster:
        expect(cluster, [])
        with monkeypatch.context() as patch:
            patch.setattr(health, "MIN_FREE_FRACTION", 1.1)
            expect(cluster, ["disk_low"], text=f"{tmp_path}/master-1 and {tmp_path}/worker-1/work")
        driver_id = cluster.submit("false", supervise=True)
        expect(cluster, ["crash_loop"], text=driver_id)
        cluster.client().kill(driver_id)
        assert cli.run(["drain", "--work-dir", str(cluster.work_dir("worker-1")), masters_option(cluster)]) == 0
        expect(cluster, [])


def test_a_lost_zookeeper_server_and_a_frozen_master(tmp_path: Path, zookeeper_jars: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SPARK_HA_JARS", str(zookeeper_jars))
    with LocalCluster(tmp_path, masters=2, workers=1, zookeeper=3, properties=PROPERTIES) as cluster:
        expect(cluster, [])
        cluster.kill("zookeeper-1", restart=False)
        expect(cluster, ["zookeeper_down"], text=f"(port {cluster.ports.zookeeper[0][0]})")
        (standby,) = cluster.wait_standbys(MARGIN_S)
        cluster.pause(standby)
        expect(cluster, ["master_down", "zookeeper_down"], text="timed out")
        cluster.resume(standby)


def test_a_viewer_checks_a_secure_cluster_with_separate_users(tmp_path: Path, zookeeper_jars: Path) -> None:
    ca = Authority(tmp_path, days=300)
    users = tmp_path / "users"
    users.touch(0o600)
    users.write_text(format_user_line(User("alice", Role.SUBMITTER, account="nobody", secret="only-for-this-test-alice")) + "\n")
    token = tmp_path / "token"
    token.touch(0o600)
    options = [f"--ca-file={ca.file}", f"--token-file={token}"]
    properties = PROPERTIES | auth_properties(SparkAuth("only-for-this-test-daemons"))
    properties |= {"spark.sparkd.separateUsers": "true", "spark.sparkd.web.usersFile": str(users)}
    with (
        fake_launcher.serving() as launcher,
        LocalCluster(
            tmp_path / "cluster",
            masters=1,
            workers=1,
            zookeeper=1,
            tokens=True,
            zookeeper_tls=TlsFiles(ca.file, ca.issue("zookeeper", days=100)),
            web_tls=TlsFiles(ca.file, ca.issue("web", days=400)),
            properties=properties | {"spark.sparkd.worker.launcher": launcher.socket},
            environ={**os.environ, "SPARK_HA_JARS": str(zookeeper_jars)},
        ) as cluster,
    ):
        key = parse_token_key(cluster.token_key_file.read_text().strip())
        token.write_text(sign({"sub": "probes", "role": "viewer"}, key))
        expect(cluster, [], *options)
        output = expect(cluster, ["certificate_expires"] * 4, *options, "--expiry-warning=350d")
        assert set(re.findall(r"certificate (\w+) on", output)) == {"web_ca", "zookeeper_ca", "zookeeper", "zookeeper_server"}
        token.write_text(sign({"sub": "probes", "role": "viewer", "scope": "metrics"}, key))
        expect(cluster, ["access_denied"], *options)
