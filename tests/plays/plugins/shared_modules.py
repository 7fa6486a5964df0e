"""A vars plugin that makes all playbook runs of a pytest process share Ansible's packed modules, which each run would pack again."""

import os
from pathlib import Path

from ansible import constants
from ansible.plugins.vars import BaseVarsPlugin

cache = Path(constants.DEFAULT_LOCAL_TMP, "ansiballz_cache")
# The cache identifies a module by its name, and a test's own library may replace a module.
if "ANSIBLE_LIBRARY" not in os.environ and not cache.exists():
    cache.symlink_to(os.environ["TEST_MODULE_CACHE"])


class VarsModule(BaseVarsPlugin):
    is_stateless = True

    def get_vars(self, loader, path, entities):
        return {}
