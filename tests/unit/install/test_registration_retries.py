"""The registration retries in an Apache worker's unit."""

from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.spark_config import systemd_unit_properties

APACHE = {"spark_daemons": "apache", "cluster_spark_line": "4.3", "spark_shuffle_service": False, "spark_daemon_properties": {}}


def test_all_retries_use_the_short_interval() -> None:
    assert systemd_unit_properties(APACHE, "worker") == {
        "spark.worker.initialRegistrationRetries": 66,
        "spark.worker.maxRegistrationRetries": 66,
    }


@pytest.mark.parametrize(
    "change", [{"cluster_spark_line": "3.5"}, {"spark_daemon_properties": {"spark.worker.maxRegistrationRetries": 20}}]
)
def test_spark_3_and_explicit_limits_get_no_options(change: dict[str, Any]) -> None:
    """A worker does not start if its initial retries exceed the maximum."""
    assert systemd_unit_properties(APACHE | change, "worker") == {}
