"""Compute the properties, the token and the address of Spark Connect servers. No I/O."""

from __future__ import annotations

import hmac
from collections.abc import Mapping
from typing import Any

from ..install.settings import connectors, job_defaults, recommended
from ..install.settings.computed_sizes import computed_sizes
from ..install.settings.property_text import flatten_properties
from ..sparkd.config import adaptive_defaults
from ..sparkd.core import sizes
from ..sparkd.shared import native_engine
from ..sparkd.shared.connectors import EXTENSIONS, add_connector_properties, conditional_write_properties

Variables = Mapping[str, Any]

GROUP = "spark_connect"
#: Matches the server's jar in SPARK_HOME.
JAR = "jars/spark-connect_*.jar"
NO_JAR = f"The installed Spark distribution has no Connect server ({JAR})."
NO_JAR_FIX = f"use a distribution that has it, such as that of spark_source: pypi; or remove the host from the group {GROUP}."
QUEUE = "spark.executorEnv.SPARKD_QUEUE"
#: The listener in roles/spark_connect/files/cache-cleaner.jar. Spark finds the jar's session extension without a property.
CACHE_CLEANER = "sparkha.CacheCleaner"
#: The properties that spark_connect_properties must not contain, and the fix for each.
RESERVED = {
    "spark.app.name": "remove it; preflight recognizes the servers' applications by their name",
    "spark.connect.grpc.binding.port": "set spark_connect_port instead",
    "spark.connect.grpc.binding.address": "remove it; the readiness check and the TLS proxy depend on the address",
    "spark.connect.authenticate.token": "remove it; a secure cluster generates the token",
}


def application_name(host: str) -> str:
    """Return the name under which the leader lists the Connect server of an inventory host."""
    return f"Spark Connect server on {host}"


def derive_client_token(spark_secret: str) -> str:
    """Return the token that clients of a secure cluster send.

    A client with the token can run code that reads Spark's secret. Deriving the token from the secret ensures that both rotate together.
    """
    return hmac.new(spark_secret.encode(), b"spark-ha Spark Connect token", "sha256").hexdigest()


def server_port(variables: Variables) -> int:
    """Return the port of the server's process. On a secure cluster, the TLS proxy has spark_connect_port."""
    return int(variables["spark_connect_local_port" if variables["cluster_secure"] else "spark_connect_port"])


def server_properties(variables: Variables) -> dict[str, str]:
    """Return the properties that override spark-defaults.conf for a host's server."""
    idle = f"{variables['spark_connect_idle_timeout_s']}s"
    found = {
        "spark.app.name": application_name(variables["inventory_hostname"]),
        "spark.driver.host": variables["cluster_address"],
        "spark.driver.memory": variables["spark_connect_memory"],
        "spark.cores.max": variables["spark_connect_cores"],
        "spark.connect.grpc.binding.port": server_port(variables),
        "spark.dynamicAllocation.enabled": True,
        "spark.dynamicAllocation.minExecutors": 0,
        "spark.dynamicAllocation.executorIdleTimeout": idle,
        # By default, an executor that holds cached data or shuffle files has no timeout.
        "spark.dynamicAllocation.cachedExecutorIdleTimeout": idle,
        "spark.dynamicAllocation.shuffleTracking.timeout": idle,
    }
    if variables["cluster_secure"]:
        found["spark.connect.grpc.binding.address"] = "127.0.0.1"
    computed = computed_sizes(variables)["properties"] if variables.get("spark_auto_size") else {}
    if sizes.PARALLELISM in computed:
        # The computed default is for an application without a core limit.
        found[sizes.PARALLELISM] = max(sizes.MIN_PARALLELISM, int(variables["spark_connect_cores"]))
    if variables["spark_connect_queue"]:
        found[QUEUE] = variables["spark_connect_queue"]
    result: dict[str, str] = flatten_properties(found) | flatten_properties(variables["spark_connect_properties"])
    result |= sizes.raise_cores_to_task_cpus({**computed, **result})
    changes = adaptive_defaults.compute_adapted_properties(job_defaults.computed_properties(variables) | result, result)
    result |= {key: value for key, value in changes.items() if value is not None}
    if native_engine.is_enabled_for_job(result):
        result |= _native_engine_properties(
            variables, job_defaults.computed_properties(variables) | recommended.explicit_properties(variables) | result
        )
    result |= conditional_write_properties(result)
    if EXTENSIONS in result:
        result[EXTENSIONS] = add_connector_properties(result, connectors.connectors_for_version(variables))[EXTENSIONS]
    return result | _jar_and_listener_properties(variables, recommended.explicit_properties(variables) | result)


def _native_engine_properties(variables: Variables, settings: Mapping[str, str]) -> dict[str, str]:
    """Return the properties that run a server with the native engine. `settings` includes the cluster's defaults."""
    paths = {"spark.driver.extraClassPath": native_engine.JAR, "spark.driver.extraLibraryPath": native_engine.LIBRARY_DIRECTORY}
    native = {key: ":".join(filter(None, (settings.get(key), f"{variables['spark_home']}/{path}"))) for key, path in paths.items()}
    native |= native_engine.plugin_properties(settings)
    return native | sizes.native_off_heap_properties(settings, flatten_properties(variables["spark_connect_properties"]))


def _jar_and_listener_properties(variables: Variables, given: Mapping[str, str]) -> dict[str, str]:
    """Return the lists of jars and classes that the server needs, after the entries that the user has listed."""
    needed = {"spark.jars": variables["_spark_connect_jar"], "spark.extraListeners": CACHE_CLEANER}
    lists = {}
    for key, name in needed.items():
        listed = [entry.strip() for entry in given.get(key, "").split(",") if entry.strip()]
        lists[key] = ",".join(dict.fromkeys([*listed, name]))
    return lists


def server_command(spark_home: str, properties_file: str) -> list[str]:
    """Return the command that runs the server in the foreground."""
    main_class = "org.apache.spark.sql.connect.service.SparkConnectServer"
    return [f"{spark_home}/bin/spark-submit", "--properties-file", properties_file, "--class", main_class]
