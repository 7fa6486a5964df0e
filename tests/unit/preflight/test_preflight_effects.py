"""Preflight reports settings that have no effect or that stop applications, and accepts ordinary ones."""

from typing import Any

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import flatten_properties
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import defaults, model, rules


def check(everyone: dict[str, Any], **more: Any) -> list[model.Problem]:
    return rules.run_inventory_checks(inventory(everyone=everyone, **more))


@pytest.mark.parametrize(
    ("name", "value", "fix"),
    [
        ("SPARK_WORKER_CORES", 8, "spark_worker_cores?"),
        ("SPARK_LOCAL_DIRS", "/data", "spark_local_dir?"),
        ("PYSPARK_PYTHON", "python3", "spark_python?"),
        ("JAVA_HOME", "/opt/jdk", "java_home?"),
        ("SPARK_WORKER_OPTS", "-Dx=y", "SPARK_WORKER_OPTS in spark_environment"),
        ("spark.sql.ansi.enabled", True, "spark.sql.ansi.enabled in spark_defaults"),
        ("spark_executor_memory", "2g", "spark.executor.memory in spark_defaults"),
        ("spark_worker_cleanup_enabled", True, "spark.worker.cleanup.enabled in spark_daemon_properties"),
        ("spark_env_extras", {"TZ": "UTC"}, "spark_environment?"),
        ("spark_defaults_extras", {"spark.executor.memory": "2g"}, "spark_defaults?"),
        ("spark_conf", {"spark.executor.memory": "2g"}, "spark_defaults?"),
        ("spark_memory_worker", "2g", "spark_worker_memory?"),
        ("zookeeper_maxClientCnxns", 60, "zookeeper_max_client_connections?"),
    ],
)
def test_a_variable_that_no_role_reads_is_a_warning(name: str, value: Any, fix: str) -> None:
    found = one(check({name: value}))
    assert (found.variable, found.warning) == (name, True)
    assert fix in found.fix
    assert check({name: value}, referenced={name}) == check({name: value}, other_variables=[name]) == []


def test_unrelated_variables_are_accepted() -> None:
    names = ["HTTP_PROXY", "TZ", "SPARK_TEAM", "spark_cost_center", "worker_memory", "hadoop_conf_dir", "zookeeper_exporter_image"]
    assert check({**dict.fromkeys(names, "x"), "spark_job_conf": {"spark.executor.memory": "2g"}, "app_env": {"A": "b"}}) == []


def test_a_worker_variable_must_reach_a_worker() -> None:
    assert "group_vars/spark_workers.yml" in one(check({}, hosts={"spark82": {"spark_worker_memory": "8g"}})).fix
    assert check({}, hosts={host: {"spark_worker_memory": "8g"} for host in ("spark82", "spark83")}) == []


@pytest.mark.parametrize(
    ("properties", "problem"),
    [
        ({"spark.driver.host": "spark82"}, "belongs to one host"),
        ({"spark.driver.bindAddress": "127.0.0.1"}, "cannot reach"),
        ({"spark.app.id": "x"}, "one application"),
        ({"spark.submit.deployMode": "cluster"}, "Shells"),
        ({"spark.executor.memory": "16g", "spark.executor.cores": 8}, "16384 MiB and 8 cores, which no worker offers"),
        ({"spark": {"executor": {"cores": 3}}}, "no worker offers"),
        ({"spark.driver.memory": "3G"}, "cluster mode"),
        ({"spark.executor.memory": "1.5g"}, "whole number"),
        ({"spark.driver.memory": "256m"}, "at least 450m"),
        ({"spark.executor.cores": 1, "spark.task.cpus": 2}, "no task fits"),
        ({"spark.executor.cores": 2, "spark.cores.max": 1}, "no executor"),
        ({"spark.executor.heartbeatInterval": "3min"}, "spark.network.timeout"),
        ({"spark.executor.extraJavaOptions": "-Xmx2g"}, "-Xmx"),
        ({"spark.memory.offHeap.enabled": True}, "off-heap size"),
        ({"spark.dynamicAllocation.enabled": True, "spark.dynamicAllocation.shuffleTracking.enabled": False}, "shuffle service"),
        ({"spark.eventLog.enabled": "yes"}, "true or false"),
        ({"spark.executor.memroy": "1g"}, "no property of this name"),
        ({"spark.eventlog.dir": "/x"}, "no property of this name"),
        ({"fs.s3a.endpoint": "x"}, "ignores"),
        ({"spark.yarn.queue": "x"}, "another cluster manager"),
    ],
)
def test_a_harmful_default_is_a_warning(properties: dict[str, Any], problem: str) -> None:
    found = one(check({"spark_worker_memory": "2g", "spark_worker_cores": 2, "spark_defaults": properties}))
    assert found.warning and problem in found.problem


def test_ordinary_defaults_are_accepted() -> None:
    properties = {
        **{"spark.executor.memory": "2048m", "spark.executor.cores": 2, "spark.driver.memory": "1g", "spark.cores.max": 8},
        **{"spark.driver.bindAddress": "::", "spark.dynamicAllocation.enabled": True, "spark.myapp.memory": "x"},
    }
    assert check({"spark_worker_memory": "2g", "spark_worker_cores": 2, "spark_defaults": properties}) == []
    assert check({}, hosts={host: {"spark_defaults": {"spark.driver.host": host}} for host in ("spark82", "spark83")}) == []


@pytest.mark.parametrize(("cores", "warnings"), [(2, 1), (8, 0), (0, 0)])
def test_one_worker_must_offer_both_memory_and_cores(cores: int, warnings: int) -> None:
    workers = {"spark83": {"spark_worker_memory": "2g"}, "spark84": {"spark_worker_memory": "32g", "spark_worker_cores": cores}}
    assert len(check({"spark_defaults": {"spark.executor.memory": "16g", "spark.executor.cores": 8}}, hosts=workers)) == warnings


def test_the_hardware_limits_workers_without_a_configured_size() -> None:
    cluster = inventory(everyone={"spark_defaults": {"spark.executor.memory": "8g"}})
    needs = {host: {"sizes": defaults.collect_size_settings(cluster, host)} for host in cluster.host_names}
    small, large = ({"facts": {"memory_mb": size, "cores": 4}} for size in (8192, 16384))
    assert "7168 MiB" in one(defaults.check_sizes_against_hardware(needs, {"spark83": small, "spark84": small})).problem
    assert (
        defaults.check_sizes_against_hardware(needs, {"spark83": small, "spark84": large})
        == defaults.check_sizes_against_hardware(needs, {"spark83": small})
        == []
    )


@pytest.mark.parametrize("name", ["MY-VAR", "1ST", "A B", "spark.executor.memory", "A\n", "", "UID"])
def test_an_invalid_environment_name_is_an_error(name: str) -> None:
    assert not one(check({"spark_environment": {name: "x"}})).warning


@pytest.mark.parametrize(
    ("secret", "variable", "value"),
    [
        ("cluster", "sparkd_cluster_secret", "x" * 43),
        ("rest", "sparkd_rest_key", "x" * 43),
        ("rest", "spark_rest_filters", {"org.apache.spark.ui.JWSFilter": {"secretKey": "x" * 43}}),
    ],
)
def test_a_secret_of_the_inventory_cannot_be_rotated(secret: str, variable: str, value: Any) -> None:
    given = {"spark_daemons": "sparkd", variable: value}
    found = one(check({**given, "sparkd_rotate": [secret]}))
    assert not found.warning and variable in found.fix
    assert check({**given, "sparkd_rotate": list({"cluster", "rest"} - {secret})}) == []


@pytest.mark.parametrize("secret", ["too short", "ä" * 20, "the first paragraph\n\nthe second paragraph"])
def test_a_cluster_secret_that_the_daemons_cannot_load_is_rejected(secret):
    found = one(check({"spark_daemons": "sparkd", "sparkd_cluster_secret": secret}))
    assert (found.warning, found.variable, found.value) == (False, "sparkd_cluster_secret", "(not shown)")


@pytest.mark.parametrize("secret", ['hun"ter\\2', "hunter2" * 20, "hun"])
def test_escaped_truncated_and_short_secrets_are_masked(secret: str) -> None:
    assert model.mask_secrets(model.Problem((), "name", model.format_value("name", secret), "", ""), [secret]).value == "(not shown)"


@pytest.mark.parametrize(
    ("name", "items", "text"),
    [
        ("spark.executor.extraClassPath", ["/a.jar", "/b/*"], "/a.jar:/b/*"),
        ("spark.driver.extraLibraryPath", ["/a", "/b"], "/a:/b"),
        ("spark.executorEnv.PYTHONPATH", ["/a", "/b"], "/a:/b"),
        ("spark.sql.hive.metastore.jars", ["/a/*", "/b/*"], "/a/*:/b/*"),
        ("spark.sql.hive.metastore.jars.path", ["file:/a", "file:/b"], "file:/a,file:/b"),
        ("spark.executor.extraJavaOptions", ["-Dl=a,b", "-Dname=a b", "-Dx=1 -Xss4m"], "-Dl=a,b '-Dname=a b' -Dx=1 -Xss4m"),
        ("spark.driver.extraJavaOptions", ["-XX:OnOutOfMemoryError=kill -9 %p", "-Da=b"], "'-XX:OnOutOfMemoryError=kill -9 %p' -Da=b"),
        ("spark.driver.extraJavaOptions", ["-XX:OnError=/bin/report -Da=b"], "-XX:OnError=/bin/report -Da=b"),
        ("spark.redaction.regex", ["secret", "pin"], "secret|pin"),
        ("spark.jars", ["/a.jar", "/b.jar"], "/a.jar,/b.jar"),
        ("LD_LIBRARY_PATH", ["/a", "/b"], "/a:/b"),
        ("SPARK_SUBMIT_OPTS", ["-Da=1", "-Db=2"], "-Da=1 -Db=2"),
    ],
)
def test_a_list_is_joined_with_the_separator_of_its_setting(name: str, items: list[str], text: str) -> None:
    *parents, last = name.rsplit(".", 1)
    assert (
        flatten_properties({name: items}) == flatten_properties({parents[0]: {last: items}} if parents else {last: items}) == {name: text}
    )
    assert check({"spark_defaults" if parents else "spark_environment": {name: items}}) == []


@pytest.mark.parametrize(
    ("variable", "name", "value", "advice"),
    [
        ("spark_defaults", "spark.driver.extraClassPath", "/a.jar,/b.jar", "colons"),
        ("spark_defaults", "spark.driver.extraClassPath", "/opt/*.jar", "DIRECTORY/*"),
        ("spark_defaults", "spark.driver.extraClassPath", "hdfs://n/a.jar", "local paths"),
        ("spark_defaults", "spark.jars", "/a.jar:/b.jar", "commas"),
        ("spark_defaults", "spark.executor.extraJavaOptions", "-XX:+UseG1GC,-Da=b", "spaces"),
        ("spark_defaults", "spark.executor.extraJavaOptions", "-Da=b c", "main class"),
        ("spark_defaults", "spark.executor.extraJavaOptions", "-XX:MaxPermSize=1g", "Java 17"),
        ("spark_defaults", "spark.driver.extraJavaOptions", "-XX:+UseConcMarkSweepGC", "ignore it"),
        ("spark_defaults", "spark.executor.extraJavaOptions", "-Xss4", "-Xss4"),
        ("spark_defaults", "spark.driver.memory", 1024, "means bytes"),
        ("spark_defaults", "spark.driver.maxResultSize", 4096, "means bytes"),
        ("spark_defaults", "spark.executor.memoryOverhead", 2, "means MiB"),
        ("spark_defaults", "spark.executor.heartbeatInterval", 60, "means milliseconds"),
        ("spark_defaults", "spark.network.timeout", 600000, "means seconds"),
        ("spark_defaults", "spark.network.timeout", "10 minutes", "duration"),
        ("spark_defaults", "spark.storage.memoryFraction", 0.5, "spark.memory.fraction"),
        ("spark_environment", "PYTHONPATH", "/a,/b", "colons"),
        ("spark_environment", "SPARK_DRIVER_MEMORY", "1.5g", "size"),
        ("spark_environment", "SPARK_CLASSPATH", "/a.jar", "spark_extra_jars"),
    ],
)
def test_a_value_that_spark_or_java_would_misread_is_a_warning(variable: str, name: str, value: Any, advice: str) -> None:
    found = one(check({variable: {name: value}}))
    assert (found.variable, found.warning) == (f"{variable}, {name}", True) and advice in f"{found.problem} {found.fix}"


def test_an_obsolete_variable_is_found_wherever_it_is_set() -> None:
    for variables in ({"spark_environment_lines": ['export SPARK_JAVA_OPTS="$X"']}, {"SPARK_JAVA_OPTS": "-Da=b"}):
        assert "spark.driver.extraJavaOptions" in one(check(variables)).fix


def test_the_options_of_the_python_shell_are_not_java_options() -> None:
    assert check({"spark_environment": {"PYSPARK_DRIVER_PYTHON_OPTS": "notebook --no-browser"}}) == []


def test_a_single_location_is_not_a_search_path() -> None:
    assert check({"spark_environment": {"MODEL_PATH": "s3a://models/a,b"}}) == []


@pytest.mark.parametrize(("name", "bad", "good"), [("spark_history_max_age", 30, "30d"), ("spark_log_max_size", "20", "20 MB")])
def test_a_variable_without_its_unit_is_reported(name: str, bad: Any, good: str) -> None:
    assert "without a unit" in one(check({name: bad})).problem and check({name: good}) == []


def test_a_short_retention_time_needs_a_unit() -> None:
    found = one(check({"spark_daemon_properties": {"spark.worker.cleanup.appDataTtl": 7}}))
    assert not found.warning and "means seconds" in found.problem
    assert check({"spark_daemon_properties": {"spark.worker.cleanup.appDataTtl": "7s"}}) == []


def test_plausible_numbers_need_no_unit() -> None:
    sizes = {"spark.sql.autoBroadcastJoinThreshold": -1, "spark.driver.maxResultSize": 0, "spark.sql.files.maxPartitionBytes": 1 << 27}
    times = {"spark.network.timeout": 600, "spark.locality.wait": 0, "spark.executor.heartbeatInterval": "20s"}
    assert check({"spark_defaults": sizes | times | {"spark.executor.memoryOverhead": 1024}}) == []


@pytest.mark.parametrize("secure", [True, False])
@pytest.mark.parametrize(
    ("name", "value", "variables"),
    [
        ("spark.ssl.enabled", True, "certificates_web_ca or certificates_provided"),
        ("spark.acls.enable", True, "spark_web_users"),
        ("spark.ui.filters", "a.Filter", "spark_web_users"),
        ("zookeeper.client.secure", True, "zookeeper_tls"),
    ],
)
def test_advice_names_variables_and_is_possible(secure: bool, name: str, value: Any, variables: str) -> None:
    problems = check({"spark_daemons": "sparkd", "cluster_secure": secure, "spark_daemon_properties": {name: value}})
    found = one([problem for problem in problems if name in problem.variable])
    assert variables in found.problem and "spark.sparkd" not in found.problem
    assert ("spark_daemons: apache" in found.fix) != secure


def test_masters_must_agree_on_inherited_defaults() -> None:
    hosts = {"spark82": {"spark_defaults": {"spark.sql.session.timeZone": "UTC"}}}
    assert "spark.sql.session.timeZone" in one(check({}, hosts=hosts)).problem
