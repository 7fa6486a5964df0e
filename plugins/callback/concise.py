"""Print the phases, changes, messages, warnings and errors of a run, and end with its verdict."""

from __future__ import annotations

import atexit
import contextlib
import functools
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.plugins.callback.default import CallbackModule as DefaultCallback

DOCUMENTATION = r"""
name: concise
type: stdout
short_description: Only the phases, changes, messages, errors and warnings of a run
description:
  - Prints one line for each play when the play ends, with its duration, and a progress line for a task that runs for a long time.
  - Prints a play's name as a heading above the play's output.
  - Prints changes, diffs and errors once for all hosts that have the same result. Omits tasks that change nothing and print no message.
  - Prints each warning once. The number of warnings and the cluster's health follow the recap.
  - When the playbook status runs on its own, prints only its report and unexpected errors.
  - With C(-v), prints Ansible's default output except skipped tasks.
extends_documentation_fragment:
  - default_callback
  - result_format_callback
options:
  display_skipped_hosts:
    description: Print a line for each skipped task and host.
    type: bool
    default: false
    env:
      - name: ANSIBLE_DISPLAY_SKIPPED_HOSTS
    ini:
      - key: display_skipped_hosts
        section: defaults
author: spark-ha contributors (!UNKNOWN)
requirements:
  - set as stdout_callback in ansible.cfg
"""

STATUS_PLAYBOOK = Path(__file__).resolve().parents[2] / "playbooks" / "status.yml"
#: A task gets its first progress line after PROGRESS_S seconds. The interval then doubles up to MAX_PROGRESS_S.
PROGRESS_S, MAX_PROGRESS_S = 20.0, 300.0
#: The fields of a failed result that explain the failure.
ERROR_FIELDS = ("msg", "stdout", "stderr", "module_stdout", "module_stderr", "censored")
UNHEALTHY = "NOT HEALTHY"


def _locked_or_default_if_verbose(method: Callable[..., None]) -> Callable[..., None]:
    """Make an event handler run under the callback's lock. With -v, the default callback handles the event instead."""

    @functools.wraps(method)
    def handle_event_under_lock(self: CallbackModule, *args: Any, **options: Any) -> None:
        with self._lock:
            (getattr(DefaultCallback, method.__name__) if self._display.verbosity else method)(self, *args, **options)

    return handle_event_under_lock


def _value_to_text(value: Any) -> str:
    return "\n".join(map(str, value)) if isinstance(value, list) else str(value).strip()


def _host_name_to_display(result: Any, label: str) -> str:
    """Return the host that a line names. If a delegated task cannot connect, the unreachable host is the delegate."""
    if label.startswith("unreachable") and result.task.delegate_to:
        return str(result.task.delegate_to)
    return str(result.host.get_name())


class CallbackModule(DefaultCallback):  # type: ignore[misc]
    """Collects the results of a task, and prints them when the task ends."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "stdout"
    CALLBACK_NAME = "concise"

    def __init__(self) -> None:
        super().__init__()
        self._lock = threading.RLock()
        self._report_only = False
        self._phase, self._phase_started, self._phase_ran = "", 0.0, False
        self._heading = ""  # The phase's heading, until it is printed.
        self._names: dict[str, str] = {}  # Task names by id. Ansible templates a name only for the start event.
        self._running: set[str] = set()
        self._timer: threading.Timer | None = None
        self._pending: dict[tuple[str, str, str, str], list[str]] = {}  # Hosts by task name, label, text and color.
        self._errors: set[tuple[str, str, str, str]] = set()
        self._hidden_failures: dict[str, list[Any]] = {}  # Failed loop items under no_log, by host.
        self._warnings: set[str] = set()
        self._report: dict[str, Any] = {}

    def v2_playbook_on_start(self, playbook: Any) -> None:
        """Record whether the playbook is status.yml. For that playbook, only the status report is printed, unless -v is given."""
        self._report_only = Path(playbook._file_name).resolve() == STATUS_PLAYBOOK
        atexit.register(self._stop_timer_and_print_results)  # An interrupted run sends no further event.
        super().v2_playbook_on_start(playbook)

    @_locked_or_default_if_verbose
    def v2_playbook_on_play_start(self, play: Any) -> None:
        """End the previous phase, and start to measure this one."""
        self._print_play_results_and_duration()
        self._play, self._phase, self._phase_started = play, play.get_name().strip(), time.monotonic()
        self._heading = "" if self._report_only else f"PLAY [{self._phase}]"

    @_locked_or_default_if_verbose
    def v2_playbook_on_task_start(self, task: Any, is_conditional: bool) -> None:  # noqa: ARG002 - Ansible's signature
        """Print the results of the previous task, and schedule the progress line of this one."""
        self._start_tracking_task(task)

    @_locked_or_default_if_verbose
    def v2_playbook_on_handler_task_start(self, task: Any) -> None:
        """Treat a handler as a task."""
        self._start_tracking_task(task)

    @_locked_or_default_if_verbose
    def v2_runner_on_start(self, host: Any, task: Any) -> None:  # noqa: ARG002 - Ansible's signature
        """Record the host for the progress line."""
        self._running.add(host.get_name())

    @_locked_or_default_if_verbose
    def v2_playbook_on_no_hosts_matched(self) -> None:
        """Print "no hosts matched" only for status.yml, which would otherwise print nothing."""
        if self._report_only:
            super().v2_playbook_on_no_hosts_matched()

    @_locked_or_default_if_verbose
    def v2_playbook_on_no_hosts_remaining(self) -> None:
        """Print nothing, because the last line reports the failure."""

    @_locked_or_default_if_verbose
    def v2_playbook_on_include(self, included_file: Any) -> None:
        """Omit the name of an included file."""

    @_locked_or_default_if_verbose
    def v2_runner_retry(self, result: Any) -> None:
        """Omit a retry, because the progress line covers a long wait."""

    @_locked_or_default_if_verbose
    def v2_runner_on_skipped(self, result: Any) -> None:
        """Print a skipped task only if display_skipped_hosts is set."""
        self._running.discard(result.host.get_name())
        super().v2_runner_on_skipped(result)

    @_locked_or_default_if_verbose
    def v2_on_file_diff(self, result: Any) -> None:
        """Collect the diff of a changed result. A loop sends this event for each item."""
        if result.result.get("changed") and result.result.get("diff") and (diff := self._get_diff(result.result["diff"]).rstrip()):
            self._queue_output_line(result, "diff", f"{diff}\n", "")

    @_locked_or_default_if_verbose
    def v2_runner_item_on_ok(self, result: Any) -> None:
        """Collect the result of a loop item."""
        self._queue_success_message(result)

    @_locked_or_default_if_verbose
    def v2_runner_on_ok(self, result: Any) -> None:
        """Collect a successful result, and keep a status report for the end of the run."""
        if self._record_task_end_on_host(result):
            self._queue_success_message(result)
        if result.task.action.endswith("cluster_report") and result.result.get("table_shown"):
            self._report = result.result["report"]

    @_locked_or_default_if_verbose
    def v2_runner_item_on_failed(self, result: Any) -> None:
        """Collect the error of a loop item."""
        if result.result.get("unreachable"):
            self._queue_error_message(result, "unreachable", bool(result.task.ignore_unreachable))
        elif "censored" in result.result and result.task.ignore_unreachable:
            # no_log removes the field "unreachable". Only the event at the end of the loop shows the kind of the failure.
            self._hidden_failures.setdefault(result.host.get_name(), []).append(result)
        else:
            self._queue_error_message(result, "failed", bool(result.task.ignore_errors))

    @_locked_or_default_if_verbose
    def v2_runner_on_failed(self, result: Any, ignore_errors: bool = False) -> None:
        """Collect an error. The verdict of an unhealthy cluster is kept for the end of the run instead."""
        for item in self._hidden_failures.pop(result.host.get_name(), []):
            self._queue_error_message(item, "failed", ignore_errors)
        if not self._record_task_end_on_host(result):
            return
        if result.task.action.endswith("cluster_report") and str(result.result.get("msg")).startswith(UNHEALTHY):
            self._report = {"verdict": result.result["msg"]}
        else:
            self._queue_error_message(result, "failed", ignore_errors)

    @_locked_or_default_if_verbose
    def v2_runner_on_unreachable(self, result: Any) -> None:
        """Collect the error for an unreachable host, unless the status report will list that host."""
        for item in self._hidden_failures.pop(result.host.get_name(), []):
            self._queue_error_once(item, "unreachable", "The task continues without this host.", ignored=True)
        if self._record_task_end_on_host(result) and not (self._report_only and result.task.ignore_unreachable):
            self._queue_error_message(result, "unreachable", bool(result.task.ignore_unreachable))

    @_locked_or_default_if_verbose
    def v2_playbook_on_stats(self, stats: Any) -> None:
        """Print Ansible's recap, the number of warnings and the verdict. A status report needs none of them."""
        self._print_play_results_and_duration()
        if self._report_only:
            return
        super().v2_playbook_on_stats(stats)
        warnings = self._warnings.union(self._report.get("warnings", ()))
        if warnings:
            self._display.display(f"Warnings: {len(warnings)} (see above)", color=constants.COLOR_WARN)
        verdict = self._report.get("verdict", "")
        if verdict:
            self._display.display(verdict, color=constants.COLOR_ERROR if verdict.startswith(UNHEALTHY) else constants.COLOR_OK)
        for label, counts in (("UNREACHABLE:", stats.dark), ("FAILED on", {} if verdict.startswith(UNHEALTHY) else stats.failures)):
            if hosts := sorted(host for host, count in counts.items() if count):
                self._display.display(f"{label} {', '.join(hosts)}. The error is above; -v adds details.", color=constants.COLOR_ERROR)

    def _record_task_end_on_host(self, result: Any) -> bool:
        """Record the end of a task on one host, and print its warnings. Return false for a loop, whose items have their own events."""
        self._running.discard(result.host.get_name())
        self._phase_ran = True
        messages = {warning.event.msg for warning in result.warnings or ()}
        if messages - self._warnings:
            self._print_pending_play_heading()
        # Ansible's note that it has created its temporary directory appears on every new host, and needs no action.
        self._warnings.update(text for text in messages if not text.startswith("Module remote_tmp "))
        self._handle_warnings(result.result)
        return not (result.task.loop and result.result.get("results"))

    def _loop_item_label(self, result: Any) -> str:
        """Return the label of a loop item, unless the item is only the host to which the task is delegated."""
        label = self._get_item_label(result.result) if result.task.loop and "censored" not in result.result else None
        return "" if label in (None, result.task.delegate_to) else f"(item={label}) "

    def _queue_success_message(self, result: Any) -> None:
        """Collect a change, or a message for the user."""
        values = result.result
        if self._run_is_verbose(result):
            self._clean_results(values, result.task.action)
            message = _value_to_text(values["msg"]) if "msg" in values else self._dump_results(values)
            self._queue_output_line(result, f"ok: [{result.host.get_name()}]", message, constants.COLOR_OK)
        elif values.get("changed"):
            self._report = {}  # The cluster's health may have changed too.
            self._queue_output_line(
                result, "changed", f"{self._loop_item_label(result)}{_value_to_text(values.get('msg') or '')}", constants.COLOR_CHANGED
            )

    def _queue_error_message(self, result: Any, label: str, ignored: bool) -> None:
        """Collect the explanation of a failure."""
        values = result.result
        parts = [_value_to_text(values.get(name) or "").removeprefix("Task failed: ") for name in ERROR_FIELDS]
        # Ansible stores an error in changed_when or failed_when as the condition's result.
        parts += [values[name] for name in ("changed_when_result", "failed_when_result") if isinstance(values.get(name), str)]
        if "assertion" in values and parts[0] == "Assertion failed":
            parts[0] += f": {values['assertion']}"
        if "censored" in values and result.exception:  # Ansible's own output also shows the cause of a failure under no_log.
            event = result.exception.event
            while event.chain and event.chain.follow:
                event = event.chain.event
            parts.append(event.msg)
        text = self._loop_item_label(result) + ("\n".join(filter(None, parts)) or self._dump_results(values))
        self._queue_error_once(result, label, text, ignored)

    def _queue_error_once(self, result: Any, label: str, text: str, ignored: bool) -> None:
        """Collect an error, unless the host has already reported the same error."""
        label += " (ignored)" if ignored else ""
        # Unrelated tasks can fail with the same text, especially under no_log. Only an unreachable host is reported once for all tasks.
        task = "" if label.startswith("unreachable") else result.task._uuid
        error = (_host_name_to_display(result, label), task, label, text)
        if error not in self._errors:
            self._errors.add(error)
            self._queue_output_line(result, label, text, constants.COLOR_SKIP if ignored else constants.COLOR_ERROR)

    def _queue_output_line(self, result: Any, label: str, text: str, color: str) -> None:
        name = self._names.get(result.task._uuid) or result.task.get_name()
        hosts = self._pending.setdefault((name, label, text, color), [])
        host = _host_name_to_display(result, label)
        if host not in hosts:
            hosts.append(host)

    def _print_pending_play_heading(self) -> None:
        if self._heading:
            self._display.display(self._heading)
        self._heading = ""

    def _print_results(self) -> None:
        """Print the collected results. Molecule's idempotence check parses the lines that start with TASK and changed."""
        pending, self._pending, previous = self._pending, {}, None
        for (name, label, text, color), hosts in pending.items():
            stderr = color == constants.COLOR_ERROR and self.get_option("display_failed_stderr")
            if name != previous:
                self._print_pending_play_heading()
                self._display.display(f"TASK [{name}]", stderr=stderr)
            previous = name
            start = label if label.endswith("]") else f"{label}: [{', '.join(sorted(hosts))}]"
            separator = "\n" if "\n" in text else " "
            self._display.display(f"{start}{separator}{text}".rstrip(), color=color or None, stderr=stderr)

    def _start_tracking_task(self, task: Any) -> None:
        self._stop_timer_and_print_results()
        self._running.clear()
        self._names[task._uuid] = name = task.get_name().strip()
        if not self._report_only and not task.action.endswith("pause"):  # A progress line would overwrite a prompt.
            self._schedule_progress_line(name, 0, PROGRESS_S)

    def _stop_timer_and_print_results(self) -> None:
        with self._lock:
            if self._timer:
                self._timer.cancel()
            self._timer = None
            self._print_results()

    def _print_play_results_and_duration(self) -> None:
        self._stop_timer_and_print_results()
        if self._phase_ran and not self._report_only:
            self._display.display(f"{time.monotonic() - self._phase_started:7.1f} s  Ended: {self._phase}")
        self._phase_ran = False

    def _schedule_progress_line(self, name: str, passed_s: float, wait_s: float) -> None:
        self._timer = threading.Timer(wait_s, self._print_progress, (name, passed_s + wait_s))
        self._timer.daemon = True
        self._timer.start()

    def _print_progress(self, name: str, passed_s: float) -> None:
        """Print the results so far, and the hosts on which the task still runs. Runs in the timer's thread."""
        with self._lock, contextlib.suppress(OSError):
            if threading.current_thread() is not self._timer:
                return
            self._print_results()
            if self._running:
                self._print_pending_play_heading()
                self._display.display(f"      ...  {name}: running for {passed_s:.0f} s on {', '.join(sorted(self._running))}")
            with self._display._lock:  # Ansible holds this lock while it forks.
                sys.stdout.flush()
            self._schedule_progress_line(name, passed_s, min(passed_s, MAX_PROGRESS_S))
