#!/usr/bin/python
# Copyright (c) the spark-ha authors
# Apache License 2.0 (see LICENSE)
"""Remove old installed versions of a program, except those that a process still uses."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import mounts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.installed_versions import (
    Plan,
    plan_removal,
    version_in_use_warning,
)
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unpack import MARKER, mark_incomplete
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.version_users import User, find_processes_using_versions

DOCUMENTATION = r"""
module: installed_versions
short_description: Remove old versions of a program, except those that a process still uses
description:
  - Considers only directories with the marker file of M(artifact_unpack), so the install root may be shared with other software.
  - Warns about each version that is kept because a process uses it, and names the process.
  - Keeps a version that contains a mount point, with a warning.
options:
  root:
    description: Directory that contains the versions.
    type: path
    required: true
  prefix:
    description: The part of a version directory's name before the version number.
    type: str
    required: true
  wanted:
    description: Directories to keep, or links to them.
    type: list
    elements: path
    default: []
  keep:
    description: Number of other versions to keep, newest first.
    type: int
    required: true
  variable:
    description: Name of the variable that sets I(keep), for messages.
    type: str
    required: true
  elsewhere:
    description: The processes that use each version on the other hosts, from M(preflight_host). Those hosts may share I(root).
    type: dict
    default: {}
  shared:
    description: Fill I(elsewhere) from the preflight results of the other hosts in the play.
    type: bool
    default: false
  dry_run:
    description: Only report the versions that would be removed.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Reports what would be removed.
    support: full
"""

EXAMPLES = r"""
- name: Remove old versions
  installed_versions:
    root: /opt/spark
    prefix: spark-
    wanted: [/opt/spark/current]
    keep: 1
    variable: spark_keep_versions
"""

RETURN = r"""
removed:
  description: Directories that were removed, or would be.
  type: list
  elements: str
  returned: success
spared:
  description: The processes that use each obsolete version that was kept, by version name.
  type: dict
  returned: success
"""


def list_versions_newest_first(root: Path, prefix: str) -> list[str]:
    """Return the names of the versions in a root, most recently installed first."""
    marks = [mark for mark in root.glob(f"{prefix}[0-9]*/{MARKER}") if not mark.parent.is_symlink()]
    return [mark.parent.name for mark in sorted(marks, key=lambda mark: mark.stat().st_mtime, reverse=True)]


def plan_version_removal(root: Path, prefix: str, wanted: list[str], keep: int, elsewhere: dict[str, list[dict[str, Any]]]) -> Plan:
    """Inspect the installed versions, their mount points and the running processes, and return the removal plan."""
    installed, configured = list_versions_newest_first(root, prefix), {Path(path).resolve().name for path in wanted}
    if not plan_removal(installed, configured, keep, {}).remove:
        return Plan((), {})
    in_use: dict[str, list[str]] = {}
    for host, found in {"": find_processes_using_versions(str(root), prefix), **elsewhere}.items():
        for user in (User(**fields) for fields in found):
            in_use.setdefault(user.version, []).append(f"{user} on {host}" if host else str(user))
    obsolete = plan_removal(installed, configured, keep, in_use)
    mount_points = {name: mounts.mount_points_in_directory(root / name) for name in obsolete.remove}
    return Plan(
        remove=tuple(name for name in obsolete.remove if not mount_points[name]),
        spared=obsolete.spared,
        mounted={name: points for name, points in mount_points.items() if points},
    )


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "root": {"type": "path", "required": True},
            "prefix": {"type": "str", "required": True},
            "wanted": {"type": "list", "elements": "path", "default": []},
            "keep": {"type": "int", "required": True},
            "variable": {"type": "str", "required": True},
            "elsewhere": {"type": "dict", "default": {}},
            "dry_run": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    given = module.params
    root = Path(given["root"])
    found = plan_version_removal(root, given["prefix"], given["wanted"], given["keep"], given["elsewhere"])
    for name, who in found.spared.items():
        module.warn(version_in_use_warning(str(root / name), who, given["variable"]))
    for name, points in found.mounted.items():
        module.warn(
            f"{root / name} is kept despite {given['variable']}, because a file system is mounted at {', '.join(points)}. "
            "To remove this version, unmount the file system, and run the playbook site."
        )
    try:
        for name in found.remove if not (module.check_mode or given["dry_run"]) else ():
            mark_incomplete(root / name)
            shutil.rmtree(root / name)
    except OSError as error:
        module.fail_json(msg=f"An old version could not be removed: {error}")
    module.exit_json(changed=bool(found.remove), removed=[str(root / name) for name in found.remove], spared=dict(found.spared))


if __name__ == "__main__":
    main()
