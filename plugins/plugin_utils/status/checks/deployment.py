"""Health rules for differences between the hosts and the state that site.yml deploys."""

from collections.abc import Mapping
from typing import Any

from ....module_utils.deployment.records import has_missed_change, newest_change_record
from ....module_utils.service_definitions import describe_restart_effect
from ....module_utils.sparkd.shared.health import abbreviate_list
from ...install.software.runtimes import MIXED_VERSION_EFFECTS
from ..model import ClusterView, Findings

#: The values of UnitFileState with which a unit does not start at boot.
NOT_AT_BOOT = ("disabled", "enabled-runtime", "masked")


def check_daemon_implementations(view: ClusterView, findings: Findings) -> None:
    """Record masters and workers of the wrong daemon implementation, which cannot be part of this cluster."""
    for host in view.hosts_within_limit:
        for name, unit in host.unit_states.items():
            kind = unit.get("daemons") or view.cluster.daemons
            if kind != view.cluster.daemons:
                findings.add_problem(
                    "other_daemons",
                    host.name,
                    f"{name} on {host.name} runs the {kind} daemon, but spark_daemons is {view.cluster.daemons}",
                    "run ansible-playbook site.yml to replace the daemon",
                )


def check_units_start_at_boot(view: ClusterView, findings: Findings) -> None:
    """Record the running services that would not start after a reboot. spark-latchkeeper is exempt, because the master starts it."""
    for host in view.hosts_within_limit:
        for name, unit in host.unit_states.items():
            if name != "spark-latchkeeper.service" and unit["active"] == "active" and unit.get("enabled") in NOT_AT_BOOT:
                message = f"{name} on {host.name} is {unit['enabled']}, so it will not start after a reboot"
                findings.add_problem("unit_disabled", host.name, message, "run ansible-playbook site.yml to enable the unit")


def check_last_verification(view: ClusterView, findings: Findings) -> None:
    """Record the hosts whose last verification by site.yml failed."""
    for host in view.hosts_within_limit:
        if problems := (host.probe or {}).get("verification"):
            fix = f"{' '.join(problems)}\n    Then verify the host again: ansible-playbook site.yml --tags verify_run"
            findings.add_problem("verification_failed", host.name, f"the last verification of {host.name} failed", fix)


def check_hosts_missed_changes(view: ClusterView, findings: Findings) -> None:
    """Warn about the hosts that missed a change, and about the hosts whose deployment record is stale."""
    deployments = {name: probe["deployment"] for name, probe in view.probe_results.items() if "deployment" in probe}
    newest = newest_change_record(deployments.values())
    stale = [name for name, deployment in deployments.items() if deployment["stale"]]
    missed = [
        name for name, deployment in deployments.items() if name not in stale and has_missed_change(name, deployment["record"], newest)
    ]
    if missed:
        findings.warnings.append(f"{', '.join(missed)} missed a change. Run ansible-playbook site.yml")
    if stale:
        findings.warnings.append(
            f"the deployment record of {abbreviate_list(stale)} is stale, because an older checkout or an incomplete run has changed the "
            "installation. Run ansible-playbook site.yml with the release that the cluster should have"
        )


def check_python_and_java_versions(view: ClusterView, findings: Findings) -> None:
    """Warn if hosts have different versions of Python or Java.

    This does not make the cluster unhealthy, because operating systems are upgraded host by host.
    """
    for runtime, effect in MIXED_VERSION_EFFECTS.items():
        versions: dict[str, list[str]] = {}
        for name, probe in view.probe_results.items():
            if probe.get(runtime):
                versions.setdefault(probe[runtime], []).append(name)
        if len(versions) > 1:
            listing = "; ".join(f"{version} on {abbreviate_list(names)}" for version, names in sorted(versions.items()))
            findings.warnings.append(
                f"the hosts have different {runtime.capitalize()} versions ({listing}). {effect} "
                f"Set {runtime}_version, or finish the operating system upgrade"
            )


def check_extra_pythons(view: ClusterView, findings: Findings) -> None:
    """Report the patch versions of python_extra_versions, and warn about hosts on which a version does not run."""
    hosts: dict[tuple[str, str], list[str]] = {}
    for name, probe in view.probe_results.items():
        for version, full_version in probe.get("extra_pythons", {}).items():
            hosts.setdefault((version, full_version), []).append(name)
    for (version, full_version), names in sorted(hosts.items()):
        if full_version:
            findings.notes.append(f"Python {full_version} of python_extra_versions is installed on {abbreviate_list(names)}")
        else:
            findings.warnings.append(
                f"Python {version} of python_extra_versions is missing or does not run on {abbreviate_list(names)}. "
                "Run ansible-playbook site.yml"
            )


def check_services_on_replaced_java(view: ClusterView, findings: Findings) -> None:
    """Warn about each service that started before its Java was updated."""
    for unit, names in _group_hosts_by_unit(view.probe_results, "replaced_java").items():
        sentences = (
            f"{unit} on {abbreviate_list(names)} still runs a Java that has been replaced.",
            describe_restart_effect(unit),
            "To restart the service, run ansible-playbook site.yml",
        )
        findings.warnings.append(" ".join(filter(None, sentences)))


def check_class_archives(view: ClusterView, findings: Findings) -> None:
    """Warn about the hosts whose class data archive is stale."""
    stale = [name for name, probe in view.probe_results.items() if probe.get("stale_archive")]
    if stale:
        findings.warnings.append(
            f"jobs start more slowly on {abbreviate_list(stale)}, because Java or Spark's jars have changed since the class data archive "
            "was built. Run ansible-playbook site.yml"
        )


def check_pending_restarts(view: ClusterView, findings: Findings) -> None:
    """Warn about the services that started before their configuration changed."""
    outdated = _group_hosts_by_unit(view.probe_results, "outdated")
    if outdated:
        listing = "; ".join(f"{unit} on {abbreviate_list(names)}" for unit, names in outdated.items())
        findings.warnings.append(f"restarts are pending, because the configuration has changed: {listing}. Run ansible-playbook site.yml")


def _group_hosts_by_unit(probes: Mapping[str, Mapping[str, Any]], key: str) -> dict[str, list[str]]:
    """Return the hosts whose probe lists each unit under `key`."""
    hosts: dict[str, list[str]] = {}
    for name, probe in probes.items():
        for unit in probe.get(key, ()):
            hosts.setdefault(unit, []).append(name)
    return hosts
