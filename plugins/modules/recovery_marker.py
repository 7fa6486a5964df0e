#!/usr/bin/python
"""Create or verify the marker file that distinguishes a recovery directory from an empty mount point."""

from __future__ import annotations

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import RECOVERY_MARKER
from ansible_collections.spark_ha.standalone.plugins.module_utils.preflight.probes.paths_probe import (
    read_recovery_directory_state,
    run_as_user,
)

DOCUMENTATION = r"""
module: recovery_marker
short_description: Create or verify the marker file in a recovery directory
description:
  - A master does not start if its recovery directory lacks the marker file, because the directory may be an empty mount point.
  - The module runs its commands as the Spark user, because NFS may map root to nobody.
options:
  directory:
    description: The recovery directory.
    type: path
    required: true
  user:
    description: The user that runs the master.
    type: str
    required: true
  group:
    description: The group that runs the master.
    type: str
    required: true
  create:
    description: Always create a missing marker file. If false, it is created only if the directory already contains sparkd's state.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Mark the recovery directory
  recovery_marker:
    directory: /mnt/shared/recovery
    user: spark
    group: spark
    create: true
"""

RETURN = r"""
path:
  description: The marker file.
  returned: success
  type: str
"""


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "directory": {"type": "path", "required": True},
            "user": {"type": "str", "required": True},
            "group": {"type": "str", "required": True},
            "create": {"type": "bool", "default": False},
        },
        supports_check_mode=True,
    )
    directory, user, group, create = (module.params[name] for name in ("directory", "user", "group", "create"))
    marker, state = f"{directory}/{RECOVERY_MARKER}", read_recovery_directory_state(directory, user, group)
    if state["marked"] or module.check_mode:
        module.exit_json(changed=create and not state["marked"], path=marker)
    if not create and not state["cluster"]:
        module.fail_json(
            msg=f"{marker} is missing on this host, so this master does not share the recovery directory with the first master. "
            "Mount the shared file system on every master, and run the playbook again with all masters."
        )
    script = 'umask 027 && mkdir -p -- "$1" && touch -- "$2" && sync --data -- "$2"'
    done = run_as_user(user, group, ["sh", "-c", script, "sh", directory, marker])
    if done.returncode:
        module.fail_json(msg=f"The user {user} cannot create {marker}: {done.stderr.strip()}. Give this user write access to {directory}.")
    module.exit_json(changed=True, path=marker)


if __name__ == "__main__":
    main()
