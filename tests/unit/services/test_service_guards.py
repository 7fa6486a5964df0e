"""The checks of a rolling restart, from the responses of the cluster's members to the module's result. No test opens a connection."""

import json
from unittest.mock import Mock

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import fourletter, pages
from ansible_collections.spark_ha.standalone.plugins.module_utils.services.unit import Service
from ansible_collections.spark_ha.standalone.plugins.modules import service_turn


@pytest.fixture
def members(monkeypatch):
    """Each host's ZooKeeper mode, or the JSON of its web UI. All other hosts are down."""
    responses = {}

    def srvr(host, *_):
        if not responses.get(host):
            raise fourletter.NotServing("no quorum") if host in responses else fourletter.Unreachable("down")
        return Mock(mode=responses[host])

    def get(endpoint, path="/json/", *_, **__):
        if not (page := responses.get(endpoint.partition(":")[0])):
            raise pages.PageError("down")
        return pages.Response(endpoint, page.get(path, 200), json.dumps({"url": "", **page}).encode(), False)

    monkeypatch.setattr(fourletter, "query_srvr", srvr)
    monkeypatch.setattr(pages, "get_with_host_credentials", get)
    return responses


def options(kind):
    health = {"kind": kind, "address": "a", "port": 1, "masters": ["b:1", "c:1"], "running_config": None}
    return {"unit": "test.service", "health": health, "forecast": [], "timeout": 0}


def may_stop(kind, repair=False, **accepted):
    """Return whether the module allows the stop of host a. Its peers are b and c, and the masters use the ZooKeeper servers y and z."""
    safety = {name: option.get("default") for name, option in service_turn.SAFETY.items()} | {"host": "a", "timeout": 0, **accepted}
    safety |= {"members": {host: [f"{host}:1"] for host in "abc"}, "zookeeper": {host: [f"{host}:1"] for host in "yz"}}
    module = Mock(params={**options(kind), "state": "check", "safety": safety, "repair": repair}, check_mode=False)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(service_turn, "AnsibleModule", lambda **_: module)
        service_turn.main()
    return not module.fail_json.called


@pytest.mark.parametrize(("mode", "readyz", "allowed"), [("follower", 200, True), (None, 200, False), ("follower", 503, False)])
def test_the_leader_stops_only_with_a_quorum_and_a_ready_standby(members, mode, readyz, allowed):
    members.update(a={"status": "ALIVE"}, b={"status": "STANDBY", "/readyz": readyz}, z=mode)
    assert may_stop("master") == allowed


@pytest.mark.parametrize(
    ("own", "peer", "repair", "allowed"),
    [("follower", "follower", False, True), ("follower", None, True, False), (None, None, False, False), (None, None, True, True)],
)
def test_a_zookeeper_server_stops_without_a_majority_only_if_it_is_broken_and_under_repair(members, own, peer, repair, allowed):
    members.update(a=own, b="leader", c=peer)
    assert may_stop("zookeeper", repair) == allowed


@pytest.mark.parametrize(
    ("executors", "driver_on", "consent"), [([{}], "other", "accept_application_loss"), ([], "w", "accept_driver_loss")]
)
def test_a_busy_apache_worker_stops_only_with_consent_to_its_loss(members, executors, driver_on, consent):
    driver = {"id": "driver-1", "state": "RUNNING", "worker": driver_on}
    members.update(a={"id": "w", "executors": executors}, c={"status": "ALIVE", "activedrivers": [driver]})
    consents = ("accept_outage", "accept_application_loss", "accept_driver_loss")
    assert [name for name in consents if may_stop("worker", **{name: True})] == [consent]


@pytest.mark.parametrize(
    ("status", "listed", "state", "healthy"),
    [("ALIVE", "w", "ALIVE", True), ("ALIVE", "other", "ALIVE", False), ("ALIVE", "w", "DEAD", False), ("STANDBY", "w", "ALIVE", False)],
)
def test_a_restarted_worker_is_healthy_only_when_the_leader_lists_it(members, status, listed, state, healthy):
    members.update(a={"id": "w"}, c={"status": status, "workers": [{"id": listed, "host": "a", "state": state}]})
    assert Service(options("worker"), []).query_health(None).healthy == healthy
