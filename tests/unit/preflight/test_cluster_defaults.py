"""The default Spark properties, and preflight's rules for inventories and clusters of earlier releases."""

import pytest
from support.inventories import DEFAULT_FEATURES, inventory, one
from support.preflight_samples import sample_facts

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import recommended
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import CURRENT_DEFAULTS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import (
    auto_size,
    new_defaults,
    requirements,
    rules,
    security_switch,
)

MASTER = "spark82"
TIMEOUT = "spark.dynamicAllocation.cachedExecutorIdleTimeout"
ALLOCATION = {"spark.dynamicAllocation.enabled": "true", "spark.dynamicAllocation.minExecutors": "1", TIMEOUT: "300s"}
TRACKING = "spark.dynamicAllocation.shuffleTracking.enabled"
WITH_SERVICE = {**ALLOCATION, TRACKING: "false", "spark.storage.decommission.shuffleBlocks.enabled": "false"}


def default_inventory(variables):
    """Return an inventory that sets only `variables`, and has the defaults for the rest."""
    result = inventory(everyone=variables)
    for values in result.values.values():
        values.update(DEFAULT_FEATURES | variables)
    return result


def needs(variables):
    planned = requirements.build_cluster_requirements(default_inventory(variables))
    return {host: requirements.host_requirements(planned, host) for host in planned["hosts"]}


def master(record="", has_spark=True, secure=True, **facts):
    layout = {"has_spark": has_spark, "defaults_record": record}
    return sample_facts(layout=layout, security={"services": ["master"], "secure": secure}, **facts)


def needs_consent(variables, facts):
    return bool(list(new_defaults.check_new_defaults_accepted(needs(variables), {MASTER: facts})))


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, WITH_SERVICE),
        ({"cluster_defaults": ""}, WITH_SERVICE),
        ({"spark_defaults": {"spark.a": 1}}, {**WITH_SERVICE, "spark.a": "1"}),
        (
            {"spark_defaults": {"spark.dynamicAllocation": {"minExecutors": 0}}},
            {key: value for key, value in WITH_SERVICE.items() if key != TIMEOUT} | {"spark.dynamicAllocation.minExecutors": "0"},
        ),
        ({"spark_shuffle_service": "false"}, ALLOCATION),
        ({"spark_defaults": {"spark.shuffle.service.enabled": False}}, {**ALLOCATION, "spark.shuffle.service.enabled": "false"}),
        ({"spark_shuffle_service": False, "spark_defaults": {TRACKING: False}}, {TRACKING: "false"}),
    ],
)
def test_recommended_properties_never_contradict_the_inventory(variables, expected):
    assert recommended.effective_spark_defaults(default_inventory(variables).values[MASTER]) == expected


def test_computed_sizes_account_for_the_recommended_dynamic_allocation():
    assert auto_size.build_sizing_request(default_inventory({}), MASTER)["properties"] == {"spark.dynamicAllocation.enabled": "true"}


@pytest.mark.parametrize("leftover", [{}, {"cluster_defaults": "0.7"}, {"cluster_defaults": 0.6}, {"spark_inherit_defaults": True}])
def test_the_defaults_and_leftover_variables_cause_no_warning(leftover):
    assert rules.run_inventory_checks(default_inventory(leftover)) == []


def test_the_apache_daemons_are_open_only_on_request():
    problems = {problem.variable: problem for problem in rules.run_inventory_checks(default_inventory({"spark_daemons": "apache"}))}
    assert (problems["cluster_secure"].value, problems["cluster_secure"].warning) == ("true by default", False)
    assert problems["cluster_secure"].fix.startswith("set cluster_secure: false")


@pytest.mark.parametrize("record", ["", '{"spark_shuffle_service": true}', CURRENT_DEFAULTS[:5]], ids=["missing", "0.7.0", "truncated"])
def test_a_master_without_the_current_marker_needs_consent(record):
    assert needs_consent({}, master(record))
    assert needs_consent({"accept_new_defaults": "false"}, master(record))
    assert not needs_consent({"accept_new_defaults": "true"}, master(record))


def test_consent_is_needed_only_once_and_only_for_an_earlier_deployment():
    assert not needs_consent({}, master(has_spark=False))
    assert list(new_defaults.check_new_defaults_accepted(needs({}), {MASTER: master(), "spark83": master(CURRENT_DEFAULTS)})) == []


def test_an_open_cluster_needs_an_explicit_choice():
    facts = {MASTER: master(secure=False)}
    problem = one(security_switch.check_unset_security_variables(needs({}), facts))
    assert (problem.variable, problem.value) == ("cluster_secure", "not set")
    assert "cluster_secure: false" in problem.fix and "cluster_secure: true" in problem.fix
    for choice in (True, False):
        assert security_switch.check_unset_security_variables(needs({"cluster_secure": choice}), facts) == []


def test_the_apache_daemons_have_only_one_choice():
    problem = one(
        security_switch.check_unset_security_variables(
            needs({}), {MASTER: master(secure=False, daemons={"spark-master.service": "apache"})}
        )
    )
    assert "cluster_secure: false" in problem.fix and "cluster_secure: true" not in problem.fix


@pytest.mark.parametrize("facts", [master(), master(secure=False, has_spark=False)], ids=["secure", "hand-built"])
def test_other_clusters_need_no_choice(facts):
    assert security_switch.check_unset_security_variables(needs({}), {MASTER: facts}) == []
    assert not security_switch.turns_security_on(needs({}), {MASTER: facts})


def test_securing_an_open_cluster_stops_zookeeper_even_if_it_has_tls():
    facts = {MASTER: master(secure=False)}
    facts[MASTER]["security"]["zookeeper_tls"] = True
    assert security_switch.turns_security_on(needs({"cluster_secure": True}), facts)
    assert security_switch.find_change_needing_cluster_stop(needs({"cluster_secure": True}), facts).stops_zookeeper
