"""client.yml writes no bundle with the current defaults for a cluster that release 0.7.0 has deployed with other defaults."""

import shutil
from pathlib import Path

import pytest
from client_bundles import deploy, play
from playing import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.unit_paths import CURRENT_DEFAULTS, DEFAULTS_RECORD

RECORDS = Path(__file__).with_name("records_of_0.7.0")
#: This plugin runs the module's probe in a directory instead of the host's root.
STUB = """
from pathlib import Path
from ansible.plugins.action import ActionBase
from ansible_collections.spark_ha.standalone.plugins.modules import deployed_defaults

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        if task_vars["inventory_hostname"] == "down":
            return {"unreachable": True}
        return {"layout": deployed_defaults.probe_master_layout(self._task.args["conf_dir"], Path(task_vars["inventory_dir"]))}
"""


def write_bundle(root, record, **variables):
    files = {
        f"etc/spark/{DEFAULTS_RECORD}": record,
        "etc/spark/spark-defaults.conf": "spark.executorEnv.SPARKD_DEFAULTS core_mb=0\n",
        "etc/profile.d/spark-ha.sh": "",
        "etc/systemd/system/spark-master.service": "",
        "action_plugins/deployed_defaults.py": STUB,
    }
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    deploy(root)
    # Ansible finds the stub beside the playbook.
    playbook = Path(shutil.copy(ROOT / "playbooks/client.yml", root))
    return play(root, playbook=playbook, cluster_secure=True, spark_conf_dir="/etc/spark", **variables)


@pytest.mark.parametrize("record", [(RECORDS / "0.6.json").read_text(), ""], ids=["0.6", "no-record"])
def test_other_defaults_stop_the_playbook(tmp_path, record):
    code, output = write_bundle(tmp_path, record)
    assert code != 0 and not (tmp_path / "bundle").exists()
    assert "accept_new_defaults: false" in output and "CHANGELOG.md#new-defaults" in output, output


@pytest.mark.parametrize("record", [(RECORDS / "0.7.json").read_text(), CURRENT_DEFAULTS], ids=["0.7", "accepted"])
def test_the_current_defaults_need_no_option(tmp_path, record):
    code, output = write_bundle(tmp_path, record)
    assert code == 0 and (tmp_path / "bundle/env.sh").exists(), output
