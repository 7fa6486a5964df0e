"""An Ansible callback that holds the controller before the task PAUSE_BEFORE, from the creation of PAUSE_FILE until its deletion."""

import os
import time
from pathlib import Path

from ansible.plugins.callback import CallbackBase


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "slow_controller"

    def v2_playbook_on_task_start(self, task, is_conditional):
        if os.environ["PAUSE_BEFORE"] in task.get_name():
            pause_file = Path(os.environ["PAUSE_FILE"])
            pause_file.touch()
            while pause_file.exists():
                time.sleep(0.2)
