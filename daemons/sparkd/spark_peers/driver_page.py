"""Read a driver's Spark version from its web UI.

Unlike the probe in detect_version.py, this leaves no exception in the driver's log. The UI is available only after the driver registers.

Source: org.apache.spark.status.api.v1.ApiRootResource (/api/v1/version).
"""

from __future__ import annotations

import asyncio
import json
import re
import time
from collections.abc import Collection
from http import HTTPStatus
from urllib.parse import urlsplit

from ..settings import TlsFiles

#: All in seconds. OPEN_S is how long a SparkContext may take to start its UI on a busy host, AGAIN_S is the poll interval, and CONNECT_S
#: and ANSWER_S are the connect and read timeouts.
OPEN_S, AGAIN_S, CONNECT_S, ANSWER_S = 120.0, 0.25, 3.0, 60.0
#: The web UI responds with this text until the SparkContext has started (org.apache.spark.ui.SparkUI).
STARTING = b"starting up"
#: Number of unexpected responses to tolerate while the UI switches from its startup page to the real pages.
ODD = 10
ANSWER_LIMIT = 4096  # Maximum bytes read from a response.
_VERSION = re.compile(r"([0-9]{1,4}\.[0-9]{1,4})(?:\..*)?")


def queryable_web_ui_port(web_ui: str, tls: TlsFiles | None = None) -> int:
    """Return the port in a driver's web UI URL, or 0 if the master cannot query that URL. An https:// URL requires `tls`."""
    try:
        parts = urlsplit(web_ui)
        default = {"http": 80, "https": 443 if tls else 0}.get(parts.scheme)
        return (parts.port or default) if default and parts.hostname else 0
    except ValueError:
        return 0


async def fetch_spark_version_from_web_ui(
    host: str, port: int, lines: Collection[str], tls: TlsFiles | None = None, https: bool = False
) -> str:
    """Return the Spark minor version that a driver's web UI reports, or "" if it is unavailable or not in `lines`.

    `host` must be the source address of the driver's TCP connection. Do not pass the host name from the driver's registration. Any
    unauthenticated client can choose that name, and could then make the master send HTTP requests to any host. For the same reason, only
    the port is taken from a redirect to HTTPS. `tls` holds the master's CA and client certificate, and `https` says that `port` uses TLS.
    """
    import aiohttp  # Imported lazily, because most masters never call this function.

    from ..http.proxy.upstream import application_tls_context

    try:
        context = await asyncio.to_thread(application_tls_context, tls) if tls else None
    except OSError:
        return ""
    end, odd = time.monotonic() + OPEN_S, 0
    async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(None, sock_connect=CONNECT_S, sock_read=ANSWER_S)) as session:
        while time.monotonic() < end and odd <= ODD:
            url = f"{'https' if https else 'http'}://{f'[{host}]' if ':' in host else host}:{port}/api/v1/version"
            try:
                async with session.get(url, allow_redirects=False, ssl=context or True) as answer:
                    location = answer.headers.get("Location", "")
                    if not https and location.startswith("https://") and queryable_web_ui_port(location, tls):
                        https, port = True, queryable_web_ui_port(location, tls)
                        continue
                    text = await answer.content.read(ANSWER_LIMIT)
                    if answer.status == HTTPStatus.OK and (found := _parse_minor_version(text)):
                        return found if found in lines else ""
                    odd += STARTING not in text
                    if answer.status in (HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN):
                        return ""
            except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError):
                return ""  # The UI binds its port before the driver registers, so retrying would not help.
            except aiohttp.ClientError:
                # The host may be overloaded, so try again. With TLS 1.3, a rejected client certificate also causes this error.
                odd += https
            await asyncio.sleep(AGAIN_S)
    return ""


def _parse_minor_version(text: bytes) -> str:
    try:
        version = json.loads(text)["spark"]
    except (ValueError, KeyError, TypeError, RecursionError):
        return ""
    match = _VERSION.fullmatch(version) if isinstance(version, str) else None
    return match[1] if match else ""
