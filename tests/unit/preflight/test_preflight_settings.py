"""Preflight rejects the Spark settings that the daemons would reject or silently ignore."""

from typing import Any

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import property_text
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import model as preflight_model
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import settings as preflight_settings

SPARKD = {"spark_daemons": "sparkd"}


def check(everyone: dict[str, Any], **more: Any) -> list[preflight_model.Problem]:
    return preflight_settings.check_daemon_settings(inventory(everyone={**SPARKD, **everyone}, **more))


@pytest.mark.parametrize(
    "everyone",
    [
        {
            "spark_defaults": {
                "spark.eventLog.enabled": True,
                "spark.sql.extensions": ["org.example.A"],
                "spark.executor.extraJavaOptions": None,
            }
        },
        {"spark_defaults": {"spark.authenticate": False, "spark.acls.enable": "false"}},
        {"spark_daemon_properties": {"spark.deploy.spreadOutApps": False, "spark.deploy.maxDrivers": 7}},
        {"spark_environment": {"AWS_REGION": "eu-1", "SPARK_WORKER_CORES": 4, "SPARK_WORKER_INSTANCES": 1, "PYSPARK_PYTHON": ""}},
        {"spark_environment": {"SPARK_MASTER_WEBUI_PORT": 8989}, "spark_master_webui_port": "8989"},
        {"spark_environment_lines": ["export PATH=$PATH:/opt/x", "SPARK_LOCAL_IP=$(hostname -i)", "export A='b"]},
        {"spark_defaults": {"spark.master": "spark://spark83:7077,spark82:7077"}},
        {"spark_defaults": None, "spark_environment": None},
        {"spark_environment": {"AWS_SECRET_KEY": "$(x)"}},
        {"spark_daemon_properties": {"spark.deploy.recoveryMode": "ZOOKEEPER", "spark.worker.timeout": 30}},
    ],
)
def test_valid_settings_are_accepted(everyone: dict[str, Any]) -> None:
    assert check(everyone) == []


@pytest.mark.parametrize("variable", ["spark_defaults", "spark_daemon_properties"])
@pytest.mark.parametrize(
    ("name", "value", "problem"),
    [
        ("spark.acls.enable", True, "has roles instead"),
        ("spark.ui.filters", "org.example.BasicAuthFilter", "cannot load Java servlet filters"),
        ("spark.authenticate", "true", "needs spark.authenticate.secret"),
        ("spark.ssl.enabled", True, "does not read Java key stores"),
        ("spark.deploy.maxDrivers", "many", "a whole number"),
    ],
)
def test_settings_that_sparkd_rejects_are_errors(variable: str, name: str, value: Any, problem: str) -> None:
    found = one(check({variable: {name: value}}))
    assert found.variable == f"{variable}, {name}"
    assert problem in found.problem
    assert variable in found.fix or found.fix == "correct the value."


def test_a_typo_in_a_property_is_recognized() -> None:
    found = one(check({"spark_defaults": {"spark.master.prot": 7077}}))
    assert "no such key" in found.problem


def test_sparkd_validation_does_not_apply_to_apache_daemons() -> None:
    assert preflight_settings.check_daemon_settings(inventory(everyone={"spark_defaults": {"spark.authenticate": True}})) == []


def test_only_sparkd_rejects_tls_to_zookeeper() -> None:
    wanted = {"spark_daemon_properties": {"zookeeper.client.secure": True}}
    assert "the connection would be unencrypted" in one(check(wanted)).problem
    assert preflight_settings.check_daemon_settings(inventory(everyone=wanted)) == []


@pytest.mark.parametrize(
    ("variable", "name", "value", "why"),
    [
        ("spark_defaults", "spark.ssl.rpc.enabled", True, "is unencrypted"),
        ("spark_daemon_properties", "spark.ssl.rpc.enabled", "true", "is unencrypted"),
        ("spark_daemon_properties", "java.security.auth.login.config", "/etc/spark/jaas.conf", "does not support SASL"),
    ],
)
def test_ineffective_security_settings_are_errors(variable: str, name: str, value: Any, why: str) -> None:
    """The daemon itself would start with such a setting and only log a warning."""
    found = one(check({variable: {name: value}}))
    assert found.problem.startswith("This security setting would have no effect: ") and why in found.problem
    assert found.fix.startswith(f"remove the setting from {variable}") and found.fix.endswith("set spark_daemons: apache.")
    assert preflight_settings.check_daemon_settings(inventory(everyone={variable: {name: value}})) == []


@pytest.mark.parametrize(
    ("everyone", "variable"),
    [
        ({"spark_daemon_properties": {"spark.ui.allowFramingFrom": "https://x"}}, "spark_daemon_properties, spark.ui.allowFramingFrom"),
        (
            {"spark_environment": {"SPARK_WORKER_OPTS": "-Dspark.executor.logs.rolling.enableCompression=true"}},
            "spark_environment, SPARK_WORKER_OPTS, spark.executor.logs.rolling.enableCompression",
        ),
    ],
)
def test_unimplemented_settings_cause_a_warning(everyone: dict[str, Any], variable: str) -> None:
    found = one(check(everyone))
    assert found.warning and found.variable == variable and found.problem.startswith("This setting has no effect with sparkd: ")
    assert check({"spark_defaults": {"spark.ui.allowFramingFrom": "https://x"}}) == []  # Applications use this property.


def test_a_warning_shows_no_secret() -> None:
    found = one(check({"spark_daemon_properties": {"javax.net.ssl.keyStorePassword": "hush"}}))
    assert found.warning and "hush" not in repr(found)


@pytest.mark.parametrize("daemons", ["sparkd", "apache"])
@pytest.mark.parametrize(
    ("name", "value", "fix"),
    [
        ("SPARK_DAEMON_JAVA_OPTS", "-Dspark.deploy.maxDrivers=7", "spark_daemon_properties"),
        ("SPARK_MASTER_WEBUI_PORT", 8989, "set spark_master_webui_port instead"),
        ("SPARK_MASTER_HOST", "spark82", "remove the setting"),
        ("SPARK_MASTER_OPTS", "-Dspark.deploy.recoveryMode=FILESYSTEM", "set spark_recovery_mode instead"),
        ("SPARK_LOCAL_IP", "192.168.88.82", "host_vars"),
        ("SPARK_WORKER_INSTANCES", 2, "spark.executor.cores"),
    ],
)
def test_environment_variables_that_the_role_writes_are_rejected(daemons: str, name: str, value: Any, fix: str) -> None:
    found = one(check({"spark_daemons": daemons, "spark_environment": {name: value}}))
    assert found.variable.startswith(f"spark_environment, {name}")
    assert fix in found.fix
    assert not found.warning
    if name != "SPARK_MASTER_OPTS":
        found = one(check({"spark_daemons": daemons, "spark_environment_lines": f"# ours\nexport {name}='{value}'  # so\n"}))
        assert found.variable == f"spark_environment_lines, {name}"


@pytest.mark.parametrize(
    ("variable", "name", "value", "fix"),
    [
        ("spark_daemon_properties", "spark.deploy.recoveryMode", "FILESYSTEM", "set spark_recovery_mode instead"),
        ("spark_daemon_properties", "spark.master.ui.port", 8090, "set spark_master_webui_port instead"),
        ("spark_defaults", "spark.worker.ui.port", 8090, "set spark_worker_webui_port instead"),
        ("spark_environment", "SPARK_WORKER_MEMORY", "4 GB", "correct the value"),
        ("spark_environment", "SPARK_WORKER_OPTS", "-Dspark.acls.enable=true", "spark_daemons: apache"),
        ("spark_defaults", "spark.worker.memory", "4g", "set spark_worker_memory instead"),
        ("spark_defaults", "spark.master.host", "a", "set cluster_address instead"),
    ],
)
def test_settings_that_have_a_dedicated_variable_are_rejected(variable: str, name: str, value: Any, fix: str) -> None:
    found = one(check({variable: {name: value}}))
    assert found.variable.startswith(f"{variable}, {name}")
    assert fix in found.fix
    assert not found.warning


@pytest.mark.parametrize(
    ("variable", "name", "value", "fix"),
    [
        ("spark_daemon_properties", "spark.deploy.zookeeper.url", "z1:2181, z2:2181", "set zookeeper_external instead"),
        ("spark_defaults", "spark.worker.timeout", 120, "set spark_worker_timeout_s instead"),
        ("spark_defaults", "spark.master", "yarn", "remove the property"),
        ("spark_defaults", "spark.master", "spark://spark82:7077", "remove the property"),
        ("spark_defaults", "spark.shuffle.service.enabled", True, "spark_shuffle_service: true"),
        ("spark_environment", "SPARK_LOCAL_DIRS", "/data1,/data2", "set spark_local_dir instead"),
        ("spark_environment", "SPARK_DIST_CLASSPATH", "$(hadoop classpath)", "spark_environment_lines"),
    ],
)
def test_settings_that_bypass_a_variable_cause_a_warning(variable: str, name: str, value: Any, fix: str) -> None:
    found = one(check({variable: {name: value}, "spark_worker_timeout_s": 15, "spark_local_dir": ["/var/lib/spark/local"]}))
    assert found.warning
    assert fix in found.fix


@pytest.mark.parametrize(
    ("variable", "value"),
    [
        ("spark_public_dns", "http://spark.corp/"),
        ("spark_silence_timeout_s", -1),
        ("sparkd_rest_key", "short"),
    ],
)
def test_role_variables_are_validated_by_sparkds_rules(variable: str, value: Any) -> None:
    found = one(check({variable: value}))
    assert found.variable.startswith(variable)
    assert found.fix == "correct the value."
    assert "short" not in found.value


@pytest.mark.parametrize(("variable", "value"), [("spark_session_timeout_ms", 0), ("spark_short_lease_ms", 3)])
def test_the_fix_for_a_short_time_names_the_variables_unit(variable: str, value: int) -> None:
    found = one(check({variable: value}))
    assert found.variable.startswith(variable)
    assert found.fix == "correct the value, which is a number of milliseconds."


def test_whitespace_is_removed_only_from_lists() -> None:
    given = {
        "spark.jars.packages": "a:b:1,\n  c:d:2\n",
        "spark.master.ui.title": "Sales, north",
        "spark": {"a": {"b": True}},
        "spark.c": None,
    }
    assert property_text.flatten_properties(given) == {
        "spark.jars.packages": "a:b:1,c:d:2",
        "spark.master.ui.title": "Sales, north",
        "spark.a.b": "true",
    }


def test_a_property_cannot_enable_rest() -> None:
    wanted = {"spark_daemons": "apache", "spark_rest_enabled": False, "spark_daemon_properties": {"spark.master.rest.enabled": True}}
    assert "could run code" in one(check(wanted)).problem


def test_a_single_host_may_set_spark_local_ip() -> None:
    assert check({}, hosts={"spark82": {"spark_environment": {"SPARK_LOCAL_IP": "192.168.88.82"}}}) == []


def test_spark_35_has_no_filters_for_submissions() -> None:
    on = {"spark_rest_enabled": True, "spark_rest_filters": {"org.apache.spark.ui.JWSFilter": {"secretKey": "x"}}, "spark_version": "3.5.9"}
    assert "ignores spark.master.rest.filters" in one(check({**on, "spark_daemons": "apache"})).problem
    assert check(on) == []


def test_a_variables_default_does_not_hide_an_invalid_value_of_its_key() -> None:
    assert one(check({"spark_defaults": {"spark.sparkd.reservation.delay": "x"}})).variable.startswith("spark_defaults")
