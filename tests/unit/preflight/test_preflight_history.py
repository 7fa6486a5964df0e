"""The history server needs one event log directory that all Spark hosts can access."""

from typing import Any

import pytest
from support.inventories import LAB, inventory, one

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import history
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules as preflight_rules

WITH = {**LAB, "spark_history": ["spark82"]}


@pytest.mark.parametrize("place", ["/mnt/shared/history", "file:///mnt/shared", "hdfs://n:8020/history", "s3a://bucket/history"])
def test_a_shared_directory_is_accepted(place: str) -> None:
    assert not preflight_rules.run_inventory_checks(inventory(WITH, {"spark_history_dir": place, "spark_connectors": ["s3"]}))


def test_a_single_host_needs_no_shared_directory() -> None:
    groups = {group: ["h"] for group in WITH}
    assert not preflight_rules.run_inventory_checks(inventory(groups))


@pytest.mark.parametrize(
    ("everyone", "variable", "value", "problem", "fix"),
    [
        ({}, "spark_history_dir", "not set", "Drivers can run on 3 hosts", "spark_history_dir: /mnt/shared/spark-history"),
        ({"spark_history_dir": "logs"}, "spark_history_dir", '"logs"', "neither an absolute path nor a URL", "hdfs://host:8020"),
        (
            {"spark_history_dir": "/a", "spark_defaults": {"spark.eventLog.dir": "file:///b"}},
            "spark_defaults",
            "file:///b",
            "the history server reads /a",
            "spark_history_dir: file:///b",
        ),
    ],
)
def test_a_missing_invalid_or_conflicting_directory_is_rejected(
    everyone: dict[str, Any], variable: str, value: str, problem: str, fix: str
) -> None:
    found = one(preflight_rules.run_inventory_checks(inventory(WITH, everyone)))
    assert not found.warning and found.variable == variable and value in found.value
    assert problem in found.problem and fix in found.fix


def test_the_same_directory_in_spark_defaults_is_accepted() -> None:
    same = {"spark_history_dir": "/a", "spark_defaults": {"spark.eventLog.dir": "file:///a/"}}
    assert not preflight_rules.run_inventory_checks(inventory(WITH, same))


USERS = {"cluster_secure": True, "spark_separate_users": True}
ON_S3 = {"spark.eventLog.dir": "s3a://logs/spark"}
OPTION = "-Dspark.eventLog.dir=s3a://logs/spark"


@pytest.mark.parametrize("place", ["s3a://logs/spark", " s3://logs ", "gs://logs/a", "abfss://logs@account.example/a"])
def test_separate_users_reject_a_history_directory_in_an_object_store(place: str) -> None:
    found = one(list(history.check_event_log_settings(inventory(WITH, USERS | {"spark_history_dir": place}))))
    assert not found.warning and found.variable == "spark_history_dir" and "every job could read" in found.problem
    assert not list(history.check_event_log_settings(inventory(WITH, {"spark_history_dir": place})))


@pytest.mark.parametrize(
    ("variables", "source"),
    [
        ({"spark_defaults": ON_S3 | {"spark.eventLog.enabled": True}}, "spark_defaults"),
        ({"spark_defaults": {"spark.eventLog.dir": "S3A://logs/spark"}}, "spark_defaults"),
        ({"spark_connect_properties": ON_S3}, "spark_connect_properties"),
        ({"spark_defaults": {"spark.driver.extraJavaOptions": f"-Xss1m {OPTION}"}}, "spark_defaults, spark.driver.extraJavaOptions"),
        ({"spark_environment": {"JAVA_TOOL_OPTIONS": OPTION}}, "spark_environment, JAVA_TOOL_OPTIONS"),
        ({"spark_environment_lines": [f'export SPARK_SUBMIT_OPTS="$A {OPTION}"']}, "spark_environment_lines, SPARK_SUBMIT_OPTS"),
    ],
    ids=str,
)
def test_separate_users_reject_an_object_store_from_any_other_source(variables: dict[str, Any], source: str) -> None:
    groups = {**LAB, "spark_connect": ["spark84"]}
    found = one(list(history.check_event_log_settings(inventory(groups, USERS | variables))))
    assert not found.warning and found.variable == f"{source}, spark.eventLog.dir"
    assert not list(history.check_event_log_settings(inventory(groups, variables)))


@pytest.mark.parametrize("place", ["/mnt/shared/history", "file:///mnt/shared", "hdfs://n:8020/history"])
def test_separate_users_accept_a_file_system_with_permissions(place: str) -> None:
    assert not list(
        history.check_event_log_settings(
            inventory(WITH, USERS | {"spark_history_dir": place, "spark_defaults": {"spark.eventLog.dir": place}})
        )
    )


def test_a_history_directory_without_a_history_server_gets_no_event_logs() -> None:
    assert not list(history.check_event_log_settings(inventory(LAB, USERS | {"spark_history_dir": "s3a://logs/spark"})))
