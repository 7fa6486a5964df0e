"""Preflight rules for variables that no role would read. No I/O."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from ...module_utils.service_definitions import AUXILIARY
from ...module_utils.sparkd.config.keys import BY_NAME
from ..install.settings.key_values import keys_for_variables
from . import owned
from .model import Inventory, Problem, expand_abbreviated_name, format_value
from .spark_names import ENVIRONMENT, OBSOLETE, PROPERTIES

#: A name with one of these prefixes causes a warning if it resembles a known variable.
PREFIXES = ("spark_", "sparkd_", "zookeeper_")
#: Other roles add these words to a name for values that extend the defaults.
_ADDITIONS = frozenset({"additional", "custom", "extra", "extras", "override", "overrides"})
_ENVIRONMENT_WORDS = frozenset({"env", "envs", "environment", "sh"})
_SETTINGS_WORDS = frozenset(
    {"cfg", "conf", "config", "configs", "configuration", "default", "defaults", "options", "properties", "props", "settings", "vars"}
)
#: These names are not reported as unknown, because inventories often define them for their own use, such as an address for clients.
_ADDRESSES = ("spark_local_ip", "spark_master_host", "spark_master_ip", "spark_master", "spark_local_hostname")

#: The ends of the variables that only an auxiliary service reads. All hosts read its ports and shared directories.
_SERVICE_SETTINGS = r"cores|queue|memory\w*|max_age|properties|\w+_timeout_s"
#: The variables that only the hosts of one group read.
OF_GROUP = {
    **{service.group: re.compile(rf"{service.prefix}(?:{_SERVICE_SETTINGS})") for service in AUXILIARY},
    # The shuffle service shares this group.
    "spark_workers": re.compile(r"spark_worker_(?:cores|memory|watchdog_s|st\w+_timeout_s)"),
    "spark_masters": re.compile(r"spark_master_(?:fenc\w+|watchdog_s|\w+_timeout_s)"),
    "zookeeper": re.compile(r"zookeeper_(?:heap|java_opts|properties|myid|log_level|tick_time_ms|\w+_limit|autopurge_\w+|data\w+)"),
}


def _normalize_name(name: str) -> str:
    return re.sub(r"[\W_]", "", name).lower()


_PROPERTIES = {_normalize_name(name): name for name in (*PROPERTIES, *(name for name in BY_NAME if name.startswith(owned.OF_DAEMONS)))}
_ZOO_CFG = {_normalize_name(f"zookeeper_{name}"): variable for name, variable in owned.ZOO_CFG.items() if variable}


def advice_for_unknown_variable(name: str, value: Any, specs: Mapping[str, Any]) -> str | None:
    """Return what to do about an unknown variable that is meant to configure the cluster, or None if it is unrelated."""
    lower = name.lower()
    if name in _ADDRESSES or not (name in ENVIRONMENT or re.match(r"(?:py)?sparkd?[_.-]|zookeeper[_.-]", lower)):
        return None
    if instead := OBSOLETE.get(name.upper()):
        return f"set {instead}."
    words = re.split(r"[_.-]", lower)
    setting = name if name.startswith("spark.") else name.upper() if name.upper() in ENVIRONMENT else _PROPERTIES.get(_normalize_name(name))
    ours = (owned.ARGUMENTS | owned.BETTER_AS | owned.KNOWN_AS | keys_for_variables("spark_python")).get(setting or "")
    meant = (
        ours
        or _find_variable_with_same_words(words, specs)
        or _ZOO_CFG.get(_normalize_name(name))
        or _guess_settings_variable(words, value)
    )
    if not meant and setting:
        setting = _PROPERTIES.get(_normalize_name(setting), setting)
        return f"set {setting} in {_variable_for_setting(setting)}."
    if not meant and lower.startswith(PREFIXES):
        meant = expand_abbreviated_name(lower, specs)
    return f"did you mean {meant}?" if meant else None


def _variable_for_setting(setting: str) -> str:
    """Return the variable in which a property or an environment variable belongs."""
    if setting in ENVIRONMENT:
        return "spark_environment"
    if setting.startswith("spark.history."):
        return "spark_history_properties"
    return "spark_daemon_properties" if setting.startswith(owned.OF_DAEMONS) else "spark_defaults"


def _find_variable_with_same_words(words: list[str], specs: Mapping[str, Any]) -> str | None:
    """Return the variable that has the same words, apart from case, separators, order and words such as "extra"."""
    kept = [word for word in words if word not in _ADDITIONS]
    return next(
        (name for name in specs if sorted(name.split("_")) in (sorted(words), sorted(kept)) or _normalize_name(name) == "".join(kept)), None
    )


def _guess_settings_variable(words: list[str], value: Any) -> str | None:
    """Return this project's variable that a generic name probably means, such as spark_defaults for spark_conf, or None."""
    rest = set(words[1:]) - _ADDITIONS
    if not isinstance(value, Mapping | list) or not rest or not rest <= _ENVIRONMENT_WORDS | _SETTINGS_WORDS:
        return None
    if words[0] == "zookeeper":
        return "zookeeper_java_opts" if rest & _ENVIRONMENT_WORDS else "zookeeper_properties"
    return "spark_environment" if rest & _ENVIRONMENT_WORDS else "spark_defaults"


def check_variables_on_wrong_hosts(inventory: Inventory) -> Iterator[Problem]:
    """Warn about variables that are set only on hosts that do not read them."""
    for group, pattern in OF_GROUP.items():
        members = inventory.hosts_in_group(group)
        for name in filter(pattern.fullmatch, inventory.specs if members else ()):
            if name in inventory.referenced or any(name in inventory.given.get(host, ()) for host in members):
                continue
            if hosts := tuple(host for host in inventory.cluster_hosts() if name in inventory.given[host]):
                yield Problem(
                    hosts,
                    name,
                    format_value(name, inventory.given[hosts[0]][name]),
                    f"Only the hosts of the group {group} read this variable, and it is set for none of them.",
                    f"move it to group_vars/{group}.yml.",
                    warning=True,
                )
