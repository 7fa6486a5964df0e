"""Execute one drill step.

A fault is injected on its target host, or on the controller if it acts on a container. A wait step runs on the host that polls the cluster
during the drill.
"""

import os
import subprocess
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible import constants, context
from ansible.errors import AnsibleConnectionFailure

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps.calls import (
    Setting,
    StepError,
    build_module_call,
    build_step_record,
    hosts_by_placeholder,
    nested_playbook_command,
    resolve_host_placeholders,
    should_abort_drill,
    step_failure_reason,
)

PROJECT = Path(__file__).resolve().parent.parent.parent
#: The timeout for a nested run of site.yml, in seconds.
SITE_S = 1200


class ActionModule(DocumentedAction):
    """The action for drill_step. The module of the same name documents the arguments."""

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Return the step's record and the current leader. Fail if the drill cannot continue."""
        who = {"leader": args["leader"], "standbys": args["standbys"]}
        step, begin = args["step"], time.time()
        try:
            step = resolve_host_placeholders(step, hosts_by_placeholder(args["leader"], args["standbys"], args["seat"]))
            result = self._execute_step(step, Setting(**args["setting"]), args["inventory"], variables)
            why = step_failure_reason(step, result)
        except StepError as error:
            result, why = {}, str(error)
        if step["do"] == "look" and not why:
            who = {"leader": result.get("leader") or "", "standbys": result.get("standbys") or []}
        line = build_step_record(step, begin, time.time(), result, why)
        done = {
            "changed": step["do"] in ("fault", "undo", "run", "site"),
            "note": line,
            "who": who,
            "result": _select_result_fields(result),
        }
        if should_abort_drill(step, result, why):
            place = f" on {step['host']}" if step.get("host") else ""
            return {**done, "failed": True, "msg": f"{line['what'] or step['do']}{place}: {why}"}
        return done

    def _execute_step(
        self, step: Mapping[str, Any], setting: Setting, inventory: str, task_vars: Mapping[str, Any] | None
    ) -> dict[str, Any]:
        todo = build_module_call(step, setting)
        if todo is None:
            if step["do"] == "pause":
                time.sleep(float(step["seconds"]))
                return {}
            return self._run_site_playbook(inventory, step["inventory"])
        try:
            answer: dict[str, Any] = self._execute_module(module_name=todo.module, module_args=dict(todo.arguments), task_vars=task_vars)
        except AnsibleConnectionFailure as error:
            # Drills disconnect hosts on purpose, so report this as a step result instead of raising an Ansible error.
            return {"unreachable": True, "msg": str(error)}
        return answer

    def _run_site_playbook(self, inventory: str, name: str) -> dict[str, Any]:
        """Run site.yml with another inventory from the current inventory's directory."""
        beside = (Path(inventory) / name).resolve()
        if not beside.exists():
            raise StepError(f"{beside} does not exist")
        program = str(Path(sys.executable).parent / "ansible-playbook")
        command = nested_playbook_command(program, str(PROJECT / "site.yml"), str(beside), context.CLIARGS)
        # Allow site.yml to restart daemons while applications run. The applications at risk are the drill's own test applications.
        command += ["--extra-vars", "accept_application_loss=true"]
        # The nested ansible-playbook must use the same ansible.cfg as this run. It also inherits the working directory, because the
        # command-line options that it receives may contain relative paths.
        environment = {**os.environ, **({"ANSIBLE_CONFIG": constants.CONFIG_FILE} if constants.CONFIG_FILE else {})}
        try:
            done = subprocess.run(
                command, env=environment, capture_output=True, text=True, timeout=SITE_S, check=False, stdin=subprocess.DEVNULL
            )
        except subprocess.TimeoutExpired:
            # The TimeoutExpired message contains the command line, whose -e options may contain secrets. Do not show that message.
            raise StepError(f"site.yml with {beside} timed out after {SITE_S} s") from None
        except (OSError, subprocess.SubprocessError) as error:
            raise StepError(f"site.yml with {beside}: {error}") from None
        if done.returncode:
            raise StepError(f"site.yml with {beside} exited with {done.returncode}: {' '.join(done.stdout.split())[-400:]}")
        return {}


def _select_result_fields(result: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of a module result that later tasks use."""
    names = ("reached", "waited_s", "missing", "leader", "standbys", "monotonic", "wall", "healed", "failed", "rc", "at", "pid")
    return {name: result[name] for name in names if name in result}
