"""Decide which role and secrets a client bundle gets."""

from dataclasses import dataclass, field

from ...module_utils.sparkd.config import users as users_file
from ...module_utils.sparkd.core.ownership import CONNECT, CONNECT_USER, Role, User


@dataclass(frozen=True)
class Access:
    """`secret` is a Spark secret, and `connect` is the secret from which the Connect token derives. Both may be empty."""

    role: str
    secret: str = field(default="", repr=False)
    connect: str = field(default="", repr=False)
    user: User | None = None


def find_listed_user(name: str, users: str) -> User | None:
    """Return a name's entry in the masters' users file, if it has one. Raises ValueError for a removed user."""
    listed = users_file.parse_users_file(users)
    if (stored := listed.canonical_user_name(name)) in listed.removed:
        raise ValueError(f"client_name is {name}, but this user was removed. Add it to spark_web_users, or choose another name.")
    return listed.users.get(stored)


def select_user_role_and_secrets(name: str, role: str, users: str) -> Access:
    """Return a name's access to a cluster with separate users, given the masters' users file. Raises ValueError.

    A listed user gets the listed role, unless `role` is viewer. Any other name can only be a viewer.
    """
    user = find_listed_user(name, users)
    if user is None:
        if role != Role.VIEWER:
            raise ValueError(
                f"client_name is {name}, but the masters have no such user. Add it to spark_web_users and run site.yml, pass "
                "-e client_name=USER, or pass -e client_role=viewer for a token that only reads."
            )
        return Access(role)
    if role == Role.VIEWER and user.role is Role.SUBMITTER:
        raise ValueError(f"client_role is viewer, but {name} is a submitter and may not read other users' work. Omit client_role.")
    if Role.VIEWER in (role, user.role):
        return Access(Role.VIEWER.value, user=user)
    servers = users_file.parse_users_file(users).users.get(CONNECT_USER)
    return Access(user.role.value, user.secret, servers.secret if servers and CONNECT in user.grants else "", user)
