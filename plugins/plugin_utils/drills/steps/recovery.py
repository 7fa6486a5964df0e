"""Steps for the drills with a single master in recovery mode FILESYSTEM or NONE. Times are in seconds. No I/O."""

from dataclasses import replace

from ....module_utils.drills.host import faults
from ....module_utils.drills.scene import Pause, Run, Scene, Site, Step
from . import waits as wait_steps

#: How long the drill no_recovery keeps the master down, in seconds. Running applications must keep working during that time.
DEAD_S = 20.0
#: The drill kills the master and runs site.yml twice, to move the master to another host and back. A safety timer restarts the killed
#: master after this many seconds. If the timer fired before both runs had finished, two masters could use the recovery directory at once.
MOVED_FOR_S = 1800
#: The inventory files with the master on the other host (MOVED) and on its original host (AS_IT_WAS). Both are in the same directory.
MOVED, AS_IT_WAS = "moved.yml", "hosts.yml"


def _list_recovery_directory_step(scene: Scene, when: str) -> Run:
    """Return a step that lists the recovery directory, with one JSON line per file."""
    name = f"directory-{when}"
    directory, out = str(scene.settings["recovery_directory"]), f"{scene.settings['drill_dir']}/{name}.jsonl"
    find = ("find", directory, "-mindepth", "1", "-maxdepth", "2", "-printf", '{"kind":"file","name":"%P","bytes":%s}\\n')
    save = 'LC_ALL=C sort | head -n 2000 >"$out"'
    if scene.settings.get("secure"):
        return Run(name, faults.shell_command(f"out=$1; {save}", out), what="list the recovery directory", master_argv=find)
    return Run(name, faults.shell_command(f'out=$1; shift; "$@" | {save}', out, *find), what="list the recovery directory")


def _start_word_count_steps(scene: Scene) -> list[Step]:
    """Return steps that start a word count in a spark-shell and wait until it is about halfway done."""
    directory = scene.settings["drill_dir"]
    halfway = (
        *scene.python_command,
        f"{directory}/work.py",
        "halfway",
        "--part=0.4",
        "--timeout-s=170",
        f"--out={directory}/wordcount.jsonl",
        "--key=none",
    )
    return [
        _list_recovery_directory_step(scene, "before"),
        Run("wordcount", tuple(scene.settings["wordcount"]), background=True, timeout_s=600, what="start a word count in a spark-shell"),
        Run("halfway", halfway, may_fail=False, what="wait until the word count is halfway done"),
    ]


def _finish_word_count_steps(scene: Scene) -> list[Step]:
    """Return steps that wait for the word count to finish and list the recovery directory again."""
    ended = 'until grep -Eq "\\"kind\\": *\\"(wordcount|lost)\\"" "$1"; do sleep 0.5; done'
    return [
        Run(
            "counted",
            faults.shell_command(ended, f"{scene.settings['drill_dir']}/wordcount.jsonl"),
            timeout_s=240,
            what="wait for the word count to finish",
        ),
        _list_recovery_directory_step(scene, "after"),
    ]


def filesystem_restart_steps(scene: Scene) -> list[Step]:
    """Kill the only master during a word count. systemd restarts it."""
    return [
        *_start_word_count_steps(scene),
        faults.build_kill_fault(scene, faults.MASTER, scene.leader, "SIGKILL of the only master"),
        Pause(2, "the process is gone"),
        wait_steps.build_leader_wait(scene, scene.leader),
        wait_steps.build_worker_count_wait(scene, len(scene.workers)),
        *_finish_word_count_steps(scene),
    ]


def filesystem_stop_steps(scene: Scene) -> list[Step]:
    """Run stop-master.sh and then start-master.sh during a word count."""
    sbin = f"{scene.settings['spark_home']}/sbin"
    down = faults.build_stop_fault(scene, faults.MASTER, scene.leader, "the only master is stopped by stop-master.sh")
    # stop-master.sh does not stop a master that has active drivers, and the drill's own drivers are active.
    # SPARK_HA_ACCEPT_DRIVER_LOSS disables that check. The drill has already checked for other users' drivers.
    stop = ("env", "SPARK_HA_ACCEPT_DRIVER_LOSS=1", f"{sbin}/stop-master.sh")
    down = replace(down, inject=(stop,), undo=((f"{sbin}/start-master.sh",), *down.undo), after_s=faults.SOON_S)
    return [
        *_start_word_count_steps(scene),
        down,
        Pause(5, "there is no master"),
        faults.build_rollback_step(down, "the master is started by start-master.sh"),
        wait_steps.build_leader_wait(scene, scene.leader),
        wait_steps.build_worker_count_wait(scene, len(scene.workers)),
        *_finish_word_count_steps(scene),
    ]


def move_master_to_other_host_steps(scene: Scene) -> list[Step]:
    """Kill the only master, and run site.yml to deploy the master on the other host that shares the recovery directory."""
    down = faults.build_kill_and_keep_down_fault(
        scene, faults.MASTER, scene.leader, what="SIGKILL of the only master, which is not restarted on this host"
    )
    return [
        *_start_word_count_steps(scene),
        replace(down, after_s=MOVED_FOR_S),
        Pause(3, "there is no master"),
        Site(MOVED, AS_IT_WAS, "run site.yml to move the master to the other host"),
        wait_steps.build_leader_wait(scene, str(scene.settings["moved_to"])),
        wait_steps.build_worker_count_wait(scene, len(scene.workers)),
        *_finish_word_count_steps(scene),
    ]


def kill_without_recovery_steps(scene: Scene) -> list[Step]:
    """Kill the only master in recovery mode NONE, and keep it down while the drill observes the effects."""
    down = faults.build_kill_and_keep_down_fault(
        scene, faults.MASTER, scene.leader, what="SIGKILL of the only master, which systemd does not start again"
    )
    return [down, wait_steps.build_no_leader_wait(5), Pause(DEAD_S, "there is no master; applications keep running")]
