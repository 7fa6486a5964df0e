"""Health rules for the cluster's security settings."""

from ....module_utils.install.access.secret_versions import TITLES
from ....module_utils.sparkd.shared.health import abbreviate_list
from .. import security
from ..model import ClusterView, Findings, Host


def check_security(view: ClusterView, findings: Findings) -> None:
    """Record expiring certificates and unprotected services, or the hosts that are still secure although the inventory is not."""
    if view.cluster.secure:
        findings.problems += security.find_security_problems(view.probe_results, view.now_s)
        findings.warnings += security.find_expiry_warnings(view.probe_results, view.now_s)
        findings.warnings += security.find_unrotated_secret_warnings(
            view.probe_results, view.cluster.recovery_mode == "ZOOKEEPER" and not view.cluster.zookeeper_tls
        )
        if view.cluster.new_credentials:
            findings.warnings.append(
                "the security settings have changed. Write the client bundles again with ansible-playbook playbooks/client.yml, and "
                "Prometheus's credentials with ansible-playbook playbooks/monitoring.yml"
            )
    elif secured := [name for name, probe in view.probe_results.items() if probe.get("certificates")]:
        findings.warnings.append(
            f"cluster_secure is false, but there are certificates on {abbreviate_list(secured)}, so services that require TLS may appear "
            "to be down. Set cluster_secure: true, or run site.yml to turn security off"
        )


def check_outdated_secrets(view: ClusterView, findings: Findings) -> None:
    """Warn about the hosts that missed a change of a secret, and about an unfinished rotation."""
    if view.cluster.daemons != "sparkd":
        return
    for name, title in TITLES.items():
        outdated = view.hosts_with_outdated_secret(name)
        if outdated:
            findings.warnings.append(f"{abbreviate_list(outdated)} missed a change of {title}. Run ansible-playbook site.yml")
    if rotating := [name for name, probe in view.probe_results.items() if probe.get("rotation_unfinished")]:
        findings.warnings.append(
            f"a rotation of the cluster secret is unfinished on {abbreviate_list(rotating)}, so the old secret may still be valid. "
            "Run ansible-playbook site.yml"
        )


def check_hosts_trust_same_cas(view: ClusterView, findings: Findings) -> None:
    """Warn if the hosts trust different CAs."""
    for kind in ("web", "zookeeper"):
        by_digest: dict[str, list[str]] = {}
        for host in view.hosts_within_limit:
            if kind in host.probe_section("authorities"):
                by_digest.setdefault(host.probe_section("authorities")[kind], []).append(host.name)
        if len(by_digest) > 1:
            groups = " and ".join(f"({abbreviate_list(names)})" for names in by_digest.values())
            findings.warnings.append(f"the {kind} CA differs between {groups}. Run ansible-playbook site.yml")


def check_missing_security_variable(view: ClusterView, findings: Findings) -> None:
    """Record the first security variable that the run lacks."""
    if is_open_without_explicit_setting(view):
        message = "cluster_secure is not set, but the deployed cluster is open"
        findings.add_problem("variable_missing", "", message, security.suggest_open_cluster_fix(view.cluster.daemons))
    elif name := _find_missing_security_variable(view):
        message = f"{name} is not set, but the cluster was deployed with {name}: true"
        findings.add_problem("variable_missing", "", message, security.suggest_missing_variable_fix(name))


def _find_missing_security_variable(view: ClusterView) -> str:
    """Return the first variable whose default would turn off a deployed protection, or an empty string."""
    names = (
        security.find_missing_security_variable(_deployed_security_variables(host), host.unset, view.cluster.secure)
        for host in view.hosts_within_limit
    )
    return next(filter(None, names), "")


def has_wrong_credentials(view: ClusterView) -> bool:
    """Return whether the probes used the wrong credentials, because the run lacks a security variable."""
    return is_open_without_explicit_setting(view) or (not view.cluster.secure and bool(_find_missing_security_variable(view)))


def _deployed_security_variables(host: Host) -> list[str]:
    return security.deployed_security_variables((host.probe or {}).get("certificates", ()))


def is_open_without_explicit_setting(view: ClusterView) -> bool:
    """Return whether Spark is deployed, no host is secure, and the run does not set cluster_secure."""
    if not view.cluster.secure or any("cluster_secure" in _deployed_security_variables(host) for host in view.hosts_within_limit):
        return False
    return any(
        "cluster_secure" in host.unset and any(map(host.is_unit_installed, security.SPARK_UNITS)) for host in view.hosts_within_limit
    )


def is_security_switch_unfinished(view: ClusterView) -> bool:
    """Return whether a change of the security settings is running or was interrupted."""
    return any(probe.get("switching") for probe in view.probe_results.values())


def check_unfinished_security_switch(view: ClusterView, findings: Findings) -> None:
    """Record an unfinished change of the security settings."""
    if is_security_switch_unfinished(view):
        fix = "unless site.yml is still running, run it again: ansible-playbook site.yml. Repeat the -e options of the interrupted run"
        findings.add_problem("switch_unfinished", "", "a change of the security settings is unfinished", fix)
