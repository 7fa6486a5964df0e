"""The selection of addresses behind NAT, and the deployed order of the hosts."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.preflight_samples import sample_facts

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import cluster_topology
from ansible_collections.spark_ha.standalone.plugins.filter.endpoints import sort_in_deployed_order
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes import layout_probe, network_probe
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.layout_hosts import collect_layout_hosts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import layout

PUBLIC, PRIVATE, SECOND = "203.0.113.1", "10.0.0.1", "10.1.0.1"
WORKER = layout.Host("w", "w", PUBLIC, [PRIVATE, SECOND], {"address": ""}, has_daemon=True)


@pytest.mark.parametrize(
    ("variables", "deployed", "expected"),
    [
        ({}, {}, PRIVATE),
        ({"ansible_host": SECOND}, {"address": PRIVATE}, SECOND),
        ({"ansible_host": "w.example"}, {}, PRIVATE),
        ({"ansible_host": "127.0.0.1"}, {}, "127.0.0.1"),
        ({"cluster_ip": PUBLIC}, {}, PUBLIC),
        ({"ansible_facts": {}}, {}, PUBLIC),
        ({"ansible_facts": {"default_ipv4": {}, "all_ipv4_addresses": [SECOND]}}, {}, SECOND),
        ({"names_manage_etc_hosts": False}, {}, PUBLIC),
        ({}, {"address": PUBLIC}, PRIVATE),
        ({}, {"address": PUBLIC, "bindable": ["w"]}, PUBLIC),
        ({}, {"address": SECOND, "bindable": ["w"]}, SECOND),
    ],
)
def test_the_address_in_etc_hosts(variables: dict[str, Any], deployed: dict[str, Any], expected: str) -> None:
    facts = {"default_ipv4": {"address": PRIVATE}, "all_ipv4_addresses": [SECOND, PRIVATE]}
    groups, hostvars = {"all": ["w"], "spark_workers": ["w"]}, {"w": {"ansible_host": PUBLIC, "ansible_facts": facts, **variables}}
    need = {"ports": [{"port": 8081, "variable": "spark_worker_webui_port"}], "resolves_names": "names_manage_etc_hosts" in variables}
    hosts = list(
        collect_layout_hosts({"groups": groups, "hostvars": hostvars}, {"w": need}, {"w": {"facts": sample_facts(layout=deployed)}})
    )
    (peer,) = json.loads(cluster_topology(groups, hostvars, {"addresses": json.dumps(layout.select_host_addresses(hosts, []))})["peers"])
    assert peer["ip"] == expected


@pytest.mark.parametrize(("works", "address"), [(True, PUBLIC), (False, PRIVATE)])
def test_a_client_keeps_its_public_address_only_in_a_working_cluster(works: bool, address: str) -> None:
    hosts = [layout.Host("m", "m", "", has_daemon=True, listens=works), replace(WORKER, has_daemon=False, deployed={"address": PUBLIC})]
    (note,) = layout.describe_nat_addresses(hosts, layout.select_host_addresses(hosts, []))
    assert f"w ({address})" in note and "cluster_ip" in note


def test_an_absent_host_does_not_fall_back_to_its_public_address() -> None:
    absent = layout.Host("Down", "Down", "203.0.113.2")
    assert layout.select_host_addresses([absent], [{}, {"addresses": "down=10.0.0.2"}]) == {"Down": "10.0.0.2"}
    assert layout.select_host_addresses([absent, WORKER], []) == {"Down": "", "w": PRIVATE}
    assert layout.select_host_addresses([absent], []) == {}


def test_equal_default_addresses_are_rejected() -> None:
    hosts = [WORKER, replace(WORKER, name="x", ssh_ip="203.0.113.2")]
    (problem,) = layout.check_duplicate_addresses(hosts, layout.select_host_addresses(hosts, []))
    assert (problem.hosts, problem.variable) == (("w", "x"), "cluster_ip")


@pytest.mark.parametrize(
    "masters",
    [
        {"etc/profile.d/spark-ha.sh": "export SPARKD_MASTERS=https://B:6066,https://a:6066\n"},
        {"conf/latchkeeper.json": json.dumps({"masters": ["B:8080", "a:8080"]}, indent=4)},
        {"conf/spark-defaults.conf": "spark.master spark://B:7077,a:7077\n"},
    ],
)
def test_the_order_comes_from_the_deployed_files(tmp_path: Path, masters: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network_probe, "is_own_non_loopback_address", bool)  # The names must not be looked up in DNS.
    files = {
        "etc/hosts": "# BEGIN spark-ha\n10.0.0.2 B\n10.0.0.1 a\n# END spark-ha\n",
        "conf/workers": "# Ansible managed.\nB\nremoved\na\n",
        "conf/spark-env.sh": "options='-Dspark.deploy.zookeeper.url=B:2181,a:2181 -Dother=new:1'\n",
        "etc/systemd/system/spark-master.service": 'Environment="A=-Dspark.master.ui.historyServerUrl=https://B:18080"\n',
    }
    for name, text in (files | masters).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    found = layout_probe.probe_deployed_layout({"host": "B", "master": True, "conf_dir": "/conf"}, tmp_path)
    assert (found["address"], found["bindable"]) == ("10.0.0.2", ["b"])
    order = layout.deployed_host_order([{"order": {"zookeeper": ""}}, found])
    for group in ("all", "spark_masters", "zookeeper", "spark_history", "spark_workers"):
        assert sort_in_deployed_order(["a:1", "new:1", "B:1"], order, group) == ["B:1", "a:1", "new:1"], group
