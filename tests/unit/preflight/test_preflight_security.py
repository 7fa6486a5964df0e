"""Preflight accepts ordinary secure inventories, and rejects settings that would break or weaken a secure cluster."""

import secrets
from typing import Any

import pytest
from support.inventories import LAB, inventory, one
from support.secure_inventories import SECURE, problems

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import security_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import port_ranges, rules, security
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.model import Problem, format_problems, mask_secrets

HASH = "$2y$10$" + "a" * 53
SECRET = "0123456789abcdef" * 2


def with_all_services(**variables: Any) -> list[Problem]:
    groups = {**LAB, "spark_history": ["spark84"], "spark_connect": ["spark84"]}
    storage = {"spark_history_dir": "/mnt/history", "spark_warehouse_dir": "/mnt/t", "spark_catalog_url": "none"}
    return rules.run_inventory_checks(inventory(groups, SECURE | storage | variables))


def lines(*texts: str) -> dict[str, Any]:
    return {"spark_environment_lines": list(texts)}


@pytest.mark.parametrize(
    "variables",
    [
        {},
        {"zookeeper_tls": False, "zookeeper_properties": {"sslQuorum": True}},
        {"spark_auth_secret": SECRET + "\n"},
        {"spark_auth_cipher": "ctr", "spark_extra_versions": ["3.4.4"]},
        {"spark_extra_versions": ["3.5.9"]},
        {"spark_web_users": {"ada@example.com": {"password": "two words", "role": "operator"}, "bob": {"password_hash": HASH}}},
        {"spark_defaults": {"spark.network.crypto.saslFallback": False, "spark.redaction.regex": "(?i)secret|pin"}},
        {"spark_port_range": 100, "spark_block_manager_port": 20100, "spark_app_ui_port": 20200},
        {"cluster_secure": False, "zookeeper_tls": False, "spark_defaults": {"spark.driver.port": 7000}, "spark_driver_port": 7000},
    ],
    ids=str,
)
def test_valid_inventories_have_no_problem(variables: dict[str, Any]) -> None:
    assert problems(**variables) == []


@pytest.mark.parametrize(
    ("variables", "variable", "text"),
    [
        ({"spark_daemons": "apache"}, "cluster_secure", "playbooks/migrate.yml -e migrate_to=sparkd"),
        ({"spark_daemons": "apache", "cluster_secure": False}, "zookeeper_tls", "needs sparkd"),
        ({"spark_version": "4.0.3"}, "spark_auth_cipher", "spark_auth_cipher: ctr"),
        ({"spark_extra_versions": ["3.5.9", "3.4.4"]}, "spark_auth_cipher", "Spark 3.4.4 (spark_extra_versions)"),
        ({"spark_auth_secret": "hunter2-hunter2"}, "spark_auth_secret", "32 to 1024"),
        ({"spark_auth_secret": SECRET, "sparkd_rotate": ["spark"]}, "sparkd_rotate", "spark_auth_secret"),
        ({"cluster_secure": False, "sparkd_rotate": ["spark"]}, "sparkd_rotate", "Only a secure cluster"),
        ({"spark_web_users": {"ada": "hunter2"}}, "spark_web_users", "ada must be a mapping"),
        ({"spark_web_users": {"ada:hunter2": {"password": "x"}}}, "spark_web_users", "ada is not a valid name"),
        ({"spark_web_users": {"ada": {"password": "hunter2", "role": "admin"}}}, "spark_web_users", "viewer or operator"),
        ({"spark_admin_password": "hunter2" * 11}, "spark_admin_password", "72 bytes"),
        ({"spark_master_user": "spark"}, "spark_master_user", "equals spark_user"),
        ({"spark_master_user": "root"}, "spark_master_user", "unprivileged"),
        ({"spark_submit_group": "spark"}, "spark_submit_group", "equals spark_group"),
        ({"spark_uid": -1}, "spark_uid", "not a valid id"),
        ({"spark_gid": 65535}, "spark_gid", "not a valid id"),
        ({"spark_master_uid": 0}, "spark_master_uid", "unprivileged"),
        ({"spark_block_manager_port": 20999}, "spark_port_range", "spark_block_manager_port (20999-21998) overlap"),
        ({"spark_master_webui_port": 23999}, "spark_app_ui_port", "22000-23999 contains spark_master_webui_port (23999)"),
        ({"spark_driver_port": 7078, "spark_port_range": 20}, "spark_driver_port", "spark_worker_port (7078)"),
        ({"spark_app_ui_port": 64000}, "spark_port_range", "between 1024 and 32767"),
        ({"spark_defaults": {"spark.ssl.rpc.enabled": True}}, "spark_defaults, spark.ssl.rpc.enabled", "RPC over TLS"),
        ({"spark_defaults": {"spark.authenticate": False}}, "spark_defaults, spark.authenticate", "would not authenticate"),
        ({"spark_defaults": {"spark.authenticate.secret": "hunter2"}}, "spark_defaults, spark.authenticate.secret", "spark_auth_secret"),
        ({"spark_defaults": {"spark.redaction.regex": "(?i)password"}}, "spark_defaults, spark.redaction.regex", "would show the secret"),
        ({"spark_defaults": {"spark.authenticate.enableSaslEncryption": True}}, "enableSaslEncryption", "RC4"),
        ({"spark_daemon_properties": {"spark.sparkd.rest.allowed": ["10.0.0.0/8"]}}, "rest.allowed", "without a token"),
        ({"spark_environment": {"SPARK_MASTER_OPTS": "-Dspark.sparkd.rest.openToAll=true"}}, "rest.openToAll", "without a token"),
        ({"spark_history_properties": {"spark.ssl.historyServer.needClientAuth": False}}, "needClientAuth", "any client"),
        ({"zookeeper_properties": {"ssl.clientAuth": "none"}}, "zookeeper_properties, ssl.clientAuth", "zookeeper_tls"),
        ({"zookeeper_admin_enabled": True, "zookeeper_source": "archive"}, "zookeeper_admin_enabled", "no credentials"),
    ],
    ids=str,
)
def test_each_mistake_is_one_error_without_the_secret(variables: dict[str, Any], variable: str, text: str) -> None:
    problem = one(problems(**variables))
    message = format_problems([problem], [], "")
    assert problem.variable.endswith(variable) and not problem.warning
    assert text in message and "hunter2" not in message and SECRET not in message


OPEN = "-Dspark.sparkd.rest.allowed=10.0.0.0/8"
NO_AUTH = "-Dspark.authenticate=false"


@pytest.mark.parametrize(
    ("variables", "variable", "service"),
    [
        ({"spark_connect_properties": {"spark.ssl.ui.needClientAuth": False}}, "spark_connect_properties", "Connect servers"),
        ({"spark_connect_properties": {"spark.ssl.ui.enabled": False}}, "spark_connect_properties", "Connect servers"),
        (lines(f'export SPARK_MASTER_OPTS="$SPARK_MASTER_OPTS {OPEN}"'), "spark_environment_lines, SPARK_MASTER_OPTS", "masters"),
        (lines(f'SPARK_MASTER_OPTS="${{SPARK_MASTER_OPTS:+$SPARK_MASTER_OPTS }}{OPEN}"'), "SPARK_MASTER_OPTS", "masters"),
        (lines(f'SPARK_MASTER_OPTS="${{SPARK_MASTER_OPTS:-{OPEN}}}"'), "SPARK_MASTER_OPTS", "masters"),
        (lines("# Don't remove this.", 'SPARK_MASTER_OPTS="-Da=b \\', f'  {OPEN}"'), "SPARK_MASTER_OPTS", "masters"),
        (lines('SPARK_MASTER_OPTS="-Dspark.sparkd.rest.allowed=$(cat /etc/networks)"'), "SPARK_MASTER_OPTS", "masters"),
        (lines(f"if true; then export A=1 SPARK_WORKER_OPTS+=' {NO_AUTH}'; fi"), "SPARK_WORKER_OPTS", "workers"),
        (lines("SPARK_HISTORY_OPTS=$MINE") | {"spark_environment": {"MINE": NO_AUTH}}, "SPARK_HISTORY_OPTS", "the history server"),
        (lines(f"A={NO_AUTH}", "SPARK_SHUFFLE_OPTS=${A}") | {"spark_shuffle_service": True}, "SPARK_SHUFFLE_OPTS", "shuffle services"),
        ({"spark_environment": {"SPARKD_APACHE_WORKERS": True}}, "spark_environment, SPARKD_APACHE_WORKERS", "masters"),
        (lines("export SPARKD_APACHE_WORKERS=true"), "spark_environment_lines, SPARKD_APACHE_WORKERS", "masters"),
        ({"spark_environment": {"_JAVA_OPTIONS": NO_AUTH}}, "spark_environment, _JAVA_OPTIONS", "the history server"),
        (lines("SPARK_MASTER_OPTS=@/etc/spark/m.opts") | {"spark_conf_files": {"m.opts": OPEN}}, "SPARK_MASTER_OPTS", "masters"),
    ],
    ids=str,
)
def test_a_weakening_setting_from_any_other_source_is_rejected(variables: dict[str, Any], variable: str, service: str) -> None:
    problem = one(with_all_services(**variables))
    assert not problem.warning and variable in problem.variable and f"in effect for {service}" in problem.problem


def test_another_port_in_connects_properties_is_only_a_warning() -> None:
    assert one(with_all_services(spark_connect_properties={"spark.ui.port": 4040})).warning


@pytest.mark.parametrize(
    "variables",
    [
        lines(f'# SPARK_MASTER_OPTS="$A {OPEN}"'),
        lines(f'SPARK_MASTER_OPTS="$A {OPEN}"', "SPARK_MASTER_OPTS=-Dspark.deploy.retainedDrivers=7"),
        lines(f'SPARK_WORKER_OPTS="$A {NO_AUTH} -Dspark.authenticate=true"'),
        lines(f'SPARK_SHUFFLE_OPTS="$A {NO_AUTH}"'),
        {"spark_environment": {"SPARKD_APACHE_WORKERS": False}},
        lines(f'UNUSED="{OPEN}"', "cat <<END", "B=it's", "END"),
    ],
    ids=str,
)
def test_a_setting_without_effect_is_not_reported(variables: dict[str, Any]) -> None:
    assert with_all_services(**variables) == []


def test_an_error_stays_one_error_when_a_line_extends_the_variable() -> None:
    found = problems(spark_environment={"SPARK_MASTER_OPTS": OPEN}, **lines('SPARK_MASTER_OPTS="$SPARK_MASTER_OPTS -Xss1m"'))
    assert not one(found).warning


@pytest.mark.parametrize(
    ("variables", "variable", "value"),
    [
        ({"spark_admin_password": "Zq7"}, "spark_admin_password", "Zq7"),
        ({"spark_admin_password": "Password123"}, "spark_admin_password", "Password123"),
        ({"spark_web_users": {"ada": {"password": "19841984"}}}, "spark_web_users, ada", "19841984"),
        ({"spark_web_users": {"grace": {"password": "grace2024"}}}, "spark_web_users, grace", "grace2024"),
        ({"spark_web_users": {"bob": {"password_hash": HASH.replace("$10$", "$05$")}}}, "spark_web_users, bob", HASH[7:]),
        ({"sparkd_cluster_secret": "passwordpassword"}, "sparkd_cluster_secret", "passwordpassword"),
        ({"sparkd_zookeeper_secret": SECRET[:20]}, "sparkd_zookeeper_secret", SECRET[:20]),
        ({"spark_auth_secret": "changeme" * 4}, "spark_auth_secret", "changeme"),
        ({"sparkd_rest_key": "A" * 43}, "sparkd_rest_key", "AAAA"),
    ],
    ids=str,
)
def test_a_weak_password_or_secret_is_an_error_without_the_value(variables: dict[str, Any], variable: str, value: str) -> None:
    problem = one(problems(**variables))
    assert not problem.warning and problem.variable == variable and value not in format_problems([problem], [], "")


@pytest.mark.parametrize(
    ("variables", "word"),
    [
        ({"sparkd_zookeeper_secret": "zookeeper"}, "zookeeper"),
        ({"spark_auth_secret": "secret"}, "secret"),
        ({"spark_admin_password": "secrets"}, "secrets"),
        ({"cluster_secure": False, "spark_admin_password": "cluster"}, "cluster"),
    ],
    ids=str,
)
def test_masking_does_not_reveal_a_secret_that_is_a_word_of_the_message(variables: dict[str, Any], word: str) -> None:
    problem = one(problems(**variables))
    assert word in problem.problem + problem.fix
    assert mask_secrets(problem, [word]) == problem


def test_the_fix_for_a_weak_zookeeper_secret_names_the_new_directory() -> None:
    assert "spark_zookeeper_dir" in one(problems(sparkd_zookeeper_secret="hunter2")).fix


@pytest.mark.parametrize("variable", ["spark_auth_secret", "sparkd_cluster_secret", "sparkd_zookeeper_secret", "sparkd_rest_key"])
def test_the_suggested_value_is_accepted(variable: str) -> None:
    assert problems(**{variable: secrets.token_hex(32)}) == []


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("spark_public_dns", "Spark.example.com"),
        ("spark_connect_balancer", "spark.example.com"),
        ("spark_history_url", "https://[::2]:1/h"),
    ],
)
def test_a_name_of_the_masters_in_the_readable_certificate_is_rejected(variable: str, value: str) -> None:
    assert with_all_services(certificates_extra_names=["other.example.com"], **{variable: value}) == []
    problem = one(with_all_services(certificates_extra_names=["spark.example.com", "::2"], **{variable: value}))
    assert not problem.warning and problem.variable == variable
    assert one(
        with_all_services(certificates_extra_names=["spark.example.com", "::2"], spark_separate_users=True, **{variable: value})
    ).warning


def test_a_name_of_the_masters_on_a_host_without_jobs_is_only_a_warning() -> None:
    assert one(problems({"spark82": {"spark_public_dns": "spark.example.com"}}, certificates_extra_names=["spark.example.com"])).warning


@pytest.mark.parametrize(
    ("master", "has_users", "is_warning"), [("spark82", False, False), ("spark83", False, True), ("spark82", True, True)]
)
def test_a_balancer_must_not_give_jobs_the_certificate_of_a_master(master: str, has_users: bool, is_warning: bool) -> None:
    problem = one(with_all_services(spark_connect_balancer=master, spark_separate_users=has_users))
    assert (problem.variable, problem.warning) == ("spark_connect_balancer", is_warning)


@pytest.mark.parametrize(("variable", "value"), [("cluster_secure", False), ("spark_master_uid", 478), ("spark_auth_secret", SECRET)])
def test_hosts_must_agree(variable: str, value: object) -> None:
    problem = one(problems({"spark83": {variable: value}}))
    assert problem.variable == variable and SECRET not in problem.value


@pytest.mark.parametrize(
    ("variable", "value"),
    [("spark_web_users", {"ada": {"password": SECRET}}), ("spark_admin_password", SECRET), ("spark_auth_secret", SECRET)],
)
def test_credentials_on_an_open_cluster_are_an_error_without_the_value(variable: str, value: object) -> None:
    problem = one(problems(cluster_secure=False, **{variable: value}))
    assert not problem.warning and problem.variable == variable and SECRET not in format_problems([problem], [], "")


@pytest.mark.parametrize("typo", ["cluster_secur", "spark_web_user", "spark_auth_cypher", "zookeeper_tsl"])
def test_a_misspelled_security_variable_is_an_error(typo: str) -> None:
    problem = one(problems(**{typo: True}))
    assert "did you mean" in problem.fix and not problem.warning


def test_gcm_needs_the_repair() -> None:
    working = ["3.5.9", "3.5.10", "4.0.4", "4.1.3", "4.2.0", "4.3.0-preview1", "5.0.0"]
    assert list(filter(security.supports_gcm, ["3.4.4", "3.4.99", "3.5.8", "4.0.3", "4.1.2", *working])) == working


@pytest.mark.parametrize(("configured", "measured", "fix"), [(0, 50, ""), (0, 64, "at least 128"), (51, 4, "at least 102"), (8, 64, "")])
def test_the_range_must_fit_the_largest_worker(configured: int, measured: int, fix: str) -> None:
    lab = inventory(everyone=SECURE | {"spark_port_range": 100, "spark_worker_cores": configured})
    needs = {host: {"port_ranges": port_ranges.build_port_ranges_request(lab, host)} for host in lab.host_names}
    found = list(port_ranges.check_ranges_fit_largest_worker(needs, {host: {"cores": measured} for host in lab.host_names}))
    assert [(problem.hosts, fix in problem.fix) for problem in found] == ([(("spark83",), True)] if fix else [])


@pytest.mark.parametrize(
    ("name", "number", "fix"),
    [("root", 0, ""), ("no-such-account", 1987654, ""), ("no-such-account", 0, "is free"), ("root", 1987654, "to 0")],
)
def test_the_masters_id_and_name_must_belong_together(name: str, number: int, fix: str) -> None:
    needs = {"m": {"security": {"account": {"name": name, "id": number}}}}
    found = list(
        security.check_master_account_conflicts(
            needs, {"m": {"security": {"accounts": security_probe.find_accounts_by_name_or_id(name, number)}}}
        )
    )
    assert [fix in problem.fix for problem in found] == ([True, True] if fix else [])
