"""The recommended defaults that cluster_defaults selects. No I/O.

scripts/generate derives the computed defaults of the role cluster, and the tables of docs/reference/cluster-defaults.md, from this file.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.module_utils.catalogue import supports_backups
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.property_text import text, written
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings.secret_keys import is_secret
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software.survey import PYTHON_LINK
from ansible_collections.spark_ha.standalone.plugins.module_utils.option_values import as_bool, as_dict, as_int
from ansible_collections.spark_ha.standalone.plugins.module_utils.sparkd.config import adaptive_defaults

Variables = Mapping[str, Any]

VARIABLE = "cluster_defaults"
#: The known versions, oldest first. The values of a released version must never change.
VERSIONS = ("0.6", "0.7")
#: The inventory line that selects the newest version.
NEWEST_LINE = f'{VARIABLE}: "{VERSIONS[-1]}"'
#: The internal variable of the role cluster with the number of ZooKeeper servers.
ZOOKEEPER_COUNT = "cluster_zookeeper_count"


@dataclass(frozen=True)
class Condition:
    """The clusters to which a recommendation applies. `reads` lists the variables that `holds` needs."""

    description: str
    reads: tuple[str, ...]
    holds: Callable[[Variables], bool]


@dataclass(frozen=True)
class Recommendation:
    """The default of a variable or a Spark property from the version `since` on. A later row overrides an earlier row of the same name."""

    since: str
    name: str
    value: Any
    purpose: str
    condition: Condition | None = None


def _runs_sparkd(variables: Variables) -> bool:
    return variables.get("spark_daemons") == "sparkd"


def _runs_sparkd_with_zookeeper(variables: Variables) -> bool:
    # A write to a local store does not show that the leader's network works, so an isolated leader would drop healthy hosts sooner.
    return _runs_sparkd(variables) and variables.get("spark_recovery_mode") == "ZOOKEEPER"


def _has_one_zookeeper_server(variables: Variables) -> bool:
    return _runs_sparkd_with_zookeeper(variables) and as_int(variables.get(ZOOKEEPER_COUNT)) == 1


def _has_silence_timeout(variables: Variables) -> bool:
    return _runs_sparkd_with_zookeeper(variables) and bool(as_int(variables.get("spark_silence_timeout_s")))


def _supports_backups(variables: Variables) -> bool:
    return supports_backups(variables.get)


def _uses_managed_python(variables: Variables) -> bool:
    # The recommended packages would hide the packages of the user's own interpreter.
    return variables.get("spark_python") in (None, "", PYTHON_LINK)


def _uses_managed_python_for_spark_3(variables: Variables) -> bool:
    return _uses_managed_python(variables) and str(variables.get("spark_version")).startswith("3.")


def explicit_properties(variables: Variables) -> dict[str, str]:
    """Return the entries of spark_defaults."""
    return written(as_dict(variables.get("spark_defaults")) or {})


def _is_turned_off(variables: Variables, name: str) -> bool:
    return bool(adaptive_defaults.is_turned_off(explicit_properties(variables), name))


def _uses_shuffle_service(variables: Variables) -> bool:
    return bool(as_bool(variables.get("spark_shuffle_service"))) and not _is_turned_off(variables, "spark.shuffle.service.enabled")


def _keeps_cached_blocks(variables: Variables) -> bool:
    # Only sparkd's executors migrate blocks safely (BlockMigration.java), and only an inherited default can be omitted for one job.
    is_adapted = _runs_sparkd(variables) and bool(as_bool(variables.get("spark_inherit_defaults")))
    return is_adapted and _keeps_shuffle_files(variables) and adaptive_defaults.keeps_cached_blocks(explicit_properties(variables))


def _keeps_shuffle_files(variables: Variables) -> bool:
    return _uses_shuffle_service(variables) or not _is_turned_off(variables, "spark.dynamicAllocation.shuffleTracking.enabled")


SPARKD = Condition("sparkd", ("spark_daemons",), _runs_sparkd)
SPARKD_WITH_ZOOKEEPER = Condition("sparkd and ZooKeeper", ("spark_daemons", "spark_recovery_mode"), _runs_sparkd_with_zookeeper)
ONE_ZOOKEEPER_SERVER = Condition(
    "sparkd and a single ZooKeeper server", ("spark_daemons", "spark_recovery_mode", ZOOKEEPER_COUNT), _has_one_zookeeper_server
)
SILENCE_TIMEOUT = Condition(
    "sparkd, ZooKeeper and a silence timeout", ("spark_daemons", "spark_recovery_mode", "spark_silence_timeout_s"), _has_silence_timeout
)
SPARKD_WITH_STORE = Condition("sparkd, except in the recovery mode `NONE`", ("spark_daemons", "spark_recovery_mode"), _supports_backups)
MANAGED_PYTHON = Condition("the default `spark_python`", ("spark_python",), _uses_managed_python)
MANAGED_PYTHON_FOR_SPARK_3 = Condition(
    "Spark 3.5 and the default `spark_python`", ("spark_python", "spark_version"), _uses_managed_python_for_spark_3
)
SHUFFLE_SERVICE = Condition("the shuffle service", ("spark_shuffle_service", "spark_defaults"), _uses_shuffle_service)
KEPT_SHUFFLE_FILES = Condition("the shuffle service or shuffle tracking", ("spark_shuffle_service", "spark_defaults"), _keeps_shuffle_files)
KEPT_CACHED_BLOCKS = Condition(
    "sparkd, inherited defaults, the migration of RDD blocks and `minExecutors` above 0",
    ("spark_daemons", "spark_inherit_defaults", "spark_shuffle_service", "spark_defaults"),
    _keeps_cached_blocks,
)

VARIABLES = (
    # This row has no condition, so that preflight rejects the Apache daemons until the inventory explicitly accepts an open cluster.
    Recommendation("0.6", "cluster_secure", True, "Authenticates clients and encrypts connections."),
    Recommendation("0.6", "certificates_validity_days", 3650, "Avoids yearly renewals. Browsers on macOS and iOS need 730 instead."),
    Recommendation("0.6", "spark_auto_size", True, "Computes the sizes of workers, drivers and executors from the hosts.", SPARKD),
    Recommendation("0.6", "spark_job_limits", True, "Kills a process that exceeds its memory, before it can exhaust its host.", SPARKD),
    Recommendation(
        "0.6", "spark_queues", {"default": {"guarantee": 100}}, "Keeps small jobs from overtaking a large executor forever.", SPARKD
    ),
    Recommendation("0.6", "spark_inherit_defaults", True, "Gives every job the cluster's Spark properties, however it is submitted."),
    Recommendation("0.6", "spark_shuffle_service", True, "Lets dynamic allocation release executors that hold shuffle files."),
    Recommendation("0.6", "spark_backup_timer", True, "Keeps 14 daily backups of the records on each master.", SPARKD_WITH_STORE),
    Recommendation("0.6", "spark_class_archive", True, "Starts drivers and executors faster."),
    Recommendation(
        "0.6",
        "spark_python_packages",
        ["pandas>=2.2,<3", "pyarrow>=18", "numpy>=1.23.2", "setuptools; python_version >= '3.12'"],
        "Supports pandas UDFs. Spark 4.3 does not fully support pandas 3. An extra Spark 3.5 needs `distutils` from setuptools.",
        MANAGED_PYTHON,
    ),
    Recommendation(
        "0.6",
        "spark_python_packages",
        [
            "pandas>=2.2,<3",
            # Recent versions of pyarrow fail to import with numpy 1, but do not declare that requirement.
            "pyarrow>=18,<23",
            "numpy<2; python_version < '3.13'",
            # numpy 1 has no wheels for these Pythons. Without this entry, uv cannot lock an offline bundle for all Pythons.
            "numpy>=2; python_version >= '3.13'",
            # Spark 3.5 imports distutils, which Python 3.12 has removed.
            "setuptools; python_version >= '3.12'",
        ],
        "Supports pandas UDFs. In Spark 3.5, `pyspark.pandas` and `pyspark.ml` need numpy 1, and therefore Python 3.11 or 3.12.",
        MANAGED_PYTHON_FOR_SPARK_3,
    ),
    Recommendation("0.6", "spark_session_timeout_ms", 12000, "Avoids failovers while jobs slow down ZooKeeper's disk.", SPARKD),
    Recommendation(
        "0.6", "spark_short_lease_ms", 3000, "Replaces a lost leader sooner while ZooKeeper responds quickly.", SPARKD_WITH_ZOOKEEPER
    ),
    Recommendation("0.6", "spark_silence_timeout_s", 5, "Replaces the executors of a lost or paused host sooner.", SPARKD_WITH_ZOOKEEPER),
    Recommendation("0.6", "zookeeper_session_timeout_max_ms", 12000, "Lets ZooKeeper grant the masters a session of that length."),
    Recommendation("0.6", "zookeeper_sync_limit", 10, "Keeps a ZooKeeper server with a busy disk in the ensemble."),
    Recommendation("0.6", "zookeeper_init_limit", 30, "Lets a ZooKeeper server with a busy disk join the ensemble."),
    Recommendation("0.7", "zookeeper_leader_timeout_ms", 4000, "Replaces a lost or paused ZooKeeper leader sooner."),
    Recommendation(
        "0.7",
        "spark_silence_timeout_s",
        0,
        "Keeps the executors of healthy hosts if the network fails on a host with the leader and the only server.",
        ONE_ZOOKEEPER_SERVER,
    ),
    Recommendation(
        "0.7", "spark_silence_restarts_drivers", True, "Restarts the supervised drivers of a lost or paused host sooner.", SILENCE_TIMEOUT
    ),
)

PROPERTIES = (
    Recommendation("0.6", "spark.dynamicAllocation.enabled", True, "Releases executors after 60 s without tasks.", KEPT_SHUFFLE_FILES),
    Recommendation("0.6", "spark.dynamicAllocation.minExecutors", 1, "Keeps one executor for an idle application.", KEPT_SHUFFLE_FILES),
    Recommendation(
        "0.6",
        adaptive_defaults.CACHED_TIMEOUT,
        "300s",
        "Also releases idle executors with cached data, which moves to the remaining executor.",
        KEPT_CACHED_BLOCKS,
    ),
    Recommendation(
        "0.6",
        "spark.dynamicAllocation.shuffleTracking.enabled",
        False,
        "Also releases executors with shuffle files, which the service continues to serve.",
        SHUFFLE_SERVICE,
    ),
    Recommendation(
        "0.6",
        "spark.storage.decommission.shuffleBlocks.enabled",
        False,
        "Avoids copying a released executor's shuffle files to another executor.",
        SHUFFLE_SERVICE,
    ),
)


def version_of(variables: Variables) -> str:
    """Return cluster_defaults as text, because YAML reads the unquoted 0.6 as a number. The text is empty if no version is selected."""
    value = variables.get(VARIABLE)
    return "" if value is None else str(value)


def includes(variables: Variables, since: str) -> bool:
    """Return whether cluster_defaults is the version `since` or a later version."""
    return version_of(variables) in VERSIONS[VERSIONS.index(since) :]


def select(table: Iterable[Recommendation], variables: Variables) -> dict[str, Any]:
    """Return the values of the rows that apply to a host. No row applies without a known version."""
    values = {}
    for row in table:
        if includes(variables, row.since) and (row.condition is None or row.condition.holds(variables)):
            values[row.name] = row.value
    return values


def spark_defaults(variables: Variables) -> dict[str, str]:
    """Return the recommended Spark properties, overridden by the entries of spark_defaults."""
    return written(select(PROPERTIES, variables)) | explicit_properties(variables)


def in_effect(variables: Variables) -> dict[str, Any]:
    """Return the recommended variables and properties that the inventory does not override with another value."""
    values = {name: value for name, value in select(VARIABLES, variables).items() if variables.get(name) == value}
    for name, value in select(PROPERTIES, variables).items():
        if spark_defaults(variables)[name] == text(value):
            values[name] = value
    return values


def record(variables: Variables) -> str:
    """Return the masters' record of the tables' settings, with which a later run lists its changes. It also has the explicit values."""
    values = {row.name: variables[row.name] for row in VARIABLES if row.name in variables}
    properties = spark_defaults(variables)
    for row in PROPERTIES:
        if row.name in properties:
            # An explicit property is text. It gets the table's type, so that the same value compares as equal.
            values[row.name] = row.value if properties[row.name] == text(row.value) else properties[row.name]
    shown = {name: "(not shown)" if is_secret(name, value) else value for name, value in values.items()}
    return json.dumps(shown, indent=2) + "\n"
