"""The values that cluster_defaults selects, and preflight's messages about them."""

from __future__ import annotations

import pytest
from inventories import inventory, one
from preflight_samples import sample_facts

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import recommended
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import (
    auto_size,
    cluster_defaults,
    inheritance,
    requirements,
    rules,
    security_switch,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import Problem

LINE = {"cluster_defaults": "0.7", "spark_daemons": "sparkd"}
NO_LINE = {"spark_daemons": "sparkd"}
MASTER = "spark82"
TIMEOUT = "spark.dynamicAllocation.cachedExecutorIdleTimeout"
ALLOCATION = {"spark.dynamicAllocation.enabled": "true", "spark.dynamicAllocation.minExecutors": "1", TIMEOUT: "300s"}
TRACKING = "spark.dynamicAllocation.shuffleTracking.enabled"
WITH_SERVICE = {**ALLOCATION, TRACKING: "false", "spark.storage.decommission.shuffleBlocks.enabled": "false"}
SINGLE_HOST = {"spark_masters": ["a"], "spark_workers": ["a"]}


def values(variables):
    return inventory(everyone=variables).values[MASTER]


def needs(variables):
    planned = requirements.plan(inventory(everyone=variables))
    return {host: requirements.requirements_of(planned, host) for host in planned["hosts"]}


def deployed(variables):
    """Return the facts of a master that was deployed with these variables."""
    return {MASTER: sample_facts(layout={"has_spark": True, "cluster_defaults": recommended.record(values(variables))})}


def new_hosts():
    return {host: sample_facts(layout={"has_spark": False}) for host in ("spark82", "spark83", "spark84")}


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, WITH_SERVICE),
        ({"cluster_defaults": 0.6}, WITH_SERVICE),
        ({"cluster_defaults": None}, {}),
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
    assert recommended.spark_defaults(values(LINE | variables)) == expected


def test_computed_sizes_account_for_the_recommended_dynamic_allocation():
    assert auto_size.request(inventory(everyone=LINE), MASTER)["properties"] == {"spark.dynamicAllocation.enabled": "true"}


def test_a_later_version_does_not_change_an_earlier_version(monkeypatch):
    monkeypatch.setattr(recommended, "VERSIONS", ("0.6", "0.10"))
    table = [recommended.Recommendation(*row, purpose="") for row in [("0.6", "a", 1), ("0.6", "b", 1), ("0.10", "b", 2)]]
    assert recommended.select(table, {"cluster_defaults": "0.6"}) == {"a": 1, "b": 1}
    assert recommended.select(table, {"cluster_defaults": "0.10"}) == {"a": 1, "b": 2}


@pytest.mark.parametrize(
    ("groups", "variables"),
    [
        (None, {}),
        (None, {"spark_version": "3.5.9"}),
        (None, {"spark_shuffle_service": False}),
        (None, {"spark_worker_timeout_s": 10}),
        (None, {"spark_defaults": {"spark.sql.session.timeZone": "UTC"}}),
        (None, {"spark_daemons": "apache", "cluster_secure": False}),
        ({**SINGLE_HOST, "zookeeper": ["a"]}, {}),
        (SINGLE_HOST, {"spark_recovery_mode": "FILESYSTEM"}),
        (SINGLE_HOST, {"spark_recovery_mode": "NONE"}),
    ],
)
def test_the_line_causes_no_warning(groups, variables):
    checked = inventory(groups, LINE | variables)
    assert [*rules.check(checked), *inheritance.advice(checked)] == []


@pytest.mark.parametrize("version", ["0.5", "0.6.0", 9.9, "latest", True, False, 0, ["0.6"]])
def test_an_unknown_version_is_rejected_with_the_known_versions(version):
    problem = one(rules.check(inventory(everyone={"cluster_defaults": version, "spark_separate_users": True})))
    assert (problem.variable, problem.warning) == ("cluster_defaults", False)
    assert problem.problem.endswith("The known versions are: 0.6, 0.7.")


def test_all_hosts_need_the_same_version():
    assert one(rules.check(inventory(everyone=NO_LINE, hosts={MASTER: LINE}))).hosts == (MASTER,)
    assert rules.check(inventory(everyone=LINE, hosts={MASTER: {"cluster_defaults": 0.7}})) == []


def test_the_apache_daemons_are_open_only_on_request():
    problem = one(rules.check(inventory(everyone=LINE | {"spark_daemons": "apache"})))
    assert (problem.variable, problem.value, problem.warning) == ("cluster_secure", "true, from cluster_defaults", False)
    assert problem.fix.startswith("set cluster_secure: false")


@pytest.mark.parametrize(("variables", "default"), [(LINE, 10), (NO_LINE, 5)])
def test_an_error_suggests_the_default_that_applies(variables, default):
    problem = one(rules.check(inventory(everyone=variables | {"zookeeper_sync_limit": 0})))
    assert problem.value == "0"
    assert f"the default, {default}," in problem.fix


@pytest.mark.parametrize("secure", [False, True])
def test_a_first_deployment_without_the_line_gets_one_warning(secure):
    problem = one(list(cluster_defaults.evaluate(needs(NO_LINE | {"cluster_secure": secure}), new_hosts())))
    assert problem.warning
    assert 'cluster_defaults: "0.7"' in problem.fix
    assert ("open" in problem.problem) != secure


@pytest.mark.parametrize(("variables", "value"), [({}, "true, from cluster_defaults"), ({"spark_job_limits": True}, "true")])
def test_a_host_problem_names_the_origin_of_a_recommended_value(variables, value):
    problem = Problem(("spark84",), "spark_job_limits", "true", "The host cannot enforce limits.", "")
    assert one(cluster_defaults.with_origin_on_hosts(needs(LINE | variables), [problem])).value == value


def test_other_runs_get_no_warning():
    assert not list(cluster_defaults.evaluate(needs(LINE), new_hosts()))
    assert not list(cluster_defaults.evaluate(needs({"cluster_defaults": ""}), new_hosts()))
    assert not list(cluster_defaults.evaluate(needs(NO_LINE), new_hosts() | deployed(NO_LINE)))
    assert not list(cluster_defaults.evaluate(needs(NO_LINE), {"spark84": new_hosts()["spark84"]}))


def test_adding_and_removing_the_line_lists_the_changes_except_explicit_settings():
    explicit = {"cluster_secure": True, "zookeeper_init_limit": 7, "spark_defaults": {TRACKING: True}}
    added = cluster_defaults.changes(needs(LINE | explicit), deployed(NO_LINE | explicit))
    removed = cluster_defaults.changes(needs(NO_LINE | explicit), deployed(LINE | explicit))
    assert {"zookeeper_sync_limit: 5 -> 10", "spark.dynamicAllocation.enabled: default -> true"} <= set(added)
    assert {"zookeeper_sync_limit: 10 -> 5", "spark.dynamicAllocation.enabled: true -> default"} <= set(removed)
    all_names = {row.name for row in (*recommended.VARIABLES, *recommended.PROPERTIES)}
    for lines in (added, removed):
        assert all_names - {line.partition(":")[0] for line in lines} == {"cluster_secure", "zookeeper_init_limit", TRACKING}


def test_a_variable_that_the_line_replaces_is_listed_only_if_its_deployed_value_differs():
    before = NO_LINE | {"cluster_secure": True, "spark_silence_timeout_s": 15, "spark_defaults": {TRACKING: False}}
    lines = cluster_defaults.changes(needs(LINE), deployed(before))
    assert "spark_silence_timeout_s: 15 -> 5" in lines
    assert [line for line in lines if line.startswith(("cluster_secure", TRACKING))] == []


def test_the_record_has_no_login():
    assert "canary" not in recommended.record(values(LINE | {"spark_python_packages": ["a @ https://ada:canary@example.com/a.whl"]}))


def test_nothing_is_listed_for_a_new_or_unchanged_cluster():
    assert cluster_defaults.changes(needs(LINE), new_hosts()) == []
    assert cluster_defaults.changes(needs(LINE), deployed(LINE | {"spark_job_limits": True})) == []
    assert cluster_defaults.changes(needs(NO_LINE), deployed(NO_LINE)) == []


def test_an_addition_to_the_table_is_listed_on_a_cluster_that_has_the_line(monkeypatch):
    facts = deployed(LINE)
    addition = recommended.Recommendation("0.6", "spark_users_take_turns", True, "")
    monkeypatch.setattr(recommended, "VARIABLES", (*recommended.VARIABLES, addition))
    assert cluster_defaults.changes(needs(LINE), facts) == ["spark_users_take_turns: false -> true"]


@pytest.mark.parametrize("record", ['{"cluster_sec', "[]"])
def test_a_damaged_record_counts_as_missing(record):
    facts = {MASTER: sample_facts(layout={"has_spark": True, "cluster_defaults": record})}
    assert "cluster_secure: false -> true" in cluster_defaults.changes(needs(LINE), facts)


def test_the_guards_of_security_apply_to_the_line():
    open_master = {MASTER: sample_facts(security={"services": ["master"], "secure": False})}
    secure_master = {MASTER: sample_facts(security={"services": ["master"], "secure": True})}
    assert security_switch.find(needs(LINE), open_master).action == "Turning security on"
    assert security_switch.forgotten(needs(LINE), secure_master) == []
    assert "restore cluster_defaults" in one(security_switch.forgotten(needs(NO_LINE), secure_master)).fix
