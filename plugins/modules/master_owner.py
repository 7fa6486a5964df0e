#!/usr/bin/python
"""Give a stopped master's state to the user that will run the master."""

from __future__ import annotations

from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import master_state
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import leftovers
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.host import Host

DOCUMENTATION = r"""
module: master_owner
short_description: Give a stopped master's state to the user that will run the master
description:
  - Moves the state between the directories of an open and a secure cluster, and changes the owner of a recovery directory elsewhere.
  - Changes nothing if the state is already in place. An interrupted call can be repeated.
options:
  secure:
    description: Whether the master will run in a secure cluster.
    type: bool
    required: true
  open_layout:
    description: The C(user), C(group), C(state_dir) and C(secrets_dir) of a master in an open cluster.
    type: dict
    required: true
  secure_layout:
    description: The same keys for a secure cluster.
    type: dict
    required: true
  unit_file:
    description: The master's installed unit, which shows the user that last ran the master.
    type: path
    required: true
  recovery_directory:
    description: The recovery directory in mode FILESYSTEM.
    type: str
    default: ""
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Give the state to the masters' own user
  master_owner:
    secure: true
    open_layout: {user: spark, group: spark, state_dir: /var/lib/spark, secrets_dir: /var/lib/spark/secrets}
    secure_layout: {user: spark-master, group: spark-master, state_dir: /var/lib/spark-master, secrets_dir: /etc/spark-master}
    unit_file: /etc/systemd/system/spark-master.service
"""

RETURN = r"""
moved:
  description: Whether the state moved to another directory.
  returned: success
  type: bool
"""


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "secure": {"type": "bool", "required": True},
            "open_layout": {"type": "dict", "required": True},
            "secure_layout": {"type": "dict", "required": True},
            "unit_file": {"type": "path", "required": True},
            "recovery_directory": {"type": "str", "default": ""},
        },
        supports_check_mode=True,
    )
    opened, secure = (
        master_state.Layout(given["user"], given["group"], Path(given["state_dir"]), Path(given["secrets_dir"]))
        for given in (module.params["open_layout"], module.params["secure_layout"])
    )
    to_secure, recovery, unit = module.params["secure"], module.params["recovery_directory"], Path(module.params["unit_file"])
    source, target = (opened, secure) if to_secure else (secure, opened)
    try:
        moved = master_state.needs_state_move(source, target, to_secure, unit.read_text(encoding="utf-8") if unit.exists() else "")
        if moved and not module.check_mode:
            if why := leftovers.wait_for_processes_to_exit(Host(), [unit.name]):
                module.fail_json(msg=why)
            master_state.move_state(source, target, recovery)
        reowned = (
            bool(recovery) and source.user != target.user and master_state.change_file_owners(recovery, source, target, module.check_mode)
        )
        removed = not to_secure and master_state.remove_secure_master_directories(secure, opened, module.check_mode)
    except master_state.TransferError as error:
        module.fail_json(msg=str(error))
    except OSError as error:
        module.fail_json(msg=f"The master's state could not be given to {target.user}: {error}. Fix the cause and run the playbook again.")
    module.exit_json(changed=moved or reowned or removed, moved=moved)


if __name__ == "__main__":
    main()
