#!/usr/bin/python
# Apache License 2.0 (see LICENSE)
"""Move a ZooKeeper server's data and id into an archive directory, without deleting anything."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import leftovers
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.claims import ZOOKEEPER_UNIT
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.host import Host

DOCUMENTATION = r"""
module: zookeeper_set_aside
short_description: Move a ZooKeeper server's data and id into an archive directory
description:
  - Moves C(version-2) and C(myid) into a new directory C(retired-TIME) beside them, so that the host can become a new, empty
    member later. Nothing is deleted. The server must be stopped.
options:
  directories:
    description: Data directories.
    type: list
    elements: path
    required: true
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Reports what would be moved.
    support: full
"""

EXAMPLES = r"""
- name: Archive the data of a former member
  zookeeper_set_aside:
    directories: [/var/lib/zookeeper]
"""

RETURN = r"""
kept:
  description: The directories that now contain the data.
  type: list
  elements: str
  returned: success
"""

NAMES = ("version-2", "myid")


def archive_server_data(directories: list[str], check_mode: bool) -> dict[str, Any]:
    """Move the data and the id file by renaming them within each directory. Raises OSError."""
    kept = []
    for directory in map(Path, directories):
        there = [directory / name for name in NAMES if (directory / name).exists()]
        if not there:
            continue
        target = directory / time.strftime("retired-%Y%m%dT%H%M%SZ", time.gmtime())
        kept.append(str(target))
        if not check_mode:
            target.mkdir(mode=0o750)
            for path in there:
                path.rename(target / path.name)
    return {"changed": bool(kept), "kept": kept}


def main() -> None:
    """Run the module."""
    module = AnsibleModule(argument_spec={"directories": {"type": "list", "elements": "path", "required": True}}, supports_check_mode=True)
    if not module.check_mode and (why := leftovers.wait_for_processes_to_exit(Host(), [ZOOKEEPER_UNIT], module.params["directories"])):
        module.fail_json(msg=why)
    try:
        module.exit_json(**archive_server_data(module.params["directories"], module.check_mode))
    except OSError as error:
        module.fail_json(msg=f"Could not archive the ZooKeeper data: {error}")


if __name__ == "__main__":
    main()
