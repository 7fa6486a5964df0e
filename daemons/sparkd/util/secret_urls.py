"""Builds the requests to URLs that are secrets, and describes their errors without any part of the URL."""

from __future__ import annotations

import base64
import os
import re
import socket
import ssl
import urllib.error
import urllib.request
from urllib.parse import unquote_to_bytes, urlsplit

#: http.client reports a proxy's rejection of a tunnel only in the text of an OSError. The proxy's own words follow the status.
_TUNNEL_FAILURE = re.compile(r"Tunnel connection failed: ([0-9]{3})\b")


def build_request_with_basic_auth(url: str) -> urllib.request.Request:
    """Return a request that sends the URL's login, if there is one, as basic authentication."""
    parts = urlsplit(url)
    login, _, address = parts.netloc.rpartition("@")
    # Some services reject urllib's own user agent.
    request = urllib.request.Request(parts._replace(netloc=address).geturl(), headers={"User-Agent": "sparkd"})  # noqa: S310 HTTP only
    if login:
        request.add_unredirected_header("Authorization", f"Basic {base64.b64encode(unquote_to_bytes(login)).decode()}")
    return request


def describe_error_without_url(error: object, timeout_s: float) -> str:
    """Return the kind of an error. The exception's own text can contain the URL."""
    match error:
        case urllib.error.HTTPError():
            error.close()
            return f"HTTP {error.code}"
        case urllib.error.URLError():
            return describe_error_without_url(error.reason, timeout_s)
        case TimeoutError():
            return f"no response within {timeout_s:g} s"
        case ssl.SSLError():
            return f"TLS error {error.reason}"
        case socket.gaierror():
            return "the host name cannot be resolved"
        case OSError() if error.errno:
            return os.strerror(error.errno)
        case OSError() if match := _TUNNEL_FAILURE.match(str(error)):
            return f"HTTP {match[1]} from the proxy"
    return "the server or the proxy sent no valid response"
