#!/usr/bin/python
# Copyright: spark-ha contributors
# Apache License 2.0 (see LICENSE)
"""Manage the accounts and the private files of separate users on a host."""

from __future__ import annotations

import grp
import json
import os
import pwd
import shlex
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.access import job_accounts
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.files_plan import PlanError, Wanted, apply_plan
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import record
from ansible_collections.spark_ha.standalone.plugins.module_utils.quiet_module import QuietModule

DOCUMENTATION = r"""
module: spark_users
short_description: Manage the accounts and the private files of separate users
description:
  - Validates all accounts, creates the missing ones, sets the members of the jobs group and writes each account's private files.
  - An account that is no longer listed leaves the group and loses its private files. It keeps its uid and its home directory.
options:
  directory: {description: The parent of the accounts' private directories., type: path, required: true}
  group: {description: The group of the accounts that may run jobs., type: str, required: true}
  spark_user: {description: The account whose membership in I(group) is left unchanged., type: str, required: true}
  accounts:
    description: The accounts, each with C(user), C(name), C(uid) (0 for an existing account) and C(readers) (a group, or empty).
    type: list
    elements: dict
    default: []
  retired: {description: The uids of removed users., type: list, elements: int, default: []}
  required: {description: Fail if an existing account is missing., type: bool, default: false}
  daemons: {description: The users and groups of the daemons., type: list, elements: str, default: []}
  submit_group: {description: The group that can read the shared secret., type: str, default: ""}
  purge: {description: Delete all accounts that this module created., type: bool, default: false}
  content:
    description: JSON with C(defaults), the start of each spark-defaults.conf, and C(files), the texts by account and file name.
    type: str
    default: "{}"
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Withdraw all users from this host
  spark_users:
    directory: /etc/spark/users
    group: spark-jobs
    spark_user: spark
"""


def make_name_or_id_lookup(by_name: Callable[[str], Any], by_id: Callable[[int], Any]) -> Callable[[str | int], Any]:
    """Return a function that finds an entry by name or by id, or returns None."""

    def find_by_name_or_id(key: str | int) -> Any:
        with suppress(KeyError):
            return by_id(key) if isinstance(key, int) else by_name(key)
        return None

    return find_by_name_or_id


def plan_private_files(directory: Path, accounts: Sequence[job_accounts.Account], content: Mapping[str, Any]) -> list[Wanted]:
    """Return the desired state of the private files. Root owns the directories, so that no account can redirect a write."""
    names = {account.name for account in accounts}
    plan = [Wanted(path, "absent") for path in sorted(directory.glob("*")) if path.name not in names]
    plan.append(Wanted(directory, "directory", mode=0o755) if accounts else Wanted(directory, "absent"))
    for account in accounts:
        plan.append(Wanted(directory / account.name, "directory", mode=0o755))
        # Root and the submit group run spark-submit with the files of created accounts, so the accounts' jobs must not change them.
        access: dict[str, Any] = {"group": account.name, "mode": 0o440} if account.uid else {"owner": account.name, "mode": 0o400}
        access["readers"] = (account.readers,) if account.readers else ()
        for name, text in content["files"][account.name].items():
            start = content["defaults"] if name == "spark-defaults.conf" else ""
            plan.append(Wanted(directory / account.name / name, "file" if text else "absent", start + text, secret=True, **access))
    return plan


def main() -> None:
    """Run the module."""
    module = QuietModule(
        argument_spec={
            "directory": {"type": "path", "required": True},
            "group": {"type": "str", "required": True},
            "spark_user": {"type": "str", "required": True},
            "accounts": {"type": "list", "elements": "dict", "default": []},
            "retired": {"type": "list", "elements": "int", "default": []},
            "required": {"type": "bool", "default": False},
            "daemons": {"type": "list", "elements": "str", "default": []},
            "submit_group": {"type": "str", "default": ""},
            "purge": {"type": "bool", "default": False},
            "content": {"type": "str", "default": "{}", "no_log": True},
        },
        supports_check_mode=True,
    )
    given, directory = module.params, Path(module.params["directory"])
    host = job_accounts.Host(
        make_name_or_id_lookup(pwd.getpwnam, pwd.getpwuid),
        make_name_or_id_lookup(grp.getgrnam, grp.getgrgid),
        lambda user: os.getgrouplist(user.pw_name, user.pw_gid),
    )
    try:
        accounts = [job_accounts.Account(**entry) for entry in given["accounts"]]
        accounts = job_accounts.select_usable_accounts(host, accounts, given["daemons"], given["required"])
        commands = job_accounts.removed_user_lock_commands(host, given["retired"])
        commands += [
            command
            for account in accounts
            if account.uid
            for command in job_accounts.account_creation_commands(host, account, given["retired"])
        ]
        commands += job_accounts.group_membership_commands(host, accounts, given["group"], given["submit_group"], given["spark_user"])
        commands += (
            [["userdel", user.pw_name] for user in pwd.getpwall() if user.pw_gecos == job_accounts.COMMENT] if given["purge"] else []
        )
        ownership = record.load(Path(record.FILE))
        is_ours = str(directory) in ownership.owned
        if accounts and not is_ours and os.path.lexists(directory):
            raise ValueError(f"{directory} was not created by this project and would be overwritten. Move it away and run again.")
        if not module.check_mode:
            if accounts and (commands or not is_ours):
                # destroy.yml removes only what the record lists.
                ownership.owned |= {str(directory), *([] if host.group(given["group"]) else [f"group:{given['group']}"])}
                record.save(ownership, Path(record.FILE))
                apply_plan([Wanted(Path(job_accounts.HOMES), "directory", mode=0o755)], check=False)
            for command in commands:
                code, _, errors = module.run_command([module.get_bin_path(command[0], required=True), *command[1:]])
                if code:
                    raise ValueError(f"{command[0]} failed for {command[-1]}: {errors.strip()}. Correct this, and run the playbook again.")
        plan = plan_private_files(directory, accounts, json.loads(given["content"])) if accounts or is_ours else []
        outcome = apply_plan(plan, module.check_mode)
    except (ValueError, PlanError, OSError) as error:
        module.fail_json(msg=str(error), invocation={})
    changes = [*map(shlex.join, commands), *(f"update {path}" for path in outcome.changed)]
    diff = {"diff": {"prepared": "".join(f"{line}\n" for line in changes)}} if module._diff and changes else {}
    module.exit_json(changed=bool(changes), invocation={}, **diff)


if __name__ == "__main__":
    main()
