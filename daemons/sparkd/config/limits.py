"""Read and apply the umask and resource limits that spark-env.sh sets.

Apache's Worker inherits them from the shell that starts it. sparkd runs the script in a child process, so it must apply them itself.
"""

from __future__ import annotations

import os
import resource
from collections.abc import Mapping
from dataclasses import dataclass, field

#: A bash command that prints the shell's umask and limits. It uses only builtins, because spark-env.sh may change PATH.
REPORT = 'umask; [ ! -r /proc/$$/limits ] || printf "%s" "$(</proc/$$/limits)"'
#: The width of the name column in /proc/PID/limits. The rows are in the order of the resource numbers (proc_pid_limits in Linux).
_NAME_WIDTH = 26


@dataclass(frozen=True, slots=True)
class ProcessLimits:
    """A umask, and the soft and hard limits by resource number."""

    umask: int | None = None
    resources: Mapping[int, tuple[int, int]] = field(default_factory=dict)


def parse_limits(report: str) -> ProcessLimits:
    """Parse the output of REPORT."""
    umask, *table = report.splitlines()
    rows = [[resource.RLIM_INFINITY if word == "unlimited" else int(word) for word in row[_NAME_WIDTH:].split()[:2]] for row in table[1:]]
    return ProcessLimits(int(umask, 8), {number: (soft, hard) for number, (soft, hard) in enumerate(rows)})


def select_changed_limits(limits: ProcessLimits) -> tuple[int | None, dict[str, tuple[int, int]]]:
    """Return the umask and the limits that differ from this process's. The other values must not override a drop-in of the launcher."""
    os.umask(own := os.umask(0o077))
    changed = {str(number): wanted for number, wanted in limits.resources.items() if resource.getrlimit(number) != wanted}
    return None if limits.umask == own else limits.umask, changed


def apply_limits(limits: ProcessLimits) -> list[str]:
    """Apply the limits to this process and its future children. Return a warning for each limit that could not be set."""
    if limits.umask is not None:
        os.umask(limits.umask)
    warnings = []
    for number, wanted in limits.resources.items():
        try:
            if resource.getrlimit(number) != wanted:
                resource.setrlimit(number, wanted)
        except (OSError, ValueError, OverflowError) as error:
            warnings.append(f"resource limit {number} of spark-env.sh could not be set to {wanted}: {error}")
    return warnings
