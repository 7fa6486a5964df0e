"""Make Ansible's forks cheaper.

Ansible forks a process for each task and host. A garbage collection in the child writes to every inherited object, which forces the
kernel to copy the shared memory pages. Each child also has to import the plugins that the main process has not loaded.
"""

from __future__ import annotations

import gc
import os
import platform

from ansible import release
from ansible.plugins.callback import CallbackBase
from ansible.plugins.loader import filter_loader

from ansible_collections.spark_ha.standalone.plugins.plugin_utils import ansible_version

DOCUMENTATION = r"""
name: quick_forks
type: aggregate
short_description: Less CPU time on the controller
description:
  - Excludes inherited objects from garbage collection in a task's process, and collects less often.
  - Loads the filter plugins once, instead of in each task's process. Prints nothing.
author: spark-ha contributors (!UNKNOWN)
requirements:
  - named in callbacks_enabled of ansible.cfg
"""

#: Number of allocations that trigger a garbage collection. Python's default is 700.
YOUNG_OBJECTS = 100_000


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """Prepares the main process when Ansible loads the callback."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "quick_forks"
    CALLBACK_NEEDS_ENABLED = True

    def __init__(self) -> None:
        super().__init__()
        gc.set_threshold(YOUNG_OBJECTS)
        os.register_at_fork(after_in_child=gc.freeze)
        # The first search for any filter imports every file in filter_plugins, and with these files much of the collection.
        # An unsupported Python cannot import these files, and Ansible's warnings would hide the error of the lookup required_hosts.
        if ansible_version.is_supported(release.__version__, platform.python_version()):
            filter_loader.get("bool")
