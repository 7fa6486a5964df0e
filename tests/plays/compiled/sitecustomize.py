"""Modules take Ansible's own code from where it is installed and compiled.

Each module that Ansible runs brings that code as source in an archive, and compiles it: half of the time of a module that does little.
"""

import atexit
import gc
import sys
from importlib.machinery import PathFinder

# What these programs import is no garbage, and they end soon.
gc.set_threshold(100_000)
atexit.register(gc.freeze)
installed = PathFinder.find_spec("ansible")


class Compiled:
    """Finds what the archive has, too."""

    @staticmethod
    def find_spec(name, path=None, target=None):
        if not name.startswith("ansible.module_utils"):
            return None
        folder = "/".join([installed.submodule_search_locations[0], *name.split(".")[1:-1]])
        return PathFinder.find_spec(name, [folder])


if installed is not None:
    sys.meta_path.insert(0, Compiled)
