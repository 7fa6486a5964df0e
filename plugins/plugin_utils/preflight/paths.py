"""Preflight rules for the directories on the hosts. No I/O."""

import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, replace
from pathlib import PurePosixPath
from posixpath import normpath
from typing import Any, cast

from ...module_utils import service_definitions
from ...module_utils.formatting import format_name_list
from ...module_utils.install import unit_paths
from ...module_utils.install.unit_paths import RECOVERY_MARKER, Use, is_within_directories
from ...module_utils.preflight.schema.facts import RecoveryState, StorageFacts
from ...module_utils.preflight.schema.request import AccountPaths, NeedsByHost, PathUse, StorageRequest
from ...module_utils.system_directories import DISKS, SHARED
from . import texts
from .model import Inventory, Problem, format_value
from .schema.results import ProbesByHost

#: Matches the variables that name the directories in which a worker creates the directories of its jobs.
JOB_DIRECTORIES = re.compile(r"(spark_work_dir|spark_local_dir|SPARK_WORKER_DIR|SPARK_LOCAL_DIRS)$")
#: Maps each variable for an active-version symlink to the variable for the directory that contains all installed versions.
HOMES = {"spark_home": "spark_install_root", "zookeeper_home": "zookeeper_install_root", "sparkd_home": "sparkd_install_root"}
#: Directories that the roles assign to the Spark or ZooKeeper user, or whose content they delete.
OWN = (
    "spark_log_dir",
    "spark_state_dir",
    "spark_work_dir",
    "spark_local_dir",
    "spark_recovery_directory",
    *(name for service in service_definitions.SERVICES.values() for name in service.data),
    "spark_tmp_dir",
    "drill_dir",
)
#: Directories for software, configuration and secrets.
ROOTS = (
    "spark_install_root",
    "spark_conf_dir",
    "sparkd_install_root",
    "sparkd_secrets_dir",
    "zookeeper_install_root",
    "zookeeper_conf_dir",
)
#: World-writable temporary directories.
OPEN = unit_paths.TEMPORARY
#: Directories that a reboot or a periodic cleanup empties.
VOLATILE = (*OPEN, "/run", "/var/run", "/dev")
#: These paths must not contain whitespace, because they appear in scripts, #! lines and Spark's option strings.
WITHOUT_BLANKS = (
    "spark_install_root",
    "spark_home",
    "spark_conf_dir",
    "spark_tmp_dir",
    "spark_history_dir",
    "sparkd_install_root",
    "sparkd_home",
)
#: Paths that become part of PATH or of a class path, where a colon separates the entries.
WITHOUT_COLONS = (*HOMES, *HOMES.values(), "spark_conf_dir", "zookeeper_conf_dir", "java_home")
#: The symlink to the Python that the roles select. It is the value of cluster_python.
PYTHON_LINK = "/opt/spark-ha/python3"


def check_inventory_paths(inventory: Inventory) -> list[Problem]:
    """Return the problems with paths, and with the other text that is written to units and scripts."""
    found = [problem for variable in (*HOMES, *OWN, *ROOTS) for problem in _check_path_variable(inventory, variable)]
    named = {problem.variable for problem in found}
    unusable = [
        Problem((host,), use.variable, format_value("", use.path), *trouble)
        for host in inventory.cluster_hosts()
        for use in _host_service_paths(inventory, host)
        if use.variable not in named and (trouble := _unusable_path_problem(use))
    ]
    return [*found, *_merge_problems_across_hosts(unusable), *texts.check_unit_and_sudoers_values(inventory)]


def _check_path_variable(inventory: Inventory, variable: str) -> Iterator[Problem]:
    there = inventory.zookeeper_hosts() if variable.startswith("zookeeper_") else inventory.spark_hosts()
    for value, hosts in inventory.group_hosts_by_value(variable, there):
        for path in value if isinstance(value, list) else [value]:
            if trouble := _path_variable_problem(inventory, variable, str(path or ""), hosts[0]):
                yield Problem(hosts, variable, format_value(variable, path), *trouble)


def _merge_problems_across_hosts(problems: list[Problem]) -> list[Problem]:
    """Combine the problems that differ only in their hosts."""
    hosts: dict[Problem, dict[str, None]] = {}
    for problem in problems:
        hosts.setdefault(replace(problem, hosts=()), {}).update(dict.fromkeys(problem.hosts))
    return [replace(problem, hosts=tuple(names)) for problem, names in hosts.items()]


def _host_service_names(inventory: Inventory, host: str) -> list[str]:
    running = [service.name for service in inventory.host_services(host) if service.units[service.main_unit](inventory.values[host].get)]
    # A Connect server has no paths of its own, because its unit uses a worker's sandbox.
    return sorted((name for name in running if name != "connect"), key=lambda name: name == "zookeeper")


def _host_service_paths(inventory: Inventory, host: str) -> list[Use]:
    """Return the paths of all services on a host. A client has no service, but it needs the paths of Spark's programs."""
    variables = inventory.values[host]
    found = [use for service in _host_service_names(inventory, host) for use in unit_paths.list_service_paths(variables, service)]
    return found or [use for use in unit_paths.list_service_paths(variables, "client") if host in inventory.spark_hosts() and use.lasting]


def _unusable_path_problem(use: Use) -> tuple[str, str] | None:
    """Return the problem and the fix if a service cannot use a path on any host."""
    if use.optional:
        return None
    if character := re.search(r"""[\x00-\x1f\x7f"'\\$`]""", use.path):
        return (
            f"The path contains {character[0]!r}, which systemd and Spark's scripts do not accept in a path.",
            "use a path without quotes, backslashes, $ and control characters. Shell variables are not expanded.",
        )
    if use.path != use.path.rstrip() or (use.variable in WITHOUT_BLANKS and re.search(r"\s", use.path)):
        return "Spark's scripts and options cannot handle whitespace here.", "use a path without whitespace, or a symlink to the directory."
    if use.variable in WITHOUT_COLONS and ":" in use.path:
        return "A colon would split this path in PATH and in class paths.", "use a path without a colon."
    if use.lasting and is_within_directories(use.path, VOLATILE):
        return (
            "A reboot or a periodic cleanup deletes this directory's content, but the cluster needs it permanently.",
            "move it to a persistent directory, for example below /var/lib or /opt.",
        )
    if use.write and is_within_directories(use.path, ("/proc", "/sys", "/dev")) and not is_within_directories(use.path, ["/dev/shm"]):  # noqa: S108 - no file is created
        return "This kernel file system cannot store files.", "use a directory on a disk."
    return None


def _is_system_directory(path: PurePosixPath) -> bool:
    return path == PurePosixPath("/") or (path in SHARED and path not in DISKS)


def _path_variable_problem(inventory: Inventory, variable: str, path: str, host: str) -> tuple[str, str] | None:
    if not path:
        optional = variable in ("zookeeper_data_log_dir", "spark_tmp_dir")
        return None if optional else ("The value is empty.", "set a path, or remove the variable to use the default.")
    if not path.startswith("/"):
        return "The path is not absolute.", f"use a path that starts with a slash: {variable}: /..."
    if variable == "spark_local_dir" and ":/" in path:
        return "A colon does not separate directories.", f"separate them with commas: spark_local_dir: {path.replace(':/', ',/')}."
    real = PurePosixPath(normpath(path))
    if variable in OWN and _is_system_directory(real) and not (variable in ("spark_local_dir", "spark_tmp_dir") and str(real) in OPEN):
        return "This is a system directory that other software also uses.", f"use a dedicated directory, for example {real / 'spark'}."
    others = [str(inventory.host_variable(host, name)) for name in OWN if name not in ("spark_tmp_dir", "spark_local_dir")]
    if variable == "spark_tmp_dir" and str(real) in [*others, *map(str, inventory.host_variable(host, "spark_local_dir") or ())]:
        return (
            "This directory already has another purpose, and spark_tmp_dir is made world-writable.",
            f"use a dedicated directory, for example spark_tmp_dir: {real / 'tmp'}.",
        )
    for home, root in HOMES.items():
        link = PurePosixPath(normpath(str(inventory.host_variable(host, home) or "/nowhere")))
        if variable != home and (link == real or link in real.parents):
            return (
                f"{home} is {link}, a link to the active version, so no other directory can be at or below that path.",
                f"set {root} to another directory, for example {link}-versions."
                if variable == root
                else f"choose a directory outside {link}, so that it survives a version change.",
            )
    return None


def _account_variable_names(variables: Mapping[str, Any], service: str) -> tuple[str, str]:
    """Return the variables that name a service's user and group."""
    if service == "master" and variables.get("cluster_secure"):
        return "spark_master_user", "spark_master_user"
    return ("zookeeper_user", "zookeeper_user") if service == "zookeeper" else ("spark_user", "spark_group")


def build_storage_request(inventory: Inventory, host: str) -> StorageRequest:
    """Return what the probe must inspect on a host: the paths of each account, and the recovery directory."""
    variables = {**inventory.values[host], "cluster_python": PYTHON_LINK}
    services = _host_service_names(inventory, host)
    recovery = unit_paths.recovery_directory(variables) if "master" in services else None
    storage = StorageRequest(
        accounts=_paths_by_account(variables, services),
        recovery=recovery.path if recovery else "",
        forget_mount=str(variables.get("spark_forget_recovery_mount") or "").rstrip("/"),
    )
    if "zookeeper" in services and "worker" in services:
        # ZooKeeper's transaction log and the scratch directories should be on different disks.
        log = unit_paths.normalize_path(variables.get("zookeeper_data_log_dir") or variables.get("zookeeper_data_dir"))
        if log.startswith("/"):
            storage["zookeeper_log"] = log
            storage["scratch"] = unit_paths.scratch_directories(variables)
    return storage


def _paths_by_account(variables: Mapping[str, Any], services: Sequence[str]) -> list[AccountPaths]:
    """Return the paths that the account of each service must be able to use."""
    accounts: dict[tuple[str, str], dict[Use, None]] = {}
    for service in services:
        user, group = _account_variable_names(variables, service)
        # Do not probe optional paths that the roles do not manage, because they may be on a file system that hangs.
        used = [use for use in unit_paths.list_service_paths(variables, service) if not use.optional or use.managed]
        accounts.setdefault((str(variables.get(user) or ""), str(variables.get(group) or "")), {}).update(dict.fromkeys(used))
    if "worker" in services and variables.get("spark_separate_users"):  # The user nobody stands for the accounts of the jobs.
        of_jobs = (use for use in unit_paths.list_service_paths(variables, "worker") if JOB_DIRECTORIES.search(use.variable))
        accounts["nobody", ""] = dict.fromkeys(replace(use, acls=True) for use in of_jobs)
    return [AccountPaths(user=user, group=group, uses=list(map(_serialize_path_use, used))) for (user, group), used in accounts.items()]


def _serialize_path_use(use: Use) -> PathUse:
    # Omit false flags to keep the request small, because it is stored in every host's variables.
    return cast(PathUse, {key: value for key, value in asdict(use).items() if value})


def check_probed_paths(needs: NeedsByHost, measured: ProbesByHost) -> list[Problem]:
    """Return the problems that the probes found."""
    found: list[Problem] = []
    masters: dict[str, RecoveryState] = {}
    for host, result in measured.items():
        facts = result["facts"]["storage"]
        for account in needs[host]["storage"]["accounts"]:
            reported = set()
            for use in (Use(**fields) for fields in account["uses"]):
                # Report each problem once, because one cause, such as a missing mount, usually affects several paths.
                problem = None if use.optional else _probed_path_problem(use, account["user"], facts)
                if problem and problem.problem not in reported:
                    reported.add(problem.problem)
                    found.append(replace(problem, hosts=(host,)))
        if "recovery" in facts:
            masters[host] = facts["recovery"]
    found = _merge_problems_across_hosts(found)
    return (
        found
        if any(not problem.warning for problem in found)
        else [*found, *_check_recovery_dir_is_shared(masters), *_check_zookeeper_log_disk(needs, measured)]
    )


def _check_zookeeper_log_disk(needs: NeedsByHost, measured: ProbesByHost) -> Iterator[Problem]:
    """Yield one warning for all hosts on which ZooKeeper's transaction log shares a disk with a scratch directory."""
    logs: dict[str, str] = {}
    for host, result in measured.items():
        disks = result["facts"]["storage"].get("disks")
        if not disks:
            continue
        requested = needs[host]["storage"]
        scratch_disks = {disk for path in requested["scratch"] for disk in disks.get(path, ())}
        if scratch_disks.intersection(disks.get(requested["zookeeper_log"], ())):
            logs[host] = requested["zookeeper_log"]
    if logs:
        yield Problem(
            tuple(logs),
            "zookeeper_data_log_dir",
            format_value("", ", ".join(sorted(set(logs.values())))),
            "ZooKeeper's transaction log shares a disk with the worker's scratch directories. While jobs write heavily to that disk, "
            "the cluster can be without a leader for several seconds at a time.",
            "set zookeeper_data_log_dir to a directory on another disk, or move the scratch directories (spark_local_dir).",
            warning=True,
        )


def _probed_path_problem(use: Use, user: str, facts: StorageFacts) -> Problem | None:
    """Return the reason why a service cannot use a path on one host."""
    path, denied = facts["paths"][use.path], facts["denied"].get(user, {}).get(use.path)
    mount, warning = path["mount"], False
    if path["unmounted"]:
        problem = f"{path['unmounted']} is not mounted, so the service would use the empty directory underneath."
        fix = f"mount {path['unmounted']}. If that file system is no longer in use, remove its entry from {path['expected_by']}."
        if path.get("only_recorded"):
            option = _format_extra_vars_option("spark_forget_recovery_mount", path["unmounted"])
            fix = f"mount {path['unmounted']}. If you removed the mount on purpose, run the playbook once with {option}"
        if use.scratch:
            problem, warning = f"{path['unmounted']} is not mounted, so the worker runs without this scratch directory.", True
    elif use.lasting and is_within_directories(path["real"], VOLATILE):
        problem = f"The path resolves to {path['real']}, which a reboot or a periodic cleanup deletes."
        fix = "move it to a persistent directory, for example below /var/lib or /opt."
    elif denied:
        problem = f"The user {user} cannot enter {denied}."
        fix = f"run chmod o+x {shlex.quote(denied)} on the host, or choose a path outside that directory."
    elif use.write and "ro" in path["options"]:
        problem, fix = f"{mount} is mounted read-only.", f"remount {mount} read-write, or choose a path on another file system."
    elif use.executable and "noexec" in path["options"]:
        problem, fix = f"{mount} is mounted noexec.", f"remount {mount} without noexec, or choose a path on another file system."
    elif use.acls and use.path in facts.get("without_acls", ()):
        problem = f"{mount} ({path['type']}) does not support POSIX ACLs, which spark_separate_users needs for the directories of jobs."
        fix = f"mount {mount} with ACLs, or choose a path on a file system such as ext4 or XFS."
    elif use.path in facts["unwritable"].get(user, ()):
        problem = f"The JVM does not start, because the directory for its log file is missing or the user {user} cannot write to it."
        fix = f"create the directory on the host: install -d -o {user} {shlex.quote(use.path)}"
    elif use.lasting and use.write and path["type"] in ("tmpfs", "ramfs"):
        problem, fix, warning = f"{mount} is kept in memory, so a reboot loses its content.", "choose a path on a disk.", True
    else:
        return None
    return Problem((), use.variable, format_value("", use.path), problem, fix, warning)


def _format_extra_vars_option(name: str, value: str) -> str:
    """Return the option that sets a variable. The value is quoted twice, because the shell and Ansible both split at spaces."""
    return "-e " + shlex.quote(f"{name}={shlex.quote(value)}")


def _check_recovery_dir_is_shared(masters: Mapping[str, RecoveryState]) -> Iterator[Problem]:
    """Report masters that see different contents in the recovery directory. The directory is then not shared, and each would lead."""
    hosts: dict[tuple[bool, str], list[str]] = {}
    for host, found in masters.items():
        hosts.setdefault((found["marked"], found["cluster"]), []).append(host)
    if len(hosts) > 1:
        views = [
            f"{f'cluster {cluster}' if cluster else 'no cluster'}{f' and {RECOVERY_MARKER}' if marked else ''} on {format_name_list(names)}"
            for (marked, cluster), names in hosts.items()
        ]
        yield Problem(
            tuple(masters),
            "spark_recovery_directory",
            format_value("", next(iter(masters.values()))["path"]),
            f"The masters do not share this directory. It contains {'; '.join(views)}.",
            "mount the shared file system on every master.",
        )
