"""Evaluate the results of security_probe: certificate expiry and unprotected services. No I/O.

``probes`` maps the name of each reachable host to its probe result.
"""

from collections.abc import Collection, Iterator, Mapping
from typing import Any

from ...module_utils.sparkd.shared import expiry, health

type Probes = Mapping[str, Mapping[str, Any]]

#: The variables that only an explicit false may turn off, each with a certificate file that exists only while the variable is true.
PROTECTIONS = {"cluster_secure": "web.pem", "spark_separate_users": "application-web.pem", "zookeeper_tls": "zookeeper.pem"}
#: No playbook acts on an open cluster until its inventory sets cluster_secure.
OPEN_CLUSTER = "The deployed cluster is open, but the default is a secure cluster."
#: A host gets its certificates before it gets one of these units.
SPARK_UNITS = ("spark-master.service", "spark-worker.service", "spark-history.service", "spark-connect.service")
SERVICES = {
    "master": "the master's web UI",
    "rest": "the REST API",
    "worker": "the worker's web UI",
    "history": "the history server",
    "zookeeper": "the ZooKeeper server",
}


def deployed_security_variables(installed: Collection[Mapping[str, Any]]) -> list[str]:
    """Return the variables that were true when a host got these certificates."""
    return [name for name, file in PROTECTIONS.items() if any(certificate["path"].endswith(f"/{file}") for certificate in installed)]


def find_missing_security_variable(deployed: Collection[str], unset: Collection[str], secure: bool) -> str:
    """Return the variable whose default would turn off a deployed protection, or "". ``secure`` is this run's cluster_secure."""
    # An explicit `cluster_secure: false` also turns off the two settings that depend on it.
    if not secure and "cluster_secure" in deployed:
        return ""
    name = "spark_separate_users" if secure else "zookeeper_tls"
    return name if name in deployed and name in unset else ""


def suggest_missing_variable_fix(name: str) -> str:
    """Return the fix for a variable that `find_missing_security_variable` has returned."""
    return f"pass the missing -e option or group_vars file, or set {name}: true. To turn the setting off, set {name}: false"


def suggest_open_cluster_fix(daemons: str) -> str:
    """Return the choices for an open cluster whose inventory does not set cluster_secure."""
    keep = "set cluster_secure: false to keep the cluster open, so that any client that reaches a master can run code"
    if daemons == "apache":
        return f"{keep}. The Apache daemons cannot run a secure cluster"
    return (
        f"{keep}. Or set cluster_secure: true, and run ansible-playbook site.yml, which stops the cluster and replaces all credentials; "
        "see docs/security.md#turn-security-on-or-off"
    )


def _find_first_expiring_certificates(probes: Probes) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield each host that has certificates, with the certificate that expires first."""
    for host, probe in probes.items():
        if probe.get("certificates"):
            yield host, min(probe["certificates"], key=lambda certificate: certificate["not_after"])


def build_certificate_entries(probes: Probes) -> list[dict[str, str]]:
    """Return the report's entries for each host's earliest expiry, sorted by time."""
    entries = [
        {"host": host, "path": first["path"], "expires": health.format_iso_time(first["not_after"])}
        for host, first in _find_first_expiring_certificates(probes)
    ]
    return sorted(entries, key=lambda entry: entry["expires"])


def find_security_problems(probes: Probes, now_s: float) -> Iterator[health.Problem]:
    """Yield the expired certificates and the unprotected services of a secure cluster."""
    for host, first in _find_first_expiring_certificates(probes):
        if first["not_after"] <= now_s:
            yield health.certificate_expiry_problem(host, first["path"], first["not_after"], now_s)
    for host, probe in probes.items():
        for one in probe.get("exposed", ()):
            message = (
                f"cluster_secure is true, but {SERVICES[one['service']]} on {host} (port {one['port']}) accepts {one['exposure']} requests"
            )
            fix = "run ansible-playbook site.yml; if the problem remains, remove the inventory's properties that override TLS or logins"
            yield health.Problem("not_secure", host, message, fix)


def find_expiry_warnings(probes: Probes, now_s: float) -> list[str]:
    """Return one warning for all certificates that are due for renewal and expire soon, or no warning."""
    due = sorted(
        (certificate["not_after"], host, certificate["path"])
        for host, probe in probes.items()
        for certificate in probe.get("certificates", ())
        if max(certificate["renew_after"], certificate["not_after"] - expiry.WARNING_S) <= now_s < certificate["not_after"]
    )
    if not due:
        return []
    not_after, host, path = due[0]
    more = f" (and {len(due) - 1} more soon afterwards)" if len(due) > 1 else ""
    first = health.certificate_expiry_problem(host, path, not_after, now_s)
    return [f"{first.message}{more}; {first.fix}"]


def find_unrotated_secret_warnings(probes: Probes, zookeeper_secret_matters: bool) -> Iterator[str]:
    """Yield a warning for the secrets that submitted code could read while the cluster was open, and that are still valid."""
    # Stored by 0.7.0 or earlier: these releases turned security on without replacing the secrets.
    names = {name for probe in probes.values() for name in probe.get("unrotated", ())}
    cause = "submitted code could read these secrets while the cluster was open, and they are still valid"
    if rotate := [name for name in ("rest", "cluster") if name in names]:
        yield (
            f"{cause}: {', '.join(rotate)}. Run ansible-playbook site.yml -e sparkd_rotate={','.join(rotate)} -e sparkd_rest_overlap_s=0 "
            "-e ssh_trust_rotate=true. If the inventory sets sparkd_rest_key or sparkd_cluster_secret, change that value instead"
        )
    if "zookeeper" in names and zookeeper_secret_matters:
        yield f"{cause}: zookeeper. Set zookeeper_tls: true, or set a new sparkd_zookeeper_secret and a new spark_zookeeper_dir"
    shared = {name for probe in probes.values() for name in probe.get("shared_secrets", ())} - names
    if "rest" in shared:
        yield (
            "jobs could read operator.token before spark_separate_users was turned on, and that token is still valid. Run ansible-playbook "
            "site.yml -e sparkd_rotate=rest -e sparkd_rest_overlap_s=0, and write new client bundles. If the inventory sets "
            "sparkd_rest_key, change that value instead"
        )
    if "cluster" in shared:
        yield "jobs could read sparkd_cluster_secret before spark_separate_users was turned on. Change that value, and run site.yml"
