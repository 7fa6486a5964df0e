"""Compute and display the workers' offers and the default sizes of drivers and executors."""

import json
from collections.abc import Mapping
from typing import Any, cast

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.computed_sizes import SizesResult
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import FactsByHost
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import AutoSizeRequest, ClusterPlan
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.sizing import Capacity
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import auto_size
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.requirements import host_requirements
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.schema.results import measured_facts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import (
    excluded_master_facts,
    latest_inventory_validation,
    probe_results_by_host,
    probed_master_facts,
)


class ActionModule(DocumentedAction):
    """See the documentation of the preflight_sizes module."""

    _requires_connection = False

    def execute(self, _args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Return the sizes. The offers are one JSON text, because Ansible would copy a mapping for each task and host."""
        planned = latest_inventory_validation(variables)
        facts = measured_facts(probe_results_by_host(variables))
        workers = {host: _host_auto_size_settings(planned, host) for host in variables["groups"].get("spark_workers", ())}
        hardware = {host: Capacity(facts[host]["usable_cores"], facts[host]["memory_mb"]) for host in workers if host in facts}
        explicit = _host_auto_size_settings(planned, variables["groups"]["spark_masters"][0])["properties"]
        is_complete = facts.keys() >= planned["hosts"].keys()
        try:
            sizes = auto_size.compute_sizes(
                workers, hardware, explicit, None if is_complete else _deployed_worker_capacities(variables, facts)
            )
        except ValueError as error:
            return {"failed": True, "msg": str(error)}
        Display().display("\n  ".join(["Sizes (spark_auto_size):", *sizes.report]))
        for warning in sizes.warnings:
            Display().warning(f"spark_auto_size: {warning}")
        return dict(SizesResult(offers=json.dumps(sizes.offers), properties=sizes.properties, record=sizes.record))


def _host_auto_size_settings(planned: ClusterPlan, host: str) -> AutoSizeRequest:
    # The inventory rules have verified that spark_auto_size is true on all Spark hosts.
    return cast(AutoSizeRequest, host_requirements(planned, host)["auto_size"])


def _deployed_worker_capacities(variables: Mapping[str, Any], facts: FactsByHost) -> str | None:
    """Return the masters' record of the capacities, "" if they have none, or None for a new cluster. Raises ValueError."""
    known = {**excluded_master_facts(variables), **probed_master_facts(variables), **facts}
    layouts = [known[host]["layout"] for host in variables["groups"]["spark_masters"] if host in known]
    if not any(measured["layout"]["has_spark"] for measured in known.values()):
        return None
    if not layouts:
        raise ValueError(
            "spark_auto_size: the deployed default sizes are unknown, because no master can be reached. Start a master's host."
        )
    return next((layout["capacities"] for layout in layouts if layout["capacities"]), "")
