"""Restricts a request to the work that its client may see or kill. Another user's work is reported as not existing."""

from __future__ import annotations

from dataclasses import replace

from aiohttp import web

from .. import audit
from ..core import ownership, visibility
from ..core.cluster import Cluster
from ..core.effects import Answer
from ..core.submitter import describe_submitter
from ..core.values import DriverDescription
from ..errors import NotAlive
from .interfaces import MasterInterface
from .responses import BadBody
from .security.access import request_identity

#: The maximum length of a job's name, which every listing shows. Orchestrators join several ids to a name.
JOB_NAME_LIMIT = 1000


def may_read_all_work(request: web.Request) -> bool:
    """Return whether the client may read the work of all users."""
    return ownership.may_read_all_work(request_identity(request))


def visible_cluster(daemon: MasterInterface, request: web.Request) -> Cluster | None:
    """Return the cluster as the client may see it, or None if this master is not the leader."""
    cluster = daemon.cluster()
    return None if cluster is None else visibility.cluster_view_for_client(cluster, request_identity(request))


def may_kill_but_not_read_settings(request: web.Request, owner: str) -> bool:
    """Return whether the client may operate the work of `owner`, but may not read its arguments and settings."""
    client = request_identity(request)
    return ownership.may_kill_or_pause_work(client, owner) and not ownership.is_owner_or_admin(client, owner)


def submission_owner(daemon: MasterInterface, request: web.Request) -> str:
    """Return the owner of the client's submissions and uploads, or "" on a cluster without separate users."""
    if not daemon.settings.separate_users:
        return ""
    user = request_identity(request).user
    return user.name if user is not None else ownership.SHARED_USER


def add_submitter_and_owner(
    daemon: MasterInterface, request: web.Request, description: DriverDescription, claimed: str
) -> DriverDescription:
    """Return a description with its submitter and its owner. `claimed` is the unverified name that the client has sent.

    Raises BadBody for a name that is too long. Only new submissions have that limit, because stored schedules must keep running.
    """
    if len(description.name) > JOB_NAME_LIMIT:
        raise BadBody(400, f"The job's name has {len(description.name)} characters; use at most {JOB_NAME_LIMIT}.")
    name = describe_submitter(request_identity(request).name, claimed, request.remote or "")
    return replace(description, submitted_by=name, owner=submission_owner(daemon, request))


async def kill_driver(
    daemon: MasterInterface, request: web.Request, driver_id: str, give_up: bool = False, repeat_writes: bool = False
) -> Answer:
    """Kill a driver if the client may do so. Raises NotAlive and NotDurable."""
    rejection = _kill_rejection_if_unauthorized(daemon, request, "Driver", driver_id)
    return rejection or await daemon.kill_driver(driver_id, give_up, repeat_writes)


async def give_up_lost_attempts(daemon: MasterInterface, request: web.Request, driver_id: str) -> Answer:
    """Give up a driver's lost attempts if the client may kill the driver. Raises NotAlive and NotDurable."""
    return _kill_rejection_if_unauthorized(daemon, request, "Driver", driver_id) or await daemon.give_up_lost_attempts(driver_id)


async def kill_application(daemon: MasterInterface, request: web.Request, app_id: str) -> Answer:
    """Kill an application if the client may do so. Raises NotAlive and NotDurable."""
    return _kill_rejection_if_unauthorized(daemon, request, "Application", app_id) or await daemon.kill_application(app_id)


def _kill_rejection_if_unauthorized(daemon: MasterInterface, request: web.Request, kind: str, entity_id: str) -> Answer | None:
    client, cluster = request_identity(request), daemon.cluster()
    if ownership.may_administer(client):
        return None
    if cluster is None:
        raise NotAlive(daemon.status(), daemon.leader())
    found = cluster.find_driver(entity_id) if kind == "Driver" else cluster.find_application(entity_id)
    if found is not None and ownership.may_kill_or_pause_work(client, found.description.owner):
        return None
    why = f"{kind} {entity_id[:200]} does not exist, or belongs to another user."
    audit.record("kill", entity_id[:200], "rejected", why)
    return Answer(0, False, why, entity_id)
