"""HTTP header names that are shared by sparkd's clients, servers and proxies."""

#: Headers that a proxy must not forward: hop-by-hop headers (RFC 9110, 7.6.1), and headers that the proxy sets itself.
HOP = frozenset(
    (
        "connection",
        "keep-alive",
        "proxy-authenticate",
        "proxy-authorization",
        "te",
        "trailer",
        "transfer-encoding",
        "upgrade",
        "host",
        "content-length",
    )
)

#: The submitter's local user name, percent-encoded.
USER_HEADER = "X-Sparkd-User"


def hide_server_versions() -> None:
    """Replace the Server header, in which aiohttp names its own and Python's version, for all servers of this process."""
    from aiohttp import web_response  # Imported lazily, because the REST client does not need aiohttp.

    # The signal on_response_prepare is not enough, because aiohttp does not send it for the response to a malformed request.
    web_response.SERVER_SOFTWARE = "sparkd"  # type: ignore[attr-defined]
