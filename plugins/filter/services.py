"""Filters that evaluate the service probes of all hosts. Use them in tasks with run_once, because each call reads every host."""

import base64
import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services import plan, probes, removed_masters


def _probed_units_by_host(hosts: Sequence[str], hostvars: Mapping[str, Any], variable: str = "__service_survey") -> dict[str, Any]:
    # A host has no probe result if the probe task was skipped. This filter can still be called then, because Ansible evaluates the `loop`
    # expression of a task even if that task is skipped too.
    results = {host: hostvars[host].get(variable, {}) for host in hosts}
    return {host: result["units"] for host, result in results.items() if "units" in result}


def service_groups(hosts: Sequence[str], hostvars: Mapping[str, Any], groups: Mapping[str, Any], daemons: str) -> dict[str, list[str]]:
    """Return the temporary inventory groups to add each host to.

    For example, former_spark_workers contains the hosts that still have a worker installed but are no longer in spark_workers.
    """
    return dict(probes.temporary_ansible_groups_by_host(_probed_units_by_host(hosts, hostvars), groups, daemons))


def service_switch(hosts: Sequence[str], hostvars: Mapping[str, Any], daemons: str) -> dict[str, Any]:
    """Return whether the cluster is switching between sparkd and Apache's daemons.

    See probes.detect_daemon_switch for the result's keys.
    """
    return dict(probes.detect_implementation_switch(_probed_units_by_host(hosts, hostvars, "__service_state"), daemons))


def service_reboot_order(hosts: Sequence[str], hostvars: Mapping[str, Any], ensemble: Sequence[str], masters: Sequence[str]) -> list[str]:
    """Return the master and ZooKeeper hosts among hosts in reboot order; see plan.reboot_order."""
    survey = _probed_units_by_host([host for host in hosts if host in ensemble or host in masters], hostvars)
    members = {
        host: [
            probes.to_service_member(host, units[probes.ZOOKEEPER], host in ensemble),
            probes.to_service_member(host, units[probes.MASTER], host in masters),
        ]
        for host, units in survey.items()
    }
    return list(plan.reboot_order(members))


def service_moved_masters(masters: Iterable[str], hostvars: Mapping[str, Any], identity: str) -> list[str]:
    """Return the masters that were deployed with a state store location other than `identity`, the location configured now."""
    records = {host: hostvars[host]["__spark_master_place"].get("content") for host in masters}
    return [host for host, record in records.items() if record and json.loads(base64.b64decode(record))["identity"] != identity]


def service_removed_masters(record: str, endpoints: Iterable[str], requested: Iterable[str]) -> dict[str, Any]:
    """Return the recorded masters that are not in the inventory; see removed_masters.find_removed_masters.

    `record` is store.json in Base64.
    """
    return dict(removed_masters.find_removed_masters(base64.b64decode(record), endpoints, requested))


class FilterModule:
    """Registers the filters of this file."""

    def filters(self) -> dict[str, Any]:
        """Return the filters by name."""
        return {
            "service_groups": service_groups,
            "service_moved_masters": service_moved_masters,
            "service_reboot_order": service_reboot_order,
            "service_removed_masters": service_removed_masters,
            "service_switch": service_switch,
        }
