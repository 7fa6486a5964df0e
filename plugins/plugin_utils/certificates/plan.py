"""Decide which of a host's certificates to keep, issue or replace."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from . import pem, provided
from .authority import BACKDATE, CLIENT, SERVER, Authority, format_subject, is_issued_by
from .layout import APPLICATION_NAME, APPLICATION_WEB, HOST_WEB, PROBE_ZOOKEEPER, ZOOKEEPER_SERVER, File, Purpose
from .names import Name, is_permitted_by_constraints, subject_alternative_names
from .pem import CertificateError, Identity

#: Python's TLS rejects shorter RSA keys.
MIN_RSA_BITS = 2048
#: The curves that Python, Java and browsers all support.
CURVES = (ec.SECP256R1, ec.SECP384R1, ec.SECP521R1)
#: The warning about a supplied certificate starts no earlier, because the renewal period can exceed that certificate's whole validity.
WARNING_PERIOD = timedelta(days=180)


@dataclass(frozen=True, slots=True)
class Lifetime:
    """How long a new certificate is valid, and how long before its expiry it is renewed."""

    validity_days: int
    renew_days: int

    def __post_init__(self) -> None:
        """Raise CertificateError if every run would renew the certificates."""
        if not 0 < self.renew_days < self.validity_days:
            raise CertificateError(
                f"certificates_renew_days ({self.renew_days}) must be at least 1 and less than certificates_validity_days "
                f"({self.validity_days}). Change one of the two variables."
            )

    def renewal_time(self, not_after: datetime) -> datetime:
        """Return the time from which a certificate is renewed."""
        return not_after - timedelta(days=self.renew_days)


@dataclass(frozen=True, slots=True)
class Request:
    """The inventory's requirements for one host's certificates."""

    host: str
    names: Sequence[Name]  # cluster_address is first
    lifetime: Lifetime
    now: datetime
    store_password: str
    optional_names: Sequence[Name] = ()  # omitted if the CA's name constraints exclude them
    provided: Mapping[str, Identity] = field(default_factory=dict)
    renew_all: bool = False
    extra_names: Sequence[Name] = ()  # only for keys that submitted code cannot read
    local_names: Sequence[Name] = ()  # the names on the host's own line in its /etc/hosts


@dataclass(frozen=True, slots=True)
class Installed:
    """The public content of a file on the host."""

    certificates: str = ""
    has_key: bool = False  # whether the file also contains the first certificate's key


@dataclass(frozen=True, slots=True)
class Entry:
    """The desired state of a file. If `content` is None, the file keeps its content."""

    path: str
    mode: str
    group: str = "root"
    content: bytes | None = field(default=None, repr=False)
    summary: str = ""  # shown in a diff instead of the content
    readers: tuple[str, ...] = ()


@dataclass(slots=True)
class Plan:
    """The files of a host in the order in which they are written, and warnings for the user."""

    entries: list[Entry] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)


def plan_certificate_files(
    files: Sequence[File], installed: Mapping[str, Installed], authorities: Mapping[str, Authority], request: Request, expiry_path: str
) -> Plan:
    """Return the desired state of a host's certificate files. Raises CertificateError."""
    result, expiry = Plan(), []
    # On a ZooKeeper server, zkCli.sh loads the probes' key.
    loaded_by_zookeeper = (ZOOKEEPER_SERVER, PROBE_ZOOKEEPER) if any(file.purpose == ZOOKEEPER_SERVER for file in files) else ()
    if any(file.purpose == APPLICATION_WEB and file.path not in installed for file in files):
        # Until now, submitted code could read the host's key.
        exposed = {file.path for file in files if file.purpose == HOST_WEB}
        installed = {path: content for path, content in installed.items() if path not in exposed}
    for file in files:
        authority = authorities[file.kind]
        # A key store cannot be rebuilt from the host's key, because keys are never read from the host.
        current = installed.get(file.path, Installed()) if not file.store or file.store in installed else Installed()
        certificates = pem.parse_installed_certificates(current.certificates)
        content = store = None
        if file.purpose is None:
            if tuple(certificates) != authority.certificates:
                certificates = list(authority.certificates)
                content = pem.certificates_to_pem(certificates).encode()
                store = pem.build_java_trust_store(certificates, request.store_password) if file.store else None
        elif identity := _replacement_certificate_if_needed(file.purpose, certificates if current.has_key else [], authority, request):
            certificates, content = list(identity.chain), identity.pem_text.encode()
            store = identity.to_java_key_store(request.store_password) if file.store else None
        for index, member in enumerate(authority.build_chain_to_root(certificates[0], certificates[1:]) if file.purpose else ()):
            warning = _check_key_type_and_size(member, file.kind, loaded_by_zookeeper=index == 0 and file.purpose in loaded_by_zookeeper)
            result.warnings += [warning] if warning and warning not in result.warnings else []
        not_after = min(certificate.not_valid_after_utc for certificate in certificates)
        renew_after = request.lifetime.renewal_time(not_after)
        if max(renew_after, not_after - WARNING_PERIOD) <= request.now:
            result.warnings.append(
                f"{file.path} on {request.host} is valid only until {not_after:%Y-%m-%d}, and site.yml cannot renew it. "
                f"Put a new certificate into certificates_provided or certificates_{file.kind}_ca."
            )
        summary = _summarize_certificate(certificates[0], not_after)
        # The store is written first. After an interruption, the outdated PEM file then causes both files to be written again.
        result.entries += [Entry(file.store, file.mode, file.group, store, summary, file.readers)] if file.store else []
        result.entries.append(Entry(file.path, file.mode, file.group, content, summary, file.readers))
        expiry.append({"path": file.path, "not_after": int(not_after.timestamp()), "renew_after": int(renew_after.timestamp())})
    text = json.dumps({"certificates": expiry}, indent=1) + "\n"
    result.entries.append(Entry(expiry_path, "0644", content=text.encode(), summary="the expiry dates of the host's certificates"))
    return result


def _check_key_type_and_size(certificate: x509.Certificate, kind: str, loaded_by_zookeeper: bool) -> str:
    """Return a warning if only some peers support a certificate's key, or else "". Raises CertificateError if the key cannot work."""
    key = certificate.public_key()
    subject = f"The certificate {format_subject(certificate)} in certificates_provided or certificates_{kind}_ca"
    fix = f"Use an RSA key with at least {MIN_RSA_BITS} bits, or an EC key on the curve P-256, P-384 or P-521."
    if isinstance(key, rsa.RSAPublicKey):
        if key.key_size < MIN_RSA_BITS:
            raise CertificateError(f"{subject} has an RSA key with {key.key_size} bits, which TLS clients reject. {fix}")
        return ""
    if isinstance(key, ec.EllipticCurvePublicKey) and isinstance(key.curve, CURVES):
        return ""
    name = key.curve.name if isinstance(key, ec.EllipticCurvePublicKey) else type(key).__name__.removesuffix("PublicKey")
    if loaded_by_zookeeper:
        raise CertificateError(f"{subject} has a key of type {name}, which ZooKeeper cannot use. {fix}")
    return f"{subject} has a key of type {name}, which browsers and some Java versions reject. {fix}"


def _replacement_certificate_if_needed(
    purpose: Purpose, chain: Sequence[x509.Certificate], authority: Authority, request: Request
) -> Identity | None:
    """Return the key and chain that replace the installed chain, or None if the installed chain stays."""
    candidates = (purpose.name, *(() if authority.key else purpose.substitutes))
    if name := next((name for name in candidates if name in request.provided), ""):
        identity = provided.validate_and_complete_chain(request.provided[name], name, purpose, authority, request.names[0], request.now)
        return None if identity.chain == tuple(chain) else identity
    if authority.key is None:
        raise CertificateError(
            f"{request.host} needs the certificate {purpose.name}, but certificates_{purpose.kind}_ca has no private key to issue it. "
            f"Set certificates_provided.{purpose.name} for this host, or add the CA's key."
        )
    # Submitted code can read the HOST_WEB key. With a load balancer's name, that code could impersonate the masters and collect passwords.
    required = request.names if purpose == HOST_WEB else [*request.names, *request.extra_names]
    # ZooKeeper's Java client verifies the name that a reverse lookup returns. Web clients do not, and an imported browser-ca.pem would
    # reject a master's certificate that has gained a name.
    optional = [*request.optional_names, *(request.local_names if purpose == ZOOKEEPER_SERVER else ())]
    if purpose == APPLICATION_WEB:
        required, optional = [], [x509.DNSName(APPLICATION_NAME)]
    names = select_permitted_names(required, optional, authority) if purpose.server else []
    if chain and not request.renew_all and is_certificate_current(chain, names, authority, request.lifetime, request.now):
        return None
    usages = [usage for usage, needed in ((SERVER, purpose.server), (CLIENT, purpose.client)) if needed]
    return authority.issue_certificate(
        f"{purpose.name} {request.host}", usages, names, request.now, timedelta(days=request.lifetime.validity_days)
    )


def select_permitted_names(required: Sequence[Name], optional: Sequence[Name], authority: Authority) -> list[Name]:
    """Return the names for a certificate. Raises CertificateError if the CA's name constraints exclude a required name."""
    path = authority.signing_chain
    for name in required:
        if not is_permitted_by_constraints(name, path):
            raise CertificateError(f"The name constraints of the supplied CA exclude {name.value}. Use another name or another CA.")
    return list(dict.fromkeys([*required, *(name for name in optional if is_permitted_by_constraints(name, path))]))


def is_certificate_current(
    chain: Sequence[x509.Certificate], names: Sequence[Name], authority: Authority, lifetime: Lifetime, now: datetime
) -> bool:
    """Return whether an issued certificate has the right issuer, names and validity, and is not due for renewal."""
    not_after = chain[0].not_valid_after_utc
    issued = chain[0].not_valid_before_utc + BACKDATE
    return (
        is_issued_by(chain[0], authority.certificates[0])
        and list(chain[1:]) == authority.signing_chain[:-1]
        and set(subject_alternative_names(chain[0])) == set(names)
        # A changed validity applies immediately, because the next renewal can be years away.
        and not_after == authority.issued_certificate_expiry(issued, timedelta(days=lifetime.validity_days))
        # A certificate that expires together with its CA gains nothing from a renewal.
        and (now < lifetime.renewal_time(not_after) or not_after >= authority.expiry_time)
    )


def _summarize_certificate(certificate: x509.Certificate, not_after: datetime) -> str:
    names = ", ".join(str(name.value) for name in subject_alternative_names(certificate))
    return f"{certificate.subject.rfc4514_string()}{f' for {names}' if names else ''}, valid until {not_after:%Y-%m-%d}"
