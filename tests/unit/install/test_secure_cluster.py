"""The logins, tokens, accounts and port ranges of a secure cluster."""

import base64
from typing import Any

import bcrypt
import pytest
from support.secure_inventories import HASH, PORTS

from ansible_collections.spark_ha.standalone.plugins.filter.sparkd_secrets import add_secure_cluster_secrets, build_base_secret_set
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access import secure_accounts, web_logins
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings import spark_security
from sparkd.http.security import auth

WANTED = secure_accounts.Accounts("spark-submit", "spark", ["ada", "bob"], "spark-master", 477)
SPARK = "spark:x:999:996:Apache Spark:/home/spark:/bin/bash\r\nada:x:1000:1000::/home/ada:/bin/sh\r\n"
MASTER = "spark-master:x:477:477::/var/lib/spark-master:/usr/sbin/nologin\nspark-master:x:477:\n"


def test_a_hash_is_replaced_only_if_the_password_changed() -> None:
    users = {"ada": {"password": "old", "role": "operator"}, "bob": {"password": 1234}, "eve": {"password_hash": HASH}}
    ada, bob, eve = web_logins.format_users_file(
        web_logins.parse_logins(users), f"ada:{HASH}:viewer\nbob:{HASH}:viewer\ngone:{HASH}:viewer"
    ).splitlines()
    assert (ada, eve) == (f"ada:{HASH}:operator", f"eve:{HASH}:viewer")
    assert bcrypt.checkpw(b"1234", bob.split(":")[1].encode())


@pytest.mark.parametrize(
    ("name", "entry", "message"),
    [
        ("a:b", {"password": "hidden"}, "not a valid name"),
        ("ada", "hidden", "must be a mapping"),
        ("ada", {"pasword": "hidden"}, "must be a mapping"),
        ("ada", {"password": "hidden", "role": "submitter"}, "spark_separate_users"),
        ("ada", {"password": "hidden", "password_hash": HASH}, "exactly one"),
        ("ada", {"password": "hidden", "role": "admin"}, "viewer or operator"),
        ("ada", {"password_hash": "hidden"}, "not a bcrypt hash"),
        ("ada", {"password": "hidden" + "é" * 34}, "72 bytes"),
    ],
)
def test_an_invalid_login_is_rejected_without_showing_its_password(name: str, entry: Any, message: str) -> None:
    with pytest.raises(ValueError, match=message) as error:
        web_logins.parse_logins({name: entry})
    assert "hidden" not in str(error.value)


@pytest.mark.parametrize("length", [32, 33, 34])
@pytest.mark.parametrize("padding", ["", "="])
def test_sparkd_accepts_the_tokens(length: int, padding: str) -> None:
    key = b"\xfb" * length
    auth.verify_token(web_logins.sign_cluster_token(base64.urlsafe_b64encode(key).decode().rstrip(padding), "monitoring", "viewer"), key, 0)


OPEN_SECRETS = {"cluster": "old-cluster", "rest": "old-rest", "zookeeper": "old-zookeeper", "rest_keys": "old-rest\nolder-rest 999\n"}


def test_a_secure_cluster_keeps_no_secret_of_an_open_cluster() -> None:
    chosen = build_base_secret_set([OPEN_SECRETS], {"cluster": "new-cluster"}, (), 0, 60, secure=True)
    assert not {chosen[name] for name in ("cluster", "rest", "zookeeper")} & set(OPEN_SECRETS.values())
    assert (chosen["cluster"], chosen["rest_keys"]) == ("new-cluster", f"{chosen['rest']}\n")
    assert (chosen["previous_zookeeper"], chosen["zookeeper_changed"], chosen["exposed_variables"]) == ("old-zookeeper", False, [])


@pytest.mark.parametrize(("deployed", "secure"), [({}, False), ({"spark": "s"}, True), ({"users": "admin:hash:operator"}, True)])
def test_other_runs_keep_the_secrets(deployed, secure) -> None:
    chosen = build_base_secret_set([OPEN_SECRETS | deployed], {}, (), 0, 60, secure)
    assert chosen.items() >= OPEN_SECRETS.items()
    assert chosen["previous_zookeeper"] == ""


def test_the_inventorys_secrets_of_an_open_cluster_are_named() -> None:
    given = {"cluster": "old-cluster\n", "rest": "new-rest", "zookeeper": "old-zookeeper"}
    chosen = build_base_secret_set([OPEN_SECRETS], given, (), 0, 60, secure=True)
    assert chosen["exposed_variables"] == ["sparkd_cluster_secret", "sparkd_zookeeper_secret"]


def test_rotation_replaces_only_the_named_secret_and_tokens_follow_the_key() -> None:
    def run(known: list[Any], *rotate: str) -> dict[str, Any]:
        return add_secure_cluster_secrets(
            build_base_secret_set(known, {}, rotate, 0, 60), known, {}, rotate, {"ada": {"password_hash": HASH}}
        )

    def changed(*rotate: str) -> set[str]:
        return {name for name, value in run([first], *rotate).items() if value != first[name]}

    first = run([])
    assert first["admin"] == ""
    assert changed() == set()
    assert changed("spark") == {"spark"}
    assert changed("rest") == {"rest", "rest_keys", "operator_token", "viewer_token"}


@pytest.mark.parametrize(
    ("change", "cores", "message"),
    [
        ({}, 500, ""),
        ({}, 501, "at least 1002"),
        ({"spark_port_range": 0}, 0, "at least 2"),
        ({"spark_block_manager_port": 20999}, 0, "overlap"),
        ({"spark_driver_port": 23999}, 0, "spark_app_ui_port (22000-23999) overlap"),
        ({"spark_app_ui_port": 30768}, 0, ""),
        ({"spark_app_ui_port": 30769}, 0, "between 1024 and 32767"),
    ],
)
def test_port_ranges_are_disjoint_and_wide_enough(change: dict[str, int], cores: int, message: str) -> None:
    found = " ".join(spark_security.port_problems(PORTS | change, cores))
    assert message in found if message else not found


def test_a_new_master_gets_both_accounts_and_skips_unknown_users() -> None:
    assert secure_accounts.plan_account_steps(SPARK, WANTED) == secure_accounts.Steps(
        True, True, True, ["spark", "spark-master", "ada"], ["bob"]
    )


def test_existing_accounts_need_no_step() -> None:
    output = f"{SPARK}{MASTER}spark-submit:x:1000:spark,spark-master\n"
    assert secure_accounts.plan_account_steps(output, WANTED) == secure_accounts.Steps(False, False, False, [], ["bob"])


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("postgres:x:477:900::/:/bin/sh", "the user postgres already has this id"),
        ("postgres:x:477:", "the group postgres already has this id"),
        ("spark-master:x:900:900::/:/bin/sh", "Set spark_master_uid to 900"),
    ],
)
def test_a_conflicting_id_is_rejected(entry: str, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        secure_accounts.plan_account_steps(SPARK + entry, WANTED)


@pytest.mark.parametrize(
    ("recorded", "expected"),
    [
        ("", ([], ["cy", "dan"], "listed:ada\nlisted:bob\n")),
        ("listed:ada\r\nlisted:bob\r\n", ([], ["cy", "dan"], None)),
        ("listed:cy\nlisted:spark\nlisted:gone\n", (["cy"], ["dan"], "listed:ada\nlisted:bob\n")),
        ("listed:ada\nlisted:bob\nlisted:eve\neve:x:7:900::/:/bin/sh\n", ([], ["cy", "dan", "eve"], None)),
    ],
)
def test_only_recorded_members_leave_the_submit_group(recorded: str, expected: tuple[Any, ...]) -> None:
    output = f"{SPARK}spark-submit:x:900:spark,spark-master,ada,cy,dan\n{recorded}"
    assert secure_accounts.find_unlisted_members(output, WANTED, "spark-master") == secure_accounts.Unlisted(*expected)
