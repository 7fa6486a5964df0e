"""Checks of the word count, the recovery directory and the final cleanup. A check without data fails. No I/O."""

import re

from ....module_utils.drills.records.submissions import FINAL
from .evidence import Check, Facts, abbreviate_name_list, check_equal

#: The states of a driver that is no longer running. RELAUNCHING is included because the Apache daemons relaunch a driver under a new ID,
#: and the old ID stays in that state.
OVER = FINAL | {"not listed", "RELAUNCHING"}
#: The entries that sparkd's recovery directory always contains.
SPARKD_ALWAYS = ("cluster", "epoch", "records")
JOURNALS = re.compile(r"journal-\d+-\d+|records/.+")
#: The file name prefixes for applications and workers in the Apache recovery directory.
APP, WORKER = "app_", "worker_"


def check_word_count_result(facts: Facts) -> Check:
    """Check that the word count that was running when the master died returned the correct result in the same spark-shell session."""
    one, at = facts.recorded.wordcount, facts.first_fault_time
    text, wanted = "result of the word count that ran during the fault", "right"
    if one is None or one.begun is None or at is None:
        return check_equal("word_count", text, None, wanted, "", "there was no word count, or no fault")
    if one.ended is None:
        return check_equal("word_count", text, "lost", wanted, "", one.error or "the word count never finished")
    if not one.begun < at < one.ended:
        return check_equal("word_count", text, None, wanted, "", "the master did not die during the word count")
    if not one.ok:
        return check_equal("word_count", text, "wrong", wanted, "", one.error)
    if len({name.partition(" ")[0] for name in one.sessions}) != len(one.sessions):
        return check_equal("word_count", text, "in another session", wanted, "", ", ".join(sorted(one.sessions)))
    return check_equal("word_count", text, "right", wanted, "")


def check_recovery_directory_entries(facts: Facts) -> Check:
    """Check that the master's recovery directory had the expected entries before and after the fault."""
    before, after = (facts.recorded.directory.get(when, frozenset()) for when in ("before", "after"))
    text = f"recovery directory entries missing after the fault ({len(before)} existed before)"
    if not before or not after:
        return check_equal("directory_shown", text, None, 0, "", "the directory was empty or not listed before or after the fault")
    missing = _missing_sparkd_entries(before, after) if facts.is_sparkd else _missing_apache_entries(facts, before, after)
    return check_equal("directory_shown", text, len(missing), 0, "", abbreviate_name_list(missing))


def _missing_sparkd_entries(before: frozenset[str], after: frozenset[str]) -> list[str]:
    missing = [name for name in SPARKD_ALWAYS if name not in before or name not in after]
    if not any(JOURNALS.fullmatch(name) for name in before) or not any(JOURNALS.fullmatch(name) for name in after):
        missing.append("a journal or records")
    # sparkd moves records that it cannot read to set-aside/. Each new entry there therefore counts as a missing record.
    return missing + sorted(name for name in after - before if name.startswith("set-aside/"))


def _missing_apache_entries(facts: Facts, before: frozenset[str], after: frozenset[str]) -> list[str]:
    """Return the entries that are missing from an Apache master's recovery directory after the fault.

    Each running application must still have its file. There must be at least as many worker files as before the fault.
    """
    listed_at = next((step.begin for step in facts.recorded.course.steps if step.name == "directory-after"), facts.poll_history.end_time)
    apps = facts.listed_application_ids(listed_at)
    missing = sorted(name for name in before - after if name.startswith(APP) and name[len(APP) :] in apps)
    counts = [sum(name.startswith(WORKER) for name in names) for names in (before, after)]
    if not any(name.startswith(APP) for name in before):
        missing.append("any application before the fault")
    if not counts[0]:
        missing.append("any worker before the fault")
    return missing + [f"a worker ({counts[1]} of {counts[0]})"] * max(0, counts[0] - counts[1])


def check_cleanup_complete(facts: Facts) -> Check:
    """Check that all faults were rolled back, and that none of the drivers that the drill submitted was still active at the end."""
    course, text = facts.recorded.course, "faults and drivers still active at the end"
    healed = {one.host for one in course.healed}
    touched = {step.host for step in course.steps if step.do == "fault" and step.ok}
    if not healed or not touched:
        return check_equal("left_behind", text, None, 0, "", "no host was cleaned up" if touched else "no fault was injected")
    left = [f"{one.host}: {what}" for one in course.healed for what in one.left]
    left += [f"{host} was not cleaned up" for host in sorted(touched - healed)]
    left += _describe_unfinished_drivers(facts)
    return check_equal("left_behind", text, len(left), 0, "", "; ".join(left[:5]))


def _describe_unfinished_drivers(facts: Facts) -> list[str]:
    """Return a message for each of the drill's drivers that is still active or has no known final state.

    Driver states have two sources: the leader's final driver list, and the records of work.py, the script that submits the drivers. The
    leader's list takes precedence. If the list is unavailable, every driver needs a final state in the records of work.py.
    """
    listed, work = facts.recorded.drivers, facts.recorded.work
    states = work.states | {name: driver.state for name, driver in (listed or {}).items()}
    made = [*facts.recorded.submissions, *(one for part in work.parts.values() for one in part)]
    mine = {one.driver: one.key for one in made if one.driver}
    # The Apache daemons give a relaunched driver a new ID, which does not appear in any submission's response. The submitting script
    # (work.py) records such IDs in `work.states`, so include them too.
    followed = {name: mine.get(name, name) for name in [*mine, *work.states]}
    active = [key for name, key in followed.items() if name in states and states[name] not in OVER]
    unseen = [key for name, key in followed.items() if name not in states] if listed is None else []
    return [*(f"{key} is still active" for key in active), *(f"no final state was recorded for {key}" for key in unseen)]
