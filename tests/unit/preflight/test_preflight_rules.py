"""Each invalid inventory yields exactly one problem, whose text includes the variable, the value and the fix."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.inventories import LAB, PLAIN, SPECS, inventory, one

from ansible_collections.spark_ha.standalone.plugins.module_utils import service_definitions
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import model as preflight_model
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import rules as preflight_rules
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import values as preflight_values

GOOD: dict[str, dict[str, Any]] = {
    "the lab": {},
    "one host": {"groups": {"spark_masters": ["h"], "spark_workers": ["h"]}, "everyone": {"spark_recovery_mode": "FILESYSTEM"}},
    "no recovery": {"groups": {"spark_masters": ["a"], "spark_workers": ["b"]}, "everyone": {"spark_recovery_mode": "NONE"}},
    "ensemble of one": {"groups": {**LAB, "zookeeper": ["spark82"]}},
    "ensemble of five": {"groups": {**LAB, "zookeeper": list("abcde")}},
    "external ensemble": {"groups": {"spark_masters": ["a", "b"], "spark_workers": ["c"]}, "everyone": {"zookeeper_external": "z:2181/s"}},
    "external ensemble beside the group": {
        "groups": {**LAB, "zookeeper": ["a", "b"]},
        "everyone": {"zookeeper_external": "z1:2181,z2:2181"},
    },
    "numbers as text": {"everyone": {"spark_master_port": "7177", "preflight_min_memory_mb": "512", "names_manage_etc_hosts": "no"}},
    "own ids": {"hosts": {"spark82": {"zookeeper_myid": 1}, "spark83": {"zookeeper_myid": 2}, "spark84": {"zookeeper_myid": 7}}},
    "own ports": {"hosts": {"spark83": {"spark_master_webui_port": 18080}}},
    "AdminServer on a port of its own": {"everyone": {"zookeeper_admin_enabled": True, "zookeeper_source": "archive"}},
    "REST with a filter": {
        "everyone": {"spark_rest_enabled": True, "spark_rest_filters": {"org.apache.spark.ui.JWSFilter": {"secretKey": "x"}}}
    },
    "Java that fits": {"everyone": {"java_version": 17, "spark_version": "3.5.9"}},
    "an odd Java given by java_home": {"everyone": {"java_version": 21, "spark_version": "3.5.9", "java_home": "/opt/jre17"}},
    "ports of ssh forwarded": {
        "everyone": {"ansible_host": "127.0.0.1"},
        "hosts": {f"spark8{n}": {"ansible_port": 2200 + n, "cluster_ip": f"10.0.0.{n}"} for n in (2, 3, 4)},
    },
    "part of a group, beside it": {"groups": {**LAB, "spark_workers_large": ["spark84"]}},
    "parent group": {"groups": {**LAB, "spark_cluster": LAB["spark_masters"]}, "related": {"spark_cluster": ["spark_masters"]}},
    "a group of another purpose": {"groups": {**LAB, "monitoring": ["grafana"]}, "other_groups": ["monitoring"]},
    "another group with the same hosts": {"groups": {**LAB, "rack1": ["spark82"]}},
    "variables of others": {
        "everyone": {
            **dict.fromkeys(["nginx_port", "cluster_id", "cluster_domain", "java_opts", "spark_disk", "spark_role", "spark_host"], "x"),
            **dict.fromkeys(["spark_node", "spark_local_ip", "spark_lib_dir", "spark_master_host", "zookeeper_host"], "x"),
        }
    },
    "a variable that only looks like a slip": {"everyone": {"spark_work_dirs": "/x"}, "other_variables": ["spark_work_dirs"]},
    "old lines beside the new one": {"everyone": {"spark_extra_versions": ["3.4.4", "3.5.9"], "spark_daemons": "sparkd"}},
    "a text for a list": {"everyone": {"spark_extra_versions": "3.5.9, 4.2.0", "spark_daemons": "sparkd"}},
    "a slip on a host of others": {"groups": {**LAB, "kafka": ["k"]}, "other_groups": ["kafka"], "hosts": {"k": {"zookeeper_myids": 1}}},
    "the controller": {"hosts": {"localhost": {"ansible_connection": "local"}}},
    "a group of all hosts": {"groups": {**LAB, "spark_cluster": ["spark82", "spark83", "spark84"], "spark_nodes": ["spark82"]}},
    "another version with its checksum": {"everyone": {"spark_version": "4.3.1", "spark_checksum": "sha256:0"}, "checksums": ["4.3.0"]},
    "addresses for names": {"groups": {name: [f"10.0.0.{host[-1]}" for host in hosts] for name, hosts in LAB.items()}},
    "a drill's bound": {"everyone": {"drill_max_failover_s": 4}},
    "a login that no lab has, where there is no lab": {"everyone": {"ansible_user": "debian", "lab_user": "debian", "lab_rack": 7}},
    "sparkd": {"everyone": {"spark_daemons": "sparkd"}},
    "sparkd with REST, which has a key of its own": {"everyone": {"spark_daemons": "sparkd", "spark_rest_enabled": True}},
    "several masters of sparkd on a shared directory": {
        "everyone": {
            "spark_daemons": "sparkd",
            "spark_recovery_mode": "FILESYSTEM",
            "spark_recovery_directory": "/srv/shared",
            "spark_recovery_shared": True,
        }
    },
}


def test_a_common_variable_of_other_roles_is_not_rejected_as_a_typo() -> None:
    found = preflight_rules.run_inventory_checks(inventory(everyone={"reboot_timeout": 600, "new_worker": "x"}))
    assert len(found) == 2 and all(problem.warning for problem in found)


@pytest.mark.parametrize("name", GOOD)
def test_good_inventory_has_no_problem(name: str) -> None:
    found = preflight_rules.run_inventory_checks(inventory(**GOOD[name]))
    assert not found, preflight_model.format_problems(found, [], "")


BAD: dict[str, tuple[dict[str, Any], str, str, str, str]] = {
    # Each case is (inventory, variable, value, part of the problem, part of the fix).
    "a file from Notepad": (
        {"groups": {**LAB, "ungrouped": ["\ufeff[zookeeper]"]}},
        "inventory",
        "",
        "begins with a byte-order mark",
        "save the file as UTF-8 without",
    ),
    "an underscore in a name": (
        {"hosts": {"spark82": {"cluster_address": "spark_master1"}}},
        "cluster_address",
        "spark_master1",
        "Invalid master URL: spark://spark_master1:7077",
        "cluster_address: spark-master1",
    ),
    "a number at a name's end": (
        {"hosts": {"spark82": {"cluster_address": "spark.82"}}},
        "cluster_address",
        "spark.82",
        "after the last dot must start with a letter",
        "rename the host",
    ),
    "IPv6": (
        {"hosts": {"spark82": {"cluster_address": "fd00::1"}}},
        "cluster_address",
        "fd00::1",
        "IPv6 is not supported",
        "an IPv4 address",
    ),
    "a login in a host's name": (
        {"hosts": {"spark82": {"cluster_address": "ubuntu@10.0.0.1"}}},
        "cluster_address",
        "ubuntu@",
        "must not include a user name",
        "ansible_user: ubuntu",
    ),
    "a version without a known checksum": (
        {"everyone": {"spark_version": "4.3.1"}, "checksums": ["4.3.0", "3.5.9"]},
        "spark_version",
        "4.3.1",
        "No checksum is known for this version. Checksums are known for 4.3.0 and 3.5.9",
        "scripts/spark-checksum 4.3.1",
    ),
    "a node without a slash": (
        {"everyone": {"spark_zookeeper_dir": "spark/ha/"}},
        "spark_zookeeper_dir",
        "spark/ha/",
        "must start with /",
        "spark_zookeeper_dir: /spark/ha.",
    ),
    "a port in ansible_host": (
        {"hosts": {"spark82": {"ansible_host": "10.0.0.1:2222"}}},
        "ansible_host",
        "10.0.0.1:2222",
        "must not include a port",
        "ansible_host: 10.0.0.1 and ansible_port: 2222",
    ),
    "a number without a value": (
        {"everyone": {"spark_keep_versions": None}},
        "spark_keep_versions",
        "null",
        "The value is empty",
        "remove the variable",
    ),
    "a lab's user": ({"everyone": {"lab_name": "mine", "lab_user": "debian"}}, "lab_user", '"debian"', "The choices are admin", "lab_user"),
    "several masters in FILESYSTEM": (
        {"everyone": {"spark_recovery_mode": "FILESYSTEM"}},
        "spark_recovery_mode",
        "FILESYSTEM",
        "no leader election, so with 2 masters (spark82 and spark83) the cluster would have 2 leaders. A shared recovery directory",
        "spark_recovery_mode: ZOOKEEPER, or keep only one host in the group spark_masters",
    ),
    "several masters of sparkd on a directory that is not declared shared": (
        {"everyone": {"spark_daemons": "sparkd", "spark_recovery_mode": "FILESYSTEM", "spark_recovery_directory": "/var/lib/spark/r"}},
        "spark_recovery_shared",
        "false",
        "elect a leader through a lock in spark_recovery_directory",
        "set spark_recovery_shared: true. Otherwise set spark_recovery_mode: ZOOKEEPER",
    ),
    "several masters of sparkd on several directories": (
        {
            "everyone": {"spark_daemons": "sparkd", "spark_recovery_mode": "FILESYSTEM", "spark_recovery_shared": True},
            "hosts": {"spark82": {"spark_recovery_directory": "/a"}, "spark83": {"spark_recovery_directory": "/b"}},
        },
        "spark_recovery_directory",
        "/a and /b",
        "different directories",
        "the same spark_recovery_directory for all masters",
    ),
    "several masters of sparkd in NONE": (
        {"everyone": {"spark_daemons": "sparkd", "spark_recovery_mode": "NONE"}},
        "spark_recovery_mode",
        "NONE",
        "no leader election",
        "ZOOKEEPER",
    ),
    "a filter that sparkd does not support": (
        {"everyone": {"spark_daemons": "sparkd", "spark_rest_enabled": True, "spark_rest_filters": {"org.example.Filter": {}}}},
        "spark_rest_filters",
        "org.example.Filter",
        "It supports only",
        "spark_daemons: apache",
    ),
    "several masters in NONE": (
        {"everyone": {"spark_recovery_mode": "NONE"}},
        "spark_recovery_mode",
        "NONE",
        "no leader election",
        "ZOOKEEPER",
    ),
    "unknown mode": (
        {"everyone": {"spark_recovery_mode": "ZOKEEPER"}},
        "spark_recovery_mode",
        "ZOKEEPER",
        "NONE, FILESYSTEM and ZOOKEEPER",
        "did you mean spark_recovery_mode: ZOOKEEPER?",
    ),
    "ensemble of two": (
        {"groups": {**LAB, "zookeeper": ["spark82", "spark83"]}},
        "group zookeeper",
        "2 hosts",
        "loses its quorum when either server fails",
        "use 1 or 3 hosts",
    ),
    "no ensemble": (
        {"groups": {"spark_masters": ["a", "b"], "spark_workers": ["c"]}},
        "spark_recovery_mode",
        "ZOOKEEPER",
        "zookeeper is empty and zookeeper_external is not set",
        "add 3 hosts",
    ),
    "no port in the connect string": (
        {"everyone": {"zookeeper_external": "z1,z2"}},
        "zookeeper_external",
        "z1,z2",
        "'z1' is not host:port",
        "host:2181",
    ),
    "chroot after each server": (
        {"everyone": {"zookeeper_external": "z1:2181/spark,z2:2181/spark"}},
        "zookeeper_external",
        "z1:2181/spark,z2",
        "the chroot must appear only once, after the last server",
        "after the last port",
    ),
    "semicolons": ({"everyone": {"zookeeper_external": "z1:2181;z2:2181"}}, "zookeeper_external", ";", "is not host:port", "host:2181"),
    "duplicate id": (
        {"hosts": {"spark82": {"zookeeper_myid": 1}, "spark84": {"zookeeper_myid": "1"}}},
        "zookeeper_myid",
        "1",
        "spark82 and spark84 have the same server id",
        "2 is free",
    ),
    "id out of range": (
        {"hosts": {"spark82": {"zookeeper_myid": 256}}},
        "zookeeper_myid",
        "256",
        "between 1 and 255",
        "choose an unused id",
    ),
    "host in no group": (
        {"hosts": {"spark85": {}}},
        "groups",
        "spark85",
        "are in no group",
        "spark_clients, spark_history and spark_connect",
    ),
    "misspelt group": (
        {"groups": {**LAB, "spark_worker": ["spark85"]}},
        "group spark_worker",
        "",
        "No play uses a group of this name",
        "did you mean spark_workers?",
    ),
    "misspelt group of hosts that are in another one": (
        {"groups": {**LAB, "spark_workers": ["spark83"], "spark_worker": ["spark84"]}},
        "group spark_worker",
        "",
        "No play uses a group of this name",
        "did you mean spark_workers?",
    ),
    "group's old name": ({"groups": {**LAB, "slaves": ["spark85"]}}, "group slaves", "", "No play uses", "did you mean spark_workers?"),
    "no master": (
        {"groups": {"zookeeper": ["a"], "spark_workers": ["b"]}},
        "group spark_masters",
        "empty",
        "needs at least one master",
        "to the group spark_masters",
    ),
    "AdminServer on the master's web UI port": (
        {"everyone": {"zookeeper_admin_enabled": True, "zookeeper_admin_port": 8080, "zookeeper_source": "archive"}},
        "zookeeper_admin_port and spark_master_webui_port",
        "8080",
        "would listen on the same port of one host",
        "set spark_master_webui_port to a free port, for example 8090",
    ),
    "port twice on one host only": (
        {"hosts": {"spark83": {"spark_worker_webui_port": 8080}}},
        "spark_master_webui_port and spark_worker_webui_port",
        "8080",
        "the master's web UI (spark_master_webui_port) and the worker's web UI (spark_worker_webui_port)",
        "set spark_worker_webui_port",
    ),
    "REST on the master's port": (
        {"everyone": {"spark_rest_enabled": True, "spark_rest_filters": {"f": {}}, "spark_rest_port": 7077}},
        "spark_master_port and spark_rest_port",
        "7077",
        "the REST server",
        "set spark_rest_port",
    ),
    "sshd's port": (
        {"hosts": {"spark84": {"spark_worker_port": 22}}},
        "spark_worker_port and ansible_port",
        "22",
        "sshd",
        "set spark_worker_port to a free port, for example 1034",
    ),
    "two hosts with one address": (
        {"hosts": {"spark83": {"ansible_host": "192.168.88.82"}}},
        "ansible_host",
        "192.168.88.82",
        "spark82 and spark83 have the same address",
        "own ansible_host or cluster_ip",
    ),
    "two hosts with one cluster_ip": (
        {"hosts": {"spark83": {"cluster_ip": "10.0.0.1"}, "spark84": {"cluster_ip": "10.0.0.1"}}},
        "cluster_ip",
        "10.0.0.1",
        "spark83 and spark84 have the same address",
        "own cluster_ip",
    ),
    "loopback address among several": (
        {"hosts": {"spark83": {"ansible_host": "127.0.0.1"}}},
        "cluster_ip",
        "127.0.0.1",
        "the other cluster hosts cannot reach",
        "set cluster_ip of spark83",
    ),
    "unsupported minor version": (
        {"everyone": {"spark_version": "2.1.0"}},
        "spark_version",
        "2.1.0",
        "Spark 2.1 is not supported",
        "for example 4.3.0",
    ),
    "a minor version that is supported only as an extra version": (
        {"everyone": {"spark_version": "3.4.4"}},
        "spark_version",
        "3.4.4",
        "Spark 3.4 is not supported. The supported minor versions are 3.5",
        "and add spark_extra_versions: [3.4.4]",
    ),
    "no version": ({"everyone": {"spark_version": "4.3"}}, "spark_version", "4.3", "three numbers", "spark_version: 4.3.0"),
    "Java 8": ({"everyone": {"spark_version": "3.5.9", "java_version": 8}}, "java_version", "8", "choices are 0, 17,", "one of these"),
    "Java 11": ({"everyone": {"spark_version": "3.5.9", "java_version": 11}}, "java_version", "11", "choices are 0, 17,", "one of these"),
    "Spark 3.5 on Java 21": (
        {"everyone": {"spark_version": "3.5.9", "java_version": 21}},
        "java_version",
        "21",
        "Spark 3.5 does not run on Java 21; it requires Java 17",
        "java_version: 17",
    ),
    "an extra version with Apache's daemons": (
        {"everyone": {"spark_extra_versions": ["3.5.9"]}},
        "spark_extra_versions",
        '["3.5.9"]',
        "only executors of its own Spark version",
        "spark_daemons: sparkd",
    ),
    "an extra version of the same minor version": (
        {"everyone": {"spark_daemons": "sparkd", "spark_extra_versions": ["4.3.1"]}},
        "spark_extra_versions",
        "4.3.1",
        "already configured as 4.3.0",
        "each minor version only once",
    ),
    "an unsupported extra version": (
        {"everyone": {"spark_daemons": "sparkd", "spark_extra_versions": ["2.4.8"]}},
        "spark_extra_versions",
        "2.4.8",
        "not a supported Spark version",
        '["3.5.9"]',
    ),
    "an extra version that does not run on the Java version": (
        {"everyone": {"spark_daemons": "sparkd", "spark_extra_versions": ["3.5.9"], "java_version": 21}},
        "java_version",
        "21",
        "Spark 3.5 does not run on Java 21",
        "java_version: 17",
    ),
    "the shuffle service's port twice": (
        {"everyone": {"spark_shuffle_service": True, "spark_shuffle_port": 8081}},
        "spark_worker_webui_port and spark_shuffle_port",
        "8081",
        "the external shuffle service",
        "spark_shuffle_port",
    ),
    "unknown Java": ({"everyone": {"java_version": 11}}, "java_version", "11", "The choices are", "set java_version to one of these"),
    "REST without a filter": (
        {"everyone": {"spark_rest_enabled": "yes"}},
        "spark_rest_enabled",
        "true",
        "spark_rest_filters is empty",
        "spark_rest_enabled: false",
    ),
    "unknown daemons": ({"everyone": {"spark_daemons": "flink"}}, "spark_daemons", "flink", "Unknown value", "spark_daemons"),
    "port out of range": ({"everyone": {"spark_master_port": 70770}}, "spark_master_port", "70770", "between 1 and 65535", "7077"),
    "port that must be chosen": ({"everyone": {"spark_master_port": 0}}, "spark_master_port", "0", "between 1 and 65535", "7077"),
    "port in words": ({"everyone": {"spark_master_port": "default"}}, "spark_master_port", "default", "a whole number", "7077"),
    "memory without a unit": ({"everyone": {"spark_worker_memory": 2}}, "spark_worker_memory", "2", "with a unit", "512m or 2g"),
    "memory with a strange unit": ({"everyone": {"spark_daemon_memory": "1 GiB"}}, "spark_daemon_memory", "1 GiB", "k, m, g or t", "1g"),
    "neither true nor false": (
        {"everyone": {"names_manage_etc_hosts": "maybe"}},
        "names_manage_etc_hosts",
        "maybe",
        "true or false",
        "true or false",
    ),
    "a mapping for a list": (
        {"everyone": {"preflight_other_groups": {"a": 1}}},
        "preflight_other_groups",
        "a",
        "The value must be a list",
        "preflight_other_groups: [...]",
    ),
    "negative time": ({"everyone": {"spark_worker_timeout_s": -1}}, "spark_worker_timeout_s", "-1", "cannot be negative", "zero or more"),
    "session shorter than two ticks": (
        {"everyone": {"zookeeper_tick_time_ms": 2000, "zookeeper_session_timeout_max_ms": 3000}},
        "zookeeper_session_timeout_max_ms",
        "3000",
        "less than ZooKeeper's minimum session timeout of 2 ticks of 2000 ms",
        "to 4000 or more",
    ),
    "longest session below the shortest": (
        {"everyone": {"zookeeper_session_timeout_min_ms": 8000, "zookeeper_session_timeout_max_ms": 6000}},
        "zookeeper_session_timeout_max_ms",
        "6000",
        "less than zookeeper_session_timeout_min_ms (8000)",
        "to 8000 or more",
    ),
    "unknown variable": (
        {"everyone": {"spark_recovery_mod": "ZOOKEEPER"}},
        "spark_recovery_mod",
        "ZOOKEEPER",
        "No role uses a variable of this name",
        "did you mean spark_recovery_mode?",
    ),
    "hosts that disagree": (
        {"hosts": {"spark84": {"spark_version": "3.5.9"}}},
        "spark_version",
        '"3.5.9" on spark84',
        "must have the same value",
        "set spark_version once",
    ),
    "a template with an undefined variable": (
        {"broken": {"spark82": {"spark_log_dir": "'base' is undefined"}}},
        "spark_log_dir",
        "",
        "cannot be evaluated: 'base' is undefined",
        "correct the expression",
    ),
}


@pytest.mark.parametrize("name", BAD)
def test_bad_inventory_has_exactly_its_problem(name: str) -> None:
    given_inventory, variable, value, problem, fix = BAD[name]
    found = one(preflight_rules.run_inventory_checks(inventory(**given_inventory)))
    assert not found.warning
    assert found.variable == variable
    assert value in found.value
    assert problem in found.problem
    assert fix in found.fix
    text = preflight_model.format_problems([found], [], "in the inventory")
    assert text.startswith("1 problem in the inventory; nothing was changed.\n\n1. ")
    assert found.problem in text and found.fix in text


def test_all_problems_are_shown_at_once_and_numbered() -> None:
    bad = inventory(
        groups={**LAB, "zookeeper": ["spark82", "spark83"]},
        everyone={"spark_recovery_mode": "FILESYSTEM", "spark_master_prt": 7078, "zookeeper_heap": "big"},
    )
    found = preflight_rules.run_inventory_checks(bad)
    text = preflight_model.format_problems(found, bad.host_names, "in the inventory")
    assert text.startswith("4 problems")
    assert [f"{number}. " in text for number in (1, 2, 3, 4, 5)] == [True, True, True, True, False]
    assert "spark_master_prt: 7078  (all hosts)" in text


@pytest.mark.parametrize(
    ("changes", "variable"),
    [
        ({"groups": {**LAB, "zookeeper": list("abcd")}}, "group zookeeper"),
        ({"groups": {"zookeeper": ["a"], "spark_masters": ["a"]}}, "group spark_workers"),
    ],
)
def test_warnings_do_not_fail_the_run(changes: dict[str, Any], variable: str) -> None:
    found = one(preflight_rules.run_inventory_checks(inventory(**changes)))
    assert found.warning
    assert found.variable == variable


def test_secrets_are_never_shown() -> None:
    assert preflight_model.format_value("ssh_trust_first_login_password", "hunter2") == "(not shown)"
    assert preflight_model.format_value("spark_rest_filters", [{"secretKey": "hunter2"}]) == "(not shown)"
    text = preflight_model.format_problems(
        preflight_rules.run_inventory_checks(inventory(everyone={"ssh_trust_first_login_pasword": "hunter2"})), [], ""
    )
    assert "hunter2" not in text
    assert "ssh_trust_first_login_pasword" in text


@pytest.mark.parametrize(
    ("name", "meant"),
    [
        ("zookeeper_port", "zookeeper_peer_port"),
        ("spark_worker_mem", "spark_worker_memory"),
        ("spark_mode", "spark_recovery_mode"),
        ("zookeeper_log_dir", "zookeeper_data_log_dir"),
    ],
)
def test_an_abbreviated_variable_name_causes_a_warning(name: str, meant: str) -> None:
    found = one(preflight_rules.run_inventory_checks(inventory(everyone={name: "x"})))
    assert found.warning
    assert meant in found.fix


def test_vault_values_are_never_shown() -> None:
    found = one(preflight_rules.run_inventory_checks(inventory(everyone={"spark_daemon_memory": "hunter2"})))
    assert "hunter2" in found.value
    assert "hunter2" not in repr(preflight_model.mask_secrets(found, ["hunter2", "m"]))


@given(st.sampled_from(sorted(SPECS)), st.data())
def test_a_single_typo_is_recognized(name: str, data: st.DataObject) -> None:
    """A name with one letter dropped, doubled or swapped leads back to a known name, mostly to the one that was meant."""
    place = data.draw(st.integers(min_value=0, max_value=len(name) - 2))
    typo = data.draw(
        st.sampled_from(
            [
                name[:place] + name[place + 1 :],
                name[: place + 1] + name[place:],
                name[:place] + name[place + 1] + name[place] + name[place + 2 :],
            ]
        )
    )
    assert preflight_model.find_typo_correction(typo, SPECS) is not None


PORTS = [
    "zookeeper_client_port",
    "zookeeper_peer_port",
    "zookeeper_election_port",
    "spark_master_port",
    "spark_master_webui_port",
    "spark_worker_webui_port",
]


@given(st.lists(st.integers(min_value=9000, max_value=9008), min_size=len(PORTS), max_size=len(PORTS)))
def test_ports_clash_exactly_when_two_are_equal(ports: list[int]) -> None:
    everything = {"zookeeper": ["h"], "spark_masters": ["h"], "spark_workers": ["h"]}
    found = preflight_rules.run_inventory_checks(inventory(groups=everything, everyone=dict(zip(PORTS, ports, strict=True))))
    shared = {port for port in ports if ports.count(port) > 1}
    assert {int(problem.value) for problem in found} == shared
    for problem in found:
        suggested = int(problem.fix.rsplit(" ", 1)[1].rstrip("."))
        assert suggested not in ports


@given(st.lists(st.integers(min_value=1, max_value=4), min_size=3, max_size=3))
def test_ids_clash_exactly_when_two_are_equal(ids: list[int]) -> None:
    hosts = {host: {"zookeeper_myid": number} for host, number in zip(LAB["zookeeper"], ids, strict=True)}
    found = preflight_rules.run_inventory_checks(inventory(hosts=hosts))
    assert bool(found) == (len(set(ids)) < 3)


@pytest.mark.parametrize("text", ["z:2181", "z1:2181,z2:2182,z3:2183/a/b", "[fe80::1]:2181", "10.0.0.1:2181/spark-ha"])
def test_valid_connect_strings(text: str) -> None:
    assert preflight_rules.find_connect_string_error(text) is None


@pytest.mark.parametrize(
    "text", ["z", "z:", "z:0", "z:65536", "z:2181,", "z:2181/", "z:2181//a", "z:2181/a/", " z:2181", "z:2181,z:2181", "z 1:2181"]
)
def test_invalid_connect_strings(text: str) -> None:
    assert preflight_rules.find_connect_string_error(text)


def test_every_default_is_accepted() -> None:
    for name, spec in SPECS.items():
        if name in PLAIN:
            assert preflight_values.find_variable_value_problem(name, PLAIN[name], spec) is None, name


def test_listeners_name_variables_that_exist() -> None:
    for service in service_definitions.SERVICES.values():
        assert {name for port in service.ports for name in (port.variable, port.enabled_by, *service.data) if name} <= set(SPECS)
