"""Preflight rules for event logs. The history server must be able to read them, and other users' jobs must not. No I/O."""

import re
from collections.abc import Iterator, Mapping

from ...module_utils.formatting import format_name_list
from . import effective, security
from .model import Inventory, Problem, format_value

GROUP = "spark_history"
VARIABLE = "spark_history_dir"
#: Matches an absolute path or the URL of a Hadoop-compatible file system.
_PLACE = re.compile(r"/.+|file:/.+|[a-z][a-z0-9+.-]*://.+")
_DIRECTORY_KEY = "spark.eventLog.dir"
_SCHEME = re.compile(r"([a-z][a-z0-9+.-]*):/")
#: These file systems enforce the owner and the mode of an event log. An object store gives the same access to all jobs.
_WITH_PERMISSIONS = ("file", "hdfs", "webhdfs", "swebhdfs", "viewfs")


def check_event_log_settings(inventory: Inventory) -> Iterator[Problem]:
    """Yield the problems of the event log directory."""
    yield from _check_history_server(inventory)
    yield from _check_event_log_privacy(inventory)


def _check_event_log_privacy(inventory: Inventory) -> Iterator[Problem]:
    """Reject event logs that every job can read although the cluster has separate users."""
    found: dict[tuple[str, str], dict[str, None]] = {}
    separating = set(security.hosts_with_setting_enabled(inventory, "spark_separate_users"))
    for host in filter(separating.__contains__, inventory.spark_hosts()):
        for setting in _event_log_directories(inventory, host):
            found.setdefault(setting, {})[host] = None
    for (variable, directory), hosts in found.items():
        scheme = _SCHEME.match(directory.strip().lower())
        if scheme and scheme[1] not in _WITH_PERMISSIONS:
            yield Problem(
                tuple(hosts),
                variable,
                format_value("", directory),
                f"Despite spark_separate_users, every job could read all event logs, because {scheme[1]} has no permissions for each "
                "user. Event logs contain queries, and the secrets that programs set at run time.",
                "use a directory that all hosts mount, such as /mnt/shared/spark-history, or remove the setting.",
            )


def _event_log_directories(inventory: Inventory, host: str) -> Iterator[tuple[str, str]]:
    """Yield each setting that names an event log directory for a host's drivers, with that directory.

    A setting also counts while spark.eventLog.enabled is false, because each job can turn on its event log.
    """
    if inventory.hosts_in_group(GROUP):
        yield VARIABLE, str(inventory.host_variable(host, VARIABLE) or "")
    for entry in effective.effective_driver_settings(inventory, host):
        if entry.name == _DIRECTORY_KEY:
            yield f"{entry.source}, {entry.name}", entry.value or ""


def _check_history_server(inventory: Inventory) -> Iterator[Problem]:
    """Yield the problems that prevent the history server from reading the event logs of all applications."""
    servers, hosts = tuple(inventory.hosts_in_group(GROUP)), inventory.spark_hosts()
    if not servers:
        return
    place = str(inventory.host_variable(servers[0], VARIABLE) or "").strip()
    if not place and len(hosts) > 1:
        yield Problem(
            servers,
            VARIABLE,
            "not set",
            f"Drivers can run on {len(hosts)} hosts ({format_name_list(hosts)}), and the history server must read all their event logs.",
            f"mount a shared directory (such as NFS) on all these hosts and set {VARIABLE}: /mnt/shared/spark-history; or use a "
            f"Hadoop-compatible file system, such as {VARIABLE}: hdfs://host:8020/spark-history.",
        )
    elif place and not _PLACE.fullmatch(place):
        yield Problem(
            servers,
            VARIABLE,
            format_value(VARIABLE, place),
            "This is neither an absolute path nor a URL.",
            "use a value such as /mnt/shared/spark-history or hdfs://host:8020/spark-history.",
        )
    for value, where in inventory.group_hosts_by_value("spark_defaults", hosts):
        other = str(value.get(_DIRECTORY_KEY) or "") if isinstance(value, Mapping) else ""
        if other and _normalize_location(other) != _normalize_location(place):
            yield Problem(
                where,
                "spark_defaults",
                f"spark.eventLog.dir: {other}",
                f"Applications would write event logs to this directory, but the history server reads {place or 'another directory'}.",
                f"remove the property from spark_defaults. To use this directory, set {VARIABLE}: {other}.",
            )


def _normalize_location(place: str) -> str:
    return re.sub(r"^file:/+", "/", place.strip()).rstrip("/")
