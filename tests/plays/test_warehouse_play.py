"""The role verify gives each host the marker file of another host to find, and only hosts that share the warehouse can find it."""

import json
import os
import sys
from pathlib import Path

from playing import RUNUSER, run

#: Replaces the module, which needs a Spark installation, and records its arguments.
HOST_VERIFY = """
import json, pathlib
from ansible.plugins.action import ActionBase

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        pathlib.Path(task_vars["playbook_dir"], task_vars["inventory_hostname"]).write_text(json.dumps(self._task.args))
        return {"changed": False}
"""


def test_each_host_checks_the_marker_of_another_host(tmp_path: Path) -> None:
    for name in ("bin", "action_plugins", "shared"):
        (tmp_path / name).mkdir()
    (tmp_path / "bin/runuser").write_text(RUNUSER)
    (tmp_path / "bin/runuser").chmod(0o755)
    (tmp_path / "action_plugins/host_verify.py").write_text(HOST_VERIFY)
    play = {"hosts": "all", "gather_facts": False, "environment": {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}, "roles": ["verify"]}
    (tmp_path / "play.json").write_text(json.dumps([play]))
    everyone = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False}
    groups = {
        "all": {"vars": {**everyone, "spark_warehouse_dir": f"{tmp_path}/shared"}},
        "spark_masters": {"hosts": {"m": {}}},
        "spark_connect": {"hosts": {"c": {}}},
        "spark_workers": {"hosts": {"w1": {"spark_warehouse_dir": f"{tmp_path}/not-mounted"}, "w2": {}}},
    }
    (tmp_path / "hosts.json").write_text(json.dumps(groups))
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.json")
    assert code == 0 and output.count("changed=0") == 4, output
    assert [path.name for path in (tmp_path / "shared").iterdir()] == [".spark-ha-shared-c"]
    given = {host: json.loads((tmp_path / host).read_text()) for host in ("c", "w1", "w2", "m")}
    assert {host: options["warehouse_peer"] for host, options in given.items()} == {"c": "w1", "w1": "c", "w2": "c", "m": "c"}
    assert [host for host, options in given.items() if options["connect_unit"]] == ["c"]
