"""The status report of a secure cluster: URLs, the login, certificate expiry and unprotected services."""

import hashlib
import json
import socket
import threading
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.certificates import Authority
from support.tls_servers import mutual_context, serve, write_access

from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import pages
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import security_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Cluster, Host, evaluate_health
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.text import render_report
from sparkd.util.tls import server_context

DAY = 86400
EXPIRY = 1861920000  # 2029-01-01
SECURE = Cluster("lab", "sparkd", "4.3.0", "NONE", "spark://a:7077", secure=True, ca_file="/tls/ca.pem", password_file="/admin.password")
CERTIFICATES = [
    {"path": "/tls/ca.pem", "not_after": EXPIRY + 900 * DAY, "renew_after": EXPIRY + 700 * DAY},
    {"path": "/tls/web.pem", "not_after": EXPIRY, "renew_after": EXPIRY - 180 * DAY},
]


def report(cluster: Cluster = SECURE, days_left: float = 400, **changes: Any) -> dict[str, Any]:
    """Evaluate one host that runs a master, a worker and the history server."""
    probe = {
        "master": {"web_url": "https://a:8080", "status": "ALIVE", "workers": [{"id": "w1", "host": "a", "state": "ALIVE"}]},
        "worker": {"web_url": "https://a:8081", "id": "w1"},
        "certificates": CERTIFICATES,
        **changes,
    }
    return evaluate_health(
        cluster, [Host("a", frozenset({"spark_masters", "spark_workers", "spark_history"}), probe)], EXPIRY - days_left * DAY
    )


def urls(result: dict[str, Any]) -> list[str | None]:
    return [role["url"] for role in result["hosts"][0]["roles"]]


def test_workers_and_the_history_server_are_linked_through_the_leader() -> None:
    assert urls(report()) == ["https://a:8080", "https://a:8080/proxy/w1/", "https://a:8080/history-server/"]
    assert urls(report(master={"web_url": "https://a:8080", "status": "STANDBY"})) == ["https://a:8080", None, None]


def test_the_table_explains_the_login() -> None:
    assert "Log in at https://a:8080 as admin\n  Password: ansible a -b -a 'cat /admin.password'" in render_report(report())
    own_users = render_report(report(replace(SECURE, password_file="")))
    assert "as a user from spark_web_users" in own_users and "Password" not in own_users


@pytest.mark.parametrize(("days_left", "warnings", "codes"), [(31, 0, []), (29, 1, []), (0, 0, ["certificate_expired"])])
def test_expiry_is_a_warning_and_then_a_problem(days_left: int, warnings: int, codes: list[str]) -> None:
    result = report(days_left=days_left)
    assert (len(result["warnings"]), [problem["code"] for problem in result["problems"]]) == (warnings, codes)
    assert result["certificates"] == [{"host": "a", "path": "/tls/web.pem", "expires": "2029-01-01T00:00:00+00:00"}]


def test_a_certificate_that_is_not_due_for_renewal_causes_no_warning() -> None:
    short_lived = [{"path": "/tls/web.pem", "not_after": EXPIRY, "renew_after": EXPIRY - 5 * DAY}]
    assert not report(days_left=10, certificates=short_lived)["warnings"]


def test_an_unprotected_service_makes_the_cluster_unhealthy() -> None:
    result = report(exposed=[{"service": "rest", "port": 6066, "exposure": "unauthenticated"}])
    assert result["verdict"] == "NOT HEALTHY: cluster_secure is true, but the REST API on a (port 6066) accepts unauthenticated requests"


def test_a_tls_error_is_shown() -> None:
    error = "https://a:8081/json/: SSLCertVerificationError: certificate has expired"
    assert error in report(worker={"web_url": "https://a:8081", "error": error})["verdict"]


def test_an_open_cluster_only_warns_about_leftover_certificates() -> None:
    result = report(replace(SECURE, secure=False), days_left=-1)
    assert (result["healthy"], result["login"], result["certificates"]) == (True, None, [])
    assert "cluster_secure is false" in result["warnings"][0]


def test_the_probe_finds_unprotected_web_services(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ca = Authority(tmp_path)
    monkeypatch.setattr(pages, "ACCESS_DIR", write_access(tmp_path / "access", ca))
    tls = server_context(ca.issue("tls"))
    with (
        serve(b"{}", tls, needs_token=True) as master,
        serve(b"{}", tls) as rest,
        serve(b"{}") as worker,
        serve(b"{}", mutual_context(ca)) as history,
    ):
        ports = {"master": master.port, "rest": rest.port, "worker": str(worker.port), "history": history.port, "zookeeper": 0}
        found = security_probe.find_unprotected_services("127.0.0.1", ports, 30)
    assert {one["service"]: one["exposure"] for one in found} == {"rest": "unauthenticated", "worker": "unencrypted"}


def test_the_probe_finds_a_plain_zookeeper_server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ca = Authority(tmp_path)
    monkeypatch.setattr(pages, "ACCESS_DIR", write_access(tmp_path / "access", ca))
    with serve(b"", mutual_context(ca)) as encrypted:
        assert security_probe.probe_zookeeper_encryption("127.0.0.1", encrypted.port, 30) == ""
    with socket.create_server(("127.0.0.1", 0)) as server:

        def respond() -> None:
            for _ in range(2):
                with server.accept()[0] as connection:
                    if connection.recv(65536).startswith(b"srvr"):
                        connection.sendall(b"Zookeeper version: 3.9.5\n")

        threading.Thread(target=respond, daemon=True).start()
        assert security_probe.probe_zookeeper_encryption("127.0.0.1", server.getsockname()[1], 30) == "unencrypted"


def test_the_expiry_file_is_optional(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(security_probe, "EXPIRY_FILE", tmp_path / "expiry.json")
    assert security_probe.read_certificate_expiries() == []
    (tmp_path / "expiry.json").write_text(json.dumps({"certificates": CERTIFICATES}))
    assert security_probe.read_certificate_expiries() == CERTIFICATES


def test_an_unfinished_switch_is_the_only_problem() -> None:
    result = report(master={"web_url": "https://a:8080"}, worker={}, switching=True, outdated=["zookeeper.service"])
    assert [problem["code"] for problem in result["problems"]] == ["switch_unfinished"] and not result["warnings"]
    assert "site.yml" in result["problems"][0]["fix"] and "start.yml" not in render_report(result)


def test_pending_restarts_and_new_credentials_are_warnings() -> None:
    result = report(replace(SECURE, new_credentials=True), outdated=["spark-worker.service"])
    assert result["healthy"] and "playbooks/client.yml" in result["warnings"][1] and "spark-worker.service on a" in result["warnings"][0]


def test_secrets_of_the_open_cluster_are_reported_until_they_are_invalid(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(security_probe, "OPEN_SECRETS_FILE", tmp_path / security_probe.OPEN_SECRETS_FILE.name)
    assert security_probe.find_unrotated_secrets(0) == []
    # Release 0.7.0 turned security on with the open cluster's secrets, and recorded their digests.
    files = {"cluster": "cluster.secret", "rest": "rest.keys", "zookeeper": "zookeeper.secret"}
    for name, file in files.items():
        (tmp_path / file).write_text(f"old-{name}\n")
    security_probe.OPEN_SECRETS_FILE.write_text(json.dumps({name: hashlib.sha256(f"old-{name}".encode()).hexdigest() for name in files}))
    assert security_probe.find_unrotated_secrets(0) == ["cluster", "rest", "zookeeper"]
    (warning,) = report(unrotated=security_probe.find_unrotated_secrets(0))["warnings"]
    assert "sparkd_rotate=rest,cluster" in warning
    (tmp_path / "cluster.secret").write_text("new-cluster\n")
    (tmp_path / "rest.keys").write_text("new-rest\nold-rest 60\n")
    assert (security_probe.find_unrotated_secrets(59), security_probe.find_unrotated_secrets(61)) == (["rest", "zookeeper"], ["zookeeper"])
    for tls in (False, True):
        cluster = replace(SECURE, recovery_mode="ZOOKEEPER", zookeeper_tls=tls)
        assert len(report(cluster, unrotated=["zookeeper"])["warnings"]) == (0 if tls else 1)


def test_a_missing_security_variable_is_named():
    certificates = [*CERTIFICATES, CERTIFICATES[0] | {"path": "/tls/application-web.pem"}]
    host = Host(
        "a", frozenset({"spark_masters"}), {"master": {"web_url": "http://a:8080", "error": "HTTP 400"}, "certificates": certificates}
    )
    assert "variable_missing" not in [problem["code"] for problem in evaluate_health(SECURE, [host])["problems"]]
    result = evaluate_health(SECURE, [replace(host, unset=frozenset({"cluster_secure", "spark_separate_users"}))])
    assert "spark_separate_users is not set" in result["verdict"]
    assert "master_down" in [problem["code"] for problem in result["problems"]]


@pytest.mark.parametrize(
    ("unset", "load", "certificates", "needs_choice"),
    [
        ({"cluster_secure"}, "loaded", [], True),
        (set(), "loaded", [], False),
        ({"cluster_secure"}, "not-found", [], False),
        ({"cluster_secure"}, "loaded", CERTIFICATES, False),
    ],
    ids=["open", "explicit", "not-deployed", "secure"],
)
def test_an_open_cluster_without_the_variable_gets_only_the_choices(unset, load, certificates, needs_choice):
    units = {"spark-master.service": {"load": load, "active": "inactive", "sub": "dead"}}
    probe = {"master": {"web_url": "https://a:8080", "error": "no TLS"}, "certificates": certificates, "units": units}
    result = evaluate_health(SECURE, [Host("a", frozenset({"spark_masters"}), probe, unset=frozenset(unset))])
    problems = result["problems"]
    assert ("the deployed cluster is open" in render_report(result)) == needs_choice
    assert ([problem["code"] for problem in problems] == ["variable_missing"]) == needs_choice
    assert ("cluster_secure: false" in problems[0]["fix"] and "cluster_secure: true" in problems[0]["fix"]) == needs_choice


def test_the_table_says_that_a_cluster_is_open_without_making_it_unhealthy() -> None:
    open_cluster = report(replace(SECURE, secure=False))
    assert open_cluster["healthy"]
    assert "Security: the cluster is open" in render_report(open_cluster)
    assert "is open" not in render_report(report())
