"""Compute a drill's thresholds from the catalogue and the user's overrides. No I/O."""

import math
from collections.abc import Iterable, Mapping
from dataclasses import astuple, dataclass
from typing import Any

from ...module_utils.option_values import DRILL_OVERRIDES, as_bool

#: The variable `drill_max_failover_s` overrides the threshold `max_failover_s`, and so on.
PREFIX = "drill_"
JUDGE_TIMES = f"{PREFIX}judge_times"
#: The name prefix of thresholds that limit the median over several runs. For example, max_median_failover_s goes with max_failover_s.
MEDIAN = "max_median_"
#: Stored by 0.6.0 or earlier: drills without these settings. The timeouts here are used instead, and equal the roles' defaults.
DEFAULT_SETTINGS = {"zookeeper_sync_s": 5.0, "fetch_timeout_s": 36.0, "failover_s": 0.0}
#: sparkd raises a shorter silence timeout to this value (sparkd.rpc.server.MIN_SILENCE_S).
MIN_SILENCE_S = 2.0


class BoundsError(Exception):
    """A threshold is unknown or not a number. The message names the variable and its value."""


@dataclass(frozen=True)
class Timeout:
    """A threshold that is a fixed number of seconds plus multiples of the cluster's configured timeouts."""

    seconds: float
    sessions: int = 0
    worker_timeouts: int = 0
    silence_timeouts: int = 0
    #: Multiples of syncLimit * tickTime, after which ZooKeeper followers give up on an unresponsive ZooKeeper leader.
    sync_timeouts: int = 0
    #: Multiples of the time after which Spark gives up a fetch from a dead host, including all retries.
    fetch_timeouts: int = 0
    #: Multiples of the measured time without a leader, which has its own threshold.
    failovers: int = 0
    #: Multiples of the time until a new sparkd leader suspects the old leader's host.
    detections: int = 0

    def __add__(self, other: Timeout) -> Timeout:
        """Return the threshold for two consecutive waits."""
        return Timeout(*(first + second for first, second in zip(astuple(self), astuple(other), strict=True)))

    def _timeout_multiples(self) -> tuple[tuple[int, str, str], ...]:
        """Return the count, setting name and display name of each timeout."""
        return (
            (self.sync_timeouts, "zookeeper_sync_s", "sync timeout"),
            (self.sessions, "session_s", "session"),
            (self.worker_timeouts, "worker_timeout_s", "worker timeout"),
            (self.silence_timeouts, "silence_timeout_s", "silence timeout"),
            (self.fetch_timeouts, "fetch_timeout_s", "fetch timeout"),
            (self.failovers, "failover_s", "failover"),
            (self.detections, "detection_s", "max(failover, silence timeout)"),
        )

    def to_seconds(self, settings: Mapping[str, Any]) -> float:
        """Return the threshold in seconds, using the timeouts that are configured in the cluster's `settings`."""
        known = {**DEFAULT_SETTINGS, **settings}
        return round(
            self.seconds + sum(count * _effective_timeout_s(known, name) for count, name, _ in self._timeout_multiples() if count), 3
        )

    def __str__(self) -> str:
        """Return the threshold as a formula, such as "session + 2"."""
        counted = (*((count, word) for count, _, word in self._timeout_multiples()), (self.seconds, ""))
        return " + ".join(f"{count:g}" if not word else word if count == 1 else f"{count} * {word}" for count, word in counted if count)


def _effective_timeout_s(settings: Mapping[str, Any], name: str) -> float:
    """Return the effective value of one term of a Timeout."""
    if name == "detection_s":
        return _host_loss_detection_s(settings)
    if name == "silence_timeout_s":
        return max(float(settings[name]), MIN_SILENCE_S)
    return float(settings[name])


def _host_loss_detection_s(settings: Mapping[str, Any]) -> float:
    """Return when a new leader suspects a lost host. The silence timeout runs during the failover, but the worker timeout starts again."""
    failover_s = _effective_timeout_s(settings, "failover_s")
    silence_s = _effective_timeout_s(settings, "silence_timeout_s")
    worker_timeout_s = _effective_timeout_s(settings, "worker_timeout_s")
    return max(failover_s, silence_s) if silence_s < worker_timeout_s else failover_s + worker_timeout_s


#: Thresholds in seconds, by name. None means that the value is reported but not limited.
type Bounds = Mapping[str, float | Timeout | None]


def parse_thresholds(bounds: Mapping[str, Any]) -> dict[str, float | None]:
    """Convert thresholds to floats, or None if disabled. Raise BoundsError for an invalid value."""
    return {name: _parse_threshold(name, value) for name, value in bounds.items()}


def _parse_threshold(name: str, value: Any) -> float | None:
    if value is None or (isinstance(value, str) and value.strip().lower() in ("none", "null")):
        return None
    try:
        number = math.nan if isinstance(value, bool) else float(value)
    except TypeError, ValueError:
        number = math.nan
    if not math.isfinite(number) or number < 0:
        shown = repr(value)[:80]
        raise BoundsError(f"{PREFIX}{name} is {shown}, which is not a valid threshold; give seconds, for example -e {PREFIX}{name}=5")
    return number


def parse_threshold_overrides(known: Iterable[str], variables: Mapping[str, Any]) -> dict[str, float | None]:
    """Return the overrides from drill_max_* variables, by threshold name.

    Raise BoundsError if a value is not a number, or if a variable matches no threshold in `known`.
    """
    names = sorted(known)
    wanted = {str(name)[len(PREFIX) :]: value for name, value in variables.items() if str(name).startswith(DRILL_OVERRIDES)}
    if unknown := sorted(set(wanted) - set(names)):
        listed = ", ".join(PREFIX + name for name in names)
        raise BoundsError(
            f"{PREFIX}{unknown[0]} is {str(wanted[unknown[0]])[:80]!r}, but there is no such threshold; valid names: {listed}"
        )
    return parse_thresholds(wanted)


def effective_thresholds(bounds: Bounds, settings: Mapping[str, Any], variables: Mapping[str, Any]) -> dict[str, float | None]:
    """Return a drill's thresholds in seconds for a cluster's settings, with overrides applied. Raises BoundsError.

    Setting `drill_judge_times: false` disables all thresholds, except those that a drill_max_* variable sets. This is meant for overloaded
    machines, on which any time limit can be exceeded.
    """
    own = {name: value.to_seconds(settings) if isinstance(value, Timeout) else value for name, value in bounds.items()}
    if as_bool(variables.get(JUDGE_TIMES, True)) is False:
        own = dict.fromkeys(own)
    return {**own, **parse_threshold_overrides(own, variables)}


def median_thresholds(bounds: Mapping[str, float | None]) -> dict[str, float]:
    """Return the median thresholds, keyed by the name of the corresponding per-run check."""
    return {"max_" + name[len(MEDIAN) :]: value for name, value in bounds.items() if name.startswith(MEDIAN) and value is not None}
