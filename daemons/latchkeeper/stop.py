"""Stop the master within a time limit, after handing over leadership if possible."""

from __future__ import annotations

import signal
import time

from . import proc, record, rules, zk
from .config import Config
from .log import log_event
from .process import POLL_S, Process, process_start_time, query_master_statuses

#: A handover needs a standby that is ready. If a standby is still starting or is slow to respond, wait up to this many seconds for it.
#: After that, the master is stopped without a handover.
JOIN_S = 3.0


def stop_master(config: Config, pid: int) -> str:
    """Stop the master and return the result. If the master is the leader, first try to hand leadership over to a standby.

    After a ZooKeeper error, the master is still stopped, but without the handover.
    """
    try:
        process = Process(pid)
    except OSError as error:
        log_event("stop", result="nothing to stop", why=str(error))
        return "nothing to stop"
    why = "recovery mode is not ZOOKEEPER"
    if config.uses_leader_election:
        try:
            why = hand_over_leadership(config, process)
        except Exception as error:  # After any error, stop the master without a handover.
            why = f"{type(error).__name__}: {error}"
        if not why:
            return "handed over"
    if process.is_alive():
        process.send_signal(signal.SIGTERM)
    ended = process.wait_for_exit(config.stop_timeout_s)
    # If the process is still running, systemd sends SIGKILL and then runs `latchkeeper fence`, which deletes its election node.
    log_event("stop", result="stopped" if ended else "did not end on SIGTERM", why=why)
    return "stopped"


def hand_over_leadership(config: Config, process: Process) -> str:
    """Pass leadership to a standby, kill the local master (`process`) and return "". If a handover is not possible, return the reason.

    The master has received no signal if this function returns a reason or raises zk.Unavailable.
    """
    held = record.load(config.record)
    if held is None or not config.other_master_endpoints:
        return "no latch session is recorded" if held is None else "there is no other master"
    end = time.monotonic() + JOIN_S
    with zk.Election(held.zookeeper, held.zookeeper_dir, timeout_s=3.0) as line:
        while True:
            seen = query_master_statuses(config.other_master_endpoints, 1.0)
            live = zk.connected_sessions(held.zookeeper)
            plan = rules.plan_handover(held, proc.boot_id(), process.pid, process_start_time(process.pid), line.latches(), live, seen)
            if not plan.refused:
                break
            if not plan.transient or time.monotonic() > end:
                return plan.refused
            time.sleep(0.2)
        # Once the master has been paused with SIGSTOP, it must be killed. If it resumed after its election node was deleted, it would act
        # as a second leader.
        began = time.monotonic()
        leader = problem = ""
        try:
            process.send_signal(signal.SIGSTOP)
            freeze = time.monotonic() + 1.0
            while not proc.are_all_threads_stopped(process.pid) and time.monotonic() < freeze:
                time.sleep(0.005)
            for latch in plan.nodes:
                line.delete_latch(latch)
            leader = wait_for_leader(config, began + config.handover_timeout_s)
        except Exception as error:
            problem = f"{type(error).__name__}: {error}"
        finally:
            process.send_signal(signal.SIGKILL)
        took = round(time.monotonic() - began, 3)
        process.wait_for_exit(5.0)
        log_event("stop", result="handed over" if leader else "killed without a new leader", to=leader, without_leader_s=took, why=problem)
        return ""


def wait_for_leader(config: Config, end: float) -> str:
    """Return the web UI address of the master that has become ALIVE, or "" if there is no leader by `end`."""
    while time.monotonic() < end:
        for endpoint, status in query_master_statuses(config.other_master_endpoints, 0.5).items():
            if status == "ALIVE":
                return endpoint
        time.sleep(POLL_S)
    return ""
