"""A master that missed a change never undoes it, whatever its position in the inventory."""

import base64
import json
from datetime import UTC, datetime
from functools import partial

import bcrypt
import pytest

from ansible_collections.spark_ha.standalone.plugins.filter.secret_history import (
    add_secret_history,
    current_secrets,
    find_master_with_current_secrets,
)
from ansible_collections.spark_ha.standalone.plugins.filter.sparkd_secrets import add_secure_cluster_secrets, build_base_secret_set
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.secret_versions import TITLES
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import authority, pem, selection
from sparkd.core import retired_keys
from sparkd.core.codec import decode, encode
from sparkd.core.revocations import Revocation, fingerprint

MASTERS = ("a", "b", "c")
OTHER = "k" * 44
each_absent = pytest.mark.parametrize("absent", MASTERS)


@pytest.fixture(autouse=True)
def fast_hashes(monkeypatch):
    monkeypatch.setattr(bcrypt, "gensalt", partial(bcrypt.gensalt, 4))


class RejectedError(Exception):
    """site.yml stops before it writes a secret."""


class Hosts:
    """The files of three masters and the worker w. `deploy` calls the filters as the role sparkd does."""

    def __init__(self, **options):
        self.secrets = {name: {} for name in MASTERS}
        self.versions = {}
        self.now_s = 1000
        self.first = self.deploy(**options)

    def deploy(self, absent="", rotate=(), overlap_s=3600, users=None, built_in=None, old_checkout=False, **given):
        self.now_s += 1
        deployed = {
            "secrets": {host: secrets for host, secrets in self.secrets.items() if host not in absent},
            "versions": {host: text for host, text in self.versions.items() if host not in absent},
            "unreachable": [host for host in MASTERS if host in absent],
        }
        current = current_secrets(deployed, given, rotate)
        if old_checkout:
            current = {"known": list(deployed["secrets"].values()), "allows_overlap": True}
        elif current["problem"]:
            raise RejectedError(current["problem"])
        chosen = build_base_secret_set(current["known"], given, rotate, self.now_s, overlap_s if current["allows_overlap"] else 0)
        chosen = add_secure_cluster_secrets(chosen, current["known"], given, rotate, users or {}, built_in)
        if not old_checkout:
            chosen = add_secret_history(chosen, deployed, self.now_s)
            self.versions |= {host: chosen["versions"] for host in (*MASTERS, "w") if host not in absent}
        for secrets in deployed["secrets"].values():
            secrets |= {
                name: chosen[name].strip() for name in (*TITLES, "rest_keys", "revoked", "users", "registry", "history") if name in chosen
            }
        return chosen


def key_history(chosen):
    return [decode(retired_keys.SigningKey, record) for record in json.loads(chosen["rest_history"])]


def key_id(chosen):
    return fingerprint(base64.urlsafe_b64decode(chosen["rest"] + "=="))


@each_absent
@pytest.mark.parametrize("change", [*({"rotate": [name]} for name in ("cluster", "rest", "spark")), *({name: OTHER} for name in TITLES)])
def test_the_next_run_keeps_a_change_that_a_master_missed(absent, change):
    hosts = Hosts()
    hosts.now_s = 5  # Another controller's clock may be behind.
    changed = hosts.deploy(absent, **change)
    assert changed["versions"] != hosts.first["versions"]
    assert find_master_with_current_secrets(hosts.secrets) == {"host": "b" if absent == "a" else "a", "problem": ""}
    assert hosts.deploy() == hosts.deploy() == changed | {"zookeeper_changed": False}


@each_absent
def test_an_ended_overlap_stays_ended(absent):
    hosts = Hosts()
    rotated = hosts.deploy(rotate=["rest"])
    ended = hosts.deploy(absent, overlap_s=0)
    assert hosts.first["rest"] in rotated["rest_keys"] and hosts.first["rest"] not in hosts.deploy()["rest_keys"]
    stored = retired_keys.to_revocations(key_history(rotated))
    assert retired_keys.key_expiry_times(stored, []) == {key_id(hosts.first): 1002 + 3600}
    stored = retired_keys.to_revocations(key_history(ended)) + stored
    assert retired_keys.key_expiry_times(stored, key_history(rotated)) == {key_id(hosts.first): 0}


@each_absent
@pytest.mark.parametrize("built_in", [None, {"shared": True, "connect": False}])
def test_revocations_removed_users_and_the_users_secrets_are_kept(absent, built_in):
    ada = {"ada": {"role": "operator"}}
    hosts = Hosts(users=ada | {"bob": {"role": "operator"}}, built_in=built_in)
    revoked = json.dumps([encode(Revocation("subject", "submitters", 5, keys=(key_id(hosts.first),)))])
    changed = hosts.deploy(absent, ["spark"], users=ada, built_in=built_in, revoked=revoked)
    assert "bob::removed" in changed["users"] and changed["operator_token"] != hosts.first["operator_token"]
    assert hosts.deploy(users=ada, built_in=built_in) == changed


@each_absent
def test_the_inventory_or_a_backup_can_install_an_earlier_key(absent):
    hosts = Hosts()
    stored = retired_keys.to_revocations(key_history(hosts.deploy(rotate=["rest"], overlap_s=0)))
    restored = hosts.deploy(absent, rest=hosts.first["rest"])
    assert hosts.deploy() == restored and restored["rest"] == hosts.first["rest"]
    assert stored and not retired_keys.key_expiry_times(stored, key_history(restored))
    rebuilt = Hosts()
    rebuilt.now_s = hosts.now_s
    assert not retired_keys.key_expiry_times(stored, key_history(rebuilt.deploy(rest=hosts.first["rest"])))


@each_absent
@pytest.mark.parametrize("upgraded", [True, False])
def test_a_rotation_by_an_old_checkout_is_kept_if_a_file_shows_the_order(absent, upgraded):
    hosts = Hosts(old_checkout=not upgraded)
    rotated = hosts.deploy(absent, ["rest"], overlap_s=0 if upgraded else 3600, old_checkout=True)
    repaired = hosts.deploy()
    assert repaired["rest_keys"] == rotated["rest_keys"] and hosts.deploy() == repaired


@each_absent
def test_a_difference_without_a_record_needs_a_new_value(absent):
    hosts = Hosts(old_checkout=True)
    changed = hosts.deploy(absent, ["rest"], overlap_s=0, zookeeper=OTHER, old_checkout=True)
    hosts.deploy(absent)
    with pytest.raises(RejectedError, match=rf"signing key differs .*\({absent}\).*sparkd_rotate=rest.*sparkd_zookeeper_secret"):
        hosts.deploy()
    assert not find_master_with_current_secrets(hosts.secrets)["host"]
    repaired = hosts.deploy(rotate=["rest"], zookeeper=OTHER)
    assert repaired["rest_keys"].split() == [repaired["rest"]] and not repaired["zookeeper_changed"]
    assert {key.id for key in key_history(repaired) if key.end_s == 0} == {key_id(hosts.first), key_id(changed)}


def test_independent_rotations_conflict():
    hosts = Hosts()
    hosts.deploy("a", ["cluster"])
    hosts.deploy("bcw", ["cluster"])
    with pytest.raises(RejectedError, match=r"between \(a\) and \(b, c\)"):
        hosts.deploy()


def test_a_key_that_an_old_checkout_has_copied_back_is_rejected():
    hosts = Hosts()
    hosts.deploy("a", ["rest"], overlap_s=0)
    assert hosts.deploy(old_checkout=True)["rest"] == hosts.first["rest"]
    with pytest.raises(RejectedError, match="outdated according to b"):
        hosts.deploy()


@pytest.mark.parametrize("old_checkout", [True, False])
def test_the_only_reachable_master_does_not_spread_outdated_secrets(old_checkout):
    hosts = Hosts(old_checkout=old_checkout)
    rotated = hosts.deploy("a", ["rest"])
    with pytest.raises(RejectedError, match=r"on a is outdated according to w.*repair b, c"):
        hosts.deploy("bc")
    hosts.deploy("bcw")  # No host of this run has a record of the rotation.
    hosts.secrets["a"]["revocations"] = json.dumps([encode(one) for one in retired_keys.to_revocations(key_history(rotated))])
    assert "according to the state store" in find_master_with_current_secrets({"a": hosts.secrets["a"]})["problem"]
    assert hosts.deploy()["rest_keys"] == rotated["rest_keys"]


@each_absent
def test_a_blank_master_gets_the_newest_secrets(absent):
    hosts = Hosts()
    rotated = hosts.deploy(absent, ["rest", "cluster"])
    hosts.secrets["b" if absent == "a" else "a"].clear()
    assert hosts.deploy() == rotated


@pytest.mark.parametrize("reached", MASTERS)
@pytest.mark.parametrize("written", [["rest_keys"], ["rest_keys", "rest"], ["rest_keys", "rest", "history"]])
def test_an_interrupted_rotation_is_finished_once_a_master_has_the_new_key(reached, written):
    hosts = Hosts()
    before = {host: dict(secrets) for host, secrets in hosts.secrets.items()}, dict(hosts.versions)
    rotated = hosts.deploy(rotate=["rest"])
    hosts.secrets, hosts.versions = before
    hosts.secrets[reached] |= {name: rotated[name].strip() for name in written}
    assert hosts.deploy()["rest_keys"] == (rotated if "rest" in written else hosts.first)["rest_keys"]


@each_absent
@pytest.mark.parametrize("kind", ["web", "zookeeper"])
@pytest.mark.parametrize("generated", [True, False])
def test_masters_with_different_cas_need_a_decision(absent, kind, generated):
    now = datetime.now(UTC)
    old, new = (authority.generate_ca(title, now).pem_text for title in ("old", "new"))
    current = {"stored" if generated else "trusted": {kind: new}}
    hosts = [selection.Host(name, **({"stored": {kind: old}} if name == absent else current)) for name in MASTERS]
    with pytest.raises(pem.CertificateError, match=f"no record shows.*certificates_rotate={kind}_ca"):
        selection.select_or_generate_ca(kind, "", hosts, [], "lab", now)
    assert selection.select_or_generate_ca(kind, new, hosts, [], "lab", now) == new
    assert selection.select_or_generate_ca(kind, "", hosts, [f"{kind}_ca"], "lab", now) not in (old, new)
    assert (
        "CA differs"
        in find_master_with_current_secrets({name: {f"{kind}_ca": old if name == absent else new} for name in MASTERS})["problem"]
    )
