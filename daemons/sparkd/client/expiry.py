"""Warns on stderr before a client's token or a master's certificate expires."""

from __future__ import annotations

import base64
import contextlib
import functools
import json
import ssl
import sys
import time
from collections.abc import Mapping
from typing import Any

from ..shared.expiry import Lifetime

#: A certificate in the format of `ssl.SSLSocket.getpeercert`.
Certificate = Mapping[str, Any]

#: The topics of this process's warnings. One command may create several clients, and connect to several masters.
_warned: set[object] = set()


def token_lifetime(token: str) -> Lifetime | None:
    """Return a bearer token's lifetime without verifying the token, or None if it has no issue time or no expiry time."""
    try:
        _, payload, _ = token.split(".")
        claims = json.loads(base64.urlsafe_b64decode(payload + "=="))
        return Lifetime(float(claims["iat"]), float(claims["exp"]))
    except (ValueError, KeyError, TypeError, OverflowError):
        return None


def warn_about_token(lifetime: Lifetime) -> None:
    """Print a warning if a long-lived token expires soon."""
    _warn_once_if_expiring(lifetime, "your token", lifetime, "Ask the cluster's operator for a new token (sparkd token).")


def warn_about_certificates(connection: ssl.SSLSocket | ssl.SSLObject, host: str) -> None:
    """Print a warning if a master's long-lived certificate, or a trusted CA above that certificate, expires soon."""
    certificate = connection.getpeercert()
    if not certificate:  # The caller's context does not verify certificates.
        return
    # The masters' certificates have one issuer and usually expire together, so one warning covers them all.
    topic = certificate["issuer"]
    # The CAs come first, because a renewal cannot extend a certificate beyond its CA.
    for issuer in _trusted_issuer_chain(certificate, connection.context):
        advice = "Ask the cluster's operator to replace the CA, and for a new client bundle."
        _warn_once_if_expiring(topic, f"the CA certificate that verifies the master {host}", _certificate_lifetime(issuer), advice)
    advice = "Ask the cluster's operator to renew the certificates (site.yml)."
    _warn_once_if_expiring(topic, f"the certificate of the master {host}", _certificate_lifetime(certificate), advice)


def _trusted_issuer_chain(certificate: Certificate, context: ssl.SSLContext) -> list[Certificate]:
    """Return the context's CAs from the certificate's issuer to the root."""
    authorities = _authorities_by_subject(context)
    issuers: list[Certificate] = []
    issuer = authorities.get(certificate["issuer"])
    while issuer is not None and issuer not in issuers:
        issuers.append(issuer)
        issuer = authorities.get(issuer["issuer"])
    return issuers


# The system's trust store is too large to decode for every connection.
@functools.lru_cache(maxsize=1)
def _authorities_by_subject(context: ssl.SSLContext) -> Mapping[object, Certificate]:
    """Return the context's CAs. If a CA has several certificates, the result has the certificate that expires last."""
    by_expiry = sorted(context.get_ca_certs(), key=lambda authority: _certificate_lifetime(authority).end_s)
    return {authority["subject"]: authority for authority in by_expiry}


def _certificate_lifetime(certificate: Certificate) -> Lifetime:
    return Lifetime(ssl.cert_time_to_seconds(certificate["notBefore"]), ssl.cert_time_to_seconds(certificate["notAfter"]))


def _warn_once_if_expiring(topic: object, credential: str, lifetime: Lifetime, advice: str) -> None:
    if topic in _warned or not lifetime.is_long_lived or not lifetime.expires_soon(time.time()):
        return
    _warned.add(topic)
    expiry = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(lifetime.end_s))
    with contextlib.suppress(OSError, ValueError):  # A closed stderr must not fail the request.
        print(f"warning: {credential} expires on {expiry}. {advice}", file=sys.stderr, flush=True)
