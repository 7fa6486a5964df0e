"""Preflight rules on single values: types, choices, ranges, and unknown names. No I/O."""

import re
from collections.abc import Iterable, Mapping
from typing import Any

from ...module_utils import option_values
from ...module_utils.formatting import format_name_list
from ...module_utils.install.settings.secret_keys import is_secret
from ...module_utils.option_values import as_bool, as_dict, as_float, as_int, as_list
from ...module_utils.sparkd.shared.byte_sizes import is_memory_size
from . import reachability, unused
from .model import Inventory, Problem, find_most_similar_name, find_typo_correction, format_value

#: A size needs a unit, because the JVM reads a bare number as bytes and Spark reads it as MiB.
MEMORY_NAME = re.compile(r"_(memory|heap)$")

#: Variables that must have the same value on every host, because the daemons of all hosts must agree.
CLUSTER_WIDE = (
    "cluster_name",
    "cluster_secure",
    "zookeeper_tls",
    "spark_auth_secret",
    "spark_separate_users",
    "spark_shared_secret_enabled",
    "spark_users_first_uid",
    "spark_auth_cipher",
    "spark_master_uid",
    "spark_port_range",
    "spark_daemons",
    "spark_version",
    "spark_extra_versions",
    "spark_python_packages",
    "spark_connectors",
    "spark_shuffle_service",
    "spark_shuffle_port",
    "spark_history_dir",
    "spark_warehouse_dir",
    "spark_share_tables",
    "spark_catalog_url",
    "ssh_trust_full_mesh",
    "spark_user",
    "spark_uid",
    "spark_gid",
    "spark_submit_gid",
    "spark_recovery_mode",
    "spark_zookeeper_dir",
    "zookeeper_external",
)


#: The variables of the role lab are validated only in an inventory that sets lab_name.
LAB = "lab_"
LAB_MARK = "lab_name"
#: Unrelated roles also use these prefixes. An apparent typo in such a name (reboot_timeout) is therefore a warning and not an error.
COMMON_PREFIXES = ("lock_", "new_", "reboot_", "service_")


def check_values(inventory: Inventory) -> list[Problem]:
    """Return the problems of single values."""
    if not any(LAB_MARK in given for given in inventory.given.values()):
        inventory = inventory.drop_variables_with_prefix(LAB)
    return [
        *_check_unknown_variables(inventory),
        *unused.check_variables_on_wrong_hosts(inventory),
        *_check_broken_templates(inventory),
        *_check_types_and_ranges(inventory),
        *_check_same_value_on_all_hosts(inventory),
    ]


def _check_unknown_variables(inventory: Inventory) -> Iterable[Problem]:
    """Find typos in variable names, and unknown variables that are meant to configure the cluster.

    Other unknown variables are accepted, because they may belong to the user or to other roles.
    """
    hosts_of: dict[str, list[str]] = {}
    for host in inventory.cluster_hosts():
        for name in inventory.given[host]:
            # The drills validate their own threshold overrides.
            if name not in inventory.specs and not name.startswith(option_values.DRILL_OVERRIDES) and name not in inventory.other_variables:
                hosts_of.setdefault(name, []).append(host)
    for name, hosts in sorted(hosts_of.items()):
        typo = find_typo_correction(name, inventory.specs)
        value = inventory.given[hosts[0]][name]
        advice = f"did you mean {typo}?" if typo else unused.advice_for_unknown_variable(name, value, inventory.specs)
        if advice and name not in inventory.referenced:
            yield Problem(
                tuple(hosts),
                name,
                format_value(next(filter(is_secret, re.findall(r"\w+", advice)), name), value),
                "No role uses a variable of this name, so it would have no effect.",
                f"{advice} If the name is intentional, add it to preflight_other_variables.",
                warning=typo is None or typo.startswith(COMMON_PREFIXES),
            )


def _check_broken_templates(inventory: Inventory) -> Iterable[Problem]:
    """Find templates that fail for a reason other than missing facts."""
    seen: dict[tuple[str, str], list[str]] = {}
    for host in inventory.cluster_hosts():
        for name, reason in inventory.broken.get(host, {}).items():
            seen.setdefault((name, reason), []).append(host)
    for (name, reason), hosts in seen.items():
        yield Problem(
            tuple(hosts), name, "", f"The value cannot be evaluated: {reason}", "correct the expression, or the variable that it refers to."
        )


def _check_types_and_ranges(inventory: Inventory) -> Iterable[Problem]:
    """Find values of the wrong type, out of range or not among the choices."""
    for name in inventory.specs:
        for value, hosts in inventory.group_hosts_by_value(name, inventory.cluster_hosts() or inventory.host_names):
            trouble = find_variable_value_problem(name, value, inventory.specs[name])
            if trouble:
                yield Problem(hosts, name, format_value(name, value), *trouble)


def find_variable_value_problem(name: str, value: Any, spec: Mapping[str, Any]) -> tuple[str, str] | None:
    """Return (problem, fix) if a value is invalid, otherwise None. The checks depend on the argument spec and the variable's name."""
    kind = spec.get("type", "str")
    if value is None:
        needed = spec.get("required") or kind in ("bool", "int", "float") or spec.get("default")
        return (
            ("The value is empty.", f"set a value, or remove the variable to use the default ({_format_default_value(spec)}).")
            if needed
            else None
        )
    if name == reachability.VARIABLE and reachability.max_unreachable_workers(value, 1) is None:
        return reachability.INVALID_LIMIT
    choices = spec.get("choices")
    if choices and kind != "list" and str(value) not in [str(choice) for choice in choices]:
        meant = find_most_similar_name(str(value).upper(), [str(choice).upper() for choice in choices])
        listed = format_name_list([str(choice) for choice in choices])
        exact = next((str(choice) for choice in choices if str(choice).upper() == meant), None)
        return (f"Unknown value. The choices are {listed}.", f"did you mean {name}: {exact}?" if exact else f"set {name} to one of these.")
    return _check_value_type(name, value, kind, spec) or _check_range(name, value, kind, spec)


def _check_value_type(name: str, value: Any, kind: str, spec: Mapping[str, Any]) -> tuple[str, str] | None:
    """Compare a value with the declared type."""
    example = f"for example the default, {_format_default_value(spec)}." if "default" in spec else "see docs/reference/variables.md."
    if kind == "int" and as_int(value) is None:
        return "The value must be a whole number.", f"set {name} to a number, {example}"
    if kind == "float" and as_float(value) is None:
        return "The value must be a number.", f"set {name} to a number, {example}"
    if kind == "bool" and as_bool(value) is None:
        return "The value must be true or false.", f"set {name} to true or false."
    if kind == "list":
        if (value := as_list(value)) is None:
            fix = f"write it as a list: {name}: [...]. On the command line, write -e {name}=a,b without spaces."
            return "The value must be a list.", fix
        if spec.get("choices"):
            strange = [str(item) for item in value if str(item) not in [str(choice) for choice in spec["choices"]]]
            if strange:
                return (
                    f"Unknown entries: {format_name_list(strange)}.",
                    f"choose from {format_name_list([str(choice) for choice in spec['choices']])}.",
                )
    if kind == "dict" and as_dict(value) is None:
        return "The value must be a mapping of names to values.", f"write it as a mapping: {name}: {{key: value}}."
    if kind in ("str", "path") and isinstance(value, list | Mapping):
        return "The value must be a string.", f"set {name} to a string, {example}"
    return None


def _check_range(name: str, value: Any, kind: str, spec: Mapping[str, Any]) -> tuple[str, str] | None:
    """Check the range that a variable's name implies: ports, memory sizes, durations and counts."""
    if kind == "int":
        number = as_int(value)
        if number is None:
            raise AssertionError(f"the type of {name} must be validated before its range")
        if name.endswith("_port"):
            lowest = 0 if as_int(spec.get("default")) == 0 else 1
            if not lowest <= number <= 65535:
                return (
                    f"A port must be between {lowest} and 65535.",
                    f"choose a free port, for example the default, {_format_default_value(spec)}.",
                )
        elif name in ("zookeeper_init_limit", "zookeeper_sync_limit", "zookeeper_tick_time_ms") and number < 1:
            return "ZooKeeper requires a value of at least 1.", f"set {name} to the default, {_format_default_value(spec)}, or more."
        elif name.endswith(("_ms", "_s", "_mb", "_gb", "_cores", "_retries")) and number < 0:
            return "The value cannot be negative.", f"set {name} to zero or more, for example the default, {_format_default_value(spec)}."
    if kind == "str" and MEMORY_NAME.search(name) and value != "" and not is_memory_size(str(value)):
        return (
            "The value must be a memory size with a unit: a whole number followed by k, m, g or t.",
            f"use a size such as 512m or 2g, for example {name}: {_format_default_value(spec)}."
            if spec.get("default")
            else "use a size such as 512m or 2g.",
        )
    return None


def _format_default_value(spec: Mapping[str, Any]) -> str:
    return str(spec.get("default", "none"))


def _check_same_value_on_all_hosts(inventory: Inventory) -> Iterable[Problem]:
    """Find variables that must be the same everywhere and are not."""
    for name in CLUSTER_WIDE:
        found = inventory.group_hosts_by_value(name, inventory.cluster_hosts())
        if len(found) > 1:
            values = "; ".join(f"{format_value(name, value)} on {format_name_list(hosts)}" for value, hosts in found)
            yield Problem(
                tuple(host for _, hosts in found for host in hosts),
                name,
                values,
                "This variable must have the same value on all hosts of a cluster.",
                "use a separate inventory for each cluster."
                if name == "cluster_name"
                else f"set {name} once for all hosts, in group_vars/all.yml or in a file in group_vars/all/.",
            )
