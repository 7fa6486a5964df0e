"""CSRF and DNS rebinding protection. A request that changes state must come from the UI's own pages or a non-browser client. No I/O.

A kill button is a plain form, as in Spark. Another site could host the same form, and a visitor's browser would send it from inside the
network (CSRF). Browsers identify the sending site with Sec-Fetch-Site (W3C Fetch Metadata; only for https and loopback) and Origin
(RFC 6454; on every POST).

An attacker's site can also point its own DNS name at this host after its page has loaded (DNS rebinding). Origin and Host then match, and
the CSRF check passes. The Host header must therefore be a known name of this host. IP addresses, localhost and names without a dot are
always accepted, because an attacker cannot register them in public DNS.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from ipaddress import ip_address
from typing import Literal
from urllib.parse import urlsplit

from .formatting import truncate_with_ellipsis


def cross_site_error(headers: Mapping[str, str], public_url: str = "") -> str | None:
    """Return the reason to reject a POST as a cross-site request, or None to accept it.

    The request's Origin (or Referer) must match one of the following:

    - The Host header.
    - The X-Forwarded-Host header, because Host may be an internal name behind a proxy. Another site cannot forge this header: the browser
      would first require a CORS preflight, which this server never approves.
    - The host of `public_url` (spark.ui.reverseProxyUrl), for proxies that do not send X-Forwarded-Host.
    """
    site = headers.get("Sec-Fetch-Site")
    if site is not None and site != "same-origin":
        return f"The request comes from another site (Sec-Fetch-Site: {truncate_with_ellipsis(site, 40)})."
    sender = headers.get("Origin") or headers.get("Referer")
    if sender is None:
        return None  # The client is not a browser.
    try:
        host = urlsplit(sender).netloc.lower()
    except ValueError:
        host = ""
    own = {value.strip().lower() for name in ("Host", "X-Forwarded-Host") for value in headers.get(name, "").split(",")}
    public = urlsplit(public_url)
    own.add(public.netloc.lower().removesuffix(":443" if public.scheme == "https" else ":80"))  # Browsers omit the default port.
    return None if host and host in own else f"The request comes from another site ({truncate_with_ellipsis(sender, 100)})."


def host_to_check_for_dns_rebinding(headers: Mapping[str, str]) -> str:
    """Return the name in the Host header if it must be checked for DNS rebinding.

    Return "" if no check is needed: the client is not a browser, or the host is an IP address or a name without a dot.
    """
    if not any(name in headers for name in ("Origin", "Referer", "Sec-Fetch-Site")):
        return ""
    try:
        host = (urlsplit(f"//{headers.get('Host', '')}").hostname or "").rstrip(".")
    except ValueError:
        return "?"
    if "." not in host or host.endswith(".localhost"):
        return "?" if not host else ""
    try:
        ip_address(host)
    except ValueError:
        return host
    return ""


def is_known_host(host: str, names: Collection[str]) -> bool:
    """Return whether `host` matches any of the names. A name such as ".example.org" matches all its subdomains."""
    known = {name.lower().rstrip(".") for name in names}
    return host in known or any(name.startswith(".") and host.endswith(name) for name in known)


def unknown_host_error(host: str) -> str:
    """Return the error message for a POST that was sent to an unknown host name."""
    return (
        f"The request was sent to {truncate_with_ellipsis(host, 100)}, which is not a known name of this host. "
        "Use the host's own name or address, or add the name to spark.sparkd.ui.allowedHosts."
    )


def may_decommission(rule: Literal["DENY", "LOCAL", "ALLOW"], remote: str | None, headers: Mapping[str, str]) -> bool:
    """Return whether this source may decommission hosts (spark.master.ui.decommission.allow.mode).

    LOCAL allows only loopback clients, and rejects requests that a proxy on this host has forwarded.
    """
    if rule != "LOCAL":
        return rule == "ALLOW"
    if any(name in headers for name in ("Forwarded", "X-Forwarded-For", "X-Real-Ip", "Via")):
        return False
    try:
        address = ip_address((remote or "").partition("%")[0])
    except ValueError:
        return False
    mapped = getattr(address, "ipv4_mapped", None)
    return (mapped or address).is_loopback
