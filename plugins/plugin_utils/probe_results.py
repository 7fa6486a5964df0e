"""Read what the role preflight registered for each host. Other plugins use these functions instead of the variables' names."""

from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleActionFail

from ..module_utils.preflight.schema.facts import HostFacts
from .preflight.schema.results import HostResult, InventoryResult, VerdictResult


def host_probe_result(variables: Mapping[str, Any]) -> HostResult:
    """Return the result of ``preflight_host`` from a host's variables. It is empty if the task has not run."""
    result: HostResult = variables.get("__preflight_host") or HostResult()
    return result


def host_facts(variables: Mapping[str, Any]) -> HostFacts | None:
    """Return the measurements from a host's variables, or None if the host was not probed.

    A host is not probed if it is unreachable or outside --limit, if it lacks Python in check mode, or if the playbook skips preflight or
    only tests the connection.
    """
    return host_probe_result(variables).get("facts")


def inventory_validation_result(variables: Mapping[str, Any]) -> InventoryResult:
    """Return the result of ``preflight_inventory``. Raises AnsibleActionFail if the inventory has not been validated."""
    result: InventoryResult | None = variables.get("__preflight_inventory")
    if not result or "profiles" not in result:
        raise AnsibleActionFail("The inventory has not been validated. Run the role preflight with tasks_from: inventory first.")
    return result


def latest_inventory_validation(variables: Mapping[str, Any]) -> InventoryResult:
    """Return the result of the last validation. Preflight validates an inventory again if a variable refers to a fact."""
    result = inventory_validation_result(variables)
    if result["needs_facts"]:
        result = variables["__preflight_inventory_with_facts"]
    return result


def preflight_verdict_result(variables: Mapping[str, Any]) -> VerdictResult | None:
    """Return the result of ``preflight_verdict``, or None if the task has not evaluated the hosts."""
    result: VerdictResult | None = variables.get("__preflight_verdict")
    # Ansible also registers a result for a skipped task.
    return result if result and "switch" in result else None


def probe_results_by_host(task_vars: Mapping[str, Any]) -> dict[str, HostResult]:
    """Return the result of ``preflight_host`` for each host of the play, including workers that were found to be unreachable.

    A host that failed before ``preflight_host`` ran has no result and is omitted.
    """
    hostvars = task_vars["hostvars"]
    probes = {host: host_probe_result(hostvars.raw_get(host)) for host in task_vars["ansible_play_hosts_all"]}
    return {host: probe for host, probe in probes.items() if probe}


def probed_master_facts(variables: Mapping[str, Any]) -> dict[str, HostFacts]:
    """Return the measurements that the entry point `masters` of the role preflight has registered."""
    return {host: probe["facts"] for host, probe in _master_probes(variables).items()}


def excluded_master_facts(variables: Mapping[str, Any]) -> dict[str, HostFacts]:
    """Return the measurements of the masters that --limit excludes."""
    return {
        host: probe["facts"] for host, probe in _excluded_host_probes(variables).items() if host in variables["groups"]["spark_masters"]
    }


def probes_of_hosts_outside_run(variables: Mapping[str, Any]) -> dict[str, HostResult]:
    """Return the result of ``preflight_host`` for the hosts that were probed only for a comparison with the hosts of this run."""
    return _excluded_host_probes(variables) | _master_probes(variables)


def _master_probes(variables: Mapping[str, Any]) -> dict[str, HostResult]:
    masters = variables["groups"].get("spark_masters", ())
    probes = {host: variables["hostvars"].raw_get(host).get("__preflight_master", {}) for host in masters}
    return {host: probe for host, probe in probes.items() if "facts" in probe}


def _excluded_host_probes(variables: Mapping[str, Any]) -> dict[str, HostResult]:
    return {probe["item"]: probe for probe in variables.get("__preflight_excluded", {}).get("results", ()) if "facts" in probe}
