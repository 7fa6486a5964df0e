"""The faults, steps, checks and thresholds of all drills. To add a drill, add an entry here and a playbook with the same name."""

from collections.abc import Iterable, Mapping
from typing import Any

from .drill import ANYBODY, APACHE, JOBS, KINDS, NOBODY, SAME, SHELLS, SPARKD, Difference, Drill, Needs
from .steps import before as steps_before
from .steps import drivers as steps_drivers
from .steps import ensemble as steps_ensemble
from .steps import leader as steps_leader
from .steps import masters as steps_masters
from .steps import recovery as steps_recovery
from .steps import workers as steps_workers
from .steps.hold import FETCH, MAP
from .thresholds import Bounds, Timeout

# --- Sets of checks, in report order ---

_OBSERVED = ("watched", "one_leader")
_LED = ("failover", "first_submission", "leader_changes")
_AGAIN = ("led_again", "first_submission", "leader_changes")
_KEPT = ("latch_untouched", "leader_changes")
_BACK = ("workers_back", "standby_back")
_RUNNING = ("jobs_failed", "executors_lost", "job_stall", "shell_answers", "shell_sessions", "shell_answer")
_SUBMITTED = ("submissions_lost", "submissions_twice", "submissions_unfinished", "states_wrong")
_ACCEPTED = ("submissions_failed", *_SUBMITTED)
_AFTER = ("cores_same", "memory_same", "newcomer", "new_submission", "all_back", "left_behind")

_FAILOVER = (*_OBSERVED, *_LED, *_BACK, "old_leader_standby", *_RUNNING, *_ACCEPTED, *_AFTER)
_RETURNS = (*_OBSERVED, *_LED, *_BACK, "first_word_standby", "old_leader_standby", *_RUNNING, *_ACCEPTED, *_AFTER)
_OUTAGE = (*_OBSERVED, "nobody_leads", *_AGAIN, "workers_back", *_RUNNING, *_SUBMITTED, *_AFTER)
_SAME = (*_OBSERVED, *_KEPT, "workers_same", *_RUNNING, *_ACCEPTED, *_AFTER)
_WORKERS = (*_OBSERVED, *_KEPT, "workers_back", *_RUNNING, *_ACCEPTED, *_AFTER)
_MOVED = (*_WORKERS, "work_moved")
_FILES = (*_OBSERVED, "failover", "first_submission", "workers_back", *_RUNNING, "word_count", "directory_shown", *_SUBMITTED, *_AFTER)
_QUEUE = (*_OBSERVED, *_LED, *_BACK, "old_leader_standby", "jobs_failed", "executors_lost", "job_stall")


# --- Thresholds in seconds. A variable overrides a threshold, for example -e drill_max_failover_s=3 ---
# A max_median_* threshold limits the median of three or more runs. None means that the value is reported but not limited.


def _session_timeout_threshold(more: float) -> Timeout:
    return Timeout(more, sessions=1)


def _zookeeper_election_threshold(more: float) -> Timeout:
    """Return a time limit for a fault that takes down both the Spark leader and the ZooKeeper leader.

    The ZooKeeper followers first wait for their sync timeout, and then elect a new ZooKeeper leader in about 1 s. That leader restarts all
    session timers, so the dead master's session takes another full session timeout to expire. The limit is the sum of these three times
    and `more` seconds.
    """
    return Timeout(more + 1, sessions=1, sync_timeouts=1)


def _worker_timeouts_threshold(count: int, more: float) -> Timeout:
    return Timeout(more, worker_timeouts=count)


#: The time until the tasks of a lost host run again on an idle executor, if the leader survives.
_LOST_TASKS = {
    # After the silence timeout, the leader confirms one write and probes the host for 1.5 s. It then notifies the application.
    SPARKD: Timeout(3, silence_timeouts=1),
    # The leader checks for dead workers once per worker timeout, so detection can take two timeouts.
    APACHE: _worker_timeouts_threshold(2, 5),
}
#: The same time if the host also ran the leader. A new sparkd leader gets 1 s more, because it must first connect to the application.
_LOST_TASKS_WITH_LEADER = {SPARKD: Timeout(4, detections=1), APACHE: Timeout(0, failovers=1) + _LOST_TASKS[APACHE]}
#: The time until a fetch from a lost host fails. The margin covers the start of the task, which follows the fault.
_BLOCKED_FETCH = Timeout(4, fetch_timeouts=1)
#: The time until a daemon is back after its host was switched on.
_BOOT_S = {SPARKD: 60, APACHE: 120}
#: After the loss of an executor is known, a job needs this long to recompute its data, and a spark-shell to start a new executor.
_RECOMPUTE_S = {SPARKD: 20, APACHE: 30}
_NEW_EXECUTOR_S = {SPARKD: 30, APACHE: 40}

DEFAULTS: Mapping[str, Bounds] = {
    SPARKD: {
        # The longest allowed pause of the observer, the process that polls the masters. A longer pause makes its data unreliable.
        "max_blindness_s": 3,
        # A failover consists of deleting the dead leader's ZooKeeper election node, electing a standby, and loading the state.
        "max_failover_s": 2,
        "max_median_failover_s": 0.8,
        # The drill submits a driver once per second, so waiting for the next submission adds 0.5 s on average.
        "max_first_submission_s": 2,
        # Workers are already connected to the standbys, so they only have to register with the new leader.
        "max_workers_back_s": 3,
        # A master took 4 to 12 s to start on hosts with load averages of 2 to 22.
        "max_standby_back_s": 15,
        # A failover does not affect running applications. Their jobs and spark-shell commands should only be delayed by a busy host.
        "max_job_stall_s": 10,
        "max_shell_answer_s": 10,
        # JVM startup dominates this time. Measured values range from 15 to 41 s.
        "max_new_application_s": 60,
        # The time until a new submission is accepted. It covers the search for the leader and the master's write of the submission.
        "max_new_submission_s": 5,
        # A leader that is cut off from ZooKeeper keeps reporting ALIVE for 0.75 x the ZooKeeper session timeout.
        "max_step_down_s": _session_timeout_threshold(0),
        # The time from restarting the first master, or from the return of the ZooKeeper quorum, until a master reports ALIVE.
        "max_led_again_s": 3,
        "max_lost_tasks_s": _LOST_TASKS[SPARKD],
        "max_blocked_fetch_s": _BLOCKED_FETCH,
    },
    APACHE: {
        "max_blindness_s": 3,
        # Deleting the dead leader's ZooKeeper election node takes about 2 s. The election and Spark's recovery follow.
        "max_failover_s": 5,
        "max_median_failover_s": 4,
        # This covers the failover and one submission with its retries. The submitter's wait for its previous driver does not count.
        "max_first_submission_s": 30,
        # The time until all workers are registered with the new leader, which must first notify them of the failover. The limit includes no
        # wait for an unresponsive worker during the leader's recovery.
        "max_workers_back_s": 10,
        # A JVM took 11 to 53 s to start on a busy host.
        "max_standby_back_s": 60,
        "max_job_stall_s": 15,
        "max_shell_answer_s": 20,
        # JVM startup dominates this time. An application that finds no leader retries after 20 s.
        "max_new_application_s": 60,
        # A REST submission tries each master in order. An RPC submission starts a JVM.
        "max_new_submission_s": 30,
        # The leader exits 0.8 to 0.9 s after it loses its ZooKeeper connection. Status requests that are in flight add another second.
        "max_step_down_s": 3,
        "max_led_again_s": 60,
        "max_lost_tasks_s": _LOST_TASKS[APACHE],
        "max_blocked_fetch_s": _BLOCKED_FETCH,
    },
}


def _failover_thresholds(
    most: float | Timeout | None, submission: float | Timeout | None, workers_: float | Timeout | None, **more: Any
) -> Bounds:
    """Return the thresholds of a drill that causes a failover.

    The arguments limit the time without a leader, the time until a submission is accepted, and the time until all workers are registered
    again. The median over several runs is not limited.
    """
    limits = {"max_failover_s": most, "max_median_failover_s": None, "max_first_submission_s": submission, "max_workers_back_s": workers_}
    return limits | {f"max_{name}_s": value for name, value in more.items()}


def _worker_return_thresholds(workers_: float, stall: float | Timeout | None = None, answer: float | Timeout | None = None) -> Bounds:
    """Return the threshold for a worker's return and, if given, the thresholds for job stalls and spark-shell responses."""
    limits: dict[str, float | Timeout | None] = {"max_workers_back_s": workers_}
    return limits | ({} if stall is None else {"max_job_stall_s": stall}) | ({} if answer is None else {"max_shell_answer_s": answer})


def _host_loss_thresholds(kind: str, lost_tasks: Timeout, boots: bool) -> Bounds:
    """Return the thresholds for the loss of a worker's host, whose tasks must run again within `lost_tasks`."""
    limits: dict[str, float | Timeout] = {
        "max_lost_tasks_s": lost_tasks,
        "max_job_stall_s": lost_tasks + Timeout(_RECOMPUTE_S[kind]),
        "max_shell_answer_s": lost_tasks + Timeout(_NEW_EXECUTOR_S[kind]),
    }
    if boots:
        limits["max_workers_back_s"] = _BOOT_S[kind]
    return limits


def _leader_host_loss_thresholds(boots: bool) -> Mapping[str, Bounds]:
    """Return the thresholds for the loss of a host with the leader and a worker. Only a new leader can report the lost executors."""
    return {kind: _host_loss_thresholds(kind, _LOST_TASKS_WITH_LEADER[kind], boots) for kind in KINDS}


#: Thresholds for a clean stop. The leader deletes its ZooKeeper election node before it exits, so no timeout has to expire.
_HANDS_OVER: Mapping[str, Bounds] = {
    SPARKD: {"max_failover_s": 0.5, "max_median_failover_s": None},
    APACHE: {"max_failover_s": 2, "max_median_failover_s": None},
}
#: Thresholds for a leader that stops responding. A standby takes over only after the leader's ZooKeeper session expires. The failover limit
#: covers the session timeout, one ZooKeeper tick (1 s) and a margin of 1 s. The limits for jobs and spark-shell commands are raised too,
#: because an application's request to the old leader waits until there is a new leader.
_SILENT: Mapping[str, Bounds] = {
    SPARKD: _failover_thresholds(
        _session_timeout_threshold(2), _session_timeout_threshold(4), _session_timeout_threshold(3), job_stall=15, shell_answer=15
    ),
    APACHE: _failover_thresholds(
        _session_timeout_threshold(6), _session_timeout_threshold(36), _session_timeout_threshold(10), job_stall=20, shell_answer=25
    ),
}
#: Thresholds for drills that kill all masters. Recovery is measured from the restart of the first master.
#: max_step_down_s is how long ALIVE responses may still arrive after the kill. 1 s is enough for responses that were already in transit.
_ALL_MASTERS: Mapping[str, Bounds] = {
    SPARKD: {"max_step_down_s": 1, "max_first_submission_s": 5, "max_workers_back_s": 6},
    # JVMs start slowly on a busy host. No new leader is elected until the dead masters' ZooKeeper election nodes are deleted or expire.
    APACHE: {"max_step_down_s": 1, "max_led_again_s": 60, "max_first_submission_s": 90, "max_workers_back_s": 90},
}
#: Thresholds for a cluster with a single master. systemd restarts the master, which then reads its recovery directory.
_ONE_MASTER: Mapping[str, Bounds] = {SPARKD: _failover_thresholds(5, 6, 6), APACHE: _failover_thresholds(45, 75, 60)}
#: Thresholds for the loss of a ZooKeeper server. An Apache leader that was connected to it exits, which causes a failover.
_SERVER_LOST: Mapping[str, Bounds] = {APACHE: _worker_return_thresholds(30, 20, 25)}
#: Thresholds for a worker restart, measured from the start of its systemd unit. An Apache worker must also start a JVM and launch new
#: executors.
_WORKER_AGAIN: Mapping[str, Bounds] = {SPARKD: _worker_return_thresholds(10), APACHE: _worker_return_thresholds(60, 30, 40)}
#: Thresholds for killing a worker together with its executors. The kernel resets the executors' connections, so Spark detects the loss
#: without waiting for a timeout. The remaining executors then recompute the lost data.
_WORKER_LOST: Mapping[str, Bounds] = {
    SPARKD: _worker_return_thresholds(10, _RECOMPUTE_S[SPARKD], _NEW_EXECUTOR_S[SPARKD]),
    APACHE: _worker_return_thresholds(60, _RECOMPUTE_S[APACHE], _NEW_EXECUTOR_S[APACHE]),
}
#: Limits for the failover, the first submission and the workers' return when a host with a worker and a ZooKeeper server is lost.
#: An Apache leader exits if it was connected to that ZooKeeper server. The new leader then waits for the dead worker during its recovery.
_WITH_SERVER = (_session_timeout_threshold(15), _session_timeout_threshold(45), 60)

# --- Known weaknesses of the Apache daemons. These allowances do not apply to sparkd ---

_STATES = "A driver that exits during a failover becomes ERROR regardless of its exit code, and the history of completed drivers is lost"
_QUEUED = "Drivers that are queued during a failover become ERROR"
_OVERLAP = "A leader that was unresponsive for longer than its session timeout stays ALIVE until it detects the expiry"
_CHANGES = {"states_wrong": _STATES, "submissions_lost": _QUEUED}
_TWO = {"two_leaders": _OVERLAP, "first_word_standby": _OVERLAP, **_CHANGES}


def _expectations_allowing_failovers(most: int) -> Difference:
    """Return the expectations for a drill in which the Apache leader may change up to `most` times.

    An Apache leader exits if it loses its ZooKeeper server, so the drill checks the failover instead of requiring an unchanged leader.
    """
    return Difference(ANYBODY, (0, most), ("latch_untouched",), ("failover", "first_submission"))


_ENSEMBLE = Needs(servers_min=3)
_ONE = Needs(masters_min=1, masters_max=1, modes=("FILESYSTEM",))
_TWO_WORKERS = Needs(workers_min=2)
#: The worker limit for drills that inject a fault into each worker in sequence, which takes 1 to 2 s per worker.
_MAX_SEQUENTIAL_WORKERS = 16

_ALL: tuple[Drill, ...] = (
    Drill(
        "leader_kill",
        "leader",
        "The leading master is killed",
        "Sends SIGKILL to the leader's process. systemd restarts it.",
        steps_leader.leader_kill_steps,
        _FAILOVER,
        allowed=_CHANGES,
        spark_test="single-master-halt",
        quick=True,
        soak=True,
    ),
    Drill(
        "leader_stop",
        "leader",
        "The leading master is stopped",
        "Runs systemctl stop on the leader, as stop-master.sh does. Starts it again after another master takes over.",
        steps_leader.leader_stop_steps,
        _FAILOVER,
        bounds=_HANDS_OVER,
        allowed=_CHANGES,
        held=True,
        quick=True,
        soak=True,
    ),
    Drill(
        "leader_hang",
        "leader",
        "The leading master hangs",
        "Pauses the leader with SIGSTOP for longer than its session and watchdog timeouts, then sends SIGCONT.",
        steps_leader.leader_hang_steps,
        _RETURNS,
        bounds=_SILENT,
        allowed=_TWO,
        lab_only=(APACHE,),
        held=True,
        soak=True,
    ),
    Drill(
        "leader_hang_unwatched",
        "leader",
        "The leading master hangs without a watchdog",
        "Sets WatchdogSec=0 and pauses the leader for longer than its session timeout. The same process then resumes.",
        steps_leader.hang_without_watchdog_steps,
        (*_RETURNS, "same_process"),
        bounds=_SILENT,
        needs=Needs(kinds=(SPARKD,)),
        held=True,
    ),
    Drill(
        "leader_power_cut",
        "leader",
        "The leading master's host loses power",
        "Drops all packets of the leader's host, then kills the host. The ZooKeeper leader is on another host.",
        steps_leader.leader_power_cut_steps,
        (*_FAILOVER, "lost_tasks"),
        bounds={
            # The host, including its ZooKeeper server, has to boot first.
            SPARKD: {**_SILENT[SPARKD], "max_standby_back_s": _BOOT_S[SPARKD]},
            APACHE: {**_SILENT[APACHE], "max_median_failover_s": _session_timeout_threshold(3), "max_standby_back_s": _BOOT_S[APACHE]},
        },
        allowed=_CHANGES,
        needs=_ENSEMBLE,
        lab_only=KINDS,
        hits=("leader",),
        lost=steps_workers.leader_host_if_worker,
        held=True,
        arrange=steps_before.leaders_on_separate_hosts_steps,
        stage=MAP,
        bounds_with_worker=_leader_host_loss_thresholds(boots=True),
    ),
    Drill(
        "leader_power_cut_both",
        "leader",
        "The host of the Spark and ZooKeeper leaders loses power",
        "Drops all packets of the host that runs both leaders, then kills the host.",
        steps_leader.leader_power_cut_steps,
        (*_FAILOVER, "lost_tasks"),
        bounds={
            # The same thresholds as in the drill leader_power_cut, plus the time that ZooKeeper needs to elect its own new leader.
            SPARKD: _failover_thresholds(
                *map(_zookeeper_election_threshold, (2, 4, 3)), standby_back=_BOOT_S[SPARKD], job_stall=15, shell_answer=15
            ),
            APACHE: {
                **_failover_thresholds(
                    *map(_zookeeper_election_threshold, (6, 36, 10)), standby_back=_BOOT_S[APACHE], job_stall=20, shell_answer=25
                ),
                "max_median_failover_s": _zookeeper_election_threshold(3),
            },
        },
        allowed=_CHANGES,
        needs=_ENSEMBLE,
        lab_only=KINDS,
        hits=("leader",),
        lost=steps_workers.leader_host_if_worker,
        held=True,
        arrange=steps_before.leaders_on_same_host_steps,
        stage=MAP,
        bounds_with_worker=_leader_host_loss_thresholds(boots=True),
    ),
    Drill(
        "leader_partition",
        "leader",
        "The leading master is partitioned",
        "Disconnects the leader from ZooKeeper and all hosts except the controller, for longer than its session timeout.",
        steps_leader.leader_partition_steps,
        (*_RETURNS, "lost_tasks"),
        bounds=_SILENT,
        allowed=_TWO,
        needs=_ENSEMBLE,
        lab_only=(APACHE,),
        hits=("leader",),
        lost=steps_workers.leader_host_if_worker,
        held=True,
        arrange=steps_before.leader_off_workers_steps,
        soak=True,
        stage=MAP,
        bounds_with_worker=_leader_host_loss_thresholds(boots=False),
    ),
    Drill(
        "leader_partition_server",
        "leader",
        "The leading master is partitioned together with its ZooKeeper server",
        "Disconnects the leader's host for longer than the session timeout. The leader can still reach its local ZooKeeper server.",
        steps_leader.partition_with_zookeeper_steps,
        (*_RETURNS, "lost_tasks"),
        bounds=_SILENT,
        allowed=_TWO,
        needs=_ENSEMBLE,
        lab_only=(APACHE,),
        hits=("leader",),
        lost=steps_workers.leader_host_if_worker,
        held=True,
        arrange=steps_before.leaders_on_separate_hosts_steps,
        soak=True,
        stage=MAP,
        bounds_with_worker=_leader_host_loss_thresholds(boots=False),
    ),
    Drill(
        "leader_disk_full",
        "leader",
        "The leading master's disk is full",
        "Leaves no free space in the leader's directories and kills the leader. It must restart and lead again with a full disk.",
        steps_leader.leader_disk_full_steps,
        _FAILOVER,
        allowed=_CHANGES,
        # With two masters, the leader changes three times: the first leader is killed, it takes over again with a full disk, and it is
        # restarted after the space is freed. With more masters, each additional standby also leads once.
        changes=(3, 9),
        held=True,
        rounds=2,
    ),
    Drill(
        "old_leader_returns",
        "leader",
        "The old leader returns",
        "Sends SIGKILL to the leader. Starts it again only after another master has taken over.",
        steps_leader.old_leader_returns_steps,
        _RETURNS,
        allowed=_CHANGES,
        held=True,
        soak=True,
    ),
    Drill(
        "handover",
        "leader",
        "The leader hands over",
        "Runs systemctl restart on the leader.",
        steps_leader.handover_steps,
        _FAILOVER,
        bounds=_HANDS_OVER,
        allowed=_CHANGES,
        soak=True,
    ),
    Drill(
        "rolling_outage",
        "masters",
        "Three leaders are killed in succession",
        "Sends SIGKILL to the current leader three times. Each master stays down until another master takes over.",
        steps_masters.rolling_outage_steps,
        (*_OBSERVED, *_LED, *_BACK, *_RUNNING, *_ACCEPTED, *_AFTER),
        allowed=_CHANGES,
        ends=ANYBODY,
        changes=(steps_masters.ROUNDS, steps_masters.ROUNDS),
        needs=Needs(masters_min=3),
        deployment="lab3",
        held=True,
        rounds=steps_masters.ROUNDS,
        spark_test="rolling-outage",
    ),
    Drill(
        "all_masters_down",
        "masters",
        "All masters are down",
        "Sends SIGKILL to all masters and keeps them down for 10 s.",
        steps_masters.all_masters_down_steps,
        _OUTAGE,
        bounds=_ALL_MASTERS,
        allowed=_CHANGES,
        ends=ANYBODY,
        changes=(0, 1),
        outage=True,
        held=True,
        spark_test="cluster-failure",
        soak=True,
    ),
    Drill(
        "standby_kill",
        "masters",
        "A standby is killed",
        "Sends SIGKILL to a standby master. The leader must keep its latch.",
        steps_masters.standby_kill_steps,
        (*_OBSERVED, *_KEPT, "standby_back", "workers_same", *_RUNNING, *_ACCEPTED, *_AFTER),
        ends=SAME,
        changes=(0, 0),
        quick=True,
        soak=True,
    ),
    Drill(
        "single_master_restart",
        "masters",
        "The only master is killed twice",
        "Sends SIGKILL to the master twice. systemd restarts it each time.",
        steps_masters.single_master_restart_steps,
        (*_OBSERVED, "failover", "first_submission", "workers_back", *_RUNNING, *_SUBMITTED, *_AFTER),
        bounds=_ONE_MASTER,
        allowed=_CHANGES,
        ends=SAME,
        changes=(0, 0),
        needs=_ONE,
        deployment="single",
        rounds=steps_masters.RESTARTS,
        spark_test="single-master-restart",
    ),
    Drill(
        "zookeeper_follower_loss",
        "ensemble",
        "A ZooKeeper follower is lost",
        "Sends SIGKILL to a ZooKeeper follower and keeps it down for longer than the session timeout.",
        steps_ensemble.zookeeper_follower_loss_steps,
        _SAME,
        bounds=_SERVER_LOST,
        allowed=_CHANGES,
        ends=SAME,
        changes=(0, 0),
        needs=_ENSEMBLE,
        held=True,
        apache=_expectations_allowing_failovers(1),
        quick=True,
        soak=True,
    ),
    Drill(
        "zookeeper_leader_loss",
        "ensemble",
        "The ZooKeeper leader is lost",
        "Sends SIGKILL to the ZooKeeper leader and keeps it down for longer than the session timeout.",
        steps_ensemble.zookeeper_leader_loss_steps,
        _SAME,
        bounds=_SERVER_LOST,
        allowed=_CHANGES,
        ends=SAME,
        changes=(0, 0),
        needs=_ENSEMBLE,
        held=True,
        apache=_expectations_allowing_failovers(2),
        soak=True,
    ),
    Drill(
        "zookeeper_quorum_loss",
        "ensemble",
        "ZooKeeper temporarily loses its quorum",
        "Sends SIGKILL to enough ZooKeeper servers to break the quorum, and keeps them down for at least 20 s.",
        steps_ensemble.zookeeper_quorum_loss_steps,
        _OUTAGE,
        bounds={
            # The restarted ZooKeeper servers need a few seconds to form a quorum. These times are measured from when the quorum is back.
            SPARKD: {"max_first_submission_s": 5, "max_workers_back_s": 6},
            # The Apache leader exits when the quorum is lost, so its JVM must start again. In addition, ZooKeeper starts the timeout of the
            # old leader's session only after the quorum is back.
            APACHE: {"max_led_again_s": 60, "max_first_submission_s": 90, "max_workers_back_s": 90},
        },
        allowed=_CHANGES,
        ends=ANYBODY,
        changes=(0, 1),
        needs=_ENSEMBLE,
        outage=True,
        held=True,
        apache=Difference(ANYBODY, (0, 2)),
        soak=True,
    ),
    Drill(
        "ensemble_data_loss",
        "ensemble",
        "ZooKeeper loses all data",
        "Kills all ZooKeeper servers, deletes their data and keeps them down for at least 10 s. The masters must restore the state.",
        steps_ensemble.ensemble_data_loss_steps,
        _OUTAGE,
        bounds={
            # These times are measured from when the ZooKeeper quorum is back. Each master checks ZooKeeper once per second, and opens a
            # new session. The cluster state is then written back to ZooKeeper from the masters' own copies.
            SPARKD: {"max_led_again_s": 5, "max_first_submission_s": 7, "max_workers_back_s": 8},
        },
        ends=ANYBODY,
        changes=(0, 1),
        needs=Needs(servers_min=1, kinds=(SPARKD,)),
        lab_only=KINDS,
        outage=True,
        held=True,
    ),
    Drill(
        "zookeeper_slow",
        "ensemble",
        "ZooKeeper is slow",
        "Pauses every ZooKeeper server for 0.2 s at a time, so that it runs only 20% of the time, for 20 s.",
        steps_ensemble.slow_zookeeper_steps,
        (*_SAME, "servers_slow"),
        bounds=_SERVER_LOST,
        allowed=_CHANGES,
        ends=SAME,
        changes=(0, 0),
        needs=_ENSEMBLE,
        held=True,
        apache=_expectations_allowing_failovers(2),
        soak=True,
    ),
    Drill(
        "worker_kill",
        "workers",
        "A worker is killed with its executors and drivers",
        "Sends SIGKILL to all processes in a worker's unit. The worker stays down until its work has moved to other workers.",
        steps_workers.worker_kill_steps,
        _MOVED,
        bounds=_WORKER_LOST,
        ends=SAME,
        changes=(0, 0),
        needs=_TWO_WORKERS,
        lost=steps_workers.target_worker_hosts,
        held=True,
        soak=True,
    ),
    Drill(
        "worker_restart",
        "workers",
        "A worker is restarted",
        "Runs systemctl restart on a worker. With sparkd, its executors and drivers keep running.",
        steps_workers.worker_restart_steps,
        _WORKERS,
        bounds=_WORKER_AGAIN,
        ends=SAME,
        changes=(0, 0),
        needs=_TWO_WORKERS,
        lost=steps_workers.target_worker_if_apache,
        soak=True,
    ),
    Drill(
        "worker_main_kill",
        "workers",
        "A worker's main process is killed",
        "Sends SIGKILL to the worker daemon only. With sparkd, its executors and drivers keep running.",
        steps_workers.main_process_kill_steps,
        _WORKERS,
        bounds=_WORKER_AGAIN,
        ends=SAME,
        changes=(0, 0),
        needs=_TWO_WORKERS,
        lost=steps_workers.target_worker_if_apache,
        quick=True,
        soak=True,
    ),
    Drill(
        "worker_power_cut",
        "workers",
        "A worker's host loses power",
        "Drops all packets of a worker's host during a map task, then kills the host. The host stays down until its work has moved.",
        steps_workers.worker_power_cut_steps,
        (*_MOVED, "lost_tasks"),
        bounds={
            SPARKD: _host_loss_thresholds(SPARKD, _LOST_TASKS[SPARKD], boots=True),
            # The job limits allow two worker timeouts to detect the loss, and a third for the recovery of a new leader.
            APACHE: _failover_thresholds(
                *_WITH_SERVER, job_stall=_worker_timeouts_threshold(3, 45), shell_answer=_worker_timeouts_threshold(3, 60)
            ),
        },
        allowed=_CHANGES,
        ends=SAME,
        changes=(0, 0),
        needs=_TWO_WORKERS,
        lab_only=KINDS,
        hits=("worker",),
        lost=steps_workers.target_worker_hosts,
        held=True,
        # The host may also run the ZooKeeper server that an Apache leader is connected to. That leader then exits.
        apache=_expectations_allowing_failovers(2),
        arrange=steps_workers.leaders_off_target_host_steps,
        stage=MAP,
    ),
    Drill(
        "worker_power_cut_fetch",
        "workers",
        "A worker's host loses power during a shuffle",
        "Drops all packets of a worker's host, then kills the host. Tasks on the other hosts then fetch shuffle data from that host.",
        steps_workers.worker_power_cut_steps,
        (*_MOVED, "blocked_fetch"),
        bounds={
            SPARKD: {
                **_host_loss_thresholds(SPARKD, _LOST_TASKS[SPARKD], boots=True),
                "max_job_stall_s": _BLOCKED_FETCH + Timeout(_RECOMPUTE_S[SPARKD]),
            },
        },
        ends=SAME,
        changes=(0, 0),
        needs=Needs(workers_min=2, kinds=(SPARKD,)),
        lab_only=KINDS,
        hits=("worker",),
        lost=steps_workers.target_worker_hosts,
        held=True,
        arrange=steps_workers.leaders_off_target_host_steps,
        stage=FETCH,
    ),
    Drill(
        "worker_freeze",
        "workers",
        "A worker's host freezes",
        "Pauses all processes on a worker's host until the leader detects the loss, then resumes them.",
        steps_workers.worker_freeze_steps,
        _MOVED,
        bounds={
            # A frozen host's kernel still answers TCP probes, so only the worker timeout detects the loss.
            SPARKD: _worker_return_thresholds(60, _worker_timeouts_threshold(2, 30), _worker_timeouts_threshold(2, 45)),
            APACHE: _failover_thresholds(
                *_WITH_SERVER, job_stall=_worker_timeouts_threshold(2, 30), shell_answer=_worker_timeouts_threshold(2, 45)
            ),
        },
        allowed=_CHANGES,
        ends=SAME,
        changes=(0, 0),
        needs=_TWO_WORKERS,
        lab_only=KINDS,
        hits=("worker",),
        lost=steps_workers.target_worker_hosts,
        held=True,
        apache=_expectations_allowing_failovers(2),
        arrange=steps_workers.leaders_off_target_host_steps,
        stage=MAP,
    ),
    Drill(
        "leader_and_worker_loss",
        "workers",
        "The leading master and a worker are lost together",
        "Sends SIGKILL to the leader and to all processes in a worker's unit. The worker is kept down.",
        steps_workers.leader_and_worker_loss_steps,
        (*_FAILOVER, "work_moved"),
        bounds={
            SPARKD: _WORKER_LOST[SPARKD],
            # The new leader waits for the dead worker for spark_recovery_timeout_s (10 s), or spark_worker_timeout_s on Spark 3.5.
            APACHE: _failover_thresholds(15, 45, 60, job_stall=40, shell_answer=50),
        },
        allowed=_CHANGES,
        needs=_TWO_WORKERS,
        lost=steps_workers.target_worker_hosts,
        held=True,
    ),
    Drill(
        "all_but_standby",
        "workers",
        "The leader and all workers are lost",
        "Sends SIGKILL to the leader and all worker units, and keeps them down for 10 s while a standby takes over.",
        steps_workers.kill_all_but_standby_steps,
        _FAILOVER,
        bounds={
            # No job can run during the 10 s in which the workers are down. The thresholds also allow for the drill's own steps and for
            # executor startup.
            SPARKD: _worker_return_thresholds(20, 90, 100),
            APACHE: _failover_thresholds(20, 120, 60, job_stall=120, shell_answer=130),
        },
        allowed=_CHANGES,
        needs=Needs(workers_max=_MAX_SEQUENTIAL_WORKERS),
        lost=steps_workers.all_worker_hosts,
        held=True,
        spark_test="all-but-standby-failure",
    ),
    Drill(
        "filesystem_restart",
        "recovery",
        "The only master is killed during a word count",
        "Sends SIGKILL to the master while spark-shell runs a word count. The master recovers from its recovery directory.",
        steps_recovery.filesystem_restart_steps,
        _FILES,
        bounds=_ONE_MASTER,
        allowed=_CHANGES,
        ends=SAME,
        changes=(0, 0),
        needs=_ONE,
        deployment="single",
    ),
    Drill(
        "filesystem_stop",
        "recovery",
        "The only master is stopped and started during a word count",
        "Runs stop-master.sh and then start-master.sh while spark-shell runs a word count.",
        steps_recovery.filesystem_stop_steps,
        _FILES,
        bounds={
            # Most of the allowed time is not recovery: the drill keeps the master down for 5 s, and Ansible needs time to run each step.
            SPARKD: _failover_thresholds(15, 16, 6),
            APACHE: _failover_thresholds(55, 85, 60),
        },
        allowed=_CHANGES,
        ends=SAME,
        changes=(0, 0),
        needs=_ONE,
        deployment="single",
        held=True,
    ),
    Drill(
        "filesystem_other_node",
        "recovery",
        "The only master moves to another host",
        "Sends SIGKILL to the master, then runs site.yml to deploy it on another host that mounts the same recovery directory.",
        steps_recovery.move_master_to_other_host_steps,
        _FILES,
        bounds={
            # The drill moves the master by running site.yml, which takes most of the allowed time. With the Apache daemons, site.yml also
            # restarts every worker, so jobs stall until their executors are replaced.
            SPARKD: _failover_thresholds(300, 310, 330, standby_back=330),
            APACHE: _failover_thresholds(300, 310, 330, standby_back=330, job_stall=120, shell_answer=130),
        },
        allowed=_CHANGES,
        needs=Needs(masters_min=1, masters_max=1, workers_min=2, modes=("FILESYSTEM",), shared=True),
        deployment="shared",
        lost=steps_workers.all_workers_if_apache,
        held=True,
    ),
    Drill(
        "no_recovery",
        "control",
        "The only master is killed with recovery disabled",
        "Sends SIGKILL to the master in recovery mode NONE, and keeps it down while the drill observes the effects.",
        steps_recovery.kill_without_recovery_steps,
        (
            *_OBSERVED,
            "nobody_leads",
            "newcomer_refused",
            "running_goes_on",
            "executors_lost",
            "shell_answers",
            "shell_sessions",
            "left_behind",
        ),
        bounds={SPARKD: {"max_step_down_s": 1}, APACHE: {"max_step_down_s": 1}},
        ends=NOBODY,
        changes=(0, 0),
        needs=Needs(masters_min=1, masters_max=1, modes=("NONE",)),
        deployment="none",
        load=(JOBS, SHELLS),
        held=True,
    ),
    Drill(
        "driver_supervise",
        "work",
        "A supervised driver survives the loss of the leader and its worker",
        "Sends SIGKILL to the leader, then to all processes of the worker that runs a supervised driver.",
        steps_drivers.supervised_driver_steps,
        (*_QUEUE, "supervised_attempts", "cores_same", "memory_same", "all_back", "left_behind"),
        bounds={SPARKD: _worker_return_thresholds(10, 30), APACHE: _worker_return_thresholds(60, 45)},
        allowed={
            "supervised_attempts": "A relaunched supervised driver may run while its first attempt is still running, or after it finished"
        },
        needs=Needs(workers_min=2, workers_max=_MAX_SEQUENTIAL_WORKERS),
        load=(JOBS,),
        lost=steps_workers.all_worker_hosts,
        held=True,
    ),
    Drill(
        "submissions_during_outage",
        "work",
        "Work is submitted while there is no master",
        "Sends SIGKILL to all masters, keeps them down for 10 s, and submits drivers during the outage.",
        steps_drivers.submissions_during_outage_steps,
        (*_OBSERVED, "nobody_leads", *_AGAIN, "workers_back", "outage_submissions", *_RUNNING, *_SUBMITTED, *_AFTER),
        bounds=_ALL_MASTERS,
        allowed=_CHANGES,
        ends=ANYBODY,
        changes=(0, 1),
        outage=True,
        held=True,
    ),
    Drill(
        "queued_drivers_survive",
        "work",
        "Queued drivers survive a failover",
        "Sends SIGKILL to the leader while drivers are queued, then frees capacity for them.",
        steps_drivers.queued_drivers_survive_steps,
        (*_QUEUE, "queued_kept", "cores_same", "memory_same", "all_back", "left_behind"),
        allowed={"queued_kept": _QUEUED},
        load=(JOBS,),
    ),
)

DRILLS: Mapping[str, Drill] = {drill.name: drill for drill in _ALL}


def drill_thresholds(drill: Drill, kind: str, loses_worker: bool = False) -> Bounds:
    """Return a drill's thresholds for a daemon implementation, including the defaults."""
    with_worker = drill.bounds_with_worker.get(kind, {}) if loses_worker else {}
    return {**DEFAULTS[kind], **drill.bounds.get(kind, {}), **with_worker}


def unknown_tags_error(requested: Iterable[str], drills: Mapping[str, Drill] = DRILLS) -> str:
    """Return an error message that lists unknown and valid tags, or an empty string if all tags are valid."""
    known = {tag for drill in drills.values() for tag in drill.selection_tags}
    unknown = ", ".join(repr(tag) for tag in sorted(set(requested) - known))
    return f"no drill has the tag {unknown}; valid tags: {', '.join(sorted(known - set(drills)))}, {', '.join(drills)}" if unknown else ""
