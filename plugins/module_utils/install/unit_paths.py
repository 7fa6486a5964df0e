"""List the paths that each service uses, and derive its unit's sandbox and mount dependencies from them. No I/O.

The preflight checks use the same list. Adding a path here validates it, makes the unit wait for its mount, and allows it in the sandbox.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Any

from .. import service_definitions
from ..option_values import as_bool, as_dict
from .quoting import mount_unit_name
from .settings import shell_assignments
from .settings.java_text import split_java_options
from .settings.property_text import to_property_text

Variables = Mapping[str, Any]

#: The directories that ProtectHome, PrivateTmp and ProtectSystem=full affect, respectively.
HOMES = ("/home", "/root", "/run/user")
TEMPORARY = ("/tmp", "/var/tmp")  # noqa: S108 - no file is created there
SYSTEM = ("/usr", "/boot", "/efi", "/etc")
#: A marker file in the recovery directory. If that file system is not mounted, the file is missing and the master does not start.
RECOVERY_MARKER = ".spark-ha-recovery"
#: The master's unit records the mount point of the recovery directory under this key, which systemd ignores.
RECOVERY_MOUNT_KEY = "X-RecoveryMount"
#: The file in a master's spark_conf_dir with the workers' capacities, from which the deployed default sizes were computed.
CAPACITY_RECORD = "worker-capacities.json"
#: The file in a master's spark_conf_dir that identifies the deployed defaults. The leading dot avoids names in spark_conf_files.
DEFAULTS_RECORD = ".cluster-defaults.json"
#: The content of that file. A return to an earlier release overwrites it, so that preflight checks the next upgrade again.
CURRENT_DEFAULTS = '{"defaults": "0.8"}\n'
#: The installed copy of prepare_disks.py.
DISK_SCRIPT = "/opt/spark-ha/prepare-disks.py"

#: Match the names of properties whose value is a directory that a daemon writes to, or a file that it reads.
_WRITTEN = re.compile(
    r"java\.io\.tmpdir|spark\.history\.(store\.path|fs\.logDirectory)|spark\.sparkd\.(worker\.)?stateDir|.*\.sink\.\w+\.directory"
)
_READ = re.compile(r"(?i).*(file|location|keystore|truststore|keytab|\.conf|\.config)")
#: Match JVM options that name a log file, a crash dump and an agent.
_LOG_OPTION = re.compile(r'-Xloggc:(/.+)|-Xlog:[^:]*:(?:file=)?"?(/[^:"]+).*')
_DUMP_OPTION = re.compile(r"-XX:(?:HeapDumpPath|ErrorFile)=(/.+)")
_AGENT_OPTION = re.compile(r"-(?:javaagent|agentpath):(/[^=]+)(?:=[^/]*(/.+))?.*")


@dataclass(frozen=True)
class Use:
    """A service's use of a path, which ``variable`` configures."""

    variable: str
    path: str
    write: bool = False
    #: The roles create the directory and set its owner and mode.
    managed: bool = False
    #: The content must survive a reboot.
    lasting: bool = False
    #: The service runs programs from this path.
    executable: bool = False
    #: The service starts even if the path is not available.
    optional: bool = False
    #: The service fails to start if the directory is missing or not writable.
    must_exist: bool = False
    #: The file system must support POSIX ACLs.
    acls: bool = False
    #: The service starts without this scratch directory if its disk is not mounted.
    scratch: bool = False


def is_within_directories(path: str, directories: Iterable[str]) -> bool:
    """Return whether a path is one of the directories or is inside one of them."""
    return any(path == directory or path.startswith(directory.rstrip("/") + "/") for directory in directories)


def normalize_path(path: Any) -> str:
    """Return a path without redundant slashes and dots."""
    return re.sub(r"^/+", "/", posixpath.normpath(str(path))) if path else ""


def list_service_paths(variables: Variables, service: str) -> list[Use]:
    """Return the absolute paths of a service of the catalogue, of the latchkeeper, or of a client."""
    others = {"zookeeper": _zookeeper_paths, "latchkeeper": _latchkeeper_paths}
    found = others[service](variables) if service in others else _spark_service_paths(variables, service)
    return list(dict.fromkeys(use for use in found if use.path.startswith("/")))


def recovery_directory(variables: Variables) -> Use | None:
    """Return the directory in which masters store their state, or None in a recovery mode without one."""
    if variables.get("spark_recovery_mode") != "FILESYSTEM":
        return None
    for name, value in _matching_properties(variables.get("spark_daemon_properties"), re.compile(r"spark\.deploy\.recoveryDirectory")):
        return Use(f"spark_daemon_properties, {name}", normalize_path(value), write=True, lasting=True)
    return next(_paths_from_variables(variables, "spark_recovery_directory", write=True, managed=True, lasting=True))


def scratch_directories(variables: Variables) -> list[str]:
    """Return a worker's absolute scratch directories. The last assignment of SPARK_LOCAL_DIRS overrides spark_local_dir."""
    paths = [use.path for use in _paths_from_variables(variables, "spark_local_dir")]
    for _, value in _environment_variable_values(variables, "SPARK_LOCAL_DIRS"):
        paths = [normalize_path(path.strip()) for path in value.split(",")]
    return [path for path in paths if path.startswith("/")]


def unit_sandbox_settings(variables: Variables, service: str) -> dict[str, Any]:
    """Return the settings of a unit that depend on paths.

    ``variables["probed"]`` maps each path to its real path and mount point on the host, as found by the preflight checks. A path without
    an entry is assumed to contain no symlinks.
    """
    probed = variables.get("probed") or {}
    used = list_service_paths(variables, service)

    def resolves_into_directories(use: Use, directories: Iterable[str]) -> bool:
        return is_within_directories(use.path, directories) or is_within_directories(probed.get(use.path, {}).get("real", ""), directories)

    required = [use.path for use in used if not use.optional and not use.scratch]
    scratch = [PurePosixPath(path) for use in used if use.scratch for path in (use.path, probed.get(use.path, {}).get("real", use.path))]
    # systemd does not resolve symlinks in RequiresMountsFor. If a path leads through a symlink to another file system, add that file
    # system's mount point. The mount point is used instead of the symlink's target, because the target may change with every version.
    linked = [mount for path in required if not is_within_directories(path, [mount := probed.get(path, {}).get("mount", "/")])]
    # A worker's unit makes only the system directories read-only, so only paths inside them must be listed as writable.
    writable = [use.path for use in used if use.write and (service != "worker" or resolves_into_directories(use, SYSTEM))]
    shares_tmp = any(resolves_into_directories(use, TEMPORARY) for use in used)
    # The JVMs of Spark have no private /tmp, so that jps and jcmd can find them.
    if any(service == each.name for each in service_definitions.AUXILIARY) or (
        service == "master" and variables.get("spark_daemons") == "apache"
    ):
        shares_tmp = True
    if shares_tmp and service != "worker":
        writable += TEMPORARY
    return {
        "mounts": list(dict.fromkeys([*required, *linked])),
        # WantsMountsFor needs systemd 256, so list every possible mount unit. systemd ignores the units that do not exist.
        "scratch_units": sorted({mount_unit_name(str(point)) for path in scratch for point in (path, *path.parents) if point.name}),
        "disk_script": DISK_SCRIPT,
        "writable": list(dict.fromkeys(writable)),
        "protect_home": "read-only" if any(resolves_into_directories(use, HOMES) for use in used) else "true",
        "private_tmp": "false" if shares_tmp else "true",
        **(_recovery_mount_settings(variables, probed) if service == "master" else {}),
    }


def _recovery_mount_settings(variables: Variables, probed: Mapping[str, Any]) -> dict[str, str]:
    """Return the recovery directory, its mount point, and the marker file that the unit must find."""
    use = recovery_directory(variables)
    if use is None:
        return {"recovery_directory": "", "recovery_mount": "", "recovery_marker": ""}
    mount = probed.get(use.path, {}).get("mount", "")
    local = mount == "/" and not variables.get("spark_recovery_shared")
    return {
        "recovery_directory": use.path,
        "recovery_mount": "" if mount == "/" else mount,
        "recovery_marker": "" if local else f"{use.path}/{RECOVERY_MARKER}",
    }


def _paths_from_variables(variables: Variables, *names: str, **flags: bool) -> Iterator[Use]:
    for name in names:
        value = variables.get(name)
        for path in value if isinstance(value, list | tuple) else [value]:
            yield Use(name, normalize_path(path), **flags)


def _installation_paths(variables: Variables, product: str) -> Iterator[Use]:
    yield from _paths_from_variables(variables, f"{product}_install_root", managed=True, lasting=True, executable=True)
    # Use the parent directory of the home symlink, because the symlink's target changes with every version.
    yield Use(f"{product}_home", posixpath.dirname(normalize_path(variables.get(f"{product}_home"))), lasting=True)


def _java_binary_paths(variable: str, home: Any) -> Iterator[Use]:
    if home:
        # List bin/java itself instead of JAVA_HOME, because it may be a symlink to another directory.
        yield Use(variable, f"{normalize_path(home).rstrip('/')}/bin/java", lasting=True, executable=True)


def _zookeeper_paths(variables: Variables) -> Iterator[Use]:
    yield from _paths_from_variables(variables, *service_definitions.ZOOKEEPER.data, write=True, managed=True, lasting=True)
    yield from _paths_from_variables(variables, "zookeeper_conf_dir", managed=True, lasting=True)
    yield from _installation_paths(variables, "zookeeper")
    yield from _java_binary_paths("java_home", variables.get("java_home"))
    yield from _paths_from_properties(variables, "zookeeper_properties")
    yield from _paths_from_java_options("zookeeper_java_opts", variables.get("zookeeper_java_opts"), jvm=True)


def _latchkeeper_paths(variables: Variables) -> Iterator[Use]:
    yield from _paths_from_variables(variables, "spark_conf_dir", managed=True, lasting=True)
    yield from _paths_from_variables(variables, "cluster_python", "cluster_tools_dir", lasting=True, executable=True)


def _spark_service_paths(variables: Variables, service: str) -> Iterator[Use]:
    sparkd = service in ("master", "worker") and variables.get("spark_daemons") == "sparkd"
    has_own_user = service == "master" and bool(as_bool(variables.get("cluster_secure")))
    if has_own_user:
        yield from _paths_from_variables(variables, "cluster_master_state_dir", write=True, managed=True, lasting=True)
    else:
        yield from _paths_from_variables(variables, "spark_state_dir", write=service in ("master", "worker"), managed=True, lasting=True)
        yield from _paths_from_variables(variables, "spark_log_dir", write=True, managed=True)
        yield from _paths_from_environment(variables, "SPARK_LOG_DIR", write=True)
    yield from _paths_from_variables(variables, "spark_conf_dir", managed=True, lasting=True)
    yield from _installation_paths(variables, "spark")
    if sparkd:
        yield from _installation_paths(variables, "sparkd")
        yield from _paths_from_variables(
            variables, "cluster_master_secrets_dir" if has_own_user else "sparkd_secrets_dir", managed=True, lasting=True
        )
        yield from _paths_from_variables(variables, "sparkd_python", lasting=True, executable=True)
    elif service == "master":
        yield from _paths_from_variables(variables, "cluster_python", "cluster_tools_dir", lasting=True, executable=True)
    if not sparkd or service == "worker":
        yield from _java_binary_paths("java_home", variables.get("java_home"))
        for source, home in _environment_variable_values(variables, "JAVA_HOME"):
            yield from _java_binary_paths(f"{source}, JAVA_HOME", home)
        yield from _paths_from_variables(variables, "spark_tmp_dir", write=True, managed=True)
        yield from _paths_from_variables(variables, "spark_hadoop_home", "spark_hadoop_conf_dir")
        yield from _paths_from_environment(variables, "HADOOP_HOME", "HADOOP_CONF_DIR")
    yield from _paths_from_properties(variables, "spark_daemon_properties")
    for source, options in _environment_variable_values(variables, f"SPARK_{service.upper()}_OPTS"):
        yield from _paths_from_java_options(f"{source}, SPARK_{service.upper()}_OPTS", options, jvm=not sparkd)
    if service == "master" and (recovery := recovery_directory(variables)):
        yield recovery
    is_application = service in service_definitions.SERVICES and service_definitions.SERVICES[service].application
    if service in ("worker", "shuffle") or is_application:
        yield from _paths_from_variables(variables, "spark_local_dir", write=True, managed=True, scratch=True)
        yield from _paths_from_environment(variables, "SPARK_LOCAL_DIRS", write=True)
    if service == "worker":
        yield from _paths_from_variables(variables, "spark_work_dir", write=True, managed=True)
        yield from _paths_from_environment(variables, "SPARK_WORKER_DIR", write=True)
    if service == "worker" or is_application:
        yield from _paths_written_by_jobs(variables)
    if service in service_definitions.SERVICES:
        yield from _paths_from_variables(variables, *service_definitions.SERVICES[service].data, write=True, managed=True, lasting=True)
    if service == "history":
        yield Use("spark_history_dir", _to_local_path(variables.get("spark_history_dir")), write=True, managed=True)
        yield from _paths_from_properties(variables, "spark_history_properties")


def _paths_written_by_jobs(variables: Variables) -> Iterator[Use]:
    """Yield the paths that drivers and executors write to."""
    # These paths are optional, because a worker must keep working during an outage of a file system that only some applications use.
    yield from _paths_from_variables(variables, "spark_user_home", write=True, managed=True, optional=True)
    yield Use("spark_history_dir", _to_local_path(variables.get("spark_history_dir")), write=True, optional=True)
    yield from _paths_from_variables(variables, "spark_warehouse_dir", write=True, optional=True)
    for name, value in _matching_properties(
        variables.get("spark_defaults"), re.compile(r"(?i)spark\..*(dir|directory|\.ivy|checkpointLocation)")
    ):
        for path in value.split(","):
            yield Use(f"spark_defaults, {name}", _to_local_path(path.strip()), write=True, optional=True)


def _to_local_path(location: Any) -> str:
    """Return the path of a file: URL. Other values are only normalized."""
    return normalize_path(re.sub(r"^file:/+", "/", str(location or "")))


def _matching_properties(properties: Any, names: re.Pattern[str], prefix: str = "") -> Iterator[tuple[str, str]]:
    """Yield (name, value) for each property whose dotted name matches `names`.

    Only matching values are converted to text, because other values may refer to variables of a role that is not loaded.
    """
    properties = as_dict(properties) or {}
    for key in properties:
        name, value = f"{prefix}{key}", properties[key]
        if isinstance(value, Mapping):
            yield from _matching_properties(value, names, f"{name}.")
        elif names.fullmatch(name) and value is not None:
            yield name, to_property_text(value, name)


def _paths_from_properties(variables: Variables, variable: str) -> Iterator[Use]:
    for names in (_WRITTEN, _READ):
        for name, value in _matching_properties(variables.get(variable), names):
            yield Use(f"{variable}, {name}", _to_local_path(value), write=names is _WRITTEN)


def _environment_variable_values(variables: Variables, name: str) -> Iterator[tuple[str, str]]:
    """Yield (source, value) for each literal value of an environment variable. Values that only a shell can compute are omitted."""
    given = as_dict(variables.get("spark_environment")) or {}
    if given.get(name) is not None:
        yield "spark_environment", to_property_text(given[name], name)
    for line in shell_assignments.to_lines(variables.get("spark_environment_lines")):
        yield from (
            ("spark_environment_lines", value)
            for found, value in shell_assignments.find_leading_assignments(line)
            if found == name and value
        )


def _paths_from_environment(variables: Variables, *names: str, write: bool = False) -> Iterator[Use]:
    for name in names:
        for source, value in _environment_variable_values(variables, name):
            for path in value.split(",") if name.endswith("DIRS") else [value]:
                yield Use(f"{source}, {name}", normalize_path(path.strip()), write=write)


def _split_java_options_or_empty(options: Any) -> list[str]:
    try:
        return split_java_options(options)
    except ValueError:
        return []  # Preflight reports the unclosed quote.


def _paths_from_java_options(variable: str, options: Any, *, jvm: bool) -> Iterator[Use]:
    for word in _split_java_options_or_empty(options):
        name, _, value = word.removeprefix("-D").partition("=")
        if word.startswith("-D") and (_WRITTEN.fullmatch(name) or _READ.fullmatch(name)):
            yield Use(variable, _to_local_path(value), write=bool(_WRITTEN.fullmatch(name)))
        elif jvm and (match := _LOG_OPTION.fullmatch(word)) and not is_within_directories(path := match[1] or match[2], ["/dev", "/proc"]):
            yield Use(variable, posixpath.dirname(normalize_path(path)), write=True, must_exist=True)
        elif jvm and (match := _DUMP_OPTION.fullmatch(word)):
            path = normalize_path(match[1])
            is_file = "ErrorFile" in word or re.search(r"[.%]", posixpath.basename(path))
            yield Use(variable, posixpath.dirname(path) if is_file else path, write=True)
        elif jvm and (match := _AGENT_OPTION.fullmatch(word)):
            yield from (Use(variable, normalize_path(path)) for path in match.groups() if path)
