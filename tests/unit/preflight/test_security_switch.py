"""When a run stops the whole cluster to change its security settings, and when preflight rejects that."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.inventories import inventory, one
from support.preflight_samples import complete, sample_facts

from ansible_collections.spark_ha.standalone.plugins.filter.certificates import select_certificate_authorities
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.java_text import format_spark_properties
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import security_probe
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import MasterFacts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import host_rules, security_switch
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.security_switch import Run, Switch

GROUPS = {"zookeeper": ["m"], "spark_masters": ["m"], "spark_workers": ["w"]}
SECRET = "a-secret-with-a-\\-that-is-escaped-in-the-file"
OPEN = {"spark_daemons": "sparkd", "spark_zookeeper_dir": "/sparkd", "cluster_secure": False}
SECURE = OPEN | {"cluster_secure": True, "zookeeper_tls": True}

OPEN_FILES = {
    "/etc/systemd/system/spark-worker.service": "",
    "/etc/spark/spark-defaults.conf": "spark.master spark://m:7077\n",
    "/etc/zookeeper/zoo.cfg": "clientPort=2181\n",
    "/var/lib/spark/sparkd-place.json": json.dumps({"identity": "ZOOKEEPER own /sparkd"}),
}
SECURE_FILES = OPEN_FILES | {
    security_probe.WEB_CA: "",
    "/etc/spark/spark-defaults.conf": format_spark_properties(
        {"spark.authenticate.secret": SECRET, "spark.network.crypto.cipher": "AES/GCM/NoPadding"}
    ),
    "/etc/zookeeper/zoo.cfg": "secureClientPort=2181\nssl.keyStore.location=/etc/spark-ha/tls/zookeeper-server.pem\n",
}
USERS = SECURE | {"spark_separate_users": True}
USERS_FILES = SECURE_FILES | {"/etc/spark/spark-env.sh": "_spark_ha_options='-Dspark.sparkd.separateUsers=true'\n"}
MASTER = {"/etc/systemd/system/spark-master.service": ""}
OWN_TLS = {"/etc/zookeeper/zoo.cfg": "clientPort=2181\nsslQuorum=true\nssl.keyStore.location=/etc/pki/zookeeper.pem\n"}
EXTERNAL_TLS = {"/etc/spark-ha/tls/expiry.json": '{"certificates": [{"path": "/a/zookeeper.pem", "not_after": 1, "renew_after": 1}]}'}
UNFINISHED = {security_probe.MARKER: ""}
SEPARATING = {security_probe.MARKER: "to separate users"}


def cluster(root: Path, variables: dict[str, Any], **files_by_host: dict[str, str]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the requirements of the hosts m and w, and the measurements of the hosts whose files are given."""
    lab = inventory(GROUPS, variables)
    needs = {host: {"security": security_switch.required_security_settings(lab, host)} for host in lab.host_names}
    for host, files in files_by_host.items():
        for name, content in files.items():
            path = root / host / name.lstrip("/")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(content)
    facts = {}
    for host, files in files_by_host.items():
        facts[host] = sample_facts(
            security=security_probe.probe_security_settings(needs[host]["security"], root / host), layout={"has_spark": bool(files)}
        )
    return needs, facts


CASES: dict[str, tuple[dict[str, Any], dict[str, dict[str, str]], tuple[str, bool] | None]] = {
    "new open cluster": (OPEN, {"m": {}, "w": {}}, None),
    "new secure cluster": (SECURE, {"m": {}, "w": {}}, None),
    "stays open": (OPEN | {"spark_auth_cipher": "ctr"}, {"m": OPEN_FILES | MASTER, "w": OPEN_FILES}, None),
    "the user's own TLS settings": (OPEN, {"m": OPEN_FILES | MASTER | OWN_TLS}, None),
    "stays secure": (SECURE, {"m": SECURE_FILES | MASTER, "w": SECURE_FILES}, None),
    "new worker": (SECURE, {"m": SECURE_FILES | MASTER, "w": {}}, None),
    "worker that missed the switch": (SECURE, {"m": SECURE_FILES | MASTER, "w": OPEN_FILES}, None),
    "inventory adopts the secret": (SECURE | {"spark_auth_secret": SECRET}, {"m": SECURE_FILES | MASTER}, None),
    "other secrets rotate": (SECURE | {"sparkd_rotate": ["cluster", "rest"]}, {"m": SECURE_FILES | MASTER}, None),
    "on": (SECURE, {"m": OPEN_FILES | MASTER, "w": OPEN_FILES}, ("cluster_secure", True)),
    "on without ZooKeeper's TLS": (SECURE | {"zookeeper_tls": False}, {"m": OPEN_FILES | MASTER}, ("cluster_secure", False)),
    "on, limited to a worker": (SECURE, {"w": OPEN_FILES}, ("cluster_secure", True)),
    "off": (OPEN, {"m": SECURE_FILES | MASTER, "w": SECURE_FILES}, ("cluster_secure", True)),
    "ZooKeeper's TLS off": (SECURE | {"zookeeper_tls": False}, {"m": SECURE_FILES | MASTER}, ("zookeeper_tls", True)),
    "rotation": (SECURE | {"sparkd_rotate": ["spark"]}, {"m": SECURE_FILES | MASTER}, ("sparkd_rotate", False)),
    "new secret": (SECURE | {"spark_auth_secret": "b" * 32}, {"m": SECURE_FILES | MASTER}, ("spark_auth_secret", False)),
    "new cipher": (SECURE | {"spark_auth_cipher": "ctr"}, {"m": SECURE_FILES | MASTER}, ("spark_auth_cipher", False)),
    "users on": (USERS, {"m": SECURE_FILES | MASTER}, ("spark_separate_users", False)),
    "users stay on": (USERS, {"m": USERS_FILES | MASTER}, None),
    "users off": (SECURE, {"m": USERS_FILES | MASTER}, ("spark_separate_users", False)),
    "rotation with users": (USERS | {"sparkd_rotate": ["spark"]}, {"m": USERS_FILES | MASTER}, ("sparkd_rotate", False)),
    "users on, interrupted": (USERS, {"m": USERS_FILES | MASTER | UNFINISHED}, ("cluster_secure", True)),
    "users on, resumed": (USERS, {"m": USERS_FILES | MASTER | SEPARATING}, ("cluster_secure", True)),
    "interrupted after the files changed": (SECURE, {"m": SECURE_FILES | MASTER | UNFINISHED}, ("cluster_secure", True)),
    "interrupted and reverted": (OPEN, {"m": OPEN_FILES | MASTER | UNFINISHED}, ("cluster_secure", True)),
}


@pytest.mark.parametrize("case", CASES)
def test_which_changes_stop_the_cluster_and_the_ensemble(tmp_path: Path, case: str) -> None:
    variables, files, expected = CASES[case]
    needs, facts = cluster(tmp_path, variables, **files)
    switch = security_switch.find_change_needing_cluster_stop(needs, facts)
    assert (switch and (switch.variable, switch.stops_zookeeper)) == expected
    assert security_switch.may_enable_separate_users(switch, needs) == case.startswith("users on")
    assert security_switch.enables_separate_users(needs, facts) == (case in ("users on", "users on, resumed"))
    assert security_switch.turns_security_on(needs, facts) == case.startswith("on")
    assert "a-secret-with" not in repr((needs, facts, switch))


ON = Switch("cluster_secure", "true", "Turning security on")
LEADER = {"status": "ALIVE", "apps": [{"id": "app-1", "name": "etl", "user": "ann"}], "running_drivers": ["driver-7"]}


@pytest.mark.parametrize("accepted", [False, True])
def test_running_work_is_named(tmp_path: Path, accepted: bool) -> None:
    needs, facts = cluster(tmp_path, SECURE, m=OPEN_FILES | MASTER, w=OPEN_FILES)
    assert security_switch.check_switch_can_start(ON, needs, facts, Run()) == []
    facts["m"]["master"] = complete(MasterFacts, LEADER)
    problem = one(security_switch.check_switch_can_start(ON, needs, facts, Run(accepted=accepted)))
    assert "app-1 (etl, user ann)" in problem.problem and "driver-7" in problem.problem and problem.warning is accepted


def test_executors_are_named_while_there_is_no_leader(tmp_path: Path) -> None:
    needs, facts = cluster(tmp_path, SECURE, m=OPEN_FILES | MASTER, w=OPEN_FILES)
    facts["w"]["spark_users"] = [{"application": "app-2", "version": "spark-4.3.0"}]
    assert "app-2" in one(security_switch.check_switch_can_start(ON, needs, facts, Run())).problem


@pytest.mark.parametrize("master", [{}, {"status": "STANDBY"}])
@pytest.mark.parametrize("accepted", [False, True])
def test_running_work_is_unknown_if_workers_run_without_a_leader(tmp_path: Path, master: dict[str, str], accepted: bool) -> None:
    needs, facts = cluster(tmp_path, SECURE, m=OPEN_FILES | MASTER, w=OPEN_FILES)
    facts["m"]["master"], facts["w"]["daemons"] = complete(MasterFacts, master), {"spark-worker.service": "sparkd"}
    problem = one(security_switch.check_switch_can_start(ON, needs, facts, Run(accepted=accepted)))
    assert "unknown" in problem.problem and "accept_application_loss" in problem.fix and problem.warning is accepted
    assert security_switch.check_switch_can_start(replace(ON, resumed=True), needs, facts, Run()) == []
    facts["m"]["master"] = {"status": "ALIVE", "apps": [], "running_drivers": [], "owners": {}}
    assert security_switch.check_switch_can_start(ON, needs, facts, Run()) == []


@pytest.mark.parametrize(("run", "text"), [(Run(["w"], accepted=True), "w is not in this run"), (Run(tagged=True), "tags")])
def test_a_partial_run_is_rejected(tmp_path: Path, run: Run, text: str) -> None:
    problem = one(security_switch.check_switch_can_start(ON, *cluster(tmp_path, SECURE, m=OPEN_FILES | MASTER), run))
    assert text in problem.problem and not problem.warning


@pytest.mark.parametrize(
    ("variables", "identity", "running", "text"),
    [
        ({}, "ZOOKEEPER own /sparkd", "apache", "daemon implementation"),
        ({"spark_zookeeper_dir": "/other"}, "ZOOKEEPER own /sparkd", "sparkd", "to ZOOKEEPER own /other"),
        ({"spark_recovery_mode": "FILESYSTEM"}, "ZOOKEEPER own /sparkd", "sparkd", "to FILESYSTEM"),
        ({"spark_recovery_mode": "FILESYSTEM", "spark_recovery_directory": "/b"}, "FILESYSTEM /a", "sparkd", "to FILESYSTEM /b"),
        ({"spark_recovery_mode": "FILESYSTEM"}, "FILESYSTEM /var/lib/spark/recovery-sparkd", "sparkd", ""),
        ({"spark_recovery_mode": "NONE"}, "NONE /var/lib/spark/sparkd", "sparkd", ""),
    ],
)
def test_a_switch_keeps_the_daemons_and_the_state_store(
    tmp_path: Path, variables: dict[str, Any], identity: str, running: str, text: str
) -> None:
    place = {"/var/lib/spark/sparkd-place.json": json.dumps({"identity": identity})}
    needs, facts = cluster(tmp_path, SECURE | variables, m=OPEN_FILES | MASTER | place)
    facts["m"]["daemons"] = {"spark-master.service": running}
    assert [text in problem.problem for problem in security_switch.check_switch_can_start(ON, needs, facts, Run())] == (
        [True] if text else []
    )


@pytest.mark.parametrize(
    ("variables", "files", "expected"),
    [
        (SECURE, USERS_FILES | UNFINISHED, ["spark_separate_users"]),
        (SECURE, USERS_FILES, ["spark_separate_users"]),
        (OPEN, OPEN_FILES | {"/etc/zookeeper/zoo.cfg": security_probe.ZOOKEEPER_TLS}, ["zookeeper_tls"]),
        (OPEN, OPEN_FILES | EXTERNAL_TLS, ["zookeeper_tls"]),
        (OPEN | {"cluster_secure": "false"}, USERS_FILES, []),
        (SECURE | {"spark_separate_users": False}, USERS_FILES, []),
        (OPEN | {"cluster_secure": True}, SECURE_FILES, []),
        (OPEN, OPEN_FILES, []),
        (USERS, USERS_FILES, []),
    ],
)
def test_only_an_explicit_false_turns_a_protection_off(tmp_path, variables, files, expected):
    problems = security_switch.check_unset_security_variables(*cluster(tmp_path, variables, m=files | MASTER, w={}))
    assert [problem.variable for problem in problems if not problem.warning] == expected


def test_turning_security_on_replaces_only_a_generated_zookeeper_ca() -> None:
    def select(stored: dict[str, str], zookeeper: str = "") -> Any:
        hosts = [{"item": "m", "stored": stored, "trusted": stored, "running": True}]
        return select_certificate_authorities(hosts, {"web": "", "zookeeper": zookeeper}, ["m"], ["m"], [], "c", False, True)["authorities"]

    old = select({})
    new = select(old)
    assert new["zookeeper"] != old["zookeeper"] and new["web"] == old["web"]
    assert select(old, new["zookeeper"]) == new


def test_turning_users_on_replaces_only_a_generated_web_ca() -> None:
    def select(stored: dict[str, str], web: str = "", turns_on: bool = True) -> Any:
        hosts = [{"item": "m", "stored": stored, "trusted": stored, "running": True}]
        return select_certificate_authorities(hosts, {"web": web, "zookeeper": ""}, ["m"], ["m"], [], "c", turns_on)["authorities"]

    old = select({})
    new = select(old)
    assert new["web"] != old["web"] and new["zookeeper"] == old["zookeeper"]
    assert select(old, turns_on=False) == old and select(old, new["web"]) == new


@pytest.mark.parametrize("kind", ["web", "zookeeper"])
def test_a_switch_rejects_a_supplied_ca_that_an_exposed_host_trusts(kind: str) -> None:
    def select(supplied: str, trusted: dict[str, str]) -> Any:
        hosts = [{"item": name, "stored": {}, "trusted": {kind: text}, "running": True} for name, text in trusted.items()]
        names = list(trusted)
        return select_certificate_authorities(hosts, {kind: supplied}, names, names, [], "c", True, True, {kind: ["old"]})

    old, new = (select("", {"old": ""})["authorities"][kind] for _ in range(2))
    assert f"certificates_{kind}_ca still has" in select(old, {"old": old})["problem"]
    assert select(new, {"old": old, "switched": new}) == {"authorities": {kind: new}, "problem": ""}


OPEN_TLS_FILES = OPEN_FILES | {"/etc/zookeeper/zoo.cfg": SECURE_FILES["/etc/zookeeper/zoo.cfg"]}


@pytest.mark.parametrize(
    ("variables", "files", "kinds"),
    [
        pytest.param(SECURE, OPEN_TLS_FILES, ["zookeeper"], id="security on"),
        pytest.param(SECURE, SECURE_FILES | UNFINISHED, [], id="security on, resumed with the new CA installed"),
        pytest.param(SECURE | {"zookeeper_external": ["zk:2181"]}, OPEN_FILES, [], id="security on, external ensemble"),
        pytest.param(USERS, SECURE_FILES, ["web"], id="users on"),
        pytest.param(USERS, SECURE_FILES | SEPARATING, ["web"], id="users on, resumed before the files changed"),
        pytest.param(USERS, USERS_FILES | SEPARATING, [], id="users on, resumed after the files changed"),
        pytest.param(SECURE | {"sparkd_rotate": ["spark"]}, SECURE_FILES, [], id="another switch"),
        pytest.param(OPEN | {"zookeeper_tls": True}, OPEN_TLS_FILES, [], id="no switch"),
    ],
)
def test_which_cas_a_switch_must_replace(tmp_path: Path, variables: dict[str, Any], files: dict[str, str], kinds: list[str]) -> None:
    hosts_by_kind = security_switch.find_hosts_with_exposed_cas(*cluster(tmp_path, variables, m=files | MASTER))
    assert {kind: hosts for kind, hosts in hosts_by_kind.items() if hosts} == {kind: ["m"] for kind in kinds}


def test_turning_users_on_warns_about_drivers_without_an_owner(tmp_path: Path) -> None:
    needs, facts = cluster(tmp_path, USERS | {"spark_shared_secret_enabled": False}, m=SECURE_FILES | MASTER)
    facts["m"]["master"] = {"status": "ALIVE", "apps": [], "running_drivers": [], "owners": {"driver-1": ""}}
    problem = one(security_switch.check_switch_can_start(ON, needs, facts, Run()))
    assert problem.warning and problem.variable == "spark_shared_secret_enabled"


@pytest.mark.parametrize(
    ("variables", "path", "units"),
    [
        (OPEN | {"sparkd_secrets_dir": "/srv/secrets"}, "/srv/secrets/rest.key", MASTER),
        (SECURE, "/etc/spark-master/cluster.secret", MASTER),
        (SECURE, security_probe.WEB_CA, MASTER),
        (SECURE, "/var/lib/spark/secret-versions/versions.json", {}),
    ],
)
@pytest.mark.parametrize(("content", "differ"), [("old", False), ("", False), ("new", True)])
def test_different_secrets_are_detected(
    tmp_path: Path, variables: dict[str, Any], path: str, units: dict[str, str], content: str, differ: bool
) -> None:
    _, facts = cluster(tmp_path, variables, m=MASTER | {path: "old"}, w=units | {path: content})
    assert host_rules.has_mismatched_secrets(facts) == differ


def test_a_worker_does_not_need_the_secrets_of_a_master(tmp_path: Path) -> None:
    files = {security_probe.WEB_CA: "certificate"}
    _, facts = cluster(tmp_path, SECURE, m=MASTER | files | {"/etc/spark-master/rest.key": "key"}, w=files)
    assert not host_rules.has_mismatched_secrets(facts)
