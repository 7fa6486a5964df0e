"""Decide on the controller whether a drill may run, and on which hosts. If the drill may not run, write a report with the reason."""

from collections.abc import Mapping
from dataclasses import asdict
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, ClassVar

from ansible import constants
from ansible.errors import AnsibleActionFail

from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.scene import Refusal
from ansible_collections.spark_ha.standalone.plugins.module_utils.formatting import to_single_line
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.commands import make_commands_runnable
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.documented_action import DocumentedAction
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills import controller, soak
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.definitions import DEFAULTS, DRILLS
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.drill import SPARKD
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.plan import (
    Request,
    build_plan,
    describe_planned_actions,
    require_confirmation,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports import summaries
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.reports.document import build_report
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.soak.fault_sequence import (
    DRILLS_AND_SOAK,
    SOAK,
    format_schedule_lines,
    generate_schedule,
    parse_minutes_and_seed,
    summarize_cluster_topology,
)
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.drills.thresholds import BoundsError, parse_threshold_overrides

#: The valid range of drill_undo_after_s, the seconds after which a timer on the host rolls back a fault. The minimum keeps the timer from
#: firing during a normal drill. The maximum is one day.
UNDO_MIN_S, UNDO_MAX_S = 60, 86_400

#: The schema of the `wanted` argument: the drill role's options and facts about the cluster.
WANTED: dict[str, dict[str, Any]] = {
    "drill": {"type": "str", "required": True},
    "about": {"type": "dict", "required": True},
    "reports": {"type": "path", "required": True},
    "confirm": {"type": "str", "default": ""},
    "accept_driver_loss": {"type": "bool", "default": False},
    "planned": {"type": "bool", "default": False},
    "many": {"type": "bool", "default": False},
    "shells": {"type": "list", "elements": "str", "choices": ["option", "environment"], "default": []},
    "executor_memory": {"type": "str", "default": "512m"},
    "job_limits": {"type": "bool", "default": False},
    "settings": {"type": "dict", "default": {}},
    "addresses": {"type": "dict", "default": {}},
    "shared": {"type": "bool", "default": False},
    "kept": {"type": "dict", "default": {}},
    "runs": {"type": "raw", "default": 1},
    "number": {"type": "int", "default": 1},
    "undo_after_s": {"type": "raw", "default": 300},
    "minutes": {"type": "raw", "default": 60},
    "seed": {"type": "raw", "default": 1},
}


class ActionModule(DocumentedAction):
    """The action for drill_plan. The module of the same name documents the arguments."""

    _requires_connection = False
    EXTRA_SPEC: ClassVar = {"wanted": {"options": WANTED}}

    def execute(self, args: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """Validate the requested drill, and fail if the request is invalid.

        If the `report` argument contains the cluster's status report, also plan the drill and return the plan.
        """
        args, report = args["wanted"], args["report"]
        number = {"number": args["number"], "of": _parse_integer_in_range("drill_runs", args["runs"], 1, 1000)}
        _parse_integer_in_range("drill_undo_after_s", args["undo_after_s"], UNDO_MIN_S, UNDO_MAX_S)
        if args["many"] and (why := controller.unknown_tags_error(variables)):
            raise AnsibleActionFail(f"--tags: {why}")
        stamp = datetime.now(UTC)
        key = f"{args['drill']}-{stamp:%Y%m%dT%H%M%SZ}"
        directory = Path(args["reports"]).resolve() / (key if number["of"] == 1 else f"{key}-{number['number']}")
        try:
            request = self._build_drill_request(args, key, number)
            require_confirmation(request)
            parse_threshold_overrides(DEFAULTS[SPARKD], variables)
            minutes, seed = parse_minutes_and_seed(args["minutes"], args["seed"]) if request.drill == SOAK.name else (0.0, 0)
        except (Refusal, BoundsError) as refusal:
            if args["drill"] in DRILLS_AND_SOAK:
                self._write_rejection_report(args, directory, str(refusal), number, variables)
            raise AnsibleActionFail(f"Refused: {refusal}") from None
        if report is None:
            return {"go": False}
        answers = controller.task_results_by_host(variables, "__drill_healed", "__drill_lab_healed")
        for line in summaries.describe_leftover_faults(answers):
            self._display.display(f"An earlier drill was interrupted: {line}", color=constants.COLOR_WARN)
        result: dict[str, Any] = {"go": False, "plan": {}, "before": report, "directory": str(directory), "wanted": args}
        try:
            if left := summaries.failed_rollbacks_by_host(answers, str(args["about"]["drill_dir"]), lost=False):
                raise Refusal(
                    "an earlier drill's faults cannot be rolled back: " + "; ".join(text for texts in left.values() for text in texts)
                )
            decided = build_plan(
                request, summaries.exclude_test_load_from_usage(report, args["kept"], request.executor_memory_mb)
            ).as_dict()
            if decided["skip"] and not args["many"]:
                raise Refusal(decided["skip"])
            result["turns"] = self._plan_soak_schedule(args, decided, report, minutes, seed) if request.drill == SOAK.name else []
        except Refusal as refusal:
            file = self._write_rejection_report(args, directory, str(refusal), number, variables)
            if args["planned"]:
                raise AnsibleActionFail(f"Refused: {refusal}") from None
            self._display.display(to_single_line(make_commands_runnable(f"REFUSED: {refusal}")), color=constants.COLOR_ERROR)
            return {**result, "result": asdict(summaries.Result(request.drill, "refused", str(refusal), str(file)))}
        if decided["skip"]:
            self._display.display(to_single_line(f"SKIPPED: {decided['skip']}"), color=constants.COLOR_SKIP)
            return {**result, "result": asdict(summaries.Result(request.drill, summaries.SKIPPED, decided["skip"]))}
        if decided["omitted_shells"] and not decided["arrange"]:
            names = ", ".join(decided["omitted_shells"])
            self._display.display(f"The surviving workers have no capacity for these spark-shells, so the drill omits them: {names}")
        if self._task.check_mode:
            for line in describe_planned_actions(decided):
                self._display.display(to_single_line(f"WOULD: {line}"))
        unjudged = summaries.Result(request.drill, "aborted", "the drill was not evaluated", str(directory))
        return {**result, "go": True, "plan": decided, "result": asdict(unjudged)}

    def _plan_soak_schedule(
        self, args: Mapping[str, Any], plan: dict[str, Any], before: Mapping[str, Any], minutes: float, seed: int
    ) -> list[dict[str, Any]]:
        """Return a soak test's fault schedule, and add its title, seed and duration to the plan."""
        plan |= {"title": f"Random faults for {minutes:g} minutes, seed {seed}", "seed": seed, "minutes": minutes}
        scene = soak.build_scene(soak.cluster_from_plan(plan, before, args), plan["victim"], plan["standbys"], {})
        turns = generate_schedule(seed, minutes, summarize_cluster_topology(scene), DRILLS)
        self._display.display(f"Soak of {minutes:g} minutes, seed {seed}: {len(turns)} faults at most.")
        for line in format_schedule_lines(turns):
            self._display.display(line)
        return [turn.as_dict() for turn in turns]

    def _build_drill_request(self, args: Mapping[str, Any], key: str, number: Mapping[str, int]) -> Request:
        about = args["about"]
        return Request(
            drill=args["drill"],
            cluster=about["cluster"],
            lab=bool(about["lab"]),
            confirm=args["confirm"],
            accept_driver_loss=args["accept_driver_loss"],
            planned=args["planned"],
            shells=tuple(args["shells"]),
            executor_memory=args["executor_memory"],
            job_limits=args["job_limits"],
            settings={**args["settings"], "key": key},
            addresses=args["addresses"],
            shared=args["shared"],
            kept_seat=str(args["kept"].get("seat", "")),
            key=key,
            run=dict(number),
        )

    def _write_rejection_report(
        self, args: Mapping[str, Any], directory: Path, why: str, number: Mapping[str, int], variables: Mapping[str, Any]
    ) -> Path:
        """Write the report for a refused drill and return its path."""
        drill = DRILLS_AND_SOAK[args["drill"]]
        known = {"drill": drill.name, "title": drill.title, "group": drill.group, "fault": drill.fault, "run": dict(number)}
        if self._task.check_mode:
            return directory / "report.json"
        try:
            about = controller.build_report_metadata(args["about"], variables, drill.deployment)
            file: Path = controller.write_report_files(directory, build_report(known, about, {}, refused_because=why), {})
        except OSError as error:
            raise AnsibleActionFail(f"drill_reports is not writable: {error}") from error
        return file


def _parse_integer_in_range(name: str, value: Any, least: int, most: int) -> int:
    """Parse a variable as an integer. Fail if it is not an integer from `least` to `most`."""
    try:
        number = int(value)
    except TypeError, ValueError:
        number = least - 1
    if not least <= number <= most:
        raise AnsibleActionFail(f"{name} is {value!r}: give a whole number from {least} to {most}")
    return number
