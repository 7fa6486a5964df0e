"""Read and write private keys and certificates, as PEM text and as Java's PKCS12 stores."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, field

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import pkcs12

PrivateKey = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey

_BLOCK = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----.*?-----END \1-----", re.DOTALL)


class CertificateError(ValueError):
    """A certificate or key cannot be used. The message names the variable and the fix, and never contains a key."""


@dataclass(frozen=True, slots=True)
class Identity:
    """A private key and its certificate chain. The key's own certificate is first."""

    key: PrivateKey = field(repr=False)
    chain: tuple[x509.Certificate, ...]

    @property
    def pem_text(self) -> str:
        """The key in PKCS8 format, which ZooKeeper requires, followed by the chain."""
        key = self.key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        return key.decode() + certificates_to_pem(self.chain)

    def to_java_key_store(self, password: str) -> bytes:
        """Return the key and the chain as a Java key store."""
        encryption = serialization.BestAvailableEncryption(password.encode())
        return pkcs12.serialize_key_and_certificates(b"spark", self.key, self.chain[0], self.chain[1:], encryption)


def certificates_to_pem(certificates: Iterable[x509.Certificate]) -> str:
    """Return certificates as PEM text."""
    return "".join(certificate.public_bytes(serialization.Encoding.PEM).decode() for certificate in certificates)


def build_java_trust_store(certificates: Iterable[x509.Certificate], password: str) -> bytes:
    """Return CA certificates as a Java trust store."""
    entries = [pkcs12.PKCS12Certificate(certificate, f"ca-{index}".encode()) for index, certificate in enumerate(certificates)]
    return pkcs12.serialize_java_truststore(entries, serialization.BestAvailableEncryption(password.encode()))


def parse_key_and_certificates(text: str, source: str) -> tuple[PrivateKey | None, list[x509.Certificate]]:
    """Return the private key and the certificates in PEM text. A key's own certificate is first. Raises CertificateError.

    `source` is the variable or file that error messages name.
    """
    blocks = [(match[1], match[0].encode()) for match in _BLOCK.finditer(text)]
    try:
        certificates = list(dict.fromkeys(x509.load_pem_x509_certificate(block) for label, block in blocks if label == "CERTIFICATE"))
    except ValueError:
        raise CertificateError(f"{source} contains a damaged certificate. Copy the PEM text again, with its line breaks.") from None
    if not certificates:
        raise CertificateError(
            f"{source} contains no certificate. It must be PEM text with a line -----BEGIN CERTIFICATE-----. "
            "To read the text from a file, use lookup('ansible.builtin.file', PATH)."
        )
    keys = [_parse_private_key(block, source) for label, block in blocks if label.endswith("PRIVATE KEY")]
    if not keys:
        return None, certificates
    if len(keys) > 1:
        raise CertificateError(f"{source} contains {len(keys)} private keys. Keep only one.")
    certificates.sort(key=lambda certificate: certificate.public_key() != keys[0].public_key())
    if certificates[0].public_key() != keys[0].public_key():
        raise CertificateError(f"The private key in {source} matches none of its certificates. Add the key's own certificate.")
    return keys[0], certificates


def parse_installed_certificates(text: str) -> list[x509.Certificate]:
    """Return the certificates in a host's file. A missing or damaged file has none."""
    try:
        return x509.load_pem_x509_certificates(text.encode())
    except ValueError:
        return []


def _parse_private_key(block: bytes, source: str) -> PrivateKey:
    try:
        key = serialization.load_pem_private_key(block, None)
    except TypeError:
        raise CertificateError(
            f"The private key in {source} has a passphrase. Remove it with `openssl pkey`, and encrypt the value with Ansible Vault."
        ) from None
    except ValueError, UnsupportedAlgorithm:
        raise CertificateError(f"The private key in {source} is damaged. Copy the PEM text again, with its line breaks.") from None
    if not isinstance(key, PrivateKey):
        raise CertificateError(f"The private key in {source} has an unsupported type. Use an EC or RSA key.")
    return key
