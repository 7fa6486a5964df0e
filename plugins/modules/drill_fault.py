#!/usr/bin/python
"""Inject a fault after starting a timer that will roll it back, or roll back the faults of a drill."""

from __future__ import annotations

DOCUMENTATION = r"""
module: drill_fault
short_description: Inject a fault after arming its rollback, or roll back drill faults
description:
  - O(state=injected) first writes a rollback script and starts its timer, so that the fault is rolled back even if the controller dies.
    If that fails, no fault is injected. It then runs the O(inject) commands in order, and rolls back immediately if one fails.
  - O(state=undone) rolls back one fault.
  - O(state=healed) rolls back all faults, newest first, and stops all drill units. It changes nothing on a clean host.
  - The rollback scripts (C(undo-NAME.sh)) and their journal (C(journal.jsonl)) are stored in O(directory) with the suffix C(.faults).
    Only the user that runs this module, normally root, can write there, because that user runs the scripts. O(directory) itself may belong
    to the Spark user.
options:
  state:
    description: Whether to inject a fault, roll back one fault, or roll back all faults.
    type: str
    choices: [injected, undone, healed]
    required: true
  name:
    description: Name of the fault, unique on the host. It may contain a-z, 0-9, C(_) and C(-).
    type: str
    default: ""
  drill:
    description: Name of the drill, for the journal.
    type: str
    default: drill
  inject:
    description:
      - Commands that inject the fault, each as a list of arguments. The last command causes the fault, and the earlier commands prepare it.
        Name any unit that they start C(spark-ha-drill-fault-*), so that the cleanup stops it before the rollback.
    type: list
    elements: raw
    default: []
  undo:
    description: Commands that roll back the fault, each as a list of arguments. They must be safe to run when the fault is not active.
    type: list
    elements: raw
    default: []
  after_s:
    description: Seconds after which the timer rolls back the fault.
    type: int
    default: 120
  unit:
    description: The target unit. The module returns the PID of its main process.
    type: str
    default: ""
  directory:
    description: Absolute path of the drill directory.
    type: path
    default: /var/lib/spark-ha-drill
  timer:
    description:
      - The type of rollback timer. V(systemd) uses a systemd timer. V(process) uses a detached process, for machines without systemd as
        PID 1. With V(process), the cleanup does not stop any units.
    type: str
    choices: [systemd, process]
    default: systemd
  leftovers:
    description: With O(state=healed), treat all faults as leftovers of an earlier drill.
    type: bool
    default: false
  keep:
    description: With O(state=healed), units that are not stopped.
    type: list
    elements: str
    default: []
author: spark-ha contributors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Kill the leading master
  drill_fault:
    state: injected
    name: leader_kill
    drill: leader_kill
    unit: spark-master.service
    inject:
      - [systemctl, kill, --signal=KILL, --kill-who=main, spark-master.service]
    undo:
      - [systemctl, start, spark-master.service]

- name: Roll back the fault
  drill_fault:
    state: undone
    name: leader_kill

- name: Roll back the faults of an interrupted drill
  drill_fault:
    state: healed
    leftovers: true
"""

RETURN = r"""
pid:
  description: PID of the unit's main process before the fault, or 0 if no unit was given or the unit was not running.
  type: int
  returned: injected
at:
  description: Start time of the last O(inject) command or of the rollback, in seconds since the epoch on this host.
  type: float
  returned: injected or undone
took_s:
  description: Seconds that the last command of O(inject) took.
  type: float
  returned: injected
hit:
  description: False if the last O(inject) command reported that its target is not on this host.
  type: bool
  returned: injected
by:
  description: What triggered the rollback, one of C(drill), C(timer), C(next drill) and C(hand).
  type: str
  returned: undone
healed:
  description: The faults that were rolled back and the drill units that were stopped.
  type: list
  elements: str
  returned: healed
interrupted:
  description:
    - With O(leftovers), a description of each fault of an interrupted drill. Otherwise, a description of each fault that the timer rolled
      back before the drill did.
  type: list
  elements: str
  returned: healed
not_healed:
  description: The rollbacks that failed, each with instructions for a manual fix.
  type: list
  elements: str
  returned: healed
"""

import os
import shlex
import signal
import subprocess
import time
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule

from ansible_collections.spark_ha.standalone.plugins.module_utils import procfs
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host import rollback
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.commands import call_ignoring_errors, run
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.faults import NOT_HERE
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.rollback import FaultError
from ansible_collections.spark_ha.standalone.plugins.module_utils.drills.host.rollback_files import Store

#: The timeout in seconds for stopping systemd units, and for running one rollback script. It is long because the unit that submits test
#: drivers waits for its pending requests before it exits.
STOP_S = 120
POLL_S = 0.1


def find_rollback_processes(script: Path) -> dict[int, str]:
    """Return the processes that are running a rollback script, as a mapping from PID to the script's first argument.

    The argument is "after" if the process is only sleeping until the rollback is due. Any other value means that the rollback has begun.
    """
    found = {}
    for process in procfs.process_directories():
        words = procfs.read_proc_file(process / "cmdline", 4096).decode("utf-8", "replace").split("\0")
        try:
            if words[:2] == ["/bin/sh", str(script)] and process.stat().st_uid == os.geteuid():
                found[int(process.name)] = words[2]
        except OSError:
            continue  # The process has exited.
    return found


def select_active_units(units: list[str]) -> list[str]:
    """Return the units that are neither inactive nor failed."""
    states = {unit: run("systemctl", "show", "--property=ActiveState", "--value", unit).strip() for unit in units}
    return [unit for unit, state in states.items() if state not in ("inactive", "failed", "")]


def stop_active_units(units: list[str]) -> None:
    """Stop any of the units that are active."""
    if running := select_active_units(units):
        run("systemctl", "stop", *running, timeout_s=STOP_S)


class Timer:
    """A timer that rolls back a fault if the drill does not."""

    def __init__(self, kind: str) -> None:
        self.systemd = kind == "systemd"

    def start_rollback_timer(self, fault: str, drill: str, script: Path, after_s: int) -> None:
        """Start the timer. Raises FaultError."""
        if self.systemd:
            name = rollback.rollback_unit_name(fault)
            options = [f"--unit={name}", "--collect", f"--on-active={after_s}", "--timer-property=AccuracySec=100ms"]
            run("systemd-run", *options, f"--description=Roll back fault {fault} of drill {drill}", "/bin/sh", str(script), rollback.TIMER)
            return
        silent = subprocess.DEVNULL
        command = ["/bin/sh", str(script), "after", str(after_s)]
        try:
            process = subprocess.Popen(command, stdin=silent, stdout=silent, stderr=silent, start_new_session=True, cwd="/")
        except OSError as error:
            raise FaultError(f"{shlex.join(command)}: {error.strerror or error}") from None
        time.sleep(POLL_S)
        if process.poll() is not None:
            raise FaultError(f"{shlex.join(command)} exited immediately")

    def cancel_rollback_timer(self, fault: str, script: Path) -> None:
        """Cancel the timer, and wait for any rollback in progress. Raise FaultError if that rollback does not finish in time."""
        if self.systemd:
            # Ignore a failure to stop the timer. The rollback script is deleted once it has run, so a timer that fires later does nothing.
            call_ignoring_errors(lambda: stop_active_units([f"{rollback.rollback_unit_name(fault)}.timer"]))
        for pid, argument in find_rollback_processes(script).items():
            if argument == "after":
                try:
                    os.killpg(pid, signal.SIGKILL)
                except ProcessLookupError:
                    continue
        until = time.monotonic() + STOP_S
        while left := [pid for pid, argument in find_rollback_processes(script).items() if argument != "after"]:
            if time.monotonic() > until:
                raise FaultError(f"process {left[0]} has been running the rollback for more than {STOP_S} s")
            time.sleep(POLL_S)


def roll_back_fault(store: Store, timer: Timer, fault: str, by: str) -> bool:
    """Roll back a fault and return whether it was still active. Raise FaultError with manual instructions on failure."""
    script = store.script_path(fault)
    try:
        timer.cancel_rollback_timer(fault, script)
        if not script.exists():
            return False
        run("/bin/sh", str(script), by, timeout_s=STOP_S)
    except FaultError as error:
        raise FaultError(
            f"the fault {fault} was not rolled back. Run on this host as root: sh {shlex.quote(str(script))} ({error})"
        ) from None
    return True


def inject_fault(module: AnsibleModule, store: Store, timer: Timer) -> None:
    """Start the timer that will roll back the fault, then inject the fault."""
    want = module.params
    fault = rollback.validate_fault_or_drill_name("name", want["name"])
    drill = rollback.validate_fault_or_drill_name("drill", want["drill"])
    commands, undo_commands = (rollback.validate_commands(what, want[what]) for what in ("inject", "undo"))
    after_s = rollback.validate_timer_delay(want["after_s"])
    if not commands:
        raise FaultError(f"the fault {fault} injects nothing")
    if store.verify_directory_if_present() and fault in store.list_pending_faults():
        raise FaultError(f"the fault {fault} is still active: roll it back first (state undone or healed). No fault was injected")
    if module.check_mode:
        module.exit_json(changed=True, pid=0, at=time.time(), took_s=0.0)
    store.create_directory()
    script = store.write_script(
        fault, rollback.build_rollback_script(fault, drill, undo_commands, str(store.script_path(fault)), str(store.journal))
    )
    try:
        pid = run("systemctl", "show", "--property=MainPID", "--value", want["unit"]).strip() if want["unit"] else "0"
        timer.start_rollback_timer(fault, drill, script, after_s)
        store.append_to_journal("armed", fault=fault, drill=drill, after_s=after_s, timer=want["timer"])
    except (FaultError, OSError) as error:
        remove_rollback_timer_and_script(store, timer, fault)
        raise FaultError(f"the rollback of the fault {fault} could not be armed, so no fault was injected: {error}") from None
    try:
        for command in commands:
            at = time.time()
            output = run(*command)
        took_s = time.time() - at
        store.append_to_journal("injected", fault=fault, drill=drill, pid=int(pid or 0))
    except (FaultError, OSError) as error:
        why = str(error)[:500]
        call_ignoring_errors(lambda: store.append_to_journal("failed", fault=fault, drill=drill, why=why))
        try:
            roll_back_fault(store, timer, fault, rollback.DRILL)
        except (FaultError, OSError) as worse:
            raise FaultError(f"the fault {fault} could not be fully injected: {error}. The rollback also failed: {worse}") from None
        raise FaultError(f"the fault {fault} could not be fully injected and was rolled back: {error}") from None
    module.exit_json(changed=True, pid=int(pid or 0), at=at, took_s=took_s, hit=NOT_HERE not in output)


def remove_rollback_timer_and_script(store: Store, timer: Timer, fault: str) -> None:
    """Remove the timer and the rollback script of a fault that was never injected."""
    call_ignoring_errors(lambda: timer.cancel_rollback_timer(fault, store.script_path(fault)))
    store.script_path(fault).unlink(missing_ok=True)


def roll_back_requested_fault(module: AnsibleModule, store: Store, timer: Timer) -> None:
    """Roll back one fault. Succeed if it was already rolled back, and fail if it was never injected."""
    fault = rollback.validate_fault_or_drill_name("name", module.params["name"])
    there = store.verify_directory_if_present()
    # The drill measures recovery from this time. Read the clock before the rollback, so that the recovery includes the unit's startup.
    begin = time.time()
    if there and fault in store.list_pending_faults() and (module.check_mode or roll_back_fault(store, timer, fault, rollback.DRILL)):
        module.exit_json(changed=True, by=rollback.DRILL, at=begin)
    known = [course for course in rollback.fault_records(store.read_journal() if there else []) if course.fault == fault]
    if not known and not module.check_mode:
        raise FaultError(f"no fault named {fault} was injected on this host")
    module.exit_json(changed=False, by=known[-1].by if known else "", at=(known[-1].undone_s or 0.0) if known else 0.0)


def list_drill_units() -> list[str]:
    """Return the drill units that systemd has loaded."""
    pattern = f"{rollback.PREFIX}-*"
    listed = run("systemctl", "list-units", "--all", "--plain", "--no-legend", f"{pattern}.service", f"{pattern}.timer")
    return [row.split()[0] for row in listed.splitlines() if row.strip()]


def stop_units_and_list_failures(units: list[str]) -> list[str]:
    """Stop units, and return manual instructions for each unit that is still running."""
    call_ignoring_errors(lambda: stop_active_units(units))
    if units:
        call_ignoring_errors(lambda: run("systemctl", "reset-failed", *units))
    return [
        f"{unit} could not be stopped. Run on this host as root: systemctl kill --signal=KILL {unit}" for unit in select_active_units(units)
    ]


def clean_up_all_faults(module: AnsibleModule, store: Store, timer: Timer) -> None:
    """Roll back all faults and stop all drill units. Report each failure with manual instructions."""
    want = module.params
    there = store.verify_directory_if_present()
    faults = store.list_pending_faults() if there else []
    timers, breaking, others = rollback.units_to_stop(list_drill_units() if timer.systemd else [], want["keep"])
    if module.check_mode:
        interrupted = rollback.describe_interrupted_faults(store.read_journal(), want["leftovers"]) if there else []
        units = timers + breaking + others
        module.exit_json(changed=bool(faults or units), healed=[*faults, *units], interrupted=interrupted, not_healed=[])
    healed: list[str] = []
    failed = stop_units_and_list_failures(breaking)
    for fault in faults:
        try:
            if roll_back_fault(store, timer, fault, rollback.NEXT_DRILL if want["leftovers"] else rollback.DRILL):
                healed.append(fault)
        except (FaultError, OSError) as error:
            failed.append(str(error))
    # The rollback scripts have run, so stop any timers that are left, and the drill's other units, such as its test applications.
    rest = sorted(set(timers) & set(list_drill_units())) if timers else []
    failed += stop_units_and_list_failures(rest + others)
    healed += breaking + rest + others
    entries = store.read_journal() if there else []
    interrupted = rollback.describe_interrupted_faults(entries, want["leftovers"])
    if failed:
        text = "; ".join(failed)
        module.fail_json(msg=f"the cleanup failed: {text}", changed=bool(healed), healed=healed, interrupted=interrupted, not_healed=failed)
    if rollback.entries_since_last_cleanup(entries):
        store.append_to_journal("healed", by=rollback.NEXT_DRILL if want["leftovers"] else rollback.DRILL)
        store.trim_journal()
    module.exit_json(changed=bool(healed), healed=healed, interrupted=interrupted, not_healed=[])


def main() -> None:
    """Run the operation that `state` selects."""
    module = AnsibleModule(
        argument_spec={
            "state": {"type": "str", "choices": ["injected", "undone", "healed"], "required": True},
            "name": {"type": "str", "default": ""},
            "drill": {"type": "str", "default": "drill"},
            "inject": {"type": "list", "elements": "raw", "default": []},
            "undo": {"type": "list", "elements": "raw", "default": []},
            "after_s": {"type": "int", "default": 120},
            "unit": {"type": "str", "default": ""},
            "directory": {"type": "path", "default": "/var/lib/spark-ha-drill"},
            "timer": {"type": "str", "choices": ["systemd", "process"], "default": "systemd"},
            "leftovers": {"type": "bool", "default": False},
            "keep": {"type": "list", "elements": "str", "default": []},
        },
        supports_check_mode=True,
    )
    os.environ["PATH"] = f"{os.environ.get('PATH', '/usr/bin:/bin')}:/usr/sbin:/sbin"
    os.environ["LC_ALL"] = "C"
    do = {"injected": inject_fault, "undone": roll_back_requested_fault, "healed": clean_up_all_faults}[module.params["state"]]
    try:
        do(module, Store(module.params["directory"]), Timer(module.params["timer"]))
    except (FaultError, OSError) as error:
        module.fail_json(msg=f"drill {module.params['drill']}: {error}")


if __name__ == "__main__":
    main()
