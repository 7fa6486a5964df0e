"""Finds and kills the processes of a driver that outlive its shim, because the shim was killed or they did not react to SIGKILL."""

from __future__ import annotations

import contextlib
import hashlib
import os
import re
import signal
from pathlib import Path

from ..core.values import Json
from . import shim
from .files import read_json
from .runs import Started, find_session_pids

#: An environment variable that identifies an attempt's processes after they have left its session.
VARIABLE = "SPARKD_ATTEMPT_KEY"
_UNIT = re.compile(r"/spark-launcher@[^/\n]+")


def attempt_marker_variable(logs: Path) -> dict[str, str]:
    """Return the environment variable for the attempt whose logs are in `logs`."""
    return {VARIABLE: hashlib.sha256(bytes(logs)).hexdigest()[:32]}


def _read_json_or_empty(path: Path) -> Json:
    try:
        return read_json(path)
    except (FileNotFoundError, ValueError):
        return {}


def kill_surviving_processes(control: Path, logs: Path) -> list[int]:
    """Kill the remaining processes of the run in `control`, and return their ids. Raises OSError.

    The processes of a job unit are only listed, because the launcher and systemd kill them.
    """
    started, unit, ended = (_read_json_or_empty(control / name) for name in ("started.json", "unit.json", "exit.json"))
    if started.get("boot_id") not in (None, shim.boot_id()):
        return []
    found = set(find_session_pids(Started(**started)) if set(started) == set(Started.__slots__) else ())
    known = dict([*ended.get("survivors", ()), (unit.get("pid"), unit.get("start"))])
    name, entry = _UNIT.search(unit.get("cgroups", "")), f"{VARIABLE}={attempt_marker_variable(logs)[VARIABLE]}".encode()
    for path in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):
            if process := shim.read_start_time_and_cgroups(pid := int(path.name)):
                listed = known.get(pid) == process["start"] or (name and name[0] in process["cgroups"])
                if listed or entry in (path / "environ").read_bytes().split(b"\0"):
                    found.add(pid)
    for pid in () if unit else found:
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    return sorted(found)
