"""Tests the validation and secrecy of spark_notification_urls."""

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import host_settings, notifications, rules

VARIABLE = "spark_notification_urls"
URL = "https://chat.invalid/hooks/hidden"
SECURE = {"spark_daemons": "sparkd", "cluster_secure": True}


@pytest.mark.parametrize("urls", [{"data-team": f"{URL}\n"}, {}, None])
def test_valid_or_no_urls_are_accepted(urls):
    assert not list(notifications.check_notification_urls(inventory(everyone=SECURE | {VARIABLE: urls})))


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({VARIABLE: URL}, ""),
        ({VARIABLE: [URL]}, ""),
        ({VARIABLE: {URL: "team"}}, "must map names to URLs"),
        ({VARIABLE: {"team": "chat.invalid/hidden"}}, "The value of team must be"),
        ({VARIABLE: {"team": None}}, "The value of team must be"),
        ({VARIABLE: {"team": URL}, "spark_daemons": "apache"}, "no schedules"),
        ({"spark_notification_url": URL}, ""),
    ],
)
def test_an_unusable_value_is_rejected_without_being_shown(variables, expected):
    problems = rules.run_inventory_checks(inventory(everyone={"spark_daemons": "sparkd"} | variables))
    assert [problem for problem in problems if problem.variable in variables and not problem.warning and expected in problem.problem]
    assert "hidden" not in repr(problems)


def test_all_masters_need_the_same_urls():
    checked = inventory(everyone=SECURE)
    checked.values[checked.hosts_in_group("spark_masters")[0]][VARIABLE] = {"team": URL}
    assert "all masters need the same value" in one(list(notifications.check_notification_urls(checked))).problem


def test_an_open_cluster_causes_a_warning():
    assert one(rules.run_inventory_checks(inventory(everyone={"spark_daemons": "sparkd", VARIABLE: {"team": URL}}))).warning


def test_a_hosts_digest_depends_on_the_names_but_not_on_the_urls():
    first, same, other = (
        host_settings.settings_digests_by_host(inventory(everyone={VARIABLE: urls}), "1")
        for urls in ({"a": URL}, {"a": f"{URL}2"}, {"b": URL})
    )
    assert first == same != other
