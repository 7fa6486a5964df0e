#!/usr/bin/python
"""Build the class data archives with which Spark's JVMs start faster."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import archive_build

DOCUMENTATION = r"""
module: class_archives
short_description: Build the class data archives with which Spark's JVMs start faster
description:
  - Builds an archive for each Spark installation that has none for the current Java and jars. The training job runs as C(nobody).
  - A failed build is a warning, because jobs also start without an archive.
options:
  homes:
    description: The Spark installations.
    type: list
    elements: str
    required: true
  java_home:
    description: The Java installation that runs the jobs.
    type: str
    required: true
  python:
    description: The Python interpreter of the training job.
    type: str
    required: true
  conf_dir:
    description: Spark's configuration directory. Only jobs with this directory use an archive.
    type: str
    required: true
  changed_paths:
    description: The paths that earlier tasks have changed. Check mode needs them to predict a build after a change of the extra jars.
    type: list
    elements: str
    default: []
  wait:
    description:
      - If false, the build continues in the background.
      - The next call with V(true) waits for that build. If the build has failed, the call repeats it and reports the cause.
    type: bool
    default: true
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Build the class data archive
  become: true
  class_archives:
    homes: [/opt/spark/spark-4.3.0]
    java_home: /opt/spark-ha/java
    python: /opt/spark-ha/python3
    conf_dir: /etc/spark
"""

RETURN = r"""
built:
  description: The installations whose archive was built, is being built in the background, or would be built in check mode.
  type: list
  elements: str
  returned: always
"""


def _needs_build(module: AnsibleModule, java: str, home: str) -> bool:
    has_new_jars = any(path.startswith(f"{home}/") and path.endswith(".jar") for path in module.params["changed_paths"])
    return (module.check_mode and has_new_jars) or not archive_build.has_usable_archive(java, home, module.params["conf_dir"])


def _build_or_warn(module: AnsibleModule, java: str, homes: Sequence[str]) -> list[str]:
    """Build the archives, and return the installations whose build succeeded."""
    built = []
    for home in homes:
        try:
            archive_build.build_class_archive(java, home, module.params["conf_dir"], module.params["python"])
        except archive_build.BuildError as error:
            module.warn(
                f"Jobs start without a class data archive, because its build failed for {home}: {error}. "
                "Fix the cause and run site.yml again, or set spark_class_archive: false."
            )
        else:
            built.append(home)
    return built


def _build_missing_archives(module: AnsibleModule) -> list[str]:
    """Return the module's result `built`."""
    java = f"{module.params['java_home']}/bin/java"
    homes = [home for home in module.params["homes"] if _needs_build(module, java, home)]
    if module.check_mode or not homes:
        return homes
    if module.params["wait"]:
        return _build_or_warn(module, java, homes)
    archive_build.build_in_background(java, homes, module.params["conf_dir"], module.params["python"])
    return homes


def main() -> None:
    """Run the module."""
    module = AnsibleModule(
        argument_spec={
            "homes": {"type": "list", "elements": "str", "required": True},
            "java_home": {"type": "str", "required": True},
            "python": {"type": "str", "required": True},
            "conf_dir": {"type": "str", "required": True},
            "changed_paths": {"type": "list", "elements": "str", "default": []},
            "wait": {"type": "bool", "default": True},
        },
        supports_check_mode=True,
    )
    try:
        with contextlib.nullcontext() if module.check_mode else archive_build.lock_builds(module.params["wait"]):
            homes = _build_missing_archives(module)
    except BlockingIOError:  # The build of an interrupted run is still running, and the caller must wait for it later.
        homes = module.params["homes"]
    module.exit_json(changed=bool(homes), built=homes)


if __name__ == "__main__":
    main()
