"""Collect the revocations and the former users that the masters and a backup have. No I/O."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterable, Mapping
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.backup import file as backup_file
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.config import users as users_file
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.coordination import backup as records_file
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.core import codec, revocations


def parse(*texts: str) -> dict[str, revocations.Revocation]:
    """Return the revocations in JSON lists by record id. Expired ones are kept, so that the result does not depend on the time."""
    known: dict[str, revocations.Revocation] = {}
    for text in filter(None, texts):
        with contextlib.suppress(ValueError, TypeError):  # The master that has a damaged file logs the error.
            revocations.merge(known, [codec.decode(revocations.Revocation, record) for record in json.loads(text)], 0)
    return known


def merged(*texts: str) -> str:
    """Return the revocations of several JSON lists as one list, or an empty string if there are none."""
    records = [codec.encode(one) for _, one in sorted(parse(*texts).items())]
    return json.dumps(records) if records else ""


def login_names(known: Iterable[Mapping[str, str]]) -> set[str]:
    """Return the names that are or were in spark_web_users, given the hosts' secrets."""
    names: set[str] = set()
    for host in known:
        listed = users_file.parse(host.get("users", ""))
        names |= listed.removed | (listed.users.keys() - ({"admin"} if host.get("admin") else set()))
    return names


def for_backup(secrets: Mapping[str, str]) -> dict[str, str]:
    """Return a master's secrets with only the names from its users file. site.yml computes the password hashes from the inventory."""
    saved = {**secrets, "logins": " ".join(sorted(login_names([secrets])))}
    return {name: value for name, value in saved.items() if value and name != "users"}


def in_backup(variables: Mapping[str, Any]) -> dict[str, str]:
    """Return the revocations (`revoked`) and the login names (`logins`) in the variables of `-e @BACKUP`. Raises ValueError."""
    if variables.get("what") != backup_file.WHAT:
        return {}
    try:
        records = records_file.decode(str(variables.get("records")).encode()).records()
    except records_file.BadBackup as error:
        raise ValueError(f"The revoked tokens in the backup (-e @FILE) cannot be read: {error}. Use an intact backup.") from None
    stored = (json.dumps([one.record]) for one in records if one.kind == "meta" and one.id.startswith(revocations.PREFIX))
    saved = variables.get("secrets", {})
    return {"revoked": merged(saved.get("revoked", ""), *stored), "logins": " ".join(saved.get("logins", "").split())}
