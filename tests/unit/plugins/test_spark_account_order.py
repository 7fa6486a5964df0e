"""The order in which the action spark_account creates groups."""

from unittest.mock import Mock

import pytest

from ansible_collections.spark_ha.standalone.plugins.action.spark_account import ActionModule

VARIABLES = {
    "inventory_hostname": "new",
    "cluster_secure": True,
    "cluster_is_master": False,
    "spark_user": "spark",
    "spark_user_home": "/home/spark",
    "spark_uid": 999,
    "spark_group": "spark",
    "spark_submit_group": "spark-submit",
    "spark_submit_users": [],
    "spark_master_user": "spark-master",
    "spark_master_uid": 0,
}


class FakeHost(ActionModule):
    """A host that allocates group ids downwards, as groupadd does."""

    def __init__(self, variables):
        self.variables = variables
        self.groups = {"other": 999}
        self.task_vars = {}
        self.result = {}
        self._task = Mock(check_mode=False)
        for name in ("run_module", "install_packages", "ensure_host_files", "_validate_secure_settings"):
            setattr(self, name, Mock())

    def run_read_only_command(self, command):
        return 0, "".join(f"{name}:x:{gid}:\n" for name, gid in self.groups.items())

    def create_group(self, name, gid):
        self.groups[name] = gid or min(self.groups.values()) - 1


@pytest.mark.parametrize(("spark_gid", "submit_gid", "free"), [(999, 998, "spark-submit"), (998, 999, "spark")])
def test_a_group_whose_id_is_taken_leaves_the_other_groups_id_free(spark_gid, submit_gid, free):
    host = FakeHost(VARIABLES | {"spark_gid": spark_gid, "spark_submit_gid": submit_gid})
    host.run_steps()
    assert host.groups[free] == 998
