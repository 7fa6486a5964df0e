"""Translate inventory variables to the keys that their declarations name. No I/O."""

import contextlib
import re
from collections.abc import Mapping
from typing import Any

from ....module_utils.install.settings.property_text import to_property_text
from ....module_utils.sparkd.config.keys import BY_NAME
from ...variable_keys import SPARK_KEYS, SPARKD_OPTIONS

VARIABLE_OF = SPARK_KEYS | SPARKD_OPTIONS
_KEY_OF = {variable: key for key, variable in reversed(VARIABLE_OF.items())}
#: The variables that determine keys whose values the roles compute.
_COMPUTED = {
    "spark.sparkd.zookeeper.secretFile": "sparkd_zookeeper_secret",
    "spark.sparkd.zookeeper.tickTime": "zookeeper_tick_time_ms",
    "spark.sparkd.zookeeper.tls.enabled": "zookeeper_tls",
    "spark.sparkd.web.usersFile": "spark_web_users",
}


def replace_keys_with_variables(message: str) -> str:
    """Replace the keys in a message from sparkd with the inventory variables that set them."""
    names = VARIABLE_OF | _COMPUTED
    return re.sub(r"\w+(?:\.\w+)*", lambda word: names.get(word[0], word[0]), message)


def keys_for_variables(*names: str) -> dict[str, str]:
    """Return all keys of the named variables, each with its variable."""
    return {key: variable for key, variable in VARIABLE_OF.items() if variable in names}


def variables_to_properties(variables: Mapping[str, Any], *names: str) -> dict[str, str]:
    """Return the first key of each named variable with its value as text. A duration gets the unit at the end of the variable's name."""
    found = {}
    for name in (name for name in names if variables[name] is not None):
        key, unit = _KEY_OF[name], name.rpartition("_")[2]
        # Apache's daemons read spark.worker.timeout as a plain number.
        has_unit = unit in ("s", "ms") and key != "spark.worker.timeout"
        found[key] = to_property_text(variables[name]) + unit if has_unit else to_property_text(variables[name])
    return found


def non_default_sparkd_options(variables: Mapping[str, Any], daemon: str) -> dict[str, str]:
    """Return the keys of SPARKD_OPTIONS that a daemon reads. Default values are omitted, so that a new setting restarts no daemon."""
    names = [name for key, name in SPARKD_OPTIONS.items() if daemon in BY_NAME[key].roles and name in variables]
    return {key: value for key, value in variables_to_properties(variables, *names).items() if value and not _is_default_value(key, value)}


def _is_default_value(name: str, value: str) -> bool:
    key = BY_NAME[name]
    with contextlib.suppress(ValueError):  # Preflight and the daemon report an invalid value.
        return bool(key.parse(value) == key.parse(key.default))
    return False
