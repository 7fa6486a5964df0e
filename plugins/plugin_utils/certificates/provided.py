"""Validate the ready-made certificates in certificates_provided."""

from collections.abc import Mapping
from datetime import datetime

from cryptography import x509
from cryptography.x509.oid import ExtendedKeyUsageOID

from . import layout, pem
from .authority import CLIENT, SERVER, Authority, format_subject, is_ca
from .names import Name, is_valid_for_name, subject_alternative_names
from .pem import CertificateError, Identity


def parse_provided_certificates(provided: Mapping[str, object]) -> dict[str, Identity]:
    """Return the provided keys and certificates by purpose. Raises CertificateError."""
    valid = [purpose.name for purpose in layout.PURPOSES]
    identities = {}
    for name, text in provided.items():
        if name not in valid:
            raise CertificateError(f"certificates_provided has the unknown key '{name}'. The valid keys are {', '.join(valid)}.")
        if text:
            key, certificates = pem.parse_key_and_certificates(str(text), f"certificates_provided.{name}")
            if key is None:
                raise CertificateError(f"certificates_provided.{name} contains no private key. Put the key and the certificate into it.")
            identities[name] = Identity(key, tuple(certificates))
    for readable in sorted(identities.keys() & {layout.HOST_WEB.name, layout.APPLICATION_WEB.name}):
        for name, identity in identities.items():
            if name != readable and identity.key.public_key() == identities[readable].key.public_key():
                raise CertificateError(
                    f"certificates_provided.{readable} has the same private key as certificates_provided.{name}. Submitted code can read "
                    f"{readable}, so give it a key of its own."
                )
    return identities


def validate_and_complete_chain(
    identity: Identity, name: str, purpose: layout.Purpose, authority: Authority, address: Name, now: datetime
) -> Identity:
    """Return the identity with the chain that its service must send. Raises CertificateError if it does not fit the purpose."""
    source, certificate = f"certificates_provided.{name}", identity.chain[0]
    if is_ca(certificate):
        raise CertificateError(f"{source} is a CA certificate. Supply a certificate that the CA has issued for this host.")
    path = authority.build_chain_to_root(certificate, identity.chain[1:])
    if not path:
        raise CertificateError(
            f"{source} was issued by '{certificate.issuer.rfc4514_string()}', which the cluster does not trust. Put that CA's "
            f"certificates, including the root, into certificates_{purpose.kind}_ca."
        )
    for member in path:
        if not member.not_valid_before_utc <= now < member.not_valid_after_utc:
            raise CertificateError(
                f"{source}: {format_subject(member)} is valid only from {member.not_valid_before_utc:%Y-%m-%d %H:%M} to "
                f"{member.not_valid_after_utc:%Y-%m-%d %H:%M} UTC. Supply a certificate that is valid now."
            )
    usages = _extended_key_usages(certificate)
    for needed, usage, label in ((purpose.server, SERVER, "serverAuth"), (purpose.client, CLIENT, "clientAuth")):
        if needed and usage not in usages:
            raise CertificateError(f"{source} lacks the extended key usage {label}. Request a certificate that has it.")
    if not purpose.client and (CLIENT in usages or ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE in usages):
        raise CertificateError(
            f"{source} is valid for client authentication. Submitted code can read this key and could use it to bypass the login. "
            "Request a certificate whose only extended key usage is serverAuth."
        )
    listed = ", ".join(str(listed.value) for listed in subject_alternative_names(certificate)) or "none"
    if purpose == layout.APPLICATION_WEB:
        if is_valid_for_name(certificate, address) or len(subject_alternative_names(certificate)) != 1:
            raise CertificateError(
                f"{source} has these subject alternative names: {listed}. Submitted code can read this key and could use it to "
                f"impersonate a host. Request a certificate with one name that no host has, such as {layout.APPLICATION_NAME}."
            )
    elif purpose.server and not is_valid_for_name(certificate, address):
        raise CertificateError(
            f"{source} is not valid for this host's cluster_address, {address.value}. Its subject alternative names are: {listed}. "
            "Request a certificate that includes the address."
        )
    return Identity(identity.key, tuple(path[:-1]))


def _extended_key_usages(certificate: x509.Certificate) -> list[x509.ObjectIdentifier]:
    try:
        return list(certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value)
    except x509.ExtensionNotFound:
        return [SERVER, CLIENT]  # A certificate without the extension is valid for every purpose.
