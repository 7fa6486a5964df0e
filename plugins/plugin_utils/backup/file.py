"""The backup file format, which holds the output of `sparkd records export` and the cluster's secrets. No I/O.

A backup is also an Ansible variables file, so `site.yml -e @FILE` installs the secrets that are listed in `VARIABLES`. The secret that
protects the znodes is stored in the file, but not as a variable. It is specific to the original state store's location.
"""

import hashlib
import json
import re
from collections.abc import Mapping
from dataclasses import dataclass

from ...module_utils.sparkd.coordination import backup as records_file

FORMAT = 1
WHAT = "backup of a spark-ha cluster"
#: The maximum size of a backup file in bytes. Encryption with Ansible Vault at least doubles a file's size.
LIMIT = 1024 * 1024 * 1024
VARIABLES = {
    "cluster": "sparkd_cluster_secret",
    "rest": "sparkd_rest_key",
    "spark": "spark_auth_secret",
    "registry": "sparkd_user_registry",
    "admin": "spark_admin_password",
    "web_ca": "certificates_web_ca",
    "zookeeper_ca": "certificates_zookeeper_ca",
}


class BackupError(ValueError):
    """The text is not a valid backup. The message gives the reason."""


@dataclass(frozen=True, slots=True)
class Backup:
    """The content of a backup file. A master's daily backup has only the records, so its cluster name is empty."""

    cluster: str
    records: str
    secrets: Mapping[str, str]


def encode(backup: Backup) -> str:
    """Return the file's text."""
    head = {"format": FORMAT, "what": WHAT, "cluster": backup.cluster}
    variables = {variable: backup.secrets[name] for name, variable in VARIABLES.items() if name in backup.secrets}
    others = {name: secret for name, secret in backup.secrets.items() if name not in VARIABLES}
    return (
        json.dumps({**head, **variables, "secrets": others, "records": backup.records, "sha256": _backup_checksum(backup)}, indent=1) + "\n"
    )


def _backup_checksum(backup: Backup) -> str:
    return hashlib.sha256(json.dumps([backup.cluster, backup.records, sorted(backup.secrets.items())]).encode()).hexdigest()


def parse_and_verify_backup(text: str) -> tuple[Backup, records_file.Backup]:
    """Parse a backup, and validate its checksums and every record as a restore does. Raises BackupError."""
    backup = decode(text)
    try:
        records = records_file.decode(backup.records.encode())
    except records_file.BadBackup as error:
        raise BackupError(str(error)) from None
    return backup, records


def is_default_file_name(file_name: str, cluster: str) -> bool:
    """Return whether a file name has the form that backup_file has by default."""
    return bool(re.fullmatch(rf"{re.escape(cluster)}-\d{{8}}-\d{{6}}\.json", file_name))


def decode(text: str) -> Backup:
    """Parse the text of a file from backup.yml or from a master's timer. Raises BackupError."""
    try:
        value = json.loads(text)
    except ValueError, RecursionError:
        raise BackupError("the file is not valid JSON; it may be truncated, modified or not a backup") from None
    if isinstance(value, dict) and value.get("what") == records_file.WHAT:
        return Backup("", text, {})
    if not isinstance(value, dict) or value.get("what") != WHAT:
        raise BackupError("the file is not a backup written by playbooks/backup.yml or by a master's timer")
    if value.get("format") != FORMAT:
        raise BackupError(f"the backup has format {value.get('format')!r}, but this version supports only format {FORMAT}")
    cluster, records, secrets = value.get("cluster"), value.get("records"), value.get("secrets")
    if not isinstance(cluster, str) or not isinstance(records, str) or not isinstance(secrets, dict):
        raise BackupError("the backup lacks the cluster name, the records or the secrets")
    found = {name: str(value[variable]) for name, variable in VARIABLES.items() if value.get(variable)}
    backup = Backup(cluster, records, {**{str(name): str(secret) for name, secret in secrets.items()}, **found})
    if value.get("sha256") not in (None, _backup_checksum(backup)):  # Stored by 0.2.0 or earlier: a checksum only for the records.
        raise BackupError("the checksum does not match, so the file was modified. To accept the change, remove its field sha256")
    return backup
