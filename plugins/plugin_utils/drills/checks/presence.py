"""Checks that all masters and ZooKeeper servers returned, and that the fault took effect. No I/O."""

from ..records.leader_terms import SILENT_S
from .evidence import Check, Facts, abbreviate_name_list, check_equal

#: A ZooKeeper server counts as slow if more than LATE_SHARE of its responses take at least LATE_S seconds.
LATE_S, LATE_SHARE = 0.1, 0.25


def check_all_daemons_returned(facts: Facts) -> Check:
    """Check that every master was ALIVE or STANDBY and every ZooKeeper server was serving at the end of the drill.

    Daemons that the drill deliberately leaves stopped are exempt.
    """
    history = facts.poll_history
    late = history.end_time - SILENT_S
    there = {
        f"the master on {name}": any(one.status in ("ALIVE", "STANDBY") for one in samples if one.end >= late)
        for name, samples in history.samples.items()
        if name not in facts.expected_outcome.down
    }
    there |= {f"ZooKeeper on {name}": any(one.mode for one in samples if one.end >= late) for name, samples in history.servers.items()}
    away = [name for name, is_there in there.items() if not is_there]
    text = "masters and ZooKeeper servers missing at the end"
    return check_equal("all_back", text, len(away) if there else None, 0, "", abbreviate_name_list(away))


def check_paused_master_survived(facts: Facts) -> Check:
    """Check that the master that was paused with SIGSTOP was not killed, so that the same process resumed."""
    begun, ended, name = facts.fault_injection_end_time, facts.rollback_start_time, facts.original_leader
    text = f"connections refused by the master on {name} while it was paused"
    if begun is None or ended is None:
        return check_equal("same_process", text, None, 0, "", "no fault was rolled back")
    during = [one for one in facts.poll_history.samples.get(name, []) if begun < one.begin < ended]
    gone = [one for one in during if one.refused]
    return check_equal("same_process", text, len(gone) if during else None, 0, "", "the process was terminated" if gone else "")


def check_zookeeper_was_slow(facts: Facts) -> Check:
    """Check that the fault took effect: every ZooKeeper server must have responded slowly while it was active."""
    begun, ended, text = facts.fault_injection_end_time, facts.rollback_start_time, "ZooKeeper servers that were not slow"
    if begun is None or ended is None:
        return check_equal("servers_slow", text, None, 0, "", "no fault was rolled back")
    fast = []
    for name, samples in facts.poll_history.servers.items():
        during = [one for one in samples if begun < one.begin < ended]
        if sum(one.end - one.begin >= LATE_S for one in during) <= LATE_SHARE * len(during):
            fast.append(name)
    return check_equal("servers_slow", text, len(fast) if facts.poll_history.servers else None, 0, "", abbreviate_name_list(fast))
