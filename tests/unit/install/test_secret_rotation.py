"""At every point of a rotation of the cluster secret, each daemon accepts the secret that any other daemon sends."""

import json

import pytest

from ansible_collections.spark_ha.standalone.plugins.filter.secret_history import add_secret_history, current_secrets
from ansible_collections.spark_ha.standalone.plugins.filter.sparkd_secrets import build_base_secret_set
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access import secret_rotation
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.secret_versions import rotation_target_version
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.core.cluster_secrets import SEPARATOR, Stage
from sparkd.core import retired_keys
from sparkd.core.codec import decode, encode
from sparkd.core.revocations import fingerprint, merge_revocations

MASTERS = ("a", "b", "c")
HOSTS = (*MASTERS, "w")
FILES = ("cluster", "cluster_accepted", "rest", "rest_keys", "zookeeper", "history", "cluster_history", "versions")
#: A rotation writes each host's files once for each of its three steps.
WRITES = 3 * len(HOSTS)
WRAPPED = "first line of a long secret\nand its second line"


class Hosts:
    """The files of three masters and a worker, and the retirements in the state store."""

    def __init__(self, **options):
        self.files = {host: {} for host in HOSTS}
        self.stored = {}
        self.imported = ""
        self.now_s = 1000
        self.deploy(**options)

    def plan(self, online, rotate, given, gradual):
        self.now_s += 1
        revocations = json.dumps([encode(one) for one in self.stored.values()])
        deployed = {
            "secrets": {host: self.files[host] | {"revocations": revocations} for host in online if host in MASTERS and self.files[host]},
            "versions": {host: self.files[host].get("versions", "") for host in online},
            "imported": self.imported,
        }
        current = current_secrets(deployed, {"cluster": given}, rotate)
        assert not current["problem"], current["problem"]
        chosen = build_base_secret_set(current["known"], {"cluster": given}, rotate, self.now_s, 0)
        first = add_secret_history(chosen, deployed, self.now_s, gradual, given)
        return [first, *(first | first["rotation"][name] for name in ("send", "retire") if "rotation" in first)]

    def deploy(self, rotate=(), given="", absent="", writes=WRITES, gradual=True):
        """Write the files as site.yml does, and stop after a number of writes. Return the number of planned steps."""
        online = [host for host in HOSTS if host not in absent]
        agreed = all(self.files[host] for host in online) and self.agree(online)
        steps = self.plan(online, rotate, given, gradual)
        for values, host in [(values, host) for values in steps for host in online][:writes]:
            self.files[host] = {name: values[name] for name in FILES}
            if host in MASTERS:
                merge_revocations(self.stored, retired_keys.to_revocations(self.history(host)), 0)
            if agreed and gradual:
                assert self.agree(online)
        return len(steps)

    def history(self, host):
        return [decode(retired_keys.SigningKey, key) for key in json.loads(self.files[host]["cluster_history"])]

    def sent(self, host):
        return self.files[host]["cluster"]

    def is_retired(self, secret, host):
        return fingerprint(secret.encode()) in retired_keys.key_expiry_times(self.stored.values(), self.history(host))

    def accepted(self, host):
        listed = {self.sent(host), *filter(None, self.files[host]["cluster_accepted"].split(SEPARATOR))}
        return {secret for secret in listed if host not in MASTERS or not self.is_retired(secret, host)}

    def agree(self, hosts):
        return all(self.sent(sender) in self.accepted(receiver) for sender in hosts for receiver in hosts)

    def only_secret(self):
        (secret,) = set().union(*map(self.accepted, HOSTS))
        assert not any(rotation_target_version(files["versions"]) or files["cluster_accepted"] for files in self.files.values())
        return secret


def test_an_unchanged_secret_changes_no_file():
    hosts = Hosts()
    before = dict(hosts.files)
    assert hosts.deploy() == 1
    assert hosts.files == before


@pytest.mark.parametrize("options", [{"rotate": ["cluster"]}, {"given": WRAPPED}])
@pytest.mark.parametrize("writes", range(1, WRITES + 1))
def test_the_next_run_completes_an_interrupted_rotation(writes, options):
    hosts = Hosts()
    old = hosts.only_secret()
    hosts.deploy(**options, writes=writes)
    assert any(rotation_target_version(files["versions"]) for files in hosts.files.values()) == (writes < WRITES)
    hosts.deploy(given=options.get("given", ""))
    assert hosts.only_secret() == options.get("given", hosts.sent("a")) != old
    assert hosts.is_retired(old, "a")


@pytest.mark.parametrize("second_writes", range(1, WRITES + 1))
@pytest.mark.parametrize("first_writes", range(1, WRITES))
def test_a_rotation_can_interrupt_a_rotation(first_writes, second_writes):
    hosts = Hosts()
    old = hosts.only_secret()
    hosts.deploy(rotate=["cluster"], writes=first_writes)
    hosts.deploy(rotate=["cluster"], writes=second_writes)
    hosts.deploy()
    assert hosts.only_secret() != old


@pytest.mark.parametrize("writes", range(1, WRITES + 1))
def test_the_inventory_can_install_the_old_secret_again(writes):
    hosts = Hosts(given="the secret of the inventory")
    hosts.deploy(given="a secret that was set by mistake", writes=writes)
    hosts.deploy(given="the secret of the inventory")
    assert hosts.only_secret() == "the secret of the inventory"


@pytest.mark.parametrize("absent", HOSTS)
@pytest.mark.parametrize("writes", range(WRITES))
def test_a_host_that_missed_the_end_of_a_rotation_does_not_revive_the_old_secret(writes, absent):
    hosts = Hosts()
    old = hosts.only_secret()
    hosts.deploy(rotate=["cluster"], writes=writes)
    hosts.deploy(rotate=["cluster"], absent=absent)
    assert absent not in MASTERS or hosts.is_retired(hosts.sent(absent), absent)
    assert hosts.deploy() == 1
    assert hosts.only_secret() != old


def test_a_master_that_missed_a_rotation_has_a_retired_secret():
    hosts = Hosts()
    hosts.deploy(rotate=["cluster"], absent="c")
    assert [host for host in MASTERS if hosts.is_retired(hosts.sent(host), host)] == ["c"]


def test_a_secret_that_only_the_state_store_has_retired_is_replaced_or_installed_again():
    hosts = Hosts()
    old_files = dict(hosts.files)
    old = hosts.only_secret()
    hosts.deploy(rotate=["cluster"])
    hosts.files = old_files
    with pytest.raises(AssertionError, match="outdated according to the state store"):
        hosts.deploy()
    hosts.deploy(given=old)
    assert hosts.only_secret() == old


def test_a_stopped_cluster_gets_the_new_secret_in_one_step():
    hosts = Hosts()
    old = hosts.only_secret()
    assert hosts.deploy(rotate=["cluster"], gradual=False) == 1
    assert hosts.only_secret() != old


@pytest.mark.parametrize("gradual", [True, False])
@pytest.mark.parametrize("reached", ["a", "w"])
def test_a_rotation_that_has_reached_only_one_host_is_completed(reached, gradual):
    hosts = Hosts()
    old = hosts.only_secret()
    first, *_ = hosts.plan(HOSTS, ["cluster"], "", gradual=True)
    hosts.files[reached] = {name: first[name] for name in FILES}
    hosts.deploy(gradual=gradual)
    assert hosts.only_secret() != old
    assert hosts.deploy() == 1


def test_the_list_of_a_rotation_before_a_rollback_revives_no_secret():
    hosts = Hosts()
    hosts.deploy(rotate=["cluster"], writes=len(HOSTS))
    leftover = hosts.files["a"]["cluster_accepted"]
    hosts.deploy(given="the secret that release 0.6.0 installs", gradual=False)
    for files in hosts.files.values():
        files["cluster_accepted"] = leftover
    assert hosts.deploy() == 1
    assert hosts.only_secret() == "the secret that release 0.6.0 installs"


def test_a_backup_that_has_retired_the_hosts_secret_replaces_it_in_one_step():
    hosts = Hosts()
    image = dict(hosts.files)
    hosts.deploy(rotate=["cluster"])
    new = hosts.only_secret()
    hosts.files = image
    hosts.imported = json.dumps([encode(one) for one in hosts.stored.values()])
    hosts.stored = {}
    first, *later = hosts.plan(HOSTS, [], new, gradual=True)
    assert (first["cluster"], later) == (new, [])


def report(name, stage="SENDS", version=7, **changes):
    return {"url": f"spark://{name}", "leads": False, "masters": [], "version": version, "stage": stage, "retired": False} | changes


def leader(worker_stage="SENDS", masters=("a", "b")):
    workers = [{"host": "w", "stage": worker_stage}]
    return report("a", leads=True, masters=[f"spark://{name}" for name in masters], workers=workers)


@pytest.mark.parametrize(
    ("reports", "expected"),
    [
        ({"a": leader(), "b": report("b")}, []),
        ({"a": leader(masters="a")}, []),
        ({"a": leader(masters="a"), "b": report("b", version=1, retired=True)}, []),
        ({"a": leader("ACCEPTS"), "b": report("b")}, ["the worker on w does not send the new secret"]),
        ({"a": leader("LACKS"), "b": report("b")}, ["the worker on w does not send the new secret"]),
        ({"a": leader(), "b": report("b", "ACCEPTS")}, ["the master at b does not send the new secret"]),
        ({"a": leader(), "b": report("b", "COMPLETE", version=1)}, ["the master at b does not send the new secret"]),
        ({"a": leader(), "b": None}, ["the master at b does not send the new secret"]),
        ({"a": leader()}, ["the master spark://b is in the election, but did not respond"]),
        ({"b": report("b")}, ["no master is the leader"]),
        ({}, ["no master is the leader"]),
    ],
)
def test_only_connected_daemons_delay_a_rotation(reports, expected):
    assert secret_rotation.describe_rotation_blockers(reports, 7, Stage.SENDS) == expected
