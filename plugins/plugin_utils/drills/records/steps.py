"""Parse steps.jsonl, which records faults, rollbacks and the final cleanup. No I/O.

Times use the monotonic clock of the host that polls the cluster.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from ....module_utils.observations import HistoryError, convert_json_lines


@dataclass(frozen=True)
class StepRecord:
    """One executed step. `at` is the time of the injection or rollback on the target host's wall clock, if it was recorded."""

    do: str
    name: str
    host: str
    what: str
    begin: float
    end: float
    ok: bool = True
    error: str = ""
    where: str = ""
    at: float | None = None
    pid: int | None = None
    #: False if a fault was skipped because its target was not on this host.
    hit: bool = True


@dataclass(frozen=True)
class HealingRecord:
    """The result of the final cleanup on one host.

    `healed` names the faults that the cleanup rolled back, and `left` lists the rollbacks that failed. Each fault also has a safety timer
    on the host. `interrupted` describes the faults that this timer rolled back before the drill did.
    """

    host: str
    left: tuple[str, ...] = ()
    healed: tuple[str, ...] = ()
    interrupted: tuple[str, ...] = ()


@dataclass
class DrillRecord:
    """A drill's start time, steps and cleanup results.

    Times use the monotonic clock of the host that polls the cluster. Adding `wall_offset` converts them to wall-clock time.
    """

    begin: float | None = None
    wall_offset: float | None = None
    steps: list[StepRecord] = field(default_factory=list)
    healed: list[HealingRecord] = field(default_factory=list)

    @property
    def injected_faults(self) -> list[StepRecord]:
        """The faults that were successfully injected, in order."""
        return [step for step in self.steps if step.do == "fault" and step.ok and step.hit]

    @property
    def skipped_faults(self) -> list[StepRecord]:
        """The faults that were skipped because their target was not on the host."""
        return [step for step in self.steps if step.do == "fault" and step.ok and not step.hit]

    @property
    def successful_rollbacks(self) -> list[StepRecord]:
        """The successful rollback steps in order, excluding those of skipped faults."""
        spared = {(step.name, step.host) for step in self.skipped_faults}
        return [step for step in self.steps if step.do == "undo" and step.ok and (step.name, step.host) not in spared]

    @property
    def last_step_end_time(self) -> float | None:
        """When the last step ended."""
        return max((step.end for step in self.steps), default=None)

    def step_effect_time(self, step: StepRecord) -> float:
        """Return when a step took effect.

        The target host records this time with its own clock, which may be skewed, so the value is clamped to the step's `begin` and `end`.
        If the host recorded no time, return the step's `begin`.
        """
        if step.at is None or self.wall_offset is None:
            return step.begin
        return min(max(step.at - self.wall_offset, step.begin), step.end)

    def rollback_time(self, step: StepRecord) -> float:
        """Return when a rollback began on its host, or the end of the step if that time was not recorded."""
        return step.end if step.at is None else self.step_effect_time(step)

    def find_rollback_step(self, fault: StepRecord) -> StepRecord | None:
        """Return the step that rolled back a fault, or None."""
        found = (step for step in self.successful_rollbacks if (step.name, step.host) == (fault.name, fault.host) and step.end >= fault.end)
        return next(found, None)

    def rollback_trigger(self, fault: StepRecord) -> str | None:
        """Return what rolled back a fault: "drill" (a step), "timer", "healing" (the final cleanup) or None."""
        if self.find_rollback_step(fault):
            return "drill"
        healings = [one for one in self.healed if one.host == fault.host or fault.where == "lab"]
        if any(f"the fault {fault.name} " in text for one in healings for text in one.interrupted):
            return "timer"
        return "healing" if any(fault.name in one.healed for one in healings) else None


def _parse_step_record(entry: Mapping[str, Any]) -> StepRecord:
    at, pid = entry.get("at"), entry.get("pid")
    return StepRecord(
        str(entry["do"]),
        str(entry.get("name", "")),
        str(entry.get("host", "")),
        str(entry.get("what", "")),
        float(entry["begin"]),
        float(entry["end"]),
        entry["ok"] is True,
        str(entry.get("error") or ""),
        str(entry.get("where", "")),
        None if at is None else float(at),
        None if pid is None else int(pid),
        entry.get("hit") is not False,
    )


def parse_steps(lines: Iterable[str]) -> DrillRecord:
    """Parse steps.jsonl. Raises HistoryError."""
    course = DrillRecord()

    def record_step_event(entry: dict[str, Any]) -> None:
        kind = entry.get("kind")
        if kind == "begin":
            course.begin = float(entry["monotonic"])
            course.wall_offset = float(entry["wall"]) - course.begin
        elif kind == "step":
            course.steps.append(_parse_step_record(entry))
        elif kind == "healed":
            names, interrupted = (tuple(map(str, entry.get(name) or ())) for name in ("healed", "interrupted"))
            course.healed.append(HealingRecord(str(entry["host"]), tuple(map(str, entry["left"])), names, interrupted))

    convert_json_lines(record_step_event, lines, "steps' file")
    return course


def parse_start_and_clock_offset(lines: Iterable[str], what: str) -> tuple[float, float] | None:
    """Return a file's start time and its wall clock minus its monotonic clock, or None if its first line lacks them."""
    found: list[tuple[float, float]] = []

    def record_clock_offset(entry: dict[str, Any]) -> None:
        if entry.get("kind") in ("begin", "start") and "wall" in entry and not found:
            found.append((float(entry["monotonic"]), float(entry["wall"]) - float(entry["monotonic"])))

    first = next(iter(lines), None)
    try:
        convert_json_lines(record_clock_offset, [] if first is None else [first], what)
    except HistoryError:
        return None
    return found[0] if found else None
