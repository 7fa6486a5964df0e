"""Steps for the drills that kill, stop, pause or isolate the leader, or fill its disk. Times are in seconds. No I/O."""

from ....module_utils.drills.host import faults
from ....module_utils.drills.scene import Pause, Scene, Step
from . import waits as wait_steps

#: The extra wait after a session or watchdog timeout, so that the timeout has certainly taken effect.
MARGIN_S = 3.0


def leader_kill_steps(scene: Scene) -> list[Step]:
    """Kill the leader's process. systemd restarts it."""
    return [
        faults.build_kill_fault(scene, faults.MASTER, scene.leader, "SIGKILL of the leading master"),
        wait_steps.build_other_leader_wait(scene),
    ]


def leader_stop_steps(scene: Scene) -> list[Step]:
    """Stop the leader as stop-master.sh does, and start it after another master takes over."""
    down = faults.build_stop_fault(scene, faults.MASTER, scene.leader, "the leading master is stopped, as by stop-master.sh")
    return [
        down,
        wait_steps.build_other_leader_wait(scene),
        Pause(3, "the old leader is down"),
        faults.build_rollback_step(down, "the old leader is started"),
    ]


def handover_steps(scene: Scene) -> list[Step]:
    """Restart the leader, which passes leadership to a standby before it exits."""
    return [
        faults.build_restart_fault(scene, faults.MASTER, scene.leader, "the leading master is restarted"),
        wait_steps.build_other_leader_wait(scene),
    ]


def old_leader_returns_steps(scene: Scene) -> list[Step]:
    """Kill the leader, and restart it after another master has led for a few seconds."""
    down = faults.build_kill_and_keep_down_fault(
        scene, faults.MASTER, scene.leader, what="SIGKILL of the leading master, which is kept down"
    )
    return [
        down,
        wait_steps.build_other_leader_wait(scene),
        Pause(5, "the old leader is down"),
        faults.build_rollback_step(down, "the old leader is started"),
        wait_steps.build_standby_wait(scene.leader),
        Pause(5, "both masters are running"),
    ]


def hang_duration_s(scene: Scene) -> float:
    """Return how many seconds to keep the leader paused, so that its ZooKeeper session and its systemd watchdog both time out."""
    return max(float(scene.settings["session_s"]), float(scene.settings.get("watchdog_s", 0))) + MARGIN_S


def _build_hang_steps(scene: Scene, watched: bool) -> list[Step]:
    words = "SIGSTOP of the leading master" + ("" if watched else ", with WatchdogSec=0")
    fault = faults.build_hang_fault(scene, faults.MASTER, scene.leader, watched, words)
    return [
        fault,
        Pause(
            hang_duration_s(scene),
            "exceed the session timeout" + (" and the watchdog" if watched and scene.settings.get("watchdog_s") else ""),
        ),
        wait_steps.build_other_leader_wait(scene),
        faults.build_rollback_step(fault, "SIGCONT"),
        wait_steps.build_standby_wait(scene.leader),
        Pause(3, "both masters are running"),
    ]


def leader_hang_steps(scene: Scene) -> list[Step]:
    """Pause the leader until its ZooKeeper session expires, then resume it. systemd's watchdog may kill the paused process first."""
    return _build_hang_steps(scene, watched=True)


def hang_without_watchdog_steps(scene: Scene) -> list[Step]:
    """Pause the leader with its watchdog disabled, so that the same process resumes after another master has taken over."""
    return _build_hang_steps(scene, watched=False)


def _wait_for_executor_loss_steps(scene: Scene) -> list[Step]:
    """Wait until the executors on the leader's host are declared lost. Until then, their tasks block the test application's job."""
    if scene.leader not in scene.workers or len(scene.workers) == 1:
        return []
    return [wait_steps.build_job_or_submission_wait("jobs", 1, wait_steps.recovery_timeout_s(scene))]


def leader_power_cut_steps(scene: Scene) -> list[Step]:
    """Cut the power of the leader's host, and restore it after another master has taken over and jobs run again."""
    cut = faults.build_power_cut_fault(scene.leader, "the leading master's host loses power")
    return [
        cut,
        wait_steps.build_other_leader_wait(scene),
        *_wait_for_executor_loss_steps(scene),
        Pause(5, "the host is down"),
        faults.build_rollback_step(cut, "the host is switched on"),
    ]


def leader_partition_steps(scene: Scene) -> list[Step]:
    """Disconnect the leader from ZooKeeper and all other hosts for longer than its session timeout."""
    return _build_partition_steps(scene, with_server=False)


def partition_with_zookeeper_steps(scene: Scene) -> list[Step]:
    """Disconnect the leader's host, including its ZooKeeper server."""
    return _build_partition_steps(scene, with_server=True)


def _build_partition_steps(scene: Scene, with_server: bool) -> list[Step]:
    cut = faults.build_network_partition_fault(scene, scene.leader, with_server)
    return [
        cut,
        wait_steps.build_other_leader_wait(scene),
        Pause(float(scene.settings["session_s"]) + MARGIN_S, "the old leader stays disconnected"),
        *_wait_for_executor_loss_steps(scene),
        faults.build_rollback_step(cut, "the network is restored"),
        wait_steps.build_standby_wait(scene.leader),
    ]


def leader_disk_full_steps(scene: Scene) -> list[Step]:
    """Fill the leader's disk and kill the leader. Then kill each new leader in turn, until the master with the full disk leads again.

    A restarted master goes to the back of the election queue. The master with the full disk therefore leads again once every other master
    has been killed. The rollback frees the disk space and restarts that master, which causes one more leader change.
    """
    full = faults.build_disk_full_fault(scene, scene.leader)
    steps: list[Step] = [
        full,
        faults.build_kill_fault(scene, faults.MASTER, scene.leader, "SIGKILL of the leading master, which has no disk space"),
        wait_steps.build_other_leader_wait(scene),
        # Wait until the killed master is back as STANDBY. Otherwise the next kill could leave no master running.
        wait_steps.build_standby_wait(scene.leader, must=True),
    ]
    for name in scene.standbys:
        steps += [
            wait_steps.build_job_or_submission_wait("submissions", 1),  # The checks need an accepted submission after each leader change.
            faults.build_kill_fault(scene, faults.MASTER, name, "SIGKILL of the new leader"),
            wait_steps.build_other_leader_wait(scene, name),
            wait_steps.build_standby_wait(name, must=True),
        ]
    return [
        *steps,
        wait_steps.build_leader_wait(scene, scene.leader),
        wait_steps.build_worker_count_wait(scene, len(scene.workers)),
        Pause(6, "the master leads with a full disk"),
        wait_steps.build_job_or_submission_wait("submissions", 1),
        faults.build_rollback_step(full, "the disk space is freed and the master is restarted"),
        wait_steps.build_other_leader_wait(scene),
        wait_steps.build_standby_wait(scene.leader),
    ]
