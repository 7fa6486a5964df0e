"""Compute the certificates and key stores of a client bundle."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import TypedDict

from cryptography import x509

from ...module_utils.sparkd.shared.expiry import WARNING_S
from ..certificates import authority, layout, names, pem, plan

#: Each store precedes its PEM file. After an interruption, the outdated PEM file causes both to be written again.
FILES = ("ca.p12", "ca.pem", "driver.p12", "driver.pem", "browser-ca.pem")


class Expiry(TypedDict):
    """A certificate's last day, and the Unix time from which env.sh warns about that day."""

    day: str
    warn_from_s: int


def select_web_ca(trusted: str, candidates: Sequence[str]) -> authority.Authority:
    """Return the CA that the cluster trusts, with its key if one of the PEM texts in `candidates` has it."""
    deployed = authority.parse_ca(trusted, "The masters' web CA")
    loaded = (authority.parse_ca(text, "certificates_web_ca") for text in candidates if text)
    return next((found for found in loaded if found.key and found.certificates == deployed.certificates), deployed)


def build_driver_tls_files(existing: Mapping[str, bytes], web: authority.Authority, request: plan.Request) -> dict[str, bytes]:
    """Return the CA and the key of a driver's web UI, as PEM files and Java stores. An existing key is kept while it is valid."""
    files = [
        layout.File("ca.pem", "web", True, store="ca.p12"),
        layout.File("driver.pem", "web", True, layout.HOST_WEB, store="driver.p12"),
    ]
    installed = {name: plan.Installed(content.decode("latin-1"), has_key=True) for name, content in existing.items()}
    entries = plan.plan_certificate_files(files, installed, {"web": web}, request, "").entries
    return {entry.path: entry.content or existing[entry.path] for entry in entries if entry.path in FILES}


def driver_certificate_expiry(driver_pem: bytes, lifetime: plan.Lifetime) -> Expiry:
    """Return the expiry of a driver's certificate. The warning does not start before client.yml would renew the certificate."""
    not_after = pem.parse_installed_certificates(driver_pem.decode("latin-1"))[0].not_valid_after_utc
    warn_from_s = max(not_after.timestamp() - WARNING_S, lifetime.renewal_time(not_after).timestamp())
    return Expiry(day=f"{not_after:%Y-%m-%d}", warn_from_s=int(warn_from_s))


def build_browser_ca_certificate(existing: bytes, web: authority.Authority, masters: Sequence[str], now: datetime) -> bytes:
    """Return a CA certificate that is valid only for the names in the masters' certificates (`masters`, as PEM text)."""
    permitted = [
        name for text in masters for leaf in pem.parse_installed_certificates(text)[:1] for name in names.subject_alternative_names(leaf)
    ]
    wanted = web.issue_name_constrained_root(permitted, now)

    def public_key_and_extensions(certificate: x509.Certificate) -> tuple[object, ...]:
        return certificate.public_key(), list(certificate.extensions)

    if any(
        public_key_and_extensions(current) == public_key_and_extensions(wanted)
        for current in pem.parse_installed_certificates(existing.decode("latin-1"))
    ):
        return existing
    return str(pem.certificates_to_pem([wanted])).encode()
