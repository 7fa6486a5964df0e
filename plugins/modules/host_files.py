#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Manage several directories, files and links on a host in one call."""

from __future__ import annotations

from pathlib import Path

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.files_plan import PlanError, apply_plan, parse_entry
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import record
from ansible_collections.spark_ha.standalone.plugins.module_utils.quiet_module import QuietModule

DOCUMENTATION = r"""
module: host_files
short_description: Manage several directories, files and links on a host in one call
description:
  - Applies the desired state of each path in order and atomically. This is much faster than one task per file.
  - Templates are rendered on the controller, with the C(template) lookup.
  - In the configuration directories of Spark and ZooKeeper, records each file that it writes. It never replaces a file there
    that this project did not create.
options:
  files:
    description: The paths and their desired states.
    type: list
    elements: dict
    required: true
    suboptions:
      path:
        description: Absolute path.
        type: path
        required: true
      state:
        description: What the path should be.
        type: str
        choices: [file, directory, link, absent]
        default: file
      content:
        description: Content of a file.
        type: str
      secret_content:
        description: Content of a file that must not appear in logs or diffs.
        type: str
      target:
        description: Target of a link.
        type: str
      owner:
        description: Owner.
        type: str
        default: root
      group:
        description: Group.
        type: str
        default: root
      readers:
        description: Further groups that get a file's group permissions, through a POSIX ACL. If empty, an existing ACL is kept.
        type: list
        elements: str
      mode:
        description: Octal mode as a string; 0644 for files and 0755 for directories when not given.
        type: str
      validate:
        description: Command that must succeed before the file is replaced. C(%s) is the path of the new content.
        type: str
      keep:
        description:
          - Preserve the owner and mode of an existing directory. System directories are always preserved.
          - Do not replace an existing file with a link.
        type: bool
        default: false
      shared:
        description:
          - The directory may be on NFS with C(root_squash). If root is denied, the module tests, creates and corrects it as its owner.
          - If the owner is denied too, the error has the command to run on the file server.
          - Even with C(keep), a directory is not preserved if the squashed root owns it and its intended owner cannot write to it.
        type: bool
        default: false
  stat:
    description: Further paths whose existence is reported in C(existing).
    type: list
    elements: path
    default: []
  vacated:
    description: In check mode, the paths that an earlier task would have moved away. The action plugin sets this option.
    type: list
    elements: str
    default: []
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Write the login profile and link the active version
  host_files:
    files:
      - path: /etc/profile.d/spark-ha.sh
        content: "{{ lookup('spark_ha.standalone.template', 'profile.sh.j2') }}"
      - path: /opt/spark/current
        state: link
        target: /opt/spark/spark-4.3.0
"""

RETURN = r"""
paths:
  description: The paths that changed, or would change in check mode.
  returned: success
  type: list
  elements: str
existing:
  description: The paths of I(stat) that exist.
  returned: success
  type: list
  elements: str
rewritten:
  description: The changed paths whose content differs. A path that ends in / includes everything below it.
  returned: success
  type: list
  elements: str
"""


def main() -> None:
    """Run the module."""
    text = {"type": "str"}
    suboptions = {
        "path": {"type": "path", "required": True},
        "state": {"type": "str", "choices": ["file", "directory", "link", "absent"], "default": "file"},
        "content": text,
        "secret_content": {"type": "str", "no_log": True},
        "target": text,
        "owner": {"type": "str", "default": "root"},
        "group": {"type": "str", "default": "root"},
        "readers": {"type": "list", "elements": "str"},
        "mode": text,
        "validate": text,
        "keep": {"type": "bool", "default": False},
        "shared": {"type": "bool", "default": False},
    }
    module = QuietModule(
        argument_spec={
            "files": {"type": "list", "elements": "dict", "required": True, "options": suboptions},
            "stat": {"type": "list", "elements": "path", "default": []},
            "vacated": {"type": "list", "elements": "str", "default": []},
        },
        supports_check_mode=True,
    )
    ownership = record.load(Path(record.FILE))
    stored = set(ownership.owned)
    try:
        try:
            outcome = apply_plan(
                [parse_entry(entry) for entry in module.params["files"]], module.check_mode, ownership, module.params["vacated"]
            )
        finally:
            # Save the list of files that this project owns even if `apply_plan` failed, because some files may already have been written.
            if ownership.owned != stored and not module.check_mode:
                record.save(ownership, Path(record.FILE))
    except (PlanError, OSError) as error:
        module.fail_json(msg=str(error))
    result = {"changed": bool(outcome.changed), "paths": outcome.changed, "rewritten": outcome.rewritten}
    result["existing"] = [path for path in module.params["stat"] if Path(path).exists()]
    if module._diff:
        result["diff"] = outcome.diff
    # By default Ansible copies the arguments, including all file contents, into the result. An empty `invocation` prevents that.
    module.exit_json(**result, invocation={})


if __name__ == "__main__":
    main()
