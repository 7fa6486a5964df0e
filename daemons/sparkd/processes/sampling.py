"""Sample the usage of a worker's drivers and executors, and keep their peaks and CPU times across restarts."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import json
import os
import time
from collections.abc import Mapping
from pathlib import Path

from ..core import codec
from ..core.values import Notices, ProcessRef, Usage
from . import launcher, notices
from .active_process import ActiveProcess
from .files import read_json
from .process_trees import ProcessTrees, Reading
from .runs import Run

SAMPLE_S = 3.0
#: CheckpointCheck.java creates this file in an executor's working directory.
UNSHARED_STATE = ".unshared-state"


def _has_local_checkpoint_marker(process: ActiveProcess) -> bool:
    """Return whether a process is an executor that has found a checkpoint that its driver does not share."""
    spec = process.run.read_shim_spec() if process.run and process.ref.kind == "executor" else None
    return spec is not None and os.path.lexists((spec.working_directory or spec.directory) / UNSHARED_STATE)


def _read_notices(process: ActiveProcess) -> Notices | None:
    """Return a driver's notices. The path does not come from the launch's environment, which the driver's owner can forge."""
    spec = process.run.read_shim_spec() if process.run and process.ref.kind == "driver" else None
    return notices.read_notices(spec.results) if spec is not None and spec.results is not None else None


class Sampler:
    """The usage of the processes in `active`. It is saved in the file `path`, from which a restarted worker continues."""

    def __init__(self, active: Mapping[ProcessRef, ActiveProcess], path: Path) -> None:
        self._active, self._path = active, path
        self._trees = ProcessTrees()
        #: Each process's current run, the CPU seconds that the run's readings do not include, and the time of the last reading.
        self._runs: dict[ProcessRef, tuple[Run | None, float, float]] = {}
        self.usage: dict[ProcessRef, Usage] = {}
        self.cpu_s = 0.0  # The CPU time of all processes since this worker started.
        with contextlib.suppress(OSError, ValueError):
            self.usage = dict(codec.decode(list[tuple[ProcessRef, Usage]], read_json(path)))

    async def sample_periodically(self) -> None:
        """Take a sample every SAMPLE_S seconds."""
        while True:
            await asyncio.sleep(SAMPLE_S)
            if self._active or self.usage:
                await self.sample_usage()

    async def sample_usage(self) -> None:
        """Measure all running processes, and save their usage."""
        shims = {run.shim_pid: (process, run) for process in self._active.values() if (run := process.run) and run.shim_pid}
        for pid, reading in (await asyncio.to_thread(self._measure_runs, {pid: run for pid, (_, run) in shims.items()})).items():
            process, run = shims[pid]
            if run.shim_pid:  # The run may have ended during the measurement.
                self._record_usage_sample(process, reading)
        measured = [process for process, _ in shims.values() if process.ref in self.usage]
        for process in await asyncio.to_thread(lambda: list(filter(_has_local_checkpoint_marker, measured))):
            self._record_local_checkpoint_warning(process.ref)
        all_notices = await asyncio.to_thread(lambda: list(map(_read_notices, measured)))
        for process, reported in zip(measured, all_notices, strict=True):
            if process.run and process.run.shim_pid:  # Otherwise `record_exit` may already have recorded newer notices.
                self._record_notices(process.ref, reported)
        self.usage = {ref: usage for ref, usage in self.usage.items() if ref in self._active}
        self._runs = {ref: run for ref, run in self._runs.items() if ref in self._active}
        await asyncio.to_thread(self._save_usage, list(self.usage.items()))

    def _measure_runs(self, runs: Mapping[int, Run]) -> dict[int, Reading]:
        """Return the readings by shim pid. A value that the run's cgroup does not provide comes from its process tree."""
        roots = {pid: pid for pid in runs}
        cgroups: dict[int, tuple[int, float | None]] = {}
        for pid, run in runs.items():
            with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
                unit = read_json(run.control / "unit.json")
                roots[pid] = int(unit["pid"])
                cgroups |= {pid: launcher.read_cgroup_usage(unit["cgroup"])} if unit["cgroup"] else {}
        trees = self._trees.measure_trees(roots.values())
        readings = {pid: trees[root] for pid, root in roots.items()}
        for pid, (memory_bytes, cpu_s) in cgroups.items():
            readings[pid] = readings[pid]._replace(memory_bytes=memory_bytes, cpu_s=cpu_s or readings[pid].cpu_s)
        return readings

    def record_exit(self, process: ActiveProcess, cpu_s: float | None, peak_mb: int = 0) -> None:
        """Record the end of a run. `cpu_s` is the shim's total, which includes the time since the last sample, or None if unknown."""
        if cpu_s is not None or process.ref in self.usage:
            self._record_usage_sample(process, Reading(0, cpu_s or 0.0), running=False)
            usage = self.usage[process.ref]
            self.usage[process.ref] = dataclasses.replace(usage, peak_memory_mb=max(usage.peak_memory_mb, peak_mb))
            if _has_local_checkpoint_marker(process):  # A short stream can end between two samples.
                self._record_local_checkpoint_warning(process.ref)
        self._record_notices(process.ref, _read_notices(process))

    def _record_notices(self, ref: ProcessRef, reported: Notices | None) -> None:
        if reported is not None:  # The notices stay if the program empties its directory.
            self.usage[ref] = dataclasses.replace(self.usage.get(ref, Usage()), notices=reported)

    def _record_local_checkpoint_warning(self, ref: ProcessRef) -> None:
        self.usage[ref] = dataclasses.replace(self.usage[ref], unshared_state=True)

    def _record_usage_sample(self, process: ActiveProcess, reading: Reading, running: bool = True) -> None:
        old, now_s = self.usage.get(process.ref, Usage()), time.monotonic()
        # After a worker restart, the first reading overlaps with the saved CPU time.
        run, offset_s, read_s = self._runs.get(process.ref, (process.run, max(0.0, old.cpu_s - reading.cpu_s), 0.0))
        if run is not process.run:
            offset_s = old.cpu_s
        self._runs[process.ref] = (process.run, offset_s, now_s)
        cpu_s = max(old.cpu_s, round(offset_s + reading.cpu_s, 2))
        cores = round((cpu_s - old.cpu_s) / (now_s - read_s), 2) if read_s and running else 0.0
        memory_mb = -(-reading.memory_bytes // 2**20)
        self.cpu_s += cpu_s - old.cpu_s
        is_oversized = reading.heap_mb > (process.heap_mb or process.report.memory_mb)
        self.usage[process.ref] = Usage(
            memory_mb=memory_mb,
            peak_memory_mb=max(old.peak_memory_mb, memory_mb),
            cores=cores,
            peak_cores=max(old.peak_cores, cores),
            cpu_s=cpu_s,
            oversized_heap_mb=reading.heap_mb if is_oversized else old.oversized_heap_mb,
            unshared_state=old.unshared_state,
            notices=old.notices,
        )

    def _save_usage(self, usage: list[tuple[ProcessRef, Usage]]) -> None:
        # The file needs no fsync, because the processes do not survive a reboot. A full disk must not stop the sampling.
        with contextlib.suppress(OSError):
            temporary = self._path.with_suffix(".tmp")
            temporary.write_text(json.dumps(codec.encode(usage)), encoding="utf-8")
            temporary.replace(self._path)
