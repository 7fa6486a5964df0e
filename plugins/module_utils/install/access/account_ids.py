"""Select the ids of the accounts that own files in shared directories. No I/O."""

from __future__ import annotations

import shlex
from collections.abc import Collection
from dataclasses import dataclass

REPAIR = 'follow "Change an account\'s id" in docs/hosts.md.'


@dataclass(frozen=True)
class AccountId:
    """The id of a "user" or a "group". `variable` sets the id, and `name_variable` names the account."""

    kind: str
    variable: str
    name_variable: str
    default: int


# Distributions allocate system ids upwards from 100, or downwards from 499 or 999. useradd may also continue below the lowest id in use,
# so the submit group, which can be created much later, has the higher id.
SPARK_UID = AccountId("user", "spark_uid", "spark_user", 377)
SPARK_GID = AccountId("group", "spark_gid", "spark_group", 377)
SUBMIT_GID = AccountId("group", "spark_submit_gid", "spark_submit_group", 378)
ALL = (SPARK_UID, SPARK_GID, SUBMIT_GID)


def select_id(account: AccountId, configured: int, existing: Collection[int]) -> int:
    """Return the id for hosts that lack the account, given its ids on the other hosts. With 0, each host allocates an id."""
    if configured:
        return configured
    if not existing:
        return account.default
    return min(existing) if len(set(existing)) == 1 else 0


def id_owner_lookup_command(account: AccountId, number: int) -> str:
    """Return the command that prints the entry of the user or group with an id."""
    return shlex.join(["getent", "passwd" if account.kind == "user" else "group", str(number)])


def parse_id_owner(output: str, number: int) -> str:
    """Return the name of the account in the output of `id_owner_lookup_command`, or an empty string if the id is free."""
    entries = [line.strip().split(":") for line in output.splitlines()]
    return next((entry[0] for entry in entries if entry[2:3] == [str(number)]), "")
