"""The module table_catalog needs the database only after a change of the settings."""

from types import SimpleNamespace

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.table_catalog import steps
from ansible_collections.spark_ha.standalone.plugins.modules import table_catalog

CHANGES = [{"password": "other"}, {"url": "postgresql://other/metastore"}, {"warehouse": "/mnt/other"}]


@pytest.fixture
def module(tmp_path):
    """A function that returns the module with the recorded settings and some changes."""
    (tmp_path / "spark-defaults.conf").touch()
    options = {"url": "postgresql://db/metastore", "password": "canary", "warehouse": "/mnt/tables", "repeat": False}
    options |= {"user": "spark", "spark_home": "/opt/spark", "conf_dir": str(tmp_path), "java": "java", "record": f"{tmp_path}/record"}
    table_catalog.record_verified_settings(SimpleNamespace(params=options))
    return lambda **changes: SimpleNamespace(params=options | changes)


def test_the_record_is_private_and_has_no_password(module, tmp_path):
    assert (tmp_path / "record").stat().st_mode & 0o077 == 0
    assert "canary" not in (tmp_path / "record").read_text()


@pytest.mark.parametrize("change", [*CHANGES, {"repeat": True}])
def test_only_a_change_tests_the_login(module, monkeypatch, change):
    logins = []
    monkeypatch.setattr(steps, "check_login", lambda *arguments: logins.append(arguments))
    assert (table_catalog.check_catalog_login(module()), logins) == ({"tested": False}, [])
    assert (table_catalog.check_catalog_login(module(**change)), len(logins)) == ({"tested": True}, 1)


@pytest.mark.parametrize("change", CHANGES)
def test_a_run_that_stops_the_cluster_rejects_a_change_on_a_deployed_host(module, tmp_path, change):
    assert table_catalog.require_unchanged_settings(module()) == {}
    assert table_catalog.require_unchanged_settings(module(conf_dir=f"{tmp_path}/new-host", **change)) == {}
    with pytest.raises(steps.CatalogError, match="Nothing was stopped"):
        table_catalog.require_unchanged_settings(module(**change))
