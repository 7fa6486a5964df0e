"""client.yml writes no bundle with the current defaults for a cluster that an earlier release has deployed."""

import pytest
from client_bundles import deploy, play

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import CURRENT_DEFAULTS, DEFAULTS_RECORD


def write_bundle(root, record, **variables):
    deploy(root)
    (root / "spark-defaults.conf").touch()
    if record is not None:
        (root / DEFAULTS_RECORD).write_text(record)
    return play(root, cluster_secure=True, spark_conf_dir=str(root), **variables)


@pytest.mark.parametrize("record", ['{"spark_shuffle_service": true}', None], ids=["0.7.0", "missing"])
def test_an_earlier_release_stops_the_playbook(tmp_path, record):
    code, output = write_bundle(tmp_path, record, accept_new_defaults="false")
    assert code != 0 and not (tmp_path / "bundle").exists()
    assert "accept_new_defaults: false" in output and "CHANGELOG.md#new-defaults" in output, output


@pytest.mark.parametrize(("record", "variables"), [(CURRENT_DEFAULTS, {}), (None, {"accept_new_defaults": True})], ids=["marker", "option"])
def test_accepted_defaults_get_a_bundle(tmp_path, record, variables):
    code, output = write_bundle(tmp_path, record, **variables)
    assert code == 0 and (tmp_path / "bundle/env.sh").exists(), output
