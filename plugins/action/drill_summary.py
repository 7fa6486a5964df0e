"""Summarize the runs of a drill, a series of drills or a cleanup, and fail if any of them failed."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail

from ansible_collections.spark_ha.standalone.plugins.module_utils.formatting import to_single_line
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import controller
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import index_page, junit, summaries
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import text as report_text


class ActionModule(DocumentedAction):
    """The action for drill_summary. The module of the same name documents the arguments."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Print the summary. Fail if it contains a failure, unless `keep_going` is set."""
        outcomes = summaries.parse_run_results(args["results"])
        if args["of"] == "healing":
            failure = self._report_fault_rollbacks(variables, args["drill_dir"])
        elif args["of"] == "series":
            failure = "" if self._task.check_mode else self._write_and_print_series_report(outcomes, args, variables)
        else:
            failure = self._report_repeated_drill_runs(outcomes, args)
        if failure and not args["keep_going"]:
            return {"failed": True, "msg": failure}
        return {"passed": not failure}

    def _print_warnings(self, lines: list[str]) -> None:
        for line in lines:
            self._display.display(line, color=constants.COLOR_WARN)

    def _report_repeated_drill_runs(self, outcomes: list[summaries.Result], args: Mapping[str, Any]) -> str:
        """Print the medians and maximums if there were several runs. Return why the drill failed, or an empty string."""
        # In check mode the drill is only planned, so there are no measurements. Fail only if the planning rejected the drill, as a real
        # run would.
        if self._task.check_mode:
            refused = [one for one in outcomes if one.verdict == "refused"]
            return summaries.drill_failure_message(args["drill"], refused) if refused else ""
        unmet: list[str] = []
        if len(outcomes) > 1:
            found, unread = controller.load_reports([Path(one.file) for one in outcomes if one.file])
            self._display.display(
                f"\nDrill {args['drill']}, {len(outcomes)} runs\n\n{report_text.format_repeated_runs_table([one.report for one in found])}"
            )
            unmet = summaries.describe_exceeded_medians([one.report for one in found])
            self._print_warnings(unread)
        failure = summaries.drill_failure_message(args["drill"], outcomes) or "; ".join(unmet)
        return "; ".join(filter(None, (failure, summaries.unhealthy_cluster_warning(args["cluster"]))))

    def _write_and_print_series_report(
        self, outcomes: list[summaries.Result], args: Mapping[str, Any], variables: Mapping[str, Any]
    ) -> str:
        """Write index.html and junit.xml, and print a table. Return why the series failed, or an empty string."""
        home = Path(args["reports"]).resolve()
        mine = [found.report for found in controller.load_reports([Path(one.file) for one in outcomes if one.file])[0]]
        everything, unread = controller.load_reports(sorted(home.glob("*/report.json")))
        try:
            home.mkdir(parents=True, exist_ok=True)
            page = index_page.render_index_page([index_page.Entry(found.report, found.file.parent.name) for found in everything], unread)
            (home / "index.html").write_text(page, encoding="utf-8")
            (home / "junit.xml").write_text(junit.render_junit_xml(mine), encoding="utf-8")
        except OSError as error:
            raise AnsibleActionFail(f"drill_reports is not writable: {error}") from error
        skipped = {one.drill: one.why for one in outcomes if one.verdict == summaries.SKIPPED}
        missed = summaries.describe_exceeded_medians(mine)
        left = [
            *controller.cleanup_records_and_errors(variables, args["drill_dir"])[1],
            *filter(None, [summaries.unhealthy_cluster_warning(args["cluster"])]),
        ]
        table, _newline, last = report_text.format_drill_series_table(
            mine, skipped, f"Index: {home / 'index.html'}", missed, left
        ).rpartition("\n")
        bad = missed or left or any(not one.is_passed_or_skipped for one in outcomes)
        self._display.display(f"\n{table}")
        self._display.display(make_commands_runnable(last), color=constants.COLOR_ERROR if bad else constants.COLOR_OK)
        self._print_warnings(unread)
        why: str = controller.unknown_tags_error(variables) or summaries.drill_series_failure_message(outcomes, [*missed, *left])
        return f"{why} (index: {home / 'index.html'})" if why else ""

    def _report_fault_rollbacks(self, variables: Mapping[str, Any], drill_dir: str) -> str:
        """Print the faults that interrupted drills left. Return a message about failed rollbacks, or an empty string."""
        answers = controller.task_results_by_host(variables, "__drill_healed", "__drill_lab_healed")
        if left := summaries.failed_rollbacks_by_host(answers, drill_dir):
            return "Rollback failed: " + "; ".join(line for lines in left.values() for line in lines)
        self._print_warnings(summaries.describe_leftover_faults(answers))
        found = {host: [to_single_line(name) for name in answer["healed"]] for host, answer in answers.items() if answer.get("healed")}
        # `answers` may also have an entry for the controller, which is not a cluster host and is not counted.
        hosts = answers.keys() & set(variables.get("ansible_play_hosts_all", ()))
        self._display.display(
            make_commands_runnable(summaries.cleanup_summary_message(found, len(hosts), undone=not self._task.check_mode))
        )
        return ""
