"""Decide which commands give a host the accounts of separate users. The caller supplies the lookups, so this module does no I/O."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from grp import struct_group
from pwd import struct_passwd

#: The passwd comment that identifies the accounts that this project creates.
COMMENT = "Apache Spark job account"
HOMES = "/var/lib/spark-users"
NO_LOGIN = "/usr/sbin/nologin"

Command = list[str]


@dataclass(frozen=True)
class Account:
    """A user's account. `uid` is 0 for an existing account. `readers` is a group that may also read the private files."""

    user: str
    name: str
    uid: int = 0
    readers: str = ""


@dataclass(frozen=True)
class Host:
    """Looks up a host's users and groups by name or by id, and the ids of all groups of a user."""

    user: Callable[[str | int], struct_passwd | None]
    group: Callable[[str | int], struct_group | None]
    groups_of: Callable[[struct_passwd], Collection[int]]


def account_creation_commands(host: Host, account: Account, retired: Collection[int]) -> list[Command]:
    """Return the commands that create an account. Raises ValueError if its name or its id is taken."""
    name, uid, commands = account.name, account.uid, []
    user, group = host.user(name), host.group(name)
    if user and user.pw_uid in retired and user.pw_gecos == COMMENT:
        # The account of a removed user with the same name keeps its uid and its files under another name.
        old = f"spark-removed-{user.pw_uid}"
        commands += [["groupmod", "--new-name", old, name]] if group else []
        commands += [["usermod", "--login", old, "--home", f"{HOMES}/{old}", "--move-home", name]]
        user, group = None, None
    for kind, entries in (("user", (user, host.user(uid))), ("group", (group, host.group(uid)))):
        for entry in filter(None, entries):
            if (entry[0], entry[2]) != (name, uid):
                raise ValueError(
                    f"spark_web_users, {account.user} needs the {kind} {name} with the id {uid}, but this host has the {kind} {entry[0]} "
                    f"with the id {entry[2]}. Delete that {kind}, or give the user another name or an existing account. Before the first "
                    "deployment with users, you can change spark_users_first_uid. If all masters were lost, run site.yml -e @BACKUP."
                )
    if not group:
        commands.append(["groupadd", "--system", "--gid", str(uid), name])
    if not user:
        # The password hash "*" disables password logins. A system account gets no subordinate ids.
        identity = ["--system", "--no-log-init", "--uid", str(uid), "--gid", str(uid), "--comment", COMMENT, "--password", "*"]
        home = ["--create-home", "--home-dir", f"{HOMES}/{name}", "--key", "HOME_MODE=0700", "--key", "UMASK=077"]
        commands.append(["useradd", *identity, *home, "--shell", "/bin/bash", name])
    return commands


def removed_user_lock_commands(host: Host, retired: Collection[int]) -> list[Command]:
    """Return the commands that disable the created accounts of removed users, because a job can install an ssh key in its home."""
    users = [user for user in map(host.user, retired) if user and user.pw_gecos == COMMENT and user.pw_shell != NO_LOGIN]
    return [["usermod", "--expiredate", "1", "--shell", NO_LOGIN, user.pw_name] for user in users]


def select_usable_accounts(host: Host, accounts: Sequence[Account], daemons: Collection[str], required: bool) -> list[Account]:
    """Return the accounts without the existing accounts that the host lacks. Raises ValueError if an account would not isolate its user.

    `daemons` has the names of the daemons' users and groups. `required` is true on a worker, which needs every account.
    """
    services = [user for user in map(host.user, daemons) if user]
    owners = {0: "root"} | {user.pw_uid: f"the daemon account {user.pw_name}" for user in services}
    owners |= {account.uid: f"the user {account.user}" for account in accounts if account.uid}
    closed = {0, *(user.pw_gid for user in services), *(group.gr_gid for group in map(host.group, daemons) if group)}
    missing = set()
    for account in (account for account in accounts if not account.uid):
        where, user = f"spark_web_users, {account.user}: the account {account.name}", host.user(account.name)
        fix = "or remove `account` so that site.yml creates an account for this user."
        if user is None:
            if required:
                raise ValueError(f"{where} does not exist on this worker. Create it on all workers, {fix}")
            missing.add(account)
        elif user.pw_uid in owners or user.pw_gecos == COMMENT:
            owner = owners.get(user.pw_uid, "a removed user")
            raise ValueError(f"{where} has the uid {user.pw_uid}, which belongs to {owner}. Choose another account, {fix}")
        elif gids := closed.intersection(host.groups_of(user)):
            group = (host.group(min(gids)) or [min(gids)])[0]
            raise ValueError(
                f"{where} is in the group {group}, so its jobs could read the daemons' secrets. Remove it from the group, {fix}"
            )
        else:
            owners[user.pw_uid] = f"the user {account.user}"
    return [account for account in accounts if account not in missing]


def group_membership_commands(
    host: Host, accounts: Sequence[Account], jobs_group: str, submit_group: str, spark_user: str
) -> list[Command]:
    """Return the commands that make the accounts the only members of the jobs group, and remove them from the submit group.

    Members of the submit group can read the shared secret. The launcher's role manages the membership of `spark_user`. Raises ValueError.
    """
    jobs, submit = host.group(jobs_group), host.group(submit_group) if submit_group else None
    members = set(jobs.gr_mem if jobs else ())
    wanted = {account.name for account in accounts} | (members & {spark_user})
    commands = [["groupadd", "--system", jobs_group]] if wanted and not jobs else []
    commands += [["gpasswd", "--members", ",".join(sorted(wanted)), jobs_group]] if wanted != members else []
    for account in accounts:
        if submit and account.name in submit.gr_mem:
            commands.append(["gpasswd", "--delete", account.name, submit_group])
        elif submit and not account.uid and (user := host.user(account.name)) and submit.gr_gid in host.groups_of(user):
            raise ValueError(
                f"spark_web_users, {account.user}: the account {account.name} is in the group {submit_group}, so its jobs could read the "
                "shared secret. Remove it from the group."
            )
    return commands
