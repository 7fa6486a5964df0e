"""Limits what a proxied page can do with the user's login. Applications control these pages, which share the master's origin. No I/O."""

from __future__ import annotations

import re
from collections.abc import Mapping
from urllib.parse import unquote, urlsplit

#: Headers for the master's own responses. A proxied page can neither frame them nor read them through a window that it opens.
OWN_HEADERS = {"Cross-Origin-Opener-Policy": "same-origin", "X-Frame-Options": "DENY"}
#: Prefixes of the upstream response headers that would affect the master's whole origin or weaken the policy.
_DROPPED = (
    "access-control-",
    "alt-svc",
    "clear-site-data",
    "cross-origin-opener-policy",
    "nel",
    "report-to",
    "reporting-endpoints",
    "service-worker-allowed",
    "strict-transport-security",
    "www-authenticate",
)
#: A directive of a content security policy that makes the browser send POST requests to any URL. A comma separates two policies.
_REPORTING = re.compile(r"(^|[;,])\s*report-(?:uri|to)\b[^;,]*", re.IGNORECASE)


def add_isolation_headers(headers: Mapping[str, str], prefix: str, trusted: bool = False) -> list[tuple[str, str]]:
    """Return the headers of a proxied response, with a policy that allows scripts and forms to send requests only below `prefix`.

    An upstream content security policy is kept, without its reporting directives. Browsers enforce both policies. A `trusted`
    page is sparkd's own. It gets the master's opener policy, which also works in browsers that lack noopener-allow-popups.
    """
    own = f"*:*{urlsplit(prefix).path}/"
    policy = f"connect-src {own}; form-action {own}; frame-src 'none'; object-src 'none'; worker-src 'none'; frame-ancestors 'none'"
    kept = [
        (name, _REPORTING.sub(r"\1", value) if name.lower().startswith("content-security-policy") else value)
        for name, value in headers.items()
        if not name.lower().startswith(_DROPPED)
    ]
    return [
        *kept,
        ("Content-Security-Policy", policy),
        ("Cross-Origin-Opener-Policy", "same-origin" if trusted else "noopener-allow-popups"),
    ]


def is_redirect_within_prefix(location: str, prefix: str) -> bool:
    """Return whether a redirect stays below `prefix`. Browsers do not apply the paths of a content security policy after a redirect."""
    path = unquote(re.split(r"[?#]", location, maxsplit=1)[0])
    if ".." in path or re.search(r"[\\\x00-\x20]", path):
        return False
    return location.startswith(f"{prefix}/") or not re.match(r"/|[^/]*:", path)
