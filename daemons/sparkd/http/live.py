"""Live updates for the web UI, sent as server-sent events (WHATWG HTML, 9.2).

GET /live?since=N      Streams {version, status, masters, name, leader}. Above LISTENERS streams, a client gets 503 and retries.
GET /live/leader       Returns the same fields as JSON. If a master dies, its open pages query this on the other masters to find the leader.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping

from aiohttp import web

from .interfaces import MasterInterface, WorkerInterface
from .ui import formatting as ui_format

#: Maximum number of concurrent streams. Each uses one connection and one task.
LISTENERS = 100
#: Seconds between heartbeat events on a stream while the cluster is unchanged. Heartbeats detect dead connections. They also carry the
#: master's status, which can change without triggering an event, for example when the leader loses contact with ZooKeeper.
BEAT_S = 3.0
#: Minimum seconds between events on a stream, because a busy cluster changes faster than a user can read.
CALM_S = 0.5

EventFactory = Callable[[], Mapping[str, object]]


def build_master_status_event(daemon: MasterInterface) -> dict[str, object]:
    """Return a master's live event: the state version, the status, and the leader's web UI address."""
    leader = daemon.leader()
    return {
        "version": daemon.state_version(),
        "status": str(daemon.status()),
        "masters": masters_fingerprint(daemon),
        "name": f"{daemon.address().host}:{daemon.address().port}",
        "leader": {"name": f"{leader.host}:{leader.port}", "web_ui": ui_format.safe_url(leader.web_ui)} if leader is not None else None,
    }


def masters_fingerprint(daemon: MasterInterface) -> str:
    """Return a string that changes when a master joins or leaves the election.

    The cluster state's version does not change when a master joins or leaves. The browser compares this string to detect such changes.
    """
    return " ".join(sorted(address.url for address in daemon.masters()))


def build_worker_status_event(daemon: WorkerInterface) -> dict[str, object]:
    """Return a worker's live event."""
    return {"version": daemon.state_version(), "status": daemon.state(), "masters": "", "name": daemon.worker_id(), "leader": None}


def add_live_updates_route(
    app: web.Application, make_event: EventFactory, changed: Callable[[int, float], Awaitable[int]], listeners: int = LISTENERS
) -> None:
    """Add /live. `make_event` builds an event, and `changed` waits for a new version. Streams close immediately on shutdown."""
    tasks: set[asyncio.Task[object]] = set()

    async def handle_event_stream(request: web.Request) -> web.StreamResponse:
        if len(tasks) >= listeners:
            return web.json_response(
                {"message": f"The limit of {listeners} live update streams is reached. Retry in a few seconds."},
                status=503,
                headers={"Retry-After": "5", "Cache-Control": "no-store"},
            )
        task: asyncio.Task[object] | None = asyncio.current_task()
        assert task is not None  # noqa: S101 a handler runs in a task
        tasks.add(task)
        try:
            return await _stream_events(request)
        finally:
            tasks.discard(task)

    async def _stream_events(request: web.Request) -> web.StreamResponse:
        since = _parse_version_or_default(request.headers.get("Last-Event-ID"), _parse_version_or_default(request.query.get("since"), -1))
        response = web.StreamResponse(
            headers={
                "Content-Type": "text/event-stream; charset=utf-8",
                "Cache-Control": "no-store",
                "X-Accel-Buffering": "no",  # Stop nginx from buffering the events.
                "X-Content-Type-Options": "nosniff",
            }
        )
        await response.prepare(request)
        try:
            await response.write(b"retry: 1000\n\n")
            while True:
                # `since` is the last version that the browser has seen. Wait for a change only if it equals the current version. A current
                # version below `since` means that the daemon has restarted, so that event is also sent immediately.
                if make_event()["version"] == since:
                    await changed(since, BEAT_S)
                event = make_event()
                await response.write(f"id: {event['version']}\ndata: {json.dumps(event, separators=(',', ':'))}\n\n".encode())
                since = _parse_version_or_default(str(event["version"]), -1)
                await asyncio.sleep(CALM_S)
        except (ConnectionError, asyncio.CancelledError):  # The client disconnected or the daemon is stopping.
            return response

    async def cancel_event_streams(_: web.Application) -> None:
        for task in tuple(tasks):
            task.cancel()

    app.router.add_get("/live", handle_event_stream, allow_head=False)
    app.on_shutdown.append(cancel_event_streams)


def add_leader_route(app: web.Application, daemon: MasterInterface) -> None:
    """Add /live/leader, which reports the current leader.

    Cross-origin reads are allowed, so that a browser tab whose master has died can query the other masters. The response has no job data.
    """

    async def handle_leader_query(_: web.Request) -> web.Response:
        return web.json_response(
            build_master_status_event(daemon), headers={"Cache-Control": "no-store", "Access-Control-Allow-Origin": "*"}
        )

    app.router.add_get("/live/leader", handle_leader_query)


def _parse_version_or_default(text: str | None, otherwise: int) -> int:
    """Parse a version number from a request, or return `otherwise` if it is missing or invalid."""
    return int(text) if text is not None and text.isascii() and text.isdigit() and len(text) < 19 else otherwise
