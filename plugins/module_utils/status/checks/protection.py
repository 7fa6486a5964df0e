"""Health rules for the cluster's security settings."""

from __future__ import annotations

from dataclasses import replace

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access.secret_versions import TITLES
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import health
from ansible_collections.spark_ha.standalone.plugins.module_utils.status import security
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.messages import (
    abbreviate,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.status.model import ClusterView, Findings, Host, Problem


def check_security(view: ClusterView, findings: Findings) -> None:
    """Record expiring certificates and unprotected services, or the hosts that are still secure although the inventory is not."""
    if view.cluster.secure:
        for problem in security.problems(view.probes, view.now_s):
            findings.problem(*problem)
        findings.warnings += security.expiry_warnings(view.probes, view.now_s)
        findings.warnings += security.rotation_warnings(
            view.probes, view.cluster.recovery_mode == "ZOOKEEPER" and not view.cluster.zookeeper_tls
        )
        if view.cluster.new_credentials:
            findings.warnings.append(
                "the security settings have changed. Write the client bundles again with ansible-playbook playbooks/client.yml, and "
                "Prometheus's credentials with ansible-playbook playbooks/monitoring.yml"
            )
    elif secured := [name for name, probe in view.probes.items() if probe.get("certificates")]:
        findings.warnings.append(
            f"cluster_secure is false, but there are certificates on {abbreviate(secured)}, so services that require TLS may appear "
            "to be down. Set cluster_secure: true, or run site.yml to turn security off"
        )


def check_outdated_secrets(view: ClusterView, findings: Findings) -> None:
    """Warn about the hosts that missed a change of a secret, and about an unfinished rotation."""
    if view.cluster.daemons != "sparkd":
        return
    for name, title in TITLES.items():
        versions = {host.name: host.part("secret_versions")[name] for host in view.hosts if name in host.part("secret_versions")}
        newest = max(versions.values(), default=0)
        outdated = [host for host, version in versions.items() if version < newest]
        if outdated:
            findings.warnings.append(f"{abbreviate(outdated)} missed a change of {title}. Run ansible-playbook site.yml")
        if name == "rest":
            findings.problems = [_explain_rejected_probe(one) if one.host in outdated else one for one in findings.problems]
        if name == "cluster":
            findings.problems = [_explain_withdrawn_master(one) if one.host in outdated else one for one in findings.problems]
    if rotating := [name for name, probe in view.probes.items() if probe.get("rotation_unfinished")]:
        findings.warnings.append(
            f"a rotation of the cluster secret is unfinished on {abbreviate(rotating)}, so the old secret may still be valid. "
            "Run ansible-playbook site.yml"
        )


def _explain_withdrawn_master(problem: Problem) -> Problem:
    """Name the cause if a master with an outdated cluster secret is outside the election."""
    return health.retired_secret(problem.host) if problem.code == "standby_not_ready" else problem


def _explain_rejected_probe(problem: Problem) -> Problem:
    """Name the cause if a master has rejected its own host's token, which a retired key has signed."""
    if problem.code != "master_down" or "HTTP 403" not in problem.message:
        return problem
    message = f"the master on {problem.host} missed a change of the signing key, and rejects all tokens"
    return replace(problem, message=message, fix="run ansible-playbook site.yml")


def check_authorities(view: ClusterView, findings: Findings) -> None:
    """Warn if the hosts trust different CAs."""
    for kind in ("web", "zookeeper"):
        by_digest: dict[str, list[str]] = {}
        for host in view.hosts:
            if kind in host.part("authorities"):
                by_digest.setdefault(host.part("authorities")[kind], []).append(host.name)
        if len(by_digest) > 1:
            groups = " and ".join(f"({abbreviate(names)})" for names in by_digest.values())
            findings.warnings.append(f"the {kind} CA differs between {groups}. Run ansible-playbook site.yml")


def check_missing_variable(view: ClusterView, findings: Findings) -> None:
    """Record the first security variable that the run lacks. Probes with the wrong credentials fail, so their findings are removed."""
    if is_open_by_omission(view):
        findings.keep_only_lost_hosts()
        message = "cluster_secure is not set, but the deployed cluster is open"
        findings.problems.insert(0, Problem("variable_missing", "", message, security.open_cluster_fix(view.cluster.daemons)))
        return
    for host in view.hosts:
        name = security.forgotten(_protections(host), host.unset, view.cluster.secure)
        if name:
            if not view.cluster.secure:
                findings.keep_only_lost_hosts()
            message = f"{name} is not set, but the cluster was deployed with {name}: true"
            findings.problems.insert(0, Problem("variable_missing", "", message, security.forgotten_fix(name)))
            return


def _protections(host: Host) -> list[str]:
    return security.protections((host.probe or {}).get("certificates", ()))


def is_open_by_omission(view: ClusterView) -> bool:
    """Return whether Spark is deployed, no host is secure, and the run does not set cluster_secure."""
    if not view.cluster.secure or any("cluster_secure" in _protections(host) for host in view.hosts):
        return False
    return any("cluster_secure" in host.unset and any(map(host.is_installed, security.SPARK_UNITS)) for host in view.hosts)


def check_unfinished_switch(view: ClusterView, findings: Findings) -> None:
    """Record an interrupted change of the security settings, and remove the findings that it causes."""
    if any(probe.get("switching") for probe in view.probes.values()):
        findings.keep_only_lost_hosts()
        fix = "unless site.yml is still running, run it again: ansible-playbook site.yml. Repeat the -e options of the interrupted run"
        findings.problems.insert(0, Problem("switch_unfinished", "", "a change of the security settings is unfinished", fix))
