"""Decide whether a run may replace the users file of a cluster with separate users. No I/O.

`before` has the text of each master's current file, and `after` is the new text.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from ....module_utils.formatting import to_single_line
from ....module_utils.sparkd.config import users as users_file
from ....module_utils.sparkd.core.ownership import CONNECT, CONNECT_USER, run_as_user_name
from .web_logins import BUILT_IN

#: The maximum number of applications and drivers that a message lists.
LISTED = 50


def require_all_masters_for_change(before: Sequence[str], after: str, absent: Sequence[str]) -> None:
    """Raise ValueError if the users change while the masters in `absent` are not in the run."""
    if absent and any(set(text.split()) != set(after.split()) for text in before or [""]):
        raise ValueError(
            f"spark_web_users differs from the deployed users, but this run does not include {', '.join(absent)}, which would keep "
            "accepting the old credentials. No user was changed. Run site.yml on all masters. Repair or remove unreachable masters first."
        )


def find_revoked_users(before: Sequence[str], after: str, only_removed: bool = False) -> set[str]:
    """Return the users that are removed, or whose secret or account changes. site.yml itself restarts the Connect servers."""
    new = {name: (user.secret, user.account) for name, user in users_file.parse_users_file(after).users.items() if user.secret}
    old = (
        user
        for text in set(before)
        for user in users_file.parse_users_file(text).users.values()
        if user.secret and user.name != CONNECT_USER
    )
    return {user.name for user in old if user.name not in new or (not only_removed and new[user.name] != (user.secret, user.account))}


def describe_removal_of_all_users(before: Sequence[str], after: str) -> str:
    """Describe a change that removes all listed users, or return an empty string. A missing inventory file causes such a change."""
    unlisted = {*BUILT_IN, "admin"}
    if users_file.parse_users_file(after).users.keys() <= unlisted and (names := sorted(find_revoked_users(before, after) - unlisted)):
        return (
            f"spark_web_users is empty, so this run removes all {len(names)} users, such as {names[0]}. Their secrets and uids cannot be "
            "restored. Check that the inventory is complete."
        )
    return ""


def unrevoked_connect_token_warning(before: Sequence[str], after: str) -> str:
    """Return a warning if a user loses the grant `connect` or a secret while the Connect token, which all clients share, stays valid."""
    new = users_file.parse_users_file(after).users
    for old in (users_file.parse_users_file(text).users for text in set(before)):
        if CONNECT_USER in old.keys() & new.keys() and old[CONNECT_USER].secret == new[CONNECT_USER].secret:
            granted = {name: user.secret for name, user in old.items() if CONNECT in user.grants}
            if names := [name for name, _ in granted.items() - {(one.name, one.secret) for one in new.values() if CONNECT in one.grants}]:
                return (
                    f"The Spark Connect token that {', '.join(sorted(names))} had is still valid. To replace it, which restarts the "
                    f"Connect servers, add `{CONNECT_USER}: {{generation: N}}` to spark_web_users with a higher N, and run site.yml."
                )
    return ""


def describe_revoked_users_work(names: set[str], pages: Sequence[Mapping[str, Any]]) -> str:
    """Describe the work of the named users, or return an empty string if they have none. `pages` has each master's preflight probe."""
    leaders = [page for page in pages if page and page["status"] == "ALIVE"]
    if names and not leaders:
        return (
            f"This run revokes the credentials of {', '.join(sorted(names))}, which ends their work. That work is unknown, because "
            "no master has reported the status ALIVE to preflight."
        )
    owners = {item: run_as_user_name(owner) for leader in leaders for item, owner in leader["owners"].items()}
    lost = [f"{to_single_line(item)} ({owner})" for item, owner in owners.items() if owner in names]
    more = f" and {len(lost) - LISTED} more" if len(lost) > LISTED else ""
    return f"This run revokes the credentials of users, which ends this work: {', '.join(lost[:LISTED])}{more}." if lost else ""
