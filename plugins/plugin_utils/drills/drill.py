"""The data types that define a drill in the catalogue."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from ...module_utils.drills.scene import Scene, Step
from .thresholds import Bounds

SPARKD, APACHE = "sparkd", "apache"
KINDS = (SPARKD, APACHE)

#: The expected leader at the end of a drill, relative to the leader at the time of the fault.
OTHER, SAME, ANYBODY, NOBODY = "other", "same", "anybody", "nobody"

#: The parts of the test load: a PySpark application, two spark-shells, and submissions in cluster mode.
JOBS, SHELLS, SUBMISSIONS = "jobs", "shells", "submissions"


@dataclass(frozen=True)
class Needs:
    """What a cluster must have for a drill to run on it.

    `modes` lists the recovery modes that the drill supports. If `shared` is true, the masters' hosts must share one recovery directory.
    """

    masters_min: int = 2
    masters_max: int = 99
    workers_min: int = 1
    workers_max: int = 9999
    servers_min: int = 0
    modes: tuple[str, ...] = ("ZOOKEEPER",)
    shared: bool = False
    kinds: tuple[str, ...] = KINDS


@dataclass(frozen=True)
class Difference:
    """Expectations for one daemon implementation: the final leader, the number of leader changes, and the applicable checks."""

    ends: str = ""
    changes: tuple[int, int] | None = None
    without: tuple[str, ...] = ()  # Checks to skip for this implementation.
    also: tuple[str, ...] = ()  # Additional checks for this implementation.


def no_hosts_lose_executors(_scene: Scene) -> tuple[str, ...]:
    """Return no hosts. This is the default for faults that kill no executors."""
    return ()


@dataclass(frozen=True)
class Drill:
    """The definition of a drill, which injects a fault while test applications run.

    `steps` is a function that returns the drill's steps, which run once the test applications are up. `arrange` is a function that returns
    setup steps, which run before the test applications start.
    """

    name: str
    group: str  # leader, masters, ensemble, workers, recovery, control, work
    title: str  # The report heading, such as "The leading master is killed".
    fault: str  # A description of the fault for the manual and reports.
    steps: Callable[[Scene], list[Step]]
    # The checks to run, as keys of evaluation.CHECKS, in report order. A check is skipped if the workload that it needs did not run.
    checks: tuple[str, ...]
    #: Thresholds that differ from the defaults, by daemon implementation.
    bounds: Mapping[str, Bounds] = field(default_factory=dict)
    #: Known weaknesses of the Apache daemons, by check name. These checks are reported but do not fail the drill.
    allowed: Mapping[str, str] = field(default_factory=dict)
    ends: str = OTHER
    changes: tuple[int, int] = (1, 1)  # The minimum and maximum number of leader changes.
    needs: Needs = Needs()
    # The layout of the container test cluster on which `make drills` runs this drill: lab, lab3, single, none or shared.
    deployment: str = "lab"
    load: tuple[str, ...] = (JOBS, SHELLS, SUBMISSIONS)
    # With these daemon implementations, the drill may run only on the container test cluster (the lab), not on a real cluster.
    lab_only: tuple[str, ...] = ()
    #: Whose host the fault makes unreachable: the leader's ("leader") or the target worker's ("worker"). The drill then polls the cluster
    #: from a different host.
    hits: tuple[str, ...] = ()
    lost: Callable[[Scene], tuple[str, ...]] = no_hosts_lose_executors
    #: Whether the cluster has no leader until the fault is rolled back. If so, recovery times are measured from the rollback.
    outage: bool = False
    #: Whether the fault stays in effect until the drill explicitly rolls it back. If so, recovery time is measured from the rollback.
    held: bool = False
    rounds: int = 1
    arrange: Callable[[Scene], list[Step]] | None = None
    apache: Difference = Difference()
    spark_test: str = ""  # The scenario of Spark's FaultToleranceTest that this drill covers.
    quick: bool = False  # Whether `make drills-quick` includes this drill.
    # Whether the soak test, a long run of randomly chosen faults, may use this drill's fault.
    soak: bool = False
    #: The stage at which a job is held until the fault, if the fault takes down one of several workers (see steps/hold.py).
    stage: str = ""
    #: These thresholds override `bounds` if the leader's host also runs a worker.
    bounds_with_worker: Mapping[str, Bounds] = field(default_factory=dict)

    @property
    def selection_tags(self) -> frozenset[str]:
        """The tags that select this drill in playbooks/drills/all.yml and `make drills`."""
        return frozenset((self.name, self.group, self.deployment, *(("quick",) if self.quick else ())))

    def expectations_for_daemons(self, daemons: str) -> Difference:
        """Return the expected final leader, leader changes and check adjustments for a daemon implementation."""
        if daemons != APACHE:
            return Difference(self.ends, self.changes)
        return Difference(self.apache.ends or self.ends, self.apache.changes or self.changes, self.apache.without, self.apache.also)
