"""Read what the role preflight registered for each host."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def host_probes(task_vars: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    """Return the result of ``preflight_host`` for each host of the play, including workers that were found to be unreachable.

    A host that failed before ``preflight_host`` ran has no result and is omitted.
    """
    hostvars = task_vars["hostvars"]
    probes = {host: hostvars.raw_get(host).get("__preflight_host") for host in task_vars["ansible_play_hosts_all"]}
    return {host: probe for host, probe in probes.items() if probe}


def probed_masters(variables: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    """Return the measurements that the entry point `masters` of the role preflight has registered."""
    return {host: probe["facts"] for host, probe in _master_probes(variables).items()}


def excluded_masters(variables: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    """Return the measurements of the masters that --limit excludes."""
    return {host: probe["facts"] for host, probe in _excluded_probes(variables).items() if host in variables["groups"]["spark_masters"]}


def outside_probes(variables: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    """Return the result of ``preflight_host`` for the hosts that were probed only for a comparison with the hosts of this run."""
    return _excluded_probes(variables) | _master_probes(variables)


def _master_probes(variables: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    masters = variables["groups"].get("spark_masters", ())
    probes = {host: variables["hostvars"].raw_get(host).get("__preflight_master", {}) for host in masters}
    return {host: probe for host, probe in probes.items() if "facts" in probe}


def _excluded_probes(variables: Mapping[str, Any]) -> dict[str, Mapping[str, Any]]:
    return {probe["item"]: probe for probe in variables.get("__preflight_excluded", {}).get("results", ()) if "facts" in probe}
