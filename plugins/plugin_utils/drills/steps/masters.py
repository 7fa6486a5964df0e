"""Steps for the drills that kill a standby, several masters or the only master. Times are in seconds. No I/O."""

from dataclasses import replace

from ....module_utils.drills.host import faults
from ....module_utils.drills.scene import LEADER, Fault, Look, Pause, Scene, Step, Wait
from . import waits as wait_steps

#: The number of kills in rolling_outage and in single_master_restart, respectively.
ROUNDS = 3
RESTARTS = 2


def standby_kill_steps(scene: Scene) -> list[Step]:
    """Kill a standby. The leader must not be affected."""
    host = scene.standbys[0]
    return [
        faults.build_kill_fault(scene, faults.MASTER, host, "SIGKILL of a standby master"),
        Pause(5, "allow time for the dead standby to be removed from the election"),
        wait_steps.build_standby_wait(host),
    ]


def rolling_outage_steps(scene: Scene) -> list[Step]:
    """Kill the current leader three times. Each killed master restarts after another master takes over."""
    steps: list[Step] = []
    for turn in range(1, ROUNDS + 1):
        what = f"SIGKILL of the leading master, {turn} of {ROUNDS}, which is kept down"
        # Fault names must be unique and normally include the host name. Here the host is the placeholder LEADER, which is resolved only
        # when the step runs. The round number makes the name unique instead.
        down = replace(faults.build_kill_and_keep_down_fault(scene, faults.MASTER, LEADER, what=what), name=f"rolling-{turn}")
        steps += [
            Look(),
            down,
            wait_steps.build_other_leader_wait(scene, LEADER),
            Pause(5, "two masters are left"),
            faults.build_rollback_step(down, "the killed master is started"),
            # Wait for the master to return. Otherwise a later round could kill the last master.
            Wait("status", wait_steps.START_S, {"host": LEADER, "status": "STANDBY"}, must=True),
            wait_steps.build_job_or_submission_wait("submissions", 1),  # The checks need an accepted submission after each leader change.
        ]
    return steps


def faults_that_kill_all_masters(scene: Scene) -> list[Fault]:
    """Return faults that kill all masters. The standbys are killed first, so that none of them takes over."""
    return [
        faults.build_kill_and_keep_down_fault(
            scene, faults.MASTER, name, what=f"SIGKILL of the master on {name}, which is kept down", after_s=faults.SOON_S
        )
        for name in (*(name for name in scene.masters if name != scene.leader), scene.leader)
    ]


def all_masters_down_steps(scene: Scene) -> list[Step]:
    """Kill all masters and restart them after 10 s."""
    down = faults_that_kill_all_masters(scene)
    return [
        *down,
        Pause(10, "there is no master"),
        *(faults.build_rollback_step(one, "the master is started") for one in down),
        wait_steps.build_leader_wait(scene),
    ]


def single_master_restart_steps(scene: Scene) -> list[Step]:
    """Kill the only master twice. systemd restarts it."""
    steps: list[Step] = []
    for turn in range(1, RESTARTS + 1):
        down = faults.build_kill_fault(scene, faults.MASTER, scene.leader, f"SIGKILL of the only master, {turn} of {RESTARTS}")
        steps += [
            replace(down, name=f"{down.name[:60]}-{turn}"),
            # Right after the kill, the latest poll may still show the master as ALIVE. Pause first, so that the next step does not mistake
            # that poll for a recovery.
            Pause(2, "the process is gone"),
            wait_steps.build_leader_wait(scene, scene.leader),
            wait_steps.build_worker_count_wait(scene, len(scene.workers)),
            wait_steps.build_job_or_submission_wait("submissions", 1),  # The checks need an accepted submission after each restart.
            Pause(3, "the master leads again"),
        ]
    return steps
