"""Adapts a PySpark driver to the cluster. It runs on the driver's Python, without sparkd.

PySpark 3 gets the session extension of the writes jar. The other changes apply only with the recommended defaults:

- `spark.range`, `createDataFrame` and `parallelize` use the whole cluster. PySpark would size them for the current executors, so that
  dynamic allocation would never add an executor. spark.default.parallelism is no remedy, because it also resizes RDD shuffles.
- `local[*]` uses only the cores for which the driver's memory limit is sized.
- The defaults follow a session's final settings, which the leader never receives in client mode.
"""

from __future__ import annotations

import os
import re
import sys
from typing import Any

#: The worker sets this variable for a driver with a memory limit.
LOCAL_CORES_VARIABLE = "SPARKD_LOCAL_CORES"
#: Spark's own default. After a removal of the property, `getConf` would still report the value in the JVM's system properties.
NO_TIMEOUT = "2147483647s"
#: The session extension of the writes jar. No submission names the class, because a driver without the jar could not load it.
WRITE_CHECKS = "sparkd.writes.Checks"
_EXTENSIONS = "spark.sql.extensions"

# A bundle cannot import config/adaptive_defaults.py, which defines these names and their rules. A unit test compares the two modules.
_RECORD = "spark.executorEnv.SPARKD_DEFAULTS"
_CACHED_TIMEOUT = "spark.dynamicAllocation.cachedExecutorIdleTimeout"
_RESULT_SIZE = "spark.driver.maxResultSize"
_MIGRATION_KEYS = ("spark.decommission.enabled", "spark.storage.decommission.enabled", "spark.storage.decommission.rddBlocks.enabled")
_DEFAULT_RESULT_SIZE_MB = 1024


def limit_local_master_cores(master: str, cores: str) -> str:
    """Return a master URL with `cores` in place of all of the host's cores."""
    return master.replace("local[*", f"local[{cores}")


def adapt_defaults(java_conf: Any) -> None:
    """Turn off a SparkConf's default timeout if it could lose blocks, and adapt a default result size to the driver's heap."""
    if _has_default_value(java_conf, _CACHED_TIMEOUT) and not _can_migrate_cached_blocks(java_conf):
        java_conf.set(_CACHED_TIMEOUT, NO_TIMEOUT)
    heap = re.fullmatch(r"([0-9]+)([mg])b?", java_conf.get("spark.driver.memory", "").strip().lower())
    if heap and _has_default_value(java_conf, _RESULT_SIZE):
        heap_mb = int(heap[1]) * (1024 if heap[2] == "g" else 1)
        java_conf.set(_RESULT_SIZE, f"{max(_DEFAULT_RESULT_SIZE_MB, heap_mb // 2)}m")


def _has_default_value(java_conf: Any, key: str) -> bool:
    return f"{key}={java_conf.get(key, '')}" in java_conf.get(_RECORD, "").split(",")


def _can_migrate_cached_blocks(java_conf: Any) -> bool:
    migrates = all(java_conf.get(key, "").strip().lower() == "true" for key in _MIGRATION_KEYS)
    keeps_an_executor = java_conf.get("spark.dynamicAllocation.minExecutors", "0").strip() != "0"
    return migrates and keeps_an_executor and not java_conf.contains("spark.executor.decommission.forceKillTimeout")


def _add_write_check_extension(java_conf: Any, jvm: Any) -> None:
    """Append WRITE_CHECKS to a SparkConf's session extensions, if the class is on the JVM's class path."""
    if jvm.java.lang.ClassLoader.getSystemResource(WRITE_CHECKS.replace(".", "/") + ".class") is None:
        return
    extensions = [name.strip() for name in java_conf.get(_EXTENSIONS, "").split(",") if name.strip()]
    if WRITE_CHECKS not in extensions:
        java_conf.set(_EXTENSIONS, ",".join([*extensions, WRITE_CHECKS]))


def _patch_spark_context(context_class: Any) -> None:
    """Wrap two members of PySpark's SparkContext."""
    stock_parallelism = context_class.defaultParallelism.fget
    stock_initialize = context_class._initialize_context

    def default_parallelism(context: Any) -> Any:
        conf = context._conf
        partitions = conf.get("spark.sql.leafNodeDefaultParallelism", "")
        is_recommended = conf.contains(_RECORD) and not conf.contains("spark.default.parallelism")
        if is_recommended and partitions.isdecimal() and not context.master.startswith("local"):
            return int(partitions)
        return stock_parallelism(context)

    def initialize_spark_context(context: Any, java_conf: Any) -> Any:
        if LOCAL_CORES_VARIABLE in os.environ:
            context.master = limit_local_master_cores(context.master, os.environ[LOCAL_CORES_VARIABLE])
            java_conf.setMaster(context.master)
        adapt_defaults(java_conf)
        if sys.modules["pyspark"].__version__.startswith("3."):  # Later versions find the extension in the jar's META-INF/services.
            _add_write_check_extension(java_conf, context._jvm)
        return stock_initialize(context, java_conf)

    context_class.defaultParallelism = property(default_parallelism, doc=stock_parallelism.__doc__)
    context_class._initialize_context = initialize_spark_context


class _ImportObserver:
    """Extends SparkContext while the program imports PySpark. Importing PySpark here would slow down every other Python program."""

    def __init__(self) -> None:
        self._is_done = False

    def find_spec(self, *_arguments: object, **_options: object) -> None:
        """Find no module. The package pyspark imports further modules after SparkContext, so Python calls this method in time."""
        if self._is_done:
            return
        context_class = getattr(sys.modules.get("pyspark"), "__dict__", {}).get("SparkContext")
        if isinstance(context_class, type) and hasattr(context_class, "_initialize_context"):
            self._is_done = True
            _patch_spark_context(context_class)


def install() -> None:
    """Extend PySpark when the program imports it. A second call, such as that of a second bundle, has no effect."""
    if not any(isinstance(finder, _ImportObserver) for finder in sys.meta_path):
        sys.meta_path.insert(0, _ImportObserver())
