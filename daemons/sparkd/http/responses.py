"""Helpers shared by the HTTP handlers: JSON responses, and request body parsing with size and time limits."""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from aiohttp import web

from ..coordination.api import RECORD_LIMIT, MasterAddress
from ..core.values import Epoch, Json
from .interfaces import MasterInterface
from .pacing import get_or_create_pacer
from .steps import Steps, run_as_single_step

#: Hard limit for a request body in bytes, regardless of configuration. JSON escaping can double the size of a record.
BODY_LIMIT = 2 * RECORD_LIMIT
REST_LIMIT = "spark.master.rest.maxRequestBodySize"
#: Timeout in seconds for receiving a request body.
BODY_TIMEOUT_S = 20.0

NO_STORE = {"Cache-Control": "no-store"}

Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]


def build_after_commit_handler(daemon: MasterInterface, make: Callable[[web.Request], web.Response]) -> Handler:
    """Return a handler that builds a response with `make`, and delays the response until the cluster state is saved in the state store."""

    async def handle_request(request: web.Request) -> web.Response:
        return await get_or_create_pacer(request.app).build_response_and_await_commit(
            daemon, lambda: run_as_single_step(partial(make, request)), limited=False
        )

    return handle_request


def build_stepwise_after_commit_handler(daemon: MasterInterface, make: Callable[[web.Request], Steps[web.Response]]) -> Handler:
    """Respond as `build_after_commit_handler` does, without blocking the event loop.

    `make` is a generator that builds the response incrementally.
    """

    def build_unless_disconnected(request: web.Request) -> Steps[web.Response]:
        if request.transport is None:
            # The client disconnected while its request was queued. Skip building the response, so that queued requests are served sooner.
            return web.Response(status=503)
        return (yield from make(request))

    async def handle_request(request: web.Request) -> web.Response:
        return await get_or_create_pacer(request.app).build_response_and_await_commit(daemon, partial(build_unless_disconnected, request))

    return handle_request


class BadBody(Exception):
    """A request body or query parameter is invalid. `status` is the HTTP status code to respond with."""

    def __init__(self, status: int, why: str) -> None:
        super().__init__(why)
        self.status = status


def json_response(body: Json, status: int = 200, headers: dict[str, str] | None = None) -> web.Response:
    """Return a JSON response with caching disabled."""
    return web.Response(
        body=json.dumps(body, separators=(",", ":")).encode(),
        status=status,
        content_type="application/json",
        charset="utf-8",
        headers={**NO_STORE, **headers} if headers else NO_STORE,
    )


def address_json(address: MasterAddress | None) -> Json:
    """Return a master's address as a JSON object, or None if there is no address."""
    if address is None:
        return None
    return {"host": address.host, "port": address.port, "url": address.url, "web_ui": address.web_ui, "rest": address.rest}


def epoch_json(epoch: Epoch | None) -> Json:
    """Return an epoch as a JSON object, or None if there is no epoch."""
    return None if epoch is None else {"cluster_id": epoch.cluster_id, "number": epoch.number}


async def read_body(request: web.Request, limit: int, timeout_s: float = BODY_TIMEOUT_S, setting: str = REST_LIMIT) -> bytes:
    """Read the request body. Raises BadBody: 413 above `limit` bytes or BODY_LIMIT, 408 on timeout, 400 if it is truncated.

    `setting` is the property that the error message suggests for raising the limit, or "" if there is none.
    """
    large = f"The request body exceeds the maximum allowed size ({min(limit, BODY_LIMIT)} bytes)."
    if setting and limit < BODY_LIMIT:
        large += f" Adjust {setting} to change the limit."
    elif setting:
        large += " This limit cannot be raised. Put large arguments in a file."
    limit = min(limit, BODY_LIMIT)
    if request.content_length is not None and request.content_length > limit:
        raise BadBody(413, large)
    body = bytearray()
    try:
        if request.content.is_eof():  # The whole body has already arrived, which is the usual case. Skip the cost of setting a timeout.
            body += await request.content.readany()
            if len(body) > limit:
                raise BadBody(413, large)
            return bytes(body)
        async with asyncio.timeout(timeout_s):
            while chunk := await request.content.readany():
                body += chunk
                if len(body) > limit:
                    raise BadBody(413, large)
    except TimeoutError:
        raise BadBody(408, f"The request body did not arrive within {timeout_s:g} s.") from None
    except web.RequestPayloadError as error:
        raise BadBody(400, f"The request body is incomplete: {error}") from None
    return bytes(body)


def _reject_nan_and_infinity(name: str) -> Json:
    raise ValueError(name)


_DECODER = json.JSONDecoder(parse_constant=_reject_nan_and_infinity)


def parse_json(body: bytes) -> Any:
    """Parse a body as JSON. Raises BadBody with a message that never quotes the body, which may contain secrets."""
    try:
        found = _DECODER.decode(body.decode())
        # Python 3.14 parses nesting that is deeper than Python code can traverse. The check raises RecursionError for such a value.
        may_be_too_deep = body.count(b"[") + body.count(b"{") > sys.getrecursionlimit()
        if b"\\u" in body or may_be_too_deep:
            _reject_lone_surrogates(found)
        return found
    except UnicodeDecodeError:
        raise BadBody(400, "The request body is not UTF-8.") from None
    except json.JSONDecodeError as error:
        raise BadBody(400, f"The request body is not JSON: {error.msg} at line {error.lineno} column {error.colno}.") from None
    except (RecursionError, ValueError):  # Caused by deep nesting, huge integers, NaN or lone surrogates.
        raise BadBody(
            400, "The request body is not JSON that can be parsed: it has excessive nesting, a lone surrogate or an invalid number."
        ) from None


def _reject_lone_surrogates(value: Json) -> None:
    """Raise ValueError for strings with lone surrogates, which JSON escapes can produce but UTF-8 cannot encode."""
    if isinstance(value, str):
        value.encode()  # UnicodeEncodeError is a ValueError
    elif isinstance(value, dict):
        for key, item in value.items():
            key.encode()
            _reject_lone_surrogates(item)
    elif isinstance(value, list):
        for item in value:
            _reject_lone_surrogates(item)
