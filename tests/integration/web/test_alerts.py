"""A real Prometheus, configured by playbooks/monitoring.yml, must raise an alert when a loopback cluster's leader dies.

While there is a leader, the dashboard's queries must return data. A real Alertmanager must deliver the alert for a failed job.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import yaml
from http_receiver import receiving
from support.certificates import Authority
from support.polling import until
from support.tls_servers import write_access

from sparkd.settings import TlsFiles
from sparkd.up import LocalCluster, Shape, free_ports
from sparkd.util.tls import client_context

pytestmark = pytest.mark.slow

ROOT = Path(__file__).resolve().parents[3]
BIN = Path(sys.executable).parent
QUICK_MODULES = {"PYTHONPATH": str(ROOT / "tests/plays/compiled")}
#: Panels that have no data in this cluster.
EMPTY_HERE = {"ZooKeeper servers"}
#: Metrics that the rules use but this cluster lacks, because it has no ensemble, certificates, or excluded or drained workers.
SILENT_HERE = {
    "sparkd_backup_timestamp_seconds",  # The cluster has no backup either.
    "sparkd_backup_max_age_seconds",
    "sparkd_daily_backup_overdue",
    "sparkd_certificate_expiry_seconds",
    "sparkd_zookeeper_serving",
    "sparkd_exclusive_job_failed",  # No job has failed.
    "sparkd_workers_set_aside",
    "sparkd_workers_drained",
}


def configured(cluster: LocalCluster, folder: Path, **variables: object) -> Path:
    """Run the playbook with each daemon as an inventory host, and return the output directory. Alerts fire without delay."""
    ports = cluster.ports
    groups = {
        "spark_masters": {master.name: {"spark_master_webui_port": master.web} for master in ports.masters},
        "spark_workers": {worker.name: {"spark_worker_webui_port": worker.web} for worker in ports.workers},
    }
    inventory: dict[str, Any] = {name: {"hosts": hosts} for name, hosts in groups.items()}
    inventory["all"] = {
        "vars": {"cluster_name": "loop", "cluster_address": "127.0.0.1", "cluster_secure": False, "monitoring_interval_s": 1, **variables}
    }
    (folder / "hosts.json").write_text(json.dumps(inventory))
    target = folder / "prometheus"
    command = [sys.executable, "-m", "ansible", "playbook", "-i", str(folder / "hosts.json"), "playbooks/monitoring.yml"]
    done = subprocess.run(
        [*command, "-e", f"monitoring_dir={target}"],
        cwd=ROOT,
        env=os.environ | QUICK_MODULES,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    rules = target / "rules/sparkd.yml"
    rules.write_text("".join(line for line in rules.read_text().splitlines(keepends=True) if not line.strip().startswith("for:")))
    return target


class Prometheus:
    """A client for Prometheus's HTTP API."""

    def __init__(self, port: int) -> None:
        self.url = f"http://127.0.0.1:{port}/api/v1/"

    def ask(self, what: str, **parameters: str) -> Any:
        """Return the response's data, or None while Prometheus is starting."""
        try:
            with urllib.request.urlopen(f"{self.url}{what}?{urllib.parse.urlencode(parameters)}", timeout=10) as answer:  # noqa: S310
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            assert error.code == 503, f"{parameters}: {error.read().decode()}"
        except urllib.error.URLError:
            pass
        return None

    def firing(self) -> set[str]:
        """Return the names of alerts that fire."""
        return {alert["labels"]["alertname"] for alert in self.ask("alerts")["alerts"] if alert["state"] == "firing"}

    def up(self) -> int:
        """Return the number of targets that are up."""
        return sum(target["health"] == "up" for target in (self.ask("targets") or {"activeTargets": []})["activeTargets"])


@contextmanager
def watching(folder: Path) -> Iterator[Prometheus]:
    """Run Prometheus with the configuration in `folder`."""
    program = shutil.which("prometheus", path=f"{BIN}:{os.environ['PATH']}") or pytest.skip(
        "no prometheus: scripts/bootstrap --dev fetches it"
    )
    (port,) = free_ports(1)
    options = [f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data", f"--web.listen-address=127.0.0.1:{port}"]
    # An alert can fire before Alertmanager is ready. By default, Prometheus would send it again only after a minute.
    options.append("--rules.alert.resend-delay=1s")
    with (folder / "log").open("wb") as log, subprocess.Popen([program, *options], stdout=log, stderr=log) as process:
        try:
            yield Prometheus(port)
        finally:
            process.terminate()


@contextmanager
def alertmanager(folder: Path, webhook: str) -> Iterator[str]:
    """Run an Alertmanager without clustering that sends all alerts to `webhook`, and yield its address."""
    program = shutil.which("prometheus-alertmanager", path=f"{BIN}:{os.environ['PATH']}") or pytest.skip(
        "no prometheus-alertmanager: scripts/bootstrap --dev fetches it"
    )
    route = {"receiver": "test", "group_by": ["alertname"], "group_wait": "0s", "group_interval": "1s"}
    folder.mkdir()
    (folder / "config.yml").write_text(json.dumps({"route": route, "receivers": [{"name": "test", "webhook_configs": [{"url": webhook}]}]}))
    address = f"127.0.0.1:{free_ports(1)[0]}"
    options = ["--config.file=config.yml", "--storage.path=data", f"--web.listen-address={address}", "--cluster.listen-address="]
    with subprocess.Popen([program, *options], cwd=folder) as process:
        try:
            yield address
        finally:
            process.terminate()


def delivered(notifications: list[bytes], name: str) -> list[dict[str, Any]]:
    """Return the alerts with this name from Alertmanager's webhook requests."""
    alerts = [alert for body in notifications for alert in json.loads(body)["alerts"]]
    return [alert for alert in alerts if alert["labels"]["alertname"] == name]


def counters_in_queries() -> set[str]:
    """Return the counters whose increase or rate the alerts and the dashboard compute."""
    text = "".join((ROOT / "examples/monitoring" / name).read_text() for name in ("rules/sparkd.yml", "grafana/spark.json"))
    return set(re.findall(r"(?:increase|rate)\((\w+)", text))


def test_alertmanager_delivers_the_alert_for_the_first_failed_job(tmp_path: Path) -> None:
    with (
        receiving() as (webhook, notifications),
        alertmanager(tmp_path / "alertmanager", webhook) as address,
        LocalCluster(tmp_path / "cluster", masters=1, workers=1, recovery="none") as cluster,
        watching(configured(cluster, tmp_path, monitoring_alertmanagers=[address])) as prometheus,
    ):
        until(lambda: prometheus.up() == 2, why="Prometheus does not scrape both daemons")
        until(lambda: counters_in_queries() <= set(prometheus.ask("label/__name__/values")), why="a counter is absent until it increases")
        until(lambda: prometheus.ask("query", query="sparkd_core_drivers_failed_total == 0")["result"])

        cluster.client().submit({"kind": "command", "argv": ["false"], "exclusive": "nightly"}, "first")
        alert = until(lambda: delivered(notifications, "SparkExclusiveJobFailed"), why="the receiver got no alert")[0]
        assert alert["labels"] == {"alertname": "SparkExclusiveJobFailed", "cluster": "loop", "name": "nightly", "severity": "warning"}
        assert alert["annotations"]["summary"] == "The job nightly failed on the Spark cluster loop"
        until(lambda: prometheus.ask("query", query="increase(sparkd_core_drivers_failed_total[5m]) > 0")["result"])


def test_a_dead_leader_raises_an_alert(tmp_path: Path) -> None:
    queue = {"spark.sparkd.queue.etl.guarantee": "50"}
    with (
        LocalCluster(tmp_path / "cluster", masters=1, workers=1, recovery="none", properties=queue) as cluster,
        watching(configured(cluster, tmp_path)) as prometheus,
    ):
        until(lambda: prometheus.up() == 2, why="Prometheus does not scrape both daemons")
        cluster.client().put_schedule("yearly", "0 0 1 1 *", {"kind": "command", "argv": ["true"], "timeout_s": 60}, "UTC")
        until(lambda: prometheus.ask("query", query="sparkd_schedule_healthy == 1")["result"])
        until(lambda: prometheus.ask("query", query="sparkd_is_leader == 1")["result"])
        assert "SparkNoLeader" not in prometheus.firing()
        groups = yaml.safe_load((ROOT / "examples/monitoring/rules/sparkd.yml").read_text())["groups"]
        named = {name for group in groups for rule in group["rules"] for name in re.findall(r"sparkd_\w+", rule["expr"])}
        assert named - set(prometheus.ask("label/__name__/values")) <= SILENT_HERE
        until(lambda: silent_panels(prometheus) <= EMPTY_HERE, why="the dashboard has panels without data")
        cluster.kill("master-1", restart=False)
        until(lambda: "SparkNoLeader" in prometheus.firing(), why="the alert does not fire")


def test_prometheus_scrapes_a_secure_cluster_with_its_credentials(tmp_path: Path) -> None:
    ca = Authority(tmp_path)
    access = write_access(tmp_path / "access", ca)
    (tmp_path / "expiry.json").touch()
    target = tmp_path / "prometheus"
    for name in ("rest.key", "cluster.secret"):
        (tmp_path / name).write_text(f"{name[0] * 42}A\n")
        (tmp_path / name).chmod(0o600)
    (tmp_path / "users").touch(0o600)
    properties = {"spark.sparkd.web.usersFile": str(tmp_path / "users"), "spark.sparkd.rest.keyFile": str(tmp_path / "rest.key")}
    (tmp_path / "cluster").mkdir()
    for source, name in (("rest.key", "token-key"), ("cluster.secret", "secret")):
        shutil.copy(tmp_path / source, tmp_path / "cluster" / name)
    shape = Shape(masters=1, workers=1, recovery="none", tokens=True, properties=properties, web_tls=TlsFiles(ca.file, ca.issue("host")))
    with LocalCluster(tmp_path / "cluster", shape) as cluster:
        master, worker = cluster.ports.masters[0], cluster.ports.workers[0]
        variables = {
            **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
            **{"cluster_address": "127.0.0.1", "spark_master_webui_port": master.web, "spark_worker_webui_port": worker.web},
            **{
                "cluster_tls_dir": str(tmp_path),
                "cluster_master_secrets_dir": str(tmp_path),
                "cluster_master_state_dir": str(tmp_path),
                "cluster_access_dir": str(access),
                "monitoring_dir": str(target),
                "monitoring_interval_s": 1,
            },
        }
        (tmp_path / "hosts.json").write_text(json.dumps({group: {"hosts": {"a": {}}} for group in ("spark_masters", "spark_workers")}))

        def configure(name: str, secure: bool, succeeds: bool = True) -> str:
            given = json.dumps({**variables, "cluster_name": name, "cluster_secure": secure})
            options = ["-i", str(tmp_path / "hosts.json"), "-e", given, "--diff", "-v"]
            command = [sys.executable, "-m", "ansible", "playbook", "playbooks/monitoring.yml", *options]
            done = subprocess.run(
                command, cwd=ROOT, env=os.environ | QUICK_MODULES, capture_output=True, text=True, timeout=300, check=False
            )
            assert (done.returncode == 0) == succeeds, done.stdout + done.stderr
            return done.stdout

        output = configure("one", True)
        files = {path.name: path for path in (target / "secure-one").iterdir() if path.suffix != ".json"}
        assert {name: path.stat().st_mode & 0o777 for name, path in files.items()} == dict.fromkeys(
            ("token", "worker-token", "web-ca.pem"), 0o600
        )
        tokens = {name: files[name].read_text().strip() for name in ("token", "worker-token")}
        assert not any(text in output for text in (*tokens.values(), "r" * 42, "PRIVATE KEY"))
        for name, port, path in (("token", master.web, "/proxy/x/"), ("worker-token", worker.web, "/logPage/")):
            headers = {"Authorization": f"Bearer {tokens[name]}"}
            with pytest.raises(urllib.error.HTTPError, match="403"):
                urllib.request.urlopen(
                    urllib.request.Request(f"https://127.0.0.1:{port}{path}", headers=headers), context=client_context(ca.file)
                )
        # The client certificate of release 0.2.0 is rejected, and a valid token is kept.
        (target / "secure-one/web.pem").touch()
        assert "which can read job logs" in " ".join(configure("one", True, succeeds=False).split())
        assert files["token"].read_text().strip() == tokens["token"]
        (target / "secure-one/web.pem").unlink()
        # The second cluster shares the directory, and must keep the first cluster's jobs.
        configure("two", False)
        (target / "targets/two.json").unlink()
        promtool = shutil.which("promtool", path=f"{BIN}:{os.environ['PATH']}") or pytest.skip(
            "no promtool: scripts/bootstrap --dev fetches it"
        )
        subprocess.run([promtool, "check", "config", str(target / "prometheus.yml")], check=True)
        with watching(target) as prometheus:
            until(lambda: prometheus.up() == 2, why="Prometheus does not scrape both daemons")
            assert {one["labels"]["job"] for one in prometheus.ask("targets")["activeTargets"]} == {"spark-master", "spark-worker"}
        configure("one", False)
    assert not list(target.rglob("secure-*")) and "https" not in (target / "prometheus.yml").read_text()


def silent_panels(prometheus: Prometheus) -> set[str]:
    """Return the titles of the dashboard panels that have no data. An invalid query fails the test."""
    dashboard = json.loads((ROOT / "examples/monitoring/grafana/spark.json").read_text())
    silent = set()
    for panel in dashboard["panels"]:
        queries = [target["expr"].replace("$cluster", "loop").replace("$__rate_interval", "5s") for target in panel["targets"]]
        if not any(prometheus.ask("query", query=query)["result"] for query in queries):
            silent.add(panel["title"])
    return silent
