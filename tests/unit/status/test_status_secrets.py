"""The status names the hosts that missed a change of a secret or a CA."""

import json

import pytest
from support.status_samples import GROUPS, SHARED, probes

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.secret_versions import TITLES, VERSIONS_FILE
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import security_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.status.rules import Host, evaluate_health


def report(**changes):
    return evaluate_health(SHARED, [Host(name, GROUPS[name], probe | changes.get(name, {})) for name, probe in probes().items()])


@pytest.mark.parametrize("stale", GROUPS)
@pytest.mark.parametrize("secret", TITLES)
def test_a_host_with_an_older_secret_is_named(tmp_path, stale, secret):
    changes = {}
    for host in GROUPS:
        path = tmp_path / host / VERSIONS_FILE
        path.parent.mkdir(parents=True)
        path.write_text(json.dumps(dict.fromkeys(TITLES, 0) | ({} if host == stale else {secret: 7})))
        changes[host] = {"secret_versions": security_probe.read_secret_versions(str(tmp_path / host))}
    added = set(report(**changes)["warnings"]) - set(report()["warnings"])
    assert added == {f"{stale} missed a change of {TITLES[secret]}. Run ansible-playbook site.yml"}


def test_a_master_that_rejects_its_own_token_needs_a_deployment():
    rejecting = {"secret_versions": {"rest": 1}, "master": {"web_url": "https://b:8080", "error": "/json/ returned HTTP 403"}}
    (problem,) = report(a={"secret_versions": {"rest": 2}}, b=rejecting)["problems"]
    assert "on b missed a change of the signing key" in problem["message"] and problem["fix"] == "run ansible-playbook site.yml"


def test_hosts_with_different_cas_are_named():
    old, new = {"authorities": {"web": "1"}}, {"authorities": {"web": "2"}}
    assert report(a=new, b=new)["warnings"] == report()["warnings"]
    assert "the web CA differs between (a) and (b, c). Run ansible-playbook site.yml" in report(a=old, b=new, c=new)["warnings"]


def test_a_master_with_a_retired_cluster_secret_needs_a_deployment():
    withdrawn = {"secret_versions": {"cluster": 1}, "master": probes()["b"]["master"] | {"not_ready": "/readyz returned HTTP 503"}}
    (problem,) = report(a={"secret_versions": {"cluster": 2}}, b=withdrawn)["problems"]
    assert problem["message"] == "the master on b missed a rotation of the cluster secret, and cannot lead"
    assert problem["fix"].startswith("run ansible-playbook site.yml")


def test_an_unfinished_rotation_is_named(tmp_path):
    (tmp_path / VERSIONS_FILE).parent.mkdir()
    (tmp_path / VERSIONS_FILE).write_text(json.dumps({"cluster": 1, "rotating": 2}))
    (warning,) = set(report(b={"rotation_unfinished": security_probe.is_rotation_unfinished(str(tmp_path))})["warnings"]) - set(
        report()["warnings"]
    )
    assert warning.startswith("a rotation of the cluster secret is unfinished on b")
