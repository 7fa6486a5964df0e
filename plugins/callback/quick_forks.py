"""Ansible forks a process for each task and host. Python's garbage collector there looks at all that was inherited, and so copies it."""

from __future__ import annotations

import gc
import os

from ansible.plugins.callback import CallbackBase

DOCUMENTATION = r"""
name: quick_forks
type: aggregate
short_description: Less CPU time on the controller
description:
  - Keeps the garbage collector of a task's process away from what it has inherited, and runs it less often. Prints nothing.
requirements:
  - named in callbacks_enabled of ansible.cfg
"""

#: New objects after which Python looks for garbage, instead of 700.
YOUNG_OBJECTS = 100_000


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """Does its work when it is loaded."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "quick_forks"
    CALLBACK_NEEDS_ENABLED = True

    def __init__(self) -> None:
        super().__init__()
        gc.set_threshold(YOUNG_OBJECTS)
        os.register_at_fork(after_in_child=gc.freeze)
