"""Detect whether systemd is stopping or restarting the worker. A restart leaves processes running, and a stop terminates them."""

from __future__ import annotations

import asyncio
import logging
import os
import re
from pathlib import Path
from typing import Literal

# Timeout for `systemctl list-jobs`. After a timeout, the worker assumes a stop and terminates all drivers and executors. The value is
# therefore generous (systemd is slow during package upgrades), but below the unit's 40 s stop timeout.
SYSTEMCTL_TIMEOUT_S = 10.0

log = logging.getLogger(__name__)

Job = Literal["restart", "stop", "none"]


def parse_systemd_unit(cgroup: str) -> str:
    """Return the systemd service name in `cgroup`, the text of /proc/self/cgroup, or "". The name need not be the last path component."""
    for line in cgroup.splitlines():
        for part in reversed(line.rpartition(":")[2].split("/")):
            if re.fullmatch(r"[A-Za-z0-9@:._\\-]{1,250}\.service", part):
                return part
    return ""


def parse_systemd_job_type(unit: str, listed: str) -> Job:
    """Return a unit's job type from the output of `systemctl list-jobs`, whose columns are JOB UNIT TYPE STATE."""
    for line in listed.splitlines():
        fields = line.split()
        if len(fields) >= 3 and fields[1] == unit:
            # The job type is "restart" even during the stop phase of a restart. try-restart and reload-or-restart also count.
            return "restart" if "restart" in fields[2] else "stop"
    return "none"


async def current_systemd_job() -> Job:
    """Return the systemd job for this process's unit, or "none" if systemd is absent or does not respond in time."""
    try:
        unit = parse_systemd_unit(Path("/proc/self/cgroup").read_text(encoding="utf-8", errors="replace"))
    except OSError:
        return "none"
    if not unit or "INVOCATION_ID" not in os.environ:
        return "none"
    try:
        async with asyncio.timeout(SYSTEMCTL_TIMEOUT_S):
            return parse_systemd_job_type(unit, await _list_systemd_jobs())
    except (OSError, TimeoutError) as error:
        log.warning("event=systemd_does_not_answer unit=%s why=%r action=stop", unit, error)
        return "none"


async def _list_systemd_jobs() -> str:
    process = await asyncio.create_subprocess_exec(
        *("systemctl", "list-jobs", "--no-legend", "--no-pager", "--plain", "--full"),
        stdin=asyncio.subprocess.DEVNULL,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.DEVNULL,
    )
    try:
        out, _ = await process.communicate()
    finally:
        if process.returncode is None:
            process.kill()
    return out.decode(errors="replace")
