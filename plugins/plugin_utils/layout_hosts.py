"""Collect the input of preflight/layout.py from the inventory and the probe results."""

from collections.abc import Iterator, Mapping
from typing import Any

from ..filter.cluster_peers import peers_with_variables
from ..module_utils.preflight.schema.request import NeedsByHost
from .preflight.layout import Host
from .preflight.schema.results import ProbesByHost


def collect_layout_hosts(task_vars: Mapping[str, Any], needs: NeedsByHost, probed: ProbesByHost) -> Iterator[Host]:
    """Yield each cluster host. ``probed`` has the successful results of preflight_host."""
    for peer, variables in peers_with_variables(task_vars["groups"], task_vars["hostvars"]):
        name, ip = peer["host"], peer["ip"]
        need = needs[name]
        measured = probed[name]["facts"] if name in probed else None
        implied = ip and ip != peer["address"] and not variables.get("cluster_ip") and ip == variables.get("ansible_host")
        ansible_facts = variables.get("ansible_facts", {}) if measured else {}
        addresses = [ansible_facts.get("default_ipv4", {}).get("address"), *sorted(ansible_facts.get("all_ipv4_addresses", ()))]
        ports = [str(entry["port"]) for entry in need["ports"] if entry["variable"] in ("spark_master_port", "spark_worker_webui_port")]
        yield Host(
            name=name,
            address=peer["address"],
            ssh_ip=ip if implied and not need["resolves_names"] else "",
            own=list(filter(None, addresses)),
            deployed=measured["layout"] if measured else {},
            has_daemon=bool(ports),
            listens=measured is not None and any(port in measured["ports"] for port in ports),
        )
