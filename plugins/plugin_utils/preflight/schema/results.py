"""The task results that the role preflight registers. Plugins read them through plugin_utils/probe_results.py."""

from collections.abc import Mapping
from typing import Any, TypedDict

from ....module_utils.preflight.schema.facts import HostFacts, SystemSurvey
from ....module_utils.preflight.schema.request import ClusterPlan


class InventoryResult(ClusterPlan):
    """The result of preflight_inventory. `lines` is the value of cluster_spark_lines."""

    lines: Mapping[str, Mapping[str, Any]]
    needs_facts: bool  # A variable refers to a fact, so the inventory must be validated again after the probes.
    needs_sizes: bool


class HostResult(TypedDict, total=False):
    """The result of preflight_host. Its keys depend on how far the probe got. A successful connection test has only `changed`."""

    changed: bool
    # The shell script has run.
    survey: SystemSurvey
    interpreter: str
    python_pending: bool  # A run without --check would install Python.
    # The module has run.
    facts: HostFacts
    between: list[float]  # The controller's time before and after the probe.
    ansible_facts: dict[str, Any]
    external_error: str
    # The probe has failed.
    trouble: str
    unreached: bool
    python_failed: bool
    # The run continues without this unreachable worker.
    dropped: bool
    unreachable: bool
    msg: str


class VerdictResult(TypedDict):
    """The result of preflight_verdict: the decisions that later roles apply."""

    account_ids: dict[str, int]  # The ids for missing accounts, by variable.
    runtime_versions: str  # The result of runtime_versions.version_overrides_by_host, as JSON.
    layout: dict[str, str]  # The value of cluster_layout.
    switch: bool  # The run must stop the cluster to change its security settings.
    stops_zookeeper: bool  # The switch also stops the ensemble.
    turns_security_on: bool
    may_turn_users_on: bool
    turns_users_on: bool
    hosts_with_exposed_cas: dict[str, list[str]]  # By kind of CA. The switch must replace the CA that these hosts trust.
    secrets_differ: bool  # A host has missed a change of a secret or a CA.
    fragile: list[str]  # The hosts whose Apache worker cannot restart without killing executors.
    accept_application_loss: bool
    fips: bool
    unpredictable: list[str]  # The hosts whose changes check mode cannot predict.
    records: str  # The deployment record that each host gets at the end of the run, as JSON.


type ProbesByHost = Mapping[str, HostResult]


def measured_facts(probes: ProbesByHost) -> dict[str, HostFacts]:
    """Return the facts of the hosts on which the module has run."""
    return {host: probe["facts"] for host, probe in probes.items() if "facts" in probe}
