"""The connector comet stays off Spark's class path, and preflight rejects the hosts that cannot run it."""

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import maven
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import connectors as preflight

COORDINATES = "org.apache.datafusion:comet-spark-spark4.1_2.13:1.3.0"
JAR = "org/apache/datafusion/comet-spark-spark4.1_2.13/1.3.0/comet-spark-spark4.1_2.13-1.3.0.jar"
DIGEST = "0" * 64
COMET = {"spark_version": "4.1.4", "spark_connectors": ["comet"], "spark_daemons": "sparkd"}
V3_FLAGS = ["abm", "avx", "avx2", "bmi1", "bmi2", "f16c", "fma", "movbe", "sse4_2", "xsave"]


@pytest.mark.parametrize(("entry", "links"), [("comet", 0), (COORDINATES, 1)])
def test_only_a_users_own_coordinates_put_comet_on_the_class_path(entry, links):
    (jar,) = maven.locked_jars({"4.1.4": {"connectors": [entry], "central": "https://central.test", "jars": {JAR: DIGEST}}}, ["central"])
    path = f"/spark/extra-jars/{jar.name}"
    uploads, entries = spark_extras.plan_jar_changes({path: DIGEST}, spark_extras.HostState())
    assert (uploads, len(entries)) == ([path], links)


def test_the_removal_of_the_connector_also_removes_its_library():
    state = spark_extras.HostState(jars={"/spark/extra-jars/native-engine.jar": DIGEST})
    _, entries = spark_extras.plan_jar_changes({}, state, pruned=["/spark"])
    assert {"path": "/spark/extra-jars/libcomet.so", "state": "absent"} in entries


def test_preflight_names_the_extensions_that_a_processor_lacks():
    facts = {
        "new": {"machine": "x86_64", "cpu_flags": V3_FLAGS},
        "old": {"machine": "x86_64", "cpu_flags": [flag for flag in V3_FLAGS if flag != "avx2"]},
        "master": {"machine": "x86_64", "cpu_flags": ["sse2"]},
        "not probed": {},
    }
    needs = {host: {"native_engine": host != "master"} for host in facts}
    problem = one(list(preflight.check_native_engine_cpu(needs, facts)))
    assert (problem.hosts, problem.warning) == (("old",), False)
    assert "lacks avx2." in str(problem)


@pytest.mark.parametrize(
    ("variables", "count"),
    [
        ({}, 0),
        ({"spark_daemons": "apache"}, 1),
        ({"spark_version": "4.3.0"}, 1),
        ({"spark_version": "4.3.0", "spark_extra_versions": ["4.1.4"]}, 0),
    ],
)
def test_preflight_needs_sparkd_and_a_spark_with_a_build(variables, count):
    problems = list(preflight.check_inventory(inventory(everyone=COMET | variables)))
    assert [problem.warning for problem in problems] == [False] * count
