"""The history server needs one event log directory that all Spark hosts can access."""

from __future__ import annotations

from typing import Any

import pytest
from inventories import LAB, inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import rules as preflight_rules

WITH = {**LAB, "spark_history": ["spark82"]}


@pytest.mark.parametrize("place", ["/mnt/shared/history", "file:///mnt/shared", "hdfs://n:8020/history", "s3a://bucket/history"])
def test_a_shared_directory_is_accepted(place: str) -> None:
    assert not preflight_rules.check(inventory(WITH, {"spark_history_dir": place, "spark_connectors": ["s3"]}))


def test_a_single_host_needs_no_shared_directory() -> None:
    groups = {group: ["h"] for group in WITH}
    assert not preflight_rules.check(inventory(groups))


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
    found = one(preflight_rules.check(inventory(WITH, everyone)))
    assert not found.warning and found.variable == variable and value in found.value
    assert problem in found.problem and fix in found.fix


def test_the_same_directory_in_spark_defaults_is_accepted() -> None:
    same = {"spark_history_dir": "/a", "spark_defaults": {"spark.eventLog.dir": "file:///a/"}}
    assert not preflight_rules.check(inventory(WITH, same))
