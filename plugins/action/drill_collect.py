"""Fetch a host's recorded drill files and daemon logs into the report directory."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail
from ansible.plugins.action import ActionBase

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.transfer import (
    TransferError,
    decompress_base64_in_chunks,
    validate_file_name,
    validate_received_files,
)


class ActionModule(ActionBase):  # type: ignore[misc]
    """The action for drill_collect. The module of the same name documents the arguments."""

    def run(self, tmp: str | None = None, task_vars: Mapping[str, Any] | None = None) -> dict[str, Any]:
        """Write the files to the report directory and the logs to logs/<host>/, and return their names."""
        result: dict[str, Any] = super().run(tmp, task_vars)
        directory = self._task.args.get("directory")
        if not directory:
            raise AnsibleActionFail("drill_collect needs a directory on the controller")
        answer = self._execute_module(module_name="drill_collect", module_args=dict(self._task.args), task_vars=task_vars)
        if answer.get("failed") or "files" not in answer:
            return {**result, **answer, "changed": False}
        home = Path(str(directory)).resolve()
        logs = home / "logs" / validate_file_name(str((task_vars or {}).get("inventory_hostname", "host")))
        try:
            # Validate all names before writing any file.
            files = validate_received_files(answer["files"], self._task.args.get("files") or {})
            journals = validate_received_files(answer.get("logs", {}), self._task.args.get("units") or ())
            truncated = [name for name in files if name in (answer.get("truncated") or ())]
            for name, text in files.items():
                _decompress_to_file(home / name, text)
            for name, text in journals.items():
                _decompress_to_file(logs / name, text)
        except TransferError as error:
            raise AnsibleActionFail(str(error)) from None
        except OSError as error:
            raise AnsibleActionFail(f"drill_reports is not writable: {error}") from error
        for name in truncated:
            self._display.display(f"TRUNCATED: {name} is too large to fetch completely", color=constants.COLOR_ERROR)
        return {**result, "changed": False, "collected": [*files, *journals], "truncated": truncated}


def _decompress_to_file(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("wb") as file:
        for piece in decompress_base64_in_chunks(text):
            file.write(piece)
