"""The list of all host checks, and the decisions that follow from the probes. rules.py lists the inventory checks. No I/O."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from ...module_utils.deployment.records import HostDeployment
from ...module_utils.preflight.schema.facts import FactsByHost
from ...module_utils.preflight.schema.request import NeedsByHost
from ..deployment import changes
from . import (
    accounts,
    applications,
    connect,
    connectors,
    defaults,
    foreign,
    launcher,
    layout,
    measured,
    new_defaults,
    paths,
    port_ranges,
    releases,
    runtime_versions,
    security,
    security_switch,
    system,
)
from .model import Problem
from .schema.results import ProbesByHost, VerdictResult, measured_facts


@dataclass(frozen=True)
class ProbedCluster:
    """The requirements and the probe results of one playbook run."""

    needs: NeedsByHost
    probes: ProbesByHost  # The hosts of this run, including failed probes but not the skipped workers.
    outside_probes: ProbesByHost  # The hosts that were probed only for a comparison.
    probed_masters: FactsByHost  # The masters that the role's entry point `masters` has probed.
    excluded_masters: FactsByHost  # The masters that --limit excludes.
    groups: Mapping[str, Sequence[str]]
    spark_lines: Mapping[str, Mapping[str, Any]]
    limits: measured.Limits
    accepts_loss: bool  # The user accepts the loss of running applications.
    uses_tags: bool
    run: changes.Run
    allows_downgrade: bool

    @cached_property
    def successful_probes(self) -> ProbesByHost:
        """The results of this run's cluster hosts on which the module has run."""
        return {host: probe for host, probe in self.probes.items() if "facts" in probe and host in self.needs}

    @cached_property
    def host_facts(self) -> FactsByHost:
        """The measurements of this run's cluster hosts. Most checks need only these and `needs`."""
        return measured_facts(self.successful_probes)

    @cached_property
    def host_and_master_facts(self) -> FactsByHost:
        """The measurements of this run's cluster hosts and of the masters outside this run."""
        return {**self.excluded_masters, **self.probed_masters, **self.host_facts}

    @cached_property
    def all_probes(self) -> ProbesByHost:
        """The results from inside and outside this run."""
        return {**self.outside_probes, **self.probes}

    @cached_property
    def deployment_records(self) -> dict[str, HostDeployment]:
        """The release and the deployment record of each probed host, inside and outside this run."""
        return {host: facts["deployment"] for host, facts in measured_facts(self.all_probes).items()}

    @cached_property
    def required_security_switch(self) -> security_switch.Switch | None:
        """The change of the security settings for which this run must stop the cluster."""
        return security_switch.find_change_needing_cluster_stop(self.needs, {**self.probed_masters, **self.host_facts})


@dataclass(frozen=True)
class SelectedLayout:
    """The hosts, the addresses that differ from ansible_host, and each group's deployed order."""

    hosts: Sequence[layout.Host]
    addresses: dict[str, str]
    order: dict[str, str]


def select_addresses_and_order(cluster: ProbedCluster, hosts: Sequence[layout.Host]) -> SelectedLayout:
    """Select the hosts' addresses and their order, given what is deployed on the masters."""
    facts = cluster.host_and_master_facts
    masters = [facts[host]["layout"] for host in sorted(cluster.groups.get("spark_masters", ())) if host in facts]
    return SelectedLayout(hosts, layout.select_host_addresses(hosts, masters), layout.deployed_host_order(masters))


def check_required_user_decisions(cluster: ProbedCluster) -> list[Problem]:
    """Return the problems that need a decision of the user. They also cause other problems, whose advice would mislead."""
    return [
        *releases.check_running_daemon_releases(measured_facts(cluster.all_probes), cluster.groups, cluster.run.release),
        *security_switch.check_unset_security_variables(cluster.needs, cluster.host_and_master_facts),
        *new_defaults.check_new_defaults_accepted(cluster.needs, cluster.host_and_master_facts),
    ]


def run_host_checks(cluster: ProbedCluster, selected: SelectedLayout) -> list[Problem]:
    """Return all problems of the hosts. Add a new host check to this list."""
    needs = cluster.needs
    return [
        *releases.check_downgrade(cluster.deployment_records, cluster.run.release, cluster.allows_downgrade),
        *measured.check_host_measurements(needs, cluster.probes, cluster.limits, cluster.spark_lines),
        *system.check_all_hosts(needs, cluster.probes),
        *applications.check_version_change_impact(needs, cluster.probes, cluster.accepts_loss),
        *foreign.check_software_conflicts(needs, cluster.successful_probes),
        *paths.check_probed_paths(needs, cluster.successful_probes),
        *defaults.check_sizes_against_hardware(needs, cluster.successful_probes),
        *security.check_master_account_conflicts(needs, cluster.host_facts),
        *port_ranges.check_ranges_fit_largest_worker(needs, cluster.host_facts),
        *connect.check_connect_jar_installed(needs, cluster.host_facts),
        *connectors.check_s3_event_log_support(needs, cluster.host_facts),
        *connectors.check_native_engine_cpu(needs, cluster.host_facts),
        *connectors.check_native_engine_glibc(needs, cluster.probes),
        *accounts.check_host_account_ids(needs, cluster.all_probes),
        *runtime_versions.check_mixed_versions(needs, cluster.all_probes),
        *layout.check_duplicate_addresses(selected.hosts, selected.addresses),
        *_check_security_switch(cluster),
        *launcher.check_host_prerequisites(needs, cluster.successful_probes),
    ]


def _check_security_switch(cluster: ProbedCluster) -> list[Problem]:
    if not cluster.required_security_switch:
        return []
    absent = [host for host in cluster.needs if host not in cluster.probes]
    run = security_switch.Run(absent, cluster.uses_tags, cluster.accepts_loss)
    return security_switch.check_switch_can_start(cluster.required_security_switch, cluster.needs, cluster.host_facts, run)


def has_mismatched_secrets(facts: FactsByHost) -> bool:
    """Return whether the deployed hosts have different secrets or CAs. The roles sparkd and certificates find the current values."""
    states = [measurements["security"] for measurements in facts.values() if measurements["security"]]
    secrets = {state["master_secrets"] for state in states} - {""}
    versions = {state["secret_versions"] for state in states} - {""}
    return len(secrets) > 1 or len(versions) > 1


def build_decisions_for_roles(cluster: ProbedCluster, selected: SelectedLayout) -> VerdictResult:
    """Return the decisions that later roles apply."""
    needs = cluster.needs
    return VerdictResult(
        account_ids=accounts.select_account_ids(needs, cluster.all_probes),
        runtime_versions=json.dumps(runtime_versions.version_overrides_by_host(needs, cluster.all_probes)),
        layout={**selected.order, "addresses": json.dumps(selected.addresses)},
        switch=bool(cluster.required_security_switch),
        stops_zookeeper=bool(cluster.required_security_switch and cluster.required_security_switch.stops_zookeeper),
        turns_security_on=security_switch.turns_security_on(needs, cluster.host_facts),
        may_turn_users_on=security_switch.may_enable_separate_users(cluster.required_security_switch, needs),
        turns_users_on=security_switch.enables_separate_users(needs, cluster.host_facts),
        hosts_with_exposed_cas=security_switch.find_hosts_with_exposed_cas(needs, cluster.host_facts),
        secrets_differ=has_mismatched_secrets(cluster.host_and_master_facts),
        fragile=applications.hosts_unsafe_to_restart(needs, cluster.probes),
        accept_application_loss=cluster.accepts_loss,
        fips=any(probe["survey"]["fips"] == "1" for probe in cluster.probes.values() if "survey" in probe),
        unpredictable=system.hosts_unpredictable_in_check_mode(cluster.probes, cluster.groups),
        records=json.dumps(changes.plan_deployment_records(cluster.run, cluster.deployment_records)),
    )
