"""Users, their roles, and the rules that decide who may do what with a driver or an application. No I/O.

Every protocol asks these functions. Each rule lists what is allowed, so an unknown role or a missing owner is denied.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Protocol

from .scheduling.queues import QUEUE_PROPERTY
from .values import DEFAULT_QUEUE

#: The user whose secret is the cluster's shared Spark secret. Work that was stored without an owner runs as this user.
SHARED_USER = "shared"
#: The user that runs the jobs of the playbooks, such as the word count and the drills.
PLAYBOOK_USER = "spark-ha"
#: The user that runs the Spark Connect servers and their executors.
CONNECT_USER = "spark-connect"
#: An entry of `User.queues` that allows every queue.
ANY_QUEUE = "*"
#: The entries of `User.grants`. Both services show the work of all users.
HISTORY, CONNECT = "history", "connect"
#: Separates the owner from the key in a result of `prefix_key_with_owner`.
SCOPE = "\t"


class Role(StrEnum):
    """What a client may do. A viewer reads everything. A submitter submits, and reads and kills its own work. An operator may do both."""

    VIEWER = "viewer"
    SUBMITTER = "submitter"
    OPERATOR = "operator"


class Client(Protocol):
    """An authenticated client of any protocol."""

    @property
    def name(self) -> str:
        """The user's name, or "" if the client has none."""

    @property
    def role(self) -> Role:
        """The client's role."""

    @property
    def manages(self) -> tuple[str, ...]:
        """The names of the users whose work the client may read and operate as a submitter."""


@dataclass(frozen=True, slots=True)
class User:
    """One line of the users file. Only a user with an account and a secret can run work on a cluster with separate users."""

    name: str
    role: Role
    password_hash: str = field(default="", repr=False)
    account: str = ""
    secret: str = field(default="", repr=False)
    queues: tuple[str, ...] = ()
    grants: tuple[str, ...] = ()
    salt: str = ""  # With separate users, this distinguishes a viewer's credentials from those of a removed user with the same name.
    manages: tuple[str, ...] = ()


def may_administer(client: Client) -> bool:
    """Return whether a client may act on the whole cluster, for example to kill all drivers or to decommission a worker."""
    return client.role is Role.OPERATOR


def may_submit(client: Client) -> bool:
    """Return whether a client may submit drivers and register applications."""
    return client.role in (Role.SUBMITTER, Role.OPERATOR)


def may_read_all_work(client: Client) -> bool:
    """Return whether a client may read the work of all users."""
    return client.role in (Role.VIEWER, Role.OPERATOR)


def may_read_work(client: Client, owner: str) -> bool:
    """Return whether a client may see work that belongs to `owner`, with its logs and its web UI."""
    return may_read_all_work(client) or may_kill_or_pause_work(client, owner)


def may_kill_or_pause_work(client: Client, owner: str) -> bool:
    """Return whether a client may kill work that belongs to `owner`, and run, pause and resume that user's schedules."""
    return is_owner_or_admin(client, owner) or _is_manager_of_owner(client, owner)


def is_owner_or_admin(client: Client, owner: str) -> bool:
    """Return whether a client may change or delete work that belongs to `owner`, and read its arguments, settings and files."""
    return may_administer(client) or _is_owner(client, owner)


def may_open_history_server(client: Client, user: User | None) -> bool:
    """Return whether a client may open the history server. `user` is the client's entry in the users file."""
    return may_read_all_work(client) or (user is not None and HISTORY in user.grants)


def _is_owner(client: Client, owner: str) -> bool:
    return client.role is Role.SUBMITTER and bool(owner) and client.name == owner


def _is_manager_of_owner(client: Client, owner: str) -> bool:
    return client.role is Role.SUBMITTER and bool(owner) and owner in client.manages


def select_allowed_queue(user: User, chosen: str) -> str | None:
    """Return the queue for a user's work, or None if the user may not use the `chosen` queue.

    If no queue was chosen, the result is "" for a user who may use the default queue, and otherwise the user's first queue.
    """
    allowed = user.queues or (DEFAULT_QUEUE,)
    if user.role is Role.OPERATOR or ANY_QUEUE in allowed or (chosen or DEFAULT_QUEUE) in allowed:
        return chosen
    return None if chosen else allowed[0]


class Denied(Exception):
    """A user may not run this work. The message is shown to the user."""


def authorize_new_work(users: Mapping[str, User], owner: str, chosen: str) -> tuple[User, str]:
    """Return the user entry and the queue for new work of `owner`, who chose the queue `chosen`. Raises Denied."""
    user = users.get(owner)
    if user is None and owner == SHARED_USER:
        raise Denied("the user 'shared' may not run work, because spark_shared_secret_enabled is false; submit as a listed user")
    if user is None or not user.secret or not may_submit(user):
        raise Denied(f"the user {owner!r} may not run work; an administrator must give this user the role submitter in spark_web_users")
    queue = select_allowed_queue(user, chosen)
    if queue is None:
        allowed = ", ".join(user.queues or (DEFAULT_QUEUE,))
        raise Denied(f"the user {owner!r} may not use the queue {chosen[:80]!r}; set {QUEUE_PROPERTY} or --queue to one of: {allowed}")
    return user, queue


def run_as_user_name(owner: str) -> str:
    """Return the name of the user whose account and secret run the work of `owner`."""
    # Stored by 0.2.0 or earlier: work without an owner. A cluster without separate users also stores none.
    return owner or SHARED_USER


def prefix_key_with_owner(owner: str, key: str) -> str:
    """Return a form of a request id or a driver's address that cannot equal any key of another user.

    Clients choose these keys, but cannot use the separator in them.
    """
    return key if not key or run_as_user_name(owner) == SHARED_USER else f"{owner}{SCOPE}{key}"


def normalize_email_case(name: str) -> str:
    """Return the form in which names are compared: an e-mail address in ASCII lower case, and any other name unchanged.

    Unicode's rules would equate different addresses, because they turn the Kelvin sign into k.
    """
    return name.encode(errors="surrogatepass").lower().decode(errors="surrogatepass") if "@" in name else name
