"""The source of action plugins with which preflight runs on sample facts, and treats a directory as a host."""

#: This plugin replaces the two tasks that access a host.
STUB = """
from pathlib import Path
from ansible.plugins.action import ActionBase
from ansible_collections.spark_ha.standalone.plugins.module_utils.deployment import record_file

class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        root = Path(task_vars["inventory_dir"], self._task.delegate_to or task_vars["inventory_hostname"])
        if self._task.action == "preflight_host":
            return {"between": [0, 0], "facts": dict(task_vars["sample"], deployment=record_file.read_record(root))}
        if self._task.args["record"]:
            record_file.write_record(self._task.args["record"], self._task.args["private"], root)
        return {}
"""
#: The samples describe no directories, so this plugin runs the real action without the checks for them.
VERDICT = """
from ansible_collections.spark_ha.standalone.plugins.action import preflight_verdict
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.preflight import paths

paths.check_probed_paths = lambda needs, measured: []
ActionModule = preflight_verdict.ActionModule
"""
