"""Manage one fault of a soak test on the controller: wait until it is due, select its targets, and record its outcome."""

import json
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail

from ansible_collections.spark_ha.standalone.plugins.module_utils.formatting import to_single_line
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import soak
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.controller import TURNS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.soak.fault_sequence import Turn


class ActionModule(DocumentedAction):
    """The action for drill_soak. The module of the same name documents the arguments."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:  # noqa: ARG002
        """Run the method that `state` selects."""
        methods = {"due": self._wait_until_fault_due, "aimed": self._plan_fault_steps, "noted": self._record_fault_outcome}
        try:
            return methods[args["state"]](args)
        except OSError as error:
            raise AnsibleActionFail(f"drill_reports is not writable: {error}") from error

    def _wait_until_fault_due(self, args: Mapping[str, Any]) -> dict[str, Any]:
        """Wait until the fault is due."""
        wait = soak.seconds_until_fault(Turn(**args["turn"]), args["begun"], float(args["planned"]["plan"]["minutes"]), time.time())
        if wait is None:
            return {"go": False}
        time.sleep(wait)
        return {"go": True}

    def _plan_fault_steps(self, args: Mapping[str, Any]) -> dict[str, Any]:
        """Return the steps that inject the fault, with the current leader and standbys as targets."""
        planned, seen, turn = args["planned"], args["seen"], Turn(**args["turn"])
        cluster = soak.cluster_from_plan(planned["plan"], planned["before"], planned["wanted"])
        now = soak.build_scene(cluster, str(seen["leader"]), seen["standbys"], seen.get("servers") or {})
        steps, lost_on = soak.fault_steps_and_lost_hosts(now, turn)
        hit = ", ".join(dict.fromkeys(str(step["host"]) for step in steps if step["do"] == "fault"))
        self._display.display(f"{(time.time() - args['begun']) / 60:6.1f} min  fault {turn.number}: {turn.drill} on {hit}")
        return {"steps": steps, "lost_on": lost_on, "who": {"leader": now.leader, "standbys": list(now.standbys)}}

    def _record_fault_outcome(self, args: Mapping[str, Any]) -> dict[str, Any]:
        """Append the fault's outcome to the file turns.jsonl.

        A soak test can inject hundreds of faults, so the outcomes are kept on disk instead of in Ansible variables.
        """
        seen, aimed = args["seen"], args["aimed"]
        missing = str(seen.get("missing") or seen.get("msg") or "") if not seen.get("reached") else ""
        faults = sum(step["do"] == "fault" for step in aimed.get("steps", ()))
        line = soak.scheduled_fault_record(args["turn"], args["steps"], args["why"], missing, aimed.get("lost_on", ()), faults)
        directory = Path(args["planned"]["directory"])
        directory.mkdir(parents=True, exist_ok=True)
        with (directory / TURNS).open("a", encoding="utf-8") as file:
            file.write(json.dumps(line) + "\n")
        for trouble in filter(None, (args["why"], missing and f"not recovered: {missing}")):
            message = to_single_line(f"fault {args['turn']['number']}: {trouble}")
            self._display.display(f"             {message}", color=constants.COLOR_ERROR)
        return {"go": not missing}
