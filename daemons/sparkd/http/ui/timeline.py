"""Places a job's stages on a time axis. No I/O."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ...core.job_progress import Stage
from .formatting import clamped_percent

#: A bar covers at least this percentage of the axis, so that a short stage stays visible.
MIN_WIDTH = 0.5


@dataclass(frozen=True, slots=True)
class StageBar:
    """A stage's bar. `left` and `width` are percentages of the axis. The width is 0 if the stage's start is unknown."""

    stage: Stage
    duration_ms: int = 0
    left: float = 0.0
    width: float = 0.0


@dataclass(frozen=True, slots=True)
class Timeline:
    """The length of the axis, and the bars. Running stages come first, followed by the newest stages."""

    duration_ms: int
    bars: Sequence[StageBar]


def build_timeline(stages: Sequence[Stage], now_ms: int) -> Timeline:
    """Return a timeline from the start of the first stage to the end of the last stage."""
    started = [stage for stage in stages if stage.started_ms]
    begin_ms = min((stage.started_ms for stage in started), default=0)
    axis_ms = max((_stage_end_ms(stage, now_ms) for stage in started), default=0) - begin_ms

    def build_stage_bar(stage: Stage) -> StageBar:
        if not stage.started_ms:
            return StageBar(stage)
        duration_ms = _stage_end_ms(stage, now_ms) - stage.started_ms
        width = max(clamped_percent(duration_ms, axis_ms), MIN_WIDTH)
        left = min(clamped_percent(stage.started_ms - begin_ms, axis_ms), 100 - width)
        return StageBar(stage, duration_ms, left, width)

    ordered = sorted(stages, key=lambda stage: (stage.status == "ACTIVE", stage.started_ms, stage.id), reverse=True)
    return Timeline(axis_ms, [build_stage_bar(stage) for stage in ordered])


def _stage_end_ms(stage: Stage, now_ms: int) -> int:
    # The driver's clock can be ahead of the leader's clock.
    return max(stage.started_ms, now_ms if stage.status == "ACTIVE" else stage.ended_ms)
