"""Tests which masters get timers, and the validation and secrecy of the heartbeat URL."""

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils import service_definitions
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import claims
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install import timers
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import host_settings, rules

VARIABLE = "monitoring_heartbeat_url"
SCHEDULES = "monitoring_schedule_heartbeats"
URL = "https://monitor.invalid:8443/hidden?state=up"
SPARKD = {"spark_daemons": "sparkd", "spark_rest_enabled": True}


@pytest.mark.parametrize(
    ("group", "daemons", "mode", "expected"),
    [
        ("spark_masters", "sparkd", "ZOOKEEPER", True),
        ("spark_masters", "sparkd", "FILESYSTEM", True),
        ("spark_masters", "sparkd", "NONE", False),
        ("spark_masters", "apache", "ZOOKEEPER", False),
        ("spark_workers", "sparkd", "ZOOKEEPER", False),
    ],
)
def test_only_sparkd_masters_with_a_store_get_the_backup_timer(group, daemons, mode, expected):
    variables = {"spark_backup_timer": True, "spark_daemons": daemons, "spark_recovery_mode": mode}
    assert ("spark-backup.timer" in claims.spark_units_for_groups(variables.get, [group])) is expected


def test_a_backup_timer_without_effect_causes_a_warning():
    problem = one(rules.run_inventory_checks(inventory(everyone={"spark_backup_timer": True, "spark_daemons": "apache"})))
    assert (problem.variable, problem.warning) == ("spark_backup_timer", True)


def test_the_timer_of_a_stopped_master_is_only_enabled():
    state = timers.parse_state("spark-master.service ActiveState=inactive\r\n")
    assert timers.enable_and_start_commands(state, [service_definitions.BACKUP_TIMER]) == [["enable", "spark-backup.timer"]]


def test_a_backup_that_is_being_retried_is_not_a_change():
    state = timers.parse_state(
        "spark-master.service ActiveState=active\r\n"
        "spark-backup.timer ActiveState=active UnitFileState=enabled\r\n"
        "spark-backup.service ActiveState=activating UnitFileState=static\r\n"
    )
    assert timers.enable_and_start_commands(state, [service_definitions.BACKUP_TIMER]) == []


@pytest.mark.parametrize("url", [URL, f"{URL}\n", "", None])
def test_a_valid_or_empty_url_is_accepted(url):
    assert rules.run_inventory_checks(inventory(everyone=SPARKD | {VARIABLE: url, "spark_backup_timer": True})) == []


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({VARIABLE: "monitor.invalid/hidden"}, "https:// URL"),
        ({VARIABLE: "https:///hidden"}, "https:// URL"),
        ({VARIABLE: "https://monitor.invalid:hidden/"}, "https:// URL"),
        ({VARIABLE: "https://monitor.invalid/hidden path"}, "spaces"),
        ({VARIABLE: [URL]}, "must be a string"),
        ({"monitoring_hearbeat_url": URL}, f"did you mean {VARIABLE}"),
        ({VARIABLE: URL, "spark_daemons": "apache", "spark_rest_enabled": False}, "Apache daemons"),
        ({VARIABLE: URL, "spark_rest_enabled": False}, "REST API"),
        ({SCHEDULES: {"nightly": "monitor.invalid/hidden"}}, "The value of nightly"),
        ({SCHEDULES: {URL: "nightly"}}, "names of schedules"),
        ({SCHEDULES: URL}, SCHEDULES),
        ({SCHEDULES: {"nightly": URL}, "spark_rest_enabled": False}, "REST API"),
    ],
)
def test_an_unusable_url_is_rejected_without_being_shown(variables, expected):
    problems = rules.run_inventory_checks(inventory(everyone=SPARKD | variables))
    assert expected in str([problem for problem in problems if not problem.warning])
    assert "hidden" not in str(problems)


def test_a_url_that_no_master_has_is_rejected():
    assert "Only masters" in one(rules.run_inventory_checks(inventory(everyone=SPARKD, hosts={"spark84": {VARIABLE: URL}}))).problem


def test_a_digest_shows_only_whether_a_master_has_a_url():
    without, first, second = (
        host_settings.settings_digests_by_host(inventory(everyone={VARIABLE: url}), "1") for url in ("", URL, f"{URL}2")
    )
    assert first == second
    assert [host for host in first if first[host] != without[host]] == ["spark82", "spark83"]


def test_a_digest_shows_only_the_names_of_the_schedules():
    values = ({"nightly": URL}, {"nightly": f"{URL}2"}, {"hourly": URL})
    assert rules.run_inventory_checks(inventory(everyone=SPARKD | {SCHEDULES: values[0]})) == []
    first, second, other = (host_settings.settings_digests_by_host(inventory(everyone={SCHEDULES: value}), "1") for value in values)
    assert first == second != other
