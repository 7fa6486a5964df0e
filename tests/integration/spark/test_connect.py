"""Real Spark Connect servers behind real HAProxy, with a real PySpark client."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from connect_servers import ROOT, Processes, host_variables, render
from spark_programs import MARGIN_S, home_of
from support.certificates import Authority
from support.polling import until

from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe, settings
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_packages import udf_arrow_properties
from sparkd.up import LocalCluster, free_ports

pytestmark = [pytest.mark.interop, pytest.mark.timeout(1200)]

TOKEN = settings.derive_client_token("only-for-tests")
SERVER_NAME = "spark.conf.get('spark.app.name')"
#: This query leaves cached data and shuffle files on the executors.
QUERY = "sorted(row[1] for row in spark.range(0, 100, 1, 4).cache().selectExpr('id % 2 as k', 'id').groupBy('k').sum('id').collect())"
#: The client has pyarrow, and the worker does not.
UDF = "spark.range(41, 42, numPartitions=1).select(udf(lambda x: x + 1, 'long')('id')).first()[0]"


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[LocalCluster]:
    """One worker with two cores, and the queue `adhoc`."""
    environ = {**os.environ, "SPARK_HOME": str(home_of("4.3")), "SPARK_LOCAL_IP": "127.0.0.1"}
    shape = {"masters": 1, "workers": 1, "cores": 2, "memory_mb": 1100, "recovery": "filesystem"}
    with LocalCluster(tmp_path / "cluster", properties={"spark.sparkd.queue.adhoc.guarantee": "50"}, environ=environ, **shape) as found:
        found.wait_alive(workers=1)
        yield found


@pytest.fixture
def processes(tmp_path: Path) -> Iterator[Processes]:
    with Processes(home_of("4.3"), tmp_path) as found:
        yield found


def spark_defaults(cluster: LocalCluster) -> dict[str, str]:
    """Return the deployment's defaults for UDFs, and for decommissioning, because they change how an idle executor stops."""
    leaving = yaml.safe_load((ROOT / "roles/cluster/vars/main/main.yml").read_text())["cluster_leaving_properties"]
    small = {"spark.executor.memory": "512m", "spark.ui.enabled": "false", "spark.sql.shuffle.partitions": "2"}
    return {"spark.master": cluster.master_url, **small, **flatten_properties(leaving | udf_arrow_properties([]))}


def start_balancer(processes: Processes, hosts: list[dict[str, Any]], secure: bool) -> Path:
    """Start the load balancer, and return the directory of a client bundle for it."""
    (port,), bundle = free_ports(1), processes.directory
    servers = [{"name": host["inventory_hostname"], "endpoint": f"127.0.0.1:{host['spark_connect_port']}"} for host in hosts]
    options = {"cluster_secure": secure, "spark_connect_balancer_port": port}
    processes.haproxy("balancer", render("connect/balancer.cfg.j2", cluster_option=options, _spark_connect_servers=servers))
    url = f"sc://127.0.0.1:{port}{'/;use_ssl=true' if secure else ''}"
    (bundle / "connect.token").write_text(f"{TOKEN}\n")
    (bundle / "connect.sh").write_text(
        render("client/connect.sh.j2", cluster_connect_url=url, computed={"files": ["connect.token"] * secure})
    )
    return bundle


def test_an_idle_server_releases_its_executors_and_a_killed_server_exits(cluster: LocalCluster, processes: Processes) -> None:
    host, master = host_variables("a", secure=False), cluster.client()
    server = processes.server(host, spark_defaults(cluster))
    until(lambda: not probe.find_readiness_problem("127.0.0.1", host["spark_connect_port"]), MARGIN_S, processes.logs)
    (application,) = master.applications()
    assert application["name"] == settings.application_name("a")
    assert any("queue adhoc" in sentence for sentence in master.explain(application["id"]))

    def cores() -> int:
        return int(master.workers()[0]["coresused"])

    assert cores() == 0
    client = processes.client("client", start_balancer(processes, [host], secure=False))
    assert client.evaluate(QUERY) == [2450, 2500], processes.logs()
    assert client.evaluate(UDF) == 42, processes.logs()
    assert cores() <= 1
    until(lambda: cores() == 0, MARGIN_S, processes.logs)
    assert client.evaluate(QUERY) == [2450, 2500], processes.logs()

    master.kill_application(application["id"])
    until(lambda: server.poll() is not None, MARGIN_S, processes.logs)


def test_a_secure_address_fails_over_once_and_requires_the_token(cluster: LocalCluster, processes: Processes, tmp_path: Path) -> None:
    ca, hosts = Authority(tmp_path), [host_variables(name, secure=True) for name in "ab"]
    key, token_file, wrong_file = ca.issue("host", client=False), tmp_path / "connect.env", tmp_path / "wrong.env"
    token_file.write_text(f"{probe.TOKEN_VARIABLE}={TOKEN}\n")
    wrong_file.write_text(f"{probe.TOKEN_VARIABLE}=wrong\n")

    def problem(host: dict[str, Any], file: object = token_file) -> str:
        return str(probe.find_readiness_problem("127.0.0.1", host["spark_connect_port"], str(ca.file), str(file)))

    for host in hosts:
        processes.haproxy(
            f"tls-{host['inventory_hostname']}", render("connect/tls-proxy.cfg.j2", cluster_option=host, cluster_host_web_key=key)
        )
    assert problem(hosts[0])
    first, _ = (processes.server(host, spark_defaults(cluster), TOKEN) for host in hosts)
    until(lambda: not any(map(problem, hosts)), MARGIN_S, processes.logs)
    assert "No authentication token" in problem(hosts[0], "")
    assert "Invalid authentication token" in problem(hosts[0], wrong_file)
    assert probe.find_readiness_problem("127.0.0.1", hosts[0]["spark_connect_port"])

    bundle = start_balancer(processes, hosts, secure=True)
    old = processes.client("old", bundle)
    assert old.evaluate(SERVER_NAME) == settings.application_name("a"), processes.logs()

    # Like a host without power, a frozen server closes no connection.
    first.send_signal(signal.SIGSTOP)
    assert "NO_ACTIVE_SESSION" in old.evaluate(SERVER_NAME), processes.logs()
    assert old.evaluate("spark.stop()") is None
    assert old.evaluate("(spark := SparkSession.builder.getOrCreate()).version"), processes.logs()
    assert old.evaluate(SERVER_NAME) == settings.application_name("b"), processes.logs()

    first.send_signal(signal.SIGCONT)
    until(lambda: "/a is UP" in (tmp_path / "balancer.log").read_text(), MARGIN_S, processes.logs)
    assert processes.client("later", bundle).evaluate(SERVER_NAME) == settings.application_name("b")
