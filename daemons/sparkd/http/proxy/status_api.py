"""Requests an application's stages from the status API of its web UI."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from urllib.parse import quote

import aiohttp

from ...core.entities import Application
from ...core.job_progress import JobProgress, parse_stages
from ...settings import TlsFiles
from . import separation, upstream
from .reverse_proxy import application_web_ui_origin, new_upstream_session

#: The timeout of a whole fetch in seconds. The first request is slow, because Spark then loads the status API's classes.
TIMEOUT_S = 15.0
#: Only this many bytes of a response are parsed, because parsing blocks the leader's event loop.
PARSED_BYTES = 512 * 1024
#: The rest is read and discarded up to this size, because Spark logs a stack trace if a client disconnects during a response.
READ_BYTES = 16 * 1024 * 1024
#: Each HTTP chunk costs CPU time, even if it has only one byte. Spark's chunks have several KiB.
READ_CHUNKS = 4096


async def fetch_stages(tls: TlsFiles | None, application: Application, statuses: Sequence[str]) -> JobProgress:
    """Return the stages that have one of these statuses, or the reason why they are unavailable."""
    try:
        async with asyncio.timeout(TIMEOUT_S):
            return await _request_stages(tls, application, statuses)
    except TimeoutError:
        return JobProgress(problem="the driver is not responding")
    except separation.WrongApplication:
        return JobProgress(problem="Spark's UI does not report this application")
    except aiohttp.ClientConnectorCertificateError:
        return JobProgress(problem="Spark's UI has an invalid certificate")
    except (aiohttp.ClientError, OSError):
        return JobProgress(problem="the leader cannot reach Spark's UI")
    except ValueError:
        return JobProgress(problem="Spark's UI sent an invalid response")


async def _request_stages(tls: TlsFiles | None, application: Application, statuses: Sequence[str]) -> JobProgress:
    origin = application_web_ui_origin(application.description)
    context = upstream.application_tls_context(tls) if tls else None
    if context is not None:
        async with new_upstream_session() as session:
            origin = await upstream.discover_https_origin(session, origin)
    async with new_upstream_session(separation.build_single_connection_guard()) as session:
        await separation.verify_application_id(session, origin, context, application.id)
        url = f"{origin}/api/v1/applications/{quote(application.id, safe='')}/stages"
        query = [("status", status) for status in statuses]
        async with session.get(url, params=query, allow_redirects=False, ssl=context or True) as response:
            if response.status != 200:
                return JobProgress(problem=f"Spark's UI responded with HTTP {response.status}")
            return await _read_stages(response.content)


async def _read_stages(content: aiohttp.StreamReader) -> JobProgress:
    body = bytearray()
    size = 0
    for _ in range(READ_CHUNKS):
        chunk, _ = await content.readchunk()
        body += chunk[: PARSED_BYTES - len(body)]
        size += len(chunk)
        if content.at_eof() or size >= READ_BYTES:
            break
    return parse_stages(bytes(body), complete=content.at_eof() and size == len(body))
