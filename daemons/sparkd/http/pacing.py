"""Limits the total event loop time and memory that a master spends on read requests.

The leader must write to the state store regularly to remain the leader, and those writes run on the event loop that also serves HTTP. A
large response must therefore not block the loop. Each request builds its response in small steps (steps.py). One `Pacer`, shared by the web
UI and the REST API, runs at most one step per event loop iteration.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Awaitable, Callable
from typing import TypeVar

from aiohttp import web

from .interfaces import MasterInterface
from .json_body import BodyTooLarge, Chunks
from .steps import Steps

T = TypeVar("T")

#: Maximum number of responses that are built concurrently. This limits memory, because each build holds a copy of the driver list.
CONCURRENT_BUILDS = 8
#: A response above LARGE_BYTES counts as large. At most LARGE_RESPONSES large responses are built or sent concurrently.
LARGE_BYTES = 2 << 20
LARGE_RESPONSES = 2
#: Seconds that a large response may wait while LARGE_RESPONSES other large responses are in progress. The request then fails with 503.
SLOT_TIMEOUT_S = 30.0
#: A client must read each SEND_BYTES bytes of a response within SEND_TIMEOUT_S seconds, or the master closes the connection.
SEND_BYTES = 256 * 1024
SEND_TIMEOUT_S = 10.0

JSON_HEADERS = {"Content-Type": "application/json; charset=utf-8", "Cache-Control": "no-store"}


class Pacer:
    """Builds the responses to a master's read requests, one small step per event loop iteration, so that the loop is never blocked."""

    def __init__(self) -> None:
        self._turn = asyncio.Lock()
        self._builds = asyncio.Semaphore(CONCURRENT_BUILDS)
        self._large = asyncio.Semaphore(LARGE_RESPONSES)

    async def run_generator_cooperatively(self, steps: Steps[T], limited: bool = True) -> T:
        """Run a generator to completion, alternating with the generators of other requests, and return its result.

        No other task runs between the generator's last step and the return of this method.

        If `limited` is false, the CONCURRENT_BUILDS limit does not apply. Pass false for a generator that has only one step, or if the
        caller never runs more than one generator at a time.
        """
        loop = asyncio.get_running_loop()
        async with self._builds if limited else contextlib.nullcontext():
            while True:
                await self._turn.acquire()
                # Defer the release of the lock to the next event loop iteration. No other request can then run a step in this iteration.
                loop.call_soon(self._turn.release)
                try:
                    next(steps)
                except StopIteration as end:
                    result: T = end.value
                    return result

    async def build_response_and_await_commit(self, daemon: MasterInterface, make: Callable[[], Steps[T]], limited: bool = True) -> T:
        """Build a response with the generator that `make` creates. Return the response once the cluster state is saved in the store.

        While the generator runs, the master may lose leadership or reload its state. The response could then show changes that were never
        saved. In that case, the response is discarded and built again.
        """

        def build_and_check_leadership() -> Steps[tuple[T, bool, bool]]:
            status, cluster = daemon.status(), daemon.cluster()
            result = yield from make()
            return result, cluster is not None, daemon.status() is status and daemon.cluster() is cluster

        while True:
            result, leads, current = await self.run_generator_cooperatively(build_and_check_leadership(), limited)
            if current and (not leads or await daemon.wait_until_stored()):
                return result
            del result

    async def send_json(self, request: web.Request, build: Callable[[int | None], Awaitable[Chunks]]) -> web.StreamResponse:
        """Respond with the JSON body that `build` returns. A large body waits until fewer than LARGE_RESPONSES others are in progress.

        `build` receives the size limit in bytes, or None for no limit. It may raise BodyTooLarge to stop early.
        """
        with contextlib.suppress(BodyTooLarge):
            return web.Response(body=_join_small_body(await build(LARGE_BYTES)), headers=JSON_HEADERS)
        try:
            async with asyncio.timeout(SLOT_TIMEOUT_S):
                await self._large.acquire()
        except TimeoutError:
            message = (
                f"The master sends at most {LARGE_RESPONSES} large responses at a time, and this request waited {SLOT_TIMEOUT_S:g} s. "
                "Retry later, or request less with /json/?summary=true or /sparkd/v1/drivers?limit=1000."
            )
            return web.json_response({"error": message, "retry": True}, status=503, headers={"Retry-After": "5"})
        try:
            if request.transport is None:
                # The client disconnected while it waited, so building the body would be wasted work.
                return web.Response(status=503)
            return await _stream_chunks(request, await build(None))
        finally:
            self._large.release()


PACER = web.AppKey("pacer", Pacer)


def get_or_create_pacer(app: web.Application) -> Pacer:
    """Return the application's pacer. Creates the pacer if the application has none yet."""
    if PACER not in app:
        app[PACER] = Pacer()
    return app[PACER]


def _join_small_body(chunks: Chunks) -> bytes:
    """Join the chunks of a small body. Raises BodyTooLarge if the body exceeds LARGE_BYTES."""
    if sum(map(len, chunks)) > LARGE_BYTES:
        raise BodyTooLarge
    return b"".join(chunks)


async def _stream_chunks(request: web.Request, chunks: Chunks) -> web.StreamResponse:
    """Send a body as fast as the client reads it, with at most one write per event loop iteration. This empties `chunks`."""
    response = web.StreamResponse(headers=JSON_HEADERS)
    response.content_length = sum(map(len, chunks))
    try:
        await response.prepare(request)
        # Reverse the list so that each chunk can be popped and freed once it is sent. Freeing 100 MB in one go would block the event loop.
        chunks.reverse()
        while chunks and request.method != "HEAD":
            chunk = chunks.pop()
            for start in range(0, len(chunk), SEND_BYTES):
                async with asyncio.timeout(SEND_TIMEOUT_S):
                    await response.write(chunk[start : start + SEND_BYTES])
                await asyncio.sleep(0)
    except (TimeoutError, ConnectionError):
        if request.transport is not None:
            request.transport.abort()
    return response
