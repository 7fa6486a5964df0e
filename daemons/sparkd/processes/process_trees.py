"""Measure the memory and CPU time of process trees through /proc, without privileges. `ProcessTrees.measure_trees` is the only entry point.

A tree consists of a shim's descendants, whatever their process group or session. Orphans stay in the tree, because the shim is a subreaper.

Memory is resident anonymous memory, so mapped files and shared memory are not included. Only a fork that has not called exec can share such
pages, and a fork counts only the pages that it does not share. Finding those pages takes the kernel 10 ms per GiB, so they are estimated
first and then counted within a CPU budget.

The kernel adds an exited child's CPU time to its parent only if the parent waits for the child. PySpark's daemon ignores SIGCHLD instead
(pyspark/daemon.py), so the last sample of each exited process is kept as well.
"""

from __future__ import annotations

import contextlib
import os
import re
import time
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import NamedTuple

from ..core.entities import UNLIMITED
from ..core.memory_limits import parse_memory_mb

TICKS_PER_S = os.sysconf("SC_CLK_TCK")
PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")
PF_FORKNOEXEC = 0x40  # A flag in /proc/PID/stat.
#: Average CPU seconds that one measurement may spend on counting the shared pages of forks.
PAGE_SCAN_S = 0.006
#: The bytes of a command line that are searched for the heap size, which follows a class path of up to 128 KiB.
COMMAND_BYTES = 256 * 1024


class Reading(NamedTuple):
    """A tree's current memory, its CPU time so far, and the largest heap size of the JVMs that spark-submit has started in it."""

    memory_bytes: int
    cpu_s: float
    heap_mb: int = 0


@dataclass(slots=True)
class _Process:
    pid: int
    ticks: int = 0
    shared_bytes: int | None = None  # None unless the process is a fork.
    scanned_s: float = 0.0
    heap_mb: int | None = None  # None until the command line has been read.


@dataclass(slots=True)
class _Tree:
    processes: dict[tuple[int, bytes], _Process] = field(default_factory=dict)  # By pid and start time.
    exited_ticks: int = 0


class ProcessTrees:
    """The state that is kept between measurements. Use an instance from one thread at a time."""

    def __init__(self) -> None:
        self._parents: dict[tuple[int, int], int] = {}  # By pid and inode, because a reused pid gets a new inode.
        self._trees: dict[int, _Tree] = {}
        self._scan_credit_s = 0.0

    def measure_trees(self, shims: Collection[int]) -> dict[int, Reading]:
        """Return the reading of each shim's tree, by the shim's pid. This call blocks."""
        self._trees = {pid: self._trees.get(pid) or _Tree() for pid in shims}
        self._count_shared_fork_pages()
        children = self._children_by_parent() if shims else {}
        return {pid: _measure_tree(pid, tree, children) for pid, tree in self._trees.items()}

    def _children_by_parent(self) -> dict[int, list[int]]:
        """Return the children of all processes. Only new and orphaned processes are read, because a host can have thousands."""
        with os.scandir("/proc") as entries:
            inodes = {int(entry.name): entry.inode() for entry in entries if entry.name.isdigit()}
        known, self._parents = self._parents, {}
        children: dict[int, list[int]] = {}
        for key in inodes.items():
            try:
                parent = self._parents[key] = known[key] if known.get(key) in inodes else int(_read_stat_fields(key[0])[1])
            except (OSError, IndexError):
                continue
            children.setdefault(parent, []).append(key[0])
        return children

    def _count_shared_fork_pages(self) -> None:
        """Count the shared pages of the forks with the oldest counts.

        Only forks from the previous measurement are scanned. A child of vfork, whose pages all appear private, has called exec by now.
        """
        self._scan_credit_s = min(self._scan_credit_s + PAGE_SCAN_S, PAGE_SCAN_S)
        forks = [process for tree in self._trees.values() for process in tree.processes.values() if process.shared_bytes is not None]
        for fork in sorted(forks, key=lambda process: process.scanned_s):
            if self._scan_credit_s <= 0:
                return
            began_s, fork.scanned_s = time.thread_time(), time.monotonic()
            with contextlib.suppress(OSError, KeyError):
                kib = dict(re.findall(rb"\n(Anonymous|Private_Dirty): +(\d+)", _read_proc_file(fork.pid, "smaps_rollup")))
                fork.shared_bytes = max(0, int(kib[b"Anonymous"]) - int(kib[b"Private_Dirty"])) * 1024
            self._scan_credit_s -= time.thread_time() - began_s


def _measure_tree(shim: int, tree: _Tree, children: dict[int, list[int]]) -> Reading:
    earlier, tree.processes = tree.processes, {}
    memory_bytes = reaped_ticks = 0
    # Parents are read first. A child that exits between the two reads would otherwise count twice.
    pending = [(shim, 0)]
    for pid, parent_bytes in pending:
        size = 0
        with contextlib.suppress(OSError, IndexError):
            stat = _read_stat_fields(pid)
            if pid != shim:
                pages = _read_proc_file(pid, "statm").split()
                size = (int(pages[1]) - int(pages[2])) * PAGE_BYTES
                process = tree.processes[pid, stat[19]] = earlier.pop((pid, stat[19]), _Process(pid))
                process.ticks = int(stat[11]) + int(stat[12])
                if process.heap_mb is None and int(stat[17]) > 1:  # A JVM has threads, unlike the script that it replaces.
                    process.heap_mb = _read_jvm_heap_mb(pid)
                if not int(stat[6]) & PF_FORKNOEXEC:
                    process.shared_bytes = None
                elif process.shared_bytes is None:
                    process.shared_bytes = min(size, parent_bytes)
                memory_bytes += max(0, size - (process.shared_bytes or 0))
            reaped_ticks += int(stat[13]) + int(stat[14])
        pending += [(child, size) for child in children.pop(pid, ())]
    tree.exited_ticks += sum(process.ticks for process in earlier.values())
    # Both sums are lower limits for the CPU time of the exited processes, and they overlap.
    ticks = sum(process.ticks for process in tree.processes.values()) + max(reaped_ticks, tree.exited_ticks)
    heap_mb = max((process.heap_mb or 0 for process in tree.processes.values()), default=0)
    return Reading(memory_bytes, ticks / TICKS_PER_S, heap_mb)


def _read_jvm_heap_mb(pid: int) -> int:
    """Return the heap size of a JVM that spark-submit has started, or 0 for any other process. Raises OSError."""
    options, main_class, _ = _read_proc_file(pid, "cmdline", COMMAND_BYTES).partition(b"\0org.apache.spark.deploy.SparkSubmit\0")
    sizes = re.findall(rb"\0-Xmx(\w+)", options)
    return min(parse_memory_mb(sizes[-1].decode(), "b"), UNLIMITED) if main_class and sizes else 0


def _read_stat_fields(pid: int) -> list[bytes]:
    """Return the fields of /proc/PID/stat, starting with field 3. Raises OSError."""
    return _read_proc_file(pid, "stat").rpartition(b")")[2].split(None, 20)


def _read_proc_file(pid: int, name: str, limit: int = 4096) -> bytes:
    fd = os.open(f"/proc/{pid}/{name}", os.O_RDONLY)  # A file object would double the cost of a measurement.
    try:
        return os.read(fd, limit)
    finally:
        os.close(fd)
