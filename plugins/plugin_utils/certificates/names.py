"""The host names and IP addresses in certificates."""

import ipaddress
import re
from collections.abc import Iterable

from cryptography import x509

from .pem import CertificateError

Name = x509.DNSName | x509.IPAddress

_HOST_NAME = re.compile(r"(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*")


def to_x509_name(text: str) -> Name | None:
    """Convert a host name or an IP address. Return None for any other text."""
    try:
        return x509.IPAddress(ipaddress.ip_address(text.strip("[]")))
    except ValueError:
        pass
    try:
        name = text.rstrip(".").encode("idna").decode().lower()
    except UnicodeError:
        return None
    return x509.DNSName(name) if _HOST_NAME.fullmatch(name) else None


def parse_x509_names(texts: Iterable[object], variable: str) -> list[Name]:
    """Convert the names in a variable. Raises CertificateError if one is invalid."""
    names = []
    for text in texts:
        if (name := to_x509_name(str(text))) is None:
            raise CertificateError(f"{variable}: '{text}' is not a host name or an IP address. Write it without a scheme, port or path.")
        names.append(name)
    return names


def subject_alternative_names(certificate: x509.Certificate) -> list[Name]:
    """Return a certificate's subject alternative names."""
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return []
    return [name for name in names if isinstance(name, Name)]


def is_valid_for_name(certificate: x509.Certificate, name: Name) -> bool:
    """Return whether a client accepts the certificate for a name. A wildcard matches one label."""
    accepted = {str(name.value), *(["*." + name.value.partition(".")[2]] if isinstance(name, x509.DNSName) else [])}
    return any(str(listed.value).lower() in accepted for listed in subject_alternative_names(certificate))


def is_permitted_by_constraints(name: Name, authorities: Iterable[x509.Certificate]) -> bool:
    """Return whether the name constraints of all CA certificates allow a name."""
    for authority in authorities:
        try:
            constraints = authority.extensions.get_extension_for_class(x509.NameConstraints).value
        except x509.ExtensionNotFound:
            continue
        permitted = [subtree for subtree in constraints.permitted_subtrees or () if type(subtree) is type(name)]
        if permitted and not any(_subtree_contains_name(subtree, name) for subtree in permitted):
            return False
        if any(_subtree_contains_name(subtree, name) for subtree in constraints.excluded_subtrees or ()):
            return False
    return True


def build_name_constraints(names: Iterable[Name]) -> x509.NameConstraints:
    """Return name constraints that permit only these names and their subdomains."""
    subtrees: list[x509.GeneralName] = [
        x509.DNSName(name.value.removeprefix("*.")) if isinstance(name, x509.DNSName) else x509.IPAddress(ipaddress.ip_network(name.value))
        for name in names
    ]
    return x509.NameConstraints(sorted(set(subtrees), key=lambda subtree: str(subtree.value)), None)


def _subtree_contains_name(subtree: x509.GeneralName, name: Name) -> bool:
    if isinstance(subtree, x509.DNSName) and isinstance(name, x509.DNSName):
        domain = subtree.value.lower()
        return not domain or name.value == domain or name.value.endswith("." + domain.removeprefix("."))
    return isinstance(subtree, x509.IPAddress) and isinstance(name, x509.IPAddress) and name.value in subtree.value  # type: ignore[operator]
