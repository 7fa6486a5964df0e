"""The list of all host checks, and the decisions that follow from the probes. rules.py lists the inventory checks. No I/O."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment import changes
from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment.records import HostDeployment
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight import (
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
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.model import Problem
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.facts import FactsByHost
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.request import NeedsByHost
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.schema.results import (
    ProbesByHost,
    VerdictResult,
    measured_facts,
)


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
    def facts(self) -> FactsByHost:
        """The measurements of this run's cluster hosts. Most checks need only these and `needs`."""
        return measured_facts(self.successful_probes)

    @cached_property
    def facts_with_masters(self) -> FactsByHost:
        """The measurements of this run's cluster hosts and of the masters outside this run."""
        return {**self.excluded_masters, **self.probed_masters, **self.facts}

    @cached_property
    def all_probes(self) -> ProbesByHost:
        """The results from inside and outside this run."""
        return {**self.outside_probes, **self.probes}

    @cached_property
    def deployments(self) -> dict[str, HostDeployment]:
        """The release and the deployment record of each probed host, inside and outside this run."""
        return {host: facts["deployment"] for host, facts in measured_facts(self.all_probes).items()}

    @cached_property
    def switch(self) -> security_switch.Switch | None:
        """The change of the security settings for which this run must stop the cluster."""
        return security_switch.find(self.needs, {**self.probed_masters, **self.facts})


@dataclass(frozen=True)
class SelectedLayout:
    """The hosts, the addresses that differ from ansible_host, and each group's deployed order."""

    hosts: Sequence[layout.Host]
    addresses: dict[str, str]
    order: dict[str, str]


def select_layout(cluster: ProbedCluster, hosts: Sequence[layout.Host]) -> SelectedLayout:
    """Select the hosts' addresses and their order, given what is deployed on the masters."""
    facts = cluster.facts_with_masters
    masters = [facts[host]["layout"] for host in sorted(cluster.groups.get("spark_masters", ())) if host in facts]
    return SelectedLayout(hosts, layout.addresses(hosts, masters), layout.order(masters))


def check_choices(cluster: ProbedCluster) -> list[Problem]:
    """Return the problems that need a decision of the user. They also cause other problems, whose advice would mislead."""
    return [
        *releases.check_running(measured_facts(cluster.all_probes), cluster.groups, cluster.run.release),
        *security_switch.forgotten(cluster.needs, cluster.facts_with_masters),
        *new_defaults.evaluate(cluster.needs, cluster.facts_with_masters),
    ]


def check(cluster: ProbedCluster, selected: SelectedLayout) -> list[Problem]:
    """Return all problems of the hosts. Add a new host check to this list."""
    needs = cluster.needs
    return [
        *releases.evaluate(cluster.deployments, cluster.run.release, cluster.allows_downgrade),
        *measured.judge(needs, cluster.probes, cluster.limits, cluster.spark_lines),
        *system.evaluate(needs, cluster.probes),
        *applications.judge(needs, cluster.probes, cluster.accepts_loss),
        *foreign.evaluate(needs, cluster.successful_probes),
        *paths.evaluate(needs, cluster.successful_probes),
        *defaults.evaluate(needs, cluster.successful_probes),
        *security.evaluate(needs, cluster.facts),
        *port_ranges.evaluate(needs, cluster.facts),
        *connect.evaluate(needs, cluster.facts),
        *connectors.evaluate(needs, cluster.facts),
        *connectors.evaluate_processors(needs, cluster.facts),
        *accounts.evaluate(needs, cluster.all_probes),
        *runtime_versions.evaluate(needs, cluster.all_probes),
        *layout.problems(selected.hosts, selected.addresses),
        *_check_switch(cluster),
        *launcher.evaluate(needs, cluster.successful_probes),
    ]


def _check_switch(cluster: ProbedCluster) -> list[Problem]:
    if not cluster.switch:
        return []
    absent = [host for host in cluster.needs if host not in cluster.probes]
    run = security_switch.Run(absent, cluster.uses_tags, cluster.accepts_loss)
    return security_switch.check(cluster.switch, cluster.needs, cluster.facts, run)


def secrets_differ(facts: FactsByHost) -> bool:
    """Return whether the deployed hosts have different secrets or CAs. The roles sparkd and certificates find the current values."""
    states = [measurements["security"] for measurements in facts.values() if measurements["security"]]
    secrets = {state["master_secrets"] for state in states} - {""}
    versions = {state["secret_versions"] for state in states} - {""}
    return len(secrets) > 1 or len(versions) > 1


def decide(cluster: ProbedCluster, selected: SelectedLayout) -> VerdictResult:
    """Return the decisions that later roles apply."""
    needs = cluster.needs
    return VerdictResult(
        account_ids=accounts.select(needs, cluster.all_probes),
        runtime_versions=json.dumps(runtime_versions.adjustments(needs, cluster.all_probes)),
        layout={**selected.order, "addresses": json.dumps(selected.addresses)},
        switch=bool(cluster.switch),
        stops_zookeeper=bool(cluster.switch and cluster.switch.stops_zookeeper),
        turns_security_on=security_switch.turns_security_on(needs, cluster.facts),
        may_turn_users_on=security_switch.may_turn_users_on(cluster.switch, needs),
        turns_users_on=security_switch.turns_users_on(needs, cluster.facts),
        secrets_differ=secrets_differ(cluster.facts_with_masters),
        fragile=applications.fragile(needs, cluster.probes),
        accept_application_loss=cluster.accepts_loss,
        fips=any(probe["survey"]["fips"] == "1" for probe in cluster.probes.values() if "survey" in probe),
        unpredictable=system.unpredictable(cluster.probes, cluster.groups),
        records=json.dumps(changes.plan_records(cluster.run, cluster.deployments)),
    )
