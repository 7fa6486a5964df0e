"""Fail if the masters list applications or drivers, or wait for them to finish and report progress."""

import time
from typing import Any

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.migrate_rules import find_work_at_risk, migration_blocked_error

PAUSE_S = 1.0
#: The interval, in seconds, at which an unchanged progress message is printed again.
PROGRESS_S = 15.0


class ActionModule(DocumentedAction):
    """The module ``migrate_guard`` documents the arguments and the result."""

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Query the masters once, or repeatedly with ``drain``, and fail if applications or drivers remain."""
        # Check mode changes nothing, so it does not wait.
        drain = args["drain"] and not self._task.check_mode
        begin = time.monotonic()
        shown, shown_at = "", 0.0
        while True:
            answer = self._execute_module(module_name="migrate_guard", module_args=self._task.args, task_vars=variables)
            if "answers" not in answer:
                return {**answer, "failed": True, "changed": False}
            found = find_work_at_risk(answer["answers"], args["accept_applications"], args["accept_drivers"])
            waited = time.monotonic() - begin
            if found.has_no_work:
                return {"answers": answer["answers"], "waited_s": round(waited, 3)}
            if found.schedules:  # Waiting does not end a schedule.
                return {"failed": True, "msg": make_commands_runnable(migration_blocked_error(found, args["kind"]))}
            if args["drain"] and not drain:
                what = "a leader" if found.unknown else "these to finish"
                self._display.display(f"Would wait at most {args['timeout_s']:.0f} s for {what}: {found.describe_work()}")
                return {"answers": answer["answers"], "waited_s": 0.0}
            if not drain or waited > args["timeout_s"]:
                late = f"Waited {waited:.0f} s (migrate_drain_timeout_s). " if drain else ""
                return {"failed": True, "msg": make_commands_runnable(late + migration_blocked_error(found, args["kind"]))}
            if found.describe_work() != shown or time.monotonic() - shown_at > PROGRESS_S:
                shown, shown_at = found.describe_work(), time.monotonic()
                what = f"a leader: {shown}" if found.unknown else f"these to finish: {shown}"
                self._display.display(f"Waiting ({waited:.0f} of at most {args['timeout_s']:.0f} s) for {what}")
            time.sleep(PAUSE_S)
