"""The registry, secrets, accounts and private files of separate users, and the rules for changing them."""

import base64
import grp
import json
import pwd
from collections import defaultdict
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from support.inventories import inventory, one
from support.preflight_samples import sample_facts

from ansible_collections.spark_ha.standalone.plugins.action import spark_configuration
from ansible_collections.spark_ha.standalone.plugins.filter.sparkd_secrets import add_secure_cluster_secrets, build_base_secret_set
from ansible_collections.spark_ha.standalone.plugins.module_utils.install import files_plan
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access import job_accounts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.job_accounts import COMMENT, Account
from ansible_collections.spark_ha.standalone.plugins.module_utils.support.masking import find_secrets_in_file
from ansible_collections.spark_ha.standalone.plugins.modules import spark_users
from ansible_collections.spark_ha.standalone.plugins.modules.spark_users import plan_private_files
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup import file as backup_file
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup.access import select_secrets_for_backup
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.client import access, tokens
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access import user_changes, user_files, web_logins
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.access.user_registry import Registry
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status import security
from sparkd.config.users import parse_users_file
from sparkd.core import codec, revocations
from sparkd.http.security import auth

SUBMITTER = {"role": "submitter"}
USERS: dict[str, Any] = {"ada": SUBMITTER, "bob": SUBMITTER | {"grants": ["connect"]}, "vic": {}}


def deploy(before: Any = None, users: Any = USERS, rotate: Any = (), shared: bool | None = True, **given: str) -> dict[str, Any]:
    """Return the secrets after a run. `shared` is None without separate users."""
    known = [before] if before else []
    built_in = {} if shared is None else {"shared": shared, "connect": True}
    return add_secure_cluster_secrets(build_base_secret_set(known, given, rotate, 0, 0), known, given, rotate, users, built_in)


def secrets(chosen: dict[str, Any]) -> dict[str, str]:
    return {name: user.secret for name, user in parse_users_file(chosen["users"]).users.items() if user.secret}


def differing(first: dict[str, Any], second: dict[str, Any]) -> set[str]:
    return {name for name, _ in secrets(first).items() ^ secrets(second).items()}


def test_each_user_has_its_own_secret_and_a_second_run_changes_nothing() -> None:
    first = deploy()
    assert first["users"].count("\n") == 6 and not parse_users_file(first["users"]).invalid
    assert list(secrets(first)) == ["spark-ha", "shared", "spark-connect", "ada", "bob"]
    assert len({*secrets(first).values(), first["daemons"]}) == 6 and secrets(first)["shared"] == first["spark"]
    assert deploy(first) == first and "shared_secrets" not in first
    assert set(secrets(first).values()) <= find_secrets_in_file("users", first["users"], private=True)
    assert Registry.parse(first["registry"]).key in find_secrets_in_file("user-registry.json", first["registry"], private=True)


def test_a_change_replaces_only_the_secrets_that_it_names() -> None:
    first = deploy()
    assert differing(first, deploy(first, {"abe": SUBMITTER} | USERS)) == {"abe"}
    assert differing(first, deploy(first, USERS | {"ada": SUBMITTER | {"generation": 1}})) == {"ada"}
    assert differing(first, deploy(first, USERS | {"spark-connect": {"generation": 1}})) == {"spark-connect"}
    assert differing(first, deploy(first, rotate=["spark"])) == set(secrets(first))
    assert parse_users_file(deploy(first, shared=False)["users"]).removed == {"shared"}


def test_a_generation_cannot_be_lowered_until_its_user_is_removed() -> None:
    first = deploy()
    raised = deploy(first, USERS | {"ada": SUBMITTER | {"generation": 2}})
    assert not raised["problem"] and deploy(raised, USERS | {"ada": SUBMITTER | {"generation": 2}}) == raised
    for given in ({}, {"registry": first["registry"]}):
        assert "ada: generation is 0, but it was 2" in deploy(raised, USERS, (), True, **given)["problem"]
    assert not deploy(deploy(raised, {"bob": SUBMITTER}))["problem"]


def test_a_users_file_that_the_masters_would_truncate_is_a_problem() -> None:
    assert "the masters read only 1048576" in deploy(users={"ada": SUBMITTER | {"queues": ["q" * 2**20]}})["problem"]


@pytest.mark.parametrize("shared", [True, None])
def test_a_retired_shared_secret_never_becomes_valid_again(shared: bool | None) -> None:
    first = deploy(users={"vic": {}}, shared=shared)
    retired = deploy(first, shared=False)
    assert deploy(retired, shared=False)["spark"] == retired["spark"] != first["spark"]
    assert deploy(retired, {"vic": {}}, shared=shared)["spark"] == retired["spark"]


def test_only_the_removal_of_all_listed_users_is_reported_as_an_empty_inventory() -> None:
    def emptied(old: Any, new: Any) -> str:
        first = deploy(users=old)
        return str(user_changes.describe_removal_of_all_users([first["users"]], deploy(first, new)["users"]))

    assert "all 2 users" in emptied(USERS, {})
    assert not emptied(USERS, {"bob": SUBMITTER}) and not emptied({}, USERS)


def test_an_entry_for_a_built_in_user_does_not_remove_the_login_admin() -> None:
    users = parse_users_file(deploy(users={"shared": {"queues": ["etl"]}})["users"]).users
    assert users["shared"].queues == ("etl",) and users["admin"].password_hash and users["admin"].account == "spark-admin"


def test_a_removed_user_stays_removed_and_returns_with_a_new_number() -> None:
    first = deploy()
    removed = deploy(deploy(first, {"bob": SUBMITTER}), {"bob": SUBMITTER})
    assert parse_users_file(removed["users"]).removed == {"ada", "vic"}
    # An older backup must not make the number of the removed user valid again.
    again = deploy(removed, registry=first["registry"])
    assert differing(first, again) == {"ada"} and not parse_users_file(again["users"]).removed
    assert Registry.parse(again["registry"]).current_user_numbers()["ada"] == 6


@pytest.mark.parametrize("between", [{"ada": SUBMITTER}, {"vic": SUBMITTER}])
def test_the_tokens_of_a_former_viewer_never_become_valid_again(between: dict[str, Any]) -> None:
    first = deploy()
    own, plain = (
        web_logins.sign_user_token(first["rest"], parse_users_file(first["users"]).users["vic"]),
        web_logins.sign_cluster_token(first["rest"], "vic", "viewer"),
    )
    key, restored = base64.urlsafe_b64decode(first["rest"] + "=="), deploy(registry=first["registry"])
    assert auth.verify_token_against_users(own, key, parse_users_file(restored["users"])).identity.name == "vic"
    for chosen in (removed := deploy(first, between), deploy(removed)):
        for token in (own, plain):
            with pytest.raises(auth.BadToken):
                auth.verify_token_against_users(token, key, parse_users_file(chosen["users"]))


def test_a_backup_restores_the_secrets_on_rebuilt_masters() -> None:
    first = deploy()
    saved = json.loads(backup_file.encode(backup_file.Backup("c", "", {name: first[name] for name in ("registry", "spark")})))
    rebuilt = deploy(users=dict(reversed(USERS.items())))
    assert secrets(deploy(rebuilt, registry=saved["sparkd_user_registry"], spark=saved["spark_auth_secret"])) == secrets(first)


def test_turning_users_on_replaces_the_generated_secrets_and_off_keeps_the_registry() -> None:
    before = deploy(users={"vic": {}}, shared=None)
    on = deploy(before)
    assert on["cluster"] != before["cluster"] and on["spark"] == before["spark"]
    assert on["rest_keys"].split() == [on["rest"]] != [before["rest"]] and deploy(on)["rest"] == on["rest"]
    assert on["operator_token"] == deploy(on)["operator_token"] != before["operator_token"]
    assert deploy(before, rest=before["rest"])["rest"] == before["rest"]
    assert set(json.loads(on["shared_secrets"])) == {"cluster", "rest"} and deploy(on)["cluster"] == on["cluster"]
    assert deploy(before, cluster=before["cluster"])["cluster"] == before["cluster"]
    off = deploy(on, {"vic": {}}, shared=None)
    assert off["users"] == before["users"] + "ada::removed\nbob::removed\n" and secrets(deploy(off)) == secrets(on)
    token, cluster = security.find_unrotated_secret_warnings({"m": {"shared_secrets": ["cluster", "rest"]}}, False)
    assert "sparkd_rotate=rest" in token and "sparkd_cluster_secret" in cluster


def test_a_removed_login_stays_removed_without_separate_users() -> None:
    first = deploy(deploy(users={}, shared=None), {"vic": {}, "olga@x.org": {}, "prometheus": {}}, shared=None)
    removed = deploy(first, {"vic": {}}, shared=None)
    assert "users" not in select_secrets_for_backup(removed)
    rebuilt = deploy(None, {"vic": {}}, shared=None, logins=select_secrets_for_backup(removed)["logins"])
    for chosen in (removed, deploy(removed, {"vic": {}}, shared=None), deploy(removed), rebuilt):
        assert parse_users_file(chosen["users"]).removed == {"olga@x.org"}
    assert not parse_users_file(deploy(removed, {"vic": {}, "olga@x.org": {}}, shared=None)["users"]).removed
    assert not parse_users_file(deploy(first, {"vic": {}, "Olga@x.org": {}}, shared=None)["users"]).removed
    assert parse_users_file(deploy(deploy(None, {"a@x": {}, "A@x": {}}, shared=None), {"a@x": {}}, shared=None)["users"]).removed == {"A@x"}
    with pytest.raises(ValueError, match="removed"):
        access.find_listed_user("Olga@x.org", removed["users"])


@pytest.mark.parametrize("subject", ["ada", "submitters", "spark-ha-probes"])
def test_a_run_replaces_only_the_revoked_token_on_the_hosts(subject: str) -> None:
    first, known = deploy(), {}
    key, listed = base64.urlsafe_b64decode(first["rest"] + "=="), parse_users_file(first["users"])

    def run() -> dict[str, Any]:
        chosen = deploy(first | {"revocations": json.dumps(list(map(codec.encode, known.values())))})
        files = json.loads(user_files.module_arguments_with_users(defaultdict(str, {"__sparkd_secrets": chosen}))["content"])["files"]
        found = [chosen["operator_token"], chosen["viewer_token"], *(one["token"].strip() for one in files.values())]
        return {one.subject: one for one in (auth.verify_token_against_users(token, key, listed).credential for token in found)}

    for step, kind in enumerate(("token", "token", "subject", "token", "subject")):
        before = run()
        name = subject if kind == "subject" else before[subject].id
        revocations.merge_revocations(
            known, [revocations.Revocation(kind, name, 1_800_000_000_000 + 10 * step, keys=(before[subject].key_id,))], 0
        )
        after = run()
        assert revocations.is_revoked(known, before[subject]) and not revocations.is_revoked(known, after[subject])
        assert after == run() == before | {subject: after[subject]}


def test_created_accounts_have_valid_and_distinct_names() -> None:
    names = ["ada", "Ada", "ada@example.com", "ada@example.org", "é", "a" * 27, "a" * 28]
    accounts = list(map(web_logins.generated_account_name, names))
    assert accounts[0] == "spark-ada" and len(set(accounts)) == len(names)
    assert all(len(name) <= 32 and name.replace("-", "").isalnum() and name.isascii() and name.islower() for name in accounts)


SEPARATE = {"spark_daemons": "sparkd", "cluster_secure": True, "zookeeper_tls": True, "spark_separate_users": True}


@pytest.mark.parametrize(
    ("users", "more", "text"),
    [
        ({"ada": SUBMITTER}, {"spark_separate_users": False}, "needs separate users"),
        ({}, {"cluster_secure": False}, "Only a secure cluster"),
        ({}, {"spark_separate_users": False, "spark_shared_secret_enabled": False}, "use the shared secret"),
        ({"al@x.org": {}, "Al@x.org": {}}, {}, "differ only in case"),
        ({"spark-ha": SUBMITTER}, {}, "built-in user"),
        ({"shared": {"password": "x"}}, {}, "built-in user"),
        ({"prometheus": SUBMITTER}, {}, "own tokens"),
        ({"prometheus": {}}, {}, "own tokens"),
        ({"master": SUBMITTER}, {}, "spark_master_user"),
        ({"shuffle": SUBMITTER}, {}, "shuffle service"),
        ({"ada": SUBMITTER | {"account": "root"}}, {}, "used by root"),
        ({"ada": SUBMITTER | {"account": "-r"}}, {}, "account is '-r'"),
        ({"ada": SUBMITTER | {"account": "ada"}}, {"spark_submit_users": ["ada"]}, "spark_submit_users"),
        ({"ada": SUBMITTER, "bob": SUBMITTER | {"account": "spark-ada"}}, {}, "the user ada"),
        ({"ada": SUBMITTER | {"queues": ["etl"]}}, {}, "does not exist"),
        ({"ada": SUBMITTER | {"queues": ["a:b"]}}, {}, "queues is"),
        ({"ada": SUBMITTER | {"grants": ["all"]}}, {}, "grants is"),
        ({"ada": SUBMITTER | {"generation": "two"}}, {}, "generation is"),
        ({"vic": {"generation": 2}}, {}, "is a viewer"),
    ],
)
def test_preflight_reports_each_mistake_once(users: dict[str, Any], more: dict[str, Any], text: str) -> None:
    assert text in one(rules.run_inventory_checks(inventory(everyone=SEPARATE | {"spark_web_users": users} | more))).problem


def test_preflight_accepts_valid_users() -> None:
    users = USERS | {"shared": {"queues": ["etl"]}, "dan@example.com": {"role": "operator", "account": "dan", "queues": "*"}}
    users |= dict.fromkeys(("auth0|123", "o'name@example.org", "-subject", "a_x.org#EXT#@y.org"), SUBMITTER)
    assert rules.run_inventory_checks(inventory(everyone=SEPARATE | {"spark_web_users": users, "spark_queues": {"etl": {}}})) == []


LEADER = {"status": "ALIVE", "owners": {"app-1": "ada", "driver-2": "bob", "driver-3": ""}}


@pytest.mark.parametrize(
    ("change", "lost"),
    [
        ({"users": USERS | {"abe": SUBMITTER, "ada": SUBMITTER | {"queues": ["*"]}}}, ""),
        ({"users": {"bob": SUBMITTER}}, "app-1 (ada)"),
        ({"users": USERS | {"ada": {}}}, "app-1 (ada)"),
        ({"users": USERS | {"bob": SUBMITTER | {"generation": 1}}}, "driver-2 (bob)"),
        ({"users": USERS | {"bob": SUBMITTER | {"account": "bob"}}}, "driver-2 (bob)"),
        ({"shared": False}, "driver-3 (shared)"),
    ],
)
def test_a_revocation_lists_the_work_of_that_user_and_needs_all_masters(change: dict[str, Any], lost: str) -> None:
    first = deploy()
    before, after = [first["users"].strip()], deploy(first, **change)["users"]
    names = user_changes.find_revoked_users(before, after)
    assert user_changes.describe_revoked_users_work(names, [{}, LEADER]).partition("work: ")[2].rstrip(".") == lost
    assert ("unknown" in user_changes.describe_revoked_users_work(names, [{"status": "STANDBY"}])) == bool(lost)
    user_changes.require_all_masters_for_change(before, first["users"], ["m2"])
    user_changes.require_all_masters_for_change(before, after, [])
    with pytest.raises(ValueError, match="does not include m2"):
        user_changes.require_all_masters_for_change([after, *before], after, ["m2"])


def test_an_operator_has_the_connect_token_without_a_grant() -> None:
    users = parse_users_file(deploy(users={"olga": {"role": "operator"}, "ada": SUBMITTER})["users"]).users
    assert "connect" in users["olga"].grants and not users["ada"].grants


def test_a_former_connect_client_causes_a_warning_until_the_token_changes() -> None:
    first = deploy()
    changes = (USERS, {"ada": SUBMITTER}, {"spark-connect": {"generation": 1}}, {"bob": USERS["bob"] | {"generation": 1}})
    warnings = [user_changes.unrevoked_connect_token_warning([first["users"]], deploy(first, users)["users"]) for users in changes]
    assert ["that bob had" in warning for warning in warnings] == [False, True, False, True]


def test_a_bundle_has_only_the_secrets_of_its_user() -> None:
    chosen = deploy(deploy(users=USERS | {"gone": SUBMITTER}), USERS | {"dan": {"role": "operator"}})
    own = secrets(chosen)

    def granted(name: str, role: str = "operator") -> tuple[str, str, str]:
        found = access.select_user_role_and_secrets(name, role, chosen["users"])
        return found.role, found.secret, found.connect

    assert granted("ada") == ("submitter", own["ada"], "") and granted("bob") == ("submitter", own["bob"], own["spark-connect"])
    assert granted("vic") == granted("dan", "viewer") == granted("unlisted", "viewer") == ("viewer", "", "")
    for name, role in (("unlisted", "operator"), ("gone", "viewer"), ("ada", "viewer")):
        with pytest.raises(ValueError, match=name):
            granted(name, role)


def test_a_bundles_token_is_kept_until_the_users_secret_changes() -> None:
    first = deploy(users={"dan": {"role": "operator"}})
    second = deploy(first, {"dan": {"role": "operator", "generation": 1}})

    def issued(current: str, chosen: dict[str, Any] | None) -> str:
        user = access.select_user_role_and_secrets("dan", "operator", chosen["users"]).user if chosen else None
        return str(tokens.reuse_or_issue_token(current, first["rest"], {"sub": "dan", "role": "operator"}, [], 0, user))

    plain = issued("", None)
    token = issued(plain, first)
    assert plain != token == issued(token, first) != issued(token, second)
    assert (
        auth.verify_token_against_users(
            token, base64.urlsafe_b64decode(first["rest"] + "=="), parse_users_file(first["users"])
        ).identity.name
        == "dan"
    )


def test_private_files_hold_only_their_users_credentials(tmp_path: Path) -> None:
    chosen = deploy(deploy(users={"gone": SUBMITTER}, first_uid="80000"), USERS | {"ada": SUBMITTER | {"account": "ada"}}, first_uid="9000")
    names = (
        "cluster_users_dir",
        "spark_jobs_group",
        "spark_user",
        "spark_group",
        "spark_master_user",
        "zookeeper_user",
        "cluster_is_worker",
    )
    variables = {"__sparkd_secrets": chosen, "spark_submit_group": "submit"}
    given = user_files.module_arguments_with_users(dict.fromkeys(names, "") | variables, "a b\n", "token")
    assert [entry["uid"] for entry in given["accounts"]] == [80000, 80001, 80002, 0, 80005] and given["retired"] == [80003]
    (tmp_path / "spark-gone").mkdir()
    accounts = [Account(**entry) for entry in given["accounts"]]
    plan = {str(file.path.relative_to(tmp_path)): file for file in plan_private_files(tmp_path, accounts, json.loads(given["content"]))}
    assert plan["spark-gone"].state == plan["ada/connect.env"].state == "absent"
    assert plan["ada/spark-defaults.conf"].content == f"a b\nspark.authenticate.secret {secrets(chosen)['ada']}\n"
    assert plan["ada/secret.opts"].content == f'"-Dspark.authenticate.secret={secrets(chosen)["ada"]}"\n'
    assert plan["spark-bob/connect.env"].content == "token"
    # Other accounts run spark-submit with the files of spark-shared and spark-ha, so those accounts must not own their files.
    files = (plan[f"{account}/spark-defaults.conf"] for account in ("ada", "spark-shared", "spark-ha"))
    assert [(file.owner, file.group, file.mode, file.readers) for file in files] == [
        ("ada", "root", 0o400, ()),
        ("root", "spark-shared", 0o440, ("submit",)),
        ("root", "spark-ha", 0o440, ()),
    ]
    key = base64.urlsafe_b64decode(chosen["rest"] + "==")
    identity = auth.verify_token_against_users((plan["ada/token"].content or "").strip(), key, parse_users_file(chosen["users"])).identity
    assert (identity.name, identity.role) == ("ada", "submitter")


def host() -> job_accounts.Host:
    uids = {"root": 0, "spark": 900, "ann": 1000, "alias": 1000, "insider": 1001, "mover": 1002, "spark-ada": 70001}
    users = [pwd.struct_passwd((name, "x", uid, uid, COMMENT * (uid >= 70000), "", "")) for name, uid in uids.items()]
    groups = [
        grp.struct_group((name, "x", gid, members))
        for name, gid, members in (
            ("spark", 900, ["insider"]),
            ("submit", 901, ["spark", "mover"]),
            ("jobs", 902, ["spark", "spark-ada"]),
            ("spark-ada", 70001, []),
        )
    ]
    return job_accounts.Host(
        lambda key: next((user for user in users if key in (user.pw_name, user.pw_uid)), None),
        lambda key: next((group for group in groups if key in (group.gr_name, group.gr_gid)), None),
        lambda user: [user.pw_gid, *(group.gr_gid for group in groups if user.pw_name in group.gr_mem)],
    )


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("root", "belongs to root"),
        ("spark", "daemon account spark"),
        ("alias", "the user first"),
        ("spark-ada", "a removed user"),
        ("insider", "in the group spark"),
        ("missing", "does not exist"),
    ],
)
def test_an_existing_account_must_isolate_its_user(name: str, text: str) -> None:
    with pytest.raises(ValueError, match=text):
        job_accounts.select_usable_accounts(host(), [Account("first", "ann"), Account("second", name)], ["spark"], required=True)


def test_only_workers_need_every_existing_account() -> None:
    accounts = [Account("ann", "ann"), Account("bob", "missing")]
    assert job_accounts.select_usable_accounts(host(), accounts, ["spark"], required=False) == accounts[:1]


def test_an_account_is_created_once_and_never_takes_over_an_id_or_a_name() -> None:
    def programs(name: str, uid: int, *retired: int) -> list[str]:
        return [command[0] for command in job_accounts.account_creation_commands(host(), Account("user", name, uid), retired)]

    assert programs("spark-ada", 70001) == [] and programs("spark-bob", 70002) == ["groupadd", "useradd"]
    assert programs("spark-ada", 70005, 70001) == ["groupmod", "usermod", "groupadd", "useradd"]
    for name, uid in (("spark-ada", 70005), ("spark-bob", 70001), ("submit", 70002)):
        with pytest.raises(ValueError, match="but this host has"):
            programs(name, uid)


def test_only_the_created_account_of_a_removed_user_is_locked_once() -> None:
    ((*command, shell, name),) = job_accounts.removed_user_lock_commands(host(), [1000, 70001, 70002])
    assert (command, name) == (["usermod", "--expiredate", "1", "--shell"], "spark-ada")
    locked = pwd.struct_passwd((name, "x", 70001, 70001, COMMENT, "", shell))
    assert job_accounts.removed_user_lock_commands(job_accounts.Host(lambda _: locked, host().group, host().groups_of), [70001]) == []


def test_a_removed_account_leaves_the_jobs_group_and_a_users_account_leaves_the_submit_group() -> None:
    assert job_accounts.group_membership_commands(host(), [Account("ada", "spark-ada", 70001)], "jobs", "submit", "spark") == []
    assert job_accounts.group_membership_commands(host(), [Account("mia", "mover")], "jobs", "submit", "spark") == [
        ["gpasswd", "--members", "mover,spark", "jobs"],
        ["gpasswd", "--delete", "mover", "submit"],
    ]


@pytest.fixture
def run_module(tmp_path, monkeypatch):
    """A function that runs the module spark_users against `host()`, and returns its commands without running them."""
    fake = host()
    monkeypatch.setattr(job_accounts, "Host", lambda *_: fake)
    monkeypatch.setattr(pwd, "getpwall", lambda: list(map(fake.user, ("root", "spark", "ann", "spark-ada"))))
    monkeypatch.setattr(spark_users.record, "FILE", str(tmp_path / "record"))
    monkeypatch.setattr(spark_users, "apply_plan", lambda *_, **__: Mock(changed=[]))

    def run(check_mode=False, code=0, **given):
        module = Mock(check_mode=check_mode, get_bin_path=lambda name, **_: name, fail_json=Mock(side_effect=SystemExit))
        module.run_command.return_value = code, "", ""
        files = {account["name"]: {} for account in given.get("accounts", ())}
        given |= {"directory": tmp_path / "users", "group": "jobs", "spark_user": "spark", "content": json.dumps({"files": files})}

        def create(argument_spec, **_):
            module.params = {name: option.get("default") for name, option in argument_spec.items()} | given
            return module

        monkeypatch.setattr(spark_users, "QuietModule", create)
        spark_users.main()
        return [call.args[0] for call in module.run_command.call_args_list]

    return run


def test_the_module_locks_a_removed_account_and_gives_a_new_account_a_private_home(run_module):
    change = {"accounts": [{"user": "bob", "name": "spark-bob", "uid": 70002}], "retired": [70001]}
    assert run_module(check_mode=True, **change) == []
    commands = {program: " ".join(arguments) for program, *arguments in run_module(**change)}
    assert commands["usermod"].endswith("nologin spark-ada")
    assert commands["gpasswd"] == "--members spark,spark-bob jobs"
    for option in ("--uid 70002", "--gid 70002", "HOME_MODE=0700", "UMASK=077", "--password *"):
        assert option in commands["useradd"]
    with pytest.raises(SystemExit):
        run_module(code=1, **change)


@pytest.mark.parametrize("name", ["insider", "missing"])
def test_the_module_rejects_an_unsuitable_account(run_module, name):
    with pytest.raises(SystemExit):
        run_module(accounts=[{"user": "ada", "name": name}], daemons=["spark"], required=True)


@pytest.mark.parametrize(("purge", "deleted"), [(True, ["spark-ada"]), (False, [])])
def test_only_a_purge_deletes_accounts_and_only_created_accounts(run_module, purge, deleted):
    assert [command[-1] for command in run_module(purge=purge) if command[0] == "userdel"] == deleted


@pytest.mark.parametrize(("separate", "users"), [(True, {"spark-ha", "shared", "spark-connect", "ada", "bob"}), (False, set())])
def test_the_configuration_creates_the_accounts_and_withdraws_them_when_users_are_turned_off(separate, users):
    variables = defaultdict(str, {"cluster_secure": True, "spark_separate_users": separate, "__sparkd_secrets": deploy()})
    action = Mock(variables=variables, task_vars={"__preflight_host": {"facts": sample_facts(security={"user_files": True})}})
    spark_configuration.ActionModule._sync_per_user_accounts_and_files(action, [{"path": "/spark-defaults.conf", "content": "a b\n"}])
    _, given = action.run_module.call_args.args
    assert {account["user"] for account in given.get("accounts", ())} == users
    assert json.loads(given.get("content", "{}")).get("defaults") == ("a b\n" if separate else None)


def test_readers_can_read_a_file_that_other_groups_cannot(other_users) -> None:
    group, file = next(group for group in grp.getgrall() if group.gr_gid), other_users.directory / "file"
    plan = [files_plan.Wanted(file, content="text", mode=0o640, readers=(group.gr_name,))]
    assert files_plan.apply_plan(plan, check=False).changed and not files_plan.apply_plan(plan, check=False).changed
    assert other_users.succeeds(54321, "cat", file, gid=group.gr_gid)
    assert not other_users.succeeds(54321, "cat", file)


@pytest.mark.parametrize("users", [{"shuffle": SUBMITTER}, {"eve": SUBMITTER | {"account": "spark-shuffle"}}])
def test_no_user_gets_the_account_of_the_shuffle_service(users: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match="belongs to the shuffle service"):
        web_logins.parse_logins(users, separate=True)
