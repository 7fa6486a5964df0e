"""The directories with job output on a secure cluster."""

from typing import Any

import pytest

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install import spark_files

VARIABLES = dict.fromkeys(spark_files.PUBLIC_PATHS, "") | {
    **{"cluster_secure": True, "cluster_is_master": False, "spark_daemons": "sparkd", "spark_defaults": {}, "spark_loggers": {}},
    **{"spark_user": "spark", "spark_group": "spark", "spark_submit_group": "submit", "spark_recovery_directory": ""},
    **{"spark_state_dir": "/state", "spark_work_dir": "/state/work", "spark_log_dir": "/log", "spark_local_dir": ["/a", "/b"]},
    "zookeeper_data_dir": "/disk/zookeeper",
}


def modes(**changes: Any) -> dict[str, str]:
    return {entry["path"]: f"{entry['group']} {entry['mode']}" for entry in spark_files._directory_entries(VARIABLES | changes)}


def test_only_submitters_can_enter_the_directories_until_security_is_turned_off() -> None:
    assert modes() == {
        "/state": "spark 0755",
        "/state/work": "submit 0750",
        "/log": "submit 0750",
        "/a": "submit 1770",
        "/b": "submit 1770",
    }
    opened = modes(cluster_secure=False)
    assert [opened[path] for path in ("/state/work", "/log", "/a")] == ["spark 0755", "spark 0755", "spark 0750"]
    assert not spark_files.exposed_job_files_warning(VARIABLES)


@pytest.mark.parametrize("path", ["/tmp", "/data", "/disk/", "/state"])
def test_a_work_directory_that_other_accounts_need_stays_open_and_causes_a_warning(path: str) -> None:
    assert modes(spark_work_dir=path)[path] == "spark 0755"
    assert f"spark_work_dir ({path})" in spark_files.exposed_job_files_warning(VARIABLES | {"spark_work_dir": path})
    assert not spark_files.exposed_job_files_warning(VARIABLES | {"spark_work_dir": path, "cluster_secure": False})


def test_tmp_as_a_scratch_directory_causes_a_warning() -> None:
    assert "spark_local_dir (/tmp)" in spark_files.exposed_job_files_warning(VARIABLES | {"spark_local_dir": ["/a", "/tmp"]})


def test_a_temporary_directory_is_private_after_a_reboot() -> None:
    entries = spark_files._logging_and_workers_entries(VARIABLES | {"spark_work_dir": "/tmp/my work"}, lambda *_, **__: "")
    assert (entries[-1]["state"], entries[-1]["content"]) == ("file", 'd "/tmp/my work" 0750 spark submit -\n')
