"""The revocations and the login names in a backup. No I/O."""

import json
from collections.abc import Mapping
from typing import Any

from ...module_utils.sparkd.coordination import backup as records_file
from ...module_utils.sparkd.core import revocations
from ..install.access.revoked_access import current_and_former_users, merge_revocation_lists
from . import file as backup_file


def select_secrets_for_backup(secrets: Mapping[str, str]) -> dict[str, str]:
    """Return a master's secrets with only the names from its users file. site.yml computes the password hashes from the inventory."""
    saved = {**secrets, "logins": " ".join(sorted(current_and_former_users([secrets])))}
    return {name: value for name, value in saved.items() if value and name not in ("users", "history", "revocations")}


def is_open_cluster_backup(variables: Mapping[str, Any]) -> bool:
    """Return whether the backup that `-e @BACKUP` has loaded lacks Spark's secret, which only a secure cluster has."""
    return not variables.get(backup_file.VARIABLES["spark"]) and "spark" not in variables.get("secrets", {})


def extract_revocations_and_logins(variables: Mapping[str, Any]) -> dict[str, str]:
    """Return the revocations (`revoked`) and the login names (`logins`) in the variables of `-e @BACKUP`. Raises ValueError."""
    if variables.get("what") == records_file.WHAT:
        raise ValueError("A master's daily backup (-e @FILE) contains no secrets. Pass a file that backup.yml wrote, or omit the option.")
    if variables.get("what") != backup_file.WHAT:
        return {}
    try:
        records = records_file.decode(str(variables.get("records")).encode()).decoded_records()
    except records_file.BadBackup as error:
        raise ValueError(f"The revoked tokens in the backup (-e @FILE) cannot be read: {error}. Use an intact backup.") from None
    stored = (json.dumps([one.record]) for one in records if one.kind == "meta" and one.id.startswith(revocations.PREFIX))
    saved = variables.get("secrets", {})
    return {"revoked": merge_revocation_lists(saved.get("revoked", ""), *stored), "logins": " ".join(saved.get("logins", "").split())}
