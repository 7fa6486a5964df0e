"""TLS contexts for sparkd's clients and servers.

Code that cannot import this module calls ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), whose checks are the same on every supported Python.
"""

from __future__ import annotations

import os
import ssl
from datetime import datetime
from pathlib import Path

#: The system's CA certificates on Debian, Red Hat and SUSE.
SYSTEM_CA_FILES = ("/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem")


def client_context(ca_file: Path | None, key_file: Path | None = None) -> ssl.SSLContext:
    """Return a context that verifies the server's certificate and name. With `ca_file`, it trusts no other CA."""
    context = ssl.create_default_context(cafile=ca_file)
    # Python 3.13 turns on strict RFC 5280 checks. They reject a CA from plain `openssl req -x509`, which Java and browsers accept.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    if key_file:
        context.load_cert_chain(key_file)
    return context


def system_ca_context() -> ssl.SSLContext:
    """Return a context that trusts the system's CA certificates, even though the master's unit hides them for a faster start."""
    if os.environ.get("SSL_CERT_FILE") != os.devnull:
        return client_context(None)
    return client_context(next((path for path in map(Path, SYSTEM_CA_FILES) if path.exists()), None))


def server_context(key_file: Path, client_ca_file: Path | None = None) -> ssl.SSLContext:
    """Return a server's context. With `client_ca_file`, it verifies a client certificate if the client sends one."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(key_file)
    if client_ca_file:
        context.load_verify_locations(client_ca_file)
        context.verify_mode = ssl.CERT_OPTIONAL
    return context


def certificate_validity_period(file: Path | None) -> tuple[datetime, datetime] | None:
    """Return the start and the end of the period in which all certificates in a PEM file are valid, or None if none can be read."""
    from cryptography import x509  # The fence imports this module, and must start quickly.

    try:
        found = x509.load_pem_x509_certificates(file.read_bytes() if file else b"")
    except (OSError, ValueError):  # Loading the file into a context reports the error.
        return None
    return max(one.not_valid_before_utc for one in found), min(one.not_valid_after_utc for one in found)
