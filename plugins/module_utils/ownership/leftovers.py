"""Verify that a stopped service has no processes left, before its files are moved or deleted.

`systemctl stop` can succeed while processes remain, for example with an init script whose pid file is stale, or with KillMode=process.
"""

from __future__ import annotations

import time
from collections.abc import Collection

from .. import procfs
from .host import Host

#: Seconds that the processes get to exit. An init script may return as soon as it has sent a signal.
EXIT_TIMEOUT_S = 10.0


def wait_for_processes_to_exit(host: Host, units: Collection[str], paths: Collection[str] = ()) -> str:
    """Wait until the units have no processes and no process uses the paths. Return an error message after the timeout, or else ""."""
    deadline = time.monotonic() + EXIT_TIMEOUT_S
    while found := _describe_unit_processes(host, units) + [
        f"{process} still uses {path}" for path, process in host.find_processes_using_paths(paths, ()).items()
    ]:
        if time.monotonic() >= deadline:
            return (
                f"Processes remain after the service was stopped: {'; '.join(found[:8])}. No data was moved or deleted. "
                "Stop these processes with kill PID, and run the playbook again."
            )
        time.sleep(0.5)
    return ""


def _describe_unit_processes(host: Host, units: Collection[str]) -> list[str]:
    """Describe the processes of systemd units. A container's unit of the same name does not count, because it is nested more deeply."""
    root = procfs.root_cgroup(host.path_under_root("/proc"))
    found = []
    for process in procfs.process_directories(host.path_under_root("/proc")) if units else ():
        unit = next(
            (part for part in procfs.process_cgroup(process).removeprefix(root).split("/") if part and not part.endswith(".slice")), ""
        )
        if unit in units and b"\nState:\tZ" not in procfs.read_proc_file(process / "status"):
            found.append(f"{procfs.process_name(process)} (pid {process.name}) of {unit}")
    return found
