#!/usr/bin/python
"""Maintain the cluster's block in /etc/hosts."""

from __future__ import annotations

import json
import os
import tempfile
from collections.abc import Mapping
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import boot_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.etc_hosts import (
    Entry,
    build_entries_and_own_names,
    find_conflicting_lines,
    render_hosts_file,
)

DOCUMENTATION = r"""
module: etc_hosts
short_description: Keep the cluster's names in /etc/hosts
description:
  - Writes one marked block with the cluster's hosts, and removes the host's own names from loopback lines
    (C(127.0.1.1 name), as Debian writes it), because Java and Spark would bind and advertise loopback.
  - A disabled line stays in the file as a comment. An empty I(entries) reverts all changes, and for /etc/hosts also removes the boot unit.
options:
  path:
    description: The file.
    type: path
    default: /etc/hosts
  entries:
    description:
      - The hosts in order, each with C(ip) and C(names). A host with an empty C(ip) keeps its existing line.
    type: list
    elements: dict
  peers_json:
    description: The value C(peers) of the filter C(cluster_topology), instead of I(entries). Ansible handles a string faster than a list.
    type: str
  me:
    description: With I(peers_json), the inventory name of this host. Its line also gets I(own_names).
    type: str
  own_names:
    description: Names of this host that must not appear on a loopback line.
    type: list
    elements: str
    default: []
  restore_at_boot:
    description:
      - Whether the unit spark-ha-names.service restores the names at each boot, after programs such as cloud-init have rewritten the file.
      - V(false) removes the unit. Without I(entries) and I(peers_json), the hosts file is left unchanged.
    type: bool
  python:
    description: The Python interpreter of the boot unit.
    type: path
    default: /usr/bin/python3
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
  diff_mode: {support: full}
"""

EXAMPLES = r"""
- name: Write the names of the cluster
  etc_hosts:
    entries:
      - {ip: 192.168.88.82, names: [spark82]}
      - {ip: 192.168.88.83, names: [spark83]}
    own_names: [spark82]
"""

RETURN = r"""
conflicts:
  description: Lines outside the block that give one of the names another address.
  returned: always
  type: list
"""


def write_world_readable_file(module: AnsibleModule, path: Path, text: str) -> None:
    """Replace a file with a world-readable file."""
    create_parent_directory(path)
    handle, name = tempfile.mkstemp(dir=module.tmpdir)
    with os.fdopen(handle, "w") as file:
        file.write(text)
    # A bind-mounted /etc/hosts (most containers) cannot be replaced by renaming: it is then written in place.
    module.atomic_move(name, str(path), unsafe_writes=True)
    if path.stat().st_mode & 0o777 != 0o644:
        path.chmod(0o644)
    atomic_files.sync_file(path)
    atomic_files.sync_directory(path.parent)


def create_parent_directory(path: Path) -> None:
    """Create a missing parent directory that all users can read, regardless of the umask."""
    if not path.parent.exists():
        path.parent.mkdir(parents=True)
        path.parent.chmod(0o755)


def update_boot_files(module: AnsibleModule, contents: Mapping[str, str]) -> list[str]:
    """Install and enable the boot unit, or remove it if ``contents`` is empty. Return a description of each change."""
    changes = []
    for name, text in contents.items():
        path = Path(name)
        if not path.is_file() or path.read_text(errors="replace") != text or path.stat().st_mode & 0o777 != 0o644:
            changes.append(f"write {path}")
            if not module.check_mode:
                write_world_readable_file(module, path, text)
    link = Path(boot_files.LINK)
    if contents and not link.is_symlink():
        changes.append(f"enable {link.name}")
        if not module.check_mode:
            create_parent_directory(link)
            link.symlink_to(boot_files.UNIT)
    for name in () if contents else (boot_files.LINK, boot_files.UNIT, boot_files.SCRIPT, boot_files.SAVED):
        if os.path.lexists(name):
            changes.append(f"remove {name}")
            if not module.check_mode:
                Path(name).unlink()
    return changes


def main() -> None:
    """Render the file, and write it if it differs."""
    module = AnsibleModule(
        argument_spec={
            "path": {"type": "path", "default": "/etc/hosts"},
            "entries": {
                "type": "list",
                "elements": "dict",
                "options": {"ip": {"type": "str", "default": ""}, "names": {"type": "list", "elements": "str", "required": True}},
            },
            # The value is not secret. no_log keeps a long string out of the journal and the result.
            "peers_json": {"type": "str", "no_log": True},
            "me": {"type": "str"},
            "own_names": {"type": "list", "elements": "str", "default": []},
            "restore_at_boot": {"type": "bool"},
            "python": {"type": "path", "default": "/usr/bin/python3"},
        },
        required_one_of=[("entries", "peers_json", "restore_at_boot")],
        mutually_exclusive=[("entries", "peers_json")],
        required_by={"peers_json": "me"},
        supports_check_mode=True,
    )
    params = module.params
    path = Path(os.path.realpath(params["path"]))  # A symlink must be preserved.
    own_names, at_boot = params["own_names"], params["restore_at_boot"]
    if params["peers_json"]:
        entries, own_names = build_entries_and_own_names(json.loads(params["peers_json"]), params["me"], own_names)
    else:
        entries = [Entry(item["ip"] or None, tuple(dict.fromkeys(item["names"]))) for item in params["entries"] or []]
    before = after = ""
    if params["peers_json"] or params["entries"] is not None:
        try:
            before = path.read_text() if path.exists() else "127.0.0.1 localhost\n::1 localhost\n"
        except (OSError, UnicodeDecodeError) as error:
            module.fail_json(msg=f"{path} cannot be read: {error}. Correct the file, or set names_manage_etc_hosts: false.")
        after = render_hosts_file(before, entries, own_names)
    conflicting = find_conflicting_lines(before, entries)
    for line in conflicting:
        module.warn(f"{path} has the line {line!r}, which maps a cluster host to a different address. Remove the line.")
    diff = []
    if after != before:
        diff.append({"before": before, "after": after, "before_header": str(path), "after_header": str(path)})
        if not module.check_mode:
            write_world_readable_file(module, path, after)
    if at_boot is not None or (not entries and params["path"] == "/etc/hosts"):
        contents = boot_files.build_boot_file_contents(params["path"], after, own_names, params["python"]) if at_boot and entries else {}
        try:
            changes = update_boot_files(module, contents)
        except OSError as error:
            module.fail_json(msg=f"The unit that restores {path} at boot cannot be updated: {error}. Fix the cause and run again.")
        if changes:
            diff.append({"prepared": "".join(f"{change}\n" for change in changes)})
    # Return the file's content only with --diff, because it is large in a large cluster.
    module.exit_json(changed=bool(diff), conflicts=conflicting, diff=diff if module._diff else [])


if __name__ == "__main__":
    main()
