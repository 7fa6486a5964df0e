"""Evaluate the probes of all hosts and report every problem in one message. The checks are in plugin_utils/preflight/host_rules.py."""

import time
from collections.abc import Mapping, Sequence
from typing import Any

from ansible.utils.display import Display

from ansible_collections.spark_ha.standalone.plugins.module_utils.formatting import format_name_list
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd import __version__
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.deployment import changes
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.layout_hosts import collect_layout_hosts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import host_rules, layout, reachability, system
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import measured as preflight_measured
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import model as preflight_model
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.requirements import host_requirements, settings_digests_by_host
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight.schema.results import HostResult, ProbesByHost
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.probe_results import (
    excluded_master_facts,
    inventory_validation_result,
    probe_results_by_host,
    probed_master_facts,
    probes_of_hosts_outside_run,
)

display = Display()


class ActionModule(DocumentedAction):
    """Fail the play if a host cannot run its services, or if too many workers are unreachable. Use it with ``run_once``."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Fail with a list of all problems, if there are any. Without ``connect_only``, return a VerdictResult."""
        probes = probe_results_by_host(variables)
        validate = _validate_connections if args["connect_only"] else _validate_hosts
        outcome = validate(args, variables, probes)
        dropped = reachability.skipped_unreachable_workers(probes)
        if dropped and not outcome.get("failed"):
            display.warning(reachability.describe_skipped_workers(dropped))
        return outcome


def _validate_connections(args: Mapping[str, Any], variables: Mapping[str, Any], probes: ProbesByHost) -> dict[str, Any]:
    """Return a failure if a required host is unreachable."""
    problems = preflight_measured.probe_failure_problems(_exclude_unreachable_workers(probes))
    problems += _unreachable_worker_problems(args, variables, probes, switching=False)
    return _report_problems(problems, probes)


def _validate_hosts(args: Mapping[str, Any], variables: Mapping[str, Any], probes: ProbesByHost) -> dict[str, Any]:
    """Run all host checks, display their notes and warnings, and return the task's result."""
    cluster = _build_host_check_input(args, variables, probes)
    missing_choices = host_rules.check_required_user_decisions(cluster)
    if missing_choices:
        return _report_problems(missing_choices, probes)

    selected = host_rules.select_addresses_and_order(
        cluster, list(collect_layout_hosts(variables, cluster.needs, cluster.successful_probes))
    )
    for note in layout.describe_nat_addresses(selected.hosts, selected.addresses):
        display.display(note)
    for note in system.untested_platform_notes(cluster.probes):
        display.warning(note)

    switching = preflight_measured.changes_daemon_implementation(cluster.needs, cluster.probes)
    problems = host_rules.run_host_checks(cluster, selected)
    problems += _unreachable_worker_problems(args, variables, probes, switching=switching)
    failure = _report_problems(problems, probes)

    verdict = host_rules.build_decisions_for_roles(cluster, selected)
    if verdict["unpredictable"] and not failure:
        _warn_about_check_mode(cluster.probes, verdict["unpredictable"])
    excluded = [host for host in cluster.needs if host not in variables["ansible_play_hosts_all"]]
    # add_workers.yml validates only the new workers, and has its own message about the other hosts.
    if excluded and variables.get("ansible_limit") and "add_workers_new" not in cluster.groups and not failure:
        display.warning(make_commands_runnable(reachability.describe_hosts_outside_limit(excluded)))
    return {**verdict, **failure}


def _build_host_check_input(args: Mapping[str, Any], variables: Mapping[str, Any], probes: ProbesByHost) -> host_rules.ProbedCluster:
    """Collect the input of the host checks from the task's arguments and the results of earlier tasks."""
    planned = inventory_validation_result(variables)
    needs = {host: host_requirements(planned, host) for host in planned["hosts"]}
    need = needs.get(variables["inventory_hostname"])
    run = changes.Run(
        release=__version__,
        expected=settings_digests_by_host(planned),
        hosts=[host for host, probe in probes.items() if "facts" in probe and host in needs],
        masters=variables["groups"].get("spark_masters", ()),
        is_partial=changes.is_partial_run(variables["ansible_run_tags"], variables["ansible_skip_tags"]),
        now_s=time.time(),
    )
    return host_rules.ProbedCluster(
        needs=needs,
        probes=_exclude_unreachable_workers(probes),
        outside_probes=probes_of_hosts_outside_run(variables),
        probed_masters=probed_master_facts(variables),
        excluded_masters=excluded_master_facts(variables),
        groups=variables["groups"],
        spark_lines=planned["lines"],
        limits=preflight_measured.Limits(args["min_memory_mb"], args["min_disk_mb"], args["max_clock_skew_s"]),
        accepts_loss=bool(args["accept_application_loss"] or (need and need["accept_application_loss"])),
        uses_tags="all" not in variables["ansible_run_tags"] or bool(variables["ansible_skip_tags"]),
        run=run,
        allows_downgrade=args["allow_downgrade"],
    )


def _exclude_unreachable_workers(probes: ProbesByHost) -> ProbesByHost:
    return {host: probe for host, probe in probes.items() if not probe.get("dropped")}


def _unreachable_worker_problems(
    args: Mapping[str, Any], variables: Mapping[str, Any], probes: ProbesByHost, *, switching: bool
) -> list[preflight_model.Problem]:
    """If the run cannot skip the unreachable workers, return the reason and each worker's connection error."""
    dropped = reachability.skipped_unreachable_workers(probes)
    workers = len(variables["groups"].get("spark_workers", ()))
    blocking = reachability.check_unreachable_worker_limit(dropped, workers, args["max_unreachable_workers"], switching=switching)
    if not blocking:
        return []
    reasons = {host: HostResult(unreached=True, trouble=probes[host]["msg"]) for host in dropped}
    return [*blocking, *preflight_measured.probe_failure_problems(reasons)]


def _warn_about_check_mode(probes: ProbesByHost, unpredictable: Sequence[str]) -> None:
    pending = [host for host, probe in probes.items() if probe.get("python_pending")]
    display.warning(
        f"A real run would first install Python on {format_name_list(pending)}. Without Python, check mode cannot "
        f"predict the other changes on {format_name_list(unpredictable)}."
    )


def _report_problems(problems: list[preflight_model.Problem], hosts: ProbesByHost) -> dict[str, Any]:
    """Display the warnings, and return a failure if there are errors."""
    for item in problems:
        if item.warning:
            where = format_name_list(item.hosts)
            display.warning(make_commands_runnable(f"{item.variable}: {item.value} ({where}). {item.problem} Fix: {item.fix}"))
    errors = [item for item in problems if not item.warning]
    if not errors:
        return {}
    message = preflight_model.format_problems(errors, list(hosts), "on the hosts")
    if installed := [host for host, probe in hosts.items() if probe.get("changed") and not probe.get("python_pending")]:
        exception = f"only Python was installed, on {format_name_list(installed)}"
        message = message.replace("nothing was changed", exception, 1)
    return {"failed": True, "msg": make_commands_runnable(message)}
