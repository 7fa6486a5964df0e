"""Query a ZooKeeper server with `srvr`, the only four-letter command that it allows by default (4lw.commands.whitelist)."""

from __future__ import annotations

import asyncio
import contextlib
import ssl
from typing import NamedTuple


class Response(NamedTuple):
    """A server's mode, and with TLS the Unix time at which the server's certificate expires."""

    mode: str
    certificate_expiry_s: float | None


async def query_server_mode(host: str, port: int, timeout_s: float, tls: ssl.SSLContext | None) -> str:
    """Return the server's mode, such as leader or read-only. Otherwise return looking (no quorum), forbidden (no `srvr`) or down."""
    return (await query_server_status(host, port, timeout_s, tls)).mode


async def query_server_status(host: str, port: int, timeout_s: float, tls: ssl.SSLContext | None) -> Response:
    """Return the server's mode, as `mode` does, and its certificate's expiry."""
    found = "down"
    expiry_s = None
    with contextlib.suppress(OSError, ValueError, asyncio.LimitOverrunError):
        async with asyncio.timeout(timeout_s):
            reader, writer = await asyncio.open_connection(host, port, ssl=tls)
            try:
                certificate = writer.get_extra_info("peercert")
                expiry_s = ssl.cert_time_to_seconds(certificate["notAfter"]) if certificate else None
                writer.write(b"srvr")
                await reader.readuntil(b"\nMode: ")
                found = (await reader.readline()).decode(errors="replace").strip()
            except asyncio.IncompleteReadError as error:
                found = "forbidden" if b"not in the whitelist" in error.partial else "looking"
            finally:
                writer.close()
            await writer.wait_closed()  # A TLS socket would leak if the event loop stopped first.
    return Response(found, expiry_s)
