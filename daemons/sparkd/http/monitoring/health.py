"""Health endpoints for load balancers, supervisors and operators. Each accepts GET and HEAD and returns 200 or 503 with a JSON body.

On a master, /livez always returns 200, /leader only on the ALIVE leader, and /standby only on a standby. /readyz returns 200 on the leader
and on a standby that is connected to the election.
On a worker, /livez always returns 200, and /readyz returns 200 while the worker is registered with a leader as ALIVE.
"""

from __future__ import annotations

from aiohttp import web

from ...coordination.readiness import has_joined_election
from ...core.states import MasterStatus
from ..interfaces import MasterInterface, WorkerInterface
from ..responses import address_json, epoch_json, json_response


def is_ready(daemon: MasterInterface) -> bool:
    """Return whether a master is the leader, or a standby that can take over."""
    status = daemon.status()
    return status is MasterStatus.ALIVE or (status is MasterStatus.STANDBY and has_joined_election(daemon.coordination_status()))


def add_master_health_routes(app: web.Application, daemon: MasterInterface) -> None:
    """Add /livez, /readyz, /leader and /standby."""

    def health_response(status: MasterStatus, good: bool) -> web.Response:
        body = {
            "status": str(status),
            "epoch": epoch_json(daemon.epoch()),
            "leader": address_json(daemon.leader()),
            "since_ms": daemon.status_since_ms(),
        }
        return json_response(body, 200 if good else 503)

    async def handle_liveness_check(_: web.Request) -> web.Response:
        return health_response(daemon.status(), True)

    async def handle_readiness_check(_: web.Request) -> web.Response:
        return health_response(daemon.status(), is_ready(daemon))

    async def handle_leader_check(_: web.Request) -> web.Response:
        status = daemon.status()
        return health_response(status, status is MasterStatus.ALIVE)

    async def handle_standby_check(_: web.Request) -> web.Response:
        status = daemon.status()
        return health_response(status, status is MasterStatus.STANDBY)

    for path, handler in (
        ("/livez", handle_liveness_check),
        ("/readyz", handle_readiness_check),
        ("/leader", handle_leader_check),
        ("/standby", handle_standby_check),
    ):
        app.router.add_get(path, handler)


def add_worker_health_routes(app: web.Application, daemon: WorkerInterface) -> None:
    """Add /livez and /readyz."""

    def health_response(state: str, good: bool) -> web.Response:
        body = {"status": state, "id": daemon.worker_id(), "epoch": epoch_json(daemon.epoch()), "leader": address_json(daemon.leader())}
        return json_response(body, 200 if good else 503)

    async def handle_liveness_check(_: web.Request) -> web.Response:
        return health_response(daemon.state(), True)

    async def handle_readiness_check(_: web.Request) -> web.Response:
        state = daemon.state()
        return health_response(state, state == "ALIVE")

    app.router.add_get("/livez", handle_liveness_check)
    app.router.add_get("/readyz", handle_readiness_check)
