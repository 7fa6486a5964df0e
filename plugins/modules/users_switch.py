#!/usr/bin/python
"""Prepare a host for the switch to separate users, after which spark_user can act as every user."""

from __future__ import annotations

import contextlib
import os
import pwd
import shlex
import shutil
import signal
import tempfile
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils.untrusted_files import switch_effective_user

DOCUMENTATION = r"""
module: users_switch
short_description: Prepare a host for the switch to separate users
description:
  - Kills all processes of the account that ran the earlier jobs, and moves its start-up files into a new directory in its home.
  - Fails if the account has scheduled commands, if Ansible logs in with it, or if separate users could not use the warehouse.
options:
  user: {description: The account that ran the earlier jobs., type: str, required: true}
  warehouse: {description: The warehouse directory., type: str, default: ""}
author: spark-ha contributors (!UNKNOWN)
attributes:
  check_mode: {support: full}
"""

EXAMPLES = r"""
- name: Remove what earlier jobs have left behind
  users_switch: {user: spark}
"""

#: The paths in a home directory that admit a login, or that run code at a login or when Python starts.
START_UP = """.ssh/authorized_keys .ssh/authorized_keys2 .ssh/config .ssh/environment .ssh/rc .k5login .forward .pam_environment .profile
    .bash_profile .bash_login .bash_logout .bashrc .bashrc.d .bash_aliases .bash_completion .zshenv .zprofile .zshrc .zlogin bin .local/bin
    .local/lib .local/lib64 .local/share/systemd .local/share/bash-completion .config/systemd .config/environment.d"""
ROUNDS = 20


def account_switch_blockers(owner: pwd.struct_passwd, root: Path = Path("/")) -> list[str]:
    """Return why code of earlier jobs could survive the switch."""
    name, spool, problems = owner.pw_name, root / "var/spool", []
    login = root / "proc/self/loginuid"  # Unlike sudo, su does not record its caller in the environment.
    if str(owner.pw_uid) in ("0", str(os.getuid()), os.environ.get("SUDO_UID"), login.exists() and login.read_text()):
        problems.append(f"Ansible logs in as {name} (spark_user), whose processes and ssh keys the switch removes. Change ansible_user.")
    files = [spool / directory / name for directory in ("cron", "cron/crontabs", "cron/tabs", "../lib/systemd/linger")]
    files += [path for jobs in ("at", "atjobs", "cron/atjobs") for path in spool.glob(f"{jobs}/*") if path.lstat().st_uid == owner.pw_uid]
    if found := [os.path.normpath(path) for path in files if path.is_file()]:
        problems.append(
            f"{name} (spark_user) has a crontab, an at job or systemd lingering, which earlier jobs could change. Move these files away, "
            f"and review their commands before you restore them after the switch. Run: mv --backup=numbered {shlex.join(found)} /root/"
        )
    return problems


def warehouse_problems(path: str) -> list[str]:
    """Return why separate users could not create tables. Only the verification after the switch evaluates an ACL."""
    with contextlib.suppress(OSError):
        if path and ~(mode := Path(path).stat().st_mode) & 0o003 and "system.posix_acl_access" not in os.listxattr(path):
            return [
                f"Separate users cannot create tables in {path} (spark_warehouse_dir), whose mode is {mode & 0o7777:o}. To open it and "
                f"keep its tables private, run as its owner or as root: find {shlex.quote(path)}/ -mindepth 1 -maxdepth 1 ! -type l "
                f"-exec chmod o-rwx {{}} + && chmod 3777 {shlex.quote(path)}"
            ]
    return []


def kill_user_processes(uid: int) -> bool:
    """Kill all processes of an unprivileged uid, and return whether that succeeded. Unlike with pkill, no fork can evade kill(-1)."""
    if (pid := os.fork()) == 0:
        try:
            os.setresuid(uid, uid, uid)
            with contextlib.suppress(ProcessLookupError):
                os.kill(-1, signal.SIGKILL)
            os._exit(0)
        finally:
            os._exit(1)
    return os.waitpid(pid, os.WUNTRACED)[1] == 0


def kill_processes_and_reset_dotfiles(owner: pwd.struct_passwd, skeleton: Path = Path("/etc/skel")) -> str:
    """Kill an account's processes and replace its start-up files. Return the directory with the old files, or "". Raises OSError."""
    home, saved = Path(owner.pw_dir), ""
    for number in range(ROUNDS):  # Until the keys are gone, a process on another host can log in again.
        killed = kill_user_processes(owner.pw_uid)
        with switch_effective_user(owner):
            found = [name for name in START_UP.split() if os.path.lexists(home / name)]
            for name in found:
                saved = saved or tempfile.mkdtemp(prefix="before-separate-users-", dir=home)
                with contextlib.suppress(FileNotFoundError):  # Hosts can share the home directory.
                    (home / name).rename(Path(saved, name.replace("/", "-") + (f".{number}" if number else "")))
            if killed and not found:
                for name in (name for name in START_UP.split() if saved and "/" not in name and (skeleton / name).is_file()):
                    shutil.copyfile(skeleton / name, home / name)
                return saved
    raise OSError("its processes or start-up files keep returning")


def main() -> None:
    """Run the module."""
    options = {"user": {"type": "str", "required": True}, "warehouse": {"type": "str", "default": ""}}
    module = AnsibleModule(argument_spec=options, supports_check_mode=True)
    name, owner = module.params["user"], None
    with contextlib.suppress(KeyError):
        owner = pwd.getpwnam(name)
    problems = [*(account_switch_blockers(owner) if owner else ()), *warehouse_problems(module.params["warehouse"])]
    if owner and not problems and not module.check_mode:
        try:
            if saved := kill_processes_and_reset_dotfiles(owner):
                module.warn(f"The start-up files of {name} (spark_user) were moved to {saved}. Review them before you restore any.")
        except OSError as error:
            module.fail_json(msg=f"Cannot reset the account {name} (spark_user): {error}. Repair the account, and run site.yml again.")
        problems = account_switch_blockers(owner)  # A process may have added a crontab before it was killed.
    if problems:
        module.fail_json(msg="\n".join(problems))
    module.exit_json(changed=bool(owner))


if __name__ == "__main__":
    main()
