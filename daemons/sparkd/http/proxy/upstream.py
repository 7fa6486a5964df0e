"""TLS connections from a master to the web UIs of workers, applications and the history server."""

from __future__ import annotations

import functools
import ssl

import aiohttp
from yarl import URL

from ...settings import TlsFiles
from ...util.tls import client_context


@functools.cache
def daemon_tls_context(tls: TlsFiles) -> ssl.SSLContext:
    """Return the context for workers and the history server. It presents the master's certificate."""
    return client_context(tls.ca_file, tls.key_file)


@functools.cache
def application_tls_context(tls: TlsFiles) -> ssl.SSLContext:
    """Return the context for applications. With a CA file, it verifies the issuer of the certificate but not the host name.

    A driver may run on a laptop, whose address is unknown when the certificate is issued. Requests to applications carry no credentials.
    """
    context = client_context(tls.ca_file, tls.key_file)
    context.check_hostname = tls.ca_file is None
    return context


async def discover_https_origin(session: aiohttp.ClientSession, origin: str) -> str:
    """Return the HTTPS origin to which Spark's HTTP port redirects, or else `origin`. Raises aiohttp.ClientError, TimeoutError.

    Only the port is taken from the redirect, so that an application cannot direct the master to another host.
    """
    if not origin.startswith("http://"):
        return origin
    async with session.get(f"{origin}/", allow_redirects=False) as response:
        location = response.headers.get("Location", "")
    try:
        port = URL(location).port if location.startswith("https://") else None
    except ValueError:
        port = None
    return str(URL(origin).with_scheme("https").with_port(port)) if port else origin
