"""A change to spark_defaults affects only the daemons that read the key."""

import pytest

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.settings.daemon_defaults import settings_digest_files


@pytest.mark.parametrize(
    ("daemons", "key", "roles"),
    [
        ("sparkd", "spark.executor.memory", ""),
        ("sparkd", "spark.ui.reverseProxy", "master worker"),
        ("sparkd", "spark.ui.killEnabled", "master"),
        ("sparkd", "spark.executor.logs.rolling.maxSize", "worker"),
        ("sparkd", "spark.mine", "master"),
        ("sparkd", "spark.network.timeout", ""),
        ("apache", "spark.network.timeout", "master worker"),
        ("apache", "spark.sql.shuffle.partitions", ""),
    ],
)
def test_changed_digests(daemons: str, key: str, roles: str) -> None:
    variables = {"spark_daemons": daemons, "spark_conf_dir": "", "cluster_name": "c"}
    given = {"spark.master.ui.title": "${spark.mine}"}
    before, after = (settings_digest_files(variables | {"spark_defaults": given | more}) for more in ({}, {key: 1}))
    assert [path for path in before if before[path] != after[path]] == [f"/.{role}-defaults" for role in roles.split()]
