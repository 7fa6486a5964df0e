"""Filter the worker's environment for drivers and executors. They inherit everything except the daemon's own variables. No I/O.

Source: org.apache.spark.deploy.worker.CommandUtils.buildProcessBuilder, which passes on the Worker's entire environment.
"""

from __future__ import annotations

import os
import pwd
from collections.abc import Mapping, Sequence

#: Variables that systemd sets for the worker service. A child that inherited NOTIFY_SOCKET or LISTEN_FDS would act as the service.
#: Source: systemd.exec(5), "Environment Variables Set or Propagated by the Service Manager"; sd_listen_fds(3); sd_watchdog_enabled(3).
OF_THE_SERVICE = frozenset(
    (
        *(
            "NOTIFY_SOCKET",
            "INVOCATION_ID",
            "JOURNAL_STREAM",
            "CREDENTIALS_DIRECTORY",
            "SYSTEMD_EXEC_PID",
            "MAINPID",
            "MANAGERPID",
            "PIDFILE",
        ),
        *("RUNTIME_DIRECTORY", "STATE_DIRECTORY", "CACHE_DIRECTORY", "LOGS_DIRECTORY", "CONFIGURATION_DIRECTORY", "FDSTORE"),
        *("SERVICE_RESULT", "EXIT_CODE", "EXIT_STATUS", "MANAGERPIDFDID", "MAINPIDFDID", "REMOTE_ADDR", "REMOTE_PORT"),
    )
)
#: Daemon options are not inherited, because they may contain secrets as -Dkey=value.
OPTIONS = frozenset(("SPARK_DAEMON_JAVA_OPTS", "SPARK_MASTER_OPTS", "SPARK_WORKER_OPTS", "SPARK_HISTORY_OPTS", "SPARK_DAEMON_NAME"))
#: Variables that describe the state of the shell that started the daemon.
OF_THE_SHELL = frozenset(("_", "PWD", "OLDPWD", "SHLVL"))
PREFIXES = ("SPARKD_", "SPARK_HA_", "LISTEN_", "WATCHDOG_", "MEMORY_PRESSURE_", "TRIGGER_", "MONITOR_")
PYTHON_PATH = "PYTHONPATH"
#: Variables that apply only to the worker's account.
OF_THE_ACCOUNT = frozenset(("_SPARK_AUTH_SECRET", "SPARK_SHUFFLE_OPTS", "SPARK_LOCAL_DIRS", "SPARK_LOG_DIR", "MAIL"))


def inheritable_variables(environ: Mapping[str, str], own_package: str = "") -> dict[str, str]:
    """Return the variables that child processes inherit. `own_package`, the directory that holds sparkd, is removed from PYTHONPATH."""
    held_back = OF_THE_SERVICE | OPTIONS | OF_THE_SHELL
    kept = {name: text for name, text in environ.items() if name not in held_back and not name.startswith(PREFIXES)}
    return remove_pythonpath_entries(kept, (own_package,) if own_package else ())


def environment_for_account(environment: Mapping[str, str], account: pwd.struct_passwd, secrets: Sequence[str]) -> dict[str, str]:
    """Return the inherited variables for a process of another account, without any variable that contains one of `secrets`."""
    kept = {
        name: text
        for name, text in environment.items()
        if name not in OF_THE_ACCOUNT and not name.startswith("XDG_") and not any(secret and secret in text for secret in secrets)
    }
    return kept | {"HOME": account.pw_dir, "USER": account.pw_name, "LOGNAME": account.pw_name, "SHELL": account.pw_shell}


def remove_pythonpath_entries(environment: Mapping[str, str], roots: Sequence[str]) -> dict[str, str]:
    """Return `environment` without the PYTHONPATH entries under `roots`, such as the modules of another Spark version."""
    found = dict(environment)
    if roots and found.get(PYTHON_PATH):
        entries = [entry for entry in found[PYTHON_PATH].split(":") if entry and not any(_is_under_root(entry, root) for root in roots)]
        if entries:
            found[PYTHON_PATH] = ":".join(entries)
        else:
            del found[PYTHON_PATH]
    return found


def _is_under_root(path: str, root: str) -> bool:
    path, root = os.path.normpath(path), os.path.normpath(root)
    return path == root or path.startswith(root.rstrip("/") + "/")
