"""Drain a worker for maintenance, report progress, and list the remaining processes before killing them."""

import time
from collections.abc import Mapping
from typing import Any

from ansible.plugins.action import ActionBase

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.services.drain_rules import (
    describe_remaining_work,
    describe_unapplied_drain_request,
    has_only_supervised_work,
    has_running_work,
    reword_drain_error,
)

#: The interval between progress messages, in seconds.
PROGRESS_S = 15.0
#: The number of seconds that processes get to exit after a kill request, in addition to a driver's own grace period.
KILL_TIMEOUT_S = 60.0
#: With move_supervised, the number of seconds that the executors of supervised drivers get to finish their tasks.
MOVE_TIMEOUT_S = 60.0


class NoAnswerError(Exception):
    """The worker's state is unavailable, or the worker ignored the request. args[0] is the module's result."""


class ActionModule(ActionBase):  # type: ignore[misc]
    """The module ``worker_drain`` documents the arguments and the result."""

    def run(self, tmp: str | None = None, task_vars: Mapping[str, Any] | None = None) -> dict[str, Any]:
        """Drain the worker and wait until it is idle, or resume it, as `state` requests. Fail if `sparkd drain` fails on the host."""
        result: dict[str, Any] = super().run(tmp, task_vars)
        args = self._task.args
        host, state = (task_vars or {}).get("inventory_hostname", ""), args.get("state", "out")
        try:
            before = self._run_drain_module("look", task_vars)
            if state == "wait" and not self._task.check_mode:
                return {**result, "changed": False, "found": self._wait_until_idle(host, before, args, task_vars)}
            if state != "out" or self._task.check_mode:
                wanted = state != "back"
                if self._task.check_mode and wanted:
                    would = "would stop accepting work" if state == "wait" else "would be drained for maintenance"
                    self._print_message(
                        f"{host} {'is already out for maintenance' if before['drained'] else would}; "
                        f"it runs {describe_remaining_work(before)}"
                    )
                found = before if self._task.check_mode else self._run_drain_module(state, task_vars)
                changed = before["drained"] != wanted or (not wanted and before["state"] == "DECOMMISSIONED")
                return {**result, "changed": changed, "found": found}
            found = self._wait_until_idle(host, self._run_drain_module("out", task_vars), args, task_vars)
            kill_s = KILL_TIMEOUT_S + max((each.get("grace_s", 0) for each in found["drivers"]), default=0)
            if has_running_work(found):
                found = self._run_drain_module("end", task_vars, kill_s)
        except NoAnswerError as error:
            answer = error.args[0]
            if not args.get("needs_leader", True) and not answer.get("unreachable"):
                self._print_message(
                    f"{host}: the worker's processes are unknown and will stop with the worker: {answer.get('msg', 'no answer')}"
                )
                return {**result, "changed": True}
            return {**result, **answer, "failed": True, "changed": False}
        if has_running_work(found):
            why = f"{host} is out for maintenance, but these processes did not exit within {kill_s:.0f} s: {describe_remaining_work(found)}"
            return {**result, "failed": True, "changed": True, "found": found, "msg": why}
        return {**result, "changed": not before["drained"] or has_running_work(before), "found": found}

    def _wait_until_idle(
        self, host: str, found: dict[str, Any], args: Mapping[str, Any], task_vars: Mapping[str, Any] | None
    ) -> dict[str, Any]:
        """Wait until the worker is idle. After the timeout, list the remaining processes, which are killed next."""
        begin, timeout_s = time.monotonic(), float(args.get("timeout_s", 3600))
        while has_running_work(found) and (left := begin + timeout_s - time.monotonic()) > 0:
            if args.get("move_supervised") and has_only_supervised_work(found) and timeout_s - left >= MOVE_TIMEOUT_S:
                self._print_message(f"{host}: only supervised jobs remain; stopping {describe_remaining_work(found)}")
                return found
            self._print_message(
                f"{host}: waiting ({time.monotonic() - begin:.0f} of at most {timeout_s:.0f} s) for {describe_remaining_work(found)}"
            )
            found = self._run_drain_module("look", task_vars, min(PROGRESS_S, max(left, 1.0)))
        if has_running_work(found):
            self._print_message(f"{host}: drain_timeout_s has expired; killing {describe_remaining_work(found)}")
        return found

    def _run_drain_module(self, state: str, task_vars: Mapping[str, Any] | None, wait_s: float = 0.0) -> dict[str, Any]:
        arguments = {**self._task.args, "state": state, "wait_s": wait_s}
        answer = self._execute_module(module_name="worker_drain", module_args=arguments, task_vars=task_vars)
        if "found" not in answer:
            raise NoAnswerError({**answer, "msg": reword_drain_error(str(answer.get("msg", "no answer")))})
        found: dict[str, Any] = answer["found"]
        if why := describe_unapplied_drain_request(found, state):
            raise NoAnswerError({"msg": why, "found": found})
        return found

    def _print_message(self, words: str) -> None:
        self._display.display(words)
