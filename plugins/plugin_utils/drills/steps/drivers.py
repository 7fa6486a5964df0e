"""Steps for the drills with supervised drivers, queued drivers and submissions during an outage. No I/O.

The script work.py submits the drivers, and records their IDs and final states. Each work.py command blocks until it is complete.
"""

from dataclasses import replace

from ....module_utils.drills.host import faults
from ....module_utils.drills.scene import Fault, Pause, Refusal, Run, Scene, Step
from . import waits as wait_steps
from .masters import faults_that_kill_all_masters

#: How long drivers are submitted in the submissions_during_outage drill, in seconds. The masters restart halfway through.
OUTAGE_S = 20
#: How long the supervised driver runs, in seconds. The drill first causes a failover, then searches for the driver's worker and kills that
#: worker. The driver must still be running at that point.
SUPERVISED_S = 60.0
#: The maximum number of workers that the drill can fill with placeholder drivers, which force later drivers to wait in the queue.
BLOCKERS_MAX = 64


def driver_workload_command(scene: Scene, command: str, *options: str) -> tuple[str, ...]:
    """Return the command line for a work.py command on the observer host."""
    of = scene.settings
    return (
        *scene.python_command,
        f"{of['drill_dir']}/work.py",
        command,
        f"--out={of['work_file']}",
        f"--key={of['key']}",
        f"--cluster={of['cluster_file']}",
        *options,
    )


#: A shell script that waits until the driver with the key $1 has logged its second start in the file $2. The first start fails on purpose.
#: A master reports RUNNING before the driver's program has started, so its state cannot be used.
_SECOND_START = r"""
for _ in $(seq 45); do
  [ "$(grep -c -- "\"event\":\"start\",\"id\":\"$1\"" "$2")" -ge 2 ] && break
  sleep 1
done
"""
#: A shell script that creates a marker file ($4) if the drill's driver runs on this host, and then waits for the second start. It searches
#: for the driver's unique key in the command lines of all processes, and in the log of starts.
_FOUND = r"""
echo "$3"
pgrep -f -- "$1" >/dev/null || grep -qs -- "\"id\":\"$1\"" "$2" || exit 0
: >"$4"
"""
#: A shell script that waits up to 10 s for the driver's process on this host, and then for the second start.
_BEGUN = r"""
echo "$3"
for _ in $(seq 10); do
  pgrep -f -- "$1" >/dev/null && here=yes && break
  sleep 1
done
[ -n "$here" ] || exit 0
"""
#: The marker file. It is under /run, so a reboot removes it.
_HERE = "/run/spark-ha-drill-here"


def _pgrep_pattern(mark: str) -> str:
    """Return a pgrep pattern that matches `mark`, such as "[k]ey" for "key". The brackets keep pgrep from matching the calling shell."""
    return f"[{mark[0]}]{mark[1:]}"


def _wait_for_driver_restart_step(scene: Scene, host: str, mark: str) -> Fault:
    """Return a step that waits until the supervised driver has been restarted once. It does nothing if the driver is not on `host`.

    The step injects no fault. It has the type Fault because only that step type can run commands on an arbitrary host.
    """
    wait = faults.shell_command(_BEGUN + _SECOND_START, _pgrep_pattern(mark), str(scene.settings.get("ran_file", "")), faults.NOT_HERE)
    what = "wait for the supervised driver's second attempt"
    return Fault(faults.fault_name("begun-worker", host), host, what, (wait,), (("true",),), unit=scene.systemd_unit_name(faults.WORKER))


def _mark_driver_host_step(scene: Scene, host: str, mark: str) -> Fault:
    """Return a step that creates a marker file on `host` if the supervised driver runs there. Despite its type, it injects no fault.

    These steps must run on all workers before any worker is killed. Otherwise the restarted driver could be found on a second host.
    """
    search = _pgrep_pattern(mark)
    ask = faults.shell_command(_FOUND + _SECOND_START, search, str(scene.settings.get("ran_file", "")), faults.NOT_HERE, _HERE)
    forget = ("rm", "-f", _HERE)
    what = "find the worker that runs the driver"
    return Fault(faults.fault_name("found-worker", host), host, what, (ask,), (forget,), unit=scene.systemd_unit_name(faults.WORKER))


def _limit_fault_to_driver_host(fault: Fault) -> Fault:
    """Return a copy of the fault that takes effect only on a host with the marker file _HERE.

    The drill must kill the worker that runs a certain driver, but that worker is unknown during planning. The fault is therefore planned
    for every worker, and an earlier step creates the marker file on the driver's host.
    """
    guard = 'here=$1; said=$2; shift 2; [ -e "$here" ] || { echo "$said"; exit 0; }; exec "$@"'
    return replace(fault, inject=tuple(faults.shell_command(guard, _HERE, faults.NOT_HERE, *command) for command in fault.inject))


def supervised_driver_steps(scene: Scene) -> list[Step]:
    """Kill the leader, then kill the worker that runs a supervised driver. The driver must restart on another worker."""
    what = "SIGKILL of all processes of the supervised driver's worker, which is kept down"
    # This is the key that work.py gives the driver. It appears in the driver's command line.
    mark = f"{scene.settings['key']}-supervised-1"
    down = [
        _limit_fault_to_driver_host(faults.build_kill_and_keep_down_fault(scene, faults.WORKER, name, "all", what))
        for name in scene.workers
    ]
    submit = driver_workload_command(scene, "supervise", f"--work-s={SUPERVISED_S:g}")
    return [
        Run("supervise", submit, may_fail=False, what="submit a supervised driver"),
        *(_wait_for_driver_restart_step(scene, name, mark) for name in (scene.workers if scene.daemons == "apache" else ())),
        faults.build_kill_fault(scene, faults.MASTER, scene.leader, "SIGKILL of the leading master"),
        wait_steps.build_other_leader_wait(scene),
        *(_mark_driver_host_step(scene, name, mark) for name in scene.workers),
        *down,
        Run("wait", driver_workload_command(scene, "wait", "--timeout-s=200"), timeout_s=240, what="wait for all submissions to finish"),
        *(faults.build_rollback_step(one, "the worker is started") for one in down),
        wait_steps.build_worker_count_wait(scene, len(scene.workers)),
        wait_steps.build_standby_wait(scene.leader),
        Pause(3, "the cluster has recovered"),
    ]


def submissions_during_outage_steps(scene: Scene) -> list[Step]:
    """Submit drivers while all masters are down. The masters return before the clients time out."""
    down = faults_that_kill_all_masters(scene)
    return [
        *down,
        Run(
            "outage",
            driver_workload_command(scene, "outage", f"--seconds={OUTAGE_S}"),
            background=True,
            timeout_s=300,
            what="start submitting drivers",
        ),
        Pause(OUTAGE_S / 2, "drivers are submitted during the outage"),
        *(faults.build_rollback_step(one, "the master is started") for one in down),
        wait_steps.build_leader_wait(scene),
        wait_steps.build_worker_count_wait(scene, len(scene.workers)),
        Pause(OUTAGE_S / 2, "the pending submissions are accepted"),
        Run("wait", driver_workload_command(scene, "wait", "--timeout-s=200"), timeout_s=240, what="wait for all submissions to finish"),
    ]


def queued_drivers_survive_steps(scene: Scene) -> list[Step]:
    """Kill the leader while drivers are queued, then free capacity. Raise Refusal if there are too many workers to fill."""
    if len(scene.workers) > BLOCKERS_MAX:
        raise Refusal(f"the cluster has {len(scene.workers)} workers; the drill can fill at most {BLOCKERS_MAX}, with one driver each")
    return [
        Run("queue", driver_workload_command(scene, "queue"), may_fail=False, what="fill all workers and queue drivers"),
        faults.build_kill_fault(scene, faults.MASTER, scene.leader, "SIGKILL of the leading master"),
        wait_steps.build_other_leader_wait(scene),
        wait_steps.build_worker_count_wait(scene, len(scene.workers)),
        Run(
            "release",
            driver_workload_command(scene, "release", "--timeout-s=200"),
            timeout_s=240,
            what="free capacity for the queued drivers",
        ),
        wait_steps.build_standby_wait(scene.leader),
    ]
