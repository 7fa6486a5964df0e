"""Reference measurements of Spark's own master and worker with default settings, which drill reports show for comparison.

The values are constants, not results of a drill. docs/performance.md describes how they were measured.
"""

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any


@dataclass(frozen=True)
class Baseline:
    """A measurement of stock Spark, shown next to the result of a drill's check.

    `value` is in the check's unit, or None if there is no single number. `text` gives details, and `source` is the documentation page.
    """

    value: float | None
    text: str
    source: str = "docs/performance.md"


#: `make lab-test SCENARIO=bench-stock` measures these two values.
_KILLED = Baseline(29.0, "1 run, Spark 4.3.0, session 40 s")
_STOPPED = Baseline(39.4, "1 run, Spark 4.3.0: a stopped master leaves its session open")

#: The other values were measured over loopback, with two masters and three ZooKeeper servers on a busy 2-core machine.
_SESSION = Baseline(None, "the 40 s ZooKeeper session must expire first")
_STOPPED_SUBMISSION = Baseline(37.6, "1 run, Spark 4.3.0")
_SERVER = Baseline(42.8, "35.1 to 44.7, 3 runs, Spark 3.5.6: the leader exits if it loses its ZooKeeper server; Spark 4.3.0: 40.7")
_ONE_CHANGE = Baseline(1, "the leader exited in 10 of 10 runs when it lost its ZooKeeper server, Spark 4.3.0")
_RESTART = Baseline(None, "JVM startup (5 to 7 s) plus 0.63 s, 5 runs, Spark 3.5.6")
_JOBS = Baseline(0, "no job failed in any of these measurements")

#: Reference values by drill name, then by check name.
BASELINES: Mapping[str, Mapping[str, Baseline]] = {
    "leader_kill": {
        "max_failover_s": _KILLED,
        "max_first_submission_s": Baseline(37.13, "1 run, Spark 4.3.0"),
        "max_new_application_s": Baseline(42.8, "40.9 and 42.8, started 0.4 s after the fault, Spark 3.5.6"),
        "jobs_failed": _JOBS,
        "executors_lost": Baseline(0, "in 4 runs, Spark 3.5.6"),
    },
    "leader_stop": {"max_failover_s": _STOPPED, "max_first_submission_s": _STOPPED_SUBMISSION, "jobs_failed": _JOBS},
    "handover": {"max_failover_s": _STOPPED, "max_first_submission_s": _STOPPED_SUBMISSION, "jobs_failed": _JOBS},
    "old_leader_returns": {
        "max_failover_s": _KILLED,
        "old_leader_standby": Baseline(None, "the restarted old leader was STANDBY in 62 of 62 runs"),
    },
    "leader_hang": {
        "max_failover_s": _SESSION,
        "two_leaders": Baseline(
            None, "exits within 0.8 s if resumed after its session closed; stays ALIVE for 28 s or more if its latch was deleted"
        ),
    },
    "leader_power_cut": {"max_failover_s": _SESSION},
    "leader_power_cut_both": {"max_failover_s": _SESSION},
    "leader_partition": {"max_failover_s": _SESSION},
    "leader_partition_server": {"max_failover_s": _SESSION},
    "rolling_outage": {"max_failover_s": _KILLED},
    "single_master_restart": {"max_failover_s": _RESTART},
    "zookeeper_follower_loss": {"max_failover_s": _SERVER, "leader_changes": _ONE_CHANGE},
    "zookeeper_leader_loss": {"max_failover_s": _SERVER, "leader_changes": _ONE_CHANGE},
    "zookeeper_quorum_loss": {
        "max_led_again_s": Baseline(41.9, "4 runs, Spark 3.5.6, after the quorum returns, which restarts the session timer")
    },
    "leader_and_worker_loss": {
        "max_failover_s": Baseline(
            98.6, "1 run, Spark 3.5.6: session timeout, then 60 s in RECOVERING; Spark 4.3.0 with a frozen worker: 91.2"
        ),
        "max_first_submission_s": Baseline(38.04, "1 run, Spark 4.3.0"),
    },
    "filesystem_restart": {"max_failover_s": _RESTART},
    "filesystem_stop": {"max_failover_s": _RESTART},
    "queued_drivers_survive": {
        "queued_kept": Baseline(10, "all 10 queued drivers lost their ID or queue position in a failover, Spark 4.3.0")
    },
}


def baselines_for_drill(drill: str) -> dict[str, dict[str, Any]]:
    """Return a drill's reference values by check name, or an empty dict if it has none."""
    return {check: asdict(one) for check, one in BASELINES.get(drill, {}).items()}
