"""Preflight warns about a vulnerable ZooKeeper without TLS, and about a checksum without its version."""

import pytest
from support.inventories import DEFAULTS, LAB, inventory, one

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.zookeeper_release import (
    check_zookeeper_release,
    has_security_fixes,
)

ARCHIVE = {"zookeeper_source": "archive"}
CHECKSUM = {"zookeeper_checksum": "sha512:" + "0" * 128}


@pytest.mark.parametrize("version", ["3.8.8", "3.9.7", "3.9.10", "3.10.0", "4.0.0", DEFAULTS["zookeeper_version"]])
def test_releases_with_the_fixes(version):
    assert has_security_fixes(version)


@pytest.mark.parametrize("version", ["3.6.3", "3.7.9", "3.8.7", "3.9.6", "3.9", ""])
def test_releases_without_the_fixes(version):
    assert not has_security_fixes(version)


@pytest.mark.parametrize(
    ("variables", "variable"),
    [
        ({"zookeeper_source": "spark"}, "zookeeper_source"),
        ({"zookeeper_source": "package"}, "zookeeper_source"),
        ({"zookeeper_source": "spark", "cluster_secure": True}, "zookeeper_source"),
        (ARCHIVE | {"zookeeper_version": "3.9.5"}, "zookeeper_version"),
    ],
)
def test_a_vulnerable_release_is_a_warning_only_without_tls(variables, variable):
    problem = one(check_zookeeper_release(inventory(everyone=variables | {"zookeeper_tls": False})))
    assert (problem.variable, problem.hosts, problem.warning) == (variable, tuple(LAB["zookeeper"]), True)
    assert check_zookeeper_release(inventory(everyone=variables | {"zookeeper_tls": True})) == []


def test_the_default_archive_and_an_external_ensemble_get_no_warning():
    assert check_zookeeper_release(inventory(everyone=ARCHIVE)) == []
    assert check_zookeeper_release(inventory({"spark_masters": ["master"]}, {"zookeeper_external": ["zk:2181"]})) == []


def test_a_checksum_needs_an_explicit_version():
    problem = one(check_zookeeper_release(inventory(everyone=ARCHIVE | CHECKSUM)))
    assert (problem.variable, problem.warning) == ("zookeeper_version", True)
    assert check_zookeeper_release(inventory(everyone=ARCHIVE | CHECKSUM | {"zookeeper_version": "3.9.7"})) == []


def test_the_inventory_check_includes_the_rule():
    found = rules.run_inventory_checks(inventory(everyone={"zookeeper_source": "spark"}))
    assert "zookeeper_source" in [problem.variable for problem in found]
