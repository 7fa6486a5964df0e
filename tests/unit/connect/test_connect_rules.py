"""Spark Connect servers: their properties, preflight, status, and the watchdog's decision."""

import re
import socket
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from support.inventories import LAB, PLAIN, inventory, one
from support.preflight_samples import sample_facts
from support.project import ROOT
from support.status_samples import APP, GROUPS, SHARED, codes, probes

from ansible_collections.spark_ha.standalone.plugins.module_utils import service_definitions
from ansible_collections.spark_ha.standalone.plugins.module_utils.connect import probe, settings
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import connect, rules, security_switch
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Host, evaluate_health

WITH = {**LAB, "spark_connect": ["edge"]}
SECURE = {"cluster_secure": True, "spark_daemons": "sparkd"}
JAR = {"_spark_connect_jar": "/opt/cleaner.jar"}
WAREHOUSE = {"spark_warehouse_dir": "/mnt/warehouse", "spark_catalog_url": "none"}


def test_a_secure_server_listens_only_on_loopback() -> None:
    host = {**PLAIN, "inventory_hostname": "a", "cluster_address": "a", "spark_connect_properties": {"spark.driver.memory": "8g"}}
    plain, secure = (settings.server_properties({**host, **JAR, "cluster_secure": on}) for on in (False, True))
    assert plain["spark.connect.grpc.binding.port"] == "15002" and "spark.connect.grpc.binding.address" not in plain
    assert (secure["spark.connect.grpc.binding.address"], secure["spark.connect.grpc.binding.port"]) == ("127.0.0.1", "15003")
    assert plain["spark.driver.memory"] == "8g" and settings.QUEUE not in plain


def test_the_token_changes_with_sparks_secret_and_does_not_contain_it() -> None:
    assert (
        settings.derive_client_token("first secret")
        == settings.derive_client_token("first secret")
        != settings.derive_client_token("second secret")
    )
    assert re.fullmatch("[0-9a-f]{64}", settings.derive_client_token("first secret"))


def test_a_host_may_be_only_in_the_connect_group() -> None:
    found = inventory(WITH, WAREHOUSE | {"spark_daemons": "sparkd", "spark_queues": {"adhoc": {}}, "spark_connect_queue": "adhoc"})
    assert not rules.run_inventory_checks(found) and "edge" in found.spark_hosts()


def test_the_playbooks_run_the_role_of_every_service() -> None:
    for playbook in ("site.yml", "playbooks/start.yml", "playbooks/stop.yml", "playbooks/restart.yml"):
        text = (ROOT / playbook).read_text()
        assert [service.role for service in service_definitions.SERVICES.values() if f"{{name: {service.role}," not in text] == [], playbook


@pytest.mark.parametrize(
    ("everyone", "variable", "fix"),
    [
        ({"spark_version": "3.5.9"}, "spark_version", "upgrade to Spark 4"),
        ({"spark_connect_cores": 0}, "spark_connect_cores", "1 or more"),
        ({"spark_connect_cores": 2, "spark_defaults": {"spark.executor.cores": 3}}, "spark_connect_cores", "3 or more"),
        ({"spark_connect_queue": "adhco", "spark_queues": {"adhoc": {}}}, "spark_connect_queue", "adhoc and default"),
        ({"spark_connect_properties": {"spark.connect.grpc.binding.port": 1}}, "spark_connect_properties", "spark_connect_port"),
        ({"spark_connect_balancer": "sc://lb:15002"}, "spark_connect_balancer", "without a scheme"),
        ({"spark_connect_balancer": "edge"}, "spark_connect_balancer", "spark_connect_balancer_port"),
        ({**SECURE, "spark_connect_balancer": "spark82"}, "spark_connect_balancer", "a DNS name of its own"),
    ],
)
def test_preflight_reports_an_unusable_setting(everyone: dict[str, Any], variable: str, fix: str) -> None:
    found = one(list(connect.check_inventory(inventory(WITH, everyone))))
    assert (found.hosts, found.variable) == (("edge",), variable) and fix in found.fix
    assert not list(connect.check_inventory(inventory(LAB, everyone)))


def test_the_loopback_port_is_reserved_only_on_a_secure_cluster() -> None:
    same = {**WAREHOUSE, "spark_connect_local_port": 15002}
    assert not rules.run_inventory_checks(inventory(WITH, same))
    assert "spark_connect_port and spark_connect_local_port" in [
        found.variable for found in rules.run_inventory_checks(inventory(WITH, same | SECURE))
    ]


@pytest.mark.parametrize(("installed", "has_jar", "rejected"), [("4.3.0", False, True), ("4.3.0", True, False), ("4.2.0", False, False)])
def test_preflight_checks_the_jar_of_the_version_that_will_run(installed: str, has_jar: bool, rejected: bool) -> None:
    needs = {host: {"connect": host == "edge", "spark_version": "4.3.0"} for host in ("edge", "worker")}
    facts = {host: {"spark_installed": installed, "spark_has_connect": has_jar} for host in needs}
    assert [found.hosts for found in connect.check_connect_jar_installed(needs, facts)] == [("edge",)] * rejected


def test_only_other_applications_block_a_security_switch() -> None:
    def problems(*apps: dict[str, str]) -> list[Any]:
        facts = {"m": sample_facts(master={"status": "ALIVE", "apps": apps}), "edge": sample_facts()}
        return list(
            security_switch.check_switch_can_start(
                security_switch.Switch("cluster_secure", "true", "Securing"), {}, facts, security_switch.Run()
            )
        )

    server = {"id": "app-0", "name": settings.application_name("edge"), "user": "spark"}
    assert not problems(server)
    message = one(problems(server, APP)).problem
    assert "app-1" in message and "app-0" not in message


@pytest.mark.parametrize(
    ("server", "proxy", "answer", "expected", "state"),
    [
        ("active", "active", {}, [], "up"),
        ("failed", "inactive", {"error": "no response"}, ["connect_down"], "down"),
        ("active", "failed", {"error": "no response"}, ["connect_not_ready"], "down"),
        ("active", "active", {"error": "rejected"}, ["connect_not_ready"], "down"),
        ("active", "active", {"open": True}, ["not_secure"], "up"),
    ],
)
def test_status_requires_a_session(server: str, proxy: str, answer: dict[str, Any], expected: list[str], state: str) -> None:
    states = {"spark-connect.service": server, "spark-connect-tls.service": proxy}
    units = {name: {"load": "loaded", "active": active, "sub": active} for name, active in states.items()}
    answers = probes() | {"d": {"units": units, "connect": {"url": "sc://d:15002", "error": None, "open": False, **answer}}}
    groups = GROUPS | {"d": frozenset({"spark_connect"})}
    report = evaluate_health(SHARED, [Host(name, groups[name], found) for name, found in answers.items()])
    assert codes(report) == expected
    assert report["hosts"][-1]["roles"] == [{"role": "connect", "state": state, "url": "sc://d:15002"}]


@pytest.mark.parametrize("response", [b"", b"HTTP/1.1 400 Bad Request\r\n\r\n"])
def test_an_open_port_is_not_a_ready_server(response: bytes) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            with listener.accept()[0] as connection:
                connection.recv(4096)
                connection.sendall(response)

        thread = threading.Thread(target=serve)
        thread.start()
        assert "no response from 127.0.0.1" in probe.find_readiness_problem(*listener.getsockname())
        thread.join()


REJECTED, TIMEOUT = probe.RejectedError("rejected"), probe.ProbeError("timed out")


@pytest.mark.parametrize(
    ("outcomes", "terminates"),
    [
        ([TIMEOUT, None, REJECTED, REJECTED], True),
        ([None, TIMEOUT, TIMEOUT, TIMEOUT], False),
        ([None, REJECTED, None, REJECTED], False),
        ([REJECTED, REJECTED], True),
    ],
)
def test_the_watchdog_terminates_only_a_server_that_has_stopped_working(outcomes: list[Exception | None], terminates: bool) -> None:
    remaining: Iterator[Exception | None] = iter(outcomes)

    def check() -> None:
        if error := next(remaining):
            raise error

    if terminates:
        assert probe.wait_until_sessions_rejected(check, lambda: None) == str(outcomes[-1])
    else:
        with pytest.raises(StopIteration):
            probe.wait_until_sessions_rejected(check, lambda: None)


def test_the_cache_cleaner_is_added_to_the_users_jars_and_listeners():
    host = {**PLAIN, **JAR, "inventory_hostname": "a", "cluster_address": "a"}
    host |= {"spark_defaults": {"spark.jars": "/opt/my jars/a.jar"}, "spark_connect_properties": {"spark.extraListeners": "a.A, b.B"}}
    properties = settings.server_properties(host)
    assert properties["spark.jars"] == "/opt/my jars/a.jar,/opt/cleaner.jar"
    assert properties["spark.extraListeners"] == "a.A,b.B,sparkha.CacheCleaner"


def test_a_server_without_conditional_writes_also_turns_off_those_of_hadoop():
    host = {**PLAIN, **JAR, "inventory_hostname": "a", "cluster_address": "a"}
    properties = settings.server_properties(host | {"spark_connect_properties": {"spark.ha.conditionalWrites": False}})
    assert properties["spark.hadoop.fs.s3a.create.conditional.enabled"] == "false"
