"""spark_warehouse_dir: its property, its preflight rules and the units' sandbox."""

from typing import Any

import pytest
from support.inventories import LAB, inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import unit_paths
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_config
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules, warehouse

WITH = {**LAB, "spark_connect": ["edge"]}
OWN = {"spark.sql.warehouse.dir": "/mnt/own"}


@pytest.mark.parametrize(("value", "expected"), [("", None), ("/mnt/tables", "file:///mnt/tables"), ("s3a://b/tables", "s3a://b/tables")])
def test_the_property(value: str, expected: str | None) -> None:
    assert spark_config.warehouse_properties({"spark_warehouse_dir": value}).get("spark.sql.warehouse.dir") == expected


def test_preflight_warns_if_a_connect_server_has_executors_on_other_hosts() -> None:
    found = one(rules.run_inventory_checks(inventory(WITH)))
    assert (found.hosts, found.variable, found.warning) == (("edge",), "spark_warehouse_dir", True)
    assert not list(warehouse.check_warehouse_settings(inventory({**WITH, "spark_workers": ["edge"]})))


@pytest.mark.parametrize("daemons", ["sparkd", "apache"])
@pytest.mark.parametrize("location", ["/mnt/t", "hdfs://host/t", "s3a://b/t"])
def test_preflight_accepts_a_shared_catalogs_warehouse_without_a_warning(daemons: str, location: str) -> None:
    given = {"spark_daemons": daemons, "spark_warehouse_dir": location, "spark_defaults": {"spark.sql.catalogImplementation": "hive"}}
    assert list(warehouse.check_warehouse_settings(inventory(LAB, given))) == []


@pytest.mark.parametrize(
    "given",
    [
        {"spark_warehouse_dir": "/mnt/t"},
        {"spark_warehouse_dir": "s3a://b/t", "spark_connectors": ["s3"]},
        {"spark_defaults": OWN},
        {"spark_connect_properties": OWN},
    ],
)
def test_preflight_accepts_a_configured_warehouse(given: dict[str, Any]) -> None:
    assert not rules.run_inventory_checks(inventory(WITH, given | {"spark_catalog_url": "none"}))


@pytest.mark.parametrize("value", ["tables", "/", "/mnt/my tables", "file:///mnt/tables", 5])
def test_preflight_rejects_an_invalid_location(value: object) -> None:
    found = one(list(warehouse.check_warehouse_settings(inventory(WITH, {"spark_warehouse_dir": value}))))
    assert (found.variable, found.warning) == ("spark_warehouse_dir", False)


def test_preflight_rejects_a_second_location() -> None:
    given = {"spark_warehouse_dir": "/mnt/t", "spark_defaults": OWN, "spark_catalog_url": "none"}
    assert one(rules.run_inventory_checks(inventory(LAB, given))).variable == "spark_defaults"


def test_the_sandbox_allows_the_warehouse_but_does_not_wait_for_its_mount() -> None:
    sandbox = unit_paths.unit_sandbox_settings({"spark_warehouse_dir": "/usr/local/tables"}, "worker")
    assert (sandbox["writable"], sandbox["mounts"]) == (["/usr/local/tables"], [])
