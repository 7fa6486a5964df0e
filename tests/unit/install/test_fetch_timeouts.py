"""The timeouts of shuffle fetches on the hosts and in client bundles."""

import pytest

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.spark_config import shuffle_fetch_timeouts

VARIABLES = {"spark_worker_timeout_s": 15}


def test_a_new_connection_fails_sooner_than_an_open_connection():
    assert shuffle_fetch_timeouts(VARIABLES, {}) == {
        "spark.shuffle.io.connectionTimeout": "15s",
        "spark.shuffle.io.connectionCreationTimeout": "2s",
    }


@pytest.mark.parametrize("name", ["spark.network.timeout", "spark.shuffle.io.connectionTimeout"])
def test_a_timeout_that_the_user_has_raised_still_applies_to_new_connections(name):
    assert "spark.shuffle.io.connectionCreationTimeout" not in shuffle_fetch_timeouts(VARIABLES, {name: "600s"})
