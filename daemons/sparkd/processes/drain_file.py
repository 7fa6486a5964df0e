"""The maintenance file in the control directory, which keeps a worker drained across restarts, reboots and leader changes.

`sparkd drain` writes the file whether or not the worker is running. A running worker applies it within 1 s.
"""

from __future__ import annotations

from pathlib import Path
from typing import Literal

from .files import Layout, read_json
from .shim import sync_directory, write_json

#: "" means in service. "out" accepts no new work but keeps running processes. "move" also terminates supervised drivers, and
#: "end" terminates all processes.
MaintenanceMode = Literal["", "out", "move", "end"]
NAME = "maintenance.json"
#: This file asks the running worker to undo a decommissioning, which the worker keeps only in memory.
RESUME = "resume"


def _maintenance_file_path(layout: Layout) -> Path:
    return layout.control / NAME


def read_maintenance_mode(layout: Layout) -> MaintenanceMode:
    """Return the requested maintenance mode.

    The file exists only while the worker is drained. An unreadable file therefore counts as "out" (accept no new work).
    """
    try:
        contents = read_json(_maintenance_file_path(layout))
    except FileNotFoundError:
        return ""
    except (OSError, ValueError):
        return "out"
    wish = contents.get("wish") if isinstance(contents, dict) else None
    return "end" if wish == "end" else "move" if wish == "move" else "out"


def write_maintenance_mode(layout: Layout, wish: MaintenanceMode) -> None:
    """Store the requested maintenance mode durably. Raises OSError."""
    if wish:
        write_json(str(layout.control), NAME, {"wish": wish})
        return
    _maintenance_file_path(layout).unlink(missing_ok=True)
    sync_directory(str(layout.control))


def request_resume(layout: Layout) -> None:
    """Ask the running worker to undo its decommissioning. Raises OSError."""
    (layout.control / RESUME).touch()


def consume_resume_request(layout: Layout) -> bool:
    """Remove the request of `request_resume`, and return whether there was one."""
    try:
        (layout.control / RESUME).unlink()
    except OSError:
        return False
    return True
