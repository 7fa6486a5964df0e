"""Preflight reports the variables that a software source requires or ignores."""

from typing import Any

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import sources as preflight_sources


@pytest.mark.parametrize(
    ("everyone", "variable", "fix", "warning"),
    [
        ({"spark_source": "local"}, "spark_local_file", "the path of the Spark distribution", False),
        ({"scala_source": "archive"}, "scala_checksum", "scala_source: spark", False),
        ({"zookeeper_source": "spark", "zookeeper_version": "3.8.4"}, "zookeeper_version", "zookeeper_source: archive", True),
        ({"zookeeper_source": "spark", "zookeeper_admin_enabled": True}, "zookeeper_admin_enabled", "zookeeper_source: archive", True),
        ({"spark_extra_versions": ["3.5.8"]}, "spark_extra_versions", 'spark_extra_checksums: {"3.5.8"', False),
    ],
)
def test_sources(everyone: dict[str, Any], variable: str, fix: str, warning: bool) -> None:
    found = one(preflight_sources.check_software_sources(inventory(everyone=everyone, checksums=["4.3.0", "3.5.9"])))
    assert (found.variable, found.warning) == (variable, warning)
    assert fix in found.fix


def test_variables_that_the_source_uses_are_accepted() -> None:
    everyone = {"zookeeper_source": "archive", "zookeeper_version": "3.8.4", "spark_extra_versions": ["3.5.9"]}
    assert preflight_sources.check_software_sources(inventory(everyone=everyone, checksums=["4.3.0", "3.5.9"])) == []


def test_hosts_need_the_same_valid_extra_pythons_but_may_use_other_archives() -> None:
    def check(on_one_host: object) -> list[Any]:
        hosts = {"spark83": {"python_extra_versions": on_one_host}}
        return preflight_sources.check_software_sources(inventory(everyone={"python_extra_versions": "3.12,3.14"}, hosts=hosts))

    assert check([3.14, {"version": "3.12", "archive": "arm.tar", "checksum": "a" * 64}]) == []
    assert "same versions" in one(check(["3.12"])).problem
    assert "3.10 is not a supported" in one(check([3.10])).problem
