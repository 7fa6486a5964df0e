"""The order of precedence of a job's Spark properties. The client, the leader, the worker and the roles share this module. No I/O.

From the lowest precedence to the highest:

1. The cluster's defaults. The leader adds the portable ones (`add_cluster_defaults`), and the worker adds the others
   (`add_host_defaults`). portability.py separates the two kinds.
2. The client's files, except for values that are copies of the cluster's defaults (`remove_copied_defaults`, master/copied_secrets.py).
3. The submission's options (`Properties.override_properties`).
4. The program: first PYSPARK_SUBMIT_ARGS (`merge_program_settings`), and then the session builder, which Spark itself applies.

On a secure cluster, the worker replaces the security properties of levels 1 to 3 (processes/launching/security.py).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import TypeVar

from ..core import sizes
from ..core.resources import parse_driver_resources
from ..core.values import INHERITS_PROPERTY, REPEAT_WRITES_PROPERTY, DriverDescription
from ..shared import native_engine
from . import adaptive_defaults, driver_properties
from .portability import is_inheritable
from .sources import ConfigError, invalid_value_message
from .values import IntegerRange, parse_memory_mb

T = TypeVar("T")

#: The file beside a host's spark-defaults.conf that has the portable defaults. The inheritance is on if the leader has this file.
PORTABLE_FILE = "portable-defaults.conf"
#: The file beside a bundle's spark-defaults.conf that records the values that were copied from the cluster.
COPIED_FILE = "copied-defaults.conf"
CLUSTER_SOURCE = "the cluster's defaults"
ADAPTED_SOURCE = "the cluster's computed sizes, adapted to this job"
SUBMISSION_SOURCE = "the submission"

DRIVER_CORES = "spark.driver.cores"
DRIVER_MEMORY = "spark.driver.memory"
DEFAULT_CORES = 1
DEFAULT_MEMORY_MB = 1024

#: Maps environment variables to Spark properties. A variable is used only if none of the client's flags or files sets the property.
SIZE_VARIABLES = {
    "SPARK_DRIVER_MEMORY": DRIVER_MEMORY,
    "SPARK_EXECUTOR_MEMORY": "spark.executor.memory",
    "SPARK_EXECUTOR_CORES": "spark.executor.cores",
}

#: `sparkd submit` always sets these properties. They have no effect in the JSON API, so other clients have no reason to set both.
_COMMAND_KEYS = frozenset(("spark.submit.deployMode", "spark.driver.supervise"))

#: The separator of each list to which PYSPARK_SUBMIT_ARGS adds entries.
LIST_SEPARATORS = {
    **dict.fromkeys(driver_properties.PATH_KEYS, ","),
    "spark.jars.packages": ",",
    "spark.jars.repositories": ",",
    "spark.jars.excludes": ",",
    "spark.driver.extraClassPath": ":",
    "spark.executor.extraClassPath": ":",
    "spark.executorEnv.PYTHONPATH": ":",
}


@dataclass(slots=True)
class Properties:
    """Spark properties, and the source of each."""

    values: dict[str, str] = field(default_factory=dict)
    sources: dict[str, str] = field(default_factory=dict)
    master_url: str = ""  # spark.master from the configuration files. It is used to find the cluster and is not passed to the driver.
    host_file: str = ""  # The source that is a cluster host's spark-defaults.conf, if the job inherits the cluster's defaults.

    def override_properties(self, values: Mapping[str, str], source: str) -> None:
        """Add values that take precedence over the current ones."""
        self.values.update(values)
        self.sources.update(dict.fromkeys(values, source))

    def remove_property(self, key: str) -> None:
        """Remove a property, if it is set."""
        self.values.pop(key, None)
        self.sources.pop(key, None)

    def set_or_remove_adapted_properties(self, changes: Mapping[str, str | None]) -> None:
        """Apply the changes that adapt the cluster's defaults to a job. None removes a property."""
        for key, value in changes.items():
            if value is None:
                self.remove_property(key)
            else:
                self.override_properties({key: value}, ADAPTED_SOURCE)

    def parse_property(self, key: str, parse: Callable[[str], T], default: T) -> T:
        """Return the parsed value of a key. Raises ConfigError."""
        if key not in self.values:
            return default
        try:
            return parse(self.values[key])
        except ValueError as error:
            raise ConfigError([invalid_value_message(key, self.values[key], self.sources[key], f"not valid; allowed: {error}")]) from None

    def driver_cores(self) -> int:
        """Return the driver's cores. Raises ConfigError."""
        return self.parse_property(DRIVER_CORES, IntegerRange(1, 1_000_000), DEFAULT_CORES)

    def driver_memory_mb(self) -> int:
        """Return the driver's heap size. Raises ConfigError."""
        return self.parse_property(DRIVER_MEMORY, parse_memory_mb, DEFAULT_MEMORY_MB)


def remove_copied_defaults(client_file: Mapping[str, str], copies: Mapping[str, str]) -> dict[str, str]:
    """Return the client's own entries of its spark-defaults.conf. A copied value that a user has edited is the client's own."""
    return {key: value for key, value in client_file.items() if copies.get(key) != value}


def inherit_cluster_defaults(submitted: Mapping[str, str], defaults: Mapping[str, str]) -> Properties:
    """Return a submission's properties on top of the cluster's portable defaults. Raises ConfigError."""
    properties = Properties()
    properties.override_properties({key: value for key, value in defaults.items() if is_inheritable(key)}, CLUSTER_SOURCE)
    properties.override_properties(submitted, SUBMISSION_SOURCE)
    properties.set_or_remove_adapted_properties(sizes.size_property_adjustments(properties.values, submitted))
    if native_engine.is_enabled_for_job(properties.values):
        properties.set_or_remove_adapted_properties(sizes.native_off_heap_properties(properties.values, submitted))
    properties.set_or_remove_adapted_properties(adaptive_defaults.compute_adapted_properties(properties.values, submitted))
    if DRIVER_MEMORY in properties.values:
        properties.values[DRIVER_MEMORY] = driver_properties.normalize_heap_size(
            properties.values[DRIVER_MEMORY], properties.driver_memory_mb()
        )
    return properties


def add_cluster_defaults(description: DriverDescription, defaults: Mapping[str, str]) -> DriverDescription:
    """Return a Spark driver with the portable defaults, and with the size that results from them. Raises ConfigError."""
    field_sizes = _size_fields_to_properties(description)
    properties = inherit_cluster_defaults({**field_sizes, **description.properties}, defaults)
    try:
        resource_amounts = {**parse_driver_resources(properties.values), **description.resource_amounts}
    except ValueError as error:
        raise ConfigError([f"{error} (from {CLUSTER_SOURCE})"]) from None
    return replace(
        _add_missing_defaults(description, properties.values),
        properties={**properties.values, INHERITS_PROPERTY: "true"},
        cores=description.cores if DRIVER_CORES in field_sizes else properties.driver_cores(),
        memory_mb=description.memory_mb if DRIVER_MEMORY in field_sizes else properties.driver_memory_mb(),
        resource_amounts=resource_amounts,
    )


def _size_fields_to_properties(description: DriverDescription) -> dict[str, str]:
    """Return, as properties, the sizes that a client chose with the fields `cores` and `memory_mb`."""
    # Every release of `sparkd submit` sends both fields. If the user chose a size, the command also sends its property.
    sent_fields = () if description.properties.keys() >= _COMMAND_KEYS else description.sent_fields
    properties = {}
    if "cores" in sent_fields or description.cores != DEFAULT_CORES:
        properties[DRIVER_CORES] = str(description.cores)
    if "memory_mb" in sent_fields or description.memory_mb != DEFAULT_MEMORY_MB:
        properties[DRIVER_MEMORY] = f"{description.memory_mb}m"
    return properties


def add_host_defaults(description: DriverDescription, host_file: Mapping[str, str], portable: Collection[str]) -> DriverDescription:
    """Return a driver with the secrets, paths and classes in its worker's spark-defaults.conf.

    The keys in `portable` were decided at the submission, so a later change of these defaults does not affect a retry.
    """
    # Clients add the application's jar to spark.jars. That entry alone must not override the default.
    if description.properties.get("spark.jars") == description.resource:
        jars = _merge_lists(",", host_file.get("spark.jars", ""), description.resource)
        description = replace(description, properties={**description.properties, "spark.jars": jars})
    return _add_missing_defaults(description, host_only_defaults(host_file, portable))


def host_only_defaults(host_file: Mapping[str, str], portable: Collection[str]) -> dict[str, str]:
    """Return the entries of a worker's spark-defaults.conf that the worker adds to a driver."""
    decided = {*portable, DRIVER_CORES, DRIVER_MEMORY, REPEAT_WRITES_PROPERTY}  # The leader acts on these properties.
    return {key: value for key, value in host_file.items() if is_inheritable(key) and key not in decided}


def _add_missing_defaults(description: DriverDescription, defaults: Mapping[str, str]) -> DriverDescription:
    """Add the defaults that a driver does not override to its properties, and to the launch settings that follow from them."""
    added = {key: value for key, value in defaults.items() if key not in description.properties}
    has_other_options = description.java_options != driver_properties.java_options(description.properties)
    description = replace(
        description,
        properties={**added, **description.properties},
        library_path=(*description.library_path, *driver_properties.library_path(added)),
    )
    if description.kind != "jvm":  # The JVM of a Python driver reads its options and class path from the properties.
        return description
    if has_other_options:
        java_options = (*driver_properties.java_options(added), *description.java_options)
    else:  # As in Spark, the extra options override the default options, whichever of the two properties is inherited.
        java_options = driver_properties.java_options(description.properties)
    return replace(
        description,
        java_options=java_options,
        class_path=(*description.class_path, *driver_properties.class_path(added)),
    )


def merge_program_settings(submitted: Mapping[str, str], settings: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Return a driver's properties with a program's settings. A single value replaces the submitted value, and a list extends it."""
    properties = dict(submitted)
    for key, value in settings:
        if key in LIST_SEPARATORS:
            properties[key] = _merge_lists(LIST_SEPARATORS[key], value, properties.get(key, ""))
        else:
            properties[key] = value
    return properties


def _merge_lists(separator: str, *lists: str) -> str:
    """Concatenate lists without empty or repeated entries."""
    entries = [entry.strip() for entry in separator.join(lists).split(separator)]
    return separator.join(dict.fromkeys(filter(None, entries)))
