"""The released versions of cluster_defaults. Deployed clusters depend on these values, so add a new version instead of editing them."""

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.settings import recommended

PACKAGES = ["pandas>=2.2,<3", "pyarrow>=18", "numpy>=1.23.2", "setuptools; python_version >= '3.12'"]
PACKAGES_FOR_SPARK_3 = [
    "pandas>=2.2,<3",
    "pyarrow>=18,<23",
    "numpy<2; python_version < '3.13'",
    "numpy>=2; python_version >= '3.13'",
    "setuptools; python_version >= '3.12'",
]
#: Each row has a name, a value and a condition.
TABLE_0_6 = [
    ("cluster_secure", True, None),
    ("certificates_validity_days", 3650, None),
    ("spark_auto_size", True, recommended.SPARKD),
    ("spark_job_limits", True, recommended.SPARKD),
    ("spark_queues", {"default": {"guarantee": 100}}, recommended.SPARKD),
    ("spark_inherit_defaults", True, None),
    ("spark_shuffle_service", True, None),
    ("spark_backup_timer", True, recommended.SPARKD_WITH_STORE),
    ("spark_class_archive", True, None),
    ("spark_python_packages", PACKAGES, recommended.MANAGED_PYTHON),
    ("spark_python_packages", PACKAGES_FOR_SPARK_3, recommended.MANAGED_PYTHON_FOR_SPARK_3),
    ("spark_session_timeout_ms", 12000, recommended.SPARKD),
    ("spark_short_lease_ms", 3000, recommended.SPARKD_WITH_ZOOKEEPER),
    ("spark_silence_timeout_s", 5, recommended.SPARKD_WITH_ZOOKEEPER),
    ("zookeeper_session_timeout_max_ms", 12000, None),
    ("zookeeper_sync_limit", 10, None),
    ("zookeeper_init_limit", 30, None),
    ("spark.dynamicAllocation.enabled", True, recommended.KEPT_SHUFFLE_FILES),
    ("spark.dynamicAllocation.minExecutors", 1, recommended.KEPT_SHUFFLE_FILES),
    ("spark.dynamicAllocation.cachedExecutorIdleTimeout", "300s", recommended.KEPT_CACHED_BLOCKS),
    ("spark.dynamicAllocation.shuffleTracking.enabled", False, recommended.SHUFFLE_SERVICE),
    ("spark.storage.decommission.shuffleBlocks.enabled", False, recommended.SHUFFLE_SERVICE),
]
#: The rows that version 0.7 adds. A later row replaces an earlier row of the same name.
TABLE_0_7 = [
    ("zookeeper_leader_timeout_ms", 4000, None),
    ("spark_silence_timeout_s", 0, recommended.ONE_ZOOKEEPER_SERVER),
    ("spark_silence_restarts_drivers", True, recommended.SILENCE_TIMEOUT),
]
ROWS = (*recommended.VARIABLES, *recommended.PROPERTIES)
CLUSTER = {
    "cluster_defaults": "0.6",
    "spark_daemons": "sparkd",
    "spark_recovery_mode": "ZOOKEEPER",
    "spark_version": "3.5.9",
    "spark_inherit_defaults": True,
    "spark_shuffle_service": True,
}


def test_the_table_of_version_0_6_is_frozen():
    assert recommended.VERSIONS[0] == "0.6"
    assert [(row.name, row.value, row.condition) for row in ROWS if row.since == "0.6"] == TABLE_0_6


@pytest.mark.parametrize(
    ("variables", "unmet_conditions"),
    [
        ({}, []),
        ({"spark_version": "4.3.0"}, [recommended.MANAGED_PYTHON_FOR_SPARK_3]),
        ({"spark_python": "/opt/conda/bin/python"}, [recommended.MANAGED_PYTHON, recommended.MANAGED_PYTHON_FOR_SPARK_3]),
        ({"spark_recovery_mode": "FILESYSTEM"}, [recommended.SPARKD_WITH_ZOOKEEPER]),
        ({"spark_recovery_mode": "NONE"}, [recommended.SPARKD_WITH_ZOOKEEPER, recommended.SPARKD_WITH_STORE]),
        (
            {"spark_daemons": "apache"},
            [recommended.SPARKD, recommended.SPARKD_WITH_ZOOKEEPER, recommended.SPARKD_WITH_STORE, recommended.KEPT_CACHED_BLOCKS],
        ),
        ({"spark_inherit_defaults": False}, [recommended.KEPT_CACHED_BLOCKS]),
        ({"spark_shuffle_service": False}, [recommended.SHUFFLE_SERVICE]),
        (
            {"spark_shuffle_service": False, "spark_defaults": {"spark.dynamicAllocation.shuffleTracking.enabled": False}},
            [recommended.SHUFFLE_SERVICE, recommended.KEPT_SHUFFLE_FILES, recommended.KEPT_CACHED_BLOCKS],
        ),
    ],
)
def test_the_conditions_of_version_0_6_are_frozen(variables, unmet_conditions):
    expected = {name: value for name, value, condition in TABLE_0_6 if condition not in unmet_conditions}
    assert recommended.select(ROWS, CLUSTER | variables) == expected


def test_the_table_of_version_0_7_is_frozen():
    assert recommended.VERSIONS[1] == "0.7"
    assert [(row.name, row.value, row.condition) for row in ROWS if row.since == "0.7"] == TABLE_0_7


@pytest.mark.parametrize(
    ("variables", "added"),
    [
        ({}, {"spark_silence_restarts_drivers": True}),
        ({"spark_silence_timeout_s": 0}, {}),
        ({recommended.ZOOKEEPER_COUNT: 1, "spark_silence_timeout_s": 0}, {"spark_silence_timeout_s": 0}),
        ({recommended.ZOOKEEPER_COUNT: 1, "spark_recovery_mode": "FILESYSTEM"}, {}),
        ({recommended.ZOOKEEPER_COUNT: 1, "spark_daemons": "apache"}, {}),
    ],
)
def test_the_conditions_of_version_0_7_are_frozen(variables, added):
    cluster = CLUSTER | {recommended.ZOOKEEPER_COUNT: 3, "spark_silence_timeout_s": 5} | variables
    expected = recommended.select(ROWS, cluster) | {"zookeeper_leader_timeout_ms": 4000} | added
    assert recommended.select(ROWS, cluster | {"cluster_defaults": "0.7"}) == expected
