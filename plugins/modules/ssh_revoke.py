#!/usr/bin/python
"""Remove a user's ssh key and the cluster's ssh trust."""

from __future__ import annotations

import os
import pwd
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import logins, marked_block
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.user_files import (
    read_user_file,
    switch_effective_user,
    write_user_file,
)

DOCUMENTATION = r"""
module: ssh_revoke
short_description: Remove a user's ssh key and the cluster's ssh trust
description:
  - Removes the key that M(spark_ha.standalone.ssh_user_key) created, and the blocks that M(spark_ha.standalone.ssh_peers) wrote.
options:
  user:
    description: The user.
    type: str
    required: true
  comment:
    description: The comment that identifies a generated key.
    type: str
    required: true
  all_keys:
    description:
      - Also remove C(id_ed25519) and C(id_ecdsa) with another comment, remove all authorized keys, and close the user's ssh sessions.
      - If Ansible logs in as this user, its sessions and its own lines in C(authorized_keys) are kept.
    type: bool
    default: false
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Revoke all keys of the user spark
  ssh_revoke:
    user: spark
    comment: spark@spark82
    all_keys: true
"""

RETURN = r"""
files:
  description: The files that were changed or removed, or that would be in check mode.
  returned: success
  type: list
  elements: str
"""


def revoke_ssh_keys(folder: Path, comment: str, all_keys: bool, keep_logins: bool, check: bool) -> list[str]:
    """Remove keys and managed blocks from an .ssh directory, and return the names of the affected files. Raises OSError."""
    texts = {logins.MARKER: ""}
    if all_keys and not keep_logins:
        texts |= {"authorized_keys": "", "authorized_keys2": ""}
    for key in ("id_ed25519", "id_ecdsa"):
        if all_keys or read_user_file(folder / f"{key}.pub").split()[2:] == [comment]:
            texts |= {key: "", f"{key}.pub": ""}
    for name in {"authorized_keys", "known_hosts", "config"} - set(texts):
        outside, block = marked_block.split_managed_block(read_user_file(folder / name))
        if block:
            texts[name] = marked_block.append_managed_block(outside, [])
    changed = sorted(name for name in texts if os.path.lexists(folder / name))
    for name in () if check else changed:
        write_user_file(folder / name, texts[name]) if texts[name] else (folder / name).unlink(missing_ok=True)
    return changed


def main() -> None:
    """Run the module."""
    required = {"type": "str", "required": True}
    module = AnsibleModule(
        argument_spec={"user": required, "comment": required, "all_keys": {"type": "bool", "default": False, "no_log": False}},
        supports_check_mode=True,
    )
    name, all_keys = module.params["user"], module.params["all_keys"]
    try:
        owner = pwd.getpwnam(name)
    except KeyError:
        module.exit_json(changed=False, files=[])
    folder, is_login_user = Path(owner.pw_dir, ".ssh"), owner.pw_uid in (os.getuid(), int(os.environ.get("SUDO_UID", "0")))
    if all_keys and is_login_user:
        module.warn(f"Ansible logs in as {name} (spark_user), so other keys stay in {folder}/authorized_keys*. Review them.")
    try:
        with switch_effective_user(owner):
            files = revoke_ssh_keys(folder, module.params["comment"], all_keys, is_login_user, module.check_mode)
    except (OSError, UnicodeDecodeError) as error:
        module.fail_json(msg=f"{name} (spark_user) cannot remove the keys in {folder}: {error}. Check their owner and mode.")
    if all_keys and not is_login_user and not module.check_mode:
        # An open session outlives its key. pkill exits with 1 if there is none.
        code, _, errors = module.run_command(["pkill", "-KILL", "--uid", str(owner.pw_uid), "--exact", "sshd|sshd-session"])
        if code > 1:
            module.fail_json(msg=f"Could not close the ssh sessions of {name} (spark_user): {errors.strip()}")
    module.exit_json(changed=bool(files), files=files)


if __name__ == "__main__":
    main()
