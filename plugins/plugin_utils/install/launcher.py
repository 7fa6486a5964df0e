"""Decide what a host needs for the launcher, which starts each driver and executor in a systemd unit. No I/O."""

import shlex
from dataclasses import dataclass

from ...module_utils.service_definitions import LAUNCHER_UNITS

SOCKET = "/run/spark-launcher.sock"
#: The launcher's path in a sparkd installation.
SCRIPT = "lib/sparkd/processes/launcher.py"
SOCKET_UNIT = LAUNCHER_UNITS[0]


@dataclass(frozen=True)
class State:
    """A host's state. ``members`` is None if the jobs' group does not exist."""

    members: list[str] | None
    enabled: bool
    active: bool
    has_jobs: bool


def state_probe_command(group: str) -> str:
    """Return the command whose output `parse_state` reads."""
    return (
        f"getent group {shlex.quote(group)}; systemctl show --property=ActiveState,UnitFileState {SOCKET_UNIT}; "
        "systemctl list-units --plain --no-legend --full 'spark-launcher@*'"
    )


def parse_state(output: str) -> State:
    """Return the state that the output of `state_probe_command` describes."""
    lines = [line.strip() for line in output.splitlines()]
    members = next((line.split(":")[3].split(",") for line in lines if line.count(":") == 3 and " " not in line), None)
    has_jobs = any(line.startswith("spark-launcher@") for line in lines)
    return State(members, "UnitFileState=enabled" in lines, "ActiveState=active" in lines, has_jobs)


def desired_unit_files(state: State, wanted: bool) -> dict[str, bool]:
    """Return whether each unit file must exist. The files of running jobs are left out, because a reload would reset their settings."""
    return dict.fromkeys([SOCKET_UNIT] if state.has_jobs and not wanted else LAUNCHER_UNITS, wanted)


def group_membership_command(state: State, user: str, group: str, member: bool) -> list[str]:
    """Return the command that adds the user to the group or removes it, or [] if no change is needed."""
    return [] if (user in (state.members or ())) == member else ["gpasswd", "--add" if member else "--delete", user, group]
