"""The ids of Spark's accounts on new and deployed hosts."""

import subprocess

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access import account_ids
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import accounts_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import accounts


def cluster(uids, configured=0, sharing="", mounting="", blocked=""):
    """Return the requirements and the probes of the hosts a, b and so on. None stands for a host without the user."""
    needs = {}
    probes = {}
    for host, uid in zip("abcd", uids, strict=False):
        wanted = {"spark_uid": {"kind": "user", "name": "spark", "id": configured}}
        needs[host] = {"accounts": wanted, "security": {"account": {}}, "shared_directories": ["/warehouse"] if host in sharing else []}
        facts = {
            "ids": {} if uid is None else {"spark_uid": uid},
            "holders": {"spark_uid": "polkitd"} if host in blocked else {},
            "network_mounts": ["/nfs"] if host in mounting else [],
        }
        probes[host] = {"facts": {"accounts": facts}}
    return needs, probes


@pytest.mark.parametrize(
    ("uids", "configured", "selected", "warned"),
    [
        ([None, None], 0, 377, []),
        ([None, None], 600, 600, []),
        ([995, 995, None], 0, 995, []),
        ([995, 994], 0, 0, []),
        ([995, 994, None], 0, 0, [("c",)]),
        ([995, 994, None], 995, 995, [("b",)]),
    ],
)
def test_the_id_of_a_new_account(uids, configured, selected, warned):
    hosts = cluster(uids, configured)
    assert accounts.select_account_ids(*hosts)["spark_uid"] == selected
    assert [(problem.hosts, problem.warning) for problem in accounts.check_host_account_ids(*hosts)] == [(names, True) for names in warned]


@pytest.mark.parametrize("shared", [{"sharing": "abc"}, {"mounting": "bc"}])
def test_different_ids_are_listed_if_the_hosts_share_a_directory(shared):
    (problem,) = accounts.check_host_account_ids(*cluster([995, 994, 999], **shared))
    assert problem.warning and "994 on b; 995 on a; 999 on c" in problem.problem


def test_the_id_of_a_host_outside_the_shared_directory_does_not_matter():
    assert list(accounts.check_host_account_ids(*cluster([995, 995, 999], sharing="ab"))) == []


def test_a_configured_id_that_another_account_has_is_an_error():
    (problem,) = accounts.check_host_account_ids(*cluster([None, None], 600, blocked="b"))
    assert not problem.warning and "polkitd on b" in problem.problem


def test_a_default_id_must_not_collide_with_a_configured_one():
    needs, probes = cluster([None])
    needs["a"]["security"]["account"] = {"name": "spark-master", "id": 377}
    needs["a"]["accounts"]["spark_gid"] = {"kind": "group", "name": "spark", "id": 378}
    needs["a"]["accounts"]["spark_submit_gid"] = {"kind": "group", "name": "spark-submit", "id": 0}
    errors = [(problem.variable, problem.value) for problem in accounts.check_host_account_ids(needs, probes) if not problem.warning]
    assert errors == [("spark_uid", "377"), ("spark_submit_gid", "378")]


def test_the_probe_reads_ids_holders_and_network_mounts(tmp_path):
    table = tmp_path / "mounts"
    table.write_text("/dev/a / ext4 rw 0 0\nserver:/a /data nfs4 rw,hard 0 0\nserver:/b /software nfs ro 0 0\n")
    wanted = {
        "existing": {"kind": "user", "name": "daemon", "id": 0},
        "blocked": {"kind": "group", "name": "no-such-group", "id": 1},
    }
    assert accounts_probe.probe_accounts(wanted, table) == {
        "ids": {"existing": 1},
        "holders": {"blocked": "daemon"},
        "network_mounts": ["/data"],
    }


@pytest.mark.parametrize("account", account_ids.ALL)
@pytest.mark.parametrize(("number", "name"), [(1, "daemon"), (1_234_567, "")])
def test_the_holder_of_an_id_is_found(account, number, name):
    done = subprocess.run(["sh", "-c", account_ids.id_owner_lookup_command(account, number)], capture_output=True, text=True)
    assert account_ids.parse_id_owner(f"Welcome\n{done.stdout}", number) == name
