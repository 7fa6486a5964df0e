"""Build the shell queries for a host's packages and accounts, and parse their output."""

import shlex
from dataclasses import dataclass


@dataclass(frozen=True)
class Account:
    """The attributes of a service account that this project creates. With the id 0, the host allocates an id."""

    user: str
    group: str
    comment: str
    home: str
    shell: str
    uid: int = 0
    gid: int = 0


def account_lookup_command(user: str, group: str) -> str:
    """Return the command that prints the passwd entry of a user and the entry of a group."""
    return f"getent passwd {shlex.quote(user)}; getent group {shlex.quote(group)}"


def has_expected_account(output: str, user: str, group: str, comment: str, home: str, shell: str) -> bool:
    """Return whether the output of `account_lookup_command` shows the user with exactly these attributes."""
    entries = [line.strip().split(":") for line in output.splitlines()]
    gids = [entry[2] for entry in entries if len(entry) == 4 and entry[0] == group]
    return any(entry[0] == user and entry[3:] == [gid, comment, home, shell] for entry in entries for gid in gids)


def plan_account_steps(output: str, account: Account, is_ours: bool | None) -> list[str]:
    """Return the steps that an account needs, given the output of `account_lookup_command`.

    The steps are "group" (create the group), "create", "correct" and "join" (add the group to the user's supplementary groups).
    "correct" resets the account's attributes, and applies only to an account that this project created (``is_ours``). If ``is_ours`` is
    None, an account counts as created by this project when its passwd comment equals ``account.comment``.
    """
    entries = [line.strip().split(":") for line in output.splitlines()]
    user = next((entry for entry in entries if len(entry) == 7 and entry[0] == account.user), None)
    group = next((entry for entry in entries if len(entry) == 4 and entry[0] == account.group), None)
    steps = [] if group else ["group"]
    if user is None:
        return [*steps, "create"]
    if is_ours or (is_ours is None and account.comment and user[4] == account.comment):
        return (
            []
            if has_expected_account(output, account.user, account.group, account.comment, account.home, account.shell)
            else [*steps, "correct"]
        )
    is_member = group is not None and (user[3] == group[2] or account.user in group[3].split(","))
    return steps if is_member else [*steps, "join"]
