"""The routes that are open to the role submitter. Every other route responds with 403.

A handler of one of these routes must read the cluster and kill work only through http/scope.py.
"""

from __future__ import annotations

from collections.abc import Collection

from aiohttp import web

from ...core.ownership import may_open_history_server
from .auth import Identity


def _build_route_set(prefix: str, **paths: str) -> frozenset[tuple[str, str]]:
    return frozenset((method, prefix + path) for method, listed in paths.items() for path in listed.split())


WEB = _build_route_set(
    "",
    GET="""/ /app /app/ /driver /driver/ /schedule /schedule/ /live /static/{name} /proxy/{id} /proxy/{id}/{path}
        /logs /logs/ /logs/part /logs/raw /logs/download
        /json /json/ /json/{field} /json/{field}/ /json/lookup/drivers /json/clusterutilization /json/clusterutilization/""",
    POST="""/app/kill /app/kill/ /driver/kill /driver/kill/ /proxy/{id}/{path}
        /schedule/{name}/run /schedule/{name}/pause /schedule/{name}/resume /schedule/{name}/cancel /schedule/{name}/dismiss""",
)
REST = _build_route_set("/v1/submissions/", GET="status/{id}", POST="create kill/{id}") | _build_route_set(
    "/sparkd/v1/",
    GET="""jobs drivers drivers/{id} drivers/{id}/files applications workers explain/{id} logs/{id} progress uploads defaults leader state
        schedules schedules/{name}""",
    POST="""drivers dry-run drivers/{id}/kill applications/{id}/kill
        schedules/{name}/pause schedules/{name}/resume schedules/{name}/runs schedules/{name}/cancel
        schedules/{name}/dismiss schedules/{name}/test-notification""",
    PUT="uploads/{digest} schedules/{name}",
    DELETE="schedules/{name}",
)
_HISTORY = _build_route_set("/history-server", GET="/{path}") | {("GET", "/history-server")}


def denial_reason(request: web.Request, client: Identity, opened: Collection[tuple[str, str]]) -> str:
    """Return why a submitter may not send this request, or "". `opened` is empty on a cluster without separate users."""
    if not opened:
        return "The role submitter needs spark_separate_users (spark.sparkd.separateUsers)."
    resource = request.match_info.route.resource
    route = "GET" if request.method == "HEAD" else request.method, resource.canonical if resource is not None else ""
    if route in _HISTORY:
        why = f"The history server shows the work of all users. {client.name} needs the grant history in spark_web_users."
        return "" if may_open_history_server(client, client.user) else why
    return "" if route in opened else f"This request is not available to {client.name}, who has the role {client.role}."
