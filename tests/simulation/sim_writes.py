"""Simulates the writes jar: a job records an unrepeatable write, waits for the leader if it must, and then begins the write."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from sim_nodes import Running

#: A job with this environment variable writes this many seconds after each of its starts.
WRITES_AFTER_S = "WRITES_AFTER_S"
MARKER_POLL_S = 0.1


def schedule_write(running: Running, environment: Mapping[str, str]) -> None:
    """Schedule the write of a process that has just started, if its job writes."""
    if WRITES_AFTER_S in environment:
        running.host.sim.runtime.after(float(environment[WRITES_AFTER_S]), lambda: _record_and_write(running, environment))


def _record_and_write(running: Running, environment: Mapping[str, str]) -> None:
    sim = running.host.sim
    if running.state != "runs":
        return
    if "SPARKD_WRITES_FILE" in environment:
        if running.host.full or "SPARKD_WRITES_REJECTED" in environment:
            running.end(1)
            return
        with Path(environment["SPARKD_WRITES_FILE"]).open("a") as file:
            file.write("write orders\n")
        sim.recorded_writes.add(running.ref.owner)
    if "SPARKD_WRITES_STORED" in environment:
        marker = Path(f"{environment['SPARKD_WRITES_STORED']}-write")
        _write_after_marker(running, marker, sim.runtime.time + int(environment["SPARKD_WRITES_WAIT_S"]))
    else:
        sim.began_write(running)


def _write_after_marker(running: Running, marker: Path, deadline_s: float) -> None:
    sim = running.host.sim
    if running.state != "runs":
        return
    if marker.exists():
        sim.counts["waited for the leader"] += 1
        sim.began_write(running)
    elif sim.runtime.time >= deadline_s:
        running.end(1)
    else:
        sim.runtime.after(MARKER_POLL_S, lambda: _write_after_marker(running, marker, deadline_s))
