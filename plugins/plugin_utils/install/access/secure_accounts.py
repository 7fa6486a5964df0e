"""Decide which accounts and group memberships a host of a secure cluster lacks. No I/O."""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass

#: The entries of spark_submit_users at the last run, as lines of the form listed:NAME.
RECORD = "/var/lib/spark-ha/submit-users"


@dataclass(frozen=True)
class Accounts:
    """The wanted accounts. `master` is the name of the masters' user and group, and is empty on a host without a master."""

    submit_group: str
    spark_user: str
    submit_users: Sequence[str] = ()
    master: str = ""
    master_id: int = 0


@dataclass(frozen=True)
class Steps:
    """What a host lacks. `unknown` has the entries of spark_submit_users that have no account on the host."""

    master_group: bool
    master_user: bool
    submit_group: bool
    members: Sequence[str]
    unknown: Sequence[str]


@dataclass(frozen=True)
class Unlisted:
    """The submit group's members that were `deleted` from spark_submit_users, its `other` unlisted members, and RECORD's text if new."""

    deleted: Sequence[str]
    other: Sequence[str]
    record: str | None


def accounts_lookup_command(wanted: Accounts) -> str:
    """Return the command whose output `plan_account_steps` and `find_unlisted_members` read."""
    master = [wanted.master, str(wanted.master_id)] if wanted.master else []
    users, groups = [wanted.spark_user, *wanted.submit_users, *master], [wanted.submit_group, *master]
    recorded = f"test -e {RECORD} && cat {RECORD} && cut -d: -f2 {RECORD} | xargs -r -d '\\n' getent passwd"
    return f"getent passwd {shlex.join(users)}; getent group {shlex.join(groups)}; {recorded}"


def find_unlisted_members(output: str, wanted: Accounts, master_user: str) -> Unlisted:
    """Return the members that spark_submit_users does not list, given the output of `accounts_lookup_command`.

    A former master also has `master_user`.
    """
    entries = [line.strip().split(":") for line in output.splitlines()]
    recorded = {entry[1] for entry in entries if len(entry) == 2 and entry[0] == "listed"}
    gid, names = next((entry[2:] for entry in entries if len(entry) == 4 and entry[0] == wanted.submit_group), ("", ""))
    allowed = {"", wanted.spark_user, master_user, *wanted.submit_users}
    members = set(names.split(",")) - allowed
    # gpasswd cannot remove an account from its primary group. Such an account stays in the record, so that each run reports it.
    primary = {entry[0] for entry in entries if len(entry) == 7 and entry[3] == gid} - allowed
    record = {*wanted.submit_users, *primary}
    text = None if record == recorded else "".join(f"listed:{name}\n" for name in sorted(record))
    return Unlisted(sorted(members & recorded), sorted(members - recorded | primary), text)


def plan_account_steps(output: str, wanted: Accounts) -> Steps:
    """Return the steps that a host needs, given the output of `accounts_lookup_command`. Raises ValueError for a conflicting account."""
    entries = [line.strip().split(":") for line in output.splitlines()]
    users = {entry[0]: entry for entry in entries if len(entry) == 7}
    groups = {entry[0]: entry for entry in entries if len(entry) == 4}
    if wanted.master:
        if wanted.master in (wanted.spark_user, wanted.submit_group):
            raise ValueError(
                f"spark_master_user ({wanted.master}) must differ from spark_user and spark_submit_group. Choose another name."
            )
        _validate_master_uid_or_gid("user", {name: entry[2] for name, entry in users.items()}, wanted)
        _validate_master_uid_or_gid("group", {name: entry[2] for name, entry in groups.items()}, wanted)
    group = groups.get(wanted.submit_group)

    def is_submit_group_member(name: str) -> bool:
        return group is not None and (name in group[3].split(",") or (name in users and users[name][3] == group[2]))

    # The masters' user is a member, because sparkd reads spark-defaults.conf.
    members = [wanted.spark_user, *filter(None, [wanted.master]), *(name for name in wanted.submit_users if name in users)]
    return Steps(
        master_group=bool(wanted.master) and wanted.master not in groups,
        master_user=bool(wanted.master) and wanted.master not in users,
        submit_group=group is None,
        members=[name for name in dict.fromkeys(members) if not is_submit_group_member(name)],
        unknown=[name for name in wanted.submit_users if name not in users and name not in members],
    )


def _validate_master_uid_or_gid(kind: str, ids: dict[str, str], wanted: Accounts) -> None:
    number = str(wanted.master_id)
    if others := [name for name, found in ids.items() if found == number and name != wanted.master]:
        raise ValueError(
            f"spark_master_uid is {number}, but the {kind} {others[0]} already has this id on this host. "
            "Set spark_master_uid to a number that is free as a user id and as a group id on all masters."
        )
    if (found := ids.get(wanted.master, number)) != number:
        raise ValueError(
            f"spark_master_uid is {number}, but the {kind} {wanted.master} has the id {found} on this host. "
            f"Set spark_master_uid to {found} if all masters use that id, or set spark_master_user to an unused name."
        )
