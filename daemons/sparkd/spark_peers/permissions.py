"""Apply the rules of core/ownership.py to Spark's RPC messages. No I/O. Without separate users, a peer has no user and may do everything.

The gateway checks the message's type. A handler checks the owner immediately before it acts, because a request can wait for a failover.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from .. import audit
from ..config.users import UserList
from ..core import ownership
from ..core.cluster import Cluster
from ..core.ownership import Client, User
from ..rpc.spark import messages as sm
from ..rpc.spark.env import Peer

REMOVED, REPLACED = "the user {} was removed", "the secret of the user {} was replaced; start the job again with the new secret"
#: The rule for each message type. Any other type is denied.
RULES: Mapping[type, Callable[[Client], bool]] = {
    sm.RegisterApplication: ownership.may_submit,
    sm.UnregisterApplication: ownership.may_submit,
    sm.MasterChangeAcknowledged: ownership.may_submit,
    sm.RequestExecutors: ownership.may_submit,
    sm.KillExecutors: ownership.may_submit,
    sm.RequestSubmitDriver: ownership.may_submit,
    sm.RequestDriverStatus: ownership.may_submit,
    sm.RequestKillDriver: ownership.may_submit,
    sm.RequestReadyz: ownership.may_submit,
    sm.RequestKillAllDrivers: ownership.may_administer,
    sm.RequestClearCompletedDriversAndApps: ownership.may_administer,
}


def revocation_reason(user: User, users: UserList) -> str:
    """Return why the secret with which a user connected is no longer valid, or "". A missing entry revokes nothing."""
    if user.name in users.removed:
        return REMOVED.format(user.name)
    return REPLACED.format(user.name) if users.users.get(user.name, user).secret != user.secret else ""


def peer_user_name(peer: Peer) -> str:
    """Return the owner of the work that a peer submits."""
    return peer.user.name if peer.user is not None else ""


def audit_actor(peer: Peer, claimed: str = "") -> audit.Actor:
    """Return a peer's description for the audit log."""
    return audit.Actor(peer.host, peer_user_name(peer), peer.user.role if peer.user is not None else "", "rpc", claimed)


def may_control_application(peer: Peer, cluster: Cluster | None, app_id: str) -> bool:
    """Return whether a peer may send a driver's messages for an application. An unknown application has nothing to protect."""
    known = cluster.find_application(app_id) if cluster is not None else None
    if peer.user is None or known is None or ownership.is_owner_or_admin(peer.user, ownership.run_as_user_name(known.description.owner)):
        return True
    audit.record("control", app_id, "rejected", "the application belongs to another user", audit_actor(peer))
    return False
