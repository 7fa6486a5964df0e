#!/usr/bin/python
# Copyright (c) the spark-ha authors
# Apache License 2.0 (see LICENSE)
"""Report a host's environments of spark_python_packages, and complete an unpacked environment."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import atomic_files, procfs
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_extras import INTERPRETER_PREFIX, LINK, RETIRED
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.python_packages import LAUNCHER, LOCK, NAME, PREFIX
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unpack import MARKER, unpacked_archive_checksum
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.version_users import find_processes_using_versions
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
executable: {description: The interpreter's path without links., returned: success, type: str}
patch: {description: The third number of the interpreter's version., returned: success, type: int}
current: {description: The environment that the launcher starts., returned: success, type: str}
activated: {description: The time of the launcher's last change in seconds., returned: success, type: float}
installed: {description: The installation time of each environment in seconds., returned: success, type: dict}
complete: {description: The environments that are ready for use with I(python)., returned: success, type: list, elements: str}
linked: {description: The environments that are ready for a Python with the same target., returned: success, type: list, elements: str}
locks: {description: The text of each environment's lock file., returned: success, type: dict}
users: {description: The processes that use an environment., returned: success, type: list, elements: dict}
applications: {description: The running applications if this host is the leader., returned: success, type: list, elements: dict}
jobs: {description: The ids of the leader's active applications and drivers., returned: success, type: list, elements: str}
extras:
  description:
    - For each installed version of python_extra_versions, the keys from C(target) to C(users), and the following keys.
    - C(link) is the current interpreter. C(interpreters) and C(unused_interpreters) name the unpacked archives.
    - C(programs) names the processes that refer to the version. C(retired) and C(retired_jobs) describe a removed version.
  returned: success
  type: dict
"""

#: This file is written last. It names the interpreter that the environment is linked to.
STAMP = ".complete"
DESCRIBE = "import os, platform, sys; print('%d.%d-%s' % (*sys.version_info[:2], platform.machine()), os.path.realpath(sys.executable))"
PATCH = "import sys; print(sys.version_info[2])"


def read_text_or_empty(path: Path) -> str:
    """Return a file's text, or an empty string if the file does not exist."""
    return path.read_text(encoding="utf-8") if path.is_file() else ""


def update_interpreter_links(directory: Path, template: Path) -> None:
    """Move a new virtual environment's links and configuration into an existing one, in which jobs may be starting Python."""
    links = [path for path in (template / "bin").iterdir() if path.is_symlink()]
    # The relative links point to the absolute link, which must therefore exist first.
    for link in sorted(links, key=lambda path: not path.readlink().is_absolute()):
        link.replace(directory / "bin" / link.name)
    (template / "pyvenv.cfg").replace(directory / "pyvenv.cfg")


def finalize_virtual_environment(module: AnsibleModule, directory: Path, interpreter: str) -> None:
    """Turn unpacked packages into a virtual environment. `interpreter` is the output of DESCRIBE."""
    os.umask(0o022)
    target, _, python = interpreter.partition(" ")
    is_compiled = read_text_or_empty(directory / STAMP).startswith(f"{target} ")
    if is_compiled:
        # While the links change, the environment is not complete for the previous interpreter either.
        atomic_files.write(directory / STAMP, f"{target} ".encode(), durable=True)
    create = [python, "-I", "-m", "venv", "--without-pip", "--system-site-packages"]
    if (directory / "bin").exists():
        with tempfile.TemporaryDirectory(dir=directory) as template:
            module.run_command([*create, template], check_rc=True)
            update_interpreter_links(directory, Path(template))
    else:
        module.run_command([*create, str(directory)], check_rc=True)
    # A power cut may have truncated the bytecode of an earlier attempt, and compileall checks only the header.
    force = [] if is_compiled else ["-f"]
    # Applications cannot write bytecode here. Errors are ignored, as pip does, because some packages contain invalid files.
    module.run_command([python, "-I", "-m", "compileall", *force, "-qq", "-j", "0", "-x", "/tests/", str(directory / "lib")])
    atomic_files.sync_tree(directory)
    atomic_files.write(directory / STAMP, interpreter.encode(), durable=True)


def query_active_workloads(endpoint: str) -> dict[str, Any]:
    """Return the results `applications` and `jobs`. Each is None unless the master is the leader and reports the complete list."""
    try:
        page = pages.read_master(endpoint, 10) if endpoint else None
    except pages.PageError:
        page = None
    if page is None or page.status != "ALIVE":
        return {"applications": None, "jobs": None}
    ids = [app.id for app in page.active_apps] + [driver.id for driver in page.active_drivers]
    return {
        "applications": [{"id": app.id, "name": app.name, "started": app.started_ms / 1000} for app in page.active_apps],
        "jobs": None if page.unlisted_drivers else sorted(ids),
    }


def query_interpreter_target_and_path(module: AnsibleModule, python: str, *, must_run: bool) -> str:
    """Return the output of DESCRIBE, or an empty string if the interpreter is missing."""
    if not python or not shutil.which(python):
        return ""
    return str(module.run_command([python, "-I", "-c", DESCRIBE], check_rc=must_run)[1].strip())


def collect_environment_state(module: AnsibleModule, root: Path, interpreter: str) -> dict[str, Any]:
    """Return the state of one interpreter's launcher and environments. `interpreter` is the output of DESCRIBE."""
    target, _, executable = interpreter.partition(" ")
    installed = {mark.parent.name: mark.stat().st_mtime for mark in sorted(root.glob(f"{PREFIX}*/{MARKER}"))}
    intact = [name for name in installed if unpacked_archive_checksum(root / name)]
    launcher = root / LAUNCHER
    return {
        "target": target,
        "executable": executable,
        "patch": int(module.run_command([executable, "-I", "-c", PATCH], check_rc=True)[1]) if executable else 0,
        "current": "".join(NAME.findall(read_text_or_empty(launcher))),
        "activated": launcher.stat().st_mtime if launcher.exists() else 0,
        "installed": installed,
        "complete": [name for name in intact if interpreter and read_text_or_empty(root / name / STAMP) == interpreter],
        "linked": [name for name in intact if read_text_or_empty(root / name / STAMP).startswith(f"{target} ")],
        "locks": {name: read_text_or_empty(root / name / LOCK) for name in installed if module.params["locks"]},
        "users": find_processes_using_versions(str(root), PREFIX),
    }


def unused_interpreters(root: Path, names: list[str], proc: Path = Path("/proc")) -> list[str]:
    """Return the unpacked archives of an extra version that no link, environment or process refers to."""
    executables = [link.resolve() for link in (root / LINK, *root.glob(f"{PREFIX}*/bin/python3"))]
    linked_directories = {parent for path in executables for parent in path.parents}
    unused = [name for name in names if (root / name).resolve() not in linked_directories]
    for process in procfs.process_directories(proc):
        if not unused:
            break
        # The link `exe` of another user's process needs CAP_SYS_PTRACE, which root can lack in a container.
        mapped_files = os.fsdecode(procfs.read_proc_file(process / "maps"))
        unused = [name for name in unused if f"{(root / name).resolve()}/" not in mapped_files]
    return unused


def collect_extra_python_state(module: AnsibleModule, root: Path) -> dict[str, Any]:
    """Return the state of one of python_extra_versions."""
    link = root / LINK
    interpreters = sorted(path.name for path in root.glob(f"{INTERPRETER_PREFIX}*"))
    return {
        # A broken interpreter must not prevent its own replacement.
        **collect_environment_state(module, root, query_interpreter_target_and_path(module, str(link), must_run=False)),
        "link": str(link.readlink()) if link.is_symlink() else "",
        "interpreters": interpreters,
        "unused_interpreters": unused_interpreters(root, interpreters),
        "programs": sorted(
            {str(user["program"]) for user in find_processes_using_versions(str(root.parent), "") if user["version"] == root.name}
        ),
        "retired": (root / RETIRED).exists(),
        "retired_jobs": json.loads(read_text_or_empty(root / RETIRED) or "null"),
    }


def finalize_and_report_environments(module: AnsibleModule) -> dict[str, Any]:
    """Return the module result. Raises OSError."""
    root = Path(module.params["root"])
    interpreter = query_interpreter_target_and_path(module, module.params["python"], must_run=True)
    changed = bool(module.params["finish"]) and not module.check_mode
    if changed:
        finalize_virtual_environment(module, root / module.params["finish"], interpreter)
    return {
        "changed": changed,
        **collect_environment_state(module, root, interpreter),
        **query_active_workloads(module.params["master_page"]),
        "extras": {path.name: collect_extra_python_state(module, path) for path in sorted(root.glob("3.[0-9][0-9]"))},
    }


def main() -> None:
    """Run the module."""
    texts = {name: {"type": "str", "default": ""} for name in ("python", "master_page", "finish")}
    options = {"root": {"type": "path", "required": True}, "locks": {"type": "bool", "default": False}, **texts}
    module = AnsibleModule(argument_spec=options, supports_check_mode=True)
    try:
        module.exit_json(**finalize_and_report_environments(module))
    except OSError as error:
        module.fail_json(msg=f"The environments in {module.params['root']} could not be read or written: {error}")


if __name__ == "__main__":
    main()
