#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Record which paths on a host belong to this project, and back up files that other software has put at those paths."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from typing import Any

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import mounts
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import record, takeover
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.host import Host
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.survey import UNITS, Survey

DOCUMENTATION = r"""
module: host_ownership
short_description: Record which locations on a host belong to this project
description:
  - Maintains C(/var/lib/spark-ha/ownership.json).
options:
  state:
    description:
      - V(claimed) records the paths that the roles use. With C(takeover_replace), it first backs up other software's files there.
      - V(surveyed) reports what belongs to this project, and changes nothing.
      - V(released) reduces the record to the accounts and the data directories.
      - V(absent) removes the record.
    type: str
    choices: [claimed, surveyed, released, absent]
    required: true
  request:
    description: The locations and the accounts. The action plugin derives them from the host's variables.
    type: dict
    default: {}
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode:
    description: Reports what would be replaced.
    support: full
"""

EXAMPLES = r"""
- name: Determine what belongs to this project
  become: true
  host_ownership:
    state: surveyed
"""

RETURN = r"""
replaced:
  description: The paths of other software that were replaced, or would be in check mode.
  returned: state is claimed
  type: list
  elements: str
units:
  description: The units that this project created.
  returned: state is surveyed
  type: list
  elements: str
accounts:
  description: The accounts that this project created, as C(user:NAME) and C(group:NAME).
  returned: state is surveyed
  type: list
  elements: str
foreign:
  description: The paths of other software, which must be kept. A path that ends in / is a directory without its contents.
  returned: state is surveyed
  type: list
  elements: str
removable_homes:
  description: The users whose home directory can be removed with the account.
  returned: state is surveyed
  type: list
  elements: str
"""


def take_ownership_of_paths(
    host: Host, request: Mapping[str, Any], check: bool, systemctl: takeover.Run = takeover.run_command
) -> dict[str, Any]:
    """Record the requested paths as owned by this project. Raises TakeoverError, OSError.

    If `request["replace"]` is set, first move other software's files at those paths to a backup directory.
    """
    survey = Survey(host, request)
    resolved = takeover.replaceable_conflicts(survey) if request.get("replace") else []
    if remaining := [item.path for item in survey.conflicts if item.paths and not item.warning and item not in resolved]:
        raise takeover.TakeoverError(f"{', '.join(remaining)} changed after preflight. Run the playbook again.")
    result: dict[str, Any] = {"changed": bool(resolved) or survey.claimed != survey.stored}
    result["replaced"] = [path for item in resolved for path in item.paths]
    result["diff"] = [{"prepared": f"back up and replace {item.path}\n"} for item in resolved]
    if not check:
        stamp = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        backups = takeover.replace_foreign_files(survey, stamp, systemctl) if resolved else {}
        result["backups"] = sorted({path.partition(stamp)[0] + stamp for path in backups.values()})
        record.save(survey.claimed, host.path_under_root(record.FILE))
    return result


def may_remove_home(host: Host, home: str, foreign: Iterable[str]) -> bool:
    """Return whether a home has neither other software's files nor a mounted file system, which userdel would also empty."""
    if any(f"{path}/".startswith(f"{home}/") for path in foreign):
        return False
    directory = host.path_under_root(home).resolve()
    return not any(mount_point.is_relative_to(directory) for mount_point in mounts.mount_points())


def list_owned_and_foreign_items(host: Host, request: Mapping[str, Any]) -> dict[str, Any]:
    """Return what destroy.yml may remove and what it must keep."""
    survey = Survey(host, request)
    foreign, account = survey.foreign_paths(), survey.evidence["spark"].account
    is_removable = account is not None and may_remove_home(host, account.pw_dir, foreign)
    return {
        "units": [unit for unit in UNITS if survey.owns_unit(unit)],
        "accounts": survey.project_accounts(),
        "foreign": foreign,
        "removable_homes": [request["spark"]["user"]] if is_removable else [],
    }


def main() -> None:
    """Run the module."""
    state = {"type": "str", "choices": ["claimed", "surveyed", "released", "absent"], "required": True}
    module = AnsibleModule(argument_spec={"state": state, "request": {"type": "dict", "default": {}}}, supports_check_mode=True)
    wanted, request = module.params["state"], module.params["request"]
    try:
        if wanted == "claimed":
            result = take_ownership_of_paths(Host(), request, module.check_mode)
        elif wanted == "surveyed":
            result = list_owned_and_foreign_items(Host(), request)
        else:
            result = {"changed": takeover.prune_ownership_record(Host(), request if wanted == "released" else {}, module.check_mode)}
    except (takeover.TakeoverError, OSError) as error:
        module.fail_json(msg=f"The ownership of the host's files could not be updated: {error} Backups are in {takeover.BACKUPS}.")
    for directory in result.get("backups", ()):
        module.warn(f"The replaced files are in {directory}.")
    module.exit_json(**result)


if __name__ == "__main__":
    main()
