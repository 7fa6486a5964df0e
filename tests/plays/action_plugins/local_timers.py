"""A test action that runs master_timers without root, and with the units in a temporary directory."""

import grp
import os
import pwd
from collections.abc import Mapping, Sequence
from typing import Any
from unittest.mock import patch

from ansible_collections.spark_ha.standalone.plugins.action import master_timers


class ActionModule(master_timers.ActionModule):
    """Takes the argument `units`."""

    def run_steps(self) -> None:
        """Run the action on the temporary directory."""
        with patch.object(master_timers, "UNIT_DIRECTORY", self._task.args["units"]):
            super().run_steps()

    def ensure_host_files(self, files: Sequence[Mapping[str, Any]]) -> None:
        """Give the files to the current user."""
        account = {"owner": pwd.getpwuid(os.getuid()).pw_name, "group": grp.getgrgid(os.getgid()).gr_name}
        super().ensure_host_files([{**entry, **account} for entry in files])
