"""A test action that saves the files of spark_configuration as JSON on the controller instead of writing them to the host."""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.action import spark_configuration
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.shared import writes_jar


class ActionModule(spark_configuration.ActionModule):
    """Takes the argument `dest`."""

    def ensure_host_files(self, files: Sequence[Mapping[str, Any]]) -> None:
        """Save the entries by path, and report all of them as changed."""
        self.result["paths"] = [entry["path"] for entry in files]
        Path(self._task.args["dest"]).write_text(json.dumps({entry["path"]: entry for entry in files}))

    def _upload_file(self, source: Path, dest: str) -> None:
        """Upload only a test's own jars, because most tests keep the default spark_install_root, which is outside their directory."""
        if source.name != writes_jar.NAME:
            super()._upload_file(source, dest)

    def _sync_per_user_accounts_and_files(self, files: Sequence[Mapping[str, Any]]) -> None:
        """Do nothing, because a test must not create accounts on the controller."""
