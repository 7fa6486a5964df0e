"""Delete a dead master's ZooKeeper election node (latch), so that a standby can take over before the session expires."""

from __future__ import annotations

import time

from . import proc, record, rules, zk
from .config import Config
from .log import log_event
from .process import process_start_time

#: Waiting and retrying stop this many seconds before `fence_timeout_s` expires, to leave time for deleting the election node.
MARGIN_S = 0.2


def fence_dead_master(config: Config) -> str:
    """Delete the ZooKeeper election node (latch) of the master that has just died, and return the result.

    The node is deleted only if the master's process no longer exists. The exit reason that systemd reports ($SERVICE_RESULT) is ignored.
    Raises zk.Unavailable, OSError.
    """
    # Estimate when the master died. systemd starts this command as soon as the master exits, so use this command's own start time.
    died = time.monotonic() - min(proc.own_process_age_s(), config.fence_delay_s)
    held = record.load(config.record)
    verdict = rules.classify_master_liveness(held, proc.boot_id(), process_start_time(held.pid) if held else None)
    if held is None or verdict != "dead":
        log_event("fence", result=verdict, deleted=[])
        return verdict
    end = died + config.fence_timeout_s - MARGIN_S
    problem = ""
    while time.monotonic() < end:
        try:
            with zk.Election(held.zookeeper, held.zookeeper_dir, timeout_s=min(3.0, max(0.1, end - time.monotonic()))) as line:
                plan = rules.plan_latch_deletion(line.latches(), held.session, config.fence_delay_s)
                if not plan.nodes:
                    log_event("fence", result="already gone", session=hex(held.session), deleted=[])
                    return "already gone"
                time.sleep(max(0.0, min(died + plan.delay_s, end) - time.monotonic()))
                # Check once more that the master process is dead, because deleting a live master's election node could create two leaders.
                if process_start_time(held.pid) == held.start:
                    log_event("fence", result="process alive", deleted=[])
                    return "process alive"
                deleted = [latch.name for latch in plan.nodes if line.delete_latch(latch)]
                after = round(time.monotonic() - died, 3)
                log_event("fence", result="fenced", led=plan.led, session=hex(held.session), deleted=deleted, after_s=after)
                return "fenced"
        except zk.Unavailable as error:
            problem = str(error)
            time.sleep(0.2)
    log_event("fence", result="given up", session=hex(held.session), why=problem, deleted=[])
    return "given up"
