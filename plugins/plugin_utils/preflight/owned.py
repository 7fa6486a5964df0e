"""Preflight rules for Spark settings that duplicate a variable of this project and could contradict it. No I/O.

Users often copy such settings from the spark-env.sh and spark-defaults.conf of another cluster.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings import shell_assignments
from ...module_utils.install.settings.property_text import flatten_properties, to_property_text
from ...module_utils.install.settings.secret_keys import is_secret
from ...module_utils.option_values import as_bool
from ...module_utils.sparkd.config.files import split_launcher_options
from ..install.settings.key_values import keys_for_variables
from ..variable_keys import ZOO_CFG_KEYS
from .model import Inventory, Problem, format_value

#: Environment variables that spark-env.sh overwrites after applying spark_environment. Each maps to the variable to use instead, if any.
OVERWRITTEN = {
    "SPARK_DAEMON_JAVA_OPTS": "spark_daemon_properties (a mapping: spark.deploy.maxDrivers: 7; other JVM options: SPARK_MASTER_OPTS)",
    "SPARK_DAEMON_NAME": "",
    "SPARK_HA_OPTS": "",
    "SPARK_HA_MEMORY": "",
}
#: Maps a Spark setting to the inventory variable that it must equal. Health checks, links and peer lists use the variable's value.
KNOWN_AS = keys_for_variables(
    "cluster_address", "spark_master_port", "spark_master_webui_port", "spark_worker_webui_port", "spark_conf_dir", "spark_recovery_mode"
)
_STATE_AND_REST = keys_for_variables(
    "zookeeper_external", "spark_zookeeper_dir", "spark_recovery_directory", "spark_rest_enabled", "spark_rest_port"
)
#: Maps a Spark setting to the inventory variable that should be used instead. The setting works, but the roles act only on the variable.
#: For example, they would not create a directory that only the setting names.
BETTER_AS = (
    keys_for_variables("spark_home", "java_home", "spark_local_dir", "spark_work_dir", "spark_log_dir", "spark_shuffle_port")
    | _STATE_AND_REST
)
#: Properties that masters and workers get as JVM arguments, which take precedence over spark-defaults.conf.
ARGUMENTS = _STATE_AND_REST | keys_for_variables("spark_recovery_mode", "spark_worker_timeout_s", "spark_recovery_timeout_s")
#: The zoo.cfg settings that the role writes, with their variables. An empty variable means that the project requires a fixed value.
ZOO_CFG = ZOO_CFG_KEYS | dict.fromkeys(("admin.serverAddress", "4lw.commands.whitelist", "reconfigEnabled", "quorumListenOnAllIPs"), "")
#: The prefixes of master and worker properties.
OF_DAEMONS = ("spark.deploy.", "spark.master.", "spark.worker.")
#: Settings that identify a single host, so several hosts cannot share a value.
ONE_HOST = ("SPARK_LOCAL_IP", "SPARK_LOCAL_HOSTNAME")

#: Bash does not allow assignments to these variables.
READ_ONLY = ("BASHOPTS", "BASH_VERSINFO", "EUID", "PPID", "SHELLOPTS", "UID")

_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
#: Matches shell expansions: command substitutions and variable references.
_SHELL = re.compile(r"\$\(|`.+`|\$\{?[A-Z_]{2,}\b")


@dataclass(frozen=True)
class Entry:
    """A user's setting. ``source`` is the variable that contains it. ``value`` is None if only a shell can evaluate it."""

    name: str
    value: str | None
    source: str
    #: A conflict is only a warning. Released versions accept any assignment that does not start its line.
    tolerated: bool = False


def variable_as_mapping(inventory: Inventory, host: str, variable: str) -> Mapping[str, Any]:
    """Return a host's variable if it is a mapping, otherwise an empty mapping."""
    value = inventory.host_variable(host, variable)
    return value if isinstance(value, Mapping) else {}


def environment_lines(inventory: Inventory, host: str) -> list[str]:
    """Return a host's spark_environment_lines, which may be a list or a block of text."""
    return shell_assignments.to_lines(inventory.host_variable(host, "spark_environment_lines"))


def environment_settings(inventory: Inventory, host: str) -> list[Entry]:
    """Return the settings in a host's spark_environment and spark_environment_lines."""
    found = [
        Entry(name, value, "spark_environment")
        for name, value in flatten_properties(variable_as_mapping(inventory, host, "spark_environment")).items()
    ]
    for line in environment_lines(inventory, host):
        start = line.lstrip().removeprefix("export").lstrip()
        for name, value in shell_assignments.find_leading_assignments(line):
            found.append(Entry(name, value, "spark_environment_lines", tolerated=not start.startswith(f"{name}=")))
    return found


def java_option_properties(inventory: Inventory, host: str, roles: tuple[str, ...]) -> list[Entry]:
    """Return the properties in SPARK_MASTER_OPTS and SPARK_WORKER_OPTS of a host's environment."""
    wanted = {f"SPARK_{role.upper()}_OPTS" for role in roles}
    found = []
    for entry in environment_settings(inventory, host):
        if entry.name in wanted and entry.value:
            try:
                words = split_launcher_options(entry.value)
            except ValueError:
                continue
            pairs = [word[2:].partition("=") for word in words if word.startswith("-D")]
            found += [Entry(name, value, f"{entry.source}, {entry.name}", entry.tolerated) for name, _, value in pairs]
    return found


def _check_environment_lines(inventory: Inventory) -> Iterator[Problem]:
    """Find entries of spark_environment_lines that YAML did not parse as strings."""
    for value, hosts in inventory.group_hosts_by_value("spark_environment_lines", inventory.spark_hosts()):
        lines = value if isinstance(value, list) else [value or ""]
        if not all(isinstance(line, str) for line in lines):
            yield Problem(
                hosts,
                "spark_environment_lines",
                "",
                "The value is not a list of strings. YAML gives a special meaning to an unquoted colon or brace.",
                "enclose each line in single quotes: ['export NAME=...'].",
            )


def check_conflicting_settings(inventory: Inventory) -> list[Problem]:
    """Return the problems with settings that would be overwritten or that contradict a variable."""
    found: dict[Entry, list[str]] = {}
    for host in inventory.spark_hosts():
        properties = [
            Entry(name, value, variable)
            for variable in ("spark_daemon_properties", "spark_defaults")
            for name, value in flatten_properties(variable_as_mapping(inventory, host, variable)).items()
        ]
        for entry in (*environment_settings(inventory, host), *java_option_properties(inventory, host, ("master", "worker")), *properties):
            found.setdefault(entry, []).append(host)
    return [
        *_check_environment_lines(inventory),
        *(problem for entry, hosts in found.items() for problem in _check_setting_for_conflict(inventory, entry, hosts)),
    ]


def _check_setting_for_conflict(inventory: Inventory, entry: Entry, hosts: list[str]) -> Iterator[Problem]:
    for warning, trouble in (
        (entry.tolerated, _find_setting_error(inventory, entry, hosts)),
        (True, _find_setting_warning(inventory, entry, hosts)),
    ):
        if trouble:
            value = "" if entry.value is None or "$" in entry.value else format_value(entry.name, entry.value)
            yield Problem(tuple(hosts), f"{entry.source}, {entry.name}", value, *trouble, warning=warning)
            return


def _contradicts_variable(inventory: Inventory, entry: Entry, variable: str, hosts: list[str]) -> bool:
    """Return whether a setting contradicts a variable. A variable that cannot be evaluated yet does not count as different."""
    if entry.value is None:
        # The value is a shell expression and cannot be compared. Treat it as a conflict only if the setting must equal its variable.
        return variable in KNOWN_AS.values()
    value = _normalize_for_comparison(entry.value)
    if variable == "zookeeper_external":
        own = [
            f"{inventory.host_variable(host, 'cluster_address')}:{inventory.host_variable(host, 'zookeeper_client_port')}"
            for host in inventory.zookeeper_hosts()
        ]
        return set(value.split(",")) != {
            _normalize_for_comparison(server) for server in own or inventory.host_variable(hosts[0], variable) or ()
        }
    names = (variable, "cluster_ip", "ansible_host") if variable == "cluster_address" else (variable,)
    return any(
        value not in {_normalize_for_comparison(to_property_text(inventory.host_variable(host, name, entry.value))) for name in names}
        for host in hosts
    )


def _normalize_for_comparison(value: str) -> str:
    return re.sub(r"\s|(?<=\d)s$", "", value).rstrip("/").lower()


def _find_setting_error(inventory: Inventory, entry: Entry, hosts: list[str]) -> tuple[str, str] | None:
    name, value = entry.name, entry.value
    if entry.source == "spark_environment" and not _NAME.fullmatch(name):
        return (
            "The name of an environment variable may contain only ASCII letters, digits and underscores, and cannot start with a digit.",
            "move the property to spark_defaults." if name.startswith("spark.") else "correct the name, and give it a single value.",
        )
    if entry.source == "spark_environment" and name in READ_ONLY:
        return "This variable is read-only in Bash, so spark-env.sh cannot set it.", "remove the setting, or use another name."
    if name in OVERWRITTEN:
        instead = OVERWRITTEN[name]
        fix = f"set {instead} instead." if instead else "remove the setting."
        return "spark-env.sh sets this environment variable itself, so this value would conflict with the generated value.", fix
    known = KNOWN_AS.get(name)
    argument = entry.source == "spark_defaults" and name in ARGUMENTS
    if known and not argument and _contradicts_variable(inventory, entry, known, hosts):
        if known == "cluster_address":
            return "Each host must use its own cluster_address.", "remove the setting."
        return f"The daemons would use this value, but health checks and other hosts would use {known}.", f"set {known} instead."
    if (
        name == "spark.master.rest.enabled"
        and not argument
        and as_bool(value)
        and not _is_enabled_on_all_hosts(inventory, hosts, "spark_rest_enabled")
    ):
        return "Any client that reaches the port could run code as the Spark user.", "set spark_rest_enabled and spark_rest_filters."
    if name in ONE_HOST and value is not None and len(hosts) > 1:
        return (
            f"This value identifies a single host, but {format_name_list(hosts)} would all use it.",
            "remove the setting and use cluster_address and cluster_ip, or set it for a single host in host_vars.",
        )
    if name == "SPARK_WORKER_INSTANCES" and (value or "").strip() not in ("", "1"):
        return (
            "Each host runs one worker.",
            "remove the setting. One worker offers all cores and memory, and an application can run several executors on it "
            "(spark.executor.cores in spark_defaults).",
        )
    return None


def _find_setting_warning(inventory: Inventory, entry: Entry, hosts: list[str]) -> tuple[str, str] | None:
    name, value = entry.name, entry.value or ""
    if entry.source == "spark_defaults" and name in ARGUMENTS and _contradicts_variable(inventory, entry, ARGUMENTS[name], hosts):
        return "Masters and workers ignore this property in spark_defaults.", f"set {ARGUMENTS[name]} instead."
    apache = any(inventory.host_variable(host, "spark_daemons") == "apache" for host in hosts)
    if apache and entry.source == "spark_defaults" and name.startswith(OF_DAEMONS) and name not in KNOWN_AS and name not in ARGUMENTS:
        return (
            "Masters and workers read this property only at their next start.",
            "set it in spark_daemon_properties, where a change restarts them.",
        )
    better = BETTER_AS.get(name)
    if better and value and _contradicts_variable(inventory, entry, better, hosts):
        return f"The roles use {better} and would ignore this value.", f"set {better} instead."
    if entry.source == "spark_defaults" and name == "spark.master" and not _url_lists_all_masters(inventory, value):
        return (
            "Applications that use this URL would connect to another cluster, or would not find the new leader after a failover.",
            "remove the property, because the role writes a URL with all masters.",
        )
    shuffle = entry.source == "spark_defaults" and name == "spark.shuffle.service.enabled" and as_bool(value)
    if shuffle and not _is_enabled_on_all_hosts(inventory, hosts, "spark_shuffle_service"):
        return "No host runs the shuffle service, so executors would fail to start.", "set spark_shuffle_service: true instead."
    if entry.source == "spark_environment" and not is_secret(name, value) and _SHELL.search(value):
        return "The value is used literally, without shell expansion.", f"to expand it, use spark_environment_lines: ['export {name}=...']."
    return None


def _is_enabled_on_all_hosts(inventory: Inventory, hosts: list[str], switch: str) -> bool:
    return all(as_bool(inventory.host_variable(host, switch, True)) for host in hosts)


def _url_lists_all_masters(inventory: Inventory, url: str) -> bool:
    masters = inventory.hosts_in_group("spark_masters")
    wanted = {
        f"{inventory.host_variable(host, 'cluster_address')}:{inventory.host_variable(host, 'spark_master_port', 7077)}" for host in masters
    }
    return {address.strip() for address in url.removeprefix("spark://").split(",")} == wanted
