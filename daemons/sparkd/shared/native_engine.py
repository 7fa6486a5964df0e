"""The names with which a job selects the native engine, Apache DataFusion Comet. The roles and the daemons share this module. No I/O.

The engine's Spark settings are in jvm/writes/sparkd/comet/NativeEngine.java, and core/sizes.py divides the memory.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from .connectors import CONNECTORS
from .versions import to_minor_version

CONNECTOR = "comet"
#: The property whose value true selects the engine.
PROPERTY = "spark.ha.native"
#: The engine's plugin sets this variable for an application's executors.
EXECUTOR_VARIABLE = "SPARKD_NATIVE"
#: The files in a Spark home. The jar has no link in jars/, so that only native jobs have its classes.
JAR_NAME = "native-engine.jar"
JAR = f"extra-jars/{JAR_NAME}"
#: Without this unpacked copy on its library path, each JVM would unpack 145 MB from the jar.
LIBRARY_DIRECTORY = "extra-jars"
LIBRARY_NAME = "libcomet.so"
#: The Spark minor versions that have a build, from the oldest to the newest.
SPARK_VERSIONS = tuple(map(to_minor_version, CONNECTORS[CONNECTOR].releases))

_PLUGIN = "sparkd.comet.NativeEngine"
#: Unlike spark.plugins, this list is not replaced by a program that has its own plugins.
_DEFAULT_PLUGINS = "spark.plugins.defaultList"


def is_enabled_for_job(properties: Mapping[str, str]) -> bool:
    """Return whether a job's properties select the engine."""
    return properties.get(PROPERTY, "").strip().lower() == "true"


def plugin_properties(properties: Mapping[str, str]) -> dict[str, str]:
    """Return the property that adds the engine's plugin to a driver with these properties."""
    plugins = [*properties.get(_DEFAULT_PLUGINS, "").replace(",", " ").split(), _PLUGIN]
    return {_DEFAULT_PLUGINS: ",".join(dict.fromkeys(plugins))}


def add_to_environment(environment: Mapping[str, str], spark_home: str) -> dict[str, str]:
    """Return a JVM's environment with the engine last on its class path and library path."""
    added = {"SPARK_DIST_CLASSPATH": f"{spark_home}/{JAR}", "LD_LIBRARY_PATH": f"{spark_home}/{LIBRARY_DIRECTORY}"}
    paths = {name: ":".join(filter(None, (environment.get(name), path))) for name, path in added.items()}
    return {**environment, **paths}


def spark_version_problem(version: str, installed: Collection[str]) -> str:
    """Return why a Spark minor version cannot run the engine, or "". `installed` has the minor versions that the workers have."""
    if version in SPARK_VERSIONS:
        return ""
    usable = [candidate for candidate in SPARK_VERSIONS if candidate in installed]
    if usable:
        fix = f"Pass --spark-version {usable[-1]}, or submit with a client of that version."
    else:
        newest = SPARK_VERSIONS[-1]
        fix = f"Add a release of Spark {newest} to spark_extra_versions and {CONNECTOR} to spark_connectors. "
        fix += f"Then pass --spark-version {newest}."
    return f"The native engine has no build for Spark {version}. {fix}"
