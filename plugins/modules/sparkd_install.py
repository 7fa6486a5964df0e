#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Unpack, compile and activate a version of sparkd."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.files_plan import PlanError, Wanted, apply_plan
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unpack import UnpackError, install_archive

DOCUMENTATION = r"""
module: sparkd_install
short_description: Unpack, compile and activate a version of sparkd
description:
  - Installs an archive of M(sparkd_tree) like M(artifact_install), compiles it to bytecode, and links I(home) and
    C(/usr/local/bin/sparkd) to it.
options:
  archive:
    description: The file name (C(name)), the path on the controller (C(path)) and the checksum (C(sha256)).
    type: dict
    required: true
  dest:
    description: Directory of this version.
    type: path
    required: true
  home:
    description: Link to the active version.
    type: path
    required: true
  python:
    description: The Python interpreter that runs sparkd.
    type: path
    required: true
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Install sparkd
  become: true
  sparkd_install:
    archive: "{{ trees['3.11-x86_64'] }}"
    dest: /opt/sparkd/sparkd-0.7.0-3.11-x86_64-0123456789ab
    home: /opt/sparkd/current
    python: /usr/bin/python3
"""


def install_and_activate_sparkd(module: AnsibleModule) -> dict[str, Any]:
    """Return the module result. Raises PlanError, UnpackError, OSError."""
    dest, home = Path(module.params["dest"]), module.params["home"]
    result = install_archive({**module.params, "strip_components": 0}, module.check_mode)
    if result["needed"]:
        return result
    # Compile the bytecode now. The daemons cannot write .pyc files to this directory, and compiling at each start would delay a failover.
    uncompiled = not (dest / ".compiled").exists()
    if uncompiled and not module.check_mode:
        os.umask(0o022)
        # The sources in this directory never change. With unchecked-hash, Python loads the bytecode without checking the source files.
        options = ["-q", "-j", "0", "--invalidation-mode", "unchecked-hash"]
        module.run_command([module.params["python"], "-I", "-m", "compileall", *options, str(dest / "lib")], check_rc=True)
        atomic_files.sync_tree(dest)
        atomic_files.write(dest / ".compiled", b"", durable=True)
    links = {home: os.path.relpath(dest, Path(home).parent), "/usr/local/bin/sparkd": f"{home}/bin/sparkd"}
    outcome = apply_plan([Wanted(Path(path), "link", target=target) for path, target in links.items()], module.check_mode)
    result |= {"changed": result["changed"] or uncompiled or bool(outcome.changed), "rewritten": outcome.rewritten}
    return result | ({"diff": outcome.diff} if module._diff else {})


def main() -> None:
    """Run the module. The action plugin replaces `archive` with `sha256` and `candidates`."""
    path = {"type": "path", "required": True}
    source = {"sha256": {"type": "str", "required": True}, "candidates": {"type": "list", "elements": "path", "required": True}}
    module = AnsibleModule(argument_spec={"dest": path, "home": path, "python": path, **source}, supports_check_mode=True)
    try:
        module.exit_json(**install_and_activate_sparkd(module))
    except (PlanError, UnpackError, OSError) as error:
        module.fail_json(msg=f"sparkd could not be installed in {module.params['dest']}: {error}")


if __name__ == "__main__":
    main()
