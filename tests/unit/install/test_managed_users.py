"""The field `manages` of spark_web_users, from the inventory to the users file."""

from typing import Any

import pytest
from support.inventories import inventory, one

from ansible_collections.spark_ha.standalone.plugins.filter.sparkd_secrets import add_secure_cluster_secrets, build_base_secret_set
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access import user_changes
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules
from sparkd.config.users import parse_users_file

SECURE = {"spark_daemons": "sparkd", "cluster_secure": True, "zookeeper_tls": True}
SUBMITTER = {"role": "submitter"}


def manager(*names: object) -> dict[str, Any]:
    return SUBMITTER | {"manages": list(names)}


def check(users: dict[str, Any], separate: bool = True) -> list[Any]:
    return rules.run_inventory_checks(inventory(everyone=SECURE | {"spark_separate_users": separate, "spark_web_users": users}))


def deploy(users: dict[str, Any], *known: dict[str, Any]) -> dict[str, Any]:
    return add_secure_cluster_secrets(build_base_secret_set(known, {}, (), 0, 0), known, {}, (), users, {"shared": True, "connect": True})


@pytest.mark.parametrize(
    ("users", "text"),
    [
        ({"ada": manager("cj"), "ci": SUBMITTER}, "no submitter or operator"),
        ({"ada": manager("vera"), "vera": {}}, "no submitter or operator"),
        ({"ada": manager("CI@example.org"), "ci@example.org": SUBMITTER}, "no submitter or operator"),
        ({"ada": manager("spark-ha"), "spark-ha": {"generation": 1}}, "no submitter or operator"),
        ({"ada": manager("spark-connect")}, "no submitter or operator"),
        ({"ada": manager("ada")}, "own name"),
        ({"vera": {"manages": ["ci"]}, "ci": SUBMITTER}, "is a viewer"),
        ({"shared": {"manages": ["ci"]}, "ci": SUBMITTER}, "built-in user"),
        ({"ada": manager("*")}, "manages is"),
        ({"ada": manager("ci,history"), "ci": SUBMITTER}, "manages is"),
        ({"ada": SUBMITTER | {"manages": {"ci": True}}, "ci": SUBMITTER}, "manages is"),
        ({"ada": manager("ci"), "ci": {"role": "submiter"}}, "role is"),
    ],
)
def test_preflight_reports_each_mistake_once(users: dict[str, Any], text: str) -> None:
    assert text in one(check(users)).problem


def test_manages_needs_separate_users() -> None:
    assert "needs separate users" in one(check({"ada": {"manages": ["ci"]}, "ci": {"role": "operator"}}, separate=False)).problem


def test_preflight_accepts_submitters_operators_and_the_shared_user() -> None:
    assert check({"ada": manager("ci", "olga", "shared"), "ci": SUBMITTER | {"manages": "ada"}, "olga": {"role": "operator"}}) == []


def test_a_change_of_manages_replaces_no_secret() -> None:
    users = {"ada": SUBMITTER | {"grants": ["history"]}, "ci": SUBMITTER, "o'neil@example.org": SUBMITTER}
    first = deploy(users)
    second = deploy(users | {"ada": users["ada"] | manager("ci", "o'neil@example.org")}, first)
    ada = parse_users_file(second["users"]).users["ada"]
    assert (ada.manages, ada.grants) == (("ci", "o'neil@example.org"), ("history",))
    assert user_changes.find_revoked_users([first["users"]], second["users"]) == set()
    assert deploy(users, second)["users"] == first["users"]


def test_a_managed_user_with_the_name_of_a_grant_gives_no_grant() -> None:
    text = deploy({"ada": manager("history", "connect"), "history": SUBMITTER, "connect": SUBMITTER})["users"]
    ada = parse_users_file(text).users["ada"]
    assert ada.grants == ()
    # Masters of 0.7.0 read everything after the sixth colon as the secret.
    assert f"\nada::submitter:spark-ada::manages=history,manages=connect:{ada.secret}\n" in text
