"""Read, verify or write a cluster backup on the controller. A new backup is encrypted if the run has a vault password."""

import os
from pathlib import Path
from typing import Any, ClassVar

from ansible.errors import AnsibleActionFail, AnsibleError
from ansible.parsing.vault import is_encrypted

from ansible_collections.spark_ha.standalone.plugins.module_utils.formatting import replace_control_characters
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.coordination.backup import format_summary
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup.access import select_secrets_for_backup
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup.file import (
    LIMIT,
    Backup,
    BackupError,
    decode,
    encode,
    is_default_file_name,
    parse_and_verify_backup,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction


class ActionModule(DocumentedAction):
    """The module ``cluster_backup`` documents the arguments and the result."""

    _requires_connection = False
    EXTRA_SPEC: ClassVar = {"secrets": {"no_log": True}}

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:  # noqa: ARG002
        """Write a backup if ``records`` is given, otherwise verify or read one. Messages never include the backup's content."""
        path = Path(args["path"]).expanduser().resolve()
        variable = "backup_file" if args["records"] is not None else "backup_verify" if args["verify"] else "restore_from"
        try:
            if args["records"] is not None:
                saved = select_secrets_for_backup(args["secrets"] or {})
                return self._save_and_prune_backups(path, Backup(args["cluster"] or "", args["records"], saved), args["keep"])
            if args["verify"]:
                found, records = parse_and_verify_backup(self._read_and_decrypt(path))
                secrets = ", ".join(sorted(found.secrets)) or "none"
                lines = [f"{path} is a valid backup of {found.cluster or 'the records'}:", *format_summary(records), f"secrets: {secrets}"]
                self._display.display("\n".join(map(replace_control_characters, lines)))
                return {"cluster": found.cluster}
            found = decode(self._read_and_decrypt(path))
        except BackupError as error:
            raise AnsibleActionFail(make_commands_runnable(f"{variable}={path}: {error}. Nothing was changed")) from None
        return {"cluster": found.cluster, **({} if args["check"] else {"records": found.records, "secrets": dict(found.secrets)})}

    def _read_and_decrypt(self, path: Path) -> str:
        """Return the decrypted text of a file. Raises BackupError."""
        vault = self._loader._vault
        try:
            with path.open("rb") as file:
                raw: bytes = file.read(LIMIT + 1)
            if len(raw) > LIMIT:
                raise BackupError(f"the file is larger than {LIMIT} bytes")
            if is_encrypted(raw):
                if not vault.secrets:
                    raise BackupError("the file is encrypted; provide its password with --ask-vault-pass or ANSIBLE_VAULT_PASSWORD_FILE")
                raw = vault.decrypt(raw)
            return raw.decode("utf-8")
        except OSError as error:
            raise BackupError(f"the file cannot be read: {error.strerror}") from error
        except UnicodeDecodeError as error:
            raise BackupError("the file is not UTF-8 text") from error
        except AnsibleError as error:
            raise BackupError(f"the file is damaged, or cannot be decrypted with this vault password ({error})") from error

    def _save_and_prune_backups(self, path: Path, backup: Backup, keep: int) -> dict[str, Any]:
        """Write and verify a backup. Delete old backups only after both steps have succeeded."""
        if keep < 0:
            raise AnsibleActionFail(f"backup_keep is {keep}. Set it to the number of backups to keep, or to 0 to keep all.")
        if keep and not is_default_file_name(path.name, backup.cluster):
            raise AnsibleActionFail(f"backup_keep={keep} needs the default file names. Set backup_dir instead of backup_file={path}.")
        text = encode(backup)
        cluster_id = parse_and_verify_backup(text)[1].cluster_id
        lines = [self._write_and_verify_file(path, text)]
        for old in self._older_backups(path, backup.cluster, cluster_id)[keep - 1 :] if keep else ():
            try:
                if not self._task.check_mode:
                    old.unlink(missing_ok=True)
                lines.append(f"{'would delete' if self._task.check_mode else 'deleted'} {old}")
            except OSError as error:
                self._display.warning(f"The old backup {old} cannot be deleted: {error.strerror}")
        return {"changed": True, "msg": "\n".join(lines)}

    def _older_backups(self, new: Path, cluster: str, cluster_id: str) -> list[Path]:
        """Return the other valid backups with default names next to `new` that have the same cluster name and id, newest first.

        The id protects the backups of another cluster with the same name, and those from before a loss of the state store.
        """
        made_ms = {}
        for path in new.parent.glob("*.json"):
            if path != new and is_default_file_name(path.name, cluster) and path.is_file() and not path.is_symlink():
                try:
                    found, records = parse_and_verify_backup(self._read_and_decrypt(path))
                except BackupError as error:
                    self._display.warning(f"backup_keep ignores {path}: {error}")
                    continue
                if (found.cluster, records.cluster_id) == (cluster, cluster_id):
                    made_ms[path] = records.made_ms
        return sorted(made_ms, key=lambda path: (made_ms[path], path), reverse=True)

    def _write_and_verify_file(self, path: Path, text: str) -> str:
        """Write a new file, read it back, and return a description."""
        vault = self._loader._vault
        encrypted = bool(vault.secrets)
        if self._task.check_mode:
            return f"would write {path}, {'encrypted' if encrypted else 'not encrypted'}"
        content = vault.encrypt(text.encode()) if encrypted else text.encode()
        try:
            path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        except FileExistsError as error:
            raise AnsibleActionFail(f"backup_file={path} already exists; choose another name, or move the file") from error
        except OSError as error:
            raise AnsibleActionFail(f"backup_file={path} cannot be written: {error.strerror}") from error
        try:
            with os.fdopen(handle, "wb") as file:
                file.write(content)
                file.flush()
                os.fsync(file.fileno())
            if self._read_and_decrypt(path) != text:
                raise BackupError("the file differs from the data that was written")
        except (OSError, BackupError) as error:
            path.unlink(missing_ok=True)  # A partial backup cannot be restored.
            raise AnsibleActionFail(f"backup_file={path} cannot be written: {getattr(error, 'strerror', error)}") from error
        if not encrypted:
            self._display.warning(
                f"{path} contains the cluster's secrets and the drivers' submissions in plain text. Restrict access to the file, "
                "or run the playbook with a vault password (--ask-vault-pass) to encrypt it"
            )
        return f"{path}, {'encrypted' if encrypted else 'not encrypted'}, {len(content)} bytes, verified"
