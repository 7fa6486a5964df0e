"""Evaluate the probes of all hosts and report every problem in one message."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import (
    accounts,
    connectors,
    foreign,
    launcher,
    layout,
    port_ranges,
    reachability,
    runtime_versions,
    security,
    security_switch,
    system,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import applications as preflight_applications
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import connect as preflight_connect
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import defaults as preflight_defaults
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import measured as preflight_measured
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import model as preflight_model
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import paths as preflight_paths
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.requirements import requirements_of
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.layout_hosts import layout_hosts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import (
    excluded_masters,
    host_probes,
    outside_probes,
    probed_masters,
)

display = Display()


class ActionModule(DocumentedAction):
    """Fail the play if a host cannot run its services, or if too many workers are unreachable. Use it with ``run_once``."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Fail with a list of all problems, if there are any.

        The result's key ``fragile`` lists the hosts whose Apache Spark worker cannot be restarted without killing executors.
        ``switch`` is true if the run must stop the cluster to change its security settings, and ``stops_zookeeper`` if that includes the
        ensemble. ``turns_users_on`` is true if the switch turns separate users on, and ``replaces_ssh_keys`` if it may do so.
        ``layout`` is the value of cluster_layout. ``account_ids`` and ``runtime_versions`` make new hosts match the other hosts.
        """
        result: dict[str, Any] = {}
        probes = host_probes(variables)
        dropped = reachability.dropped_workers(probes)
        remaining = {host: probe for host, probe in probes.items() if not probe.get("dropped")}
        if args["connect_only"]:
            problems, switching = preflight_measured.probe_failures(remaining), False
        else:
            planned = variables["__preflight_inventory"]
            needs = {host: requirements_of(planned, host) for host in planned["hosts"]}
            accepted = args["accept_application_loss"] or needs.get(variables["inventory_hostname"], {}).get("accept_application_loss")
            limits = preflight_measured.Limits(args["min_memory_mb"], args["min_disk_mb"], args["max_clock_skew_s"])
            problems = preflight_measured.judge(needs, remaining, limits, planned["lines"])
            problems += system.evaluate(needs, remaining)
            problems += preflight_applications.judge(needs, remaining, bool(accepted))
            probed = {host: probe for host, probe in remaining.items() if "facts" in probe and host in needs}
            problems += [
                *foreign.evaluate(needs, probed),
                *preflight_paths.evaluate(needs, probed),
                *preflight_defaults.evaluate(needs, probed),
            ]
            facts = {host: probe["facts"] for host, probe in probed.items()}
            problems += [*security.evaluate(needs, facts), *port_ranges.evaluate(needs, facts), *preflight_connect.evaluate(needs, facts)]
            problems += connectors.evaluate(needs, facts)
            # The missing variable also causes other problems, whose advice would mislead.
            if forgotten := security_switch.forgotten(needs, excluded_masters(variables) | probed_masters(variables) | facts):
                return _report(forgotten, probes)
            compared = outside_probes(variables) | remaining
            problems += [*accounts.evaluate(needs, compared), *runtime_versions.evaluate(needs, compared)]
            result["account_ids"] = accounts.select(needs, compared)
            result["runtime_versions"] = json.dumps(runtime_versions.adjustments(needs, compared))
            result["layout"], conflicts = _layout(variables, needs, probed)
            problems += conflicts
            switch = security_switch.find(needs, probed_masters(variables) | facts)
            if switch:
                problems += security_switch.check(switch, needs, facts, _scope(needs, remaining, variables, bool(accepted)))
            problems += launcher.evaluate(needs, probed, bool(switch))
            result |= {"switch": bool(switch), "stops_zookeeper": bool(switch and switch.stops_zookeeper)}
            result["replaces_ssh_keys"] = security_switch.replaces_ssh_keys(switch, needs)
            result["turns_users_on"] = security_switch.turns_users_on(needs, facts)
            switching = preflight_measured.switches_daemons(needs, remaining)
            result |= {"fragile": preflight_applications.fragile(needs, remaining), "accept_application_loss": bool(accepted)}
            result["fips"] = any(probe.get("survey", {}).get("fips") == "1" for probe in remaining.values())
            result["unpredictable"] = system.unpredictable(remaining, variables["groups"])
            for note in system.platform_notes(remaining):
                display.warning(note)
        workers = len(variables["groups"].get("spark_workers", ()))
        blocking = reachability.check(dropped, workers, args["max_unreachable_workers"], switching=switching)
        if blocking:
            reasons = {host: {"unreached": True, "trouble": probes[host]["msg"]} for host in dropped}
            problems += [*blocking, *preflight_measured.probe_failures(reasons)]
        result |= _report(problems, probes)
        if result.get("unpredictable") and not result.get("failed"):
            pending = [host for host, probe in remaining.items() if probe.get("python_pending")]
            display.warning(
                f"A real run would first install Python on {preflight_model.name_list(pending)}. Without Python, check mode cannot "
                f"predict the other changes on {preflight_model.name_list(result['unpredictable'])}."
            )
        if dropped and not result.get("failed"):
            display.warning(reachability.summary(dropped))
        return result


def _scope(needs: Mapping[str, Any], probes: Mapping[str, Any], variables: Mapping[str, Any], accepted: bool) -> security_switch.Run:
    """Return which hosts and tasks this run leaves out."""
    tagged = "all" not in variables["ansible_run_tags"] or bool(variables["ansible_skip_tags"])
    return security_switch.Run([host for host in needs if host not in probes], tagged, accepted)


def _layout(
    variables: Mapping[str, Any], needs: Mapping[str, Any], probed: Mapping[str, Any]
) -> tuple[dict[str, str], list[preflight_model.Problem]]:
    """Return the value of cluster_layout and its problems, and display the addresses that differ from ansible_host."""
    facts = excluded_masters(variables) | probed_masters(variables) | {host: probe["facts"] for host, probe in probed.items()}
    masters = [facts[host].get("layout", {}) for host in sorted(variables["groups"].get("spark_masters", ())) if host in facts]
    hosts = list(layout_hosts(variables, needs, probed))
    selected = layout.addresses(hosts, masters)
    for note in layout.notes(hosts, selected):
        display.display(note)
    return {**layout.order(masters), "addresses": json.dumps(selected)}, layout.problems(hosts, selected)


def _report(problems: list[preflight_model.Problem], hosts: Mapping[str, Any]) -> dict[str, Any]:
    """Display the warnings, and return a failure if there are errors."""
    for item in problems:
        if item.warning:
            where = preflight_model.name_list(item.hosts)
            display.warning(runnable(f"{item.variable}: {item.value} ({where}). {item.problem} Fix: {item.fix}"))
    errors = [item for item in problems if not item.warning]
    if not errors:
        return {}
    message = preflight_model.report(errors, list(hosts), "on the hosts")
    if installed := [host for host, probe in hosts.items() if probe.get("changed") and not probe.get("python_pending")]:
        exception = f"only Python was installed, on {preflight_model.name_list(installed)}"
        message = message.replace("nothing was changed", exception, 1)
    return {"failed": True, "msg": runnable(message)}
