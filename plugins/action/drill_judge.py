"""Evaluate a drill on the controller, write its report and print the results.

This action succeeds even if the drill failed. The drill_summary action fails the playbook later.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleActionFail

from ansible_collections.spark_ha.standalone.plugins.module_utils.observations import HistoryError
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import controller, soak
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evaluation import evaluate_drill, measured_threshold_inputs
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.checks.evidence import parse_expectations
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DRILLS, drill_thresholds
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.drill import APACHE
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.records.recording import parse_recording
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import summaries
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import text as report_text
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.document import build_report
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.soak.checks import Capacity
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.soak.fault_sequence import DRILLS_AND_SOAK, SOAK
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.steps.calls import convert_to_observer_clock
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.thresholds import BoundsError, effective_thresholds


class ActionModule(DocumentedAction):
    """The action for drill_judge. The module of the same name documents the arguments."""

    _requires_connection = False

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Evaluate the drill and return its verdict."""
        planned = args["planned"]
        plan, about, directory = planned["plan"], planned["wanted"]["about"], Path(planned["directory"]).resolve()
        soaked = plan["drill"] == SOAK.name
        healing, unhealed = controller.cleanup_records_and_errors(variables, str(about["drill_dir"]))
        for line in unhealed:
            self._display.display(line, color=constants.COLOR_ERROR)
        try:
            directory.mkdir(parents=True, exist_ok=True)
            # If the drill was aborted before its first step, the `clock` argument is empty and there are no recorded faults to read.
            turns = [json.loads(line) for line in controller.read_lines(directory / controller.TURNS)] if soaked and args["clock"] else []
            if args["clock"]:
                clock = controller.parse_clock_readings(args["clock"])
                turns = [{**turn, "steps": convert_to_observer_clock(turn["steps"], clock)} for turn in turns]
                steps = [line for turn in turns for line in turn["steps"]] if soaked else convert_to_observer_clock(args["steps"], clock)
            else:
                steps = []
            controller.write_step_records(directory / "steps.jsonl", plan["seat"], args["clock"], args["begun"], steps, healing)
            truncated = controller.partially_fetched_files(variables, "__drill_collected")
            judged: dict[str, Any] = {}
            aborted = args["aborted_because"]
            if truncated and not soaked:
                aborted = aborted or f"these recorded files are too large and were truncated: {', '.join(truncated)}"
            try:
                judged = (
                    _evaluate_recorded_soak_test(planned, directory, turns, truncated)
                    if soaked
                    else _evaluate_recorded_drill(planned, directory, variables)
                )
            except (HistoryError, BoundsError) as error:
                aborted = aborted or str(error)
            where = controller.build_report_metadata(about, variables, DRILLS_AND_SOAK[plan["drill"]].deployment, judged.get("zero"))
            report = build_report(plan, where, judged, judged.get("faults", ()), aborted_because=aborted)
            file = controller.write_report_files(directory, report, controller.read_daemon_logs(directory))
        except OSError as error:
            raise AnsibleActionFail(f"drill_reports is not writable: {error}") from error
        self._print_report(report, file)
        why = "" if report["verdict"] == "passed" else report_text.verdict_line(report).partition(": ")[2]
        return {"result": asdict(summaries.Result(report["drill"], report["verdict"], why, str(file)))}

    def _print_report(self, report: Mapping[str, Any], file: Path) -> None:
        shown, _newline, last = report_text.render_text_report(report).rpartition("\n")
        self._display.display(f"\n{shown}")
        for line in soak.violation_lines(report) if "seed" in report["plan"] else ():
            self._display.display(line, color=constants.COLOR_ERROR if line.startswith("VIOLATION") else constants.COLOR_WARN)
        self._display.display(last, color=constants.COLOR_OK if report["verdict"] == "passed" else constants.COLOR_ERROR)
        again = f"Seed {report['plan']['seed']} reproduces this schedule. " if "seed" in report["plan"] else ""
        self._display.display(f"{again}Report: {file.parent / 'report.html'}\n")


def _evaluate_recorded_drill(planned: Mapping[str, Any], directory: Path, variables: Mapping[str, Any]) -> dict[str, Any]:
    """Return a drill's checks and measurements. Raises HistoryError or BoundsError."""
    plan, kind = planned["plan"], str(planned["plan"]["kind"])
    drill = DRILLS[plan["drill"]]
    recorded = parse_recording(plan, controller.read_recorded_files(directory), planned["before"])
    settings = {**planned["wanted"]["settings"], **measured_threshold_inputs(plan, recorded)}
    known = effective_thresholds(drill_thresholds(drill, kind, loses_worker=bool(parse_expectations(plan).lost_on)), settings, variables)
    evaluated: dict[str, Any] = evaluate_drill(plan, recorded, known, drill.allowed if kind == APACHE else {}).as_dict()
    return evaluated


def _evaluate_recorded_soak_test(
    planned: Mapping[str, Any], directory: Path, turns: list[dict[str, Any]], truncated: list[str]
) -> dict[str, Any]:
    """Return a soak test's checks and measurements. Raises HistoryError."""
    before, plan = planned["before"], planned["plan"]
    exists = Capacity(int(before["workers"]["expected"]), int(before["cores"]), int(before["memory_mb"]))
    evaluated: dict[str, Any] = soak.evaluate_soak_test(
        plan, controller.stream_recorded_files(directory), turns, exists, plan["addresses"], truncated
    )
    return evaluated
