#!/usr/bin/python
# Copyright (c) the spark-ha authors
# Apache License 2.0 (see LICENSE)
"""Report a host's environments of spark_python_packages, and complete an unpacked environment."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.python_packages import LAUNCHER, LOCK, NAME, PREFIX
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unpack import MARKER
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.version_users import users
from ansible_collections.spark_ha.standalone.plugins.module_utils.probes import pages

DOCUMENTATION = r"""
module: python_environments
short_description: Report a host's environments of spark_python_packages
description:
  - M(python_packages) uses the results of all hosts.
options:
  root:
    description: Directory that contains the environments.
    type: path
    required: true
  python:
    description: The interpreter on which the environments are based. Without it, C(target) and C(complete) are empty.
    type: str
    default: ""
  locks:
    description: Also return the lock files.
    type: bool
    default: false
  master_page:
    description: HOST:PORT of this host's master, to list the running applications.
    type: str
    default: ""
  finish:
    description: Name of an unpacked environment to link to I(python) and compile.
    type: str
    default: ""
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Ignores I(finish).
    support: partial
"""

EXAMPLES = r"""
- name: List the environments
  python_environments:
    root: /opt/spark-ha/packages
    python: /opt/spark-ha/python3
"""

RETURN = r"""
target: {description: "The interpreter's version and architecture, such as 3.11-x86_64.", returned: success, type: str}
patch: {description: The third number of the interpreter's version., returned: success, type: int}
current: {description: The environment that the launcher starts., returned: success, type: str}
activated: {description: The time of the launcher's last change in seconds., returned: success, type: float}
installed: {description: The installation time of each environment in seconds., returned: success, type: dict}
complete: {description: The environments that are ready for use with I(python)., returned: success, type: list, elements: str}
locks: {description: The text of each environment's lock file., returned: success, type: dict}
users: {description: The processes that use an environment., returned: success, type: list, elements: dict}
applications: {description: The running applications if this host is the leader., returned: success, type: list, elements: dict}
"""

#: This file is written last. It names the interpreter that the environment is linked to.
STAMP = ".complete"
DESCRIBE = "import os, platform, sys; print('%d.%d-%s' % (*sys.version_info[:2], platform.machine()), os.path.realpath(sys.executable))"
PATCH = "import sys; print(sys.version_info[2])"


def text_of(path: Path) -> str:
    """Return a file's text, or an empty string if the file does not exist."""
    return path.read_text(encoding="utf-8") if path.is_file() else ""


def finish(module: AnsibleModule, directory: Path, interpreter: str) -> None:
    """Turn unpacked packages into a virtual environment. `interpreter` is the output of DESCRIBE."""
    os.umask(0o022)
    python = interpreter.partition(" ")[2]
    shutil.rmtree(directory / "bin", ignore_errors=True)  # venv would keep the links to an earlier interpreter.
    module.run_command([python, "-I", "-m", "venv", "--without-pip", "--system-site-packages", str(directory)], check_rc=True)
    # Applications cannot write bytecode here. Errors are ignored, as pip does, because some packages contain invalid files.
    module.run_command([python, "-I", "-m", "compileall", "-qq", "-j", "0", "-x", "/tests/", str(directory / "lib")])
    (directory / STAMP).write_text(interpreter, encoding="utf-8")


def applications(endpoint: str) -> list[dict[str, Any]] | None:
    """Return the running applications, or None if the master is not the leader."""
    try:
        page = pages.read_master(endpoint, 10)
    except pages.PageError:
        return None
    found = [{"id": app.id, "name": app.name, "started": app.started_ms / 1000} for app in page.active_apps]
    return found if page.status == "ALIVE" else None


def report(module: AnsibleModule) -> dict[str, Any]:
    """Return the module result. Raises OSError."""
    given, root, interpreter = module.params, Path(module.params["root"]), ""
    if python := given["python"] and shutil.which(given["python"]):
        interpreter = module.run_command([python, "-I", "-c", DESCRIBE], check_rc=True)[1].strip()
    if changed := bool(given["finish"]) and not module.check_mode:
        finish(module, root / given["finish"], interpreter)
    installed = {mark.parent.name: mark.stat().st_mtime for mark in sorted(root.glob(f"{PREFIX}*/{MARKER}"))}
    launcher = root / LAUNCHER
    return {
        "changed": changed,
        "target": interpreter.partition(" ")[0],
        "patch": int(module.run_command([python, "-I", "-c", PATCH], check_rc=True)[1]) if python else 0,
        "current": "".join(NAME.findall(text_of(launcher))),
        "activated": launcher.stat().st_mtime if launcher.exists() else 0,
        "installed": installed,
        "complete": [name for name in installed if interpreter and text_of(root / name / STAMP) == interpreter],
        "locks": {name: text_of(root / name / LOCK) for name in installed if given["locks"]},
        "users": users(str(root), PREFIX),
        "applications": applications(given["master_page"]) if given["master_page"] else None,
    }


def main() -> None:
    """Run the module."""
    texts = {name: {"type": "str", "default": ""} for name in ("python", "master_page", "finish")}
    options = {"root": {"type": "path", "required": True}, "locks": {"type": "bool", "default": False}, **texts}
    module = AnsibleModule(argument_spec=options, supports_check_mode=True)
    try:
        module.exit_json(**report(module))
    except OSError as error:
        module.fail_json(msg=f"The environments in {module.params['root']} could not be read or written: {error}")


if __name__ == "__main__":
    main()
