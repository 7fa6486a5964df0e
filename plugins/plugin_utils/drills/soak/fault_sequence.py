"""Generate a soak test's fault schedule from a seed. Times are in seconds since the start of the test. No I/O.

Faults never overlap: each fault waits until the cluster has recovered from the previous one. The same seed produces the same schedule,
and a longer test extends the schedule of a shorter test.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from random import Random
from typing import Any

from ....module_utils.drills.scene import Fault, Pause, Refusal, Scene, Step, Undo
from ..definitions import DRILLS
from ..drill import ANYBODY, JOBS, SUBMISSIONS, Drill
from ..steps.workers import all_worker_hosts

#: The soak test, described as a Drill so that it can be planned like any other drill. The step and check lists are empty: the steps come
#: from the random schedule, and the checks are in soak/checks.py.
SOAK = Drill(
    "soak",
    "soak",
    "Random faults at random times",
    "Injects randomly chosen faults from the catalogue, one at a time.",
    lambda _scene: [],
    (),
    ends=ANYBODY,
    load=(JOBS, SUBMISSIONS),
    lost=all_worker_hosts,
)
#: Every drill that a playbook can request by name.
DRILLS_AND_SOAK: Mapping[str, Drill] = {**DRILLS, SOAK.name: SOAK}

#: The relative probability of choosing each drill's fault (default 1). Common faults and those that are hard to recover from weigh more.
WEIGHTS: Mapping[str, float] = {
    "leader_kill": 4,
    "leader_hang": 3,
    "leader_partition": 2,
    "leader_partition_server": 2,
    "worker_kill": 2,
    "zookeeper_leader_loss": 2,
}
#: The minimum and maximum duration of a fault, in seconds, if its duration can be controlled.
HOLD_S = (3.0, 20.0)
#: The pause after a recovery, in seconds: a fixed minimum, then the mean and maximum of an additional random delay.
QUIET_S = (3.0, 10.0, 40.0)
#: The time that the schedule reserves for each recovery, in seconds. A slower recovery delays the next fault.
RECOVERY_S = 15.0
#: Each scheduled fault gets a random number below TARGETS. That number, modulo the number of hosts, selects the host to disrupt.
#: 2520 is divisible by every number from 1 to 10, so the choice is uniform for up to 10 hosts.
TARGETS = 2520
MINUTES_MAX = 24 * 60


@dataclass(frozen=True)
class Shape:
    """The cluster properties that determine which faults can be scheduled.

    `seat_may_lead` is true if the host that polls the cluster also runs a master, and may therefore become the leader.
    """

    daemons: str
    recovery_mode: str
    lab: bool
    masters: int
    workers: int
    servers: int
    seat_may_lead: bool = False


@dataclass(frozen=True)
class Turn:
    """One entry of the fault schedule.

    The fault starts no earlier than `at_s` seconds into the test. If the drill keeps the fault active for a while, that pause lasts
    `hold_s` seconds. `target` is a random number that selects the affected host (see `scene_with_rotated_hosts`).
    """

    number: int
    at_s: float
    drill: str
    hold_s: float
    target: int

    def as_dict(self) -> dict[str, Any]:
        """Return this schedule entry as a dict."""
        return asdict(self)


def summarize_cluster_topology(scene: Scene) -> Shape:
    """Return the cluster properties that determine which faults can be scheduled."""
    counted = (len(scene.masters), len(scene.workers), len(scene.servers))
    return Shape(scene.daemons, scene.recovery_mode, scene.lab, *counted, seat_may_lead=scene.seat in scene.masters)


def eligible_drill_names(drills: Mapping[str, Drill], shape: Shape) -> list[str]:
    """Return the names of the drills that a soak test can use on this cluster."""
    return sorted(name for name, drill in drills.items() if drill.soak and _is_drill_supported(drill, shape))


def _is_drill_supported(drill: Drill, shape: Shape) -> bool:
    needs = drill.needs
    return (
        needs.masters_min <= shape.masters <= needs.masters_max
        and needs.workers_min <= shape.workers <= needs.workers_max
        and shape.servers >= needs.servers_min
        and shape.recovery_mode in needs.modes
        and shape.daemons in needs.kinds
        and not needs.shared
        and (shape.lab or shape.daemons not in drill.lab_only)
        # `seat_may_lead` means that the host that polls the cluster also runs a master, which may become the leader. A fault that makes
        # the leader's host unreachable could then interrupt the polling, so such faults are excluded.
        and not (shape.seat_may_lead and "leader" in drill.hits)
    )


def parse_minutes_and_seed(minutes: Any, seed: Any) -> tuple[float, int]:
    """Parse the duration and the seed. Raise Refusal if either is invalid."""
    try:
        length = float(minutes)
    except TypeError, ValueError:
        length = math.nan
    if not 0 < length <= MINUTES_MAX:
        raise Refusal(f"drill_minutes is {minutes!r}: set the duration in minutes, more than 0, at most {MINUTES_MAX}")
    try:
        return length, int(str(seed))
    except ValueError:
        raise Refusal(f"drill_seed is {seed!r}: set an integer; the same seed produces the same faults") from None


def generate_schedule(seed: int, minutes: float, shape: Shape, drills: Mapping[str, Drill]) -> list[Turn]:
    """Return the scheduled faults in order. Raise Refusal if the cluster supports none of the faults."""
    names = eligible_drill_names(drills, shape)
    if not names:
        raise Refusal(
            f"no fault fits a soak of {shape.masters} master(s), {shape.workers} worker(s) and {shape.servers} ZooKeeper server(s) "
            f"with spark_recovery_mode {shape.recovery_mode}: a soak needs a second master"
        )
    # A seed must produce the same schedule with every Python version. Python guarantees that only for seeding and for the random() method,
    # so do not call other methods such as choice() on `draw`.
    draw = Random(f"{seed} {shape.daemons}")  # noqa: S311 - Not used for security.
    turns: list[Turn] = []
    at = 0.0
    while True:
        at += _random_pause_s(draw.random())
        drill = _pick_weighted_drill(names, draw.random())
        hold = HOLD_S[0] + draw.random() * (HOLD_S[1] - HOLD_S[0])
        target = int(draw.random() * TARGETS)
        if at >= 60.0 * minutes:
            return turns
        turns.append(Turn(len(turns) + 1, round(at, 1), drill, round(hold, 1), target))
        at += hold + RECOVERY_S


def _random_pause_s(share: float) -> float:
    """Convert a number in [0, 1) to an exponentially distributed pause within the limits of QUIET_S."""
    least, mean, most = QUIET_S
    return least + min(most, -mean * math.log(1.0 - share))


def _pick_weighted_drill(names: Sequence[str], share: float) -> str:
    weights = [WEIGHTS.get(name, 1.0) for name in names]
    left = share * sum(weights)
    for name, weight in zip(names, weights, strict=True):
        left -= weight
        if left < 0:
            return name
    return names[-1]


def scene_with_rotated_hosts(scene: Scene, turn: Turn) -> Scene:
    """Return a copy of the cluster layout (`scene`) with its host lists rotated by the random number `turn.target`.

    A drill chooses its target from the start of these lists. The rotation makes repeated faults hit different hosts.
    """
    workers = _rotate_items(scene.workers, turn.target)
    return replace(
        scene,
        standbys=_rotate_items(scene.standbys, turn.target),
        workers=workers,
        servers=_rotate_items(scene.servers, turn.target),
        settings={**scene.settings, **({"worker": workers[0]} if workers else {})},
    )


def _rotate_items[T](items: tuple[T, ...], by: int) -> tuple[T, ...]:
    place = by % len(items) if items else 0
    return items[place:] + items[:place]


def steps_with_fault_duration(steps: Sequence[Step], hold_s: float) -> list[Step]:
    """Return the steps with the pause between fault and rollback set to `hold_s`.

    The fault can last longer than `hold_s`, because the steps may also wait for a condition. For example, a paused leader is resumed only
    after another master has taken over.
    """
    first = next((place for place, step in enumerate(steps) if isinstance(step, Fault)), len(steps))
    rollback = next((place for place, step in enumerate(steps) if isinstance(step, Undo)), 0)
    pause = next((place for place in range(first, rollback) if isinstance(steps[place], Pause)), None)
    return [replace(step, seconds=hold_s) if place == pause and isinstance(step, Pause) else step for place, step in enumerate(steps)]


def format_schedule_lines(turns: Sequence[Turn]) -> list[str]:
    """Return a human-readable line for each scheduled fault."""
    return [f"{turn.number:4d}  {turn.at_s / 60:6.1f} min  {turn.drill} ({turn.hold_s:g} s, target {turn.target})" for turn in turns]
