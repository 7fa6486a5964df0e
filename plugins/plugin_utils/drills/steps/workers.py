"""Steps for the drills that kill, restart, power off or freeze workers. Times are in seconds. No I/O."""

from ....module_utils.drills.host import faults
from ....module_utils.drills.scene import Fault, Pause, Scene, Step
from . import before as steps_before
from . import waits as wait_steps


def choose_target_worker(scene: Scene) -> str:
    """Return the worker host on which to inject the fault.

    Use the worker named in the settings, if there is one. Otherwise prefer a host without a master, then a host with a standby.
    """
    if (named := scene.settings.get("worker")) in scene.workers:
        return str(named)
    ranked: list[str] = sorted(scene.workers, key=lambda name: (name == scene.leader, name in scene.masters, scene.workers.index(name)))
    return ranked[0]


def _build_worker_kill_fault(scene: Scene, host: str) -> Fault:
    what = "SIGKILL of all processes of a worker's unit, which is kept down"
    return faults.build_kill_and_keep_down_fault(scene, faults.WORKER, host, "all", what)


def _loss_detection_timeout_s(scene: Scene) -> float:
    """Return how long to wait for the leader to detect an unresponsive worker.

    The leader checks for dead workers once per worker timeout, so detection can take two worker timeouts.
    """
    return 2 * float(scene.settings["worker_timeout_s"]) + 20


def _wait_for_all_workers_steps(scene: Scene) -> list[Step]:
    return [wait_steps.build_worker_count_wait(scene, len(scene.workers)), Pause(3, "all workers are running")]


def _worker_outage_steps(scene: Scene, fault: Fault, undone: str) -> list[Step]:
    """Keep a worker down until the leader detects the loss and the executors have moved, then roll back the fault."""
    return [
        fault,
        wait_steps.build_worker_count_wait(scene, len(scene.workers) - 1, _loss_detection_timeout_s(scene)),
        wait_steps.build_executor_move_wait(scene, choose_target_worker(scene)),
        Pause(3, "the lost work runs on other workers"),
        faults.build_rollback_step(fault, undone),
        *_wait_for_all_workers_steps(scene),
    ]


def worker_kill_steps(scene: Scene) -> list[Step]:
    """Kill a worker with its executors and drivers, and keep it down until its work has moved."""
    return _worker_outage_steps(scene, _build_worker_kill_fault(scene, choose_target_worker(scene)), "the worker is started")


def worker_restart_steps(scene: Scene) -> list[Step]:
    """Restart a worker with systemctl."""
    return [
        faults.build_restart_fault(scene, faults.WORKER, choose_target_worker(scene), "a worker is restarted"),
        *_wait_for_all_workers_steps(scene),
    ]


def main_process_kill_steps(scene: Scene) -> list[Step]:
    """Kill only the worker's main process. systemd restarts it."""
    return [
        faults.build_kill_fault(scene, faults.WORKER, choose_target_worker(scene), "SIGKILL of a worker's main process"),
        Pause(5, "systemd restarts the worker"),
        *_wait_for_all_workers_steps(scene),
    ]


def worker_power_cut_steps(scene: Scene) -> list[Step]:
    """Cut the power of a worker's host, and restore it after the leader detects the loss."""
    return _worker_outage_steps(
        scene, faults.build_power_cut_fault(choose_target_worker(scene), "a worker's host loses power"), "the host is switched on"
    )


def worker_freeze_steps(scene: Scene) -> list[Step]:
    """Freeze a worker's host, and resume it after the leader detects the loss."""
    return _worker_outage_steps(scene, faults.build_host_freeze_fault(choose_target_worker(scene)), "the host is resumed")


def leader_and_worker_loss_steps(scene: Scene) -> list[Step]:
    """Kill the leader and a worker together, and keep the worker down.

    The drill tests whether the new leader detects the dead worker, so the old leader must not detect it first. The worker is therefore
    paused, which keeps its connections open, and is killed only after the leader.
    """
    host = choose_target_worker(scene)
    silent = faults.build_hang_fault(scene, faults.WORKER, host, what="SIGSTOP of all processes of a worker's unit", whom="all")
    down = _build_worker_kill_fault(scene, host)
    return [
        silent,
        faults.build_kill_fault(scene, faults.MASTER, scene.leader, "SIGKILL of the leading master"),
        down,
        wait_steps.build_other_leader_wait(scene),
        wait_steps.build_standby_wait(scene.leader),
        wait_steps.build_worker_count_wait(scene, len(scene.workers) - 1, _loss_detection_timeout_s(scene)),
        wait_steps.build_executor_move_wait(scene, host),
        faults.build_rollback_step(silent, "SIGCONT"),
        faults.build_rollback_step(down, "the worker is started"),
        *_wait_for_all_workers_steps(scene),
    ]


def kill_all_but_standby_steps(scene: Scene) -> list[Step]:
    """Kill the leader and all workers. After a standby has taken over, restart the workers and then the old leader."""
    leader = faults.build_kill_and_keep_down_fault(
        scene, faults.MASTER, scene.leader, what="SIGKILL of the leading master, which is kept down"
    )
    down = [_build_worker_kill_fault(scene, name) for name in scene.workers]
    return [
        leader,
        *down,
        wait_steps.build_other_leader_wait(scene),
        Pause(10, "the leader has no workers"),
        *(faults.build_rollback_step(one, "the worker is started") for one in down),
        wait_steps.build_worker_count_wait(scene, len(scene.workers)),
        faults.build_rollback_step(leader, "the old leader is started"),
        wait_steps.build_standby_wait(scene.leader),
        Pause(3, "the cluster has recovered"),
    ]


# --- Setup steps, and the hosts on which each fault kills executors ---


def leaders_off_target_host_steps(scene: Scene) -> list[Step]:
    """Return steps that move the Spark leader and the ZooKeeper leader off the target worker's host."""
    host = choose_target_worker(scene)
    if host == scene.leader:
        return [*steps_before.leader_move_steps(scene, scene.standbys[0])]
    return [*steps_before.zookeeper_leader_off_host_steps(scene, host)]


def target_worker_hosts(scene: Scene) -> tuple[str, ...]:
    """Return the target worker, for faults that kill its executors and drivers."""
    return (choose_target_worker(scene),)


def target_worker_if_apache(scene: Scene) -> tuple[str, ...]:
    """Return the hosts that lose their executors when only the worker daemon stops.

    With the Apache daemons, this is the target worker, because executors exit with their worker. With sparkd, executors keep running.
    """
    return (choose_target_worker(scene),) if scene.daemons == "apache" else ()


def all_worker_hosts(scene: Scene) -> tuple[str, ...]:
    """Return all workers."""
    return tuple(scene.workers)


def all_workers_if_apache(scene: Scene) -> tuple[str, ...]:
    """Return the hosts that lose their executors when the master moves to another host.

    Apache workers get the master URL on their command line, so they must all restart. With sparkd, no executors are lost.
    """
    return tuple(scene.workers) if scene.daemons == "apache" else ()


def leader_host_if_worker(scene: Scene) -> tuple[str, ...]:
    """Return the leader's host if it also runs a worker."""
    return tuple(name for name in scene.workers if name == scene.leader)
