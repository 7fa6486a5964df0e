"""Collect the input of preflight/layout.py from the inventory and the probe results."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.filter.cluster_peers import peers_with_variables
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.layout import Host


def layout_hosts(task_vars: Mapping[str, Any], needs: Mapping[str, Any], probed: Mapping[str, Any]) -> Iterator[Host]:
    """Yield each cluster host. ``probed`` has the successful results of preflight_host."""
    for peer, variables in peers_with_variables(task_vars["groups"], task_vars["hostvars"]):
        name, ip = peer["host"], peer["ip"]
        need, probe = needs[name], probed.get(name, {})
        implied = ip and ip != peer["address"] and not variables.get("cluster_ip") and ip == variables.get("ansible_host")
        measured, facts = probe.get("facts", {}), variables.get("ansible_facts", {}) if probe else {}
        ports = [str(entry["port"]) for entry in need["ports"] if entry["variable"] in ("spark_master_port", "spark_worker_webui_port")]
        yield Host(
            name=name,
            address=peer["address"],
            ssh_ip=ip if implied and not need["resolves_names"] else "",
            own=list(filter(None, [facts.get("default_ipv4", {}).get("address"), *sorted(facts.get("all_ipv4_addresses", ()))])),
            deployed=measured.get("layout", {}),
            has_daemon=bool(ports),
            listens=any(port in measured.get("ports", ()) for port in ports),
        )
