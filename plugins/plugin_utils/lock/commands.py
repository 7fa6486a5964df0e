"""Shell commands that read and change the lock file on one host.

The lock is released after ansible-playbook has exited, when Ansible modules can no longer run. All operations are therefore plain shell
commands. The lock file is one line: the holder's token, the host's boot id and uptime, and the holder as JSON.
"""

import json
import shlex
from dataclasses import asdict, fields
from typing import Any

from .rules import Holder, HostState, Record

_MARKER = "spark-ha-lock"
_START = """set -e; umask 077; file=$1 token=$2 version=$3 holder=$4
read -r boot </proc/sys/kernel/random/boot_id
load() { line=$(head -n 1 "$file" 2>/dev/null || true); sum=$(printf %s "$line" | cksum | tr ' ' -); read -r up _ </proc/uptime; }
"""
# Another run may replace or remove the lock file while flock waits. Retry until the locked descriptor refers to the current file.
_EXCLUSIVE = """while :; do exec 9>>"$file"; flock -w 10 9; if [ "$file" -ef /dev/fd/9 ]; then break; fi; done; load
"""
_WRITE = """if [ "${line%% *}" = "$token" ] || [ "$sum" = "$version" ]; then
trap 'rm -f "$file.$$"' EXIT; printf '%s %s %s %s\\n' "$token" "$boot" "$up" "$holder" >"$file.$$"; mv "$file.$$" "$file"
elif [ ! -s "$file" ]; then rm "$file"; fi
"""
_REMOVE = """if [ "${line%% *}" = "$token" ] || [ ! -s "$file" ]; then rm "$file"; fi
"""
_REPORT = f"""load; printf '\\n{_MARKER} id%s %s %s %s %s %s\\n' \
"$(cat /etc/machine-id 2>/dev/null)" "$boot" "$up" "$(date +%s)" "$sum" "$line"
"""


def build_read_command(path: str) -> str:
    """Return the command that reports the host's state."""
    return _build_shell_command(_REPORT, path)


def build_write_command(path: str, holder: Holder, version: str = "") -> str:
    """Return the command that writes the holder's record to the lock file.

    The command writes only if this holder already owns the file, or if the file is unchanged since it was read (its checksum is `version`).
    """
    return _build_shell_command(_EXCLUSIVE + _WRITE + _REPORT, path, holder.token, version, json.dumps(asdict(holder)))


def build_remove_command(path: str, holder: Holder) -> str:
    """Return the command that removes the file if it has the holder's token."""
    return _build_shell_command(_EXCLUSIVE + _REMOVE + _REPORT, path, holder.token)


def parse_host_state(output: str) -> HostState | None:
    """Return the state that a command reported, or None if the output contains no report."""
    for line in output.splitlines():
        try:
            marker, machine_id, boot_id, uptime, now, version, *content = line.strip().split(" ", 6)
            if marker == _MARKER:
                return HostState(machine_id, boot_id, float(uptime), int(now), version, _parse_lock_record("".join(content)))
        except ValueError:
            continue  # Login scripts may print anything.
    return None


def _parse_lock_record(content: str) -> Record | None:
    try:
        _token, boot_id, uptime, text = content.split(" ", 3)
        values = json.loads(text)
        # Unknown keys are ignored, so that a controller with a newer release can share the lock.
        known: dict[str, Any] = {field.name: (int if field.type is int else str)(values[field.name]) for field in fields(Holder)}
        return Record(Holder(**known), boot_id, float(uptime))
    except ValueError, KeyError, TypeError:
        return None


def _build_shell_command(script: str, *arguments: str) -> str:
    return shlex.join(["sh", "-c", _START + script, _MARKER, *arguments])
