"""Decide how to install and remove a master's systemd timers. No I/O."""

import shlex
from collections.abc import Collection
from dataclasses import dataclass

from ...module_utils.ownership.record import HEADER
from ...module_utils.service_definitions import BACKUP_TIMER, MASTER, TIMER_UNITS, TIMERS, Timer
from ...module_utils.sparkd.coordination.backup_directory import MAX_AGE_S

#: The arguments of one systemctl command.
type Command = list[str]


@dataclass(frozen=True)
class State:
    """A host's units. `installed` omits an administrator's own units of the same names, and `active` includes units that are starting."""

    installed: Collection[str]
    enabled: Collection[str]
    active: Collection[str]
    has_recent_backup: bool


def state_probe_command(unit_directory: str, backup_directory: str) -> str:
    """Return the shell command whose output `parse_state` reads."""
    return (
        f"for unit in {shlex.join([MASTER.main_unit, *TIMER_UNITS])}; do "
        f"grep -qsiF {shlex.quote(HEADER)} {shlex.quote(unit_directory)}/$unit && echo $unit installed; "
        "echo $unit $(systemctl show --property=ActiveState,UnitFileState $unit); done; "
        f"find -H {shlex.quote(backup_directory)} -name '*.json' -mmin -{MAX_AGE_S // 60} -printf 'backup recent\\n' 2>/dev/null"
    )


def parse_state(output: str) -> State:
    """Return the state that the output of `state_probe_command` describes."""
    lines = [line.split() for line in output.splitlines()]

    def units_with_status(word: str) -> set[str]:
        return {words[0] for words in lines if word in words[1:]}

    return State(
        installed=units_with_status("installed").intersection(TIMER_UNITS),
        enabled=units_with_status("UnitFileState=enabled"),
        active=units_with_status("ActiveState=active") | units_with_status("ActiveState=activating"),
        has_recent_backup=["backup", "recent"] in lines,
    )


def obsolete_units(state: State, wanted: Collection[Timer]) -> list[str]:
    """Return the installed units that the host no longer needs, each timer before its service."""
    units = []
    for timer in TIMERS:
        if timer not in wanted:
            units += [unit for unit in timer.timer_and_service_units if unit in state.installed]
    return units


def enable_and_start_commands(state: State, wanted: Collection[Timer]) -> list[Command]:
    """Return the commands that enable the timers, and that start them if the master is running."""
    commands = [["enable", timer.unit] for timer in wanted if timer.unit not in state.enabled]
    if MASTER.main_unit not in state.active:
        return commands
    commands += [["start", timer.unit] for timer in wanted if timer.unit not in state.active]
    # A new timer first elapses at midnight. The deployment does not wait for this backup, because the unit retries after a failure.
    if BACKUP_TIMER in wanted and not state.has_recent_backup and BACKUP_TIMER.service not in state.active:
        commands.append(["start", "--no-block", BACKUP_TIMER.service])
    return commands
