"""Hints for error messages when a user has no master addresses configured or cannot read the token key."""

from __future__ import annotations

import grp
import os
import pwd
import stat
from pathlib import Path

#: The default user that runs Spark on a deployed host.
ACCOUNT = "spark"
#: The shell script that exports the master addresses and the path of the token file. site.yml installs it. Only login shells read this
#: script, so the variables are missing under sudo, in ssh commands and in cron jobs.
PROFILE = Path("/etc/profile.d/spark-ha.sh")


def unreadable_file_hint(path: Path) -> str:
    """Return a hint on how to get read access to a file, or "" if file permissions are not the problem."""
    if os.access(path, os.R_OK):
        return ""
    for place in (path, *path.parents):
        try:
            found = place.stat()
        except FileNotFoundError:
            return ""
        except OSError:
            continue  # One of the directories above `place` is inaccessible. The loop reaches that directory later.
        if os.access(place, os.R_OK | os.X_OK if place.is_dir() else os.R_OK):
            return ""
        if found.st_gid == 0 and not found.st_mode & stat.S_IRGRP:  # No group membership would help.
            return "use your own token, which a login shell selects if your account belongs to a user of the cluster"
        user = next((account.pw_name for account in pwd.getpwall() if account.pw_gid == found.st_gid and account.pw_uid), "")
        try:
            group = grp.getgrgid(found.st_gid).gr_name
        except KeyError:
            group = str(found.st_gid)
        as_user = f"run the command as {user} (sudo -iu {user}), or " if user else ""
        return f"{as_user}ask an administrator to add you to the group {group}"
    return ""


def master_address_hint() -> str:
    """Return a hint on how to supply the master addresses, or "" if Spark is not deployed on this host."""
    if not PROFILE.is_file():
        return ""
    try:
        pwd.getpwnam(ACCOUNT)
    except KeyError:
        who = "in a login shell of the user that runs Spark here"
    else:
        who = f"as {ACCOUNT}, in a login shell (sudo -iu {ACCOUNT})"
    return f"run the command {who}, which sets SPARKD_MASTERS, or pass --masters h1:6066,h2:6066"
