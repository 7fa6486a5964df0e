"""Select the cluster's CAs: from the inventory, from the masters, or newly generated."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from . import authority, pem
from .pem import CertificateError


@dataclass(frozen=True, slots=True)
class Host:
    """The CAs of a master or a ZooKeeper server. The mappings have PEM text by kind of CA (web or zookeeper)."""

    name: str
    is_master: bool = True
    in_run: bool = True
    reachable: bool = True
    running: bool = False
    stored: Mapping[str, str] = field(default_factory=dict, repr=False)  # generated CAs, with their keys
    trusted: Mapping[str, str] = field(default_factory=dict)  # the CA certificates that the host's services use


def select_or_generate_ca(
    kind: str, supplied: str, hosts: Sequence[Host], rotate: Collection[str], cluster_name: str, now: datetime
) -> str:
    """Return the PEM text of the web CA or the ZooKeeper CA. Raises CertificateError."""
    variable = f"certificates_{kind}_ca"
    masters = [host for host in hosts if host.is_master]
    holder = next((host for host in masters if host.stored.get(kind)), None)
    rotating = f"{kind}_ca" in rotate
    if supplied and rotating:
        raise CertificateError(f"certificates_rotate cannot replace the CA that {variable} sets. Put the new CA into {variable} instead.")
    if supplied:
        text, source = supplied, variable
    elif holder and not rotating:
        text, source = holder.stored[kind], f"The {kind} CA that is stored on {holder.name}"
    else:
        _require_masters_for_new_ca(kind, masters, rotating)
        new = authority.generate_ca(f"{cluster_name} {kind} CA", now)
        text, source = new.pem_text, f"The new {kind} CA"
    selected = authority.parse_ca(text, source)
    if selected.key and selected.expiry_time <= now:
        fix = "Supply a valid CA." if supplied else f"Replace it with -e certificates_rotate={kind}_ca."
        raise CertificateError(f"{source} expired on {selected.expiry_time:%Y-%m-%d}. {fix}")
    if holder and not supplied and not rotating:
        _require_same_ca_on_masters(kind, selected, holder, masters)
    if running := [host.name for host in hosts if host.running and not _is_ca_already_trusted(selected, host.trusted.get(kind, ""))]:
        raise CertificateError(
            f"The {kind} CA would change while services on {', '.join(running)} use the previous CA, so restarted hosts could not connect "
            f"to them. No certificate was changed. To keep the previous CA, set {variable} to it. To change the CA, run "
            "ansible-playbook playbooks/stop.yml and then repeat this command."
        )
    return text


def reject_exposed_ca(kind: str, supplied: str, hosts: Sequence[Host]) -> None:
    """Raise CertificateError if the supplied CA shares a key with the CA that `hosts` trust.

    A new intermediate CA is not enough, because the services accept every certificate under the root.
    """
    variable = f"certificates_{kind}_ca"
    supplied_keys = [certificate.public_key() for certificate in authority.parse_ca(supplied, variable).certificates]
    for host in hosts:
        for certificate in pem.parse_installed_certificates(host.trusted.get(kind, "")):
            if certificate.public_key() in supplied_keys:
                raise CertificateError(
                    f"{variable} still has the CA {authority.format_subject(certificate)}. Before this switch, jobs could read keys that "
                    f"stay valid as long as the cluster trusts that CA. No certificate was changed. Set {variable} to a CA with a new "
                    "root key, or remove the variable to get a generated CA. Also replace or remove that CA's certificates in "
                    "certificates_provided."
                )


def _require_same_ca_on_masters(kind: str, selected: authority.Authority, holder: Host, masters: Sequence[Host]) -> None:
    """Raise CertificateError if another master has a different CA. The CAs' dates do not decide, because a backup's CA is older."""
    others = [host for host in masters if host is not holder]
    differing = [host.name for host in others if not _is_ca_already_trusted(selected, host.stored.get(kind) or host.trusted.get(kind, ""))]
    if differing:
        raise CertificateError(
            f"The {kind} CA on {holder.name} differs from the CA on {', '.join(differing)}, and no record shows which is newer. "
            f"No certificate was changed. Run ansible-playbook playbooks/stop.yml. Then set certificates_{kind}_ca to the current CA "
            f"(/etc/spark-ha/ca/{kind}.pem on a master), or replace the CA with -e certificates_rotate={kind}_ca."
        )


def _require_masters_for_new_ca(kind: str, masters: Sequence[Host], rotating: bool) -> None:
    """Raise CertificateError if a new CA could conflict with an existing CA, or could not be stored."""
    if unreachable := [host.name for host in masters if not host.reachable]:
        raise CertificateError(
            f"A new {kind} CA is needed, but {', '.join(unreachable)} cannot be reached and may have the existing CA. "
            "Repair the unreachable masters, or remove them from the group spark_masters."
        )
    absent = [host.name for host in masters if not host.in_run]
    if absent and (rotating or len(absent) == len(masters)):
        raise CertificateError(
            f"A new {kind} CA must be stored on the masters, but this run excludes {', '.join(absent)}. "
            "Run ansible-playbook site.yml without --limit."
        )


def _is_ca_already_trusted(selected: authority.Authority, trusted: str) -> bool:
    """Return whether a service that trusts the certificates in `trusted` accepts certificates from the selected CA."""
    keys = [certificate.public_key() for certificate in pem.parse_installed_certificates(trusted)]
    candidates = selected.signing_chain if selected.key else selected.certificates
    return not keys or any(certificate.public_key() in keys for certificate in candidates)
